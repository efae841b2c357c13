"""Task modules: Ansible's standard modules (`ansible`) and the cluster modules (`raft`).

To add a module, add a file to its package and register it in that package's `__init__.py`. The
module implementations run on the controller. On a host they need only POSIX sh and coreutils.
"""
