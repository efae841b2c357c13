"""The descriptions of faults in plans, in the progress of a drill and in its verdict."""

from typing import Final

__all__ = ["describe_fault"]

_NAMES: Final = {
    "partition-in": "inbound partition of {}",
    "partition-out": "outbound partition of {}",
    "blackhole": "loss of all packets on the host of {}",
    "lose-store": "loss of the DCS for {}",
    "lose-proxy": "loss of a proxy on {}",
    "slow-link": "slow link to {}",
    "fill-disk": "full disk on {}",
    "hanging-disk": "hanging disk on {}",
    "slow-disk": "slow disk on {}",
    "failing-disk": "disk errors on {}",
    "power-off": "power loss on {}",
    "reboot": "reboot of the host of {}",
    "cpu-load": "CPU load on {}",
    "clock-jump": "clock jump on {}",
    "kill-process": "crash of one process of {}",
}


def describe_fault(kind: str, targets: str) -> str:
    """Return a noun phrase for a kind of fault and its target nodes, such as "full disk on n2"."""
    return _NAMES[kind].format(targets) if kind in _NAMES else f"{kind} of {targets}"
