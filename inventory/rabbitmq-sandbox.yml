# RabbitMQ in a sandbox. Its hosts usually have these addresses (`raftfleet sandbox inventory --name rabbitmq` shows them):
#
#   pip install 'raftfleet[amqp]'
#   micromamba create -y -p /usr/local/rabbitmq -c conda-forge rabbitmq-server
#   raftfleet sandbox up --name rabbitmq --init systemd
#   raftfleet up -i inventory/rabbitmq-sandbox.yml
#   raftfleet drill crash -e victim=leader -i inventory/rabbitmq-sandbox.yml
all:
  vars:
    ansible_user: root
    ansible_ssh_private_key_file: /run/raftfleet/sandbox/rabbitmq/id_ed25519
    ansible_ssh_common_args: "-o UserKnownHostsFile=/run/raftfleet/sandbox/rabbitmq/known_hosts"
  children:
    raft:
      vars:
        raft_system: rabbitmq
        raft_service: rabbitmq-server
        raft_role: rabbitmq           # configures and starts it on each host
        rabbitmq_prefix: /usr/local/rabbitmq
        # Use these secrets only in a sandbox.
        rabbitmq_erlang_cookie: sandbox-cookie
        rabbitmq_user: drills
        rabbitmq_password: sandbox-password
        # Three nodes share the machine: one scheduler each, without busy waiting, and not bound to the first core.
        rabbitmq_vm_args: +S 1:1 +sbwt none +stbt u
        # Short timeouts keep the drills short.
        rabbitmq_conf:
          net_ticktime: 10
          raft.adaptive_failure_detector.poll_interval: 1000
      hosts:
        n1: {ansible_host: 10.77.67.11}
        n2: {ansible_host: 10.77.67.12}
        n3: {ansible_host: 10.77.67.13}
