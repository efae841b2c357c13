"""Workload clients that use a product's usual Python driver, as an application does.

Each driver is a subclass of `Client` or `MessagingClient` in a product's directory. The libraries
are optional extras, so `product.yml` declares the driver, and it is imported only when requested.
"""

import hashlib
import importlib.util
import inspect
import sys
from collections.abc import Mapping
from importlib import import_module
from typing import Any, NamedTuple
lazy from pathlib import Path
lazy from types import ModuleType

from raftfleet.errors import UsageError, nearest_hint
from raftfleet.products import product_module, product_sections
from raftfleet.systems.client import Client
from raftfleet.systems.messaging import MessagingClient
lazy from raftfleet.systems.protocol import System

__all__ = [
    "MissingLibraryError",
    "built_in_drivers",
    "client_class",
    "load_client",
    "load_messaging_client",
]


class MissingLibraryError(UsageError):
    """A built-in driver's Python library is missing. The hint shows how to install it."""


class _Driver(NamedTuple):
    product: str
    module: str
    name: str
    class_name: str
    library: str = ""
    """The module to import from an optional extra, if the driver needs one."""
    extra: str = ""
    """The name of that extra, if it differs from the driver's name."""


def built_in_drivers(*, messaging: bool = False) -> dict[str, _Driver]:
    """Return the key-value drivers or the messaging drivers by name."""
    module = "messaging_driver" if messaging else "driver"
    sections = sorted(product_sections(module).items(), key=lambda entry: entry[1]["name"])
    return {section["name"]: _Driver(product, module, **section) for product, section in sections}


def _choices(drivers: Mapping[str, _Driver]) -> str:
    return f"a driver ({', '.join(drivers)}), FILE.py:Class or module:Class"


def client_class(name: str | None, system: System, base: Path) -> type[Client]:
    """Return the client class for an endpoint's `client` setting.

    None selects the usual driver of ``system``. Otherwise this works like `load_client`.
    """
    if not (name := name or system.driver):
        raise UsageError(
            f"raftfleet has no default client for {system.name}",
            hint=f"set the endpoint's `client` to {_choices(built_in_drivers())}",
        )
    return load_client(name, base)


def load_client(name: str, base: Path) -> type[Client]:
    """Import a client class, given a driver's name, ``FILE.py:Class`` or ``module:Class``.

    A file's path is relative to the directory ``base``. Raises `UsageError` if a driver's library
    is not installed, or if the class cannot be imported or is not a complete `Client`.
    """
    hint = "every client needs the methods `write(key, value)` and `read(keys)`"
    return _load(name, base, Client, built_in_drivers(), hint)


def load_messaging_client(name: str, base: Path) -> type[MessagingClient]:
    """Import a `MessagingClient` class, in the way that `load_client` imports a key-value client."""
    hint = "docs/extending/write-a-workload.md describes the methods of a messaging client"
    return _load(name, base, MessagingClient, built_in_drivers(messaging=True), hint)


def _load(
    name: str, base: Path, interface: type, drivers: Mapping[str, _Driver], methods_hint: str
) -> type[Any]:
    source, colon, class_name = name.rpartition(":")
    if not colon:
        return _built_in(name, drivers)
    try:
        module = _import_file(base / source) if source.endswith(".py") else import_module(source)
    except UsageError:
        raise
    except (Exception, SystemExit) as error:  # noqa: BLE001 - the user's code can raise anything
        raise UsageError(
            f"cannot import the client {name}: {type(error).__name__}: {error}",
            hint=f"check that {source} and the libraries that it uses load in {sys.executable}",
        ) from None
    candidate = getattr(module, class_name, None)
    if candidate is None:
        classes = [key for key, value in vars(module).items() if _extends(value, interface)]
        hint = f"name a subclass of `{interface.__name__}` after the colon"
        raise UsageError(
            f"{source} has no class named {class_name!r}",
            hint=nearest_hint(class_name, classes, hint),
        )
    if not (inspect.isclass(candidate) and issubclass(candidate, interface)):
        raise UsageError(
            f"{name} is not a workload client",
            hint=f"derive the class from `{interface.__module__}.{interface.__name__}`",
        )
    if missing := sorted(getattr(candidate, "__abstractmethods__", ())):
        raise UsageError(
            f"the client {name} does not implement {' and '.join(f'`{m}`' for m in missing)}",
            hint=methods_hint,
        )
    return candidate


def _extends(value: object, interface: type) -> bool:
    return inspect.isclass(value) and issubclass(value, interface) and value is not interface


def _built_in(name: str, drivers: Mapping[str, _Driver]) -> type[Any]:
    if name not in drivers:
        raise UsageError(
            f"there is no driver named {name!r}",
            hint=nearest_hint(name, drivers, f"use {_choices(drivers)}"),
        )
    product, module, _, class_name, library, extra = drivers[name]
    try:
        if library:
            import_module(library)
    except ImportError as error:
        raise MissingLibraryError(
            f"the {name} driver needs the Python library {library}, which cannot be imported: {error}",
            hint=f"install it with: {sys.executable} -m pip install 'raftfleet[{extra or name}]'",
        ) from None
    driver: type[Any] = getattr(product_module(product, module), class_name)
    return driver


def _import_file(path: Path) -> ModuleType:
    """Import a Python file. It is run again only if its content has changed."""
    if not path.is_file():
        raise UsageError(
            f"the client's file {path} does not exist",
            hint="give an absolute path, or a path relative to the file that names the client",
        )
    digest = hashlib.sha256(bytes(path.resolve()) + path.read_bytes()).hexdigest()
    name = f"raftfleet_client_{digest[:16]}"
    if name not in sys.modules:
        spec = importlib.util.spec_from_file_location(name, path)
        assert spec is not None  # noqa: S101 - every .py file has a spec
        # Dataclasses look up their module while it is still being run.
        module = sys.modules[name] = importlib.util.module_from_spec(spec)
        try:
            exec(compile(path.read_bytes(), path, "exec", dont_inherit=True), vars(module))  # noqa: S102
        except BaseException:
            del sys.modules[name]
            raise
    return sys.modules[name]
