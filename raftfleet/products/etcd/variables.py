"""Validates the etcd adapter's inventory variables: `etcd_*` and `raft_port_offset`.

The defaults are defined here and documented in `roles/etcd/defaults/main.yml`. A test keeps the two
in sync. The variables come from the inventory and the command line, never from a play, so that
`raftfleet status` and `raftfleet play` use the same values.
"""

from __future__ import annotations

from pathlib import PurePosixPath
from typing import TYPE_CHECKING, Annotated, Any, get_type_hints

import msgspec
from msgspec.structs import replace

from raftfleet.systems.setting_errors import mark_at, nearest_hint, setting_error

if TYPE_CHECKING:
    from collections.abc import Mapping

__all__ = ["PREFIX", "Variables", "home_of", "read_variables"]

PREFIX = "etcd_"
_PASSWORD = f"{PREFIX}password"

_Text = Annotated[str, msgspec.Meta(description="a string")]
_Port = Annotated[int, msgspec.Meta(ge=1, le=0xFFFF, description="a port from 1 to 65535")]
_Offset = Annotated[int, msgspec.Meta(ge=0, le=0xFFFF, description="a non-negative integer")]
_Milliseconds = Annotated[int, msgspec.Meta(ge=1, description="a whole number of milliseconds")]
_Mapping = Annotated[dict[str, Any], msgspec.Meta(description="a mapping")]


class Variables(msgspec.Struct, frozen=True):
    """The validated `etcd_*` variables of one node.

    ``binary`` is a path on the controller, or "" to use the etcd that is installed on the host.
    ``digest`` is the binary's required SHA-256. ``config`` holds additional etcd options by name.
    ``user`` and ``password`` are for clusters with authentication enabled.
    """

    home: _Text = "/opt/etcd"
    binary: _Text = ""
    digest: _Text = ""
    data_dir: _Text = "data"
    client_port: _Port = 2379
    peer_port: _Port = 2380
    heartbeat_interval: _Milliseconds = 100
    election_timeout: _Milliseconds = 1000
    config: _Mapping = {}
    environment: _Mapping = {}
    user: _Text = ""
    password: _Text = ""
    port_offset: _Offset = 0


_FIELDS = get_type_hints(Variables, include_extras=True)
_NAMES = {
    "raft_port_offset" if name == "port_offset" else f"{PREFIX}{name}": name for name in _FIELDS
}


def read_variables(node: str, variables: Mapping[str, object]) -> Variables:
    """Validate a host's variables. Raises `UsageError` for an unknown name or invalid value."""
    for name in variables:
        if name.startswith(PREFIX) and name not in _NAMES:
            raise setting_error(
                f"{node}: {name} is not a variable of the etcd adapter",
                mark_at(variables, name),
                nearest_hint(
                    name, _NAMES, f"the prefix {PREFIX} is reserved, so rename your own variable"
                ),
            )
    return Variables(
        **{
            field: _checked(node, name, variables)
            for name, field in _NAMES.items()
            if name in variables
        }
    )


def _checked(node: str, name: str, variables: Mapping[str, object]) -> Any:
    """Convert an inventory variable to its declared type, since `-e name=100` yields a string."""
    value, wanted = variables[name], _FIELDS[_NAMES[name]]
    if isinstance(value, dict) and wanted is _Mapping:
        return value  # not converted, to keep its source locations
    try:
        return msgspec.convert(value, wanted, strict=wanted is _Text)
    except msgspec.ValidationError:
        mark = mark_at(variables, name, of_value=True)
        text = f"{node}: {name} must be {wanted.__metadata__[0].description}"
        if name != _PASSWORD:
            text += f", not {value!r}"
        elif mark:
            mark = replace(mark, source=None)  # do not quote the line with the password
        hint = "put it in quotes" if isinstance(value, int) and wanted is _Text else None
        raise setting_error(text, mark, hint) from None


def home_of(node: str, variables: Mapping[str, object]) -> PurePosixPath:
    """Return the absolute path of the node's installation directory on its host."""
    name = f"{PREFIX}home"
    home = _checked(node, name, variables) if name in variables else Variables().home
    path = PurePosixPath(home)
    if not path.is_absolute() or path == path.parent or ".." in path.parts:
        raise setting_error(
            f"{node}: {name} must be an absolute path below /, not {home!r}",
            mark_at(variables, name, of_value=True),
            "for example /opt/etcd (raftfleet manages the entire directory)",
        )
    return path
