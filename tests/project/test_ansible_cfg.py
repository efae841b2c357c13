"""Settings from ansible.cfg and the environment are either applied or cause a warning."""

from __future__ import annotations

import codecs
from typing import TYPE_CHECKING, Any

import pytest

from raftfleet.errors import SourceError, UsageError
from raftfleet.project.ansible_cfg import ansible_settings
from raftfleet.session.playbooks import role_folders
from raftfleet.shipped import shipped

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from raftfleet.testing.project import FleetProject

CLEAN = "# Zürich\n[defaults]\nroles_path = shared:vendor\nforks = 10\nansible_managed = Zürich\n"


@pytest.fixture(autouse=True)
def _folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    tmp_path.chmod(0o700)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path))


@pytest.mark.parametrize(
    "content",
    [
        CLEAN.encode(),
        codecs.BOM_UTF8 + CLEAN.encode(),
        CLEAN.encode("utf-16"),
        CLEAN.replace("\n", "\r\n").encode(),
        CLEAN.replace("\n", "\r").encode(),
        CLEAN.replace("\n", "  \n").encode(),
        CLEAN.replace(" = ", ":").encode(),
        CLEAN.replace("forks", "FORKS").replace("10", "'10' ; hosts").encode(),
    ],
)
def test_encoding_and_line_endings_do_not_change_the_settings(
    tmp_path: Path, content: bytes
) -> None:
    (tmp_path / "ansible.cfg").write_bytes(content)
    loaded = ansible_settings({})
    assert loaded.role_paths == (tmp_path / "shared", tmp_path / "vendor")
    assert loaded.forks == 10
    assert loaded.variables == {"ansible_managed": "Zürich"}
    assert not loaded.notices


@pytest.mark.parametrize(
    ("text", "line", "message"),
    [
        ("[defaults]\nforks = many\n", 2, "must be a number, not 'many'"),
        ("[defaults]\nforks = 0\n", 2, "must be a number above 0"),
        ("[defaults]\n\nhost_key_checking = maybe\n", 3, "must be true or false"),
        ("[defaults]\nhash_behaviour = merged\n", 2, "must be one of replace, merge"),
        ("forks = 5\n", 1, "outside any section"),
        ("[defaults]\nforks = 5\nforks = 6\n", 3, "is defined twice"),
        ("[defaults]\nforks\n", 2, "not a valid setting"),
        (b"[defaults]\n# Z\xfcrich\n", 2, "not UTF-8"),
    ],
)
def test_an_unreadable_line_is_refused_with_its_number(
    tmp_path: Path, text: str | bytes, line: int, message: str
) -> None:
    content = text if isinstance(text, bytes) else text.encode()
    (tmp_path / "ansible.cfg").write_bytes(content)
    with pytest.raises(SourceError, match=message) as caught:
        ansible_settings({})
    assert caught.value.mark is not None
    assert caught.value.mark.line == line


@pytest.mark.parametrize(
    ("text", "notice"),
    [
        ("[defaults]\nstrategy = free\n", "cfg:2: strategy is ignored"),
        ("[defaults]\nstrategy = linear\nstdout_callback = yaml\n", None),
        ("[defaults]\nvars_plugins = here\n", "plugins of this kind are not run"),
        ("[privilege_escalation]\nbecome_method = su\n", "always uses sudo"),
        ("[defaults]\nroles_path = a # ours\n", "cfg:2: '# ours' is part of the value"),
        ("[ssh_connection]\nssh_args = -o ControlMaster=auto -o ControlPersist=60s\n", None),
        ("[ssh_connection]\nssh_args = -o Nonsense=1 -o ServerAliveInterval=5\n", "Nonsense"),
    ],
)
def test_unsupported_settings_cause_a_warning(
    tmp_path: Path, text: str, notice: str | None
) -> None:
    (tmp_path / "ansible.cfg").write_text(text)
    notices = ansible_settings({}).notices
    if notice is None:
        assert not notices
    else:
        (told,) = notices
        assert notice in told


def test_the_environment_outranks_the_file_and_names_another(tmp_path: Path) -> None:
    (tmp_path / "ansible.cfg").write_text("[defaults]\nforks = 3\nremote_user = here\n")
    (tmp_path / "other.cfg").write_text("[defaults]\nforks = 4\n")
    loaded = ansible_settings({"ANSIBLE_REMOTE_USER": "me", "ANSIBLE_BECOME": "yes"})
    assert (loaded.forks, loaded.connection["ansible_user"], loaded.play["become"]) == (
        3,
        "me",
        True,
    )
    assert ansible_settings({"ANSIBLE_CONFIG": "other.cfg"}).forks == 4
    with pytest.raises(UsageError, match="ANSIBLE_FORKS must be a number"):
        ansible_settings({"ANSIBLE_FORKS": "x"})


def test_a_file_in_a_world_writable_folder_is_not_read(tmp_path: Path) -> None:
    (tmp_path / "ansible.cfg").write_text("[defaults]\nforks = 3\n")
    tmp_path.chmod(0o777)
    loaded = ansible_settings({})
    assert loaded.forks is None
    assert "world-writable" in loaded.notices[0]


def test_built_in_playbooks_use_the_built_in_roles(tmp_path: Path) -> None:
    ours, own = shipped("roles"), tmp_path / "roles"
    assert role_folders(tmp_path / "site.yml", [own]) == [own, ours]
    assert role_folders(shipped("playbooks", "deploy.yml"), [own]) == [ours, own]


@pytest.fixture
def project(
    fleet_project: Callable[..., FleetProject], monkeypatch: pytest.MonkeyPatch
) -> FleetProject:
    files: dict[str, Any] = {
        "ansible.cfg": "[defaults]\ninventory = site.yml\nforks = 7\n",
        "site.yml": "all: {hosts: {here: {ansible_connection: local}}}",
        "play.yml": "- {hosts: all, gather_facts: no, tasks: [{debug: {var: ansible_forks}}]}",
    }
    made = fleet_project(files)
    made.folder.chmod(0o700)
    monkeypatch.chdir(made.folder)
    return made


def test_the_command_line_outranks_ansible_cfg(project: FleetProject) -> None:
    """Without -i the inventory is the one it names."""
    assert '"ansible_forks": 7' in project.run("play", "play.yml").check().out
    assert '"ansible_forks": 2' in project.run("play", "play.yml", "-f", "2").check().out
    assert '"here"' in project.run("inventory", "--list").check().out
