driver: {name: nats, class_name: NatsClient, library: nats}
messaging_driver: {name: jetstream, class_name: JetstreamClient, library: nats, extra: nats}
compared_settings:
  sources:
    lame_duck_grace_period: nats_lame_duck_grace_period
    sync_always: nats_sync_always
  timeouts: [lame_duck_*]
  durability: ["*sync_*"]
  identifiers: [cluster.name, jetstream.domain]
demo:
  needs:
    nats-server: apt-get install --no-install-recommends nats-server
