"""The HTTP client of `uri` and `get_url`. It runs on the controller and connects from the host."""
