"""Digests of the code that a live test's result depends on: the core, its products and the test."""

from __future__ import annotations

import ast
import hashlib
import re
import subprocess
from collections import defaultdict
from functools import lru_cache
from os.path import normpath
from pathlib import Path
from typing import TYPE_CHECKING

from tests.products import CORE, GENERAL, PRODUCTS

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

_SHIPPED = ("raftfleet/", "config/", "roles/", "playbooks/", "inventory/", "constraints.txt")
_UNRELATED = ("config/grafana/", "tests/slow.txt", "tests/packages.txt")
_OF_PRODUCT = re.compile(rf"(?:raftfleet/products|roles|inventory)/({'|'.join(PRODUCTS)})\b")
_ALSO_RUNS = {CORE: ("etcd", "redis", "robustmq"), GENERAL: ("etcd",), "patroni": ("etcd",)}
_ALWAYS = "pytestmark"
"""The name under which `_definitions` lists the statements that affect every test of a module."""


class Digests:
    """The digests of a checkout, including changes that are not committed."""

    def __init__(self, root: Path) -> None:
        command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
        self._files = {
            name: (root / name).read_bytes()
            for name in subprocess.check_output(command, cwd=root, text=True).split("\0")
            if (root / name).is_file() and not name.startswith(_UNRELATED)
        }
        shipped = defaultdict(list)
        self._data = defaultdict(list)
        test_directories = {Path(n).parent for n in self._files if Path(n).match("test_*.py")}
        for name, content in self._files.items():
            entry = name.encode() + hashlib.sha256(content).digest()
            if name.startswith(_SHIPPED):
                shipped[match[1] if (match := _OF_PRODUCT.match(name)) else CORE].append(entry)
            elif not Path(name).match("test_*.py"):
                for path in {Path(name), *Path(name).parents[:-2]} - test_directories:
                    self._data[str(path)].append(entry)
        self._shipped = {part: _digest(entries) for part, entries in shipped.items()}

    def of(self, product: str, test_id: str) -> dict[str, str]:
        """Return the digests of the core, of each product that a test runs, and of the test."""
        parts = {CORE, product, *_ALSO_RUNS.get(product, ())} & self._shipped.keys()
        test = _digest(self._used_by(test_id))
        return {part: self._shipped[part] for part in parts} | {"test": test}

    def _used_by(self, test_id: str) -> Iterator[bytes]:
        """Yield a test's code, and the definitions and files of the suite that it refers to."""
        file, *names = test_id.partition("[")[0].split("::")
        directory = Path(file).parent
        yield from self._data.get(f"{directory}/files", ())
        pending = [(file, names[0]), (f"{directory}/cluster.py", "Cluster")]
        pending += [(str(parent / "conftest.py"), "*") for parent in Path(file).parents]
        visited = set()
        while pending:
            file, name = reference = pending.pop()
            if reference in visited or file not in self._files or file.startswith(_SHIPPED):
                continue
            visited.add(reference)
            definitions = _definitions(self._files[file])
            pending += [(file, other) for other in (definitions if name == "*" else [_ALWAYS])]
            # A test method can be inherited from any module that the test's class refers to.
            for statement in (
                *definitions.get(name, ()),
                *definitions.get(f"{name}.{names[-1]}", ()),
            ):
                if isinstance(statement, ast.ImportFrom):
                    pending += _imported(statement, name, file)
                    continue
                code, words = _code_and_words(statement)
                yield code
                pending += [(file, word) for word in words & definitions.keys()]
                for word in words:
                    beside = normpath(f"{file}/../{word}")
                    pending.append((f"{beside}.py", "main"))  # a module that runs as a program
                    yield from self._data.get(word) or self._data.get(beside, ())


def _digest(entries: Iterable[bytes]) -> str:
    return hashlib.sha256(b"\0".join(sorted({*entries}))).hexdigest()[:12]


@lru_cache(maxsize=1024)
def _definitions(source: bytes) -> dict[str, list[ast.stmt]]:
    """Return a module's statements by the names that they define. Test methods are `CLASS.METHOD`."""
    module = ast.parse(source)
    for node in ast.walk(module):
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
            node.value.value = ""  # a docstring
    definitions = defaultdict(list)
    for statement in module.body:
        if isinstance(statement, ast.ClassDef):
            for test in [s for s in statement.body if getattr(s, "name", "").startswith("test_")]:
                statement.body.remove(test)
                definitions[f"{statement.name}.{test.name}"].append(test)
        for name in _defined_names(statement):
            definitions[name].append(statement)
    return dict(definitions)


def _defined_names(statement: ast.stmt) -> list[str]:
    match statement:
        case ast.Import(aliases) | ast.ImportFrom(names=aliases):
            return [alias.asname or alias.name for alias in aliases]
        case ast.FunctionDef(name) | ast.ClassDef(name):
            is_autouse = any("autouse" in ast.dump(d) for d in statement.decorator_list)
            return [_ALWAYS if is_autouse else name]
        case ast.Assign([target]) | ast.AnnAssign(target):
            return [node.id for node in ast.walk(target) if isinstance(node, ast.Name)]
        case ast.If(ast.Name("TYPE_CHECKING")) | ast.Expr(ast.Constant()):
            return []
    return [_ALWAYS]


def _imported(statement: ast.ImportFrom, name: str, file: str) -> list[tuple[str, str]]:
    """Return the possible sources of an imported name, as pairs of a file and a name in it."""
    package = Path(file).parents[statement.level - 1] if statement.level else Path()
    module = package / (statement.module or "").replace(".", "/")
    name = next(alias.name for alias in statement.names if (alias.asname or alias.name) == name)
    return [(f"{module}.py", name), (f"{module}/__init__.py", name), (f"{module}/{name}.py", "*")]


@lru_cache(maxsize=16384)
def _code_and_words(statement: ast.stmt) -> tuple[bytes, set[str]]:
    """Return a statement without its formatting, and the words that can name a definition or file."""
    words = set()
    for node in ast.walk(statement):
        match node:
            case ast.Name(word) | ast.arg(word) | ast.Constant(str(word)):
                words.add(word)
    return ast.dump(statement).encode(), words
