"""The links, files and commands in README.md and docs/ are valid."""

import re
import shlex
from pathlib import Path

import click
import pytest

from raftfleet.cli import root
from raftfleet.domain.check_names import ALIASES
from raftfleet.judge.checks.all_checks import CHECKS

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
    in_ci = re.findall(r"^ +(?:- |(?:- )?run: )(raftfleet [a-z].*)$", text, re.MULTILINE)
    return [re.split(r" +[|>] ", line)[0] for line in lines + inline + in_ci]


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
            if command is not root and command.invoke_without_command and words[0].startswith("-"):
                break
            subcommand = command.get_command(click.Context(command), words.pop(0))
            assert subcommand is not None, line
            command = subcommand
        command.make_parser(click.Context(command)).parse_args(words)


def test_commands_are_found() -> None:
    assert sum(len(commands(page)) for page in PAGES) > 40


def test_the_navigation_lists_every_page_once() -> None:
    listed = re.findall(r" ([\w/-]+\.md)$", (REPOSITORY / "mkdocs.yml").read_text(), re.MULTILINE)
    assert sorted(REPOSITORY / "docs" / name for name in listed) == PAGES[1:]


def test_the_home_page_links_every_page_except_those_of_products() -> None:
    docs = REPOSITORY / "docs"
    linked = re.findall(r"\]\(([\w/-]+\.md)", (docs / "index.md").read_text())
    unlinked = set(PAGES[1:]) - {docs / name for name in ("index.md", *linked)}
    assert unlinked <= set(docs.glob("products/*.md"))


def test_every_package_is_described_in_the_architecture() -> None:
    text = (REPOSITORY / "docs" / "architecture.md").read_text()
    table = text.partition("| package |")[2].partition("\n\n")[0]
    folders = {path.parent.name for path in (REPOSITORY / "raftfleet").glob("*/__init__.py")}
    assert set(re.findall(r"`(\w+)/(?:\w+/)?`", table)) == folders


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


def test_the_messages_and_checks_on_the_troubleshooting_page_exist() -> None:
    """If a message was reworded, update its fragment in the first column of the page."""
    text = (REPOSITORY / "docs/guides/troubleshooting.md").read_text()
    quoted: dict[str, list[str]] = {"message": [], "check": []}
    for kind, rows in re.findall(r"^\| (message|check) \|.*\n((?:\|.*\n)+)", text, re.MULTILINE):
        for cell in re.findall(r"^\| (.*?) \|", rows, re.MULTILINE):
            quoted[kind] += re.findall(r"`(.+?)`", cell)
    assert all(quoted.values())
    source = "".join(file.read_text() for file in (REPOSITORY / "raftfleet").rglob("*.py"))
    source = re.sub(r'"\n +f?"', "", source)  # joins strings that continue on the next line
    assert [fragment for fragment in quoted["message"] if fragment not in source] == []
    assert set(quoted["check"]) <= {*CHECKS, *ALIASES}


def test_the_excerpts_in_the_guide_to_descriptions_match_the_example() -> None:
    page = (REPOSITORY / "docs/extending/write-a-description.md").read_text()
    example = (REPOSITORY / "docs/examples/kv/systems/kv.yml").read_text()
    for beginning in ("ways:", "writes:\n  write:", "logs:"):
        (excerpt,) = re.findall(rf"```yaml\n({beginning}.*?)```", page, re.DOTALL)
        assert excerpt in example
