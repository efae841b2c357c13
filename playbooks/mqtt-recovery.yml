# MQTT recovery: kill a broker node and start it again. New MQTT clients of that node must then exchange messages without loss.
#
# Risk (medium): kills one node; its clients are disconnected.
#
# The clients use QoS 1, unless `raft_messaging` overrides it. They also run before the fault, as a control.
#
#   -e victim=follower      target node: leader, follower, "leader of GROUP", any or a node name (default: leader)
#   -e count=1000           number of messages (default: 100)
#   -e p99=0.1              limit for their p99 end-to-end latency, in seconds (default: 0.5)
- name: "MQTT recovery: kill {{ victim }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    count: 100
    p99: 0.5
  drill:
    id: mqtt-recovery
    suite: {level: thorough}
    requires: [real-product]
    expects: [standard, delivery-sample]
  tasks:
    - name: "Send {{ count }} messages before the fault"
      raft_deliver:
        client: mqtt
        node: "{{ victim }}"
        count: "{{ count }}"
        max_latency: "{{ p99 }}"
      register: control

    - name: End the play unless the messages arrived
      meta: end_play
      when: not (control.met | default(false))

    - name: "Kill {{ victim }}"
      raft_kill:
        node: "{{ victim }}"
      register: stopped

    - name: Wait for failover if the node was a leader
      raft_wait:
        for: failover
        node: "{{ stopped.node }}"

    - import_tasks: steps/restart.yml

    - name: "Send {{ count }} messages through {{ stopped.node }}"
      raft_deliver:
        client: mqtt
        node: "{{ stopped.node }}"
        count: "{{ count }}"
        max_latency: "{{ p99 }}"
