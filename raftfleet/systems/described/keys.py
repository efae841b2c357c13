"""The valid keys of each section of a YAML system description, with their meanings.

The parser accepts exactly these keys, and docs/reference/description-keys.md is generated from
them. The docstring of each table begins with its heading on that page.
"""

from __future__ import annotations

from typing import Final

_ASK: Final = (
    "The query, as `{METHOD: QUERY}`. METHOD is a connection method from `ways`. Required."
)
_MAY_LOSE: Final = {
    "may_lose": "Why the configuration allows a failover to lose acknowledged writes, as an expression or as `{why, seconds}`.",
    "may_forget": "Like `may_lose`, but for power failures. Mention the setting that prevents the loss in `why`. If `seconds` is missing or above 10, `validate` and `explore` leave out the faults that affect disk syncs.",
}
_OUTCOMES: Final = {
    "ask": _ASK,
    "acknowledged": "An expression that is true if the request succeeded. Required.",
    "refused": "An expression that is true only if the request definitely had no effect.",
}
_OPERATION: Final = {
    "also": "Named queries that are sent first. They must change nothing, because they also run to decide whether a drill applies.",
    "unavailable": "An expression for the reason why a node cannot run the command, such as a missing permission. It can use the responses of `also`.",
    **_OUTCOMES,
}

TOP: Final = {
    "name": "The system's name. It is required for a description inside an inventory. Otherwise it is the name of the file.",
    "about": "A short title for the system.",
    "driver": "The driver that client endpoints use by default, such as `postgresql`. See docs/reference/clients.md.",
    "variables": "The variables that an inventory can set, with their defaults. Their names must start with the system's name and `_`.",
    "secret_variables": "The variables whose values are masked in all output, such as passwords. It can include variables of the product's role.",
    "shared_prefix": "`true` if other tools use variables with that prefix too. Unknown variables are then ignored instead of rejected as typos.",
    "ports": "The node's ports, by name.",
    "beside": "The ports of companion processes, such as an agent. `lose-store` and `store-outage` partition nodes from the port named `store`.",
    "programs": "The names by which `raftfleet init` finds nodes. An entry is the name of a binary or, under an interpreter or JVM, of the script, module, jar file or main class. Words after the name have to appear on the command line, as in `kv server`.",
    "processes": "The node's processes that can outlive each other, supervisor first. Faults target all of them, unless `raft_process` or the `pid` of `raft_commands` selects one.",
    "unreachable": "A sentence that is shown if a running node does not respond, such as which setting enables its API.",
    "data": "The data directory, or a template for a list that begins with it. Disk faults affect the file systems of all listed directories. The default is the directory of the largest file that the node has open for writing, other than logs.",
    "watchdog": "An expression for the watchdog device that a node opens as leader, or none. `config` is the YAML file or directory that is the last argument of the node's command line.",
    "ways": "The connection methods for querying a node, by name.",
    "status": "How to read a node's local view of the cluster. Required.",
    "votes": "How the leader is elected, and how many nodes a write needs.",
    "version": "How to read a node's version: `{ask: {api: /info}, value: json.version}`.",
    "cluster_id": "How to read an ID that only the nodes of one cluster share, in the same form as `version`. `raftfleet init` uses it to distinguish several clusters.",
    "topics": "How to list the topics, queues or streams of which the node holds a replica, in the same form as `version`. The value maps each name to its number of replicas, of which a majority must be available. Use the names of `status.groups`.",
    "led_topics": "How to list the names of the `topics` of which the node is the leader, in the same form as `version`. Its value can use `called`, the node's name from `status.called`. Drills of the data leader need it for the topics that `status.groups` omits.",
    "settings": "How to read variables from the running cluster.",
    "discovery": "How to read variables from a node's command line and configuration files.",
    "state": "The facts `health` and `objects`, which are compared before and after each drill. They have the keys of an audit's facts. See docs/concepts/cluster-state.md.",
    "recommendations": "Rules that propose a better value for a setting, by the name of the rule.",
    "start": "The time limit for starting a node.",
    "after_start": "A step that a node needs after each start, such as unsealing.",
    "first_start": "How one node bootstraps a fully stopped cluster.",
    "setup": "An object, such as a stream, that has to exist before the product elects a leader.",
    "writes": "How to write, read and delete test keys, with queries or with a Python client.",
    "messaging": "The clients that produce and consume test messages, by name. A product with `messaging` does not need `writes`.",
    "digest": "How to compare the replicas' entire data, including the application's keys.",
    "membership": "How to remove and add a member.",
    "switchover": "The command that moves the leadership to another node.",
    "maintenance": "Maintenance commands by name, in the order in which they run.",
    "logs": "Where the node's logs are, and how to parse them.",
    "failover": "The expected duration of a failover.",
    "stop": "How a node exits gracefully.",
    "lacks": "The reasons why optional sections are missing. Verdicts show them.",
}
"""Top level"""

WAY: Final = {
    "http": "The name of a port that receives HTTP requests.",
    "tcp": "The name of a port that receives text over TCP.",
    "program": "The command line of a client program that reads queries from standard input, as a list of words.",
    "until": "With `tcp`: a regular expression that matches the end of a response. Without it, a response ends when the node closes the connection.",
    "greeting": "With `tcp`: a regular expression for the end of the banner that a node sends before the TLS handshake.",
    "hosts": "With `tcp`: a variable with a list of addresses. The query goes to the first reachable address instead of the node.",
    "mark": "Required with `program`: a query that prints `{{ mark }}` on a line of its own, which marks the end of a response.",
    "user": "With `program`: the Unix user that runs it.",
    "runs": "With `program`: the other programs, plugins and code directories that it loads. raftfleet refuses to start `program` if another user than root and `user` can change it, or one of these.",
    "environment": "With `program`: environment variables, such as a password. Each value is one line, and appears on no command line. Empty values are omitted.",
    "on_host": "With `program`: a condition on the variables. If it is true, the program runs on the host, and not in the node's container.",
    "read_only": "With `program`: text that makes its session reject writes. It is sent after `login` in the sessions that read the facts of an audit.",
    "timeout": "With a `program` that is slow to start: the minimum seconds that it is given to respond. The program should then time out its queries by itself.",
    "error": "With `http` or `program`: a regular expression for the start of error messages that reveal nothing about the node's state, such as those of a rate limit, or of a client that keeps running while the node is down. Such output counts as no response.",
    "login": 'With `tcp` or `program`: text that is sent first to every new connection, unless it is empty: `login: "AUTH {{ kv_password }}"`.',
    "denied": "Patterns for responses that deny access, each with a hint: `{^-NOAUTH: set kv_password}`. HTTP 401 and 403 are always recognised.",
    "quotes": "How keys and values are quoted: `sql` (`'it''s'`), `backslash` (`\"it's\"`, with `\\\"`, `\\\\` and `\\n`), `shell`, `json`, `url` or `base64`. With the last two, the `length` of `value` counts bytes. Your own variables are not quoted.",
}
"""`ways.NAME`

A connection method has exactly one of the keys `http`, `tcp` and `program`.
"""

REQUEST: Final = {
    "path": "The request's path. Values in it are URL-encoded. Required.",
    "method": "The HTTP method. The default is `GET`, or `POST` if there is a body.",
    "body": "The request's body. A mapping is sent as JSON. A body that is just `{{ value }}` is sent unchanged.",
    "headers": "A mapping of request headers.",
    "download": "`true` reads the response completely, but keeps only its first 1024 bytes. Use it for snapshots.",
}
"""HTTP queries

A query for an `http` connection method is a path, or a mapping with these keys.
"""

SCRIPT: Final = {
    "file": "The path of a file, relative to the description. If it does not exist there, `PRODUCT/FILE` names a script of a built-in product. So does `scripts/FILE` in `systems/PRODUCT.yml`. Required.",
}
"""Scripts in files

With a `program` connection method, this mapping can replace a query, the `login` or a word of the
command line. The file's content is a template, like the text that it replaces.
"""

STATUS: Final = {
    "ask": "A query that the node serves from its local state, even when partitioned. Required.",
    "also": "Additional named queries, whose responses are available as `NAME.json` and so on. All client programs must have the same `user`.",
    "values": "Named expressions that the other expressions can use: `{mine: 'json.stores[0]'}`.",
    "name": "The name of the Raft group that this section describes, such as `controller`.",
    "leader": "Whether the node is the leader. Required, unless `takes_writes` is set.",
    "takes_writes": "Whether the node accepts writes. It replaces `leader` in multi-primary systems, which cannot have `term`, `follows`, `cannot_lead`, `members`, `discards` or `groups`.",
    "term": "The leader's term, epoch or timeline. By default, leaders are numbered in the order in which they are observed.",
    "position": "The applied log position: a number, `0x1f` or `0/3000148`.",
    "log_end": "The index of the last log entry, if the system numbers its entries.",
    "history": "An ID that changes whenever positions restart.",
    "discards": "`true` if a follower can roll back its uncommitted entries after it has reported a new term, as in MongoDB. Its `position` can then decrease once per term. Without this key, it can decrease only when `term` or `history` changes.",
    "called": "The name that the cluster uses for the node, if it differs from the inventory name.",
    "follows": "The name, address, or address and port of the node's leader. The default is the last observed leader.",
    "voters": "The list of voters. The default is all nodes except learners.",
    "members": "The list of voters, if only the leader reports it. It is ignored while it has an entry that matches no node.",
    "learner": "Whether the node replicates the data without voting.",
    "learners": "The list of non-voting members, if only the leader reports it.",
    "witness": "Whether the node votes without storing data. Drills do not write to it, read from it or wait for it to catch up.",
    "sees": "The nodes that this node considers failover candidates. No fault is injected until the list contains all running followers.",
    "no_failover": "The reason why no failover would happen: `'paused' if json.pause else none`. Drills then inject no fault, unless another node reports no such reason.",
    "cannot_lead": "The reason why this node cannot become leader. If no follower can, no fault is injected into the leader.",
    "not_ready": "The reason why a running node takes no part in the cluster: `'it is sealed' if json.sealed else none`. Such a node is not up, and does not count for the quorum.",
    "groups": "The node's other Raft groups, such as queues, partitions or shards.",
}
"""`status`

Apart from `ask`, `also`, `name`, `discards` and `groups`, the values are expressions over the
responses.
"""

GROUPS: Final = {
    "each": "An expression over the responses for a list of mappings, one for each Raft group of which the node holds a replica. If there are several expressions, the first one lists the Raft groups, and the others add fields to the items with the same `name`. Required.",
    "name": "The Raft group's name. For the drill's own queues and partitions, it must be the name that the messaging client uses. Required.",
    "when": "Whether to include an item of the first list.",
    "leader": "Whether this node is the leader. It can be inferred from a metric that only the leader exports: `item.queue_length is defined`. Required.",
    "follows": "The node's leader. The default is the node that was observed as leader in the same term.",
    "term": "The leader's term or epoch.",
    "position": "The applied log position.",
    "log_end": "The index of the last log entry.",
    "voters": "The list of replicas. The default is the nodes that report the Raft group.",
    "learner": "Whether the node replicates the Raft group without voting.",
    "in_sync": "The in-sync replicas, if a controller chooses the leader from them. One of them is then enough for a failover, a replica has caught up once it is in sync, and the term is allowed to rise without an election.",
    "min_in_sync": "How many in-sync replicas a write needs. The quorum guard keeps that many running. The default is 1.",
    "preferred": "The replica to which leadership is allowed to move without a fault.",
}
"""`status.groups`

Apart from `each`, these expressions cannot use the responses. They use `item`, the entries of
`status.values` and the variables.
"""

VOTES: Final = {
    "chosen_by": "How the leader is elected: by a majority of the `nodes` (default), through a DCS such as etcd (`store`), or by `watchers` such as Sentinels. With `store` or `watchers`, a single node can be leader and two nodes form a cluster.",
    "replicas": "How many other nodes must have a write before it is acknowledged. The default is a majority of the cluster.",
    "max_lag": "How far a node can lag behind the leader's `position` and still be promoted.",
    "hosts": "The variable with the addresses of the `watchers`. If it is empty, they run on the nodes' hosts. `lose-store` and `store-outage` partition nodes from them.",
    "store": "How `raftfleet init` finds the coordinator: a query (`ask`), and for each possible `raft_system` an expression that returns its addresses.",
    "stopped_leave": "`true` if a node that stops gracefully leaves the set of voters. `quorum-loss` then kills nodes instead of stopping them.",
    "failsafe": "An expression that is true if the leader must keep accepting writes during a DCS outage while it reaches all other nodes. A demotion then fails the drill.",
    "arbitrators": "The number of voting members that have no API and are not in the inventory.",
}
"""`votes`"""

QUERY: Final = {
    "ask": _ASK,
    "value": "An expression that extracts the result from the response. Required.",
}
"""`version`, `cluster_id`, `topics`, `led_topics`, `setup.missing`, `setup.definition` and `messaging.NAME.limits`"""

SETTINGS: Final = {
    "ask": _ASK,
    "also": "Additional named queries, as in `status`.",
    "required": "The variables whose defaults must not be assumed, such as those that `votes` and `may_lose` use. A drill is inconclusive if no node reports one of them and the inventory does not set it.",
}
"""`settings`

Every other key is one of the description's variables, with an expression for its value:
`kv_timeout: json.timeout / 1000`. A value in the inventory takes precedence, and drills report it
if the cluster runs with a different value. If an expression fails, drills warn about that variable
and still use the others.
"""

DISCOVERY: Final = {
    "files": "An expression for the paths or globs of the configuration files. It is evaluated again after they were read, so it can add included files.",
    "format": "The syntax of the files: `lines` (`key value` or `key=value`; the default), `yaml`, `toml` (with dotted keys such as `log.path`), or `blocks` (`name { key: value }`, as in HCL).",
    "values": "Named expressions for use in the other expressions.",
    "tls": "The ports that use TLS, and the node's certificates.",
    "unsupported": "Messages with which `init` and drills refuse a node, each with its condition.",
    "api_address": "An expression for the address of the node's API ports.",
    "api_via": "An expression for the route to the node's API: `direct` or `ssh`.",
    "raft_output_file": "An expression for the node's log file.",
    "raft_peer_address": "An expression for the address at which the other nodes connect to this node.",
}
"""`discovery`

Every other key is one of the description's variables, with an expression for its value. The
expressions can use `arguments` (the command line as a list), `options` (its options by name,
without dashes), `environment`, `process_user` (the owner of the process, which the node cannot forge),
`folder` (its working directory), `open_logs` (the log files that it has open, or none if they are hidden),
`files` (the text of each file by path), `text` (all files together)
and `config` (all files parsed and merged). Inventory variables take precedence. If a file is not
readable or an expression is undefined, the default applies.
"""

TLS: Final = {
    "ports": "An expression for the names of the ports that use TLS. Required.",
    "ca": "An expression for the node's CA file, which is trusted.",
    "certificate": "An expression for the node's own certificate file, which is trusted.",
    "client_certificate": "An expression for a certificate file on the host, if the node requires a client certificate.",
    "client_key": "An expression for the key file of that client certificate.",
}
"""`discovery.tls`"""

UNSUPPORTED: Final = {
    "when": "An expression that is true if the node has to be refused. Required.",
    "hint": "What the user can do instead.",
}
"""`discovery.unsupported.MESSAGE`"""

RULE: Final = {
    "setting": "The product's name for the setting. Required.",
    "current": "An expression for its value on a node. Required.",
    "when": "An expression that is true if the proposed value is better than the current value. Required.",
    "requires": "The preconditions of the change, as a mapping from a description to an expression. If an expression is false or undefined on one node, the change is not recommended for any node.",
    "proposed": "A template for the proposed value. Required.",
    "trade_off": "A template for the cost of the change. Required.",
    "how": "A template that explains how to apply the value.",
    "symptom": "The result of a drill that triggers the recommendation.",
    "risk": "A template that explains why the current value is harmful. With it, the recommendation appears in `--plan` and in every validation.",
}
"""`recommendations.NAME`

A rule needs `symptom`, `risk` or both. Its expressions and templates can use the description's
variables, `version` and `cluster_size` (the number of nodes). A rule that uses an undefined variable is skipped.
"""

SYMPTOM: Final = {
    "check": "The name of a check that reported a violation or a warning.",
    "figure": "Instead of `check`: `failover`, `outage` or `data_loss`.",
    "over": "The seconds that `figure` has to exceed if the user has set no limit for it. Without `over`, only an exceeded limit counts. For `data_loss`, 0 means any lost write.",
    "after": "The faults that count, such as `kill`, `pause`, `partition`, `power-off` or `lose-store`. `power-off-all` is a simultaneous power failure of all nodes. By default, all faults count.",
}
"""`recommendations.NAME.symptom`"""

START: Final = {
    "within": "The seconds that a node is given to come up. The inventory variable `raft_start_timeout` overrides it. The default is the time for three elections, and at least 60 s.",
}
"""`start`"""

AFTER_START: Final = {
    "name": "The step's name in messages.",
    "ask": "The query. It must be safe to repeat, because a failed step is retried every second until the start times out. Required.",
    "for_each": "An expression for a list of strings, which count as secrets. The query is sent for one `{{ item }}` after another. With an empty list, the step is skipped.",
    "done": "An expression that is true if a response completes the step. Required.",
    "impossible": "An expression for the reason why the step cannot succeed. Drills then inject no fault that restarts a node.",
}
"""`after_start`"""

FIRST_START: Final = {
    "ask": "A query that reads a stopped node's state. Its connection method has to be a `program`. Required.",
    "position": "An expression for the node's log position, or none. Required.",
    "command": "The command that starts the node with the highest position. It can use `{{ service }}`, the node's unit. Required.",
}
"""`first_start`

If no node has a position, all nodes start concurrently.
"""

SETUP: Final = {
    "name": "What messages call the object.",
    "missing": "A query, and an expression that is true if the object does not exist.",
    "create": "The request that creates the object. It can use `nodes`, the number of nodes, and `definition`, which is empty for a new object.",
    "remove": "The request that removes the object.",
    "definition": "A query, and an expression for the object's configuration as text. It must be empty if the object holds any data. If the replicas of an existing object report different positions, a drill removes the object and passes this text to `create`.",
}
"""`setup`

All keys but `definition` are required. If the object is missing, a drill creates it before it starts. The drill
removes it afterwards, unless `keep_data` is set or raftfleet is killed.
"""

WRITES: Final = {
    "prepare": 'A query that is sent once to the leader before the first write: `{sql: "CREATE TABLE IF NOT EXISTS ..."}`.',
    "write": "The request that stores `{{ value }}` under `{{ key }}`. Required.",
    "read": "How to read `{{ key }}` from a node's local data. Required.",
    "read_many": "How to read many keys in one query. Add it if a query is slow.",
    "remove": "The request that deletes `{{ key }}`. Required.",
    "clean_up": "The request that drops the objects which `prepare` created, unless they contain other keys. It is sent after all keys are removed.",
    "create": "Like `write`, but it succeeds only if `{{ key }}` does not exist. Define it only if the system guarantees that only one concurrent client succeeds.",
    "swap": "Like `write`, but it succeeds only if the key has the value `{{ expected }}` or the revision `{{ revision }}`. It needs `create`, and the same guarantee.",
    "harmless": "A query that tests the permission to write. It must have no effect if `{{ key }}` does not exist.",
    **_MAY_LOSE,
}
"""`writes` with queries"""

CLIENT_WRITES: Final = {
    "client": "The name of a driver, or a `Client` subclass as `module:Class` or as `FILE.py:Class` relative to the description. The class needs `write`, `read` and `delete`.",
    "address": "The node's address for the client, as seen from the node's own host. Required.",
    "options": "The client's options, such as a password.",
    "forwarded": "`true` if the client's `read` does not return the node's local data.",
    **_MAY_LOSE,
}
"""`writes` with a Python client

These keys apply if `writes` has the key `client`.
"""

CHANGE: Final = {
    **_OUTCOMES,
    "leader": "An expression for the node to use instead, if the request was refused.",
    "revision": "An expression that extracts the number of a write from the response, for use as `{{ revision }}` in `swap`.",
}
"""Requests that change data

These keys apply to `write`, `remove`, `create`, `swap` and `clean_up` under `writes`, to `create`
and `remove` under `setup`, and to `add` and `remove` under `membership`.
"""

READ: Final = {
    "ask": "A query that returns the queried node's local data, even if it is stale. `raftfleet check-system` cannot verify that. Required.",
    "value": "An expression for the key's value. Required.",
    "missing": "An expression that is true if the key does not exist. The read fails if both this and `value` are none.",
    "forwarded": "`true` if followers forward reads to the leader. The verdict then states that only the leader's data was read, and `replicas-equal` applies only with a `digest`.",
    "any_replica": "`true` if another replica than the queried node can serve the read. A read then counts as stale only if all nodes had applied the newer write.",
}
"""`writes.read`"""

READ_MANY: Final = {
    "ask": "A query for the list `{{ keys }}`. Required.",
    "values": "An expression for a mapping of keys to texts. Keys that it does not contain are read with `read`. Required.",
}
"""`writes.read_many`"""

LOSS: Final = {
    "why": "An expression for the reason why writes can be lost. It is empty if the configuration allows no loss. Required.",
    "seconds": "The maximum age of the writes that can be lost. For a failover, the default is the replication lag.",
}
"""`writes.may_lose` and `writes.may_forget`"""

MESSAGING: Final = {
    "port": "The port of each node to which the client connects. It can be a template. Required.",
    "options": "The client's options. Templates can also use `nodes`, the number of nodes.",
    "default": "`true` if every drill runs the client.",
    "limits": "A query for the broker's settings that drop messages whatever the client's options are. It can use `partitions`, the names of the drill's queues. Its `value` is a list of mappings with `setting`, a phrase for the verdict, and optionally `messages` or `seconds`, up to which nothing is dropped.",
    "client": "`FILE.py:Class` or `module:Class`, if NAME is not the name of a built-in client.",
}
"""`messaging.NAME`"""

DIGEST: Final = {
    "reached": "How to read a node's latest revision. Required.",
    "read": "How to read the hash of a node's data up to a revision. Required.",
}
"""`digest`

Digests are read one node at a time. `compare_data=false` switches them off.
"""

DIGEST_REACHED: Final = {
    "ask": _ASK,
    "value": "An expression for the node's latest revision.",
    "size": "An expression for the number of bytes that a digest has to hash. Without it, `compare_data_max_size` cannot apply and digests are always read.",
}
"""`digest.reached`"""

DIGEST_READ: Final = {
    "ask": "A query for the hash of the data up to the revision `{{ until }}`. Required.",
    "value": "An expression for the hash.",
    "since": "An expression for the start of the retained history.",
}
"""`digest.read`"""

MEMBERSHIP: Final = {
    "also": "Named queries that are sent first. `remove` and `add` can use their responses.",
    "unavailable": "An expression for the reason why no member can be removed, such as the node's version. It can use the responses of `also`.",
    "remove": "The request that removes a member. Required.",
    "add": "The request that makes a running node a voter. raftfleet does not wipe the node before. Required.",
}
"""`membership`

This section needs `status.voters` or `status.members`, which confirms each change. The requests go
to the leader, and a refused request is sent again. They can use `member`, the name that the cluster
uses for the node, and `member_address`.
"""

SWITCHOVER: Final = {
    "name": "The command's name in plans and verdicts.",
    **_OPERATION,
    "needs_candidate": "`true` if the query has to name the new leader. Otherwise `candidate` and `candidate_address` are empty unless the drill sets `to`.",
    "may_lose": "`true` if a switchover is allowed to lose writes as `writes.may_lose` describes. By default it must lose none.",
}
"""`switchover`

The query goes to the leader, and a refused query is sent again. The nodes' status confirms the
leader change.
"""

MAINTENANCE: Final = {
    **_OPERATION,
    "confirm": "For a command that runs in the background: how to wait for its end.",
    "leader_only": "`true` if the command runs only on the leader. In a system without a leader, it then runs on one node.",
    "discards": "The data that the command deletes irreversibly. `--plan` warns about it, and `validate` runs it only with `--allow damage-data`.",
    "disk_space": "An expression for the bytes that the command writes to the data directory. The command is skipped on a node that does not have that space. It can use the responses of `also`.",
    "risk": "An expression for the reason why the command could harm the node, such as a large database. The command then runs only with `allow_risky_maintenance`.",
}
"""`maintenance.NAME`

A maintenance command must leave no file behind.
"""

CONFIRM: Final = {
    "ask": "A query that is repeated until `done` is true, or until `failed` returns a reason. Required.",
    "done": "An expression that is true once the command has completed. Required.",
    "failed": "An expression for the reason why the command failed.",
}
"""`maintenance.NAME.confirm`"""

LOGS: Final = {
    "files": "Paths or globs, which can end in alternatives such as `{log,csv}`. The default is `output`, the process's stdout and stderr.",
    "line": "A regular expression with the named groups `time` and `message`, and optionally `level` and `target`. Required.",
    "other_formats": "`true` if users can change the format. A line that does not match `line` is then parsed as JSON, logfmt, PostgreSQL's CSV, or any text with a timestamp and a level.",
    "time": "A strptime format. The default is ISO 8601 or Unix time.",
    "zone": "The time zone of timestamps without an offset: UTC by default, or `host` for the host's time zone.",
    "levels": 'A mapping from the product\'s log levels to those of raftfleet: `{"#": WARN}`.',
    "markers": "Substrings that mark lifecycle events.",
    "harmless": "Regular expressions for lines to ignore.",
    "problems": "Regular expressions for lines that fail a drill.",
}
"""`logs`"""

MARKERS: Final = {
    "shutdown_requested": "The node has begun a graceful shutdown.",
    "data_opened": "The node has opened its data, which can be a new copy. Without `recovering` and `joining`, it shows that the log level hides them.",
    "terminating": "The node has completed its shutdown. Together with `shutdown_requested`, this proves a graceful exit.",
    "forced": "The node's own watchdog has forced its exit.",
    "recovering": "A starting node has found its data.",
    "joining": "A starting node has not found its data.",
    "snapshot_receiving": "The node has begun to receive a snapshot.",
    "snapshot_received": "The node has received a snapshot.",
    "snapshot_taking": "The node has begun to take a snapshot.",
    "snapshot_taken": "The node has taken a snapshot.",
}
"""`logs.markers`

Each value is a substring of the log line that reports the event. Fault tasks need these markers to
wait for a shutdown or a snapshot with `while`.
"""

FAILOVER: Final = {
    "from": "The shortest expected time from the loss of the leader to a new leader. Required.",
    "to": "The longest expected time from the loss of the leader to a new leader. Required.",
    "silent": "The expected range if the leader becomes unresponsive instead of exiting.",
    "again": "The time that each additional election attempt adds.",
    "store": "The part of the range that allows for an election in the DCS. A longer DCS election extends the range.",
    "stall": "How long nodes are known to block status queries while a new leader is elected. Such a silence is noted, and does not make the drill inconclusive.",
    "hands_over": "`true` if a leader that stops gracefully transfers leadership first.",
    "shares_terms": "An expression that is true if terms also count the elections of other clusters.",
}
"""`failover`

Times are in seconds, as numbers or expressions.
"""

SILENT: Final = {
    "from": "The shortest expected failover after the leader has become unresponsive.",
    "to": "The longest expected failover after the leader has become unresponsive.",
}
"""`failover.silent`"""

STOP: Final = {
    "signal": "The signal that requests a graceful exit, if `raft_commands` has no `stop`.",
    "within": "The time limit for a graceful exit in seconds, as a number or an expression.",
    "status": "An exit status other than 0 that also counts as graceful.",
}
"""`stop`"""

STATE: Final = {
    "health": "The fact with the error from the node's own health check, or an empty string.",
    "objects": "The fact that lists the user's objects.",
    "replica_data": "The fact with the node's positions, counts and digests, for the [comparison of replicas](../concepts/replicas.md).",
}
"""`state`"""

LACKS: Final = {
    "writes": "Why the description has no `writes`.",
    "logs": "Why the description has no `logs`.",
    "timing": "Why the description has neither `failover` nor `stop`.",
    "membership": "Why the description has no `membership`.",
    "switchover": "Why the description has no `switchover`.",
    "maintenance": "Why the description has no `maintenance`.",
}
"""`lacks`"""
