"""Makes the slow imports of libraries lazy, where raftfleet does not use the imported names."""

import sys
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from typing import Any, Final
lazy from types import ModuleType

__all__ = ["defer_unused_imports"]

_UNUSED: Final = {"invoke.context": ("unittest.mock",)}  # which also imports asyncio
"""The modules that a library's module imports only for features such as its test helpers."""


class _Loader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        vars(module)["__lazy_modules__"] = _UNUSED[self.name]
        super().exec_module(module)


class _Finder:
    @staticmethod
    def find_spec(name: str, path: Any = None, _target: object = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if name in _UNUSED else None
        if spec and isinstance(spec.loader, SourceFileLoader):
            spec.loader = _Loader(name, spec.loader.path)
        return spec


def defer_unused_imports() -> None:
    """Treat these imports as `lazy` in this process. A library that uses one still gets it."""
    sys.meta_path.insert(0, _Finder)
