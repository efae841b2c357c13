# The scripts in lib/rabbitmq come first, because those in bin are wrappers that change the user or the directory.
rabbitmq_path: "{{ rabbitmq_prefix }}/lib/rabbitmq/sbin:{{ rabbitmq_prefix }}/lib/rabbitmq/bin:{{ rabbitmq_prefix }}/bin:/usr/bin:/bin"
