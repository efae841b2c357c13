# Prints `sends SIGNAL`, the signal with which a node's unit, container or pod stops it. It changes nothing.
without_records
[ -z "$container" ] || container_says
how_to_end 15
