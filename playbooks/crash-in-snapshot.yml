# Crash in a snapshot: kill a lagging node while it receives a snapshot. It must recover after a restart.
#
# Risk (medium): writes a burst of test data, and kills a follower.
#
# At the end, the local data of all nodes is compared.
#
#   -e victim=n2            target node (default: a follower)
#   -e count=1300           keys to create while the node is down; must exceed the number of entries that the log retains
#                           (default: 1300). For etcd, use 6500 and deploy it with `etcd_config: {snapshot-count: 1000}`
#   -e within=60            seconds to wait for the snapshot transfer to start (default: 60)
#   -e delay=0.2            seconds of latency added to the node's inbound traffic, so that a small snapshot does not finish
#                           before the kill (default: 0)
#   -e stop_signal=TERM     signal that stops a node: INT or TERM, see `raft_stop` (default: auto)
#   -e stop_grace=25        seconds that a node is given to exit (default: 25)
- name: "Crash in a snapshot: kill {{ victim }} while it receives one"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: follower
    count: 1300
    within: 60
    delay: 0
    stop_signal: auto
    stop_grace: 25
  drill:
    id: crash-in-snapshot
    requires: [known-log-size]
    expects: [standard, logs-clean]
    evidence:
      kills: 1
      starts: 1
      acknowledged_writes: "{{ (count | int) * 9 // 10 }}"
  tasks:
    - name: Check that count is large enough to force a snapshot
      assert:
        that: (count | int) > raft.log_keeps
        fail_msg: "count is too small to force a snapshot, because the log keeps {{ raft.log_keeps }} entries.
          Use -e count={{ raft.log_keeps * 13 // 10 }}"
        quiet: true
      run_once: true

    - name: "Delay the inbound traffic of {{ victim }}"
      raft_slow_link:
        node: "{{ victim }}"
        delay: "{{ delay }}"
      register: slowed
      when: delay | float > 0

    - name: "Stop {{ victim }}"
      raft_stop:
        node: "{{ slowed.node | default(victim) }}"
        signal: "{{ stop_signal }}"
        grace: "{{ stop_grace }}"
      register: stopped

    - name: Wait for failover if the node was a leader
      raft_wait:
        for: failover
        node: "{{ stopped.node }}"

    - name: Write more entries than the log retains
      raft_write:
        count: "{{ count }}"
        exceed_budget: true

    - name: "Kill {{ stopped.node }} while it receives a snapshot"
      raft_kill:
        node: "{{ stopped.node }}"
        while: receiving a snapshot
      async: "{{ within }}"
      poll: 0                      # wait in the background while the next tasks run

    - name: "Start {{ stopped.node }}"
      raft_start:
        node: "{{ stopped.node }}"

    - name: Wait until the node has been killed
      raft_wait:
        for: fault
      register: killed

    - name: End the play if the node was not killed
      meta: end_play
      when: killed is skipped

    - name: Remove the network delay
      raft_heal:
      when: delay | float > 0

    - import_tasks: steps/restart.yml
