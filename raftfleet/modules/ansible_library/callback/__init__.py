"""A callback plugin for Ansible to load. raftfleet never imports this package."""
