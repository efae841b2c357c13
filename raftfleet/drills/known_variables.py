"""The inventory variables that raftfleet reads for every product, with their meanings.

Each table maps a name to its default and its description. The tables are used to detect misspelt
names, and docs/reference/inventory-variables.md is generated from them. The docstring of each table
begins with its heading on that page.
"""

from typing import Final

from raftfleet.features import declarations
from raftfleet.systems import DEFAULT

# fmt: off
CLUSTER: Final[dict[str, tuple[str, str]]] = {
    "raft_system": (f"`{DEFAULT}`", "The product: the name of a built-in adapter or description, the name of a file `systems/NAME.yml` next to the inventory, or an inline description."),
    "raft_cluster": ("the inventory group's name", "The cluster's name for `--cluster`, reports and metrics. Each cluster needs a unique name. See docs/guides/clusters.md."),
    "raft_group": ("`raft`", "The inventory group of the selected cluster, for `hosts:` in playbooks. `--cluster` sets it. `-e raft_group=GROUP` selects a cluster by its inventory group instead of its name."),
    "store_group": ("`store`", "The inventory group of the cluster's DCS or Sentinels."),
    "raft_forbid_faults": ("`false`", "Whether to refuse every drill, fault and `down` that would affect the cluster. Neither `--allow` nor `-e` overrides it. See docs/concepts/safety.md."),
    "raft_zone": ("", "The host's zone, for `zone-loss` and `zone-partition`."),
    "raft_node_id": ("depends on the product", "The ID or name that the cluster uses for the node. For an externally managed node, it is read from the node's configuration."),
    "raft_address": ("`ansible_host`", "The address at which clients and other nodes connect to the node."),
    "raft_client_address": ("`api_address`, or else `raft_address`", "The address at which the standard client and messaging clients connect to the node. `init` sets it if the node listens on another network."),
    "raft_client_via": ("`api_via`", "With `ssh`, the standard client and messaging clients reach each node through that node's host. `init` sets it if the controller cannot connect `direct`."),
    "raft_jump_host_command": ("`true`", "Whether raftfleet runs the command `exit` on a jump host after logging in, which makes its sshd forward replies sooner. A refusal is harmless."),
    "raft_peer_address": ("detected", "The address of the node's traffic with other nodes, which partitions and slow links affect. Set it only if raftfleet cannot find it, for example behind NAT."),
    "raft_non_member": ("detected", "Why a server takes no part in replication, so that `init` leaves it out. An empty value includes it."),
    "raft_addresses": ("detected", "All addresses of the node's host, and the addresses and names of its container, separated by spaces."),
    "raft_port_offset": ("`0`", "A number that is added to every port of a node that raftfleet deploys, to run several nodes on one machine."),
    "raft_role": ("", "A role that `raftfleet up` applies to set up the nodes."),
    "raft_start_timeout": ("from the product, or three elections and at least 60 s", "The seconds that a started node is given to come up. They start again whenever the node [makes progress](../concepts/drills.md#waiting-for-recovery)."),
    "raft_recovery_limit": ("`30m`", "The longest time for which drills wait for a recovery that is still making progress. After it, the drill is inconclusive, and the node is left to finish."),
    "raft_script_timeout": ("usually 10 s, and more on a slow host", "The minimum seconds that each of raftfleet's scripts is given on the node's host. Raise it if they time out. Requests for the cluster lock get at most 9 s."),
    "raft_poll_period": ("`0.02`, or more for some products and on a slow host", "The minimum seconds between two status polls of each node. A longer period loads the hosts less, and widens the measured ranges."),
}
"""The cluster and its nodes"""

LOGS: Final[dict[str, tuple[str, str]]] = {
    "raft_harmless_log_lines": ("", "A list of regular expressions for log messages that drills ignore. They take precedence over the product's log rules. See docs/concepts/verdicts.md."),
    "raft_log_max_size": ("`16MB`", "The maximum size of the new log lines that a drill copies from each node. A larger log loses its middle, which counts as missing evidence."),
}
"""Node logs"""

SUPERVISION: Final[dict[str, tuple[str, str]]] = {
    "raft_service": ("", "The systemd unit of an externally managed node. Enable the unit, because systemd discards the exit status of a disabled unit."),
    "raft_container": ("", "The node's podman, Docker or Compose container. If a unit runs the container, set `raft_service` too. See docs/guides/supervisors.md."),
    "raft_container_engine": ("detected", "`podman` or `docker`."),
    "raft_static_pod": ("", "The path of the manifest, if the node is a static pod of Kubernetes."),
    "raft_commands": ("", "The commands that control a node under any other supervisor: `{start: COMMAND, stop: COMMAND, pid: COMMAND}`. See docs/guides/supervisors.md."),
    "raft_process": ("all of the node's processes", "For a unit with several processes: the name of the main process, to inject faults only into that process."),
    "raft_output_file": ("detected", "The file that receives the node's stderr. It is read as its log, or searched for panics if the node has another log. It is not needed if the node logs to systemd's journal or to a container's log."),
    "raft_service_manager": ("", "`systemd` makes `raftfleet up` deploy the nodes as systemd units. By default, raftfleet supervises the nodes that it deploys."),
}
"""Starting and stopping nodes"""

CLIENTS: Final[dict[str, tuple[str, str]]] = {name: text for feature in declarations() for name, text in feature.variables.items()}
"""Clients and probes"""

LIMITS: Final[dict[str, tuple[str, str]]] = {
    "max_failover": ("the expected range", "The maximum time until a new leader is elected, such as `40s`. Do not set it for a product without a leader."),
    "max_outage": ("derived from the timeouts", "The maximum time without an acknowledged write (RTO). It must be at least 0.25 s."),
    "max_exit": ("the product's limit", "The maximum time that each node takes to exit after a request to shut down, such as `2s` or `50ms`."),
    "max_latency": ("", "The maximum p99 latency of writes during and after each fault, such as `200ms`."),
    "max_data_loss": ("the bound in the product's configuration, or else 1 s", "The maximum period whose acknowledged writes a failover or a power failure loses (RPO), such as `2s`, or the most writes that a drill loses, such as `10 writes`. `0` allows no loss."),
    "max_time_to_redundancy": ("", "The maximum time from a crash or reboot until every node is back by itself and has caught up."),
    "max_time_to_detection": ("", "The maximum time from a fault until each alert of `raft_alerts` fires."),
    "accepted_findings": ("", "Known findings that do not fail an audit, as a list of `{rule, reason, expires}` with optional `nodes` and `items`. See docs/guides/audit.md."),
    "accepted_failures": ("", "Known failures that do not fail `raftfleet validate`, as a list of `{drill, reason, expires}` with an optional `check`. See docs/guides/validate.md."),
    "allow_host_reset": ("`false`", "Whether faults are allowed to make the node's watchdog device reset its host, without `--allow reset-hosts`."),
    "allow_risky_maintenance": ("`false`", "Whether to run a maintenance command on a large database, or during a fault on a release with a known defect. See docs/guides/planned-operations.md."),
    "allow_stopped_nodes": ("`false`", "Whether drills run although an externally managed node is down, and are allowed to start it."),
}
"""Limits

A drill that exceeds a limit fails. See docs/guides/limits.md.
"""

WORKLOAD: Final[dict[str, tuple[str, str]]] = {
    "write_rate": ("`10`", "The writes per second, through all nodes together. See docs/guides/load.md."),
    "create_rate": ("`2`", "How many of the writes per second create a new key. The others overwrite keys."),
    "write_value_size": ("a few bytes", "The size of each overwritten value, up to `1MiB`. Some products accept less."),
    "write_key_count": ("`16`, or `256` with the load generator", "The keys that are overwritten in turn through each node, up to 100000. A key has at most one write in flight, so very few keys limit the rate."),
    "write_budget": ("half of the retained Raft log", "The number of log entries that a node is allowed to miss while it is down. Writers pause near this number, so that the node can catch up without a snapshot."),
    "keep_data": ("`false`", "Whether to keep the drill's keys, topics and queues, whose names begin with `raftfleet-`."),
    "raft_observation_period": ("at most the longest expected failover", "How long a drill without `watch:` observes the cluster after its tasks. In `build-check`, it applies to `restart-durability`, and the default is 30 s."),
    "also_expects": ("", "The checks that every drill has to pass in addition to those under its `expects:`."),
    "log_analysis": ("`true` in `drill full`", "Whether a drill expects `returns-to-normal` and forbids `cache-agrees`, if the product's log rules are complete. With `final`, as in the last drill of `full`, it also expects `no-busy-loop`, and observes the cluster for 30 s."),
    "known_defects": ("the product's, if the drill expects `returns-to-normal`", "The defects that are not regressions: rules in the product's `logs.yml`, `stale-cache` and `exit-during-start`. They fail a drill, but are reported last and do not trigger `--fail-fast`."),
    "accepted_defects": ("", "The defects that cause a warning instead of a failure, named as in `known_defects`. That includes the `effects` of a log rule on the node that logged the line."),
    "read_back_timeout": ("20 s plus 0.5 s per key", "The time for reading the drill's keys from one node. By default, a batch of 25 keys that takes over 20 s also ends the read."),
    "compare_data": ("`true`", "Whether to compare the nodes' complete data by hash, if the product supports that."),
    "compare_data_max_size": ("`100MB`", "The size of a node's data above which that comparison is skipped. The units are `kB`, `MB`, `GB`, `KiB`, `MiB` and `GiB`."),
}
"""The workload of every drill"""

API: Final = {
    "api_via": ("`direct`", "`ssh` tunnels the connections to the node's API through SSH, for example if a firewall blocks its ports."),
    "api_address": ("`raft_address`, or the host's 127.0.0.1 with `api_via: ssh`", "The address of the API ports."),
    "api_ports": ("the node's configured ports", "Port numbers by port name: `{http: 8443}`."),
    "api_tunnels": ("detected", "The addresses of ports that listen elsewhere, by port name: `{peer: 10.1.0.5}`. They are reached through SSH."),
    "api_container_ports": ("detected", "The names of the ports that the node's container does not publish. They are reached through SSH, at the container's current address."),
    "api_scheme": ("`http`", "`http` or `https`, for all ports or by port name: `{http: https}`."),
    "api_ca_file": ("the node's CA, and the system's CAs", "The PEM file of the trusted CA, on the controller."),
    "api_ca": ("from the node's configuration", "The trusted certificates as PEM text. `api_ca_file` takes precedence."),
    "api_cert_file": ("", "The PEM file of a client certificate, on the controller."),
    "api_key_file": ("", "The PEM file of the client certificate's key, on the controller, unless `api_cert_file` contains it."),
    "api_host_cert_file": ("the node's own, if it requires a client certificate", "A client certificate on the node's host. Requests are then made from that host as root. `api_cert_file` takes precedence."),
    "api_host_key_file": ("the node's own", "The key of that client certificate, on the node's host."),
    "api_host_ca_file": ("the node's own", "The CA file for those requests, on the node's host."),
    "api_server_name": ("`api_address`, or else `raft_address`", "The name to verify in the node's certificate. It is also sent as the `Host` header."),
    "api_verify": ("`true`", "`false` accepts any certificate, with a warning."),
}
"""Connections to the nodes' APIs"""

KUBERNETES: Final = {
    "kubernetes_config": ("detected", "The path of an administrator's kubeconfig on the node's host. Drills use it to write through the API servers. An empty string switches that off."),
    "kubernetes_server": ("from the kubeconfig", "The URL through which clients reach all API servers, such as that of a load balancer."),
    "kubernetes_port": ("detected, or `6443`", "The port of the API server on the node's host."),
}
"""Kubernetes

These variables apply to the datastore of a control plane. See docs/products/etcd.md.
"""

SSH: Final = {
    "ansible_connection": ("`ssh`", "`local` runs commands on the controller instead of connecting."),
    "ansible_host": ("the host's name", "The SSH address. `ansible_ssh_host` is an alias that takes precedence."),
    "ansible_port": ("from ssh_config", "The SSH port. `ansible_ssh_port` is an alias that takes precedence."),
    "ansible_user": ("from ssh_config", "The login user. `ansible_ssh_user` is an alias that takes precedence."),
    "ansible_ssh_private_key_file": ("from ssh_config", "The login key. `ansible_private_key_file` is an alias."),
    "ansible_password": ("", "The login password. `ansible_ssh_pass` and `ansible_ssh_password` are aliases."),
    "ansible_ssh_timeout": ("`10`", "The seconds allowed for connecting. `ansible_timeout` is an alias."),
    "ansible_host_key_checking": ("accept new keys", "`true` rejects an unknown host key. `false` accepts it even if the host has an SSH or sudo password. `ansible_ssh_host_key_checking` is an alias that takes precedence."),
    "ansible_ssh_args": ("", "Options for ssh that take precedence over all other settings."),
    "ansible_ssh_common_args": ("", "Further options for ssh, such as `-J bastion`."),
    "ansible_ssh_extra_args": ("", "Further options for ssh, with a lower precedence than `ansible_ssh_common_args`."),
    "ansible_become": ("`false`", "Whether to manage the host's node through sudo."),
    "ansible_become_user": ("`root`", "The user that sudo switches to."),
    "ansible_become_method": ("`sudo`", "How to switch users. Only `sudo` is supported."),
    "ansible_become_password": ("", "The password for sudo. `ansible_become_pass`, `ansible_sudo_pass` and `ansible_sudo_password` are aliases."),
    "ansible_python_interpreter": ("detected", "The host's Python, for raftfleet's scripts and for tasks that run through Ansible."),
}
"""SSH and sudo

These variables mean the same as in Ansible. See docs/guides/hosts.md.
"""
# fmt: on

NAMES: Final = frozenset(
    {*CLUSTER, *LOGS, *SUPERVISION, *CLIENTS, *LIMITS, *WORKLOAD, *API, *KUBERNETES, *SSH}
)
