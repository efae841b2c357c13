"""The client workload of a drill: writes, reads, locks, read-back and clean-up.

The names exported here are the interface for a user's own workload (see
docs/extending/write-a-workload.md).
"""

lazy from raftfleet.systems.client import Client, Target
lazy from raftfleet.systems.messaging import Confirmed, Guarantees, Message, MessagingClient
lazy from raftfleet.systems.protocol import Ack, Refused, Unknown

__all__ = [
    "Ack",
    "Client",
    "Confirmed",
    "Guarantees",
    "Message",
    "MessagingClient",
    "Refused",
    "Target",
    "Unknown",
]
