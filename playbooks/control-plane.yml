# Control plane: kill the kubelet and all static pods on one Kubernetes host, including the API server and etcd.
#
# Risk (high): kills the kubelet and all static pods of one host.
#
# All processes are killed simultaneously (k3s runs them as a single process). The other hosts must keep serving.
#
#   -e victim=follower      target node: leader, follower, any or a node name (default: leader)
- name: "Control plane: kill all components on the host of {{ victim }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
  drill:
    id: control-plane
    suite: {level: standard}
  tasks:
    - name: "Kill the whole control plane on the host of {{ victim }}"
      raft_kill:
        node: "{{ victim }}"
        control_plane: true
      register: stopped

    - name: Wait for failover if the node was a leader
      raft_wait:
        for: failover
        node: "{{ stopped.node }}"

    - import_tasks: steps/restart.yml
