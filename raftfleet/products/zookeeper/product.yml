driver: {name: zookeeper, class_name: ZookeeperClient, library: kazoo}
compared_settings:
  sources:
    forceSync: force_sync
  timeouts: [tickTime, initLimit, syncLimit, "*SessionTimeout"]
  durability: [forceSync]
demo:
  needs:
    /usr/share/java/zookeeper.jar: apt-get install --no-install-recommends zookeeper
