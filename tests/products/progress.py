"""A pytest plugin that stores each passed test in a file, and omits it from the next run."""

from __future__ import annotations

from pathlib import Path

import msgspec
import pytest

from tests.products import FOR_EVERY_RELEASE


class Passed(msgspec.Struct):
    revision: str
    seconds: float


class Progress(msgspec.Struct):
    """The results for one release of a product. ``due`` lists all tests that have to pass."""

    due: list[str] = []
    passed: dict[str, Passed] = {}
    versions: dict[str, str] = {}

    @classmethod
    def load(cls, path: Path) -> Progress:
        return msgspec.json.decode(path.read_bytes(), type=cls) if path.exists() else cls()

    def save(self, path: Path) -> None:
        path.parent.mkdir(exist_ok=True)
        (temporary := path.with_suffix(".new")).write_bytes(msgspec.json.encode(self))
        temporary.replace(path)

    def discard_other_revisions(self, revision: str) -> int:
        outdated = [name for name, result in self.passed.items() if result.revision != revision]
        for name in outdated:
            del self.passed[name]
        return len(outdated)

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
        revisions = [self.passed[name].revision for name in self.due if name in self.passed]
        mixed = f", on {len({*revisions})} revisions of the code" if len({*revisions}) > 1 else ""
        text = f"{len(revisions)} of {len(self.due)} tests passed in {self.seconds:.0f} s{mixed}"
        return text if self.due else "not started"


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--progress", type=Path, help="the file with the passed tests")
    parser.addoption("--revision", default="", help="identifies the code under test")
    parser.addoption("--again", action="store_true", help="also run the tests that have passed")


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]):
    progress = Progress.load(config.option.progress)
    # This precedes -k. A test that skips itself while it runs remains due.
    progress.due = [
        item.nodeid for item in items if not any(m.args[0] for m in item.iter_markers("skipif"))
    ]
    progress.save(config.option.progress)
    yield
    wanted = progress.due if config.option.again else progress.remaining
    config.hook.pytest_deselected(items=[item for item in items if item.nodeid not in wanted])
    items[:] = [item for item in items if item.nodeid in wanted]


_REPORTS = pytest.StashKey[list[pytest.TestReport]]()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item):
    report, options = (yield), item.config.option
    (reports := item.stash.setdefault(_REPORTS, [])).append(report)
    if report.when == "teardown":
        progress = Progress.load(options.progress)
        progress.passed.pop(item.nodeid, None)
        if [phase.outcome for phase in reports] == ["passed"] * 3:
            progress.passed[item.nodeid] = Passed(
                options.revision, sum(r.duration for r in reports)
            )
            progress.versions = dict(item.user_properties).get("versions", progress.versions)
        progress.save(options.progress)
    return report
