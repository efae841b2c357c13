"""An application on etcd. `churn` creates, expires and deletes keys, and the other modes store data."""

from __future__ import annotations

import http.client
import itertools
import json
import ssl
import sys
import time
from base64 import b64encode

MODE, CA_FILE, *ADDRESSES = sys.argv[1:]


class Client:
    def __init__(self):
        self.addresses, self.connection, self.headers = itertools.cycle(ADDRESSES), None, {}

    def send(self, path, **body):
        self.connection.request("POST", f"/v3/{path}", json.dumps(body), self.headers)
        response = self.connection.getresponse()
        if response.status != 200:
            raise OSError(response.read())
        return json.load(response)

    def connect(self, address):
        """The test cluster that has TLS also has authentication."""
        self.headers = {}
        if not CA_FILE:
            self.connection = http.client.HTTPConnection(address, 2379, timeout=2)
            return
        context = ssl.create_default_context(cafile=CA_FILE)
        self.connection = http.client.HTTPSConnection(address, 2379, timeout=2, context=context)
        login = self.send("auth/authenticate", name="root", password="madeup")
        self.headers = {"Authorization": login["token"]}

    def call(self, path, **body):
        for _ in range(10):
            try:
                if self.connection is None:
                    self.connect(next(self.addresses))
                return self.send(path, **body)
            except (OSError, http.client.HTTPException):
                self.connection = None
                time.sleep(0.1)
        return {}


def encoded(text):
    return b64encode(text.encode()).decode()


def put(key, lease=0):
    return {"request_put": {"key": encoded(key), "lease": lease}}


def delete(directory):
    return {
        "request_delete_range": {
            "key": encoded(f"{directory}/"),
            "range_end": encoded(f"{directory}0"),
        }
    }


def churn(client):
    """Sessions expire, a queue of jobs is emptied in batches, and exports come and go."""
    for step in itertools.count():
        lease = client.call("lease/grant", TTL=3).get("ID", 0)
        changes = [put(f"export-{step // 7}/{step}"), delete(f"export-{step // 7 - 2}")]
        changes += [put(f"jobs/{step}-{n}") for n in range(5)] if step % 15 else [delete("jobs")]
        client.call("kv/txn", success=[put(f"sessions/{step}", lease), *changes])
        time.sleep(0.2)


def fill(client):
    for tenant, first in itertools.product(range(10), range(0, 100_000, 125)):
        client.call("kv/txn", success=[put(f"tenant{tenant}/{first + n}") for n in range(125)])


def large(client):
    for number in range(500):
        client.call("kv/put", key=encoded(f"releases/{number}"), value=encoded("x" * 600_000))


{"churn": churn, "fill": fill, "large": large}[MODE](Client())
