"""Health probes, which check the user's application during a drill and can end the drill early."""
