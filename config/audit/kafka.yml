# The audit rules for Kafka. docs/reference/audit-rules.md documents the keys.
restart_procedure: >-
  begin only if all nodes are running, and `kafka-topics.sh --describe --under-replicated-partitions` lists nothing. Restart one node at a
  time, the active controller last. After each node, wait until that list is empty again and
  `kafka-metadata-quorum.sh describe --replication` shows that the node has caught up, and do not continue otherwise. Clients have to
  retry while the node's partitions change their leader. A topic with no more replicas than `min.insync.replicas` refuses writes meanwhile
recommendations_with_restart: [min-insync-replicas]

facts:
  # No rule uses these two facts directly, so an audit stores only the affected topics.
  all_topics: {once: true, adapter: topics}
  node_config: {adapter: node_config, needs: &cluster_acl "DescribeConfigs on the cluster for `kafka_user`"}

  # An empty list is unknown if ACLs can hide a topic that belongs in it.
  unreplicated_topics:
    about: The topics that have a partition with one replica.
    once: true
    value: >-
      all_topics.topics | selectattr('replicas', 'eq', 1) | list
      or ([] if all_topics.complete else undef('ACLs can hide topics or their settings'))
    needs: &topic_acl DescribeConfigs and Describe on all topics for `kafka_user`
  topics_without_spare:
    about: The replicated topics that have no more replicas than `min.insync.replicas`.
    once: true
    value: >-
      all_topics.topics | selectattr('replicas', 'gt', 1) | selectattr('spare', 'lt', 1) | list
      or ([] if all_topics.complete else undef('ACLs can hide topics or their settings'))
    needs: *topic_acl
  topics_in_one_zone:
    about: The topics that survive the loss of any broker, but not that of any zone.
    once: true
    value: >-
      all_topics.topics | selectattr('spare', 'gt', 0) | selectattr('vital_zones') | list
      or ([] if all_topics.complete else undef('ACLs can hide topics or their settings'))
    needs: *topic_acl
  under_replicated_topics:
    about: The topics with a replica that is not in sync.
    once: true
    value: >-
      all_topics.topics | selectattr('under_replicated') | list
      or ([] if all_topics.complete else undef('ACLs can hide topics or their settings'))
    needs: *topic_acl
  unclean_topics:
    about: The names of the replicated topics that allow unclean leader elections.
    once: true
    value: >-
      all_topics.topics | selectattr('replicas', 'gt', 1) | selectattr('unclean') | map(attribute='name') | list
      or ([] if all_topics.complete else undef('ACLs can hide topics or their settings'))
    needs: *topic_acl
  topics_with_one_acknowledgement:
    about: The names of the topics with three or more replicas that set `min.insync.replicas` to 1 themselves.
    once: true
    value: >-
      all_topics.topics | selectattr('replicas', 'gt', 2) | selectattr('overrides_min_in_sync')
      | selectattr('min_in_sync', 'eq', 1) | map(attribute='name') | list
      or ([] if all_topics.complete else undef('ACLs can hide topics or their settings'))
    needs: *topic_acl

  # Kafka's protocol has no request for the release, so it is taken from the name of the server's jar.
  class_path: (options.cp | default(options.classpath) | default(options['class-path']) | default('')).split(':')
  jar_directories:
    about: The directories whose jars the class path includes with `*`. The paths of a container are not those of its host.
    value: >-
      [] if supervisor in ['container', 'pod'] or class_path | select('search', 'kafka_2[.]') | list
      else class_path | select('search', '[*]$') | map('dirname') | list
  listed_jars:
    applies: jar_directories
    command: "cd {{ folder | quote }}; ls -- {{ jar_directories | map('quote') | join(' ') }} | grep '^kafka_2'"
    value: answer.split()
  version: >-
    (class_path + (listed_jars or [])) | join(' ') | regex_findall('kafka_2[.]\d+-(\d+[.]\d+[.]\d+)[.]jar') | first
    | default(none) or undef('the class path has no jar that names the release of Apache Kafka')

  broker:
    about: Whether the node has the broker role.
    value: "'client' in ports"
  serves_clients: broker
  zone: node_config.effective.get('broker.rack') or none
  shared_settings: >-
    dict(node_config.effective | dictsort | selectattr(0, 'in', [
      'auto.create.topics.enable', 'auto.leader.rebalance.enable', 'authorizer.class.name', 'controlled.shutdown.enable',
      'default.replication.factor', 'log.cleanup.policy', 'log.retention.bytes', 'log.retention.hours', 'log.retention.minutes',
      'log.retention.ms', 'message.max.bytes', 'min.insync.replicas', 'num.partitions', 'offsets.retention.minutes',
      'offsets.topic.replication.factor', 'replica.lag.time.max.ms', 'transaction.state.log.min.isr',
      'transaction.state.log.replication.factor', 'unclean.leader.election.enable'])) if broker else none

  properties:
    about: The settings of the next start, from the properties file and from `--override`.
    secret: true
    value: >-
      dict(text | regex_replace('(?m)^[ \t]*[#!].*', '') | regex_replace('\x5c\r?\n[ \t]*', '') | regex_replace('\x5c(?=[:=])', '')
        | regex_findall('(?m)^[ \t]*([^\s=:]+)[ \t]*[=: \t][ \t]*(.*?)[ \t\r]*$')
      + next_arguments | join(' ') | regex_findall('--override[ =]([^\s=]+)=(\S*)'))
  # Kafka copies the node's ID between these two settings, and replaces the variables of config providers.
  incomparable_settings: "['node.id', 'broker.id'] + properties | dictsort | selectattr(1, 'search', '[$][{]') | map('first') | list"
  running_settings: dict(node_config.static | dictsort | rejectattr(0, 'in', incomparable_settings))
  next_settings: >-
    dict(properties | dictsort | selectattr(0, 'in', node_config.effective) | rejectattr(0, 'in', incomparable_settings))
  settings_source: files | list | first | default('the properties file')

  tls_listeners: >-
    ['SSL', 'SASL_SSL'] + properties.get('listener.security.protocol.map', '') | upper | regex_findall('([\w-]+)\s*:\s*(?:SASL_)?SSL')
  tls_ports: >-
    properties.get('listeners', '') | upper | regex_findall('([\w-]+)://[^,\s]*:(\d+)')
    | selectattr(0, 'in', tls_listeners) | map('last') | map('int') | list
  keystores:
    about: The settings that name the keystores and truststores of the TLS listeners.
    value: >-
      properties | select('match', '(listener[.]name[.][^.]+[.])?ssl[.](key|trust)store[.]location$')
      | reject('in', incomparable_settings) | list if tls_ports else []
  formatted_directories:
    about: The directories that need the `meta.properties` of `kafka-storage.sh format`. Container images create it when they start.
    value: >-
      [] if supervisor in ['container', 'pod'] else
      ([properties.get('log.dirs') or properties.get('log.dir')] * ('broker' in properties.get('process.roles', '')
        or 'metadata.log.dir' not in properties) + [properties.get('metadata.log.dir')])
      | select | reject('search', '[$][{]') | join(',') | regex_findall('[^,\s][^,]*') | map('trim') | list
  required_files: >-
    keystores | map('extract', properties) | list + formatted_directories | map('regex_replace', '/*$', '/meta.properties', count=1) | list
  certificate_files: >-
    keystores | select('in', properties | dictsort | selectattr(1, 'eq', 'PEM') | map('first')
      | map('regex_replace', 'type$', 'location') | list) | map('extract', properties) | list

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
    fix: >-
      lower a `min.insync.replicas` of 3 or more to 2 with `kafka-configs.sh`. If the topic has two replicas, keep them and add a third
      with `kafka-reassign-partitions.sh --execute --throttle RATE`. The added brokers need disk space for a full copy, and RATE has to
      exceed the topic's write rate. Repeat the command with `--verify` until the reassignment is complete, which also removes the
      throttle

  topic-in-one-zone:
    about: The loss of one zone would leave a partition with fewer replicas than `min.insync.replicas`. Zones come from `raft_zone` or `broker.rack`.
    kind: placement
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
    blocks_restarts: true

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
    for_each: >-
      [['default.replication.factor', 'min.insync.replicas'], ['offsets.topic.replication.factor', 'min.insync.replicas'],
       ['transaction.state.log.replication.factor', 'transaction.state.log.min.isr']]
    item: item[0]
    when: shared_settings[item[0]] | int <= shared_settings[item[1]] | int
    evidence: "{{ item[0] }} is {{ shared_settings[item[0]] }}, and {{ item[1] }} is {{ shared_settings[item[1]] }}"
    consequence: a topic that is created with these defaults refuses writes while one broker is down
    fix: >-
      {% set needed = [3, items | map('last') | map('extract', shared_settings) | map('int') | max + 1] | max %}
      only with at least {{ needed }} brokers, set {% for pair in items %}`{{ pair[0] }}={{ needed }}`, {% endfor %}and restart the
      brokers. With fewer brokers, creating a topic would fail. Existing topics keep their replicas. Do not raise `min.insync.replicas`
      along with this, because it also applies to them
    fix_restarts: true

  broker-without-rack:
    about: Only some of the brokers have a `broker.rack`.
    kind: placement
    applies: broker
    when: not zone and nodes | selectattr('broker') | selectattr('zone') | list
    evidence: broker.rack is not set, but other brokers have one
    consequence: Kafka cannot spread the replicas of new partitions over the racks reliably
    fix: >-
      set `broker.rack` on these brokers, and restart them. Existing replicas stay where they are
    fix_restarts: true

  controlled-shutdown-disabled:
    about: A broker does not hand over the leadership of its partitions before it stops.
    kind: setting
    applies: broker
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
