"""Runs the live tests of the products, and updates the manual's table of tested versions.

All tests run on a product's default release. The contract and the weaknesses also run on its other
releases. Passed tests are stored in .release-check/, so an interrupted check resumes where it ended.
"""

# ruff: noqa: T201
from __future__ import annotations

import argparse
import hashlib
import os
import subprocess
import sys

import pytest

from tests.products import DIRECTORY, FOR_EVERY_RELEASE, LIVE_FILES, PRODUCTS, tested_versions
from tests.products.cluster import cluster_class
from tests.products.progress import Progress
from tests.requirements import STRICT

REPOSITORY = DIRECTORY.parents[1]
STATE = REPOSITORY / ".release-check"
_TESTED = (
    "raftfleet",
    "config",
    "roles",
    "playbooks",
    "inventory",
    "tests/*.py",
    "constraints.txt",
)


def revision() -> str:
    """Return a digest of the code under test, including changes that are not committed."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", *_TESTED]
    digest = hashlib.sha256()
    for name in sorted(subprocess.check_output(command, cwd=REPOSITORY, text=True).split("\0")):
        if (path := REPOSITORY / name).is_file():
            digest.update(name.encode() + path.read_bytes())
    return digest.hexdigest()[:12]


def _run_pytest(arguments: list[str]) -> int:
    command = [sys.executable, "-m", "pytest", "-p", "tests.products.progress", *arguments]
    with subprocess.Popen(command, cwd=REPOSITORY, env=os.environ | {STRICT: "1"}) as process:
        try:
            return process.wait()
        except KeyboardInterrupt:  # pytest has received it too, and removes its hosts
            process.wait()
            raise


def check(product: str, options: argparse.Namespace, for_pytest: list[str]) -> dict[str, Progress]:
    """Run the remaining tests of a product, and return its progress by release."""
    results, code = {}, revision()
    for number, release in enumerate(cluster_class(product).RELEASES):
        path = STATE / f"{product}-{release}.json"
        progress = Progress.load(path)
        if not options.keep_results and (outdated := progress.discard_other_revisions(code)):
            print(f"{product} {release}: the code has changed since {outdated} tests passed")
        if not options.status and options.release in {None, release}:
            progress.save(path)
            files = [
                DIRECTORY / product / name for name in (FOR_EVERY_RELEASE if number else LIVE_FILES)
            ]
            own = [f"--release={release}", f"--progress={path}", f"--revision={code}", "-v"]
            status = _run_pytest([*(str(f) for f in files if f.exists()), *own, *for_pytest])
            if (
                status > pytest.ExitCode.TESTS_FAILED
                and status != pytest.ExitCode.NO_TESTS_COLLECTED
            ):
                sys.exit(f"{product} {release}: pytest ended with the status {status}")
            options.failed |= status == pytest.ExitCode.TESTS_FAILED
            options.status = options.failed and "-x" in for_pytest
            progress = Progress.load(path)
        results[release] = progress
    return results


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__,
        epilog="Further options go to pytest, such as -x, -k EXPRESSION, --record and --again.",
        allow_abbrev=False,
    )
    parser.add_argument("products", nargs="*", metavar="PRODUCT", help=", ".join(PRODUCTS))
    parser.add_argument("--release", help="run only this release")
    parser.add_argument("--status", action="store_true", help="run nothing, and list what remains")
    parser.add_argument(
        "--keep-results", action="store_true", help="resume although the code has changed"
    )
    parser.add_argument("-k", default="", help=argparse.SUPPRESS)
    parser.set_defaults(failed=False)
    options, for_pytest = parser.parse_known_args()
    if unknown := {*options.products} - {*PRODUCTS}:
        parser.error(f"unknown product {min(unknown)}; known: {', '.join(PRODUCTS)}")
    products = options.products or PRODUCTS
    releases = [release for product in products for release in cluster_class(product).RELEASES]
    if options.release not in {None, *releases}:
        parser.error(f"unknown release {options.release}; known: {', '.join(releases)}")
    lines, steps = [], []
    for product in products:
        results = check(product, options, [*for_pytest, "-k", options.k])
        if not options.status:
            tested_versions.update(product, [*results.values()])
        for release, progress in results.items():
            steps.append(progress)
            lines += [f"{product} {release}: {progress}", *(f"  {n}" for n in progress.remaining)]
    is_complete = all(progress.is_complete for progress in steps)
    minutes = sum(progress.seconds for progress in steps) / 60
    print(
        *lines,
        f"release check: {'passed' if is_complete else 'INCOMPLETE'}, {minutes:.0f} minutes",
        sep="\n",
    )
    is_selection = (options.k or options.release) and not options.status
    return int(options.failed if is_selection else not is_complete)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit("interrupted: run the same command again to resume")
