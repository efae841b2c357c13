# An externally managed cluster. Three variables identify it, and the other settings are discovered from the running
# nodes (docs/guides/attach.md). `raftfleet init node1 node2 node3` writes such a file for your cluster.
#
#   raftfleet drill crash -e victim=leader --plan -i inventory/existing-cluster.yml
all:
  children:
    raft:
      vars:
        raft_system: etcd
        raft_service: etcd          # the systemd unit on each host
        ansible_become: true        # for systemctl; not needed if you log in as root
      hosts:
        n1: {ansible_host: 192.0.2.11}
        n2: {ansible_host: 192.0.2.12}
        n3: {ansible_host: 192.0.2.13}
