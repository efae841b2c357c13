"""Derives inventory variables from the server.toml of an existing RobustMQ node."""

import tomllib
from collections.abc import Mapping, Sequence
from itertools import pairwise
from pathlib import PurePosixPath
from typing import Any, Final

from raftfleet.errors import UsageError
lazy from raftfleet.systems.protocol import RunningProcess

from .config_files import SERVER
from .server_keys import server_keys
from .variables import PREFIX

__all__ = ["PRESET", "Discovery"]

PRESET: Final = "RAFTFLEET_SIMULATOR_PRESET"
"""The environment variable that selects a preset of election timeouts for a simulated node."""
_WITHOUT_RUNTIME_SECTION: Final = {"default_topic_partition_num": 3, "default_topic_replica_num": 2}
"""The broker's defaults if server.toml has no `[runtime]` section. With that section, both are 1."""


class Discovery:
    """Derives inventory variables from a running RobustMQ node that raftfleet did not deploy."""

    programs: tuple[str, ...] = ("broker-server",)

    def config_files(self, process: RunningProcess) -> Sequence[str]:
        """Return the path of the node's server.toml, unless its command line is unknown."""
        return [_path(process.arguments)] if process.arguments else []

    def variables(self, process: RunningProcess) -> Mapping[str, object]:
        """Return inventory variables for the node's id, address and non-default settings.

        The election timeouts are not included, because they are compiled into the broker.
        """
        path = _path(process.arguments)
        if path not in process.files:
            return {}
        try:
            server_toml = tomllib.loads(process.files[path])
        except tomllib.TOMLDecodeError as error:
            raise UsageError(
                f"cannot parse the node's configuration file {path}: {error}",
                hint="correct the TOML syntax of that file on the host",
            ) from None
        known = {
            "raft_node_id": server_toml.get("broker_id"),
            "raft_address": server_toml.get("broker_ip"),
            f"{PREFIX}cluster_name": server_toml.get("cluster_name"),
            f"{PREFIX}era": process.environment.get(PRESET),
            f"{PREFIX}config": _config(server_toml, _home(path, process)),
        }
        return {name: value for name, value in known.items() if value}


def _path(arguments: Sequence[str]) -> str:
    """Return the argument of `-c` or `--conf`, or the default path of server.toml."""
    words = [word for argument in arguments for word in argument.split("=", 1)]
    paths = (after for word, after in pairwise(words) if word in {"-c", "--conf"})
    return next(paths, str(SERVER))


def _home(path: str, process: RunningProcess) -> PurePosixPath:
    """Return the node's working directory, against which its relative paths are resolved."""
    file = PurePosixPath(path)
    guess = file.parents[1] if file.is_absolute() and file.parent.name == "config" else "/"
    return PurePosixPath(process.folder or process.environment.get("PWD", guess))


def _config(server_toml: Mapping[str, Any], home: PurePosixPath) -> dict[str, Any]:
    """Return the settings in a node's server.toml that differ from raftfleet's defaults.

    The result becomes the inventory variable `robustmq_config`. If the file omits a key, the
    broker's built-in default is compared instead.
    """
    config: dict[str, Any] = {}
    server_toml = {"runtime": _WITHOUT_RUNTIME_SECTION, **server_toml}
    for key in server_keys().values():
        if key.fixed:
            continue
        *sections, last = key.name.split(".")
        table: Any = server_toml
        for section in sections:
            table = table.get(section, {})
        value = table.get(last, key.default)
        if key.kind == "directory" and value:
            value = str(home / value)
        elif key.kind == "directories" and value:
            value = [str(home / directory) for directory in value]
        default = key.default if key.write is None else key.write
        if value not in (None, [], default):
            inner = config
            for section in sections:
                inner = inner.setdefault(section, {})
            inner[last] = value
    return config
