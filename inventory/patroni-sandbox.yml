# PostgreSQL under Patroni, with etcd as the DCS, in a sandbox. Its hosts usually have these addresses
# (`raftfleet sandbox inventory --name patroni` shows them):
#
#   apt-get install --no-install-recommends postgresql-15 patroni python3-etcd etcd-server sudo
#   raftfleet sandbox up --name patroni --init systemd --disk-mb 2048
#   raftfleet up -i inventory/patroni-sandbox.yml --cluster store
#   raftfleet up -i inventory/patroni-sandbox.yml
#   raftfleet drill crash -e victim=leader -i inventory/patroni-sandbox.yml
#
# With --cluster store, drills inject faults into etcd instead. To run etcd on separate hosts, create five hosts (-n 5):
# two in the inventory group raft and three in store. The leader then stays available when it loses its only replica.
all:
  vars:
    ansible_user: root
    ansible_ssh_private_key_file: /run/raftfleet/sandbox/patroni/id_ed25519
    ansible_ssh_common_args: "-o UserKnownHostsFile=/run/raftfleet/sandbox/patroni/known_hosts"
  children:
    raft:
      vars:
        raft_system: patroni
        raft_service: patroni
        raft_role: patroni
        patroni_ttl: 20               # seconds; default 30. With less than 20, a partitioned leader demotes itself too late
        patroni_loop_wait: 1          # default 10
        patroni_retry_timeout: 3      # default 10
        patroni_mode: asynchronous    # or synchronous, strict
        postgresql_password: sandbox
      hosts:
        n1: {ansible_host: 10.77.58.11}
        n2: {ansible_host: 10.77.58.12}
        n3: {ansible_host: 10.77.58.13}
    store:
      vars:
        raft_system: etcd
        etcd_config: {pre-vote: true} # otherwise a returning member forces an election, which triggers patroni#3318
      hosts:                          # the same three hosts
        etcd1: {ansible_host: 10.77.58.11}
        etcd2: {ansible_host: 10.77.58.12}
        etcd3: {ansible_host: 10.77.58.13}
