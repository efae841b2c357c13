"""The other clusters of an inventory, such as a DCS, and the hosts that they share."""
