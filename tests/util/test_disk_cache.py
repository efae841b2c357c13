"""The cache of compiled files never changes a result, whatever state it is in."""

import os
from collections.abc import Callable
lazy from pathlib import Path

import pytest

import raftfleet
from raftfleet.errors import Mark
from raftfleet.inventory.yaml_loader import MarkedStr
from raftfleet.playbook.templating import Scope, TemplatingError, check_syntax, environment
from raftfleet.util.disk_cache import DiskCache

CACHE = DiskCache(__file__)


@pytest.fixture(autouse=True)
def entry(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    CACHE.set("key", "value")
    (path,) = tmp_path.glob("cache/raftfleet/compiled/*")
    return path


def test_an_entry_is_valid_only_for_the_code_that_computed_it() -> None:
    assert DiskCache(__file__).get("key") == "value"
    assert DiskCache(__file__, "2.0").get("key") is None
    assert DiskCache(check_syntax.__file__).get("key") is None


@pytest.mark.parametrize(
    "spoil", [lambda path: path.write_bytes(path.read_bytes()[:-1]), lambda path: path.chmod(0o666)]
)
def test_a_truncated_or_unprotected_entry_is_replaced(
    entry: Path, spoil: Callable[[Path], object]
) -> None:
    spoil(entry)
    assert CACHE.get("key") is None
    CACHE.set("key", "new")
    assert CACHE.get("key") == "new"


def test_the_cache_of_another_user_is_not_used(
    entry: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: os.getuid() + 1)
    CACHE.set("other", "value")
    assert CACHE.get("key") is None
    assert [*entry.parent.iterdir()] == [entry]


def test_an_unusable_directory_is_no_error(entry: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(entry))
    CACHE.set("key", "value")
    assert CACHE.get("key") is None


def test_a_cached_template_is_still_checked() -> None:
    text = MarkedStr("{{ misspelt | lenght }}")
    for _ in ("cold", "warm"):
        for function in (
            check_syntax._outline,
            check_syntax._names_in,
            check_syntax._first_problem,
        ):
            function.cache_clear()
        with check_syntax.cached_on_disk("test"):
            with pytest.raises(TemplatingError, match="no filter 'lenght'"):
                check_syntax.check_template(text)
            with pytest.raises(TemplatingError, match="misspelt is not defined"):
                check_syntax.check_names(text, ["known"])


@pytest.mark.parametrize(("file", "entries"), [(raftfleet.__file__, 1), ("hosts.yml", 0)])
def test_only_the_templates_of_raftfleet_are_stored(
    entry: Path, file: str, entries: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A user's template can contain a secret."""
    template = MarkedStr("{{ (count + 41) | string | list }}", Mark(file, 1, 1, ""))
    for _ in range(2):
        environment.compiled.cache_clear()
        environment._compiled.cache_clear()
        assert Scope(({"count": 1},)).evaluate(template) == ["4", "2"]
        if entries:
            monkeypatch.setattr(environment._Environment, "compile", None)
    assert len({*entry.parent.iterdir()} - {entry}) == entries
