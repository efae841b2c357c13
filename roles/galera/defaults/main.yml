# Drills also read the galera_ variables. They are documented in raftfleet/products/galera/description.yml.
galera_port: 3306
galera_cluster_port: 4567
galera_ist_port: 4568
galera_sst_port: 4444
# The data directory. It is not the package's directory, because a joining node discards its data.
mariadb_data_dir: /var/lib/mysql-galera
# Additional `wsrep_provider_options`, for example {evs.suspect_timeout: PT10S}.
mariadb_provider_options: {}
