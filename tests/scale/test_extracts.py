"""Checks that need their spans whole: they get no others, and give the report of the whole."""

from __future__ import annotations

from functools import cache

import pytest
from tests.support import lossy_worlds as worlds
from tests.support import summary_spans
from tests.support.parts import InProcessEngine, as_data, check_in_parts, compare, differences
from tests.support.paths import ROOT
from tests.support.runs import access, process, register
from tests.support.turing_worlds import ran

import spanproof
from spanproof import Recording, Table, Verdict
from spanproof.experiments.trials import trial
from spanproof.protocols.catalogue import protocol
from spanproof.scale.rounds import MEMORY_PER_BYTE
from spanproof.simulation.traces import table_of
from spanproof.topics.machines.pram.answer import played
from spanproof.topics.machines.pram.programs import PROGRAMS
from spanproof.topics.machines.turing.line import parse
from spanproof.topics.machines.turing.spans import trace_of
from spanproof.vocabulary.consensus import CLUSTER

pytestmark = pytest.mark.integration

THREADS = "race,deadlock,lock,channel,actor"
ALL = f"{THREADS},consistency,consensus,turing,pram,parallelism"
FILES = [
    str(path.relative_to(ROOT))
    for pattern in (
        "examples/shop/recorded/*.jsonl.gz",
        "examples/parallel/*.gz",
        "examples/consensus/*.log",
        "tests/data/concurrency/actors/*.json*",
        "tests/data/concurrency/channels/*.json*",
        "tests/data/concurrency/deadlocks/*.jsonl*",
        "tests/data/hanging/*.json*",
        "tests/data/consistency/told/*.jsonl",
        "tests/data/machines/pram/*.json",
    )
    for path in sorted(ROOT.glob(pattern))
    if path.name not in ("mine.log", "orders.log")  # which need their map or monitor
]
QUICK = ("causal.jsonl", "never_recovers.json", "importing.jsonl.gz")


class Tight(InProcessEngine):
    """Has room for every part, and then so many bytes for what is gathered."""

    def __init__(self, n_bytes: int) -> None:
        super().__init__()
        self._n_bytes, self.gathered = n_bytes, 0

    def run(self, stage):
        if stage.name == "normalising":
            self.task_bytes = self._n_bytes
        if stage.name == "checking gathered spans":
            groups = self.messages[stage.reads[0]].values()
            self.gathered = max(self.gathered, sum(one.size for group in groups for one in group))
        return super().run(stage)


def too_little(source, only: str) -> int:
    """Room for most of the spans that these checks gather, but not for all."""
    engine = Tight(10**9)
    check_in_parts(source, 1, engine=engine, only=only)
    return int(0.95 * MEMORY_PER_BYTE * engine.gathered)


def within(n_bytes: int, source, only: str, n_parts: int = 2):
    return check_in_parts(source, n_parts, engine=Tight(n_bytes), only=only)


def assert_same(n_bytes: int, source, only: str, n_parts: int = 2) -> None:
    whole = spanproof.check(source, only=only)
    assert compare(as_data(whole), as_data(within(n_bytes, source, only, n_parts))) == []


@cache
def others() -> Table:
    """Spans of which none concerns these checks. They take 1.5 MB when gathered."""
    return Recording(process(9, [("get", {"n": n}) for n in range(1500)], pid=99)).spans


@pytest.mark.extended
@pytest.mark.parametrize(
    "path",
    [pytest.param(p, marks=() if p.endswith(QUICK) else pytest.mark.extended) for p in FILES],
)
def test_parts_give_the_report_of_the_whole(path):
    assert differences(ROOT / path, 3, only=ALL) == []


def test_machines_are_compared_across_parts():
    tables = [played(PROGRAMS[name], [4], seed=1)[0] for name in ("or", "prefix-sum")]
    tables += [spanproof.read(ROOT / "tests/data/machines/pram/late-write.json"), others()]
    tables += [trace_of(ran("m", parse("1RB1LB_1LA1RZ")), max_steps=9)]
    assert_same(300_000, Table.concat(tables), "pram,turing", 3)


def test_other_spans_take_no_room():
    racing = [access(task, 1, turn) for turn, task in enumerate("ab", 1)]
    own = process(0, [*racing, *register("w1", "w2", "r1")], **{"host.name": "a"})
    table = Table.concat([others(), Recording(own).spans])
    assert len(spanproof.check(table, only="race,consistency").counts) > 1
    assert_same(300_000, table, "race,consistency")


@pytest.mark.parametrize(
    ("lives", "only"),
    [
        ([process(at, [access("a", 1, 1), access("a", 2, 2)]) for at in (0, 5)], "race"),
        ([process(at, register("r0", "w1"), pid=at) for at in (1, 5)], "consistency"),
    ],
)
def test_restarts_and_runs_need_all_spans(lives, only):
    table = Table.concat([others(), Recording(b"".join(lives)).spans])
    assert_same(10**9, table, only)
    (result,) = within(300_000, table, only).checks
    assert result.verdict is Verdict.UNKNOWN
    assert "must be checked together" in result.reason


def test_processes_are_judged_apart_if_they_do_not_fit_together():
    steps = [access("a", n, n) for n in range(1, 40)]
    names = [{"service.instance.id": f"worker-{n}"} for n in range(24)]
    correct = b"".join(process(0, steps, **name) for name in names)
    size = too_little(correct, "race")
    assert_same(size, correct, "race,channel", 4)
    racy = correct + process(0, [access("a", 1, 1), access("b", 1, 2)])
    whole, parts = spanproof.check(racy, only="race"), within(size, racy, "race", 4)
    assert (parts.verdict, parts.counts) == (Verdict.VIOLATED, whole.counts)
    assert [f.spans for f in parts.findings] == [f.spans for f in whole.findings]
    assert within(size // 50, racy, "race", 4).verdict is Verdict.UNKNOWN


def test_clusters_are_judged_apart_and_evidence_has_the_rows_of_the_whole():
    def cluster(n: int) -> list:
        calls = [(node, "step", {}, [("became_leader", {"term": term})]) for node, term in terms]
        about = {CLUSTER: str(n)}
        return summary_spans.written(calls, lambda v: about | {"service.instance.id": f"{n}{v}"})

    terms = [*(("a", term) for term in range(1, 40)), ("b", 7)]
    table = Recording([span for n in range(8) for span in cluster(n)]).spans
    assert spanproof.check(table, only="consensus").counts == {"raft.election_safety": 8}
    assert_same(too_little(table, "consensus"), table, "consensus", 4)


@pytest.mark.extended
def test_programs_and_protocols_side_by_side():
    way = worlds.Way(sdk=True, rooted=True)
    programs = (worlds.race, worlds.inversion, worlds.lost_message, worlds.given_up, worlds.topic)
    assert differences(Table.concat(worlds.recorded(p, way, p.__name__) for p in programs), 3) == []
    runs = (
        trial(protocol(name), faults="random,duration=1500ms", mutant=mutant).run(1)
        for name, mutant in (("raft", "half-quorum"), ("paxos", ""), ("paxos", "own-value"))
    )
    assert differences(Table.concat(table_of(run.world, "") for run in runs), 3, only=ALL) == []


def test_a_window_stays_one_in_parts():
    spans = process(0, register("w1", "r7"))
    assert differences(spans, 2, reading={"missing": "before"}) == []
    assert check_in_parts(spans, 2, reading={"missing": "before"}).verdict is Verdict.UNKNOWN
