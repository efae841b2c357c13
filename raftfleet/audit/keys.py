"""The keys of an audit file, and the facts that raftfleet supplies, with their meanings.

The parser accepts exactly these keys, and the reference page of the rules is generated from them.
"""

from typing import Final

TOP: Final = {
    "format": "The syntax of the product's configuration files: `lines`, `yaml`, `toml` (with dotted keys) or `blocks`. The default is `discovery.format` of the description.",
    "facts": "The facts to read, by name. A fact is a mapping, or only the expression for its `value`.",
    "rules": "The rules, by name.",
    "restart_procedure": "How to restart the product's nodes safely: the precondition, the order, what to wait for, and the side effects. A report prints it once, and every fix with `fix_restarts` refers to it.",
    "recommendations_with_restart": "The names of the recommendations that take effect only after a restart. They are treated like rules with `fix_restarts`.",
}

FACT: Final = {
    "about": "What the fact means, for the reference.",
    "once": "`true` for a fact about the whole cluster. It is read on one node, preferably the leader.",
    "on_leader": "`true` for a costly fact that only some nodes need. `applies` is evaluated on each node. The request is sent to the same node as for `once`, and at most once.",
    "applies": "A condition. If it is false, nothing is read and the fact is none.",
    "ask": "A query through a connection method of the description, as `{METHOD: QUERY}`. It must change nothing. A fact that is a string or a list is inserted with the method's quotes, but an entry of a mapping is not, so give such an entry a fact of its own.",
    "http": "A GET request to a named port of the node, as `{PORT: PATH}`.",
    "adapter": "The name of a reader in `audit_readers` of the product's Python adapter. Its result is `answer`.",
    "command": "A shell command for the node's host. It must change nothing. `answer` is its output and `status` its exit status. Insert values with the filter `quote`. `$node_pid` is the node's process. If the shell cannot run a program, the fact is unknown, unless `value` uses `status`.",
    "as_node": "`true` to run `command` as the user of the node's process, in its working directory, and in its container or the mounts of its unit. That needs root, or sudo for that user.",
    "in_container": "`true` to apply `as_node` only if the node runs in a container, or its unit has its own mounts.",
    "binary": 'An expression for the path of the server binary, which `command` then runs as `"$binary"`. It implies `as_node`. The fact is unknown unless that file is a compiled program with the product\'s name and, if the node is running, its executable.',
    "runs": "An expression for a list of the other programs, plugins and code directories that `command` loads, apart from the system's standard tools. The fact is unknown if another user than root and the executing user can change one of them, or `binary`.",
    "function": "A function of a built-in product as `PRODUCT.NAME`, or a function in `raftfleet/systems/facts/` as `MODULE.NAME`. It computes `answer` from the facts after which its parameters are named. Any expression can also call it, as `Module.NAME(...)`. These functions serve the built-in rules, and can change in any release.",
    "paths": "An expression for a list of paths. `answer` describes each with `path`, `exists`, `directory`, `readable`, `writable`, `executable`, `size` and `changed`. The permissions are those of the node's user, and `changed` is true if the file is newer than the node's process.",
    "certificates": "An expression for a list of PEM files and TLS ports. A port is a number, or `{port, starttls}` with a protocol of `openssl s_client` other than `mysql`. `answer` describes each certificate with `source`, `subject`, `expires` (Unix time) and `date`. It also has `only_clients` if all its sources are in the fact `client_only_tls`, and then `survives_restart` if it has expired and no open connection depends on an earlier handshake.",
    "value": "An expression for the fact. After `ask`, `http` or `command`, it can use `answer`, `json`, `fields` and `status`. The default is `answer`. If the expression fails or is undefined, the fact is unknown. `undef('REASON')` states why.",
    "until": "A condition on `samples`, the list of the fact's values so far. An audit reads the fact again until the condition is true, and the fact is that list. It is unknown after 90 s.",
    "if_unknown": "A constant for each fact that this fact can do without, by name. If such a fact is unknown, the constant replaces it and the result is incomplete: a rule can report its entries, but cannot pass.",
    "secret": "`true` if the value can hold a password. Other facts can use it, but rules cannot, so it is never stored.",
    "needs": "The privilege that the fact requires. It is shown if the fact cannot be read.",
    "placeholder_for": "Marks a default that each product has to replace, and names its subject, such as `the peers`. Until then, a rule that depends on the fact can have a finding, but cannot pass.",
}

SCRIPT: Final = {
    "file": "The file with the text, relative to the audit file. It is not a template. Required.",
    "with": "Expressions for shell variables, by name. A list becomes one line for each entry.",
}
"""The keys of a mapping that replaces the text of `command`, or of a query for a client program."""

STATE: Final = ("health", "objects", "replica_data")
"""The facts that are read around a drill or procedure."""

DEFINITIONS: Final = ("state_accounts", "state_schema", "state_lists", "state_omissions")
"""The further facts of a cluster state, which an audit does not read."""

PASSWORDS: Final = ("node_accounts", "start_passwords")
"""The facts with passwords that raftfleet reads although no rule uses them."""

EVIDENCE: Final = (
    "state_log",
    "state_launchers",
    "state_unit",
    "state_unit_files",
    "state_image_files",
    "state_entrypoint",
    "state_hooks",
    "state_eviction",
)
"""The facts with which a drill determines why data is missing. An audit does not read them."""

WHILE_STOPPING: Final = ("stopping_node", "process_waits", "stop_waits")
"""The facts with which a drill explains a stop or switchover that hangs. An audit does not read them."""

STOP_PROGRESS: Final = "stop_progress"
"""The fact with which a drill follows a slow stop. An audit does not read it."""

LOG: Final = {
    "kinds": "The kinds of objects and accounts that share one ordered log with the test writes, including `sequence`. Each node must list them, and serve the test keys, from its local data.",
    "is_metadata": "`true` if that log records only which objects exist, and not their contents.",
    "markers": "The names of the drills' objects in the node's copy of that log, such as their topics. They replace the test keys as evidence.",
    "deletion_lines": "For further kinds, a regular expression for the line in the server log that only a client's deletion causes. Its group `name` has the names, separated by a comma and a space. If only the oldest items were deleted, its group `position` has the first remaining position.",
    "unlogged": "The names of the objects whose items are not in that log.",
    "drops_empty": "`true` if the product can remove an object together with its last expiring item.",
    "has_seeded": "`true` if running nodes can have replaced their data with a copy from the node's current process.",
    "flushes": "The number of objects that clients have emptied through that process.",
    "deletions": "A lower bound for the items that clients have deleted through that process. Together with `flushes`, it can explain a loss despite `has_seeded`.",
    "callbacks": "The settings with which the product runs commands of the user after a start or a change of role.",
}
"""The keys of the fact `state_log`."""

EVICTION: Final = {
    "policy": "The setting that allows the node to evict any key. Required.",
    "process": "A text that is unique to the process, whose counters start at 0. Required.",
    "evicted": "The number of keys that the node has evicted. Required.",
    "expired": "The number of keys that have expired.",
    "keys": "The number of keys that the node has.",
    "deletions": "The number of commands that delete single keys.",
    "limit": "The memory limit in bytes. Evictions explain nothing under a lower limit than that of the former leader.",
    "is_replica": "`true` if the node receives its deletions from another node, and not from clients.",
    "flushes": "The number of commands that have emptied a database.",
    "replaced_data": "`true` if the process can have started without its latest data, and the other nodes have followed it since.",
}
"""The keys of the fact `state_eviction`."""

ACCOUNT: Final = {
    "name": "The account's name. Required.",
    "kind": "The product's term, such as `role`. The default is `user`.",
    "privileges": "Any value that changes with its privileges. Only a checksum is stored. It must contain no password and no hash of one.",
    "temporary": "`true` if the account is about to expire.",
    "password": "Any value that changes with its password, such as the stored hash. It is an empty string if the account has no password. Only a digest is stored, whose key never leaves raftfleet's memory. Without this value, the password is listed as not compared.",
    "salted": "`true` if the same password can have another value in `password`, for example after it was set again.",
    "local": "`true` if no client of another node can use the account, for example because it is limited to localhost. A difference between the nodes is then only a warning.",
    "replicated": "`true` if the product replicates the account. A difference between the nodes is then only a warning, because the node can catch up.",
    "scope": "The part of the product that has the account, such as `the listener CLIENTS`. The account is expected only on the nodes that list any account in that scope.",
}
"""The keys of each entry of the facts `state_accounts` and `node_accounts`."""

START_PASSWORD: Final = {
    "name": "The name of the account in `state_accounts`. Required.",
    "source": "The file from which the start loads the password. Required.",
    "password": "The account's `password` after the start. Omit it if the start chooses a new salt.",
    "differs": "`false` if the start only hashes the current password again.",
}
"""The keys of each entry of the fact `start_passwords`."""

SEQUENCE: Final = {
    "database": "Its database, which has to be a key of `tables`. Required.",
    "name": "Its name in that database. Required.",
    "table": "The table together with which it is dropped.",
    "next": "The first value that is neither used nor cached, if it could be read.",
    "increment": "The difference between two values.",
    "cache": "The number of values that are reserved together.",
    "repeats": "`true` if it returns to its start by design.",
    "unused": "`true` if it has returned no value since it was created or restarted.",
    "generation": "A text that changes only if a client restarts or recreates it.",
}
"""The keys of each entry under `sequences` in the fact `state_schema`."""

OBJECT: Final = {
    "kind": "The product's term in the singular, such as `table`. Required.",
    "name": "A name that is unique for that kind, such as `shop.orders`. Required.",
    "parent": "The name of the object that contains it. If both are missing, only the parent is reported.",
    "identity": "An ID that changes only if the object is deleted with its data and created again. A rename keeps it.",
    "count": "The number of its items.",
    "unit": "The term for those items in the plural, such as `rows`.",
    "durable": "How many of its items only an explicit deletion removes. Omit it if expiry, eviction, retention or consumers can remove any of them, or if the number is unknown.",
    "lifetime": "The average seconds until its items expire. It is a loss if a procedure empties the object much earlier.",
    "eviction": "On a node that is configured to evict any item: its memory `limit`, the `items` that do not expire, `is_active` if it is evicting, and on the leader an `epoch` that changes with each eviction, restart and promotion. A decrease is a loss if the earlier leader had no limit or a higher one. In a procedure, it is also a loss if the epoch is unchanged and the node is not evicting.",
    "epoch": "A short text that changes whenever the statistics behind `count` and `durable` are reset. They are compared only within one epoch, in which `count` stands for a `durable` that has become unknown.",
    "exact": "`true` if the counts are exact although they have an `epoch`. Otherwise they are reported as estimates.",
    "other_epochs": "Further values of `durable` by epoch, for counts that other events reset. Any epoch that two states share is sufficient.",
    "stored": "An estimate of its items that a restart keeps, such as a catalog value. It is allowed to be outdated. A decrease shows a loss across epochs.",
    "item_size": "A low estimate of the bytes that an item needs after a compaction. Without `stored`, a later `size` that is too small for the items shows a loss across epochs.",
    "sampled": "`true` if `count` is extrapolated from a sample. Only a decrease by over three quarters is then a loss.",
    "size": "Its size in bytes. A size of 0 shows that its durable items are gone, also in another epoch.",
    "position": "A number that never decreases while the object exists, such as its end offset.",
    "replicas": "The configured number of its replicas.",
    "in_sync": "How many replicas are in sync, including the leader. Omit it on a node that cannot know. Without `once`, a node that stops listing the object has also lost its replica.",
    "temporary": "`true` if the object can disappear by itself, for example with its connection or with its last expiring key.",
    "problem": "The product's error if the object or this replica is unusable.",
}
"""The keys of each entry of the fact `objects`."""

REPLICA: Final = {
    "scope": "The data that is replicated as a unit, as a noun phrase such as `the stream orders`. Required.",
    "position": "A number or text that identifies the last change that the node has applied to it. It is none while the replica cannot be compared. Required.",
    "counts": "The exact numbers of items by their unit, such as `{'keys': 12}`. A unit that only other nodes report counts as 0.",
    "digest": "A checksum of the data at that position, if it is cheap to read.",
}
"""The keys of each entry of the fact `replica_data`."""

SOURCES: Final = ("ask", "http", "adapter", "command", "function", "paths", "certificates")

OF_FINDING: Final = ("items", "affected", "keeps_quorum")
"""The variables that describe a finding to the templates of its rule."""

OF_MARGIN: Final = ("loses_quorum", "voters_out", "voters_at_risk")
"""The variables that combine all findings. `refuses` cannot use them, because a drill evaluates only some rules."""

RULE: Final = {
    "about": "One sentence that describes the weakness. Required.",
    "kind": "The category. Required.",
    "applies": "A condition. If it is false, the rule neither passes nor is listed as not checked. The same is true if `for_each` is none, or if none of the facts in `for_each` and `when` applies.",
    "out_of_scope": "A set-up in which the rule cannot detect the weakness reliably, as the condition `when` and the text `reason`. The rule can still have a finding there, but is otherwise not checked. `--strict` ignores that.",
    "for_each": "An expression for a list of objects, such as topics. `when`, `item` and `evidence` are then evaluated with each of them as `item`. All affected objects make one finding.",
    "item": "An expression for the name of an object. The default is `item.name`, or the object itself if it is not a mapping.",
    "when": "The condition for a finding. It is required without `for_each`.",
    "nodes": "An expression for the names of the affected nodes. The default is each node on which `when` is true.",
    "critical": "`true`, or a condition under which the finding is critical. It can also use `items` (the affected objects), `affected` (the names of the affected nodes) and `keeps_quorum` (whether the other nodes have a quorum). This key and `consequence` can use the margin of all findings together: `voters_out` (see `out_now`), `voters_at_risk` (the other voters with `out_after_restart`) and `loses_quorum` (whether there is no quorum without all those and the affected nodes).",
    "evidence": "A template for the observation. Required.",
    "consequence": "A template that describes what would happen. Required.",
    "causes": "The causes that need different fixes, by name. Each has the condition `when` and the template `fix`, which can use `item`, and optionally its own `fix_restarts`. Each affected object or node gets the fix of the first cause that is known to apply.",
    "fix": "A template that describes the fix if none of the `causes` applies. With `extends`, it also replaces the earlier `causes`. Required.",
    "follows_from": "The names of rules whose finding explains this one. While one of them has a finding that refuses `node-loss` or the same events, this rule is listed as not checked instead of being reported too.",
    "fix_restarts": "`true`, or a condition under which the fix stops or restarts nodes. The fix then refers to `restart_procedure`, or ends with it in JSON and JUnit. It is withheld while another finding blocks restarts.",
    "blocks_restarts": "A condition under which no other fix is allowed to restart a node. It refuses no drill, so prefer `refuses`. By default it is true if the finding refuses `stop`, `restart`, `quick-restart`, `failover` or `node-loss`.",
    "extends": "`true` to replace only the given keys of the earlier rule with this name.",
    "refuses": "The [events](../concepts/safety.md#drills-that-would-cause-lasting-damage) that the finding makes harmful, as a list, or as a mapping from each event to a condition. The audit advises against them, and refuses drills that can cause them. A condition that cannot be evaluated counts as true.",
    "expendable": "`true` if the items are objects whose data a team can choose to lose. The offered entry for `accepted_findings` then has `permit_faults`. The rule also refuses drills if it cannot be checked without the privilege in a fact's `needs`.",
    "transient": "`true` if a healthy cluster can have the finding while it recovers from a fault. It then refuses a drill only if it persists for 30 s.",
    "out_now": "`true`, or a condition under which the affected nodes do not count towards the quorum now.",
    "out_after_restart": "`true`, or a condition under which the affected nodes would not return with their data after a restart or a reboot.",
    "triggered_by": "The event after which the finding has taken effect: `restart` of an affected node, `promotion` of an affected node, or any `failover`. A drill with that event [reports the finding](../concepts/cluster-state.md#triggered-findings). The default is `restart` or `failover`, if the finding refuses it.",
    "triggered_action": "A template that describes what to do after that event.",
    "after_drill": "`true` if a fault can change the result, for example through the nodes' roles. A drill then fails if the finding is new after it.",
}

DEFECT: Final = {
    "symptom": "What happens. Required.",
    "link": "The address of the report.",
    "versions": "A list of ranges, each with the optional keys `first`, `last` and `fixed`. Without `last`, a range ends before `fixed`. Required.",
    "when": "A condition on the facts of a node, for a defect that needs a certain component or setting, such as a kind of DCS. If it is unknown, the rule `known-defects` cannot pass.",
    "trigger": "What causes it: `fault`, `upgrade`, `membership-change` or `normal-operation`. The default is `upgrade` or `membership-change` if `faults` lists only `raft_upgrade` or only `raft_member`, and otherwise `fault`.",
    "workaround": "What to do, apart from upgrading to `fixed`.",
    "checks": "The checks that the defect violates in a drill.",
    "faults": "The task modules that can trigger it, such as `raft_kill`. A drill has to use one of them. By default any drill can trigger it.",
    "requires": "A list of further conditions for naming the defect in a verdict. One of `faults` has to affect `all-nodes` at the same time, the `leader`, the `same-node` as the violation, or a node `in-maintenance`.",
}
"""The keys of an entry under `defects` in `audit/defects/SYSTEM.yml`, whose name is its reference."""

KINDS: Final = {
    "placement": "Placement",
    "data": "The application's data",
    "return": "Return after a crash or reboot",
    "restart": "The next restart",
    "stop": "The next stop",
    "role": "The other role",
    "expiry": "Expiry",
    "drift": "Drift between nodes",
    "headroom": "Headroom",
    "defect": "Known defects",
    "setting": "Settings",
}
"""The categories of rules, with their headings."""

PROXY_FACTS: Final = {
    "proxy_endpoints": "Each address at which a proxy accepts writes for the cluster, with `name`, `addresses` and `port`.",
    "nodes_behind_no_proxy": "Each listener of a proxy that omits `nodes` which can become leader, with `name`, `text`, `proxy`, `host`, `backend`, `causes` and `certain` (whether it would have no usable server after such a failover). It is none if no proxy was found.",
    "weak_proxy_checks": "Each listener that can send writes to a node that does not accept them, with the same keys, and the product's `leader_check` or `quorum_check` for HAProxy.",
    "kept_proxy_sessions": "Each listener of HAProxy that keeps the sessions to a server that is marked down, with the same keys.",
    "stopped_proxies": "Each proxy or keepalived that is stopped, failed or missing, with `name`, `text`, `nodes`, `proxy`, `host`, `unit`, `certain` and `blocks_failover`.",
    "proxies_not_started_at_boot": "Each running proxy or keepalived whose unit does not start at boot, with the keys of `stopped_proxies`.",
    "proxies_without_standby": "Each proxy or keepalived that no other host can replace, with the keys of `stopped_proxies`.",
    "differing_poolers": "Each PgBouncer whose logins differ from those of the pooler in use, with the keys of `stopped_proxies`.",
}
"""The facts about the cluster that are read from its proxies."""

CLUSTER_FACTS: Final = {
    "now": "The Unix time of the audit.",
    "cluster_size": "The number of nodes.",
    "voters": "The names of the voting nodes.",
    "quorum": "How many voters are needed to elect a leader and accept writes.",
    "dependents": "The clusters whose leader this cluster elects.",
    "coordinators": "The clusters of the inventory that elect this cluster's leader, such as its DCS.",
    "objectives": "The cluster's limits in seconds, by the names `failover`, `outage`, `latency` and `data_loss`. A limit that is not set is missing.",
    "in_drill": "Whether the facts are read for a drill or an observation, and not for an audit.",
    "in_procedure": "Whether the facts are read for an observation.",
    "own_key_names": "Up to 5,000 keys that the running drill may have created, for a product that counts them together with the user's keys.",
    "differing_accounts": "Each entry of `node_accounts` that is missing on a node or has different passwords, with `name`, `text`, `nodes`, `local` and `replicated`. It is none unless several nodes list accounts.",
    **PROXY_FACTS,
    "recommendations": "The recommended changes that follow from the settings alone. Each becomes a warning, unless a rule has its name.",
}

DERIVED_FACTS: Final = {
    "single_points": "Each host or zone whose loss alone would cost the cluster its quorum, with `kind`, `name`, `nodes` and `remaining`.",
    "on_one_host": "Whether the cluster has several nodes, and all share one host. A rule whose finding would only follow from that should not apply.",
    "non_voters": "The running nodes that are not voters. It is empty if a voter is missing from the inventory.",
    "unlisted_members": "The `names` of the members that are not in the inventory, with the texts `problem` and `advice`. It is none if no node reports the membership.",
    "broken_links": "Each address in `peer_addresses` that a node cannot use, with `name`, `purpose`, `problem`, `cause`, `culprit` (the node to correct), `unbound` (the target does not listen), and the nodes `source` and `target`. It is none if no address was tested.",
    "stranded_nodes": "Each node whose links for one purpose all fail, with `name`, `text` and those `links`. It is none if no address was tested.",
    "diverged_replicas": "Each scope of `replica_data` whose replicas persistently differ at the same position, with `name`, `text`, `nodes` and `replaceable` (one node differs, and has no more items than the others). It is none if no node reports a scope.",
    "unreachable_client_addresses": "Each entry of `client_addresses` that no client can use, with `name`, `setting`, `problem` and `nodes`. It is none if no address is advertised.",
    "peer_refusals": "The responses with which nodes refuse all other hosts, each with the node's `name`, the `reply` and the `fix`. They come from `peers` under `denied` in a description.",
    "separate_clusters": "For each value of `own_cluster`, a text with the names of its nodes.",
    "drift": "Each entry of `shared_settings` that differs between nodes, with `name` and `values` (pairs of a value and its nodes).",
}
"""The facts that are computed from other facts when the rules are evaluated."""

NODE_FACTS: Final = {
    "node": "The node's name.",
    "address": "The node's address.",
    "machine": "Identifies the node's host. Nodes on one host share it.",
    "machine_id": "A digest of the host's /etc/machine-id. It is empty without that file, and if the host is a container that has the file from its image.",
    "has_own_resolver": "Whether the node's unit has mounted another /etc/hosts or /etc/resolv.conf.",
    "declared_zone": "The host's `raft_zone`, or an empty string.",
    "ports": "The node's ports, by name.",
    "running": "Whether the node's process is running.",
    "version": "The product version that the node reports.",
    "known_defects": "The known defects of that version, with `reference`, `link`, `symptom`, `version`, `remedy`, `trigger` and `triggered_by` (the trigger as a phrase). It is none if no defects are listed for the product.",
    "leader": "Whether the node is leader.",
    "state": "The node's status in the main Raft group, with fields such as `role`, `alarms`, `no_failover`, `cannot_lead` and `not_ready`.",
    "supervisor": "What runs the node: `systemd`, `container`, `pod` or `commands`. It is `none` for a node that raftfleet runs without a supervisor.",
    "deployed": "Whether raftfleet deployed the node.",
    "service": "The name of the node's unit or container.",
    "starts_at_boot": "Whether the node starts when its host boots, through its own supervisor or one of the `boot_scripts`.",
    "boot_state": "The supervisor's setting that decides this, such as `disabled`.",
    "boot_unit": "The unit that has to start at boot: the node's own, the container engine's or the kubelet's. It is empty if a container's restart policy rules out a start.",
    "restarts": "Whether the supervisor restarts the node after SIGKILL.",
    "restart_policy": "The supervisor's setting that decides this, such as `Restart=no`.",
    "restart_delay": "The seconds that the supervisor waits before a restart.",
    "start_errors": "The reasons why systemd could not start the node's unit again, such as a missing `EnvironmentFile=`.",
    "start_problems": "The unmet requirements of the next start, with `name`, `text` and `effect` (`fails`, `risk` or `reboot`). It is none for a node that is down or that raftfleet deployed.",
    "peer_probes": "The node's `probes` of `peer_addresses`, the `listening` ports of its network namespace, and the addresses to which its peer ports are `bound`. It is none in the same cases.",
    "unit_access": "For each of the `runtime_paths` that the node's unit mounts or restricts: the setting or mount that denies its use, or an empty string.",
    "needs_reload": "Whether the files of the node's unit have changed since systemd loaded them.",
    "replaced_binary": "The path of the running binary if it was replaced or deleted since the start, or an empty string.",
    "open_files": "The file descriptors of the node's process, with `used` and `limit`.",
    "clock_offset": "The seconds by which the host's clock is ahead of the controller's, as the bounds `min` and `max`.",
    "user": "The user of the node's process.",
    "data_directories": "The node's data directories.",
    "volatile_data": "The data directories that a stop of the node destroys, each with its `path` and the `cause`.",
    "disks": "For each data directory: `path`, `mount`, `type`, `device`, `size` and `free` (bytes), `inodes`, `free_inodes`, `place` (`host`, `tmp` or `container`) and `mounted_at_boot` (`yes`, `no`, `unordered` or `unknown`).",
}

PROCESS_FACTS: Final = {
    "arguments": "The command line of the running process.",
    "options": "Its options by name, without dashes.",
    "environment": "Its environment variables.",
    "next_arguments": "The command line of the next start.",
    "next_options": "Its options by name.",
    "next_environment": "The environment variables that the supervisor sets at the next start.",
    "container_command": "The command line of the node's container. It is empty without a container, and if it runs the server directly.",
    "folder": "The working directory of the process.",
    "files": "The content of each configuration file that the next start reads, by path.",
    "missing_files": "The configuration files that are named but do not exist.",
    "text": "All those files as one text.",
    "config": "Their parsed and merged settings.",
    "boot_scripts": "The commands of the host's enabled services and `@reboot` jobs, and the lines of the shell scripts that they call, by path.",
}
"""These can hold secrets. Facts can use them, but rules cannot, so they are never stored."""
