rebuild: stop the node, rename `grastate.dat` in its data directory and start it, which requests a full state transfer. Do not bootstrap it
