"""The optional features of a drill, such as messaging, and how the core finds their parts.

A feature is one directory. The core never imports it by name: it calls `provided`, which imports
one file of each listed feature when that part is first needed. Every file is optional, and lists
what it provides in ``__all__``:

    __init__.py   a `Feature`: its variables, tasks and checks, and the features that it imports
    events.py     subclasses of `raftfleet.journal.events.Event`
    run.py        a subclass of `raftfleet.session.feature_run.FeatureRun`
    result.py     a subclass of `raftfleet.judge.analysis.feature_results.FeatureResult`
    checks.py     instances of `raftfleet.judge.checks.finding.Check`
    report.py     a subclass of `raftfleet.judge.report.feature_report.FeatureReport`
    metrics.py    a `raftfleet.judge.metrics.definition.FeatureMetrics`

`run.py` acts on the cluster and records events. The files after it, and `analysis.py`, only read
the journal. These two halves do not import each other. Code that both need is in `domain.py`.
"""

import enum
from collections.abc import Mapping
from functools import cache
from importlib import import_module
from importlib.util import find_spec
from typing import Final

from raftfleet.util.record import Record

__all__ = ["FEATURES", "Feature", "Topic", "declarations", "provided", "provided_classes"]

FEATURES: Final = (
    "upgrades",
    "dcs",
    "recovery",
    "procedure",
    "restore",
    "clients",
    "endpoints",
    "path",
    "messaging",
    "topics",
    "latency",
    "kubernetes",
    "probes",
    "alerts",
    "contention",
    "watches",
    "audit",
    "replicas",
    "state",
    "violations",
    "history",
)
"""The directories of the features, in the order in which they start and are reported."""


class Topic(enum.Enum):
    """What a feature's check examines. It decides where its findings stand among the core's."""

    ACTIONS = enum.auto()
    APPLICATION = enum.auto()
    AVAILABILITY = enum.auto()
    DURABILITY = enum.auto()
    CONSISTENCY = enum.auto()
    PERFORMANCE = enum.auto()


class Feature(Record, frozen=True, kw_only=True):
    """What a feature adds to inventories and playbooks.

    Attributes:
        variables: The default and the description of each inventory variable, by name. They are
            read before any play starts, so playbooks are not allowed to set them.
        tasks: The class of each task module as ``package.file:Class``, by the task's name.
        checks: The topic of each check in `checks.py`, by the check's name.
        counters: The names of the counters in `checks.py`, for a drill's `evidence:`.
        requires: The features whose code this feature imports.
    """

    variables: Mapping[str, tuple[str, str]] = {}
    tasks: Mapping[str, str] = {}
    checks: Mapping[str, Topic] = {}
    counters: tuple[str, ...] = ()
    requires: tuple[str, ...] = ()


def declarations() -> list[Feature]:
    """Return the declarations of the features that have one."""
    return provided("", Feature)


def provided[T](file: str, kind: type[T]) -> list[T]:
    """Return the instances of ``kind`` that the features export from their file of this name."""
    return [item for item in _exports(file) if isinstance(item, kind)]


def provided_classes[T](file: str, base: type[T]) -> list[type[T]]:
    """Return the subclasses of ``base`` that the features export from their file of this name."""
    return [item for item in _exports(file) if isinstance(item, type) and issubclass(item, base)]


@cache
def _exports(file: str) -> tuple[object, ...]:
    names = (f"{__name__}.{feature}.{file}".removesuffix(".") for feature in FEATURES)
    modules = [import_module(name) for name in names if find_spec(name)]
    return tuple(getattr(m, name) for m in modules for name in (m.__all__ if file else vars(m)))
