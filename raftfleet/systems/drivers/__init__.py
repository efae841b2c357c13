"""Workload clients that use a product's usual Python driver, as an application does.

Each driver is a `Client` subclass in its own module. The libraries are optional extras, so a
module is imported only when its driver is requested.
"""

from __future__ import annotations

import hashlib
import importlib.util
import inspect
import sys
from importlib import import_module
from typing import TYPE_CHECKING, Final, NamedTuple

from raftfleet.errors import UsageError
from raftfleet.systems.client import Client
from raftfleet.systems.setting_errors import nearest_hint

if TYPE_CHECKING:
    from pathlib import Path
    from types import ModuleType

    from raftfleet.systems.protocol import System

__all__ = ["DRIVERS", "client_class", "load_client"]


class _Driver(NamedTuple):
    class_name: str
    library: str = ""
    """The module to import from the optional extra that has the driver's name, if it needs one."""


DRIVERS: Final = {
    "etcd": _Driver("EtcdClient"),
    "mysql": _Driver("MysqlClient", "pymysql"),
    "nats": _Driver("NatsClient", "nats"),
    "postgresql": _Driver("PostgresqlClient", "psycopg"),
    "redis": _Driver("RedisClient", "redis"),
    "vault": _Driver("VaultClient"),
    "zookeeper": _Driver("ZookeeperClient", "kazoo"),
}
"""The built-in drivers by name. Each is implemented in the module of that name."""

_CHOICES: Final = f"a driver ({', '.join(DRIVERS)}), FILE.py:Class or module:Class"


def client_class(name: str | None, system: System, base: Path) -> type[Client]:
    """Return the client class for an endpoint's `client` setting.

    None selects the usual driver of ``system``. Otherwise this works like `load_client`.
    """
    if not (name := name or system.driver):
        raise UsageError(
            f"raftfleet has no default client for {system.name}",
            hint=f"set the endpoint's `client` to {_CHOICES}",
        )
    return load_client(name, base)


def load_client(name: str, base: Path) -> type[Client]:
    """Import a client class, given a driver's name, ``FILE.py:Class`` or ``module:Class``.

    A file's path is relative to the directory ``base``. Raises `UsageError` if a driver's library
    is not installed, or if the class cannot be imported or is not a complete `Client`.
    """
    source, colon, class_name = name.rpartition(":")
    if not colon:
        return _built_in(name)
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
        classes = [key for key, value in vars(module).items() if _is_client(value)]
        raise UsageError(
            f"{source} has no class named {class_name!r}",
            hint=nearest_hint(class_name, classes, "name a subclass of `Client` after the colon"),
        )
    if not (inspect.isclass(candidate) and issubclass(candidate, Client)):
        raise UsageError(
            f"{name} is not a workload client",
            hint="derive the class from `raftfleet.systems.client.Client`",
        )
    if missing := sorted(candidate.__abstractmethods__):
        raise UsageError(
            f"the client {name} does not implement {' and '.join(f'`{m}`' for m in missing)}",
            hint="every client needs the methods `write(key, value)` and `read(keys)`",
        )
    return candidate


def _is_client(value: object) -> bool:
    return inspect.isclass(value) and issubclass(value, Client) and value is not Client


def _built_in(name: str) -> type[Client]:
    if name not in DRIVERS:
        raise UsageError(
            f"there is no driver named {name!r}",
            hint=nearest_hint(name, DRIVERS, f"use {_CHOICES}"),
        )
    class_name, library = DRIVERS[name]
    try:
        if library:
            import_module(library)
    except ImportError as error:
        raise UsageError(
            f"the {name} driver needs the Python library {library}, which cannot be imported: {error}",
            hint=f"install it with: {sys.executable} -m pip install 'raftfleet[{name}]'",
        ) from None
    driver: type[Client] = getattr(import_module(f".{name}", __name__), class_name)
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
