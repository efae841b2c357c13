"""Sandbox hosts on which a test sets up a product by hand, as its own documentation describes.

No role of raftfleet is used. A test configures the product with `put` and `on`, calls `init`, and
then calls `crash`, which compares the verdict with what the product's own client reports.
"""

import base64
import os
import shlex
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any
lazy from pathlib import Path

import yaml

from raftfleet import sandbox
from raftfleet.domain.drill_names import drill_id
from raftfleet.drills.misspelt_variables import variables_of_other_drills
from raftfleet.project.shipped_drills import drills as built_in_drills
from raftfleet.project.shipped_drills import playbook_of
from tests.e2e.conftest import Fleet, Output, sandbox_hosts
from tests.e2e.hardening import LOGIN, Hardening, harden
from tests.requirements import need

# OpenSSH's default key exchange costs up to 0.3 s of CPU time for each login.
SSH_CONFIG = """\
Host *
  User root
  IdentityFile {key}
  UserKnownHostsFile {known_hosts}
  BatchMode yes
  KexAlgorithms curve25519-sha256
"""
LOGIN_CONFIG = "login_ssh_config"
NEW_KEY = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"


def _writing(path: str, text: str, redirection: str = ">") -> str:
    encoded = base64.b64encode(text.encode()).decode()
    return f"mkdir -p $(dirname {path}) && echo {encoded} | base64 -d {redirection}{path}"


@dataclass(frozen=True)
class Hosts:
    """Three hosts that boot systemd. ``addresses`` maps n1, n2 and n3 to their addresses.

    raftfleet is given only the addresses, so they are the node names in its output.
    """

    fleet: Fleet
    addresses: dict[str, str]
    hardening: Hardening | None = None

    def __iter__(self) -> Iterator[str]:
        return iter(self.addresses)

    def ssh_address(self, host: str) -> str:
        """Return the address that raftfleet is given. It differs only with a data network."""
        if self.hardening:
            return self.hardening.ssh_address(sandbox.load(self.fleet.name).host(host))
        return self.addresses[host]

    def on(self, host: str, line: str) -> str:
        """Run a shell command as root on a host, and return its output."""
        output = self.fleet.ssh(host, line)
        assert output.code == 0, f"{host}: {line}\n{output.text}"
        return output.text.strip()

    def put(self, host: str, path: str, text: str, *, append: bool = False) -> None:
        self.on(host, _writing(path, text, ">>" if append else ">"))

    def until(self, host: str, line: str, seconds: int = 120) -> None:
        """Repeat a shell command on a host until it succeeds."""
        loop = f"until ({line}) >/dev/null 2>&1; do sleep 0.3; done"
        explain = f"journalctl --lines 30 --no-pager; {line}"
        self.on(host, f"timeout {seconds} sh -c {shlex.quote(loop)} || {{ {explain}; }}")

    def give_certificates(
        self, directory: str, owner: str, *, addresses: bool = True, days: int = 2
    ) -> None:
        """Put `ca.crt`, `server.crt` and `server.key` into a directory on every host.

        Without ``addresses``, the certificates are valid only for host names.
        """
        need("openssl")
        folder = self.fleet.folder / "tls"
        folder.mkdir(exist_ok=True)

        def create(name: str, options: str = "") -> None:
            line = f"{NEW_KEY} -days {days} -subj /CN={name} -keyout {name}.key -out {name}.crt {options}"
            if not (folder / f"{name}.crt").exists():
                subprocess.run(line.split(), cwd=folder, check=True, capture_output=True)

        create("ca")
        for host, address in self.addresses.items():
            names = f"DNS:{host}.example.test" + f",IP:127.0.0.1,IP:{address}" * addresses
            extensions = f"-addext subjectAltName={names} -addext basicConstraints=CA:FALSE"
            create(host, f"-CA ca.crt -CAkey ca.key {extensions}")
            files = {"ca.crt": "ca.crt", "server.crt": f"{host}.crt", "server.key": f"{host}.key"}
            lines = [
                _writing(f"{directory}/{name}", (folder / source).read_text())
                for name, source in files.items()
            ]
            lines.append(f"chown -R {owner} {directory}; chmod 600 {directory}/server.key")
            self.on(host, " && ".join(lines))

    def init(self, *options: str) -> Output:
        """Run `raftfleet init` with the hosts' addresses. It writes `hosts.yml`."""
        return self.fleet.run("init", *map(self.ssh_address, self), *options)

    def credentials(self, **variables: object) -> None:
        """Write variables to `group_vars/all.yml`, the only file that a test is allowed to edit."""
        (self.fleet.folder / "group_vars").mkdir(exist_ok=True)
        self.fleet.write("group_vars/all.yml", yaml.safe_dump(variables))

    def drill(self, *words: str, victim: str = "leader") -> Output:
        """Run a drill with the inventory that `init` wrote."""
        drills = [playbook_of(word) for word in words[:1] if drill_id(word) in built_in_drills()]
        has_victim = all("victim" not in variables_of_other_drills(path) for path in drills)
        target = ("-e", f"victim={victim}") if has_victim else ()
        return self.fleet.run("drill", *words, *target, "-i", self.fleet.inventory, timeout=300)

    def crash(self, leader: Callable[[], str], group: str = "") -> dict[str, Any]:
        """Run `init` and `crash`, check that the drill passes, and return its summary.

        ``leader`` returns the host that the product's own client reports as leader. The verdict has
        to name the same hosts as the old and the new leader. ``group`` selects one of several Raft
        groups.
        """
        if not self.fleet.inventory.exists():
            output = self.init()
            assert output.code == 0, output.text
        before = self.ssh_address(leader())
        output = self.drill("crash")
        assert output.code == 0, output.text
        summary = self.fleet.summary()
        failover = next(found for found in summary["failovers"] if group in {"", found["group"]})
        reported = (before, self.ssh_address(leader()))
        assert (failover["victim"], failover["new_leader"]) == reported, (failover, reported)
        return summary

    def validate(self) -> None:
        """Run the default suite of `validate`, and check that it passes."""
        output = self.fleet.run("validate", "-i", self.fleet.inventory, timeout=1800)
        print(output.text)  # noqa: T201 - shown with `-s`
        assert output.code == 0, output.text


def hosts_in(fleet: Fleet) -> Hosts:
    return Hosts(fleet, {host.name: host.address for host in sandbox.load(fleet.name).hosts})


def only(hosts: Hosts, is_leader: Callable[[str], bool]) -> str:
    """Return the one host for which ``is_leader`` is true."""
    (leader,) = filter(is_leader, hosts)
    return leader


@contextmanager
def empty_hosts(
    folder: Path, product: str, *options: str, hardening: Hardening | None = None
) -> Iterator[Hosts]:
    """Create the hosts, and an `ansible.cfg` with the SSH settings for them in ``folder``.

    The file `ssh_config` logs in as root. On hardened hosts, raftfleet uses `LOGIN_CONFIG` instead.
    """
    name = f"hand-{product}-{os.getpid()}"
    if hardening and hardening.bastion:
        options = ("--hosts", "4", *options)
    with sandbox_hosts(folder, name, *options, systemd=True) as (fleet, _):
        made = sandbox.load(name)
        as_root = SSH_CONFIG.format(key=made.key_file, known_hosts=made.known_hosts)
        config, nodes = fleet.write("ssh_config", as_root), made.hosts
        if hardening:
            harden(made, hardening)
            config = fleet.write(LOGIN_CONFIG, _login_settings(made, hardening) + as_root)
            nodes = hardening.nodes(made)
        fleet.write("ansible.cfg", f"[ssh_connection]\nssh_common_args = -F {config.name}\n")
        yield Hosts(fleet, {host.name: host.address for host in nodes}, hardening)


def _login_settings(made: sandbox.Sandbox, hardening: Hardening) -> str:
    jump = made.hosts[-1].address if hardening.bastion else "none"
    return f"User {LOGIN}\n" + "".join(
        f"Host {hardening.ssh_address(host)}\n  HostKeyAlias {host.name}\n  ProxyJump {jump}\n"
        for host in hardening.nodes(made)
    )
