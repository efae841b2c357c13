"""Rebuilds the first node. In `Cluster`, its `retry_join` names only that node itself."""

from tests.products.broken_restart import BREAKAGES
from tests.products.rebuilding import COMMAND, ELSEWHERE, PATHS, Operator, step
from tests.products.vault.cluster import CONFIG, SECRET, Cluster
from tests.products.waiting import eventually


class JoiningCluster(Cluster):
    """The first node's `retry_join` names the second, so it is already joining at `raft join`."""

    def _prepare(self, host: str) -> None:
        super()._prepare(host)
        first, second, _ = self.hosts.addresses.values()
        if host == "n1":
            self.hosts.on(host, f"sed -i /leader_api_addr/s/{first}/{second}/ {CONFIG}")


class Rebuild(Operator[Cluster]):
    DAMAGE = BREAKAGES["vault"]
    VARIANTS = (JoiningCluster,)

    def prepare(self) -> None:
        self.cluster.api("sys/mounts/ledger", {"type": "kv"})

    def write(self, host: str, entry: str) -> bool:
        return "errors" not in self.cluster.request(f"ledger/{entry}", SECRET, host)

    def stored(self) -> set[str]:
        """A standby forwards reads, so the node has to become the active one."""
        cluster = self.cluster
        if (active := cluster.leader()) != self.host:
            # Leadership goes to the standby with the longest log, and a tie to the older member.
            (rival,) = {*cluster.hosts} - {self.host, active}
            cluster.hosts.on(rival, f"systemctl kill -s STOP {self.unit}")
            cluster.await_write(active)
            cluster.api("sys/step-down", {}, active)
            eventually(lambda: cluster.request("sys/leader", host=self.host).get("is_self"), 60)
            cluster.hosts.on(rival, f"systemctl kill -s CONT {self.unit}")
        assert cluster.leader() == self.host
        return {*cluster.api("ledger?list=true", host=self.host)["data"]["keys"]}

    @step(f"run {COMMAND} on the active node")
    def run_on_active_node(self, command: str) -> None:
        is_active = self.cluster.api("sys/leader", host=self.peer)["is_self"]
        (third,) = {*self.cluster.hosts} - {self.host, self.peer}
        self.cluster.cli(self.peer if is_active else third, command)

    @step(f"move `(\\S+)` and `(\\S+)` out of {PATHS} on the stopped server")
    def move_files(self, first: str, second: str, directory: str) -> None:
        self.shell(f"cd {directory} && mv {first} {second} {ELSEWHERE}")

    @step("start it, but never run `vault operator init`")
    def start_uninitialized(self) -> None:
        self.start()

    @step(f"run {COMMAND} on it, with your usual `(\\S+)`")
    def join(self, command: str, option: str) -> None:
        words, _, address = command.rpartition(" ")
        self.cluster.cli(self.host, f"{words} {option}=@/opt/vault/tls/ca.crt {address}")

    @step("unseal it")
    def unseal(self) -> None:
        self.cluster.unseal(self.host)
