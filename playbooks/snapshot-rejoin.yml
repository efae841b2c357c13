# Snapshot rejoin: keep a node down until it has missed more entries than the log retains. It must catch up from a snapshot.
#
# Risk (medium): stops a follower; `wiped=true` also deletes its data.
#
# Equal log indices do not prove that a snapshot was applied correctly, so the local data of all nodes is compared.
#
#   -e wiped=true           also wipe the node's data while it is down; an empty node can join only through a node that is
#                           leader of every Raft group, so the drill first moves all leadership to one node
#   -e count=1300           keys to create while the node is down; must exceed the number of entries that the log retains
#                           (default: 1300). For etcd, use 6500 and deploy it with `etcd_config: {snapshot-count: 1000}`
#   -e snapshots=1          snapshots whose installation the logs have to show (default: 0)
#   -e victim=n2            target node (default: a follower)
#   -e stop_signal=TERM     signal that stops a node: INT or TERM, see `raft_stop` (default: auto)
#   -e stop_grace=25        seconds that a node is given to exit (default: 25)
- name: "Snapshot rejoin: {{ victim }} misses {{ count }} writes"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: follower
    wiped: false
    count: 1300
    snapshots: 0
    stop_signal: auto
    stop_grace: 25
  drill:
    id: snapshot-rejoin
    suite: {level: thorough}
    requires: [known-log-size]
    evidence:
      starts: 1
      snapshots_installed: "{{ snapshots }}"
      acknowledged_writes: "{{ (count | int) * 9 // 10 }}"
  tasks:
    - name: Check that count is large enough to force a snapshot
      assert:
        that: (count | int) > raft.log_keeps
        fail_msg: "count is too small to force a snapshot, because the log keeps {{ raft.log_keeps }} entries.
          Use -e count={{ raft.log_keeps * 13 // 10 }}"
        quiet: true
      run_once: true

    - name: Check that the node can be wiped
      raft_wipe:
        node: "{{ victim }}"
      check_mode: true
      when: wiped | bool

    - name: Make one node leader of every Raft group
      raft_gather:
        signal: "{{ stop_signal }}"
        grace: "{{ stop_grace }}"
      register: gathered
      when: wiped | bool

    - name: End the play unless one node is leader of every Raft group
      meta: end_play
      when: not (gathered.met | default(true))

    - name: "Stop {{ victim }}"
      raft_stop:
        node: "{{ victim }}"
        signal: "{{ stop_signal }}"
        grace: "{{ stop_grace }}"
      register: stopped

    - name: Wait for failover if the node was a leader
      raft_wait:
        for: failover
        node: "{{ stopped.node }}"

    - name: Check that one node is still leader of every Raft group
      raft_gather:
        tries: 0
      register: gathered
      when: wiped | bool

    - name: End the play unless one node is leader of every Raft group
      meta: end_play
      when: not (gathered.met | default(true))

    - name: "Wipe {{ stopped.node }}"
      raft_wipe:
        node: "{{ stopped.node }}"
      when: wiped | bool

    - name: "Write more entries than the log retains"
      raft_write:
        count: "{{ count }}"
        exceed_budget: true

    - import_tasks: steps/restart.yml
