# The audit rules for every product. docs/reference/audit-rules.md documents the keys.
#
# Limits of the audit and of the cluster state:
# - On a port that opens only on demand, a TCP reset shows that the path is open. Resets from a firewall are recognised only as root,
#   and only in the target host's nftables and iptables.
# - Peer certificates are not compared with relative paths, without a CA file, with a separate client certificate, or if only some nodes
#   use TLS. The rules about peers are then unchecked, but `--strict` does not fail for that.
# - Entering a unit's mounts needs root and a shell. In a unit with its own root directory, shared libraries are not examined, and start
#   scripts, a JVM and changes since the start are unchecked.
# - An expired certificate that only clients use refuses no drill if none is connected, or if the node has served it since its start.
# - `pending-changes` does not compare the log levels of some products. `cloned-host` ignores a machine ID from a container's
#   image.
# - `accounts-differ` is unchecked if salted hashes differ or a variable hides a password, but `--strict` does not fail for that.
# - The progress of a stop needs root, or sudo for the node's user. With `hidepid`, its diagnosis needs root or the Unix group in
#   `gid=`.
restart_procedure: >-
  begin only if all nodes are healthy and the cluster can lose one of them. Restart one node at a time, the leader last. After each
  node, wait until it has rejoined and caught up, and do not continue if it has not. Its clients have to reconnect, and restarting the
  leader causes a failover

# The first facts are defaults, which the file of a product replaces. A product without the subject of a placeholder
# defines that fact as none or as an empty list.
facts:
  zone:
    about: The node's rack or zone in the product's own settings. `raft_zone` takes precedence.
    value: none
  required_files:
    about: The files that the next start has to read, besides the configuration files.
    placeholder_for: the files that a start needs
    value: "[]"
  peer_addresses:
    about: >-
      The addresses that an election, a rejoin or a resynchronization uses, each with `host`, `port` and `purpose`. `advertised` marks
      the node's own address, which its peers test, and `service` that of another service. `on_demand` marks a port that is not always
      open. `needed` is the direction without which the node cannot rejoin: `outbound`, `inbound` or `either`. `dropped` marks a
      connection that the peer closes in order to connect back. `bind` is the source address from which the node connects.
    placeholder_for: the peers
    value: "[]"
  client_addresses:
    about: >-
      The addresses that the node gives to clients, each with `host`, `port`, and the responsible setting as `purpose`. `advertised` marks
      the node's own address. `optional` marks addresses of which a client needs only one for each node.
    value: none
  peer_tls:
    about: >-
      The PEM files `certificate` and `ca` with which the next start secures the addresses of one `purpose`. `mutual` means that the
      certificate is also verified as a client's, and `checks_name` that a client compares it with the host in the address.
      `has_client_certificate` means that the node connects with another certificate, which is not compared. `ignores_common_name`
      means that a client requires a subjectAltName, and `checks_client_address` that a server compares it with the client's address.
    placeholder_for: the peers
    value: none
  stored_membership:
    about: The `group` that has a stored membership, its number of `voters`, and the names of those that are `absent`. One node is enough to report it.
    placeholder_for: the peers
    value: none
  start_requirements:
    about: >-
      The files and other resources that the next start obtains, each with `kind`, `value`, `source` and `certain` (whether the start
      fails without it). The kinds include `readable` (a file), `output` (a file to write or create), `writable` (a pattern of existing
      files) and `memory` (bytes).
    placeholder_for: the files that a start needs
    value: "[]"
  start_conflicts:
    about: A sentence for each value that the next start would read or compute, and that conflicts with the stored state.
    placeholder_for: the product's settings
    value: none
  start_changes:
    about: >-
      The differences between the running state and the definitions or plugins that a start loads. Each has `name`, `text`, `effect`,
      `fix`, and the `event` that would harm clients: `restart`, `failover`, or an empty string if the difference is harmless.
    value: none
  start_passwords:
    about: The passwords that the next start sets, except those that leave an account's `password` as it is. A drill reads them before its first fault.
    secret: true
    value: none
  node_accounts:
    about: The node's own accounts, or its copy of the replicated accounts. An audit compares them between the nodes.
    secret: true
    value: none
  locked_out_clients:
    about: >-
      The leader's current clients that this node's access rules or accounts would refuse, each with `name`, `text`, `cause` and
      `certain` (whether a remote client is refused whatever its settings). It is none without clients, and on a node that cannot be elected.
    value: none
  stop_obstacles:
    about: >-
      The conditions that a graceful stop would wait for, each with `name`, `text`, `fix`, `effect` (`blocks` or `delays`),
      `step_down` (whether a leader that steps down also waits) and `outage` (whether no other node can become leader meanwhile).
    value: none
  stop_duration:
    about: >-
      The longest predictable `step` of a graceful stop, and its `seconds`. If the duration is known only as a range, `seconds` is
      the lower bound and `at_most` the upper bound. A drill reads it before each graceful stop.
    value: none
  stop_waits:
    about: >-
      What a stopping node is waiting for, each with `text`, `fix`, `step_down` and `routine` (whether a normal stop has that wait too).
      A drill reads it while a stop or switchover is unfinished.
    value: none
  stop_progress:
    about: >-
      The work of a stopping node, each with `activity` (a noun) and `done` (bytes). With `counter`, `done` includes work from before the
      stop. A drill reads it every 2 s, and waits for the exit while `done` grows. The default is the main process's writes to disk after
      it has closed its ports.
    value: Stop.flush_progress(stopping_node, ports, stopping_node.io or process_io)
  stop_sequence:
    about: A sentence about the usual waits of a stop. A drill prints it if it cannot identify the cause of a delay.
    value: &read_the_log "'the end of its log shows the current step'"
  switchover_sequence:
    about: The same for a switchover.
    value: *read_the_log
  runtime_paths:
    about: The absolute paths that the node uses only after its start or in another role, each mapped to `write` or `execute`.
    value: "{}"
  own_cluster:
    about: A text that identifies the running cluster for which the node accepts writes, or none. Two different texts show a split cluster.
    applies: running
    value: node if leader else none
  seeds_in_configuration:
    about: >-
      The addresses through which the node is configured to join its cluster. Discovery treats nodes with a common entry as one cluster.
    value: Peers.seeds(peer_addresses)
  identities:
    about: The settings of the next start whose values have to be unique in the cluster, by name.
    value: none
  certificate_files:
    about: The PEM files with the node's certificates and those of its CAs.
    placeholder_for: the certificates
    value: "[]"
  tls_ports:
    about: The ports on which the running node serves TLS, in the form that `certificates` takes.
    placeholder_for: the certificates
    value: "[]"
  client_only_tls:
    about: >-
      The entries of `certificate_files` that a node does not need in order to rejoin, and the numbers of the ports on which only clients
      use TLS. Any other certificate counts as one of the peers.
    value: "[]"
  running_settings:
    about: The settings of the running process, by name, for comparison with `next_settings`.
    placeholder_for: the product's settings
    value: none
  next_settings:
    about: The same settings as the next start would read them.
    value: none
  settings_source:
    about: Where `next_settings` come from, such as the path of a file.
    value: "'the configuration'"
  ignored_settings:
    about: The settings for failover or durability that are in a file, but that no restart would apply. Each has `name`, `text` and `fix`.
    value: none
  config_error:
    about: The error from the product's own configuration check, or an empty string. It is none if there is no such check.
    placeholder_for: the product's settings
    value: none
  shared_settings:
    about: The settings that all nodes should have in common, by name.
    placeholder_for: the product's settings
    value: none
  serves_clients:
    about: Whether the node serves applications. `keeps_quorum` is false if a finding affects all such nodes.
    value: "true"
  promotable:
    about: Whether the node is a replica that a failover can make the leader.
    value: not leader and not state.cannot_lead
  stores_data:
    about: Whether the node's data directories hold data that has to survive a stop.
    value: "true"
  health:
    about: The error from the product's own health check of the node, or an empty string. It is none if there is no such check.
    value: none
  objects:
    about: The user's objects on the node, or with `once` those of the whole cluster. It is none on a node that stores no data.
    value: none
  state_accounts:
    about: The accounts on the node, or with `once` those of the whole cluster. Only drills and `observe` read them.
    value: none
  state_schema:
    about: >-
      The list `sequences`, and `tables`, which maps each database to the definitions of its tables by name. `incomplete` explains why
      databases are missing. If `server`, which identifies the process, has changed, a sequence is allowed to go back by `logged_ahead`
      values. `ids` has the identifiers that a rename keeps, by kind and name. `rename_resets` is true if a rename resets estimated counts.
      `deleted` counts the items that clients have deleted from
      each object in its `epoch`. Only drills and `observe` read this fact, on one node.
    value: none
  state_lists:
    about: The lengths of the user's lists, such as job queues, and the activity of their consumers. Only `observe` reads it, on one node.
    value: none
  state_log:
    about: The data that shares a replicated log with the test writes. It is none on a node without objects. Without this fact, no deletion is attributed to a client.
    value: none
  state_launchers:
    about: >-
      The names of the vendor's start and stop `scripts`. Such a script counts as the user's if it matches `clients`, an extended regular
      expression for the commands that can delete data.
    value: "{'scripts': [], 'clients': ''}"
  state_unit:
    secret: true
    applies: supervisor == 'systemd'
    command: {file: start_files.sh, with: {unit: service}}
    value: Hooks.unit_commands(answer, is_provided=deployed or answer is search('(?m)^packaged$')) if status == 0 else undef('cannot read the unit')
  state_unit_files:
    applies: state_unit
    command: {file: start_files.sh, with: {words: "Hooks.candidates(state_unit | map('last') | list)", clients: state_launchers.clients}}
  state_image_files:
    applies: not deployed and container_command
    in_container: true
    command:
      file: start_files.sh
      with: {words: "Hooks.candidates([container_command | join(' ')])", clients: state_launchers.clients, in_image: "'yes'"}
  state_entrypoint:
    applies: state_image_files is not none
    value: Hooks.wrappers("the container's command", container_command | join(' '), state_image_files, state_launchers.scripts)
  state_hooks:
    about: The user's hooks and wrapper scripts that start or stop the node. A drill reads them after an apparent loss.
    value: Hooks.in_unit(state_unit or [], state_unit_files, state_launchers.scripts) + (state_entrypoint or [])
  state_eviction:
    about: The node's eviction counters. It is none unless the node is configured to evict keys that have no TTL.
    value: none
  state_omissions:
    about: The subjects that the verdict lists as not compared, each mapped to the reason.
    value: none
  replica_data:
    about: The position, counts and digest of each scope that the node replicates. It is none if the product cannot report them cheaply.
    value: none

  needed_files: {paths: required_files}
  data_paths: {paths: data_directories}
  persistent_disks: disks | rejectattr('type', 'in', ['tmpfs', 'ramfs', 'devtmpfs']) | rejectattr('place', 'eq', 'container') | list
  data_mounts: {function: general.data_mounts}
  # Other missing files can be optional defaults of the product.
  missing_configuration: missing_files | select('in', (next_arguments + next_environment.values() | list) | join(' ')) | list
  temporary_files: (required_files + files | list) | select('match', '/(tmp|dev/shm)/') | unique | list
  certificates: {certificates: certificate_files + tls_ports}
  stop_policy:
    about: The signal and the timeout with which systemd stops the node.
    applies: supervisor == 'systemd' and running and not deployed
    command: {file: scripts/stop_policy.sh, with: {service: service}}
    value: Stop.policy(answer) if status == 0 else undef('cannot read the unit or its process')
  unit_stop_problems: {applies: stop_policy, function: stop.unit_problems, if_unknown: {stop_duration: null}}
  init_problems:
    about: Why PID 1 of the node's container would not pass the stop signal on.
    applies: supervisor in ['container', 'pod']
    command: {file: scripts/init_process.sh}
    value: Stop.init_problems(answer) if status == 0 else undef('the process is not running or is hidden')
  container_stop_problems: {applies: "supervisor in ['container', 'pod'] and running", value: init_problems}
  stopping_node:
    about: The processes and TCP connections of a node. A drill reads them while a stop or switchover is unfinished.
    secret: true
    command: {file: scripts/stopping_node.sh, with: {supervisor: supervisor}}
    value: Stop.stopping_node(answer) if status == 0 else undef('the main process has exited or is hidden')
  process_io:
    about: The I/O counters of the main process of a node that is stopping, if the login user cannot read them.
    applies: not stopping_node.io
    command: cat "/proc/$node_pid/io"
    as_node: true
  process_waits: {function: stop.process_waits, if_unknown: {init_problems: null}}

rules:
  quorum-on-one-host:
    about: The loss of one host would cost the cluster its quorum.
    kind: placement
    for_each: single_points
    when: item.kind == 'host'
    nodes: items | map(attribute='nodes') | flatten
    critical: true
    evidence: &quorum_evidence >-
      {% if on_one_host %}all nodes share one host, and {% endif %}losing {{ 'the host of ' ~ item.nodes | join(', ') if item.kind == 'host' and item.nodes | length > 1 else item.kind ~ ' ' ~ item.name }}
      would cost the cluster its quorum:
      {{ item.remaining }} of {{ voters | length }} voters would remain, {{ quorum }} needed
    consequence: &quorum_consequence >-
      the cluster accepts no writes until those nodes return
      {%- if dependents %}, and {{ dependents | join(', ') }} cannot fail over{% endif %}
    causes:
      non-voters:
        when: non_voters and voters | length < 3
        fix: >-
          the cluster has other members, which do not vote: {{ non_voters | join(', ') }}. Promote them as the fix of
          learner-not-promoted describes, until at least three hosts have a voter
    fix: >-
      run at least three voters, each on its own host. Change the membership one node at a time, and remove a node only after its
      replacement has caught up. A new node copies the data, which adds load

  quorum-in-one-zone:
    about: The loss of one zone would cost the cluster its quorum. Zones come from `raft_zone`, or from the product's own settings.
    kind: placement
    applies: not on_one_host and (nodes | selectattr('declared_zone') | list or nodes | selectattr('zone') | list)
    out_of_scope:
      when: General.is_partly_set(nodes | selectattr('node', 'in', voters), 'declared_zone', 'zone')
      reason: some voters have no zone
    for_each: single_points
    when: item.kind == 'zone'
    nodes: items | map(attribute='nodes') | flatten
    critical: true
    evidence: *quorum_evidence
    consequence: *quorum_consequence
    fix: >-
      spread the voters over at least three zones, so that no zone holds half of them. Move one node at a time, and remove it only
      after its replacement has caught up. Latency between the zones can slow down writes

  cluster-split:
    about: Nodes that are configured as one cluster run as several, each with its own leader or history.
    kind: placement
    applies: cluster_size > 1
    when: nodes | map(attribute='own_cluster') | select | unique | list | length > 1
    critical: true
    evidence: >-
      the nodes run as {{ separate_clusters | length }} separate clusters, led by {{ separate_clusters | join(' and ') }}. {{
      Identities.describe_shared(nodes, 'identities') }}
    consequence: the parts do not replicate each other's writes, and no part takes over if another fails
    fix: >-
      {{ Replicas.split_precautions() }} stop it, rename its data directory, and add it to the chosen part as a new member
    refuses: [node-loss, failover]
    transient: true

  replicas-differ:
    about: Nodes at the same position persistently report different counts or digests, so at least one replica has wrong data.
    kind: data
    for_each: diverged_replicas
    nodes: items | map(attribute='nodes') | flatten
    critical: true
    evidence: "{{ item.text }}"
    consequence: clients can read wrong data, and after a failover the wrong copy can overwrite the correct copies
    fix: >-
      {{ Replicas.precautions(items, keeps_quorum) }} {% if Replicas.can_replace(items, keeps_quorum) %}
      for {{ items | map(attribute='name') | join(', ') }}, make another node the leader. Remove the replica with the product's own tools,
      and add it again without its data. Then repeat the audit{% endif %}
    refuses: [node-loss, failover]
    fix_restarts: Replicas.can_replace(items, keeps_quorum)
    follows_from: [cluster-split]

  node-down:
    about: A node is not running, so the cluster has less redundancy than it was given.
    kind: placement
    when: not running
    critical: voters | difference(voters_out) | length <= quorum or loses_quorum
    evidence: the node's process is not running
    consequence: >-
      {{ voters | difference(affected) | length }} of {{ voters | length }} voters are running, and {{ quorum }} are needed
    fix: >-
      find the cause in the node's log, correct it, and start the node with its existing data. If it cannot return, replace it, and keep
      its disks until the replacement has caught up
    refuses:
      node-loss: voters | difference(affected) | length <= quorum
    out_now: true

  member-not-in-inventory:
    about: The cluster reports a member that is missing from the inventory.
    kind: drift
    applies: unlisted_members
    when: unlisted_members.names
    evidence: "{{ unlisted_members.problem }}"
    consequence: its host and configuration are not audited, and drills cannot observe it
    fix: if the member is in use, {{ unlisted_members.advice }}
    follows_from: [cluster-split]

  learner-not-promoted:
    about: A running member is not a voter, usually because it was never promoted. Products call it a learner, a non-voter or an observer.
    kind: placement
    applies: non_voters
    for_each: non_voters
    nodes: items
    evidence: "{{ item }} is running, but it is not a voter"
    consequence: it cannot become leader and does not count towards the quorum, so the cluster tolerates fewer failures than its size suggests
    fix: >-
      if the member is meant to vote, wait until it has caught up, and promote it with the product's own tools. Promote one member at a
      time. If it was removed from the cluster, stop it, and never start it with its old data
    follows_from: [cluster-split]

  absent-voter:
    about: The stored membership has a voter that is neither connected nor in the inventory. It still counts towards the quorum.
    kind: placement
    applies: stored_membership
    when: stored_membership.absent and stored_membership.voters > voters | intersect(nodes | map(attribute='node')) | length
    critical: stored_membership.needs_majority | default(true) and General.spare_voters(stored_membership) < (voters_at_risk | length or 1)
    evidence: >-
      {{ stored_membership.group }} has {{ stored_membership.voters }} voters and a quorum of {{ stored_membership.voters // 2 + 1 }},
      but these are absent: {{ stored_membership.absent | join(', ') }}
    consequence: it loses its majority if {{ General.spare_voters(stored_membership) + 1 }} of the remaining voters should fail
    fix: >-
      start the absent voter. If it will never return, make sure that it cannot start and that all its data has current replicas on
      other nodes. Then remove it from the membership while all other nodes are running
    refuses:
      node-loss: stored_membership.needs_majority | default(true) and General.spare_voters(stored_membership) < 1
    follows_from: [cluster-split]

  client-address-unreachable:
    about: The cluster advertises an address to its clients at which nothing listens, or to which neither a client nor another node can connect.
    kind: role
    for_each: unreachable_client_addresses
    nodes: items | map(attribute='nodes') | flatten
    evidence: "{{ item.name }} is advertised to clients ({{ item.setting }}), but {{ item.problem }}"
    consequence: a client that is sent to this address, for example after a failover, cannot connect although the cluster is healthy
    causes:
      loopback:
        when: item.problem is search('loopback')
        fix: set {{ item.setting }} to an address that clients can reach, on the node that the address stands for, and restart that node
      no-listener:
        when: item.problem is match('nothing listens')
        fix: make {{ item.setting }} and the listener agree on the node that {{ item.name }} stands for, and restart that node
      name:
        when: item.problem is search('resolve')
        fix: >-
          test the name from a host of the application. If it resolves there, name that host as `via` in `raft_endpoints`. Otherwise add
          it to DNS, or correct {{ item.setting }} and restart that node
    fix: >-
      test the address from a host of the application. If it works there, name that host as `via` in `raft_endpoints`. Otherwise correct
      the firewall or the route. If the address itself is wrong, correct the setting on the node that it stands for, and restart that node
    fix_restarts: true

  client-locked-out:
    about: >-
      A client that is connected to the leader could not log in to a node that can become leader. The audit evaluates the node's access
      rules and accounts, and tries no login. That is critical unless the client is local, or the outcome depends on its settings.
      Where clients can use any node, it is critical only if all other nodes would refuse the client.
    kind: role
    for_each: locked_out_clients
    critical: &refuses_a_client items | selectattr('certain') | list
    evidence: "{{ item.text }}"
    consequence: if this node becomes leader, the client cannot connect until someone intervenes, although the cluster is healthy
    fix: give the client the same access on every node. If it is not supposed to have access, stop the client
    refuses:
      failover: *refuses_a_client
    triggered_by: promotion
    triggered_action: check that the application can connect, and correct the access rules of the new leader

  proxy-misses-node:
    about: >-
      A proxy has no usable server for a node that can become leader. That is critical if the proxy selects the leader and all its addresses
      were recognized, because it would have no usable server after a failover to that node.
    kind: role
    for_each: nodes_behind_no_proxy
    nodes: items | map(attribute='nodes') | flatten
    critical: &loses_its_servers items | selectattr('certain') | list
    evidence: "{{ item.text }}"
    consequence: the proxy's clients cannot use such a node, so they can stay disconnected after a failover although the cluster is healthy
    causes:
      pgbouncer:
        when: item.proxy == 'PgBouncer'
        fix: >-
          PgBouncer on {{ item.host }} cannot follow a failover by itself. Point its database {{ item.backend }} at a load balancer or a
          virtual address that does, and reload it. If a script rewrites its configuration after a failover, test that with
          `raft_endpoints`, and accept this finding
      unloaded:
        when: item.get('causes') == ['unloaded']
        fix: reload HAProxy on {{ item.host }}
      unreachable:
        when: item.get('causes') == ['unreachable']
        fix: correct the port of the health check in the backend {{ item.backend }} on {{ item.host }}, or the firewall that blocks it
      stray:
        when: item.get('causes') == ['stray']
        fix: start the pooler on that port, or correct the server's address in {{ item.backend }} on {{ item.host }} and reload {{ item.proxy }}
      haproxy:
        when: item.proxy == 'HAProxy'
        fix: >-
          give the backend {{ item.backend }} on {{ item.host }} an enabled `server` for {{ item.nodes | join(', ') }}, with the node's own
          address and a health check that passes only where writes are accepted. Then reload HAProxy
    fix: add a `real_server` for each missing node, with a check that passes only where writes are accepted, and reload keepalived
    refuses:
      failover: *loses_its_servers
    follows_from: [cluster-split]

  proxy-check-misses-failover:
    about: >-
      A proxy distributes connections to several nodes without a health check, or with a check that replicas or nodes without a quorum
      pass although they reject writes. Pools of replicas are exempt.
    kind: role
    for_each: weak_proxy_checks
    nodes: items | map(attribute='nodes') | flatten
    evidence: "{{ item.text }}"
    consequence: the proxy sends clients to a node that cannot serve their writes, such as the former leader or a partitioned node
    causes:
      leader:
        when: item.proxy == 'HAProxy' and item.leader_check
        fix: >-
          if the clients of the backend {{ item.backend }} on {{ item.host }} only read, accept this finding. Otherwise,
          {{ item.leader_check }}. Then reload HAProxy
      quorum:
        when: item.proxy == 'HAProxy' and item.quorum_check
        fix: in the backend {{ item.backend }} on {{ item.host }}, {{ item.quorum_check }}. Then reload HAProxy
      haproxy:
        when: item.proxy == 'HAProxy'
        fix: add `check` to every server of the backend {{ item.backend }} on {{ item.host }}, and reload HAProxy
      pgbouncer:
        when: item.proxy == 'PgBouncer'
        fix: >-
          if the clients of the database {{ item.backend }} on {{ item.host }} only read, accept this finding. Otherwise, point it at a load
          balancer or a virtual address that follows the leader, and reload PgBouncer
    fix: give every `real_server` a check that passes only where writes are accepted, and reload keepalived

  proxy-keeps-sessions:
    about: HAProxy keeps the open sessions to a server that it has marked down, for more than 10 s.
    kind: role
    for_each: kept_proxy_sessions
    nodes: items | map(attribute='nodes') | flatten
    evidence: "{{ item.text }}"
    consequence: >-
      if a node's host goes silent, new connections move to another node, but open sessions hang. A client without its own timeout or
      heartbeat gets neither a response nor an error
    causes:
      haproxy:
        when: item.proxy == 'HAProxy'
        fix: >-
          add `on-marked-down shutdown-sessions` to every server of the backend {{ item.backend }} on {{ item.host }}, and reload HAProxy.
          A failed health check then also ends running transactions, so keep `fall` at 2 or more
    fix: make the proxy close the sessions to a server that fails its health check

  proxy-down:
    about: A proxy or keepalived that leads to the cluster is stopped or has failed, or is missing on a host that can take its virtual address.
    kind: role
    for_each: stopped_proxies
    nodes: items | map(attribute='nodes') | flatten
    critical: items | selectattr('certain') | list
    evidence: "{{ item.text }}"
    consequence: when the leader or the virtual address has to move to that host, applications cannot connect although the cluster is healthy
    causes:
      unit:
        when: item.unit
        fix: on {{ item.host }}, find the cause with `journalctl -u {{ item.unit }}`, and run `systemctl enable --now {{ item.unit }}`
      missing:
        when: not item.unit
        fix: run {{ item.proxy }} on {{ item.host }} with the same listeners as on the other hosts
    fix: start the proxy
    refuses:
      failover: &blocks_failover items | selectattr('blocks_failover') | list

  proxy-not-started-at-boot:
    about: The unit of a running proxy or keepalived does not start at boot. That is only a warning for a static or transient unit.
    kind: return
    for_each: proxies_not_started_at_boot
    nodes: items | map(attribute='nodes') | flatten
    critical: items | selectattr('certain') | list
    evidence: "{{ item.text }}"
    consequence: after a reboot, applications cannot connect through that host until someone starts the proxy
    causes:
      disabled:
        when: item.certain
        fix: run `systemctl enable {{ item.unit }}` on {{ item.host }}
    fix: run the proxy in an installed unit with `WantedBy=multi-user.target`, and enable that unit

  proxy-without-standby:
    about: No other examined host has the same proxy or the same virtual address. Proxies that serve only their own host are exempt.
    kind: placement
    applies: not on_one_host
    for_each: proxies_without_standby
    nodes: items | map(attribute='nodes') | flatten
    evidence: "{{ item.text }}"
    consequence: if that process or its host fails, its clients cannot connect although the cluster is healthy
    fix: >-
      run a second instance on another host, and give the clients a virtual address or the addresses of both. If a standby exists,
      add its host to `raft_proxy_hosts`

  proxy-logins-differ:
    about: >-
      Instances of PgBouncer that serve the same clients have different users, passwords or databases. That is critical if a login that
      works now would be refused. Neither passwords nor hashes are recorded.
    kind: drift
    for_each: differing_poolers
    nodes: items | map(attribute='nodes') | flatten
    critical: items | selectattr('certain') | list
    evidence: "{{ item.text }}"
    consequence: after a failover, clients arrive at the other pooler and cannot log in, although the cluster is healthy
    fix: give every PgBouncer the current `auth_file` (usually userlist.txt) and the same logins under `[databases]`, and reload it
    refuses:
      failover: *blocks_failover

  peer-unreachable:
    about: >-
      A node cannot resolve or connect to an address that an election, a rejoin or a resynchronization would use. That is critical if no
      quorum can connect, or could follow a newly elected leader.
    kind: restart
    applies: broken_links is not none
    for_each: broken_links
    nodes: items | map(attribute='culprit')
    critical: Links.cost_quorum(items, voters, quorum, voters_out + voters_at_risk)
    evidence: "from {{ item.source }} to {{ item.name }} ({{ item.purpose }}): {{ item.problem }}"
    consequence: >-
      {% if Links.unable_to_lead(items, voters, quorum) %}if a node fails and
      {{ Links.unable_to_lead(items, voters, quorum) | join(' or ') }} wins the election,
      no quorum can connect to it, and the cluster stays without a leader{% else %}open connections keep working,
      but these cannot be opened again. {{ General.describe_margin(items, voters, quorum, voters_out + voters_at_risk) }}{% endif %}
    fix: >-
      {{ Links.fix(items) }}
    fix_restarts: Links.fix_restarts(items)
    refuses:
      node-loss: General.vital_links(items)
      failover: General.vital_links(items)

  peers-refused:
    about: >-
      A setting of a node, such as a protected mode, refuses connections from all other hosts, and so from its peers. That is
      critical if at most one node accepts them.
    kind: role
    applies: peer_refusals
    for_each: peer_refusals
    nodes: items | map(attribute='name') | unique
    critical: affected | length >= cluster_size - 1
    evidence: "{{ item.name }} replies to other hosts: {{ item.reply }}"
    consequence: the peers cannot connect to these nodes, so they cannot make one of them the leader or follow it
    fix: "{{ items | map(attribute='fix') | unique | join('. Also, ') }}"
    refuses:
      failover: affected | length >= cluster_size - 1

  cannot-rejoin:
    about: New connections fail between a node and all its peers, or a service that its start needs. Only open connections keep it in the cluster.
    kind: restart
    applies: stranded_nodes is not none
    for_each: stranded_nodes
    nodes: items | map(attribute='name')
    critical: loses_quorum
    evidence: "{{ item.text }}"
    consequence: >-
      the node does not rejoin after a crash, a restart or a reboot. {{ voters | difference(affected) | length }} of
      {{ voters | length }} voters could rejoin, and {{ quorum }} are needed
    fix: >-
      {{ Links.fix(items | map(attribute='links') | flatten) }}
    fix_restarts: Links.fix_restarts(items | map(attribute='links') | flatten)
    refuses: [restart, partition]
    out_after_restart: true

  not-started-at-boot:
    about: A node does not start when its host boots. That is critical if rebooting each host in turn would end the quorum.
    kind: return
    applies: not deployed
    when: not starts_at_boot
    critical: loses_quorum
    evidence: "{{ boot_unit or service }} does not start at boot (it {{ 'is' if boot_unit else 'has' }} {{ boot_state }})"
    consequence: after a reboot, the node stays down until someone starts it
    fix: >-
      {% if boot_state == 'no unit or container' %}install and enable a unit that runs the node in the foreground, with its present user, directory,
      environment and limits, and with `WantedBy=multi-user.target`. Stop the process before you start the unit. If the inventory has
      `raft_commands`, replace it with `raft_service`
      {% elif not boot_unit %}give the container the restart policy `always` with the engine's `update --restart`, which does not stop it.
      Podman 4 does not have that option, so set the policy there when you next create the container
      {% elif '.' not in boot_unit %}enable the init script {{ boot_unit }} with `update-rc.d`, `chkconfig` or `rc-update`
      {% elif boot_state == 'disabled' %}run `systemctl enable {{ boot_unit }}`
      {% else %}install {{ boot_unit }} unmasked and with `WantedBy=multi-user.target`, and run `systemctl enable {{ boot_unit }}`{% endif %}
    fix_restarts: boot_state == 'no unit or container'
    out_after_restart: true

  not-restarted-after-crash:
    about: The supervisor does not restart a node that has crashed.
    kind: return
    applies: not deployed
    when: not restarts
    evidence: "{{ service }} has {{ restart_policy }}"
    consequence: after a crash, the node stays down until someone starts it
    fix: >-
      {% if restart_policy is match('Restart=') %}set `Restart=on-failure` in a drop-in of {{ service }}, and run `systemctl daemon-reload`, which does not stop the node
      {% elif restart_policy == 'no unit or container' %}run the node in the foreground of a unit that has `Restart=on-failure`, with its present user, directory, environment and limits. Stop the process before you start the unit
      {% elif restart_policy == 'no supervisor' %}replace the init script with a unit that runs the node in the foreground and has `Restart=on-failure`. Stop the node with the script before you install the unit
      {% elif restart_policy is search('ExitStatus=') %}remove that value from `{{ restart_policy.split('=')[0] }}=`
      {% elif restart_policy is match('--restart') %}give the container the restart policy `always` with the engine's `update --restart`, which does not stop it. With Podman 4, set it when you next create the container
      {% else %}change the restart policy of {{ service }} to always restart{% endif %}
    fix_restarts: supervisor != 'systemd' and restart_policy is not match('--restart')

  data-lost-at-stop:
    about: A stop of the node destroys a data directory, for example in a private /tmp, a runtime directory or a container that is removed.
    kind: return
    applies: not deployed and running and stores_data
    for_each: volatile_data
    item: item.path
    critical: true
    evidence: "{{ item.path }} is in {{ item.cause }}"
    consequence: a crash, a stop or a restart deletes the node's data. Data without a replica on a running node is then lost for good
    fix: >-
      first take a backup while the nodes run, and verify it by a restore elsewhere. An ordinary stop deletes the data, so do this
      instead on each node in turn.
      {% if supervisor == 'pod' %}Run `systemctl stop kubelet`, because a running kubelet deletes the data as soon as the manifest
      changes. Its pods keep running, but Kubernetes begins to evict them after about five minutes. {% endif %}
      {% if supervisor == 'container' %}Prepare the command for a new container with a persistent directory, but do not run it yet.
      {% else %}Configure a persistent directory for the node's next start. {% endif %}
      Pause all processes of the node with `kill -STOP`, copy `/proc/PID/root/PATH` to that directory with `cp -a`, and compare the two
      with `diff -r`.
      {% if supervisor == 'container' %}End the container with the engine's `kill`, because the restart policy would start it without its
      data after a direct signal. Then replace it with the new container
      {% else %}End the processes with `kill -KILL`, and start the {{ 'kubelet' if supervisor == 'pod' else 'node' }}{% endif %}
    fix_restarts: true
    refuses: [restart]
    out_after_restart: true

  data-lost-at-reboot:
    about: A data directory is in memory or under /tmp. That is critical if rebooting each host in turn would end the quorum.
    kind: return
    applies: not deployed
    for_each: disks
    item: item.path
    when: item.type in ['tmpfs', 'ramfs', 'devtmpfs'] or item.place == 'tmp'
    critical: loses_quorum
    evidence: "{{ item.path }} is {{ 'under /tmp, which the system cleans' if item.place == 'tmp' else 'in memory (' ~ item.type ~ ')' }}"
    consequence: after a reboot, the node has lost its data
    fix: >-
      move the data during a restart: while the node is stopped, copy the directory to a persistent disk with `cp -a`,
      compare the two with `diff -r`, and configure the new path. Keep the original until the node has rejoined
    fix_restarts: true
    out_after_restart: true
    refuses: [reboot]

  file-lost-at-reboot:
    about: A configuration file, or another file that the next start needs, is under /tmp or /dev/shm. That is critical if it affects every voter.
    kind: return
    applies: not deployed and supervisor in ['systemd', 'commands']
    for_each: temporary_files
    critical: not voters | difference(affected)
    evidence: "{{ item }} is in a directory that the system cleans"
    consequence: after a reboot, the node cannot start unless something creates the file again
    fix: copy the file to a persistent directory with `cp -a`, and configure the new path for the next start. Keep the original, which the running node can still read
    refuses: [reboot]

  data-not-mounted-at-boot:
    about: A data directory is on a file system that the next boot does not mount. That is critical if rebooting each host in turn would end the quorum.
    kind: return
    applies: not deployed
    for_each: data_mounts
    item: item.mount
    when: item.mounted_at_boot == 'no'
    critical: loses_quorum
    evidence: "{{ item.mount }} has no enabled mount unit, and its entry in /etc/fstab is missing, has `noauto` or names a source that does not exist"
    consequence: after a reboot, the node fails to start or starts without its data
    fix: >-
      add or correct the entry in /etc/fstab, and check it with `findmnt --verify`, because a wrong entry stops the boot. Then set
      `RequiresMountsFor=` in the node's unit. Do not unmount or mount anything under the running node
    out_after_restart: true
    refuses: [reboot]

  data-mount-not-awaited:
    about: A data directory is mounted with `nofail`, and the node's unit does not wait for the mount.
    kind: return
    applies: not deployed and supervisor in ['systemd', 'commands']
    out_of_scope:
      when: not deployed and supervisor == 'commands' and disks | selectattr('mounted_at_boot', 'eq', 'unknown') | list
      reason: the host does not run systemd
    for_each: disks | unique(attribute='mount')
    item: item.mount
    when: item.mounted_at_boot == 'unordered'
    evidence: "{{ service }} is not ordered after the mount of {{ item.mount }}"
    consequence: if the disk is slow or missing at boot, the node starts without its data
    fix: set `RequiresMountsFor={{ items[0].mount }}` in a drop-in of {{ service }}

  data-in-container:
    about: A data directory is in the container's writable layer, not in a volume.
    kind: return
    applies: disks | selectattr('place', 'eq', 'container') | list or supervisor == 'container'
    for_each: disks | selectattr('place', 'eq', 'container')
    item: item.path
    evidence: "{{ item.path }} is not in a volume"
    consequence: the node loses its data when its container is created again, for example by an upgrade
    fix: >-
      move the data during a restart: while the container is stopped, copy the directory to a volume with its owner and modes, and
      create a container that mounts it. Keep the old container until the node has rejoined with its data. Then remove it, because its
      restart policy can start it at the next boot
    fix_restarts: true

  stop-would-hang:
    about: A graceful stop would wait without a time limit, or the node would reject it.
    kind: stop
    applies: stop_obstacles is not none
    for_each: stop_obstacles | selectattr('effect', 'eq', 'blocks')
    critical: leader and items | selectattr('outage') | list
    evidence: "{{ item.text }}"
    consequence: >-
      {% if leader and items | selectattr('outage') | list %}a switchover or a restart of this node hangs, and no node accepts
      writes meanwhile{% else %}a restart of this node hangs until the cause is removed or the node is killed{% endif %}
    fix: &remove_obstacles "{{ items | map(attribute='fix') | unique | join('. Also, ') }}"
    refuses:
      stop: true
      step-down: leader and items | selectattr('step_down') | list

  stop-would-be-slow:
    about: A graceful stop would wait for a timeout or for lengthy work.
    kind: stop
    applies: stop_obstacles is not none
    for_each: stop_obstacles | selectattr('effect', 'eq', 'delays')
    evidence: "{{ item.text }}"
    consequence: the node serves no clients while it waits, and its supervisor can kill it before the shutdown is complete
    fix: *remove_obstacles

  stop-not-graceful:
    about: The supervisor's stop signal starts no shutdown, or the node's unit kills it before its shutdown can finish.
    kind: stop
    for_each: unit_stop_problems if container_stop_problems is none else container_stop_problems
    evidence: "{{ item.text }}"
    consequence: a planned restart does not complete the node's shutdown, so it can have the effects of a crash
    fix: *remove_obstacles

  unit-cannot-start:
    about: The node's unit or a unit that it requires is masked or deleted, its binary is missing or not executable, or its environment file or working directory does not exist.
    kind: restart
    applies: not deployed and supervisor in ['systemd', 'commands']
    for_each: start_errors
    critical: loses_quorum
    evidence: "{{ item }}"
    consequence: the node cannot start again after a crash, a restart or a reboot
    causes:
      masked:
        when: item is search('masked$')
        fix: unless it was masked on purpose, run `systemctl unmask {{ item.split()[0] | quote }}`, which does not stop the node
      not-executable:
        when: item is search('not executable$')
        fix: make the file executable for the node's user, and check that its file system is not mounted with `noexec`
    fix: restore the file or correct the unit, and run `systemctl daemon-reload`
    refuses: [restart]
    out_after_restart: true

  start-would-fail:
    about: The next start cannot obtain a binary, library, account, file, address or credential that it needs.
    kind: restart
    applies: start_problems is not none
    for_each: start_problems | selectattr('effect', 'eq', 'fails')
    critical: loses_quorum
    evidence: "{{ item.text }}"
    consequence: the node cannot start again after a crash, a restart or a reboot
    causes: &requirement_causes
      key-usage:
        when: item.text is search('extended key usage')
        fix: >-
          keep the node running, and replace {{ item.name }} with a certificate that has the extended key usages serverAuth and
          clientAuth. Public CAs no longer issue clientAuth, so this can need a private CA. All nodes have to trust a new CA first
      changed-name:
        when: item.text is search('but the running node listens on')
        fix: >-
          keep the node running. On its host, make the name resolve to the address on which the node listens, usually by correcting its
          line in /etc/hosts. If cloud-init or configuration management writes that file, correct it there too
      unresolved-name:
        when: item.text is search('does not resolve$')
        fix: keep the node running. Make the name resolve to an address of its host through DNS or /etc/hosts, or correct the setting that has the name
      foreign-address:
        when: item.text is match('the host does not have the address')
        fix: keep the node running. Give its host that address again, or set the setting to an address that the host has
      port-in-use:
        when: item.text is match('another process listens')
        fix: keep the node running. Find the process on {{ item.name }} with `ss -ltnp`, and move either that process or the setting to a free port
      privileged-port:
        when: item.text is search('needs CAP_NET_BIND_SERVICE')
        fix: keep the node running. Set `AmbientCapabilities=CAP_NET_BIND_SERVICE` in a drop-in of its unit, and run `systemctl daemon-reload`
      disk-space:
        when: item.text is match('the file system of ')
        fix: keep the node running. Free space on that file system or enlarge it. Do not delete the product's own files in a data directory
      locale:
        when: item.text is match('the locale ')
        fix: keep the node running. Install or generate the locale {{ item.name }} on its host, and check it with `locale -a`
      library:
        when: item.text is match('the library ')
        fix: keep the node running. Install the package that has the missing library, and check the binary with `ldd`
      unit-restriction:
        when: item.text is search('(hidden by|with) \S+ of the unit|of the unit prevents')
        fix: keep the node running. Relax that setting of its unit in a drop-in, as far as the node needs, and run `systemctl daemon-reload`
    fix: &meet_requirement >-
      keep the node running. Restore the resource or its permissions, or correct the setting that names it, and repeat the audit.
      Do not delete or edit the product's own files in a data directory. If they are missing or damaged, verify that the other nodes have
      all data, and then replace one node at a time
    refuses: [restart]
    out_after_restart: true

  start-at-risk:
    about: >-
      A requirement of the next start is not met, but a start script could provide it, or the product could start without it.
      That is critical if it affects every voter, or if a quorum would listen only on a loopback address.
    kind: restart
    applies: start_problems is not none
    for_each: start_problems | selectattr('effect', 'eq', 'risk')
    critical: not voters | difference(affected) or (not keeps_quorum and items | selectattr('text', 'search', 'resolves to 127[.]') | list)
    evidence: "{{ item.text }}"
    consequence: after a crash, a restart or a reboot, the node can fail to start, to rejoin or to load a part of its data
    causes: *requirement_causes
    fix: *meet_requirement
    refuses: [restart]

  start-at-risk-after-reboot:
    about: >-
      The next start needs a path or a host name that a reboot removes, or the next boot starts a competing unit, closes a port or misses
      a device. That is critical if it affects every voter, unless the audit cannot tell whether the path is needed or provided.
    kind: return
    applies: start_problems is not none
    out_of_scope:
      when: not deployed and supervisor in ['container', 'pod']
      reason: the audit does not check the next boot of a container's host
    for_each: start_problems | selectattr('effect', 'eq', 'reboot')
    critical: not voters | difference(affected) and items | rejectattr('doubt', 'defined') | list
    evidence: "{{ item.text }}"
    consequence: after a reboot, the node does not return unless something else restores that state
    causes:
      firewall:
        when: item.name is match('port ')
        fix: add a rule for {{ item.name }} and the cluster's hosts to the saved firewall rules
      host-name:
        when: item.name == 'host name'
        fix: write the current host name to /etc/hostname
      device:
        when: item.text is match('/etc/fstab')
        fix: correct the entry for {{ item.name }} in /etc/fstab, and check it with `findmnt --verify`
      competing-unit:
        when: item.name is not match('/')
        fix: disable {{ item.name }}, unless it is meant to run
      directory:
        when: item.text is search('tmpfiles')
        fix: add {{ item.name }} to /etc/tmpfiles.d with its current owner and mode
      drop-in:
        when: item.name is match('/run/systemd/')
        fix: copy {{ item.name }} to the same place under /etc/systemd
    fix: copy the file to a persistent directory with `cp -a`, and configure the new path for the next start
    refuses: [reboot]

  start-conflicts-with-state:
    about: The next start would read or compute a value that conflicts with the stored state or with the other nodes.
    kind: restart
    applies: start_conflicts is not none
    for_each: start_conflicts
    critical: loses_quorum
    evidence: "{{ item }}"
    consequence: after a crash, a restart or a reboot, the node can fail to rejoin or to load a part of its data
    fix: keep the node running, and set the value that the running node uses explicitly in its configuration
    refuses: [restart]
    out_after_restart: true

  start-changes-state:
    about: >-
      The definitions or plugins that a start loads differ from those in use. That is critical if loading them would replace a password,
      a permission or a policy, or would make a service unusable.
    kind: restart
    applies: start_changes is not none
    for_each: start_changes
    critical: items | selectattr('event') | list
    evidence: "{{ item.text }}"
    consequence: "{{ (items | selectattr('event') | list or items) | map(attribute='effect') | unique | join('. Also, ') }}"
    fix: "{{ (items | map(attribute='fix') | unique | list)[:5] | join('. Also, ') }}"
    refuses:
      restart: items | selectattr('event', 'eq', 'restart') | list
      failover: items | selectattr('event', 'eq', 'failover') | list

  duplicate-identity:
    about: >-
      The next starts of several nodes would use the same name, ID or address, as after cloning a machine or copying its configuration.
      That is critical if there is no quorum without the copies.
    kind: restart
    applies: nodes | selectattr('identities') | list | length > 1
    for_each: Identities.shared_by_nodes(nodes, 'identities')
    nodes: items | map(attribute='nodes') | flatten
    critical: voters | length - Identities.copies(items, voters) < quorum
    evidence: "{{ item.nodes | join(' and ') }} have the same {{ item.name }} ({{ item.value }}), as if one were cloned from another"
    consequence: after a crash, a restart or a reboot, the copy can fail to rejoin, or displace the original node
    fix: >-
      keep the nodes running. In the configuration of the copy, restore the value with which that node joined the cluster. If its data
      directory was copied too, verify that the other nodes have all data, and replace it with a new node that starts without data
    refuses: [restart]
    follows_from: [cluster-split]

  cloned-host:
    about: Different hosts have the same /etc/machine-id, so they were cloned from one machine or image.
    kind: drift
    applies: nodes | selectattr('machine_id') | list | length > 1
    for_each: Identities.shared_by_hosts(nodes, 'machine_id', 'machine')
    item: item | join(' and ')
    nodes: items | flatten
    evidence: "the hosts of {{ item | join(' and ') }} have the same /etc/machine-id, so they are clones of one machine"
    consequence: systemd derives DHCP client IDs and the MAC addresses of bonds and bridges from that ID, so the hosts can get the same address
    fix: >-
      first make each host's address independent of the ID, because a new ID can change its DHCP lease and MAC address. Then, on one clone
      at a time, empty /etc/machine-id, remove /var/lib/dbus/machine-id, and let the next planned reboot create a new ID

  unit-changed:
    about: The files of the node's unit have changed since systemd loaded them.
    kind: restart
    applies: not deployed and supervisor in ['systemd', 'commands']
    when: needs_reload
    evidence: "systemd has not loaded the current files of {{ service }}"
    consequence: the change takes effect at the next reload or reboot, and the audit has checked the earlier version
    fix: review the unit with `systemctl cat`, run `systemctl daemon-reload`, which does not stop the node, and repeat the audit

  binary-replaced:
    about: The node's binary was replaced or deleted after the node started.
    kind: restart
    triggered_by: restart
    triggered_action: check in the release notes that the versions that now run can work together, before another node restarts
    applies: not deployed and running
    when: replaced_binary
    evidence: "{{ replaced_binary }} is no longer the file that the node runs"
    consequence: the next crash or restart runs another binary, possibly in the middle of an incident
    fix: >-
      check in the release notes that the installed version supports a rolling upgrade from the running version, and restore the earlier
      binary if it does not. Otherwise take a backup, because an upgrade can be irreversible, and restart the nodes
    fix_restarts: true

  missing-configuration:
    about: A configuration file that the node's command line or environment names does not exist.
    kind: restart
    applies: not deployed
    for_each: missing_configuration
    critical: loses_quorum
    evidence: "{{ item }} does not exist"
    consequence: the node cannot start again after a crash, a restart or a reboot
    fix: restore the file, or correct the command line or the environment
    refuses: [restart]
    out_after_restart: true

  data-not-writable:
    about: The node's user cannot write to a data directory.
    kind: restart
    applies: not deployed
    for_each: data_paths
    item: item.path
    when: item.exists and not item.writable
    critical: loses_quorum
    evidence: "{{ item.path }} is not writable for {{ user }}"
    consequence: the node cannot start again after a crash, a restart or a reboot
    fix: correct the owner and the mode of the directory. If its file system is read-only, rule out disk errors in the kernel's log before you remount it
    refuses: [restart]
    out_after_restart: true

  missing-file:
    about: A file that the next start needs is missing, or the node's user cannot read it.
    kind: restart
    for_each: needed_files
    item: item.path
    when: not item.readable
    critical: loses_quorum
    evidence: "{{ item.path }} {{ 'is not readable for ' ~ user if item.exists else 'does not exist' }}"
    consequence: the node cannot start again after a crash, a restart or a reboot
    causes:
      permissions:
        when: item.exists
        fix: >-
          give {{ user }} permission to read {{ item.path }} and to enter its directories. Do not make a private key readable for other
          users
    fix: restore the file and its permissions, or correct the configuration that names it
    refuses: [restart]
    out_after_restart: true

  invalid-configuration:
    about: The product's own check rejects the configuration that the next start would read.
    kind: restart
    applies: config_error is not none
    when: config_error
    critical: loses_quorum
    evidence: "{{ config_error }}"
    consequence: the node cannot start again after a crash, a restart or a reboot
    fix: correct the configuration while the node keeps running, and repeat the audit
    refuses: [restart]
    out_after_restart: true

  pending-changes:
    about: The configuration differs from the settings of the running process.
    kind: restart
    triggered_by: restart
    triggered_action: check that the change is intended before another node restarts. If it is not, undo it on every node
    applies: running_settings is not none
    for_each: running_settings | list | union(next_settings | list) | sort
    when: running_settings.get(item) != next_settings.get(item)
    evidence: >-
      {{ item }} is {{ next_settings.get(item, 'not set') }} in {{ settings_source }},
      but {{ running_settings.get(item, 'not set') }} in the running process
    consequence: the next crash or restart changes the node's behaviour, possibly in the middle of an incident
    fix: >-
      make the configuration match the running process, which needs no restart. Apply the change with a restart only if it is intended,
      and affects neither the node's identity and addresses nor the location and format of its data
    fix_restarts: true

  setting-not-in-effect:
    about: A file has a setting for failover or durability that the product ignores or overrides, also after a restart.
    kind: setting
    applies: ignored_settings is not none
    for_each: ignored_settings
    evidence: "{{ item.text }}"
    consequence: the cluster does not behave in a failure as its configuration suggests
    fix: "{{ items | map(attribute='fix') | unique | join('. Also, ') }}"

  certificate-expiry:
    about: >-
      A certificate that is served or on disk expires within 30 days. That is critical within 14 days. An expired certificate refuses
      drills if the peers use it, or if connected clients could not connect again.
    kind: expiry
    applies: certificates
    for_each: certificates
    item: item.source
    when: item.expires - now < 30 * 86400
    critical: items | map(attribute='expires') | min - now < 14 * 86400
    evidence: "the certificate {{ item.subject }} ({{ item.source }}) {{ 'expired' if item.expires < now else 'expires' }} on {{ item.date }}"
    consequence: >-
      {% if items | rejectattr('only_clients', 'defined') | list %}from then on, new connections of clients and peers fail, and a restarted
      node cannot rejoin{% else %}from then on, clients that verify the certificate cannot open new connections. The peers do not use
      it{% endif %}
    causes:
      not-reloaded:
        when: Tls.is_renewed(item, certificates, now)
        fix: >-
          the certificate on disk has been renewed, but the node still serves the old one. Reload one node at a time, and restart only if
          the product cannot reload certificates
    fix: >-
      renew the certificate with the same names. If its CA changes, first make all nodes and clients trust both CAs. Then reload one
      node at a time, and restart only if the product cannot reload certificates. Remove an old CA only after nothing uses its certificates
    fix_restarts: true
    refuses:
      restart: &expired items | selectattr('expires', 'lt', now) | rejectattr('survives_restart', 'defined') | list
      partition: *expired

  settings-differ:
    about: A setting that all nodes should share differs between them.
    kind: drift
    applies: nodes | selectattr('shared_settings') | list | length > 1
    for_each: drift
    evidence: "{{ item.name }} is {{ General.describe_values(item['values']) }}"
    consequence: the cluster behaves differently after a failover
    fix: >-
      give all nodes the same value. Choose the value that the application relies on, and do not reduce durability, or a limit below its
      current use. Restart only for a setting that cannot be changed at run time
    fix_restarts: true

  accounts-differ:
    about: >-
      An account is missing on a node, or has another password there. That is critical unless only local clients can use the account, or
      the product replicates it.
    kind: drift
    for_each: differing_accounts
    nodes: items | map(attribute='nodes') | flatten
    critical: &locks_clients_out items | rejectattr('local') | rejectattr('replicated') | list
    evidence: "{{ item.text }}"
    consequence: a client that moves to another node, for example after a failure, cannot log in there
    causes:
      replicated:
        when: item.replicated
        fix: >-
          the cluster replicates its accounts, so check why the node is behind, and repair its replication. If the node is current, set
          the account's password again through the leader
    fix: >-
      give the account the password that its clients use, on every node. Find out which password that is first, because the majority of
      the nodes can have the outdated one. If no client needs the account, delete it on every node
    refuses:
      node-loss: *locks_clients_out
    follows_from: [cluster-split]

  versions-differ:
    about: The nodes run different versions.
    kind: drift
    applies: nodes | length > 1
    when: nodes | map(attribute='version') | unique | length > 1
    evidence: "{{ General.describe_by_node(nodes, 'version') }}"
    consequence: a failover changes the version that serves clients, and products support mixed versions only during an upgrade
    fix: take a backup, and upgrade the older nodes as the release notes describe. Do not downgrade a node, because its data can have the newer format
    fix_restarts: true

  clocks-differ:
    about: The clocks of two hosts differ by more than one second.
    kind: drift
    applies: nodes | length > 1
    when: nodes and General.clock_skew(nodes, 'clock_offset').seconds > 1
    evidence: "{{ 'the clock of %(ahead)s is at least %(seconds).1f s ahead of %(behind)s' % General.clock_skew(nodes, 'clock_offset') }}"
    consequence: after a failover, leases and keys expire at the wrong time, and timestamps can go backwards
    fix: synchronize the clocks with NTP, one host at a time. Let it slew the clock, because a step can expire leases and keys at once

  open-files:
    about: The node uses more than 80% of its limit of open files.
    kind: headroom
    applies: running
    when: open_files.limit and open_files.used > 0.8 * open_files.limit
    evidence: "{{ open_files.used }} of {{ open_files.limit }} file descriptors are in use"
    consequence: the node cannot accept the clients of a failed node, or open new data files
    fix: raise the limit of the running process with `prlimit --pid PID --nofile=LIMIT`, and that of the next start with `LimitNOFILE=` or its equivalent

  disk-inodes:
    about: Less than 10% of the inodes of a data directory's file system are free.
    kind: headroom
    for_each: disks | unique(attribute='mount')
    item: item.mount
    when: item.free_inodes < item.inodes / 10
    evidence: "{{ item.mount }} has {{ item.free_inodes }} of {{ item.inodes }} inodes free"
    consequence: without a free inode, the node cannot create log segments or snapshots
    fix: enlarge the file system, or move unrelated files to another. Never delete files in the data directory by hand

  disk-space:
    about: Less than 10% of the file system of a data directory is free.
    kind: headroom
    for_each: disks | unique(attribute='mount')
    item: item.mount
    when: item.free < item.size / 10
    evidence: "{{ item.mount }} has {{ item.free | human_readable }} free of {{ item.size | human_readable }}"
    consequence: a node with a full disk stops or refuses writes, and a snapshot or a resynchronization needs additional space
    fix: enlarge the file system, or move unrelated files to another. Never delete files in the data directory by hand, including its write-ahead logs

  known-defects:
    about: The running version has known defects that affect availability or data.
    kind: defect
    applies: known_defects is not none
    for_each: known_defects
    item: item.reference
    evidence: "{{ item.reference }} affects {{ item.version }}: {{ item.symptom }} ({{ item.remedy }})"
    consequence: "{{ items | map(attribute='triggered_by', default='a fault or an upgrade') | unique | join(' or ') }} can trigger these defects"
    causes:
      no-fix:
        when: item.remedy is match('no fixed release')
        fix: no release is known to fix {{ item.reference }}. Keep current backups, and follow that report
        fix_restarts: false
      workaround:
        when: item.remedy is not match('it is fixed in|upgrade')
        fix: no release is known to fix {{ item.reference }}, so {{ item.remedy }}
    fix: >-
      take a backup, and upgrade to the newest patch release of the running minor version. If a fix needs a later version, continue from
      there as its release notes describe
    fix_restarts: true
