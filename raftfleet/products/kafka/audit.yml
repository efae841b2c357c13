# The audit rules for Kafka. docs/reference/audit-rules.md documents the keys.
#
# Limits of the audit and of the cluster state:
# - Sensitive settings, and those from a config provider, are not compared with the running node. A node that is only a controller
#   reports its settings from Kafka 3.7 on.
# - Kerberos, SCRAM, OAuth and custom logins between the nodes are unchecked.
# - Deleted records are a loss only if `retention.ms` would have kept them until an hour after the end of the day (UTC). They are not
#   detected across midnight.
# - A topic that was recreated and filled beyond its former end offsets is not detected. Topic settings and share groups are not
#   compared.
# - Without `DescribeConfigs` on a topic, the quorum guard allows only one of its replicas to be unavailable.
restart_procedure: >-
  begin only if all nodes are running, and `kafka-topics.sh --describe --under-replicated-partitions` lists nothing. Restart one node at a
  time, the active controller last. After each node, wait until that list is empty again and
  `kafka-metadata-quorum.sh describe --replication` shows that the node has caught up, and do not continue otherwise. Clients have to
  retry while the node's partitions change their leader. A topic with no more replicas than `min.insync.replicas` refuses writes meanwhile
recommendations_with_restart: [min-insync-replicas]

facts:
  config_error: none    # Kafka has no configuration check
  peer_addresses:
    about: The configured controllers, and the inter-broker listeners of the other brokers.
    function: kafka.peer_addresses
  peer_tls: {function: kafka.peer_tls}
  identities: Identities.literal(properties, 'node.id')
  start_requirements:
    about: The log directories with their metadata and checkpoints, the listeners, the key stores and the JAAS file.
    secret: true
    function: kafka.start_requirements
    if_unknown: {cluster_id: '', logins: {}, options: {}}
  start_conflicts:
    applies: running and not deployed and supervisor != 'pod'
    function: kafka.start_conflicts
    if_unknown: {duplicates: []}
  jaas_file: options.get('Djava.security.auth.login.config', '').lstrip('=')
  jaas_text:
    secret: true
    applies: jaas_file and supervisor != 'pod'
    as_node: true
    command: head -c 65536 -- {{ jaas_file | quote }}
    value: answer if status == 0 else ''
  logins: {secret: true, function: kafka.start_logins}
  node_accounts: {secret: true, function: kafka.node_accounts}
  leader_logins: {secret: true, once: true, value: logins}
  duplicates:
    about: The partitions and directory IDs that occur in several log directories.
    applies: formatted_directories | unique | list | length > 1
    as_node: true
    command: {file: scripts/duplicates.sh, with: {directories: "formatted_directories | map('normpath') | list"}}
    value: answer.split()
  cluster_id: {adapter: cluster_id}
  stored_membership: {applies: running and not deployed and leader, adapter: membership}

  # No rule uses these two facts directly, so an audit stores only the affected topics.
  all_topics: {once: true, adapter: topics}
  node_config: {adapter: node_config, needs: "DescribeConfigs on the cluster for `kafka_user`"}

  # An empty list is unknown if ACLs can hide a topic that belongs in it.
  unreplicated_topics:
    about: The topics that have a partition with one replica.
    once: true
    function: kafka.unreplicated_topics
  topics_without_spare:
    about: The replicated topics that have no more replicas than `min.insync.replicas`.
    once: true
    function: kafka.topics_without_spare
  topics_in_one_zone:
    about: The topics that survive the loss of any broker, but not that of any zone.
    once: true
    function: kafka.topics_in_one_zone
  under_replicated_topics:
    about: The topics with a replica that is not in sync.
    once: true
    function: kafka.under_replicated_topics
  unclean_topics:
    about: The names of the replicated topics that allow unclean leader elections.
    once: true
    function: kafka.unclean_topics
  topics_with_one_acknowledgement:
    about: The names of the topics with three or more replicas that set `min.insync.replicas` to 1 themselves.
    once: true
    function: kafka.topics_with_one_acknowledgement

  # Kafka's protocol has no request for the release, so it is taken from the name of the server's jar.
  class_path: (options.cp | default(options.classpath) | default(options['class-path']) | default('')).split(':')
  jar_directories:
    about: The directories whose jars the class path includes with `*`.
    function: kafka.jar_directories
  listed_jars:
    applies: jar_directories
    in_container: true
    command: {file: scripts/list_jars.sh, with: {working_directory: folder, directories: jar_directories}}
    value: answer.split()
  version: {function: kafka.version}

  broker:
    about: Whether the node has the broker role.
    value: "'client' in ports"
  serves_clients: broker
  zone: node_config.effective.get('broker.rack') or none
  ignored_settings: {applies: not deployed, function: kafka.ignored_settings}
  shared_settings: Kafka.shared_settings(node_config.effective) if broker else none

  properties:
    about: The settings of the next start, from the properties file and from `--override`.
    secret: true
    function: kafka.properties
  # Kafka copies the node's ID between these two settings, and replaces the variables of config providers.
  incomparable_settings: "['node.id', 'broker.id'] + properties | dictsort | selectattr(1, 'search', '[$][{]') | map('first') | list"
  running_settings: dict(node_config.static | dictsort | rejectattr(0, 'in', incomparable_settings))
  next_settings: >-
    dict(properties | dictsort | selectattr(0, 'in', node_config.effective) | rejectattr(0, 'in', incomparable_settings))
  settings_source: files | list | first | default('the properties file')

  tls_listeners: {function: kafka.tls_listeners}
  tls_ports: {function: kafka.tls_ports}
  keystores:
    about: The settings that name the keystores and truststores of the TLS listeners.
    function: kafka.keystores
  formatted_directories:
    about: The directories that need the `meta.properties` of `kafka-storage.sh format`. Container images create it when they start.
    function: kafka.formatted_directories
  required_files: >-
    keystores | map('extract', properties) | list + formatted_directories | map('regex_replace', '/*$', '/meta.properties', count=1) | list
  certificate_files: {function: kafka.certificate_files}
  client_only_tls: {function: kafka.client_only_tls}

  health:
    about: An offline log directory, a fenced broker, or a controller without a leader.
    adapter: health
  objects:
    about: The topics, the broker's partitions, and the committed offsets of the consumer groups that it coordinates.
    applies: broker
    adapter: objects
  state_launchers: {function: kafka.launchers}
  state_log: {applies: broker, adapter: log}
  state_accounts:
    about: The SCRAM users, and the principals that have ACLs. Only drills and `observe` read them.
    applies: broker
    adapter: accounts
    needs: "Describe on the cluster for `kafka_user`"
  broker_address: {adapter: address}
  client_addresses:
    about: The broker's advertised listeners.
    applies: broker and running
    function: kafka.client_addresses
    if_unknown: {node_config: {effective: {}}}

  # --- the next stop ---------------------------------------------------------------------------------------------------
  stop_sequence: >-
    'a broker waits up to 5 minutes for the active controller to move its partitions, so start any stopped controller. It then
    flushes its logs'

rules:
  topic-not-replicated:
    about: A topic has a partition with only one replica. Internal topics such as `__consumer_offsets` are included.
    kind: data
    for_each: unreplicated_topics
    critical: true
    evidence: the topic {{ item.name }} has one replica
    consequence: while one broker is down, its partitions cannot be read or written, and the loss of its disk loses their messages
    fix: >-
      with all brokers running, keep the existing replica of each partition and add two with
      `kafka-reassign-partitions.sh --execute --throttle RATE`. The added brokers need disk space for a full copy, and RATE has to exceed
      the topic's write rate. Repeat the command with `--verify` until the reassignment is complete, which also removes the throttle

  topic-needs-all-replicas:
    about: A topic has no more replicas than `min.insync.replicas`. Internal topics are included.
    kind: data
    for_each: topics_without_spare
    critical: true
    evidence: the topic {{ item.name }} has {{ item.replicas }} replicas and min.insync.replicas={{ item.min_in_sync }}
    consequence: while one broker is down, even for a restart, its partitions refuse writes with acks=all (NOT_ENOUGH_REPLICAS)
    causes:
      minimum:
        when: item.replicas > 2
        fix: lower the topic's `min.insync.replicas` to {{ item.replicas - 1 }} with `kafka-configs.sh`
    fix: >-
      keep the two replicas of the topic, and add a third with `kafka-reassign-partitions.sh --execute --throttle RATE`. The added brokers
      need disk space for a full copy, and RATE has to exceed the topic's write rate. Repeat the command with `--verify` until the
      reassignment is complete, which also removes the throttle

  topic-in-one-zone:
    about: The loss of one zone would leave a partition with fewer replicas than `min.insync.replicas`. Zones come from `raft_zone` or `broker.rack`.
    kind: placement
    applies: not on_one_host and (topics_in_one_zone or nodes | selectattr('declared_zone') | list or nodes | selectattr('zone') | list)
    for_each: topics_in_one_zone
    critical: true
    evidence: >-
      losing zone {{ item.vital_zones | join(' or ') }} would leave a partition of {{ item.name }}
      {{ 'without a replica' if item.min_in_sync in [none, 1] else 'with fewer than ' ~ item.min_in_sync ~ ' replicas' }}
    consequence: those partitions refuse writes with acks=all until the zone returns
    fix: >-
      run brokers in three zones, each with `broker.rack`. Kafka considers racks only when it creates a partition, so move one replica of
      each partition at a time with `kafka-reassign-partitions.sh --execute --throttle RATE`. The added brokers need disk space for a full
      copy, and RATE has to exceed the topic's write rate. Repeat the command with `--verify` until the reassignment is complete, which
      also removes the throttle

  under-replicated-partitions:
    about: A partition has replicas that are not in sync. That is critical if it cannot lose another one.
    kind: data
    for_each: under_replicated_topics
    critical: items | map(attribute='spare_in_sync') | min < 1
    evidence: >-
      {{ item.name }} is under-replicated in {{ item.under_replicated }} of its partitions
      {{- ', with fewer in-sync replicas than min.insync.replicas' if item.spare_in_sync < 0 else '' }}
    consequence: a partition refuses writes with acks=all when fewer than min.insync.replicas of its replicas are in sync
    fix: >-
      list them with `kafka-topics.sh --describe --under-replicated-partitions`. Start or repair the brokers that are behind, and wait
      until the list is empty. Keep the in-sync replicas running meanwhile
    refuses: [node-loss]
    transient: true

  unclean-leader-election:
    about: A topic allows a replica that is not in sync to become leader.
    kind: data
    for_each: unclean_topics
    evidence: the topic {{ item }} has unclean.leader.election.enable=true
    consequence: if the last in-sync replica fails, a replica that is behind takes over, and acknowledged messages are lost
    fix: >-
      run `kafka-configs.sh --alter --topic TOPIC --add-config unclean.leader.election.enable=false`, and remove the setting from the
      brokers' defaults. A partition that loses all in-sync replicas then stays unavailable until one of them returns

  topic-acknowledged-by-one-replica:
    about: A topic with three or more replicas overrides `min.insync.replicas` with 1.
    kind: data
    for_each: topics_with_one_acknowledgement
    evidence: the topic {{ item }} has min.insync.replicas=1
    consequence: a leader whose followers are out of sync acknowledges messages alone, and they are lost if its host then loses power
    fix: >-
      when all replicas of the topic are in sync, run `kafka-configs.sh --alter --topic TOPIC --add-config min.insync.replicas=2`. A
      partition with only one in-sync replica then refuses writes with acks=all

  fragile-topic-defaults:
    about: New topics, including the internal ones that Kafka creates on first use, would not survive the loss of one broker.
    kind: data
    applies: broker
    for_each: Kafka.replication_defaults()
    item: item[0]
    when: shared_settings[item[0]] | int <= shared_settings[item[1]] | int
    evidence: "{{ item[0] }} is {{ shared_settings[item[0]] }}, and {{ item[1] }} is {{ shared_settings[item[1]] }}"
    consequence: a topic that is created with these defaults refuses writes while one broker is down
    fix: >-
      only with at least {{ Kafka.safe_replication_factor(items, shared_settings) }} brokers, set
      {{ Kafka.safe_replication_settings(items, shared_settings) }}, and restart the brokers. With fewer brokers, creating a topic would
      fail. Existing topics keep their replicas. Do not raise `min.insync.replicas` along with this, because it also applies to them
    fix_restarts: true

  broker-without-rack:
    about: Only some of the brokers have a `broker.rack`.
    kind: placement
    applies: broker and not on_one_host
    when: not zone and nodes | selectattr('broker') | selectattr('zone') | list
    evidence: broker.rack is not set, but other brokers have one
    consequence: Kafka cannot spread the replicas of new partitions over the racks reliably
    fix: >-
      set `broker.rack` on these brokers, and restart them. Existing replicas stay where they are
    fix_restarts: true

  controlled-shutdown-disabled:
    about: A broker does not hand over the leadership of its partitions before it stops.
    kind: setting
    applies: broker and cluster_size > 1
    when: shared_settings['controlled.shutdown.enable'] == 'false'
    evidence: controlled.shutdown.enable is false
    consequence: each planned restart makes the broker's partitions unavailable for as long as a crash does
    fix: >-
      set `controlled.shutdown.enable=true`, and restart the broker. That restart still interrupts its partitions as a crash does
    fix_restarts: true

  pending-changes:
    extends: true
    fix: >-
      make the configuration match the running node, which needs no restart. Restart only if the change is intended, and affects neither
      the identity of the node nor the location of its data. A shorter retention or another `log.cleanup.policy` deletes messages of
      existing topics, so first set the current value on each topic. A higher `min.insync.replicas` has to stay below the replication
      factor of every topic
    fix_restarts: true

  settings-differ:
    extends: true
    fix: >-
      give all brokers the same value, and restart those that change. Choose the longest retention and the highest size limit, and create
      the ACLs before you enable an authorizer. A shorter retention or another `log.cleanup.policy` deletes messages of existing topics,
      so first set the current value on each topic. A higher `min.insync.replicas` has to stay below the replication factor of every topic
    fix_restarts: true

  start-conflicts-with-state:
    extends: true
    out_of_scope:
      when: supervisor == 'pod'
      reason: the audit runs no command inside a pod
    fix: >-
      keep the node running, and restore the settings and passwords with which it started. If a partition is in two directories, find
      the copy in use with `kafka-log-dirs.sh --describe`, and move only the other copy out of `log.dirs`

  absent-voter:
    extends: true
    out_of_scope:
      when: not nodes | selectattr('deployed') | list and not nodes | selectattr('stored_membership') | list
      reason: no audited node is the active controller

  quorum-on-one-host:
    extends: true
    causes:
      observers:
        when: voters | length < 3 and non_voters and Kafka.controllers_among(non_voters, nodes | items2dict('node', 'ports'))
        fix: the other controllers only observe the quorum. Add them as voters, as the fix of learner-not-promoted describes

  learner-not-promoted:
    extends: true
    applies: &observers Kafka.controllers_among(non_voters, nodes | items2dict('node', 'ports')) if non_voters else []
    for_each: *observers
    evidence: "{{ item }} has the role `controller`, but it is only an observer of the metadata quorum"
    fix: >-
      check with `kafka-metadata-quorum.sh describe --replication` that the observer has caught up. On its own host, run
      `kafka-metadata-quorum.sh --command-config FILE --bootstrap-server HOST:PORT add-controller`. FILE needs the node's own properties,
      and any settings that a client needs. Add one controller at a time, and do not stop at two voters, which tolerate no failure. In a
      static quorum, the node is missing from `controller.quorum.voters` instead

  cluster-split:
    extends: true
    fix: >-
      {{ Replicas.split_precautions() }} stop it, rename its log directories, and configure the controllers of the chosen part. Format it
      with that part's cluster ID and without `--standalone`, and start it. In a dynamic quorum, format a controller with
      `--no-initial-controllers`. It is then an observer until you add it with `kafka-metadata-quorum.sh add-controller`

  accounts-differ:
    extends: true
    fix: >-
      find out which password the user's clients use, because the majority of the brokers can have the outdated one. Set `user_NAME` to that
      password in the JAAS configuration of every broker, or remove it from all of them. Then restart the edited brokers
    fix_restarts: true
