"""The nodes' local data is compared with each other, with the writes and with key listings."""

import re

import pytest
from msgspec.structs import replace

from raftfleet.domain.claims import unknowns
from raftfleet.domain.values import MissingKeys
from raftfleet.journal import Journal
from raftfleet.journal import events as ev
from raftfleet.judge.report.verdict_lines import result_rows
from raftfleet.judge.verdict import Severity, judge
from raftfleet.testing.journal import Story, with_changes
from tests.judge.checks.test_product_traits import of_product

lazy from .conftest import Ask

BOTH = ("stores-equal", "writes-survive")


def story() -> Story:
    return Story().running().drill(*BOTH).writer("n1").writes(1).let(0.5)


def test_equal_stores_that_hold_everything_say_nothing(ask: Ask) -> None:
    journal = story().read().let(1).end().journal()
    assert [ask(name, journal) for name in BOTH] == [[], []]


def test_a_store_that_differs_names_its_node(ask: Ask) -> None:
    cluster = story()
    cluster.stored["n3"]["key-n1"] = "other"
    (finding,) = ask("stores-equal", cluster.read().end().journal())
    assert (finding.severity, finding.node) == (Severity.VIOLATION, "n3")


def test_a_store_that_holds_less_names_its_node(ask: Ask) -> None:
    cluster = story()
    cluster.stored["n2"].clear()
    (finding,) = ask("stores-equal", cluster.read().end().journal(), Severity.VIOLATION)
    assert finding.node == "n2"
    assert re.search(r"holds 0 keys.* n1 and n3 holds 1 key", finding.message)


def test_of_two_replicas_the_smaller_is_blamed_and_in_a_tie_neither(ask: Ask) -> None:
    cluster = story().stop("n2")
    cluster.stored["n3"].clear()
    (finding,) = ask("stores-equal", cluster.read().end().journal(), Severity.VIOLATION)
    assert finding.node == "n3"
    cluster = story().stop("n2")
    cluster.stored["n3"]["key-n1"] = "other"
    (finding,) = ask("stores-equal", cluster.read().end().journal(), Severity.VIOLATION)
    assert finding.node is None


def test_digests_tell_stores_apart_that_are_of_one_size(ask: Ask) -> None:
    def digests(event: ev.Event) -> ev.Event:
        if isinstance(event, ev.StoreRead):
            return replace(event, values={}, digest="aa" if event.node == "n1" else "bb")
        return event

    (finding,) = ask("stores-equal", with_changes(story().read().end().journal(), digests))
    assert (finding.severity, finding.node) == (Severity.VIOLATION, "n1")


def digested(*digests: tuple[str, int, str]) -> Journal:
    """All nodes hold what we wrote; these are the digests of the whole stores."""
    cluster = story().read()
    for node, since, digest in digests:
        cluster.record(ev.StoreDigested(node=node, round=1, since=since, until=57, digest=digest))
    return cluster.end().journal()


def test_data_of_other_clients_is_compared_by_digest(ask: Ask) -> None:
    assert ask("stores-equal", digested(("n1", 0, "aa"), ("n2", 0, "aa"), ("n3", 0, "aa"))) == []
    (finding,) = ask("stores-equal", digested(("n1", 0, "aa"), ("n2", 0, "bb"), ("n3", 0, "aa")))
    assert (finding.severity, finding.node) == (Severity.VIOLATION, "n2")
    assert re.search(r"revision 57\b.* n1 aa, n2 bb, n3 aa$", finding.message)
    (finding,) = ask("stores-equal", digested(("n1", 0, "aa"), ("n2", 0, "bb")))
    assert finding.node is None


def test_a_digest_counts_if_it_arrives_before_the_keys_of_its_round(ask: Ask) -> None:
    """The nodes hash their data while their keys are being read."""
    cluster = story()
    for node, digest in (("n1", "aa"), ("n2", "aa"), ("n3", "bb")):
        cluster.record(ev.StoreDigested(node=node, round=1, since=0, until=57, digest=digest))
    (finding,) = ask("stores-equal", cluster.read().end().journal())
    assert (finding.severity, finding.node) == (Severity.VIOLATION, "n3")


def test_digests_of_histories_that_begin_apart_prove_nothing(ask: Ask) -> None:
    (finding,) = ask("stores-equal", digested(("n1", 5, "aa"), ("n2", 0, "bb"), ("n3", 5, "aa")))
    assert finding.severity is Severity.NOTE


def test_a_node_without_a_digest_is_named_in_a_note(ask: Ask) -> None:
    cluster = story().read()
    cluster.record(ev.ReadMissed(node="n2", what="digest", reason="refused", round=1))
    (finding,) = ask("stores-equal", cluster.end().journal())
    assert (finding.severity, finding.node) == (Severity.NOTE, "n2")


def test_a_read_without_a_quorum_is_marked(ask: Ask) -> None:
    def alone(event: ev.Event) -> ev.Event:
        return replace(event, without_quorum=True) if isinstance(event, ev.StoreRead) else event

    (finding,) = ask("stores-equal", with_changes(story().read().end().journal(), alone))
    assert finding.severity is Severity.NOTE
    assert "may be stale" in finding.message


def test_an_acknowledged_write_that_is_missing_is_lost(ask: Ask) -> None:
    cluster = story()
    cluster.stored["n2"]["key-n1"] = next(iter(cluster.stored["n2"].values())).replace("-9", "-8")
    del cluster.stored["n3"]["key-n1"]
    found = ask("writes-survive", cluster.read().end().journal(), Severity.VIOLATION)
    assert [f.node for f in found] == ["n2", "n3"]
    assert "no client wrote" in found[0].message
    assert "missing acknowledged writes: key-n1" in found[1].message


def test_an_older_value_is_a_lost_write_and_a_newer_one_is_not(ask: Ask) -> None:
    cluster = story().write("k", "1").write("k", "2").let(0.5)
    cluster.stored["n3"]["k"] = "1"
    (finding,) = ask("writes-survive", cluster.read().end().journal(), Severity.VIOLATION)
    assert finding.node == "n3"
    cluster = story().write("k", "1").write("k", "2", "unknown").let(0.5)
    for store in cluster.stored.values():
        store["k"] = "2"
    assert ask("writes-survive", cluster.read().end().journal(), Severity.VIOLATION) == []


def test_unknown_writes_are_followed_up(ask: Ask) -> None:
    cluster = story()
    for key in ("there", "gone", "never-read"):
        cluster.write(key, "1", "unknown")
    cluster.write("over", "1", "unknown").write("over", "2")
    cluster.let(0.5)
    for store in cluster.stored.values():
        store["there"] = "1"

    def hidden(event: ev.Event) -> ev.Event:
        if not isinstance(event, ev.StoreRead):
            return event
        return replace(event, values={**event.values, "gone": None})

    journal = with_changes(cluster.read().end().journal(), hidden)
    (note,) = ask("writes-survive", journal)
    assert note.severity is Severity.NOTE
    assert note.message.endswith("1 applied, 1 overwritten, 1 not applied, 1 still unknown")


def test_a_value_once_read_and_later_gone_is_lost_regardless_of_its_writes_outcome(
    ask: Ask,
) -> None:
    cluster = story().write("k", "1", "unknown").let(0.5)
    for store in cluster.stored.values():
        store["k"] = "1"
    cluster.read().let(1)
    del cluster.stored["n2"]["k"]
    for name in ("n1", "n3"):
        cluster.stored[name]["k"] = "1"

    def kept(event: ev.Event) -> ev.Event:
        return event

    found = ask(
        "writes-survive", with_changes(cluster.read().end().journal(), kept), Severity.VIOLATION
    )
    assert [f.node for f in found] == ["n2"]
    assert "read earlier: k" in found[0].message


def test_a_stored_value_of_a_refused_write_is_a_violation(ask: Ask) -> None:
    cluster = story().write("k", "1").write("k", "2", "refused").let(0.5)
    for store in cluster.stored.values():
        store["k"] = "2"
    found = ask("writes-survive", cluster.read().end().journal(), Severity.VIOLATION)
    assert {f.node for f in found} == {"n1", "n2", "n3"}
    assert all("no client wrote" in f.message for f in found)


def test_a_lagging_node_that_has_all_writes_counts_as_read(ask: Ask) -> None:
    cluster = story().say("n3", last_applied=3)
    assert ask("writes-survive", cluster.read().end().journal()) == []
    cluster = story().say("n3", last_applied=3)
    del cluster.stored["n3"]["key-n1"]
    (gap,) = ask("writes-survive", cluster.read().end().journal())
    assert (gap.severity, gap.node) == (Severity.GAP, "n3")
    assert "had not caught up" in gap.message


def counts_only(event: ev.Event) -> ev.Event | None:
    """Leave of the reads only what a reader counted itself, as recordings hold it."""
    if isinstance(event, ev.StoreRead):
        lacks = MissingKeys(2, ("a", "b")) if event.node == "n3" else MissingKeys()
        return replace(event, values={}, asked=10, lacks=lacks, count=10 - lacks.count)
    return None if isinstance(event, ev.WriteEnded) else event


def test_a_readers_count_of_missing_keys_is_sufficient_evidence(ask: Ask) -> None:
    journal = with_changes(story().read().end().journal(), counts_only)
    (equal,) = ask("stores-equal", journal)
    (lost,) = ask("writes-survive", journal)
    assert (equal.node, lost.node) == ("n3", "n3")
    assert "missing 2 of 10 acknowledged writes: a, b" in lost.message


@pytest.mark.parametrize("name", BOTH)
def test_without_reads_it_is_not_known(ask: Ask, name: str) -> None:
    found = ask(name, story().let(1).end().journal())
    assert {f.severity for f in found} == {Severity.GAP}
    assert {f.node for f in found} == {"n1", "n2", "n3", None}


@pytest.mark.parametrize("name", BOTH)
def test_a_node_that_was_not_read_is_a_gap(ask: Ask, name: str) -> None:
    found = ask(name, story().read(missed=["n2"]).end().journal())
    assert [(f.severity, f.node) for f in found] == [(Severity.GAP, "n2")]
    assert "timed out" in found[0].message


@pytest.mark.parametrize("name", BOTH)
def test_reads_before_the_last_node_was_back_prove_nothing_of_it(ask: Ask, name: str) -> None:
    found = ask(name, story().read().stop("n3").let(1).start("n3").let(1).end().journal())
    assert {f.severity for f in found} == {Severity.GAP}
    assert all("after the last node returned" in f.message for f in found)


@pytest.mark.parametrize("name", BOTH)
def test_a_difference_while_writes_are_under_way_is_none(ask: Ask, name: str) -> None:
    cluster = story().read()
    del cluster.stored["n3"]["key-n1"]
    now = cluster.now
    cluster.read()
    cluster.record(
        ev.WriteEnded(writer="w", via="n1", key="z", value="1", sent=now - 1, outcome="ok")
    )
    cluster.stored["n3"].update(cluster.stored["n1"])
    cluster.let(1).read()
    assert ask(name, cluster.end().journal(), Severity.VIOLATION) == []


@pytest.mark.parametrize("name", BOTH)
def test_a_node_that_is_still_catching_up_is_not_judged(ask: Ask, name: str) -> None:
    cluster = story()
    cluster.say("n1", last_applied=20).say("n2", last_applied=20)
    del cluster.stored["n3"]["key-n1"]
    cluster.read()
    found = ask(name, cluster.end().journal())
    assert [(f.severity, f.node) for f in found] == [(Severity.GAP, "n3")]
    assert "had not caught up: data at 10 of 20" in found[0].message


@pytest.mark.parametrize("name", BOTH)
def test_entries_applied_after_the_read_began_do_not_excuse_a_loss(ask: Ask, name: str) -> None:
    """Redis counts what its servers tell each other, too, so its positions are never at rest."""
    cluster = story().let(1)
    asked = cluster.now
    del cluster.stored["n3"]["key-n1"]
    cluster.let(0.01).say("n1", last_applied=20).read()

    def sent_before(event: ev.Event) -> ev.Event:
        return replace(event, sent=asked) if isinstance(event, ev.StoreRead) else event

    (finding,) = ask(name, with_changes(cluster.end().journal(), sent_before))
    assert (finding.severity, finding.node) == (Severity.VIOLATION, "n3")


def test_a_difference_while_a_group_has_no_leader_proves_nothing(ask: Ask) -> None:
    cluster = story().stop("n1").let(1)
    assert ask("stores-equal", cluster.read().end().journal()) == []
    cluster = story().stop("n1").let(1)
    del cluster.stored["n3"]["key-n1"]
    (finding,) = ask("stores-equal", cluster.read().end().journal())
    assert (finding.severity, finding.node) == (Severity.GAP, "n3")
    assert "data had no leader" in finding.message


def test_lagging_nodes_do_not_outvote_the_leader(ask: Ask) -> None:
    cluster = story().say("n1", last_applied=20)
    for name in ("n2", "n3"):
        del cluster.stored[name]["key-n1"]
    found = ask("stores-equal", cluster.read().end().journal())
    assert {(f.severity, f.node) for f in found} == {(Severity.GAP, "n2"), (Severity.GAP, "n3")}


def test_no_acknowledged_write_is_no_evidence(ask: Ask) -> None:
    cluster = Story().running().drill("writes-survive").writer("n1").write("k", "1", "unknown")
    found = ask("writes-survive", cluster.let(0.5).read().end().journal(), Severity.GAP)
    assert ["no acknowledged write was verified" in f.message for f in found] == [True]


def test_wiping_the_cluster_resets_the_write_history(ask: Ask) -> None:
    cluster = Story().running().writer("n1").write("k", "1").let(0.5)
    cluster.record(ev.ClusterGeneration(generation=2))
    for name in cluster.nodes:
        cluster.stored[name].clear()
        cluster.say(name)
    cluster.drill("writes-survive").write("j", "1").let(0.5)
    assert ask("writes-survive", cluster.read().end().journal()) == []


def listed(**shown: list[str]) -> Journal:
    cluster = story().read()
    for name in cluster.nodes:
        cluster.listing(name, **(shown if name == "n2" else {}))
    return cluster.end().journal()


def test_removed_keys_are_not_lost_but_later_writes_are_checked(ask: Ask) -> None:
    cluster = story().write("p-1", "1").write("p-2", "1", "unknown")
    cluster.record(ev.WritesRemoved(prefix="p-", count=2))
    cluster.write("p-3", "1").let(0.5)
    del cluster.stored["n1"]["p-1"], cluster.stored["n2"]["p-1"], cluster.stored["n2"]["p-3"]
    found = ask("writes-survive", cluster.read().end().journal())
    lost = [f for f in found if f.severity is Severity.VIOLATION]
    assert [f.node for f in lost] == ["n2"]
    assert lost[0].message.endswith("p-3")
    assert not any("unknown outcome" in f.message for f in found)


def test_a_listing_that_differs_from_the_local_data_is_a_warning(ask: Ask) -> None:
    assert ask("cache-agrees", listed()) == []
    (lacking,) = ask("cache-agrees", listed(missing=["key-n1"]))
    assert (lacking.severity, lacking.node) == (Severity.WARNING, "n2")
    assert re.search(r"missing 1 key.*\(key-n1\)", lacking.message)
    (stale,) = ask("cache-agrees", listed(extra=["old"]))
    assert re.search(r"shows 1 key.* not in .*\(old\)", stale.message)


def test_a_wrong_list_is_no_wrong_store(ask: Ask) -> None:
    journal = listed(missing=["key-n1"])
    assert [ask(name, journal) for name in BOTH] == [[], []]


def test_without_lists_their_agreement_is_not_known(ask: Ask) -> None:
    (gap,) = ask("cache-agrees", story().read().end().journal())
    assert gap.severity is Severity.GAP


def test_every_missing_write_to_a_reused_key_is_counted_once(ask: Ask) -> None:
    cluster = story()
    for value, outcome in enumerate(("ok", "ok", "ok", "refused", "ok", "ok", "unknown")):
        cluster.write("k", str(value), outcome)
    cluster.stored["n2"]["k"] = "1"
    del cluster.stored["n3"]["k"]
    journal = cluster.let(0.5).read().let(1).read().end().journal()
    assert judge(journal).drills[0].stores.lost == {"n1": 0, "n2": 3, "n3": 5}
    messages = [finding.message for finding in ask("writes-survive", journal, Severity.VIOLATION)]
    assert [message.partition(": ")[2] for message in messages] == ["k (3 writes)", "k (5 writes)"]


@pytest.mark.parametrize("name", BOTH)
def test_an_incomplete_read_that_shows_no_loss_is_missing_evidence(ask: Ask, name: str) -> None:
    def incomplete(event: ev.Event) -> ev.Event:
        if isinstance(event, ev.StoreRead) and event.node == "n2":
            return replace(event, count=None, unread=5)
        return event

    (gap,) = ask(name, with_changes(story().read().end().journal(), incomplete))
    assert (gap.severity, gap.node) == (Severity.GAP, "n2")


def verdict_lines(journal: Journal) -> dict[str, str]:
    summary = judge(journal).summary
    return {answer.about: answer.text for answer in result_rows(summary)}


def test_the_details_say_why_hashes_were_not_compared() -> None:
    def reasons(journal: Journal) -> list[str]:
        assert "hashes" not in str(verdict_lines(journal))
        claims = unknowns(judge(journal).drills[0].claims)
        return [claim.reason for claim in claims if claim.subject == "hashes"]

    assert reasons(digested(("n1", 0, "aa"), ("n2", 0, "aa"))) == []
    assert "compacted" in reasons(digested(("n1", 5, "aa"), ("n2", 0, "bb")))[0]
    cluster = story().read()
    for name in cluster.nodes:
        cluster.record(ev.ReadMissed(node=name, what="digest", reason="too large", round=1))
    assert reasons(cluster.end().journal()) == ["too large"]


def test_a_loss_in_an_incomplete_read_is_shown_as_a_lower_bound() -> None:
    cluster = story().write("k", "1").let(0.5)
    values: dict[str, str | None] = {"k": None}
    cluster.record(ev.StoreRead(node="n2", round=1, sent=cluster.now, values=values, unread=9))
    assert "n2 is missing at least 1 of" in verdict_lines(cluster.end().journal())["lost"]


@pytest.mark.parametrize("name", BOTH)
@pytest.mark.parametrize("is_running", [True, False])
def test_a_lagging_replica_that_serves_other_nodes_reads_proves_no_loss(
    ask: Ask, name: str, is_running: bool
) -> None:
    cluster = story() if is_running else story().stop("n3")
    cluster.say("n1", last_applied=20).say("n2", last_applied=20)
    del cluster.stored["n2"]["key-n1"]
    cluster.read()
    journal = of_product(cluster, reads_any_replica=True)
    assert bool(ask(name, journal, Severity.VIOLATION)) != is_running
    assert ask(name, journal, Severity.VIOLATION, Severity.GAP)
