"""Consensus as spans: the simulator's, with some lost, and those of the tracers."""

import random

import numpy as np
import pytest
from opentelemetry.exporter.otlp.proto.common.trace_encoder import encode_spans
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from tests.support.consensus_verdicts import COMPLETE, failed, verdicts

import spanproof
from spanproof import Verdict
from spanproof.experiments.trials import trial
from spanproof.protocols.catalogue import HOMES, protocol
from spanproof.runtime import PaxosTracer, RaftTracer
from spanproof.simulation.traces import journal_of, table_of
from spanproof.topics.consensus.properties import properties
from spanproof.vocabulary.consensus import NAMED, Kind

pytestmark = pytest.mark.integration


def short(name, seed=3, **more):
    return trial(protocol(name), faults="random,duration=1500ms", **more).run(seed)


# -- our own traces


@pytest.mark.parametrize(
    ("name", "mutant"),
    [*((name, "") for name in HOMES), ("raft", "half-quorum"), ("paxos", "own-value")],
)
def test_the_trace_gets_the_verdict_of_the_run(name, mutant):
    run = short(name, seed=1, mutant=mutant)
    report = spanproof.check(table_of(run.world, ""), threads=COMPLETE)
    assert set(report.counts) == {each.code for each in run.outcome.violations}
    assert bool(report.counts) == bool(mutant)
    # In so short a run a client may have read nothing, which leaves its store undecided.
    verdicts = [one.verdict for one in report.checks if "no operation returned" not in one.reason]
    assert Verdict.of(verdicts) is run.outcome.verdict


@pytest.mark.parametrize("name", HOMES)
def test_no_prefix_of_a_correct_run_fails(name):
    journal = journal_of(short(name).world)
    for n in [*range(0, len(journal), 37), *range(len(journal) - 8, len(journal))]:
        found = properties(journal.taken(slice(n)), complete=True, limit=1)
        assert [(one.code, one.breaches) for one in found if one.n] == []


@pytest.mark.extended
@pytest.mark.parametrize("name", HOMES)
def test_lost_spans_accuse_nobody(name):
    table = table_of(short(name).world, "")
    for seed, share in enumerate((0.3, 0.7, 0.95)):
        kept = table.keep(np.random.default_rng(seed).random(len(table)) < share)
        assert failed(kept) == failed(kept, threads=COMPLETE) == set()


def test_the_spans_of_raft_and_paxos_say_what_the_manual_does():
    def spans(name):
        table = table_of(trial(protocol(name), faults="duration=1s").run(0).world, "")
        keys = (
            "term",
            "candidate",
            "votes",
            "won",
            "follower",
            "success",
            "phase",
            "role",
            "promises",
            "majority",
        )
        columns = {key: table.attribute("spans", key) for key in keys}
        events = [[] for _ in range(len(table))]
        for row in table.events.to_pylist():
            events[row["parent_id"]].append(row["name"])
        return [
            row | {"events": events[at]} | {key: column[at] for key, column in columns.items()}
            for at, row in enumerate(table.spans.to_pylist())
        ], table

    raft, table = spans("raft")
    (election,) = (span for span in raft if span["name"] == "raft_election")
    assert (election["term"], election["votes"], election["won"]) == (1, 2, True)
    assert election["events"] == ["voted_for_self", "vote_received", "became_leader"]
    entry = next(span for span in raft if span["name"] == "raft_log_replication")
    assert entry["events"] == ["appended_locally", "entry_committed"]
    children = [span for span in raft if span["parent_span_id"] == entry["span_id"]]
    assert [(s["name"], s["success"], s["events"]) for s in children] == [
        ("append_entries", True, ["follower_acknowledged"])
    ] * 2
    assert {election["candidate"], *(span["follower"] for span in children)} == {"1", "2", "3"}
    assert table.links.num_rows == sum("message_received" in span["events"] for span in raft)
    paxos = {
        (s["name"], s["phase"], s["role"], s["promises"], s["majority"])
        for s in spans("paxos")[0]
        if s["phase"]
    }
    assert paxos == {
        ("paxos_prepare", "prepare", "proposer", 2, True),
        ("paxos_prepare", "prepare", "acceptor", None, None),
        ("paxos_accept", "accept", "proposer", None, True),
        ("paxos_accept", "accept", "acceptor", None, None),
        ("paxos_learn", "learn", "learner", None, True),
    }


def test_two_runs_in_one_table_are_two_clusters():
    tables = [table_of(short("raft", seed).world, "") for seed in (1, 2)]
    assert set(verdicts(spanproof.Table.concat(tables), threads=COMPLETE).values()) == {"holds"}


# -- the tracers


@pytest.fixture
def sdk(tmp_path):
    exporter, provider = InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))

    def file():
        spans = list(exporter.get_finished_spans())
        random.Random(0).shuffle(spans)
        (tmp_path / "spans.otlp").write_bytes(encode_spans(spans).SerializeToString())
        return tmp_path / "spans.otlp"

    return provider.get_tracer("test"), file


@pytest.mark.parametrize(
    ("name", "mutant"), [("raft", ""), ("raft", "no-up-to-date-check"), ("paxos", "own-value")]
)
def test_a_tracer_gives_the_spans_and_the_verdict_of_the_simulator(sdk, name, mutant):
    run = short(name, seed=1, mutant=mutant)
    journal, kind = journal_of(run.world), {"raft": RaftTracer, "paxos": PaxosTracer}[name]
    tracers = {node: kind(journal.name(node), tracer=sdk[0]) for node in journal.actors}
    names = list(NAMED)
    for row, event, node, *_ in journal.rows(*range(len(names))):
        if node >= 0 and event != Kind.SETTLED:  # whose window is one of virtual time
            tracers[node].record(names[event], **journal.fields(row))
    for tracer in tracers.values():
        tracer.close()
    assert failed(sdk[1](), threads=COMPLETE) == {each.code for each in run.outcome.violations} - {
        "consistency.linearizable"
    }

    def phases(table):
        return sorted(
            n for n in table.spans["name"].to_pylist() if n.startswith((name + "_", "append_"))
        )

    assert phases(spanproof.read(sdk[1]())) == phases(table_of(run.world, "")) != []


def test_raft_tracer_by_hand(sdk):
    a, b = (RaftTracer(node, "abc", tracer=sdk[0]) for node in "ab")
    with a, b:
        a.term_changed(1), a.state_persisted(1, "a", 0), a.voted_for_self(1)
        b.received("a", a.sending(), "RequestVote")
        b.term_changed(1), b.state_persisted(1, "a", 0), b.vote_granted(1, "a")
        a.received("b", b.sending()), a.vote_received(1, "b"), a.became_leader(1, 0)
        a.appended_locally(1, 1, "x"), a.entries_sent(1, "b", 1), a.state_persisted(1, "a", 1)
        b.appended_locally(1, 1, "x"), b.state_persisted(1, "a", 1), b.entries_acknowledged(1, 1)
        a.follower_acknowledged(1, "b", 1), a.entry_committed(1, 1), a.entry_applied(1, 1, "x")
    assert set(verdicts(sdk[1]()).values()) == {"holds"}
    with RaftTracer("b", "abc", tracer=sdk[0]) as b:
        b.restarted(1, None, 1), b.received("c", "no stamp"), b.vote_granted(1, "c")
    report = spanproof.check(sdk[1](), only="raft.one_vote_per_term")
    assert [f.message for f in report.findings] == ["node b voted for both a and c in term 1"]
    assert report.findings[0].evidence["cone_frontier"].keys() == {"a", "b"}
    with pytest.raises(ValueError, match="no event became_king"):
        a.record("became_king")


def test_paxos_tracer_by_hand(sdk):
    a, b = (PaxosTracer(node, "abc", tracer=sdk[0]) for node in "ab")
    with a, b:
        a.value_proposed("x"), a.prepare_sent(1), a.promise_given(1), b.promise_given(1)
        a.promise_received(1, "a"), a.promise_received(1, "b"), a.accept_sent(1, "x")
        a.value_accepted(1, "x"), b.value_accepted(1, "x"), a.value_chosen(1, "x")
    assert set(verdicts(sdk[1]()).values()) == {"holds"}
    with b:
        b.prepare_sent(2), b.promise_received(2, "b", [(None, 1, "x")]), b.promise_received(2, "c")
        b.accept_sent(2, "y")
    assert failed(sdk[1](), threads=COMPLETE) == {"paxos.value_rule", "paxos.chosen_value_stays"}


def test_bare_election_spans_are_judged_too(sdk):
    for candidate in "ab":
        sdk[0].start_span(
            "raft_election", attributes={"term": 4, "candidate": candidate, "won": True}
        ).end()
    assert failed(sdk[1](), threads=COMPLETE) == {"raft.election_safety"}
