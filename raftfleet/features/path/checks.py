"""`path-fails-over`: the virtual address and the proxies fail over without help.

The check applies to every drill on a cluster with a virtual address, and to a drill that stops proxies.
It is violated if the application does not write by the end of the recovery timeout, and the address has
stayed on a failed host, is on no host, or is on two. It is also violated if the application does not
write while a proxy with a standby is down. Without an application, the address of a proxy has to move.
"""

from collections.abc import Iterator
from typing import Final

from raftfleet.judge.checks.finding import Check, Examines, Finding, Severity
from raftfleet.judge.checks.traits import Excuse, Stage, Traits
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .result import ClientPaths, PathFailure

__all__ = ["PATH_FAILS_OVER"]

_NAME: Final = "path-fails-over"
_HINT: Final = (
    "check that the tool that moves the address, such as keepalived or vip-manager, runs on the "
    "other hosts, and read its log there. List a host without a node in `raft_proxy_hosts`"
)
_HINT_SCRIPT: Final = (
    "make the address follow the proxy. In keepalived, the `track_script` has to fail while the proxy "
    "is down, and its `weight` has to exceed the difference between the hosts' priorities"
)
_HINT_TWO: Final = (
    "make a host release the address when it is partitioned, for example with a `track_script` that "
    "tests whether its proxy can reach the leader"
)
_HINT_STANDBY: Final = (
    "compare the standby's configuration and logins with those of the failed proxy, and check that "
    "the application does not use that host's own address"
)


def _judge(drill: DrillFacts) -> Iterator[Finding]:
    findings = {finding.message: finding for finding in map(_finding, _result(drill).failures)}
    return iter(findings.values())


def _finding(failure: PathFailure) -> Finding:
    if not failure.address:
        text = f"{failure.stalled} did not write while {failure.without} was down, although that proxy has a standby"
        hint = _HINT_STANDBY
    else:
        text = f"the virtual address {failure.address} {failure.problem}"
        text += f", so {failure.stalled} could not write" * bool(failure.stalled)
        hint = _HINT_SCRIPT if failure.is_proxy else _HINT
        hint = _HINT_TWO if failure.is_duplicate else hint
    severity = Severity.VIOLATION if failure.stalled or failure.is_certain else Severity.WARNING
    return Finding(
        _NAME, severity, text, t=failure.t, stated=True, hint=hint, has_cause=True, names_fault=True
    )


def _result(drill: DrillFacts) -> ClientPaths:
    return drill.result(ClientPaths)


def _examined(drill: DrillFacts) -> int:
    if proxies := _result(drill).proxies:
        return len(proxies) * all(proxy.is_examined for proxy in proxies)
    return len({each.address for holdings in _result(drill).holdings for each in holdings})


PATH_FAILS_OVER = Check(
    _NAME,
    _judge,
    hint=_HINT,
    examines=Examines(
        "hop",
        _examined,
        absent="neither a virtual address nor an application showed a failover of the path",
        action="run your application during the drill, or add the proxy's address to `raft_endpoints`",
    ),
    traits=Traits(Stage.PATH, Excuse.RECOVERY),
)
