nats: {}
