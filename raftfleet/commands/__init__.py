"""The commands that need only one module, such as `heal`, and the code that commands share."""
