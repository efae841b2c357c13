"""`paramiko_fixes` depends on paramiko's private names, so only tested releases are installable."""

from __future__ import annotations

import tomllib
from importlib import metadata
from pathlib import Path

import paramiko
import pytest
from packaging.requirements import Requirement
from packaging.version import Version

PYPROJECT = Path(__file__).parents[2] / "pyproject.toml"


def test_no_minor_release_after_the_tested_one_is_allowed() -> None:
    dependencies = map(Requirement, tomllib.loads(PYPROJECT.read_text())["project"]["dependencies"])
    (allowed,) = (entry.specifier for entry in dependencies if entry.name == "paramiko")
    tested = Version(metadata.version("paramiko"))
    assert tested in allowed
    assert f"{tested.major}.{tested.minor + 1}" not in allowed


@pytest.mark.parametrize(
    "name",
    [
        "_channel_handler_table",
        "_parse_disconnect",
        "_preferred_ciphers",
        "_really_parse_kex_init",
        "_send_user_message",
        "preferred_keys",
    ],
)
def test_paramiko_still_has_each_overridden_name(name: str) -> None:
    """If paramiko renamed one, its override would silently have no effect."""
    assert hasattr(paramiko.Transport, name)
