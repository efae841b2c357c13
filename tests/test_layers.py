"""A package imports only from the layers below its own."""

from __future__ import annotations

import ast
import graphlib
from pathlib import Path

import pytest

import raftfleet

PACKAGE = Path(raftfleet.__file__).parent

LAYERS = (
    ("secret_syntax",),
    ("record", "portability", "redaction"),
    ("errors", "clock", "encodings"),
    ("debug_log", "unavailable"),
    ("transport", "inventory", "journal", "sandbox", "shipped", "entry_points"),
    ("playbook", "analysis"),
    ("checks",),
    ("systems",),
    ("workload", "report", "metrics"),
    ("cluster",),
    ("faults",),
    ("drills", "modules"),
    ("plan",),
    ("session",),
    ("serve", "discovery", "explore", "validate", "one_drill"),
    ("cli",),
    ("__main__",),
)
"""From the lowest to the highest."""
LAYER_OF = {package: index for index, layer in enumerate(LAYERS) for package in layer}
APART = {"simulator", "testing"}
PRODUCT_FREE = (
    "cli",
    "cluster",
    "checks",
    "drills",
    "faults",
    "journal",
    "playbook",
    "serve",
    "session",
    "modules",
    "report",
    "metrics",
    "transport",
    "inventory",
    "sandbox",
    "testing",
    "analysis",
    "discovery",
    "explore",
    "plan",
    "workload",
    "validate",
)
PRODUCTS = (
    "robustmq",
    "openraft",
    "mqtt",
    "tenant",
    "etcd",
    "raftindex",
    "raftterm",
    "hashkv",
    "serializable",
    "metadata_0",
    "offset_0",
    "data_0",
    "zookeeper",
    "zxid",
    "nats",
    "jetstream",
)


def package_of(path: Path) -> str:
    return path.relative_to(PACKAGE).parts[0].removesuffix(".py")


def modules() -> list[Path]:
    return [
        p for p in sorted(PACKAGE.rglob("*.py")) if p.name != "__init__.py" or p.parent != PACKAGE
    ]


def imported_packages(path: Path, text: str) -> set[str]:
    """Packages of raftfleet that a module imports, also for annotations only."""
    packages = set()
    parents = ("raftfleet", *path.relative_to(PACKAGE).parts[:-1])
    for node in ast.walk(ast.parse(text)):
        if isinstance(node, ast.Import):
            names = [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            base = parents[: len(parents) - node.level + 1] if node.level else ()
            head = ".".join((*base, *filter(None, [node.module])))
            names = [head, *(f"{head}.{alias.name}" for alias in node.names)]
        else:
            continue
        parts = [name.split(".") for name in names]
        packages |= {p[1] for p in parts if p[0] == "raftfleet" and len(p) > 1}
    return packages & (LAYER_OF.keys() | APART)


def breaches(path: Path, text: str) -> list[str]:
    package = package_of(path)
    used = imported_packages(path, text) - {package}
    if package == "simulator":
        return [f"the simulator imports {other}" for other in sorted(used)]
    if package == "testing":
        return []
    return [
        f"{package} imports {other}"
        for other in sorted(used)
        if not (other == "simulator" or LAYER_OF.get(other, 99) < LAYER_OF[package])
    ]


@pytest.mark.parametrize("path", modules(), ids=lambda p: str(p.relative_to(PACKAGE)))
def test_a_package_imports_only_from_layers_below(path: Path) -> None:
    assert breaches(path, path.read_text()) == []


@pytest.mark.parametrize(
    ("where", "text"),
    [
        ("journal/fold.py", "from raftfleet.checks import judge"),
        ("checks/verdict.py", "from ..report import console"),
        ("drills/wrap.py", "import raftfleet.modules.ansible.command"),
        ("cluster/stop.py", "from raftfleet import testing"),
        ("simulator/node.py", "from raftfleet import clock"),
    ],
)
def test_a_planted_breach_is_seen(where: str, text: str) -> None:
    assert breaches(PACKAGE / where, text)


ENGINE = ("inventory", "playbook", "modules/ansible", "transport")
"""The packages that implement the Ansible-compatible playbook engine."""
OF_DRILLS = {
    "cluster",
    "drills",
    "checks",
    "faults",
    "systems",
    "metrics",
    "report",
    "session",
    "analysis",
    "workload",
    "plan",
    "explore",
    "discovery",
}


def of_drills(path: Path, text: str) -> set[str]:
    return imported_packages(path, text) & OF_DRILLS


@pytest.mark.parametrize("folder", ENGINE)
def test_the_playbook_engine_does_not_import_cluster_or_drill_packages(folder: str) -> None:
    files = list((PACKAGE / folder).rglob("*.py"))
    assert files
    assert {path: of for path in files if (of := of_drills(path, path.read_text()))} == {}


def test_an_ansible_module_that_imports_the_cluster_is_detected() -> None:
    path = PACKAGE / "modules/ansible/uri.py"
    assert of_drills(path, "from raftfleet.cluster import Control") == {"cluster"}


def test_every_package_has_a_layer() -> None:
    packages = {package_of(path) for path in modules()}
    assert packages - APART <= LAYER_OF.keys()


def products_in(text: str) -> set[str]:
    return {product for product in PRODUCTS if product in text.lower()}


@pytest.mark.parametrize("package", PRODUCT_FREE)
def test_no_product_is_named_outside_its_adapter(package: str) -> None:
    files = [p for p in (PACKAGE / package).rglob("*") if p.is_file() and p.suffix != ".pyc"]
    assert files
    named = {
        str(path.relative_to(PACKAGE)): products
        for path in files
        if (products := products_in(path.read_text()))
    }
    assert named == {}


def test_a_planted_product_is_seen() -> None:
    assert products_in("ask the Tenants of data_0") == {"tenant", "data_0"}


def test_no_module_hides_a_function_of_its_package() -> None:
    """Importing ``package.name`` for the first time replaces the package's own ``name``."""
    hidden = [
        f"{path.parent.relative_to(PACKAGE)}.{node.name}"
        for path in PACKAGE.rglob("__init__.py")
        for node in ast.parse(path.read_text()).body
        if isinstance(node, ast.FunctionDef | ast.ClassDef)
        and ((path.parent / f"{node.name}.py").exists() or (path.parent / node.name).exists())
    ]
    assert hidden == []


def imported_files(path: Path, text: str) -> set[Path]:
    """Files of raftfleet that a module imports, also for annotations only."""
    imported = set()
    for node in ast.walk(ast.parse(text)):
        if isinstance(node, ast.ImportFrom):
            folder = path.parents[node.level - 1] if node.level else PACKAGE.parent
            base = folder.joinpath(*(node.module or "").split("."))
            named = [base / alias.name for alias in node.names]
            files = [module.with_suffix(".py") for module in (base, *named)]
            imported |= {file for file in files if file.is_file()}
    return imported - {path}


@pytest.mark.parametrize(
    "package", sorted(path.parent.name for path in PACKAGE.glob("*/__init__.py"))
)
def test_the_files_of_a_package_do_not_import_each_other_in_a_cycle(package: str) -> None:
    files = [path for path in (PACKAGE / package).rglob("*.py") if path.name != "__init__.py"]
    assert files
    graph = {path: imported_files(path, path.read_text()) for path in files}
    graphlib.TopologicalSorter(graph).prepare()


def test_a_planted_cycle_is_seen() -> None:
    first, other = PACKAGE / "playbook/recap.py", PACKAGE / "playbook/listing.py"
    graph = {
        first: imported_files(first, "from .listing import PlayListing"),
        other: imported_files(other, "from . import recap"),
    }
    with pytest.raises(graphlib.CycleError):
        graphlib.TopologicalSorter(graph).prepare()
