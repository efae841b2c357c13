"""The command that repeats one drill of a validation works as it is printed."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

lazy import pytest

from raftfleet.commands.validate.suite import select_drills
from raftfleet.commands.validate.validator import Request, Validator


def test_it_has_the_public_name_and_the_login_options(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.argv", ["raftfleet", "validate", "-u", "ops", "--vault-id", "a@b"])
    validator = SimpleNamespace(
        _options=SimpleNamespace(
            inventories=[Path("hosts.yml")],
            extra_vars={},
            limits={},
            allowed_on=lambda _: ["wipe-data"],
        ),
        _request=Request(
            level="quick", extra_vars=("rounds=1", "times=2 stop_grace=9", "@secrets.yml")
        ),
    )
    drill = next(d for d in select_drills("quick", ()).drills if d.path.stem == "a-remove")
    command = " ".join(Validator._drill_command(cast("Any", validator), "db", drill))
    assert command.startswith("raftfleet drill stop-node --cluster db -i hosts.yml ")
    assert "rounds" not in command
    assert ' -e {"stop_grace": "9"} ' in command
    assert command.endswith(" -e @secrets.yml --allow wipe-data -u ops --vault-id a@b")
