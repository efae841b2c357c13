"""The general fixes that stop nodes or change limits, applied to an etcd with user data."""

from __future__ import annotations

import re

import pytest

from tests.audit.helpers import findings_of
from tests.e2e.conftest import only_in_soak
from tests.products.general.test_proofs import ALL, RESTART, STOP, Etcd, drop_in, etcd

__all__ = ["etcd"]

pytestmark = pytest.mark.hosts

PID = "$(systemctl show -p MainPID --value etcd)"


def stored_in(directory: str, *settings: str) -> str:
    return drop_in(f"Environment=ETCD_DATA_DIR={directory}", *settings)


def start_anew(etcd: Etcd, configure: str) -> None:
    etcd.on(ALL, f"{STOP}; rm -rf /var/lib/etcd/*; mount -o remount,size=400m /run")
    etcd.on(ALL, f"{configure}; {RESTART}")
    etcd.await_writes()
    etcd.on(("n1",), "etcdctl put precious 1")


def has_data(etcd: Etcd) -> bool:
    etcd.await_writes()
    return etcd.on(ALL, "etcdctl get precious --print-value-only --consistency=s") == ["1"] * 3


def survives_a_full_stop(etcd: Etcd) -> bool:
    etcd.on(ALL, STOP)
    etcd.on(ALL, RESTART)
    return has_data(etcd)


def roll(etcd: Etcd, stop: str = STOP) -> None:
    """Restart the nodes in turn, and assert that the others accept writes meanwhile."""
    for node in ALL:
        etcd.on((node,), f"set -e; {stop}")
        etcd.await_writes(tuple(other for other in ALL if other != node))
        etcd.on((node,), RESTART)
        assert has_data(etcd)


@pytest.mark.proves("all", "data-lost-at-stop")
@pytest.mark.parametrize(
    ("path", "setting"),
    [
        ("/var/tmp/db", "PrivateTmp=yes"),
        pytest.param("/run/etcd/db", "RuntimeDirectory=etcd", marks=only_in_soak),
        pytest.param("/opt/db", "TemporaryFileSystem=/opt:mode=777", marks=only_in_soak),
        pytest.param("/var/lib/etcd/db", "ExecStopPost=rm -r /var/lib/etcd/db", marks=only_in_soak),
    ],
)
def test_data_that_a_stop_destroys_is_rescued(etcd: Etcd, path: str, setting: str) -> None:
    start_anew(etcd, stored_in(path, setting))
    assert not survives_a_full_stop(etcd)
    etcd.on(("n1",), "etcdctl put precious 1")
    findings = findings_of(etcd.audit())
    finding = findings.pop("data-lost-at-stop")
    assert finding.critical
    assert all(f.fix.startswith("do not stop") for f in findings.values() if f.fix_restarts)
    refused = etcd.hosts.fleet.run("drill", "d-rolling", "-i", "found.yml")
    assert (refused.code, "--ignore-finding data-lost-at-stop" in refused.unwrapped) == (2, True)

    pause, source, copy, compare, kill = re.findall("`(.*?)`", finding.fix)[:5]
    paths = source.replace("PID", PID).replace("/PATH", path) + " /var/lib/etcd/kept"
    steps = [f"{pause} {PID}", f"{copy} {paths}", f"{compare} {paths}", f"{kill} {PID}"]
    roll(etcd, "; ".join([stored_in("/var/lib/etcd/kept", setting), *steps]))
    assert survives_a_full_stop(etcd)
    etcd.assert_passes("data-lost-at-stop")


@only_in_soak
def test_one_rolling_restart_applies_the_other_fixes(etcd: Etcd) -> None:
    install, binary = (
        "rm -f /opt/etcd; cp /usr/bin/etcd /opt",
        ("ExecStart=", "ExecStart=/opt/etcd"),
    )
    start_anew(etcd, f"{install}; {stored_in('/tmp/db', *binary)}")
    change = "echo ETCD_ELECTION_TIMEOUT=1500 >>/etc/default/etcd"
    etcd.on(
        ("n1",),
        f"{change}; runuser -u etcd -- prlimit --pid {PID} --nofile=$(($(ls /proc/{PID}/fd | wc -l) + 6)):",
    )
    etcd.on(ALL, install)
    restarting = {"data-lost-at-reboot", "binary-replaced", "pending-changes", "settings-differ"}
    findings = findings_of(etcd.audit())
    assert all("How to restart" in findings[rule].fix for rule in restarting)

    # In a sandbox, root is not permitted to change the limits of another user.
    raise_limit = "runuser -u etcd -- " + findings["open-files"].fix.split("`")[1]
    etcd.on(("n1",), raise_limit.replace("PID", PID).replace("LIMIT", "4096"))
    etcd.assert_passes("open-files")
    etcd.on(("n2", "n3"), change)
    paths = "/tmp/db /var/lib/etcd/kept"
    roll(
        etcd, f"{STOP}; cp -a {paths}; diff -r {paths}; {stored_in('/var/lib/etcd/kept', *binary)}"
    )
    assert restarting <= {*etcd.audit().passed}
