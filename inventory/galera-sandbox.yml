# MariaDB Galera in a sandbox. Its hosts usually have these addresses (`raftfleet sandbox inventory --name galera`
# shows them):
#
#   apt-get install --no-install-recommends mariadb-server galera-4
#   raftfleet sandbox up --name galera --init systemd
#   raftfleet up -i inventory/galera-sandbox.yml
#   raftfleet drill crash -i inventory/galera-sandbox.yml
all:
  vars:
    ansible_user: root
    ansible_ssh_private_key_file: /run/raftfleet/sandbox/galera/id_ed25519
    ansible_ssh_common_args: "-o UserKnownHostsFile=/run/raftfleet/sandbox/galera/known_hosts"
  children:
    raft:
      vars:
        raft_system: galera
        raft_service: mariadb
        raft_role: galera             # sets up MariaDB on each host
      hosts:
        n1: {ansible_host: 10.77.119.11}
        n2: {ansible_host: 10.77.119.12}
        n3: {ansible_host: 10.77.119.13}
