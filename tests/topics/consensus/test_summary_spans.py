"""The framework document's spans: written by the tracers or by hand, and judged without a flag."""

import asyncio
import inspect
import random
from types import SimpleNamespace

import pytest
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from tests.support.consensus_verdicts import COMPLETE, failed, verdicts
from tests.support.summary_spans import (
    FAILING,
    THREE,
    accept,
    election,
    entry,
    prepare,
    promise,
    tracer_for,
    written,
)

import spanproof
from spanproof import Verdict
from spanproof.errors import UsageError
from spanproof.runtime.consensus import LogEntry, PaxosTracer, Promise, RaftTracer
from spanproof.topics.consensus import paxos, raft
from spanproof.topics.consensus.properties import _signature
from spanproof.vocabulary.consensus import SUMMARIES


@pytest.mark.integration
@pytest.mark.parametrize("code", FAILING)
def test_spans_of_the_plain_sdk_fail_without_a_flag(code):
    assert code in spanproof.check(written(FAILING[code])).counts


@pytest.mark.parametrize(
    ("code", "spans"),
    [
        ("paxos.majority_before_decide", [prepare("a", 1, 1, **THREE), accept("a", 1, "x")]),
        ("raft.votes_suffice", [election("a", 1, **THREE)]),
        ("raft.commit_rule", [election("a", 3, "b", **THREE), entry("a", 1, 1, **THREE)]),
    ],
)
def test_what_a_lost_span_could_excuse_fails_only_in_a_complete_recording(code, spans):
    assert verdicts(written(spans))[code] == "unknown"
    assert failed(written(spans), threads=COMPLETE) == {code}


@pytest.mark.parametrize(
    "spans",
    [
        [election("a", 1, "b"), entry("a", 2, 1), entry("a", 1, 1)],  # two at once
        [election("a", 1, "b"), entry("a", 1, 1), election("b", 2, "c"), entry("b", 2, 2)],
        [  # an entry that never committed is replaced, on its own node too
            *(election("a", 1, "b"), entry("a", 1, 1, 1, committed=False)),
            *(election("a", 3, "c"), entry("a", 1, 3)),
        ],
        [election("a", 1, "b"), election("b", 2, "a"), entry("a", 1, 1), entry("b", 2, 2)],
        [prepare("a", 1, 2), promise("a", 1), promise("b", 1), accept("a", 1, "x")],
    ],
)
def test_correct_spans_accuse_nobody(spans):
    assert failed(written(spans), threads=COMPLETE) == set()


def test_what_the_spans_cannot_show_is_unknown():
    found = verdicts(written([election("a", 1, "b"), entry("a", 1, 1)]))
    holding = {code for code, verdict in found.items() if verdict == "holds"}
    assert holding == {
        "raft.one_vote_per_term",
        "raft.election_safety",
        "raft.state_machine_safety",
    }


def test_acceptors_that_cannot_be_told_apart_are_not_accused():
    spans = [promise("a", 5), promise("b", 2), promise("b", 5)]
    for process in ({}, {"service.instance.id": "all"}):
        report = spanproof.check(written(spans, lambda _node, process=process: process))
        assert not report.counts
        assert "3 paxos_promise spans without a unique node name" in report.text()
    by_service = written([*spans, promise("b", 3)], lambda node: {"service.name": node})
    assert failed(by_service) == {"paxos.promise_kept"}


# -- the tracers


class Cluster:
    """Three correct nodes behind a transport that loses a third of the requests."""

    def __init__(self, seed, loss=0.3):
        self.exporter, self.random, self.loss = InMemorySpanExporter(), random.Random(seed), loss
        about = {"tracer": tracer_for(self.exporter, {"service.name": "store"}), "transport": self}
        self.raft = {node: RaftTracer(node, "abc", **about) for node in "abc"}
        self.paxos = {node: PaxosTracer(node, "abc", **about) for node in "abc"}

    def reach(self):
        if self.random.random() < self.loss:
            raise TimeoutError

    def request_vote(self, node, _term):
        return SimpleNamespace(vote_granted=node != "c")

    def send_append_entries(self, follower, _entry):
        return {"success": follower != "c"}

    def send_prepare(self, acceptor, n):
        self.reach()
        return self.paxos[acceptor].on_prepare(n)

    def send_accept(self, acceptor, n, value):
        self.reach()
        return self.paxos[acceptor].on_accept(n, value)

    @property
    def spans(self):
        return list(self.exporter.get_finished_spans())


def test_the_tracers_write_the_documents_names():
    cluster = Cluster(0, loss=0)
    raft, paxos = cluster.raft["a"], cluster.paxos["a"]
    assert (raft.start_election(2), raft.replicate_log(LogEntry(1, 2))) == (True, True)
    assert (len(paxos.prepare(2)), paxos.prepare(1)) == (3, [])
    assert (paxos.accept(2, "x"), paxos.accept(1, "y")) == (True, False)
    found = {}
    for span in cluster.spans:
        keys, events = found.setdefault(span.name, (set(), set()))
        keys.update(key for key in span.attributes if not key.startswith("spanproof."))
        events.update(event.name for event in span.events)
    assert found == {name: tuple(set(s.split()) for s in own) for name, own in SUMMARIES.items()}
    vote, *children, replication = cluster.spans[:4]
    assert (vote.attributes["votes_received"], vote.events[1].attributes["from"]) == (2, "b")
    assert [(span.attributes["follower"], span.parent.span_id) for span in children] == [
        (follower, replication.context.span_id) for follower in "bc"
    ]
    assert replication.attributes["acks_received"] == 2
    assert not raft.replicate_log(LogEntry(2, 1)), "an earlier term's entry, by counting"
    found = verdicts(cluster.spans)
    assert {found[f"raft.{name}"] for name in ("votes_suffice", "commit_rule")} == {"holds"}


@pytest.mark.integration
@pytest.mark.parametrize("obeys", [True, False])
def test_paxos_fails_if_and_only_if_the_proposers_break_its_rule(obeys):
    found = set()
    for seed in range(8):
        cluster = Cluster(seed)
        for n in cluster.random.sample(range(12), 12):
            proposer = cluster.paxos["abc"[n % 3]]
            if len(promises := proposer.prepare(n)) >= 2:
                last = max(promises, key=lambda each: each.accepted_n)
                proposer.accept(n, last.accepted_value if obeys and last.accepted_n >= 0 else n)
        found |= failed(cluster.spans, threads=COMPLETE)
    assert found == (
        set() if obeys else {"paxos.agreement", "paxos.chosen_value_stays", "paxos.value_rule"}
    )


@pytest.mark.integration
@pytest.mark.parametrize("send", [None, list, Promise._asdict])
def test_correct_rounds_of_paxos_pass(send):
    cluster = Cluster(0, loss=0)
    if send:
        cluster.send_prepare = lambda acceptor, n: send(cluster.paxos[acceptor].on_prepare(n))
    for n, node in enumerate("ab", 1):
        assert len(cluster.paxos[node].prepare(n)) == 3
        assert cluster.paxos[node].accept(n, "x")
    assert spanproof.check(cluster.spans).verdict is Verdict.HOLDS
    cluster.paxos["c"].prepare(3), cluster.paxos["c"].accept(3, "y")
    assert "paxos.value_rule" in failed(cluster.spans)


def test_paxos_without_on_accept_passes_until_a_higher_promise_is_given():
    cluster = Cluster(0, loss=0)
    cluster.send_accept = lambda *_request: True
    cluster.paxos["a"].prepare(1), cluster.paxos["a"].accept(1, "x")
    assert spanproof.check(cluster.spans).verdict is Verdict.HOLDS
    cluster.paxos["b"].prepare(2)
    assert verdicts(cluster.spans)["paxos.promise_kept"] == "unknown"


def test_a_promise_of_another_form_leaves_the_value_rule_unknown():
    cluster = Cluster(0, loss=0)
    cluster.send_prepare = lambda acceptor, n: bool(cluster.paxos[acceptor].on_prepare(n))
    cluster.paxos["a"].prepare(1), cluster.paxos["a"].accept(1, "x")
    assert {c for c, v in verdicts(cluster.spans).items() if v != "holds"} == {"paxos.value_rule"}


def test_a_value_that_no_client_proposed_is_still_invalid():
    cluster = Cluster(0, loss=0)
    proposer = cluster.paxos["a"]
    proposer.value_proposed("x"), proposer.prepare(1), proposer.accept(1, "y")
    assert failed(cluster.spans, threads=COMPLETE) == {"paxos.validity"}


def _run_raft_as_the_help_says(cluster, n_terms=2):
    nodes = [cluster.raft[name] for name in "ab"]
    for term in range(1, n_terms + 1):
        leader, follower = nodes if term % 2 else nodes[::-1]
        vote = "ba"[term % 2]
        for node in nodes:
            node.term_changed(term), node.state_persisted(term, vote, term - 1)
        follower.vote_granted(term, vote)
        assert leader.start_election(term)
        for node in nodes:
            node.appended_locally(term, term, "x"), node.state_persisted(term, vote, term)
        follower.entries_acknowledged(term, term)
        assert leader.replicate_log(LogEntry(term, term))
        for node in nodes:
            node.entry_committed(term), node.entry_applied(term, term, "x")


def test_correct_rounds_of_raft_pass_with_the_events_that_the_help_names():
    cluster = Cluster(0)
    _run_raft_as_the_help_says(cluster)
    assert spanproof.check(cluster.spans).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("act", "undecided"),
    [
        (lambda b: b.replicate_log(LogEntry(3, 2)), "raft.log_matching"),
        (lambda b: (b.appended_locally(3, 2, "x"), b.entry_committed(3)), "raft.commit_rule"),
    ],
)
def test_an_entry_that_only_a_round_or_only_the_events_show_is_no_pass(act, undecided):
    cluster = Cluster(0)
    _run_raft_as_the_help_says(cluster)
    act(cluster.raft["b"])
    assert verdicts(cluster.spans)[undecided] == "unknown"


def test_rounds_declare_what_their_tracer_records():
    cluster = Cluster(0)
    tracer = tracer_for(cluster.exporter, {})
    RaftTracer("a", "abc", tracer=tracer, transport=cluster, recorded=["panicked"]).start_election(
        1
    )
    assert verdicts(cluster.spans)["raft.implementation_panic"] == "holds"


@pytest.mark.parametrize(
    ("tracer", "needs"), [(RaftTracer, raft.NEEDS), (PaxosTracer, paxos.NEEDS)]
)
def test_each_call_that_the_help_names_can_be_made_as_written(tracer, needs):
    for kind in {kinds[0] for groups in needs.values() for kinds in groups}:
        name, fields = _signature(kind).rstrip(")").split("(")
        fields = fields.replace("proposal_number", "number").split(", ")
        bound = inspect.signature(getattr(tracer, name)).bind(None, *fields).arguments
        assert list(bound)[1:] == fields


def test_an_async_transport_asks_all_at_once():
    exporter, barrier = InMemorySpanExporter(), asyncio.Barrier(2)

    async def send(follower, _entry):
        await barrier.wait()
        if follower == 3:
            raise ConnectionError
        return True

    transport, tracer = SimpleNamespace(send_append_entries=send), tracer_for(exporter, {})
    raft = RaftTracer(1, [1, 2, 3], tracer=tracer, transport=transport)
    assert asyncio.run(raft.replicate_log(LogEntry(1, 1))) is True
    *children, parent = exporter.get_finished_spans()
    assert [child.parent.span_id for child in children] == [parent.context.span_id] * 2


def test_a_commit_is_counted_against_the_followers_that_were_asked():
    exporter = InMemorySpanExporter()
    tracer = tracer_for(exporter, {"service.instance.id": "a"})
    with tracer.start_as_current_span("raft_log_replication", attributes=entry("a", 1, 1, 1)[2]):
        for follower in "bc":
            tracer.start_span("append_entries", attributes={"follower": follower}).end()
    report = spanproof.check(list(exporter.get_finished_spans()), threads=COMPLETE)
    assert [finding.message for finding in report.findings] == [
        "node a committed entry 1 with acknowledgements from 1 of 3 nodes"
    ]


def test_rounds_and_single_events_go_together():
    cluster = Cluster(0)
    a, b = cluster.raft["a"], cluster.raft["b"]
    for term, leader, follower in ((1, a, b), (2, b, a)):
        leader.term_changed(term), leader.state_persisted(term, "ab"[term - 1], term - 1)
        follower.term_changed(term), follower.state_persisted(term, "ab"[term - 1], term - 1)
        follower.vote_granted(term, "ab"[term - 1])
        assert leader.start_election(term)
        follower.appended_locally(term, term, "x")
        assert leader.replicate_log(LogEntry(term, term))
        leader.entry_applied(term, term, "x"), follower.entry_applied(term, term, "x")
    assert failed(cluster.spans, threads=COMPLETE) == set()
    cluster.raft["c"].entry_applied(3, 1, "y"), b.replicate_log(LogEntry(3, 2))
    assert failed(cluster.spans) == {"raft.state_machine_safety"}


def test_a_joint_configuration_needs_both_majorities():
    raft = Cluster(0).raft["a"]
    raft.configuration_changed("abc", "ac")
    assert not raft.start_election(1)


def test_mistakes_are_refused_and_leave_a_usable_span():
    with pytest.raises(UsageError, match="a transport with the method request_vote"):
        RaftTracer("a", "abc").start_election(1)
    cluster = Cluster(0)
    with pytest.raises(UsageError, match="the entry's index is"):
        cluster.raft["a"].replicate_log("set x")
    cluster.request_vote = lambda _node, _term: "no"
    with pytest.raises(UsageError, match="the transport answered 'no'"):
        cluster.raft["a"].start_election(1)
    assert verdicts(cluster.spans)["raft.election_safety"] == "holds"
