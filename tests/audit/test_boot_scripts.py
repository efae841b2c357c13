"""The commands that a boot runs can start a node whose unit is disabled, or bootstrap a cluster."""

import subprocess
from base64 import b64encode
from types import SimpleNamespace
from typing import Any
lazy from pathlib import Path

import pytest

from raftfleet.audit.host import read_host
from raftfleet.cluster.hosts.host_shell import Reply
from raftfleet.domain.audit import Gap, Hazard
from raftfleet.products.galera.facts.options import bootstrap_script
from tests.audit.helpers import check_rule

FORCE = "sed -i '/^safe_to_bootstrap/s/0/1/' /var/lib/mysql/grastate.dat\n"


def facts_of(etc: Path, script: str, settings: str = "", state: str = "disabled") -> dict[str, Any]:
    """Return the facts of a host on which an enabled unit runs a script, which can call `helper`."""
    wants = etc / "systemd/system/multi-user.target.wants"
    wants.mkdir(parents=True)
    (etc / "boot").write_text(f"#!/bin/sh\n{script.replace('helper', str(etc / 'helper'))}\n")
    (etc / "helper").write_text("#!/usr/bin/env bash\nservice mysql start\n")
    (wants / "platform.service").write_text(f"[Service]\nExecStart=-{etc}/boot\n{settings}\n")

    def ask(*_: str, boot_code: str, **__: object) -> Reply:
        output = subprocess.check_output(["sh", "-c", boot_code, "sh", etc])
        text = f"boot_names mariadb.service mysql.service\nstarts_at_boot no\nboot_state {state}\n"
        text += f"boot_scripts {b64encode(output).decode()}\n"
        return Reply.of(SimpleNamespace(out=text, began=0.0, ended=0.0))

    return read_host(SimpleNamespace(ask=ask, supervisor=None), [], 1, responds=True)


@pytest.mark.parametrize(
    ("script", "starts"),
    [
        ("systemctl start mariadb", True),
        ("if true; then\n  sync\nfi\n/bin/systemctl --no-block restart a mariadb.service", True),
        ("helper || exit 1", True),
        ("systemctl start mariadb-exporter\nsystemctl stop mariadb", False),
        ("# systemctl start mariadb\necho 'run systemctl start mariadb'", False),
        ("[ -e /x ] && systemctl start mariadb", None),
        ("[ -e /x ] || exit 0\nhelper", None),
        ('case $1 in\n  a) systemctl start "${2:-mariadb}" ;;\nesac', None),
        ("unused() {\n  systemctl start mariadb\n}", None),
    ],
)
def test_a_script_that_starts_the_unit(tmp_path: Path, script: str, starts: bool | None) -> None:
    fact = facts_of(tmp_path, script)["starts_at_boot"]
    if starts is None:
        assert fact.unknown.gap is Gap.OUT_OF_SCOPE
        assert f"{tmp_path}/boot (from platform.service)" in fact.unknown.reason
    else:
        assert fact is starts


def test_no_script_can_start_a_masked_unit(tmp_path: Path) -> None:
    assert facts_of(tmp_path, "helper", state="masked")["starts_at_boot"] is False


@pytest.mark.parametrize(
    ("script", "settings", "critical", "refuses"),
    [
        (FORCE + "galera_new_cluster", "", True, (Hazard.REBOOT,)),
        ("mysqld_safe --wsrep-new-cluster &", "", False, (Hazard.REBOOT,)),
        (FORCE + "galera_new_cluster", "ConditionPathExists=/first-boot", False, ()),
        (f"if ! nc -z n2 4567; then\n{FORCE}galera_new_cluster\nfi", "", False, ()),
    ],
)
@pytest.mark.covers("bootstrap_script")
def test_a_script_that_bootstraps(
    tmp_path: Path, script: str, settings: str, critical: bool, refuses: tuple[Hazard, ...]
) -> None:
    call = bootstrap_script(facts_of(tmp_path, script, settings)["boot_scripts"])
    nodes = [{"bootstrap_setting": "", "bootstrap_script": c} for c in (call, None, None)]
    finding = check_rule("galera", "bootstrap-left-on", *nodes)
    assert finding
    assert (finding.nodes, finding.critical, finding.refuses) == (("n1",), critical, refuses)
    assert f"{tmp_path}/boot (from platform.service)" in finding.observations[0]


def test_a_script_that_only_mentions_a_bootstrap(tmp_path: Path) -> None:
    script = 'systemctl start mariadb || echo "if all nodes are down, run galera_new_cluster"'
    assert bootstrap_script(facts_of(tmp_path, script)["boot_scripts"]) is None
