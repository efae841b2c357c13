"""The clusters of `raftfleet demo`: their requirements, inventories and drills."""

from __future__ import annotations

import glob
import shutil
import sys
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import jinja2
import msgspec
import yaml

from raftfleet.errors import SandboxError, UsageError, nearest_hint
from raftfleet.inventory.marked import plain
from raftfleet.products import product_sections
from raftfleet.project.shipped_drills import Step, playbook_of
from raftfleet.sandbox import owner
from raftfleet.shipped import shipped
from raftfleet.systems import demo_variables

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from raftfleet.sandbox import Sandbox

__all__ = ["Demo", "demo_products", "product_demo", "simulator_demo"]

_HOST_PATH: Final = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
"""The directories in which sandbox hosts look for binaries."""
_ROOT_SANDBOXES: Final = "/run/raftfleet/sandbox"


class _Product(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The section `demo` of a `product.yml`. The demo deploys `inventory/PRODUCT-sandbox.yml`.

    Attributes:
        needs: The required binaries or path patterns, as templates, each with the way to install it.
        extras: The required Python modules, each with the extra of raftfleet that provides it.
        drills: The drills to run, each with its variables.
        variables: Inventory variables that only the demo sets.
        systemd: Whether the hosts boot systemd, which needs root.
        disk_mb: The size of each host's disks.

    """

    needs: dict[str, str]
    extras: dict[str, str] = {}
    drills: dict[str, dict[str, Any]] = msgspec.field(default_factory=lambda: {"crash": {}})
    variables: dict[str, Any] = {}
    systemd: bool = True
    disk_mb: int = 512


class Demo(msgspec.Struct, frozen=True, kw_only=True):
    """A cluster that `raftfleet demo` deploys into a sandbox, and the playbooks to run on it.

    Attributes:
        product: The name of the real product, or "" for the simulator.
        groups: The inventory groups by name. The drills target the inventory group ``raft``.
        steps: The drills' playbooks, with their variables.
    """

    product: str = ""
    groups: dict[str, dict[str, Any]]
    steps: list[Step]
    systemd: bool = False
    disk_mb: int = 512

    @property
    def set_up_by_role(self) -> bool:
        """Whether the role in the inventory variable `raft_role` installs the nodes' services."""
        return "raft_role" in self.groups["raft"]["vars"]

    def inventory(self, sandbox: Sandbox) -> str:
        """Return a YAML inventory that places the cluster on a sandbox's hosts."""
        inventory = yaml.safe_load(sandbox.inventory())
        children = inventory["all"]["children"]
        sandbox_hosts = children["raft"]["hosts"]
        for name, group in self.groups.items():
            hosts = group.get("hosts", sandbox_hosts).items()
            children[name] = {
                "vars": group["vars"] | ({"raft_cluster": sandbox.name} if name == "raft" else {}),
                "hosts": {
                    host: variables | {"ansible_host": machine.address}
                    for (host, variables), machine in zip(hosts, sandbox.hosts, strict=True)
                },
            }
        text = yaml.safe_dump(inventory, sort_keys=False, width=float("inf"))
        return text.replace(f"{_ROOT_SANDBOXES}/{self.product}/", f"{sandbox.directory}/")


def demo_products() -> list[str]:
    """Return the names of the products that `raftfleet demo` can deploy."""
    return list(_products())


def simulator_demo(era: str, variables: Mapping[str, Any]) -> Demo:
    """Return the demo on the simulator, with the election timeouts that ``era`` names."""
    return Demo(
        groups={"raft": {"vars": {**demo_variables(era), **plain(variables)}}},
        steps=[
            Step(playbook_of("a-remove"), {"victim": "follower"}),
            Step(playbook_of("a-remove"), {"victim": "leader"}),
            Step(playbook_of("b-rejoin")),
            Step(playbook_of("d-rolling")),
            Step(playbook_of("f-state-machine"), {"rounds": 2}),
            Step(playbook_of("c-shutdown")),
        ],
    )


def product_demo(name: str, variables: Mapping[str, Any]) -> Demo:
    """Return the demo on a real product. ``variables`` override those of its bundled inventory.

    Raises `UsageError` if the product is unknown, or if this machine cannot run it. The error has
    the commands that install whatever is missing.
    """
    products = _products()
    if name not in products:
        raise UsageError(
            f"there is no demo for the product {name!r}",
            hint=nearest_hint(name, products, f"products: {', '.join(products)}"),
        )
    product = products[name]
    inventory = shipped("inventory", f"{name}-sandbox.yml").read_text(encoding="utf-8")
    groups = yaml.safe_load(inventory)["all"]["children"]
    groups["raft"]["vars"] |= product.variables | plain(variables)
    owner.require_linux()
    if missing := dict(_missing(product, groups["raft"]["vars"])):
        raise UsageError(
            f"cannot run the {name} demo, because this machine is missing {', '.join(missing)}",
            hint="; ".join(dict.fromkeys(missing.values())),
        )
    if product.systemd and (owner.ROOTLESS or owner.INSIDE):
        rootless = [other for other, entry in products.items() if not entry.systemd]
        raise SandboxError(
            f"the {name} demo needs root, because its sandbox hosts run systemd",
            hint=f'run: sudo "$(command -v raftfleet)" demo {name}. These demos need no root: '
            + ", ".join(rootless),
        )
    steps = [Step(playbook_of(drill), given) for drill, given in product.drills.items()]
    return Demo(
        product=name, groups=groups, steps=steps, systemd=product.systemd, disk_mb=product.disk_mb
    )


def _products() -> dict[str, _Product]:
    return msgspec.convert(product_sections("demo"), dict[str, _Product])


def _missing(product: _Product, variables: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield each binary, file or Python module that is missing, with the way to install it."""
    for template, remedy in product.needs.items():
        needed = jinja2.Template(template).render(variables)
        pattern = str(Path(needed).expanduser())
        if not (glob.glob(pattern) if "/" in needed else shutil.which(needed, path=_HOST_PATH)):  # noqa: PTH207 - the pattern can be absolute
            yield f"`{needed}`", remedy
    for module, extra in product.extras.items():
        if find_spec(module) is None:
            yield (
                f"the Python module `{module}`",
                f"{sys.executable} -m pip install 'raftfleet[{extra}]'",
            )
