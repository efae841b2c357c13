# Storage replication: kill every node of a broker in turn, while a Kafka client writes to partitions with three replicas and acks=all.
#
# Risk (medium): kills every node in turn, with many failovers.
#
# A dead node must leave the in-sync replicas, the other nodes must acknowledge messages, and the node must be in sync again after
# its restart. At the end, the consumer must have received every acknowledged message.
#
#   -e rounds=3             number of times that each node is killed (default: 1)
#   -e '{"victims": [n2]}'  nodes to kill (default: all)
- name: "Storage replication: kill and restart every node in turn"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    rounds: 1
    victims: "{{ groups[raft_group | default('raft')] }}"
  drill:
    id: storage-replication
    suite: {level: thorough}
    requires: [real-product]
    expects: [standard, replicas-in-sync, message-flow, messages-delivered]
    evidence:
      kills: "{{ (rounds | int) * (victims | length) }}"
  tasks:
    - name: Start the producers and the consumer, and wait until all replicas are in sync
      raft_replicas:
        client: kafka
      register: replicas

    - name: End the play unless replication works
      meta: end_play
      when: not (replicas.met | default(false))

    - name: Kill and restart a node
      include_tasks: steps/kill-a-replica.yml
      loop: "{{ victims * (rounds | int) }}"
      loop_control: {loop_var: node_to_kill}
