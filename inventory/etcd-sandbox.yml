# An etcd cluster in a sandbox. Its hosts usually have these addresses (`raftfleet sandbox inventory --name etcd`
# shows them):
#
#   apt-get install --no-install-recommends etcd-server
#   raftfleet sandbox up --name etcd
#   raftfleet up -i inventory/etcd-sandbox.yml
#   raftfleet drill stop-node rejoin-node -i inventory/etcd-sandbox.yml
all:
  vars:
    ansible_user: root
    ansible_ssh_private_key_file: /run/raftfleet/sandbox/etcd/id_ed25519
    ansible_ssh_common_args: "-o UserKnownHostsFile=/run/raftfleet/sandbox/etcd/known_hosts"
  children:
    raft:
      vars:
        raft_system: etcd           # sandbox hosts run this machine's etcd; set etcd_binary for another version
      hosts:
        n1: {ansible_host: 10.77.146.11}
        n2: {ansible_host: 10.77.146.12}
        n3: {ansible_host: 10.77.146.13}
