zookeeper: {}
