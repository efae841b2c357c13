vault: {}
