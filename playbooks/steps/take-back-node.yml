# Roll back an upgraded node. If it does not start, upgrade it again and end the play.
#
# Inputs: node, upgrade, downgrade, stop_signal, stop_grace.
- name: "Roll back {{ node }}"
  block:
    - include_tasks: change-program.yml
      vars: {state: undone, way: "{{ downgrade }}"}

  rescue:
    - include_tasks: change-program.yml
      vars: {state: begun, way: "{{ upgrade }}"}

    - name: End the play without changing other nodes
      fail:
        msg: "{{ node }} could not be rolled back. It is up again{{ ', with ' ~ started.version if started.version else '' }},
          and no other node was touched"
