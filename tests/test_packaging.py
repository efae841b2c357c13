"""The wheel and the sdist are complete, and the version and the pinned dependencies are consistent."""

from __future__ import annotations

import tomllib
from pathlib import Path

import pytest
from hatchling.builders.sdist import SdistBuilder
from hatchling.builders.wheel import WheelBuilder
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from raftfleet import __version__

REPOSITORY = Path(__file__).parents[1]
SHIPPED = ("playbooks", "roles", "config", "inventory")
"""The directories that `raftfleet.shipped` finds under `raftfleet/share` in an installation."""


def files_in(*directories: str) -> set[str]:
    return {
        path.relative_to(REPOSITORY).as_posix()
        for directory in directories
        for path in (REPOSITORY / directory).rglob("[!.]*")
        if "__pycache__" not in path.parts and path.is_file()
    }


def packaged_by(builder: WheelBuilder | SdistBuilder) -> set[str]:
    return {file.distribution_path for file in builder.recurse_included_files()}


def test_the_wheel_has_the_package_and_all_shipped_data() -> None:
    expected = files_in("raftfleet") | {f"raftfleet/share/{name}" for name in files_in(*SHIPPED)}
    assert {"raftfleet/py.typed", "raftfleet/share/playbooks/crash.yml"} <= expected
    assert sorted(expected - packaged_by(WheelBuilder(str(REPOSITORY)))) == []


def test_the_sdist_has_everything_to_build_the_wheel_and_run_the_make_targets() -> None:
    expected = files_in("raftfleet", "docs/reference", "tests/compatibility", *SHIPPED)
    expected |= {"Makefile", "constraints.txt", "mkdocs.yml", "CHANGELOG.md"}
    assert sorted(expected - packaged_by(SdistBuilder(str(REPOSITORY)))) == []


def test_the_changelog_has_a_section_for_this_version() -> None:
    assert f"\n## {__version__}\n" in (REPOSITORY / "CHANGELOG.md").read_text(encoding="utf-8")


def declared_requirements() -> list[Requirement]:
    settings = tomllib.loads((REPOSITORY / "pyproject.toml").read_text(encoding="utf-8"))
    lists = (
        settings["project"]["dependencies"],
        *settings["project"]["optional-dependencies"].values(),
        *settings["dependency-groups"].values(),
    )
    requirements = (Requirement(line) for lines in lists for line in lines if isinstance(line, str))
    return [requirement for requirement in requirements if requirement.name != "raftfleet"]


def test_every_dependency_is_pinned_to_a_version_that_pyproject_allows() -> None:
    lines = (REPOSITORY / "constraints.txt").read_text(encoding="utf-8").splitlines()
    pins = [Requirement(line) for line in lines if not line.startswith("#")]
    assert [pin for pin in pins if [part.operator for part in pin.specifier] != ["=="]] == []
    versions = {canonicalize_name(pin.name): next(iter(pin.specifier)).version for pin in pins}
    for requirement in declared_requirements():
        version = versions.get(canonicalize_name(requirement.name))
        if version is None or version not in requirement.specifier:
            pytest.fail(f"constraints.txt has no version that satisfies {requirement}")
