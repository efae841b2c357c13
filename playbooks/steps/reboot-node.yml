# Reboot the host of `node_to_reboot`, unless the cluster has not recovered from an earlier reboot.
- when: settled | default(true) | bool
  block:
    - name: "Reboot the host of {{ node_to_reboot }}, and wait for its nodes to return by themselves"
      raft_reboot:
        node: "{{ node_to_reboot }}"
        timeout: "{{ return_timeout }}"
        allow_data_loss: "{{ allow_data_loss }}"

    - import_tasks: settle.yml
