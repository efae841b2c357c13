# A ZooKeeper server from Debian's packages, as a test cluster for drills in a sandbox:
#
#   apt-get install --no-install-recommends zookeeper
#
# Drills also read the zookeeper_ variables, which have the same defaults in raftfleet/products/zookeeper/description.yml.
zookeeper_client_port: 2181
zookeeper_quorum_port: 2888
zookeeper_election_port: 3888
zookeeper_data_dir: /var/lib/zookeeper
# The tick time is in milliseconds, and the limits are in ticks.
zookeeper_tick_time: 2000
zookeeper_init_limit: 10
zookeeper_sync_limit: 5
# Additional zoo.cfg settings, for example {snapCount: 1000}.
zoo_cfg: {}
# A directory on the controller with the jar of another release and its dependencies.
zoo_jars: ""
