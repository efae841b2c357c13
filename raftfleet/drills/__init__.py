"""The `drill:` keyword of a play: how it is parsed and how one drill is run."""
