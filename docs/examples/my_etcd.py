"""A minimal adapter that observes etcd clusters. It implements only the required methods.

To install it, register it in your package's pyproject.toml:

    [project.entry-points."raftfleet.systems"]
    my_etcd = "my_etcd:MyEtcd"

Then set `raft_system: my_etcd` in the inventory and run `raftfleet status -i hosts.yml`.
"""

import json
import time

from raftfleet.journal.values import GroupStatus, Port, Role
from raftfleet.systems import AccessError, System


class MyEtcd(System):
    name = "my_etcd"
    groups = ("raft",)

    def node_id(self, name, variables):
        return name  # members have the names of their inventory hosts

    def ports(self, node):
        # The adapter receives the inventory variables that start with the system's name.
        return [Port("client", int(node.variables.get("my_etcd_port", 2379)))]

    def status(self, at, *, timeout):
        # Return the node's local view. Even a partitioned follower serves these calls.
        until = time.monotonic() + timeout  # one deadline for both calls
        try:
            node = ask(at, "maintenance/status", {}, until)
            members = ask(at, "cluster/member/list", {"linearizable": False}, until)["members"]
            names = {member["ID"]: member["name"] for member in members}
            leads = node["header"]["member_id"] == node.get("leader")
            view = GroupStatus(
                term=int(node["raftTerm"]),
                role=Role.LEADER if leads else Role.FOLLOWER,
                leader=names.get(node.get("leader")),
                last_log=int(node["raftIndex"]),
                last_applied=int(node["raftAppliedIndex"]),
                voters=(tuple(sorted(names.values())),),
            )
        except (ValueError, KeyError, TypeError, RecursionError) as error:
            # Any other exception would abort the drill as an internal error in this adapter.
            raise AccessError(f"unexpected response from etcd: {error!r}") from None
        return {"raft": view}


def ask(at, call, body, until):
    left = max(0.001, until - time.monotonic())
    answer = at.request(
        "client", "POST", f"/v3/{call}", timeout=left, body=json.dumps(body).encode()
    )
    return json.loads(answer.body)
