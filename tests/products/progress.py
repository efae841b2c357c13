"""A pytest plugin that stores the due tests and each passed test in a file."""

from __future__ import annotations

import fcntl
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec
import pytest

from tests.products import FOR_EVERY_RELEASE
from tests.products.digests import Digests

if TYPE_CHECKING:
    from collections.abc import Iterator


class Passed(msgspec.Struct):
    seconds: float
    digests: dict[str, str] = {}


class Progress(msgspec.Struct):
    """The results for one release of a product. ``due`` lists all tests that have to pass."""

    due: list[str] = []
    passed: dict[str, Passed] = {}
    versions: dict[str, str] = {}

    @classmethod
    def load(cls, path: Path) -> Progress:
        return msgspec.json.decode(path.read_bytes(), type=cls) if path.exists() else cls()

    @classmethod
    @contextmanager
    def editing(cls, path: Path) -> Iterator[Progress]:
        """Load the file, and store it afterwards. Other processes wait in the meantime."""
        with path.with_suffix(".lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            yield (progress := cls.load(path))
            (temporary := path.with_suffix(".new")).write_bytes(msgspec.json.encode(progress))
            temporary.replace(path)

    def discard_outdated(self, product: str, digests: Digests) -> set[str]:
        """Discard the results of code that has changed, and return the names of its digests."""
        changed = set()
        for name in self.passed.keys() & self.due:
            if different := digests.of(product, name).items() - self.passed[name].digests.items():
                changed |= {part for part, _ in different}
                del self.passed[name]
        return changed

    @property
    def remaining(self) -> list[str]:
        return [name for name in self.due if name not in self.passed]

    @property
    def is_complete(self) -> bool:
        return bool(self.due) and not self.remaining

    @property
    def meets_contract(self) -> bool:
        """Whether the tests that run on every release have passed."""
        files = {Path(name.partition("::")[0]).name for name in self.remaining}
        return bool(self.due) and files.isdisjoint(FOR_EVERY_RELEASE)

    @property
    def seconds(self) -> float:
        return sum(self.passed[name].seconds for name in self.due if name in self.passed)

    def __str__(self) -> str:
        passed = len(self.due) - len(self.remaining)
        return f"{passed} of {len(self.due)} tests passed in {self.seconds:.0f} s"


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--progress", type=Path, help="the file with the passed tests")
    parser.addoption("--product", default="", help="the product under test")


_DIGESTS = pytest.StashKey[Digests]()
_REPORTS = pytest.StashKey[list[pytest.TestReport]]()


def pytest_configure(config: pytest.Config) -> None:
    if not config.option.collectonly:
        config.stash[_DIGESTS] = Digests(config.rootpath)


def pytest_collection_finish(session: pytest.Session) -> None:
    """With `--collect-only`, store the due tests. A test that skips itself later remains due."""
    if session.config.option.collectonly:
        with Progress.editing(session.config.option.progress) as progress:
            progress.due = [
                item.nodeid
                for item in session.items
                if not any(mark.args[0] for mark in item.iter_markers("skipif"))
            ]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item):
    report, options = (yield), item.config.option
    (reports := item.stash.setdefault(_REPORTS, [])).append(report)
    if report.when == "teardown":
        with Progress.editing(options.progress) as progress:
            progress.passed.pop(item.nodeid, None)
            if [phase.outcome for phase in reports] == ["passed"] * 3:
                digests = item.config.stash[_DIGESTS].of(options.product, item.nodeid)
                progress.passed[item.nodeid] = Passed(sum(r.duration for r in reports), digests)
                progress.versions = dict(item.user_properties).get("versions", progress.versions)
    return report
