"""The options of a `Session`, which correspond to the command-line options."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from raftfleet.domain.export_options import ExportOptions
from raftfleet.domain.risks import RISKS, parse_risks
from raftfleet.inventory import Inventory, load_inventory
from raftfleet.playbook import Options
from raftfleet.util.directories import STATE_DIRECTORY
lazy from raftfleet.domain.limits import PercentileLimit
lazy from raftfleet.drills.time_limits import TimeLimit
lazy from raftfleet.transport import Transport

from .ansible_cfg import AnsibleSettings, ansible_settings
from .inventory_extensions import select_inventories
from .passwords import Passwords, read_passwords

__all__ = ["PROJECT", "RunOptions"]

PROJECT = Path(STATE_DIRECTORY)
"""The directory for state that persists between runs: known host keys and cumulative metrics."""

_FORKS = 20


@dataclass(kw_only=True)
class RunOptions:
    """The inventory, variables and other settings of a run.

    Options that are not given default to the values in ``raftfleet.toml`` and ``ansible.cfg``.
    """

    name: str = "session"
    """Becomes part of the run directory's name."""
    inventories: Sequence[Path] = ()
    extended: bool = True
    """Whether to add the file that `raftfleet init` wrote for these inventories."""
    project_dir: Path = Path()
    """The directory whose `group_vars` and `host_vars` apply, in addition to the inventory's."""
    cluster: str | None = None
    """The name of the cluster to use, like `--cluster`. Needed if the inventory has several."""
    runs: Path = Path("runs")
    extra_vars: Mapping[str, Any] = field(default_factory=dict)
    """The variables of `-e`."""
    refuses_unused: bool = False
    """Whether a variable of `-e` is an error if none of the built-in drills of the run reads it."""
    allow: Sequence[str] = ()
    """The risks to which the user consents, like `--allow`, such as `["break-quorum"]`."""
    command_line: Sequence[str] = field(default=(), repr=False)
    """The arguments of the command. If they are set, a user at a terminal is asked for consent."""
    consented: set[tuple[str, str]] = field(default_factory=set, repr=False, compare=False)
    """The pairs of cluster and risk that the user has confirmed. Copies share them."""
    limit: str | None = None
    forks: int = 0
    verbose: int = 0
    play: Options = field(default_factory=Options)
    """Options for the playbook engine. A mapping of option names to values is also accepted."""
    connection: Mapping[str, Any] = field(default_factory=dict)
    """Default connection variables, used where neither the inventory nor a play sets them."""
    keep: bool | None = None
    """Whether to store a run directory. By default it is stored if the inventory has a cluster."""
    read_only: bool = False
    """Whether the run only reads. It then gives up on slow hosts sooner, and exits on the first signal."""
    retry: bool = True
    """Whether to retry the connection to an unreachable host each time it is needed."""
    exports: ExportOptions = field(default_factory=ExportOptions)
    limits: Mapping[str, TimeLimit] = field(default_factory=dict)
    """Time limits for drills, keyed by variable name, such as `max_failover` or `max_latency`."""
    percentiles: Sequence[PercentileLimit] = ()
    """The limits of the series to which the run belongs."""
    all_messaging: bool = False
    """Whether drills also try the messaging clients that are off by default, as `validate` does."""
    junit: Path | None = None
    """The file that receives the result as JUnit XML."""
    ansible: AnsibleSettings = field(default_factory=ansible_settings)
    passwords: Passwords | None = None
    """The vault, SSH and sudo passwords. By default, those that Ansible's settings name."""
    transports: Mapping[str, Transport] = field(default_factory=dict)
    """Existing transports by host name, used instead of opening connections."""
    warned: set[str] = field(default_factory=set, repr=False, compare=False)
    """The connection warnings already printed. Copies share them, so a command prints each once."""

    @property
    def folder_name(self) -> str:
        """The part of the run directory's name that identifies the cluster and the drill."""
        return f"{self.cluster}-{self.name}" if self.cluster else self.name

    def allowed_on(self, cluster: str) -> tuple[str, ...]:
        """Return the risks to which the user has consented for runs on a cluster."""
        return tuple(r for r in RISKS if r in self.allow or (cluster, r) in self.consented)

    def for_group(self, group: str) -> RunOptions:
        """Return the same options with the cluster in another inventory group selected."""
        return replace(self, cluster=None, extra_vars={**self.extra_vars, "raft_group": group})

    def load_inventory(self) -> Inventory:
        """Read the inventory and its variable files, as the `ansible` command does."""
        return load_inventory(
            self.inventories,
            project_dir=self.project_dir,
            merge=self.ansible.merge,
            ignored=self.ansible.ignored_inventories,
        )

    def __post_init__(self) -> None:
        """Fill in unset options from raftfleet.toml and ansible.cfg."""
        if isinstance(self.play, Mapping):
            self.play = Options.named(self.play)
        self.allow = parse_risks(self.allow, "allow")
        self.forks = self.forks or self.ansible.forks or _FORKS
        self.passwords = self.passwords or read_passwords(self.ansible)
        self.passwords.activate()
        self.inventories = select_inventories(
            self.inventories, self.ansible, extended=self.extended, strict=not self.read_only
        )
        defaults = {**self.ansible.connection, **self.passwords.variables()}
        self.connection = {**defaults, **self.connection}
