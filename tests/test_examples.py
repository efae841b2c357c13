"""The examples in bundled files, in their comments and in the docs work as written."""

import re
from collections.abc import Iterator
from pathlib import Path, PurePosixPath
from typing import Any, NamedTuple

import pytest
import yaml

from raftfleet.audit import load_rules
from raftfleet.commands.serve.serve_yml import read_settings
from raftfleet.domain.values import NodeIdentity
from raftfleet.drills.declaration import parse_declaration
from raftfleet.inventory import load_inventory, load_yaml
from raftfleet.products.robustmq.server_keys import checked, server_keys
from raftfleet.project.accepted_failures import parse_acceptances
from raftfleet.project.audit_settings import parse_accepted_findings
from raftfleet.project.host_variables import OVERRIDE
from raftfleet.project.project_file import cluster_entries, parse_project_file
from raftfleet.project.shipped_drills import drills
from raftfleet.session.playbooks import check_syntax
from raftfleet.systems import Node, system_named
from raftfleet.systems.described.description import read_description

REPOSITORY = Path(__file__).parents[1]

# --- the keys of server.toml -----------------------------------------------------------------

# The values that the broker accepts. With any other, it rejects its configuration as "not TOML".
WORDS = {
    "roles": "meta broker engine",
    "llm_client.platform": "open_a_i open_a_i_resp gemini anthropic fireworks together groq mimo "
    "nebius xai deep_seek zai big_model cohere ollama",
    "mqtt_runtime.slow_subscribe.delay_type": "Whole Internal Response",
    "mqtt_runtime.schema.strategy": "ALL Any",
    "mqtt_runtime.schema.failed_operation": "Discard DisconnectAndDiscard Ignore",
    "kafka_runtime.sasl.mechanisms": "SCRAM-SHA-256 SCRAM-SHA-512",
}
# Rates, periods and divisors for which 0 crashes the broker or disables the feature.
NEVER_ZERO = (
    "broker_network.accept_thread_num",
    "broker_network.queue_size",
    "cluster_limit.max_network_connection_rate",
    "delay_task.delay_task_queue_num",
    "delay_task.delay_task_handler_concurrency",
    "meta_runtime.heartbeat_check_time_ms",
    "meta_runtime.segment_leader_rebalance_interval_ms",
    "storage_runtime.io_thread_num",
    "storage_runtime.expire_scan_task_num",
    "storage_runtime.metadata_reconcile_interval_ms",
    "storage_runtime.isr_maintain_interval_ms",
    "mqtt_runtime.keep_alive.default_timeout",
    "mqtt_runtime.system_monitor.system_topic_interval_ms",
    "mqtt_runtime.limit.cluster.max_connection_rate",
    "mqtt_runtime.limit.cluster.max_publish_rate",
    "mqtt_runtime.limit.tenant.max_publish_rate",
    "nats_runtime.ping_interval",
    "nats_runtime.core_shard_num",
)


def test_the_choices_of_each_key_are_those_that_the_broker_accepts() -> None:
    chosen = {name: " ".join(key.choices) for name, key in server_keys().items() if key.choices}
    assert chosen == WORDS


@pytest.mark.parametrize("name", NEVER_ZERO)
def test_zero_is_refused_where_the_broker_rejects_it(name: str) -> None:
    with pytest.raises(ValueError, match=r"from 1 to .*, not the number 0"):
        checked(server_keys()[name], 0)


def test_every_default_value_is_valid_for_its_key() -> None:
    shown = [
        (key, value)
        for key in server_keys().values()
        for value in (key.default, key.write)
        if value is not None and value != []
    ]
    assert len(shown) > 100
    for key, value in shown:
        assert checked(key, value) == value, key.name


# --- examples in the docs and in comments ------ ---------------------------------------------


class Example(NamedTuple):
    """An example's location and text."""

    where: str
    text: str


def blocks(path: Path) -> Iterator[Example]:
    """Yield the fenced and indented YAML blocks of a page."""
    text = path.read_text(encoding="utf-8")
    name = path.relative_to(REPOSITORY)
    for match in re.finditer(r"^```yaml\n(.*?)^```$", text, re.DOTALL | re.MULTILINE):
        yield Example(f"{name}:{text[: match.start()].count(chr(10)) + 1}", match[1])
    unfenced = re.sub(r"^```.*?^```$", "", text, flags=re.DOTALL | re.MULTILINE)
    for match in re.finditer(r"(?<=\n\n)((?: {4}.*\n|\n(?= {4}))+)", unfenced):
        block = re.sub(r"^ {4}", "", match[1], flags=re.MULTILINE)
        if re.match(r"(- )?\w+:(\s|$)", block) and not block.startswith("error:"):
            yield Example(f"{name}: {block.splitlines()[0]}", block)


def commented(path: Path) -> Iterator[Example]:
    """Yield the indented examples of variables in a file's comments."""
    text = path.read_text(encoding="utf-8")
    for match in re.finditer(r"(?:^#   +\S.*\n)+", text, re.MULTILINE):
        block = re.sub(r"^#   ", "", match[0], flags=re.MULTILINE)
        if re.match(r"\w+:(\s|$)", block):
            yield Example(f"{path.relative_to(REPOSITORY)}: {block.splitlines()[0]}", block)


# The examples for `serve` are tested in tests/commands/serve/, and docs/extending/write-a-description.md in
# tests/e2e/test_any_system.py.
ELSEWHERE = re.compile(r"tls_server_config:|time_zone:|pause:")
EXAMPLES = [
    example
    for path in [REPOSITORY / "README.md", *sorted((REPOSITORY / "docs").rglob("*.md"))]
    if path.name != "write-a-description.md"
    for example in blocks(path)
    if not ELSEWHERE.match(example.text)
] + [
    example
    for system in ("etcd", "robustmq")
    for example in commented(REPOSITORY / f"roles/{system}/defaults/main.yml")
]
VARIABLES = ("ansible_", "api_", "etcd_", "raft_", "robustmq_")


def variables_work(variables: dict[str, Any]) -> None:
    """Raise `UsageError` unless three nodes can have these variables."""
    is_etcd = any(name.startswith("etcd_") for name in variables)
    system = system_named(variables.get("raft_system", "etcd" if is_etcd else "robustmq"))
    own = {name for name in variables if name.startswith(f"{system.name}_")}
    assert own <= system.variable_defaults.keys()
    nodes = []
    for number in (1, 2, 3):
        address = f"10.77.0.1{number}"
        identity = NodeIdentity(f"n{number}", str(number), address, f"{address}:22")
        nodes.append(Node(identity, PurePosixPath("/opt/robustmq"), variables))
    system.check(nodes)
    for node in nodes:
        assert system.deploy.files(node, nodes)


def audit_example_works(text: str, directory: Path) -> None:
    etcd, accepted = system_named("etcd"), yaml.safe_load(text).get("accepted_findings")
    if accepted:
        assert list(parse_accepted_findings(accepted, load_rules(etcd), None))
    else:
        (directory / "audit").mkdir()
        (directory / "audit/etcd.yml").write_text(text)
        own, built_in = load_rules(etcd, [directory]), load_rules(etcd)
        assert own.facts != built_in.facts
        assert (own.rules.keys() > built_in.rules.keys()) == ("rules" in yaml.safe_load(text))


@pytest.mark.parametrize("example", EXAMPLES, ids=lambda example: example.where)
def test_an_example_can_be_copied(example: Example, tmp_path: Path) -> None:  # noqa: C901 - one branch for each kind
    """If a new kind of example fails here, add a branch that validates it."""
    path = tmp_path / "example.yml"
    path.write_text(example.text)
    shown = yaml.safe_load(example.text)
    if isinstance(shown, dict) and shown.keys() <= {"all", "raft"}:
        assert load_inventory([path])
    elif isinstance(shown, dict) and all(name.startswith(VARIABLES) for name in shown):
        written = example.text.replace("{{ inventory_hostname }}", "n1")
        variables_work(yaml.safe_load(written))
    elif isinstance(shown, dict) and all(name.startswith(OVERRIDE) for name in shown):
        names = {name.removeprefix(OVERRIDE) for name in shown}
        assert names <= system_named(min(names).partition("_")[0]).variable_defaults.keys()
    elif example.text.startswith(("# .github/", "# .gitlab-ci")):
        assert re.search("raftfleet (validate|drill)", example.text)  # test_docs.py checks options
    elif isinstance(shown, dict) and shown.keys() == {"drill"}:
        assert parse_declaration(shown["drill"], None).id == shown["drill"]["id"]
    elif isinstance(shown, dict) and shown.keys() in ({"recommendations"}, {"state"}):
        redis = yaml.safe_load(
            (REPOSITORY / "raftfleet/products/redis/description.yml").read_text()
        )
        assert getattr(read_description(redis | shown, "redis"), *shown)
    elif isinstance(shown, dict) and shown.keys() == {"drills"}:
        assert read_settings(path).schedules
    elif isinstance(shown, dict) and "raftfleet" in shown:
        assert cluster_entries([parse_project_file(path, load_yaml(path))])
    elif example.where.startswith(
        ("docs/guides/audit.md", "docs/extending/write-an-audit-rule.md")
    ):
        audit_example_works(example.text, tmp_path)
    elif isinstance(shown, dict):
        (group,) = shown.values()
        assert load_inventory([path])
        if "accepted_failures" in group["vars"]:
            assert list(parse_acceptances(group["vars"]["accepted_failures"], drills(), None))
        else:
            variables_work(group["vars"])
    else:
        if "hosts" not in shown[0]:
            path.write_text(yaml.safe_dump([{"hosts": "all", "tasks": shown}]))
        check_syntax([path])


def test_the_pages_and_comments_hold_examples_of_every_kind() -> None:
    text = "\n".join(example.text for example in EXAMPLES)
    for word in ("ansible_become:", "robustmq_config:", "drill:"):
        assert word in text


def test_the_schedules_that_serve_yml_shows_can_be_read(tmp_path: Path) -> None:
    text = (REPOSITORY / "config/serve.yml").read_text(encoding="utf-8")
    path = tmp_path / "serve.yml"
    path.write_text(
        re.sub(r"^#(?=  )", "", text.replace("drills: []", "drills:"), flags=re.MULTILINE)
    )
    names = [schedule.name for schedule in read_settings(path).schedules]
    assert names == ["b-rejoin", "orders.leaders", "etcd.leaders"]


@pytest.mark.parametrize(
    "path", sorted((REPOSITORY / "playbooks").glob("*.yml")), ids=lambda path: path.stem
)
def test_every_variable_in_a_playbooks_header_is_defined_by_its_plays(path: Path) -> None:
    text = path.read_text(encoding="utf-8")
    offered = set(re.findall(r"^#   -e (\w+)=", text, re.MULTILINE))
    plays = yaml.safe_load(text)
    assert offered <= {name for play in plays for name in play.get("vars", {})}
