"""The protocol of product adapters, the engine for YAML descriptions, and code that products share.

A system is a built-in product (see `raftfleet.products`), a user's YAML file (see `described`), or a
`protocol.System` that another package registers (see `installed`).
"""

from collections.abc import Iterable, Mapping
lazy from pathlib import Path

from raftfleet.errors import UsageError, nearest_hint
from raftfleet.products import product_module, products_with
from raftfleet.util.secret_syntax import declare_secret_names

from .installed import installed_names, installed_system
from .protocol import (
    MARKER,
    AccessError,
    Artifact,
    Node,
    Problem,
    Recording,
    System,
    needed,
)
lazy from .described import Described, read_description
lazy from .described.files import described_file, described_names, shipped_file

__all__ = [
    "DEFAULT",
    "MARKER",
    "SYSTEMS",
    "AccessError",
    "Artifact",
    "Node",
    "Problem",
    "System",
    "demo_variables",
    "needed",
    "read_recording",
    "system_described",
    "system_named",
    "system_names",
]


SYSTEMS = products_with("adapter.py")
"""The names of the Python adapters that ship with raftfleet."""

DEFAULT = "robustmq"
"""The system to use if the inventory does not set `raft_system`, as early inventories did not."""


def system_names(folders: Iterable[Path] = ()) -> tuple[str, ...]:
    """Return the names of all systems: built in, from installed packages and from YAML files."""
    return tuple(sorted({*SYSTEMS, *installed_names(), *described_names(folders)}))


def system_named(name: str, folders: Iterable[Path] = ()) -> System:
    """Return the adapter for the system with the given name.

    A YAML file ``systems/NAME.yml`` in any of ``folders`` takes precedence over a built-in
    system. Raises `UsageError` if the name is unknown or the adapter's package is broken.
    """
    folders = tuple(folders)
    adapter = described_file(name, folders) or installed_system(name, SYSTEMS)
    if adapter is None and name in SYSTEMS:
        adapter = product_module(name).Adapter()
    adapter = adapter or shipped_file(name)
    if adapter is None:
        known = system_names(folders)
        hint = nearest_hint(
            name,
            known,
            f"known: {', '.join(known)}. docs/extending/write-a-description.md explains how to add a product",
        )
        raise UsageError(f"there is no adapter for a system named {name!r}", hint=hint)
    declare_secret_names(adapter.secret_variables)
    return adapter


def system_described(given: object) -> System:
    """Return an adapter for a YAML system description that is embedded in the inventory.

    Raises `SourceError` if the description is invalid.
    """
    adapter = Described(read_description(given))
    declare_secret_names(adapter.secret_variables)
    return adapter


def demo_variables(era: str) -> Mapping[str, str]:
    """Return the inventory variables that make a host run raftfleet's simulated Raft product.

    ``era`` names a preset of election timeouts for the simulator, such as ``fast``.
    """
    variables: Mapping[str, str] = product_module(DEFAULT).demo_variables(era)
    return variables


def read_recording(folder: Path) -> Recording:
    """Load a failover drill that another tool recorded in ``folder``, for `raftfleet import`.

    Raises `UsageError` if no adapter recognises the format.
    """
    if not folder.is_dir():
        raise UsageError(
            f"directory {folder} does not exist",
            hint="pass the directory of a recorded drill, which contains events.jsonl and drill.json",
        )
    broken = []
    for name in system_names():
        try:
            system = system_named(name)
        except UsageError as error:
            broken.append(str(error))
            continue
        if recording := system.recording(folder):
            return recording
    raise UsageError(
        f"{folder} is not a recording in a supported format",
        hint="; ".join(broken)
        or "a recording contains events.jsonl, status.jsonl.gz, drill.json and logs/",
    )
