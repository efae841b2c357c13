rebuild: stop the server, rename the directories `version-2` in `dataDir` and `dataLogDir`, keep `myid`, and start it
