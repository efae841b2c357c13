"""3.5 notes in only one of its two stores that a learner became a voter, and 3.6 reads the other one."""

from __future__ import annotations

from tests.systems.etcd.versions import program

from .defect import Defect, Variables
from .etcd_14370 import release as etcd


def release(version: str) -> Variables:
    """Build the server, and the one that follows it."""
    return {**etcd(version), "newer_etcd": str(program("3.6"))}


DEFECT = Defect(
    issue="etcd#19557",
    link="https://github.com/etcd-io/etcd/issues/19557",
    happens="After two members were replaced, no node starts with etcd 3.6",
    product="etcd",
    affected="3.5.19",
    fixed="3.5.21",
    inventory="inventory/etcd-sandbox.yml",
    release=release,
    drill="tests/published/etcd_19557.yml",
    found_by="upgraded",
)
