# RobustMQ in a sandbox. Its hosts usually have these addresses (`raftfleet sandbox inventory --name robustmq` shows them):
#
#   raftfleet sandbox up --name robustmq --disk-mb 1500
#   raftfleet up -i inventory/robustmq-sandbox.yml -e robustmq_binary=/path/to/broker-server
#   raftfleet drill crash -i inventory/robustmq-sandbox.yml
all:
  vars:
    ansible_user: root
    ansible_ssh_private_key_file: /run/raftfleet/sandbox/robustmq/id_ed25519
    ansible_ssh_common_args: "-o UserKnownHostsFile=/run/raftfleet/sandbox/robustmq/known_hosts"
  children:
    raft:
      vars:
        raft_system: robustmq
        robustmq_binary: /usr/local/bin/broker-server   # on the controller; it is copied to the hosts
      hosts:
        n1: {ansible_host: 10.77.232.11, raft_node_id: 1}
        n2: {ansible_host: 10.77.232.12, raft_node_id: 2}
        n3: {ansible_host: 10.77.232.13, raft_node_id: 3}
