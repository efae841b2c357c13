galera: {}
