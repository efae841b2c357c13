"""Watches: clients that subscribe to the changes of a drill's keys, and must receive them all."""
