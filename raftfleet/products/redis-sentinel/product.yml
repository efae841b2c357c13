compared_settings:
  timeouts: ["*"]
