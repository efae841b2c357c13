"""The sections of a YAML system description, each with the declarations of its keys."""
