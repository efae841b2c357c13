# Upgrade: run a rolling upgrade while clients write, followers first and the leader last.
#
# Risk (high): changes every node's version, which can be irreversible.
#
# For nodes that raftfleet deployed, set the new version in the role's variables, such as etcd_binary=/path/to/etcd.
#
#   -e upgrade=upgrade-one-node.yml   a task file that upgrades one node, or a command to run on the controller
#   -e downgrade=...                  a task file or a command that rolls one node back
#   -e order=n3,n1,n2                 the nodes to upgrade, in this sequence
#   -e then=crash                     run another drill halfway through, while versions are mixed
#   -e back=first                     roll back after the first node (`all`: after all nodes)
#   -e one_way=true                   upgrade even if the product does not support a downgrade
#   -e same_version=true              change only the configuration, not the version
#   -e part=first                     upgrade only the `first` half of the nodes, or the `rest`; `then` uses this (default: all)
#   -e stop_signal=TERM               signal that stops a node: INT or TERM, see `raft_stop` (default: auto)
#   -e stop_grace=25                  seconds that a node is given to exit (default: 25)
#
# Example of a command:
#
#   -e 'upgrade="ansible-playbook upgrade.yml -l {{ inventory_hostname }}"'
#
# If a node does not start after its upgrade, it is rolled back. If it does not start after a rollback, it is upgraded
# again. In both cases the drill ends without changing other nodes.
- name: "Upgrade: upgrade every node in turn"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  any_errors_fatal: true
  vars:
    upgrade: ""
    downgrade: ""
    order: ""
    then: ""
    back: ""
    one_way: false
    same_version: false
    stop_signal: auto
    stop_grace: 25
    part: all
    every: "{{ groups[raft_group | default('raft')] | length }}"
    wanted: "{{ (order.split(',') | map('trim') | list if order is string else order) if order else [] }}"
    goes_back: "{{ {'true': 'first', 'false': ''}[back | string | lower] | default(back) }}"
    many: "{{ wanted | length or every | int }}"
    half: "{{ 1 if goes_back == 'first' else [many | int // 2, 1] | max }}"
    forward: "{{ {'all': 1 if goes_back == 'first' else many, 'first': half,
      'rest': 0 if goes_back == 'first' else many | int - half | int}[part] }}"
    backward: "{{ 0 if part == 'first' or not goes_back else 1 if goes_back == 'first' else many }}"
  drill:
    id: upgrade
    expects: [standard, upgraded]
    evidence:
      stops: "{{ forward | int + backward | int }}"
      leader_stops: "{{ 1 if part == 'all' and forward | int == every | int else 0 }}"
      upgrades: "{{ forward | int + backward | int }}"
      version_changes: "{{ 0 if same_version | bool else forward | int + backward | int }}"
      acknowledged_writes: 20
      acknowledged_during: 3
  tasks:
    - name: Validate the variable back
      assert:
        that: goes_back in ['', 'first', 'all']
        fail_msg: "back must be first (roll back after the first node) or all, not {{ back }}"
        quiet: true
      run_once: true

    - name: Choose the nodes and their order
      set_fact:
        to_upgrade: "{{ (wanted or raft.leaders_last) | difference(raft.upgraded) }}"
      run_once: true

    - name: Check that the upgrade and the rollback are possible
      raft_upgrade:
        node: "{{ to_upgrade[:1] if goes_back == 'first' else raft.upgraded + to_upgrade }}"
        state: planned
        ways: "{{ [upgrade, downgrade] }}"
        one_way: "{{ one_way }}"
        same_version: "{{ same_version }}"
        back: "{{ goes_back != '' }}"

    - name: Upgrade a node
      include_tasks: steps/upgrade-node.yml
      loop: "{{ to_upgrade[:forward | int] }}"
      loop_control: {loop_var: node}

    - name: Roll back a node
      include_tasks: steps/take-back-node.yml
      loop: "{{ (raft.upgraded | reverse)[:backward | int] }}"
      loop_control: {loop_var: node}
