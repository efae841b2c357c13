# Upgrade a node. If it does not start, roll it back and end the play.
#
# Inputs: node, upgrade, downgrade, stop_signal, stop_grace.
- name: "Upgrade {{ node }}"
  block:
    - include_tasks: change-program.yml
      vars: {state: begun, way: "{{ upgrade }}"}

  rescue:
    - include_tasks: change-program.yml
      vars: {state: undone, way: "{{ downgrade }}"}

    - name: End the play without changing other nodes
      fail:
        msg: "{{ node }} could not be upgraded. It is up again{{ ', with ' ~ started.version if started.version else '' }},
          and no other node was touched"
