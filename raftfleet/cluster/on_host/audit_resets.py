"""Finds active firewall rules that send a TCP reset, which a probe cannot distinguish from a closed port."""

from __future__ import annotations

import re
from contextlib import suppress

from .audit_reboot import drops_port, has_port
from .audit_service import read_text


def _active_rules() -> str:
    import subprocess  # noqa: PLC0415 - slow, and rarely needed

    modules = read_text("/proc/modules")
    if not modules or "nf_tables " in modules:  # otherwise nft would load that module
        with suppress(OSError, subprocess.SubprocessError):
            return subprocess.check_output(
                ["/usr/sbin/nft", "--stateless", "--terse", "list", "ruleset"],
                stderr=subprocess.DEVNULL,
                timeout=1,
            ).decode("utf-8", "replace")
    return ""


def _can_reset(table: str, port: int) -> bool:
    for rule in re.findall(r"(?m)^(.*)reject with tcp reset", table):
        ports = re.search(r"dport (\{[\d\s,-]*\}|[\d-]+)", rule)
        if "state invalid " not in rule and (not ports or has_port(ports[1], port)):
            return True
    return False


def firewall_resets(ports: list[int]) -> dict[str, bool]:
    """Return the ports that a rule can reset, and whether that is certain for inbound IPv4."""
    rules = re.sub(r'comment "[^"]*"', "", _active_rules()) if ports else ""
    resets: dict[str, bool] = {}
    for table in re.split(r"(?m)^table ", rules):
        for port in ports:
            if _can_reset(table, port) and not resets.get(str(port)):
                resets[str(port)] = table.startswith(("ip ", "inet ")) and drops_port(table, port)
    return resets
