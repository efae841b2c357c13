# Check that the nodes outside `lost.nodes` keep serving. Then undo the fault in all clusters, and wait until they recover.
- when: lost is changed
  block:
    - name: Wait for failover if a leader was lost
      raft_wait:
        for: failover
        node: "{{ lost.nodes }}"
      register: failover

    - name: Write new values through the remaining nodes
      raft_write:
        kind: register
        count: 10
        node: "{{ raft.nodes | difference(lost.nodes) }}"
      when: failover.met and raft.nodes | difference(lost.nodes) | length > 0
      failed_when: false            # the checks judge the writes

    - name: Undo the fault, and wait until the other clusters have recovered
      raft_heal:

    - name: Wait until every node has caught up
      raft_wait:
        for: converged

    - name: Wait until all nodes agree
      raft_wait:
        for: agreement
