"""The checks that can refuse a drill before its first fault."""
