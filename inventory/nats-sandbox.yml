# NATS JetStream in a sandbox. Its hosts usually have these addresses (`raftfleet sandbox inventory --name nats` shows
# them):
#
#   apt-get install --no-install-recommends nats-server
#   raftfleet sandbox up --name nats --init systemd
#   raftfleet up -i inventory/nats-sandbox.yml
#   raftfleet drill crash -e victim=leader -i inventory/nats-sandbox.yml
all:
  vars:
    ansible_user: root
    ansible_ssh_private_key_file: /run/raftfleet/sandbox/nats/id_ed25519
    ansible_ssh_common_args: "-o UserKnownHostsFile=/run/raftfleet/sandbox/nats/known_hosts"
  children:
    raft:
      vars:
        raft_system: nats
        raft_service: nats-server
        raft_role: nats               # installs and configures it on each host
      hosts:
        n1: {ansible_host: 10.77.90.11}
        n2: {ansible_host: 10.77.90.12}
        n3: {ansible_host: 10.77.90.13}
