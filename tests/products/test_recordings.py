"""The recordings give the expected facts and findings, and cover every fact and rule."""

from functools import cache

import pytest

from raftfleet.audit.keys import DEFINITIONS, EVIDENCE
from raftfleet.audit.user_data import parsed_fact
from raftfleet.domain.state.deletions import ReplicatedLog
from raftfleet.inventory import load_yaml
from raftfleet.systems.facts.unknown import UnknownFactError
from tests.audit.helpers import rules_of
from tests.audit.test_harms import permitted_despite
from tests.products import DIRECTORY, GENERAL, PRODUCTS, recorder
from tests.products.cluster import cluster_class
from tests.products.marks import marks_in
from tests.products.replay import Replay, differences, recordings_of, replay
from tests.reference.audit_pages import AUDIT_FILES

RECORDINGS = [path for product in PRODUCTS for path in recordings_of(product)]


@cache
def replays_of(path) -> list[Replay]:
    return [*map(replay, recorder.load(path))]


@pytest.mark.parametrize("path", RECORDINGS, ids=lambda path: str(path.relative_to(DIRECTORY)))
def test_a_recording_gives_the_expected_facts_and_findings(path) -> None:
    replays = replays_of(path)
    values = [value for r in replays for node in r.outcomes for value in node.values()]
    assert [v for v in values if isinstance(v, UnknownFactError) and v.unknown.internal] == []
    assert [error for r in replays for error in r.audit.internal_errors] == []
    hint = "Record a changed request with `make recordings`. Accept another intended change with `python -m tests.products.replay`."
    lines = [*differences(path, replays)]
    assert not lines, "\n".join([*lines, hint])


@pytest.mark.parametrize("product", PRODUCTS)
def test_advice_and_refusals_agree_and_a_healthy_cluster_is_not_refused(product: str) -> None:
    for path in recordings_of(product):
        for finding in (f for result in replays_of(path) for f in result.audit.findings):
            assert not (finding.refuses and path.name == "healthy.json.xz"), finding
            assert not (finding.critical and path.name == "healthy.json.xz"), finding
            assert (
                permitted_despite(finding.fix.partition("How to restart")[0], finding.refuses) == []
            )


@pytest.mark.parametrize("product", PRODUCTS)
def test_every_release_is_recorded_healthy_and_with_weaknesses(product: str) -> None:
    recorded = {(p.parent.name, p.name == "healthy.json.xz") for p in recordings_of(product)}
    releases = cluster_class(product).RELEASES
    assert recorded == {(release, healthy) for release in releases for healthy in (True, False)}


@pytest.mark.parametrize("system", AUDIT_FILES)
def test_every_fact_and_rule_is_tested(system: str) -> None:
    """A fact needs a value that is not empty. A rule needs a finding, and a pass."""
    defined, is_general = load_yaml(path=AUDIT_FILES[system]), system == "all"
    product = GENERAL if is_general else system.partition("-")[0]
    replays = [
        result
        for path in (RECORDINGS if is_general else recordings_of(product))
        for result in replays_of(path)
        if is_general or result.recorded.system == system
    ]
    answered = {
        name
        for result in replays
        for node in result.outcomes
        for name, value in node.items()
        if value and not isinstance(value, UnknownFactError)
    }
    fired = {finding.rule for result in replays for finding in result.audit.findings}
    passed = {rule for result in replays for rule in result.audit.passed}
    files = (DIRECTORY / product).glob("test_*.py")
    marks = [mark for path in files for mark in marks_in(path, "covers")]
    for name in (
        "next_stop",
        "stop_progress",
        "accounts",
        "start_changes",
        "key_usage",
        "proxies",
        "proxy_hops",
        "boot_scripts",
        "lockouts",
        "overridden_settings",
    ):
        marks += marks_in(DIRECTORY.parent / "audit" / f"test_{name}.py", "covers")
    covered = {name for mark in marks for name in mark.args}
    # An audit does not read these facts. The contract fails if a drill cannot read them.
    covered |= {*DEFINITIONS, *EVIDENCE, "definitions_output", "state_commands"}
    # tests/audit/test_causes.py tests these for all products.
    covered |= {"cluster-split", "seeds_in_configuration", "dcs_path"}
    covered.add("client_only_tls")  # tests/audit/test_certificate_use.py tests it for all products
    if not is_general:
        covered |= {name for name, fact in defined["facts"].items() if fact in ("none", "[]")}
        covered.add("peer_tls")  # tests/audit/test_peer_tls.py tests it for all products
    untested = {
        "facts without a value": defined["facts"].keys() - answered - covered,
        "rules without a finding": defined["rules"].keys() - fired - covered,
        "rules without a pass": defined["rules"].keys() - passed - covered,
    }
    lines = [f"{gap}: {', '.join(sorted(names))}" for gap, names in untested.items() if names]
    assert not lines, "\n".join(lines)


@pytest.mark.parametrize("product", ["etcd", "galera", "patroni", "redis"])
def test_the_log_of_a_healthy_cluster_protects_its_objects(product: str) -> None:
    fact = rules_of(product).facts["state_log"]
    healthy = (path for path in recordings_of(product) if path.name == "healthy.json.xz")
    for result in (r for path in healthy for r in replays_of(path) if r.recorded.system == product):
        facts = result.outcomes[0] | {"state_commands": ""}  # an audit does not read it
        value = fact.function(*(facts[name] for name in fact.parameters))
        log = parsed_fact(value, ReplicatedLog, fact.name)
        kinds = {entry.kind for entry in result.audit.facts.data.objects}
        assert kinds - {"component", "replication slot"} <= {*log.kinds}
        assert (log.callbacks, log.unlogged) == ((), ())
