"""The HTTP client of the `uri` and `get_url` modules.

It runs on the controller and tunnels its connections through SSH, so they originate on the host.
"""
