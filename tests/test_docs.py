"""The links, files and commands in README.md and docs/ are valid, and their lists are complete."""

from __future__ import annotations

import re
import shlex
from pathlib import Path

import click
import pytest

from raftfleet.checks import CHECKS, EVIDENCE
from raftfleet.cli import root
from raftfleet.journal.conditions import CONDITIONS
from raftfleet.modules.raft import raft_modules
from raftfleet.modules.raft.fault_module import WAITING

REPOSITORY = Path(__file__).parents[1]
README = REPOSITORY / "README.md"
PAGES = [README, *sorted((REPOSITORY / "docs").rglob("*.md"))]
FOLDERS = r"(?:raftfleet|tests|playbooks|roles|config|inventory|docs)/"

each_page = pytest.mark.parametrize(
    "page", PAGES, ids=lambda page: str(page.relative_to(REPOSITORY))
)


def anchors(page: Path) -> set[str]:
    """Return the anchors that GitHub generates for a page's headings."""
    text = re.sub(r"^```.*?^```$", "", page.read_text(), flags=re.DOTALL | re.MULTILINE)
    titles = re.findall(r"^#+ (.*)$", text, re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-") for title in titles}


def commands(page: Path) -> list[str]:
    """Return the raftfleet commands on a page, without pipes and redirections."""
    text = page.read_text()
    lines = re.findall(r"^(?:\$ |ExecStart=/\S*/)(raftfleet [a-z].*)$", text, re.MULTILINE)
    inline = re.findall(r"`(raftfleet [a-z][^`]*)`", text)
    return [re.split(r" +[|>] ", line)[0] for line in lines + inline]


@each_page
def test_every_link_leads_to_a_file_and_a_heading(page: Path) -> None:
    for target in re.findall(r"\]\((?!https?:)([^)\s]+)\)", page.read_text()):
        name, _, anchor = target.partition("#")
        file = page.parent / name if name else page
        assert file.exists(), target
        assert not anchor or anchor in anchors(file), target


@each_page
def test_every_mentioned_file_exists(page: Path) -> None:
    for name in re.findall(rf"`({FOLDERS}[\w./-]*)`", page.read_text()):
        assert (REPOSITORY / re.sub(r"/(NAME|SYSTEM)\b.*", "", name)).exists(), name


@each_page
def test_every_documented_command_line_parses(page: Path) -> None:
    for line in commands(page):
        command: click.Command = root
        words = shlex.split(line, comments=True)[1:]
        while isinstance(command, click.Group) and (words or not command.invoke_without_command):
            subcommand = command.get_command(click.Context(command), words.pop(0))
            assert subcommand is not None, line
            command = subcommand
        command.make_parser(click.Context(command)).parse_args(words)


def test_commands_are_found() -> None:
    assert sum(len(commands(page)) for page in PAGES) > 40


def test_the_navigation_lists_every_page_once() -> None:
    listed = re.findall(r" ([\w/-]+\.md)$", (REPOSITORY / "mkdocs.yml").read_text(), re.MULTILINE)
    assert sorted(REPOSITORY / "docs" / name for name in listed) == PAGES[1:]


def test_every_package_is_described_in_the_contributing_guide() -> None:
    text = (REPOSITORY / "docs" / "contributing.md").read_text()
    table = text.partition("| package |")[2].partition("\n\n")[0]
    folders = {path.parent.name for path in (REPOSITORY / "raftfleet").glob("*/__init__.py")}
    assert set(re.findall(r"`(\w+)/`", table)) == folders


def test_every_page_that_the_source_refers_to_exists() -> None:
    files = (
        file
        for folder in ("raftfleet", "playbooks", "roles", "config", "inventory")
        for file in (REPOSITORY / folder).rglob("*.*")
        if file.suffix in {".py", ".sh", ".yml"}
    )
    text = "".join(file.read_text() for file in files)
    named = set(re.findall(r"docs/[\w/-]+\.(?:md|py)", text))
    assert named
    assert {name for name in named if not (REPOSITORY / name).exists()} == set()


def test_checks_evidence_and_tasks_of_drills_are_all_listed() -> None:
    text = (REPOSITORY / "docs/guides/write-a-drill.md").read_text()
    assert [name for name in (*CHECKS, *EVIDENCE) if f"`{name}`" not in text] == []
    modules = raft_modules(lambda: pytest.fail("only their arguments are asked for"))
    for name in modules:
        (row,) = re.findall(rf"^\| .*`{name}`.* \|$", text, re.MULTILINE)
        arguments = modules[name].arguments.keys() - WAITING.keys()  # faults share these
        assert [word for word in arguments if f"`{word}`" not in row] == []
    assert [word for word in WAITING if f"`{word}`" not in text] == []
    assert [word for word in CONDITIONS if f"`{word}`" not in text] == []


def test_the_excerpt_in_any_system_md_matches_the_example() -> None:
    docs = REPOSITORY / "docs"
    shown = (
        (docs / "guides/write-a-description.md")
        .read_text()
        .partition("```yaml\n")[2]
        .partition("```")[0]
    )
    assert shown.startswith("ways:")
    assert shown in (docs / "examples/kv/systems/kv.yml").read_text()
