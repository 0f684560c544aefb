"""The π-calculus: syntax, semantics, evidence and bounds; recorded runs against their model."""

from __future__ import annotations

import asyncio
import runpy
from functools import partial

import pytest
from tests.support.channel_worlds import Own, Sdk, recorded, settled
from tests.support.paths import ROOT
from tests.support.shared import rows_in, shared

from spanproof.findings.verdicts import Verdict
from spanproof.order import build
from spanproof.recording import Recording
from spanproof.runtime.channels import Channel
from spanproof.runtime.pi import PiCalculusContext
from spanproof.topics.processes.conformance import mobile
from spanproof.topics.processes.conformance.judging import Judge
from spanproof.topics.processes.conformance.specification import Specification
from spanproof.topics.processes.lts.bounds import BoundError, Bounds
from spanproof.topics.processes.lts.runs import Party, Step
from spanproof.topics.processes.lts.sources import ModelError, Source, read_source
from spanproof.topics.processes.pi import budget
from spanproof.topics.processes.pi.comparison import RELATIONS, compare
from spanproof.topics.processes.pi.game import Game
from spanproof.topics.processes.pi.process import load

HOLDS, VIOLATED, UNKNOWN = Verdict
CONTEXT = read_source(str(ROOT / "src/spanproof/topics/processes/models/context.pi"))
propagation = runpy.run_path(str(ROOT / "examples/processes/propagation.py"))["main"]


def answer(left, right, relation="early", text=""):
    return compare(*(load(Source("m.pi", text), term) for term in (left, right)), relation)


@pytest.mark.parametrize(
    ("text", "place", "words"),
    [
        ("P = a + 0", "1:7", "x(y).P to receive"),
        ("P = 'a.0", "1:5", "write an output as"),
        ("P = Sever\nServer = 0", "1:5", "did you mean Server?"),
        ("P = Q(a)\nQ(x, y) = 0", "1:5", "takes 2 names, not 1"),
        ("P = 0\nP = 0", "2:1", "defined twice"),
        ("P = a(x, x)", "1:7", "bound twice"),
        ("P = [a!=b]0", "1:7", "mismatch"),
        ("P = a<> | P", "1:1", "unguarded recursion: P → P"),
        ("P = new a.Q\nQ = a<>", "1:5", "pass a to them"),
        pytest.param("P = " + "(" * 500, "1:105", "nested parentheses", id="deep"),
    ],
)
def test_a_mistake_has_its_place_and_advice(text, place, words):
    with pytest.raises(ModelError) as caught:
        load(Source("m.pi", text), "P")
    assert caught.value.place == place
    assert words in str(caught.value)


@pytest.mark.parametrize(
    ("semantics", "labels"),
    [
        ("early", {"a<new _1>", "a(a)", "a(new _1)", "tau"}),
        ("late", {"a<new _1>", "a(late _1)", "_1:=a", "_1:=_1", "tau"}),
        ("reduction", {"tau"}),
    ],
)
def test_labels(semantics, labels):
    assert set(load(None, "new z.a<z> | a(x)", semantics=semantics).lts().labels) == labels


def test_a_step_names_sender_and_receiver_and_extrudes_the_scope():
    process = load(CONTEXT, "Child(c) | Parent(c)", semantics="reduction")
    ((step, target),) = process.steps(process.initial)
    assert step == Step("tau", (Party("Parent", "c<span>"), Party("Child", "c(span)")), "c<span>")
    assert process.show(target) == "new span.(span<done>.0 | span(result).0)"


def test_dead_names_are_collected_and_global_names_are_not_captured():
    assert load(Source("m.pi", "P = new x.a<x>.x().P"), "P").lts().n_states == 2
    assert answer("a(b).Q", "a(c).b<>", text="Q = b<>").verdict is HOLDS


@pytest.mark.integration
def test_a_difference_may_lie_deeper_than_pythons_stack():
    assert len(answer("a<>." * 1100 + "0", "a<>." * 1101 + "0").trace) == 1101


def test_outside_finite_control(monkeypatch):
    monkeypatch.setattr(budget, "VISITS_MAX", 2000)
    assert answer("!a().b<>", "!a().b<>.b<>").verdict is VIOLATED
    assert answer("!tau.b<> + c<>", "tau.0", "weak-late").verdict is VIOLATED
    assert answer("!a<>", "P", text="P = a<>.P").verdict is HOLDS
    endless = answer("!a().b<>", "P", text="P = a().(b<> | P)")
    assert endless.verdict is UNKNOWN
    assert "2,000 parallel components" in endless.reason
    with pytest.raises(BoundError, match="more than 10 states"):
        load(None, "!a().b<>").lts(Bounds(states=10))


@pytest.mark.parametrize(("broken", "right"), [("attacks", "b<>"), ("replies", "a<>.[a=b]tau")])
def test_wrong_evidence_fails_its_replay(monkeypatch, broken, right):
    monkeypatch.setattr(Game, broken, lambda *_: iter(()))
    with pytest.raises(AssertionError):
        answer("a<>", right)


@pytest.mark.integration
def test_the_shared_pairs_and_the_handover():
    for row in rows_in(shared("algebra/pi/pairs.csv")):
        for relation in RELATIONS:
            wanted = HOLDS if row[relation.replace("-", "_")] == "yes" else VIOLATED
            assert answer(row["left"], row["right"], relation).verdict is wanted, row
    text = shared("algebra/pi/handover/handover.pi").read_text("utf-8")
    assert answer("System", "S", "weak-early", text).verdict is HOLDS


def judged(table, term="Context"):
    case, process = mobile.case(Recording(build(table)), load(CONTEXT, term))
    return Judge(Specification(process, on_the_fly=True)).outcome(case)


@pytest.mark.integration
@pytest.mark.parametrize("world", [Own, Sdk])
@pytest.mark.parametrize("tasks", [True, False])
def test_the_runtime_conforms_unless_it_sends_on_the_wrong_channel(world, tasks):
    good = judged(recorded(propagation, world, tasks=tasks))
    assert (good.exists, good.forall, len(good.run)) == (HOLDS, HOLDS, 4)
    bad = judged(recorded(partial(propagation, wrong=True), world, tasks=tasks))
    assert bad.exists is VIOLATED
    assert any(offer.endswith("<done>") for offer in bad.offered)


def test_a_run_is_a_partial_order():
    outcome = judged(recorded(propagation), "!Parent(spawn) | spawn(s).s<done>.Child(spawn)")
    assert (outcome.exists, outcome.forall) == (HOLDS, VIOLATED)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("sends", "verdict"),
    [
        ("spawn:a a:1 spawn:b b:1", HOLDS),
        ("spawn:a a:1 spawn:a", VIOLATED),  # a restricted name is new
        ("spawn:1 a:1", VIOLATED),  # data is no channel
        ("b:a", VIOLATED),  # a free name is matched by its spelling
        ("a:1 spawn:a", VIOLATED),  # forks and joins order the tasks
        ("spawn:a a:", HOLDS),  # not received
        ("spawn:a b:", VIOLATED),
        ("queue:1", UNKNOWN),
        ("", UNKNOWN),
    ],
)
def test_channels_are_matched_to_names(sends, verdict):
    async def program(tracer):
        pi = PiCalculusContext(tracer)
        made = {x: pi.new_channel(x) for x in ("spawn", "a", "b")}
        made["queue"] = Channel(1, name="queue", tracer=tracer)
        for x, y in (send.split(":") for send in sends.split()):
            if y:
                await pi.parallel(pi.send(made[x], made.get(y, y)), pi.receive(made[x]))
            else:
                waiting = asyncio.create_task(pi.send(made[x], 1))
                await settled()
                assert not waiting.done()

    assert judged(recorded(program)).exists is verdict
