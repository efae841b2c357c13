# Changes rows in a replica's data file, behind PostgreSQL's back.
- hosts: raft
  gather_facts: false
  drill: {id: changed-replica, expects: [stores-equal], evidence: {nodes_read: 3}}
  tasks:
    - raft_write: {count: 1000, kind: create, node: leader}
    - raft_wait: {for: converged}
    # The first change to a page after a checkpoint replicates the whole page, which would repair the
    # damage. CLUSTER moves these 1000 rows to pages of their own, which nothing changes afterwards.
    - command: >-
        runuser -u postgres -- psql -v ON_ERROR_STOP=1
        -c 'ALTER TABLE raftfleet SET (autovacuum_enabled = off)'
        -c 'CLUSTER raftfleet USING raftfleet_pkey' -c 'SELECT count(*) FROM raftfleet' -c CHECKPOINT
      delegate_to: "{{ raft.leaders.patroni }}"
      run_once: true
    - command: runuser -u postgres -- psql -XAtc "SELECT pg_relation_filepath('raftfleet')"
      delegate_to: "{{ raft.leaders.patroni }}"
      run_once: true
      register: file
    - raft_wait: {for: converged}
    - raft_stop: {node: follower, signal: TERM}
      register: stopped
    - shell: |
        set -e
        cd /var/lib/postgresql/15/patroni
        runuser -u postgres -- /usr/lib/postgresql/15/bin/pg_checksums --disable -D . >&2
        LC_ALL=C sed -i 's/\(b1-[0-9]*.\)raftfleet/\1RAFTFLEET/g' {{ file.stdout }}
        grep -c RAFTFLEET {{ file.stdout }}
      delegate_to: "{{ stopped.node }}"
      run_once: true
    - raft_start: {node: "{{ stopped.node }}"}
