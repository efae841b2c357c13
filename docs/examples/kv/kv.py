"""python3 kv.py OWN_ADDRESS OTHER_ADDRESS...: a replicated key-value store with a JSON lines protocol.

It replicates with PySyncObj (https://github.com/bakwc/PySyncObj).
"""

import json, os, signal, socketserver, sys, time
from contextlib import suppress

from pysyncobj import SyncObj, SyncObjConf
from pysyncobj.batteries import ReplDict

me, *others = sys.argv[1:]
data = ReplDict()
settings = SyncObjConf(journalFile="kv.journal", connectionRetryTime=0.2)
raft = SyncObj(me, others, settings, consumers=[data])


def log(text):
    print(time.strftime("%F %T", time.gmtime()), text, flush=True)


def stop(*_):
    log("shuts down")
    os._exit(0)


def answer(message):
    match message:
        case {"get": key}:
            return data.get(key)
        case {"set": key, "value": value} if raft._isLeader():
            log(f"sets {key}")
            data.set(key, value, sync=True, timeout=2)  # waits for a majority
            return "ok"
    status = raft.getStatus()
    seen = {"term": status["raft_term"], "position": status["last_applied"]}
    return {"me": me, "leader": str(status["leader"] or ""), **seen}


class Connection(socketserver.StreamRequestHandler):
    def handle(self):
        with suppress(ConnectionError):  # the client may have disconnected
            for line in self.rfile:
                self.wfile.write(json.dumps(answer(json.loads(line))).encode() + b"\n")


signal.signal(signal.SIGTERM, stop)
socketserver.TCPServer.allow_reuse_address = True
address, port = me.split(":")
socketserver.ThreadingTCPServer((address, int(port) + 1), Connection).serve_forever()
