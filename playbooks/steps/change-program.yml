# Stop a node, change its binary or configuration, start it and wait until it has caught up.
#
# Inputs: node, state (`begun` for an upgrade, `undone` for a rollback), stop_signal, stop_grace and way. `way` is a task
# file or a command to run on the controller. If it is empty, the node is deployed from the inventory and `-e` variables.
- name: "{{ {'begun': 'Save the current', 'undone': 'Restore the previous'}[state] }} version of {{ node }}"
  raft_upgrade:
    node: "{{ node }}"
    state: "{{ state }}"

- name: "Stop {{ node }}"
  raft_stop:
    node: "{{ node }}"
    signal: "{{ stop_signal }}"
    grace: "{{ stop_grace }}"
  register: stopped

- name: Kill the node if it did not exit
  raft_kill:
    node: "{{ node }}"
  when: not stopped.exited

- name: Wait for failover if the node was a leader
  raft_wait:
    for: failover
    node: "{{ node }}"
  register: moved
  failed_when: not moved.met

- name: "Install the binary and configuration on {{ node }}"
  include_tasks: "{{ 'deploy-node.yml' if way == '' else 'run-command.yml' if way is not search('[.]ya?ml$')
    else way if way is abs else lookup('env', 'PWD') ~ '/' ~ way }}"
  when: inventory_hostname == node and not raft.imagined and (way != '' or state == 'begun')

- name: Record that the installation succeeded
  set_fact:
    has_program: "{{ node }}, {{ state }}"
  when: inventory_hostname == node

- name: Check that the installation succeeded
  assert:
    that: hostvars[node].has_program | default('') == node ~ ', ' ~ state
    fail_msg: "the installation on {{ node }} failed; see the error of the failed task above"
    quiet: true
  run_once: true

- name: "Start {{ node }}, and wait until it has caught up"
  raft_upgrade:
    node: "{{ node }}"
    state: done
    back: "{{ state == 'undone' }}"
  register: started
