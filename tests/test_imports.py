"""Lazy imports keep start-up fast, and a wrong one fails here instead of in a drill."""

import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).parents[1]
RUN_ELSEWHERE = (
    "raftfleet/*/on_host/*",
    "raftfleet/modules/ansible/packages/with_dnf.py",
    "raftfleet/modules/ansible_library/*/*",
    "raftfleet/products/*/scripts/*",
    "raftfleet/testing/toy_node.py",
    "**/__main__.py",
)
"""Programs for hosts and for Ansible, which need their surroundings or run when they are imported."""

RESOLVE = """
import importlib, sys, types
for module in [*map(importlib.import_module, sys.argv[1:])]:
    for name, value in [*vars(module).items()]:
        if type(value) is types.LazyImportType:
            getattr(module, name)
"""
UNDECODED_EVENTS = """
from raftfleet.journal import codec, events
decoded = {*codec._kinds().values()}
def leaves(kind):
    return {leaf for child in kind.__subclasses__() for leaf in leaves(child)} or {kind}
"""


def python(program: str, *arguments: str, cwd: Path = ROOT) -> subprocess.CompletedProcess[str]:
    """Run a new process, because this one has already resolved many imports."""
    command = [sys.executable, "-c", program, *arguments]
    return subprocess.run(command, cwd=cwd, capture_output=True, text=True, check=False)


def test_every_module_and_every_lazy_name_can_be_imported() -> None:
    """All of them also define no event that the journal's reader would treat as unknown."""
    files = [path.relative_to(ROOT) for path in sorted(ROOT.glob("raftfleet/**/*.py"))]
    modules = [
        ".".join(path.with_suffix("").parts).removesuffix(".__init__")
        for path in files
        if not any(map(path.full_match, RUN_ELSEWHERE))
    ]
    assert len(modules) > 1000
    show = "print(*(kind.__name__ for kind in leaves(events.Event) - decoded))"
    result = python(f"{UNDECODED_EVENTS}{RESOLVE}{show}", *modules)
    assert (result.stderr, result.stdout.split()) == ("", ["UnknownEvent"])


def test_a_planted_wrong_lazy_import_is_seen(tmp_path) -> None:
    (tmp_path / "planted.py").write_text("lazy from json import no_such_name\n")
    assert "no_such_name" in python(RESOLVE, "planted", cwd=tmp_path).stderr


def test_help_imports_few_modules() -> None:
    """One annotation of a struct or a dataclass can double their number."""
    result = python(
        "import sys; before = {*sys.modules}\n"
        "from raftfleet.cli import run; run(['--help'])\n"
        "print(*{*sys.modules} - before, file=sys.stderr)"
    )
    modules = result.stderr.split()
    assert "click" in modules
    assert len(modules) <= 165
    assert len([name for name in modules if name.startswith("raftfleet")]) <= 25


def test_invoke_imports_its_test_helpers_only_on_use() -> None:
    result = python(
        "from raftfleet.util.library_imports import defer_unused_imports; defer_unused_imports()\n"
        "import sys, fabric, invoke; print('asyncio' in sys.modules)\n"
        "print(invoke.MockContext(run='ok').run('true').stdout)"
    )
    assert (result.stderr, result.stdout.split()) == ("", ["False", "ok"])
