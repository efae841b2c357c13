"""Delegates modules and plugins that raftfleet does not implement to the installed Ansible.

`library` finds custom Ansible modules, `installed_ansible` locates Ansible, and `run_ansible` runs
one task on several hosts. Ansible always runs as a subprocess and is never imported.
"""
