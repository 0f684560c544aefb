"""Races: what published and exhausted traces have, what the definitions say, and laws."""

from __future__ import annotations

import gzip
import json
import random
from collections import Counter, defaultdict
from dataclasses import replace
from functools import cache
from typing import Any

import numpy as np
import pytest
from tests.oracles import races as plain
from tests.support.paths import OURS
from tests.support.properties import draw_seeds
from tests.support.race_traces import parsed, trace
from tests.support.shared import rows_in, shared, shared_cases

from spanproof.errors import UsageError
from spanproof.execution import Execution, Op
from spanproof.execution.sections import matched
from spanproof.findings import Judgement
from spanproof.formats.std.reader import execution_of
from spanproof.topics.threads.race import happens_before as ordering
from spanproof.topics.threads.race import lines as race_lines
from spanproof.topics.threads.race import search
from spanproof.topics.threads.race import sync_preserving as preserving
from spanproof.topics.threads.race.judge import judge_execution

pytestmark = pytest.mark.kernels

FOLDER = OURS / "concurrency/races"
CODES = {
    "race.happens_before": "hb",
    "race.schedulable": "shb",
    "race.sync_preserving": "sync_preserving",
    "race.predictable": "predictable",
}


def read(name: str) -> Execution:
    """A recorded run of others."""
    stored = shared(f"concurrency/races/{name}").read_bytes()
    return execution_of(gzip.decompress(stored) if name.endswith(".gz") else stored)


def of(text: str) -> Execution:
    """A line an event, separated by blanks too."""
    return execution_of("\n".join(text.split()))


def racy(judgement: Judgement) -> dict[str, set[int]]:
    found = defaultdict(set)
    for finding in judgement.findings:
        if finding.code in CODES:
            found[CODES[finding.code]].add(finding.evidence["event"])
    return found


# -- traces with published or exhausted verdicts


@cache
def expected() -> dict[str, dict[str, list[int]]]:
    return json.loads(shared("concurrency/races/expected_events.json").read_text("utf-8"))


@pytest.mark.integration
@pytest.mark.parametrize("name", shared_cases(expected))
def test_recorded_runs_have_the_races_they_are_known_for(name: str) -> None:
    judgement = judge_execution(read(name))
    assert racy(judgement) == {code: set(events) for code, events in expected()[name].items()}
    for code, name_ in CODES.items():
        assert judgement.counts.get(code, 0) == len(expected()[name].get(name_, ()))


@pytest.mark.integration
@pytest.mark.compiled
def test_a_long_run_has_the_counts_it_is_known_for() -> None:
    execution = read("base/jigsaw.std.gz")
    found = racy(judge_execution(execution))
    for row in rows_in(shared("concurrency/races/expected_counts.csv")):
        if row["file"] == "base/jigsaw.std.gz" and row["fork_edges"] == "yes":
            events = sorted(found[row["question"]])
            locations = set(execution.object[events].tolist())
            wanted = int(row["racy_events"]), int(row["racy_locations"])
            assert (len(events), len(locations)) == wanted
            assert events[0] == int(row["first_racy_event"])


def injected() -> dict[str, bool]:
    rows = rows_in(shared("concurrency/races/injected_pairs.csv"))
    return {row["file"]: row["sync_preserving_race"] == "yes" for row in rows}


@pytest.mark.integration
@pytest.mark.parametrize("name", shared_cases(injected))
def test_each_injected_pair_is_predicted_or_hinted_at(name: str) -> None:
    findings = judge_execution(read(name), limit=100).findings
    codes = {f.code for f in findings if f.evidence["location"] == "BUGGY_ADDR"}
    assert codes == {"race.sync_preserving" if injected()[name] else "race.lockset"}


CASES = gzip.decompress((FOLDER / "small.ndjson.gz").read_bytes()).splitlines()
SMALL = [json.loads(line) for line in CASES]


@pytest.mark.integration
@pytest.mark.parametrize("part", range(10))
def test_small_traces_have_the_races_that_exhausting_them_found(part: int) -> None:
    for case in SMALL[part::10]:
        exact = len(case["trace"]) <= 30
        found = racy(judge_execution(execution_of("\n".join(case["trace"])), exact=30 * exact))
        wanted = {name: set(case.get(f"{name}_racy_events", ())) for name in CODES.values()}
        wanted["predictable"] = (
            {later for _, later in case["predictable_pairs"]} if exact else set()
        )
        assert {name: found[name] for name in wanted} == wanted, case["id"]


# -- random runs, with readers, conditions and signals, against the definitions


@pytest.mark.parametrize("seed", draw_seeds(40))
def test_random_runs_have_the_races_of_the_definitions(seed: int) -> None:
    lines = trace(seed, n_events=14, n_threads=4)
    events, found = parsed(lines), racy(judge_execution(execution_of("\n".join(lines)), exact=30))
    pairs = plain.predictable(events)
    assert found["hb"] == plain.happens_before(events)
    assert found["shb"] == plain.happens_before(events, schedulable=True)
    assert found["sync_preserving"] == plain.sync_preserving(events)
    assert found["predictable"] == {later for _, later in pairs}
    assert found["shb"] <= found["sync_preserving"] <= found["predictable"]
    assert not found["hb"] or min(found["hb"]) in found["predictable"]


@pytest.mark.parametrize(
    ("text", "racy_events"),
    [
        ("T0|w(x) T2|r(x) T0|join(T3) T0|w(x)", {1, 3}),  # neither forked nor seen
        ("T1|w(x) T2|acq(a) T0|r(y) T2|join(T3) T2|w(x)", {4}),
        ("T0|fork(T1) T2|w(x) T0|join(T1) T0|r(x) T0|r(y) T3|w(y)", {3, 5}),
    ],
)
def test_a_joined_thread_may_have_done_nothing(
    text: str, racy_events: set[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Whatever stood in memory before."""
    monkeypatch.setattr(np, "empty", lambda shape, dtype=float: np.full(shape, 77, dtype))
    found = racy(judge_execution(of(text)))
    assert found == dict.fromkeys(("hb", "shb", "sync_preserving"), racy_events)


def schedule_of(evidence: dict[str, Any], threads: list[str]) -> list[int]:
    witness = evidence["witness"]
    if "then" in witness:
        return [*range(witness["as_recorded_before"]), *witness["then"]]
    stops, event = witness["as_recorded_but_before"], evidence["event"]
    return [i for i in range(event) if i < stops.get(threads[i], event)]


@pytest.mark.parametrize("seed", draw_seeds(40))
def test_every_schedule_given_leads_to_its_race(seed: int) -> None:
    lines = trace(seed, n_events=24, n_threads=6)
    events = parsed(lines)
    threads = [event.thread for event in events]
    for finding in judge_execution(execution_of("\n".join(lines)), exact=16).findings:
        if finding.code not in ("race.happens_before", "race.lockset"):
            evidence = finding.evidence
            pair = evidence["earlier_event"], evidence["event"]
            assert plain.runs(events, schedule_of(evidence, threads), pair)


@pytest.mark.parametrize("seed", draw_seeds(30))
def test_a_schedule_runs_if_the_definitions_let_it(seed: int) -> None:
    """Any prefix of each line, most of them wrong."""
    chance, lines = random.Random(seed), trace(seed, n_events=14, n_threads=3)
    events, execution = parsed(lines), execution_of("\n".join(lines))
    where = ordering.room(execution)
    laid = race_lines.lines(execution, where, matched(execution).ends)
    rows = range(len(events))
    pairs = [(j, i) for j in rows for i in range(j) if plain.conflict(events[i], events[j])]
    if not pairs:
        return
    chosen = np.array([chance.choice(pairs) for _ in range(200)])
    until = np.zeros((len(chosen), where.width), np.int32)
    ends = [*laid.first[2::2].tolist(), laid.entry.size // 4]
    line = where.slot[execution.thread]
    for k, pair in enumerate(chosen):
        for s, end in enumerate(ends):
            # A line stops only before an event. The twin knows no entry for a thread's start.
            until[k, s] = chance.choice([*laid.at[line == s], end])
        until[k, line[pair]] = laid.at[pair]
    runs = preserving.replayed(execution, where, laid, chosen, until)
    for k, (later, earlier) in enumerate(chosen.tolist()):
        schedule = [i for i in rows if laid.at[i] < until[k, line[i]]]
        assert runs[k] == plain.runs(events, schedule, (earlier, later))


@pytest.mark.integration
@pytest.mark.parametrize(
    ("text", "ordered", "kept"),
    [
        ("T1|w(x) T1|post(s,1) T2|take(s,1) T2|r(x)", True, True),
        ("T1|acq(l) T1|wait(c,l) T2|w(x) T2|notify(c) T1|wake(c,l) T1|r(x)", True, True),
        ("T1|acq(l) T1|wait(c,l) T2|notify(c) T2|w(x) T1|wake(c,l) T1|r(x)", False, False),
        ("T1|w(x) T1|acq(l) T1|wait(c,l) T2|acq(l) T2|r(x)", True, False),
        ("T1|w(x) T1|racq(l) T1|rrel(l) T2|acq(l) T2|r(x)", True, False),
        ("T1|w(x) T1|acq(l) T1|rel(l) T2|racq(l) T2|r(x)", True, False),
        ("T1|w(x) T1|racq(l) T1|rrel(l) T2|racq(l) T2|r(x)", False, False),
        ("T1|racq(l) T1|w(x) T1|rrel(l) T2|racq(l) T2|w(x)", False, False),
        ("T1|racq(l) T1|w(x) T1|rrel(l) T2|racq(l) T2|r(x)", False, False),
        ("T1|racq(l) T1|r(x) T1|rrel(l) T2|racq(l) T2|w(x)", False, False),
        ("T1|racq(l) T1|r(x) T1|rrel(l) T2|acq(l) T2|w(x)", True, True),
        ("T1|acq(l) T1|w(x) T1|rel(l) T2|racq(l) T2|r(x)", True, True),
        ("T1|w(x) T1|fork(2) T2|r(x)", True, True),
        ("T1|fork(2) T1|w(x) T2|r(x)", False, False),
        ("T1|fork(2) T2|w(x) T1|join(2) T1|r(x)", True, True),
        ("T1|w(x) T1|acq(l) T1|rel(l) T1|w(x) T2|acq(l) T2|r(x)", False, False),
    ],
)
def test_what_orders_two_accesses(text: str, ordered: bool, kept: bool) -> None:
    """In this run, and under every schedule."""
    judgement = judge_execution(of(text))
    found, last = racy(judgement), len(text.split()) - 1
    assert found["hb"] == (set() if ordered else {last})
    assert found["sync_preserving"] == (set() if kept else {last})
    # None was dropped because its schedule does not run.
    assert judgement.counts == Counter(finding.code for finding in judgement.findings)


def test_a_schedule_that_leaves_a_lock_with_somebody_does_not_run() -> None:
    execution = of("T1|acq(l) T1|w(x) T1|rel(l) T2|acq(l) T2|w(x)")
    where = ordering.room(execution)
    laid = race_lines.lines(execution, where, matched(execution).ends)
    pair, until = np.array([[4, 1]]), laid.at[[[1, 4]]]
    assert not preserving.replayed(execution, where, laid, pair, until).any()


# -- laws beyond the reach of the definitions


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(10))
def test_more_than_fits_at_once_changes_nothing(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    execution = execution_of("\n".join(trace(seed, n_events=80, n_threads=6)))
    whole = judge_execution(execution)
    monkeypatch.setattr(preserving, "CELLS_MAX", 12)
    monkeypatch.setattr(search, "CELLS_MAX", 12)
    assert judge_execution(execution) == whole


def test_many_threads_in_turn_need_few_clocks_and_keep_their_races() -> None:
    """Each is joined before the next begins; the last two are not."""
    lines = [f"T0|fork({t})\nT{t}|w(x)\nT0|join({t})" for t in range(1, 400)]
    lines += ["T0|fork(400)\nT0|fork(401)\nT400|w(x)\nT401|w(x)"]
    execution = execution_of("\n".join(lines))
    assert ordering.room(execution).width == 3
    n = len(execution)
    assert racy(judge_execution(execution))["shb"] == {n - 1}


def test_readers_at_once_are_remembered_each() -> None:
    """A vector of reads, reset by the write that follows all of them; more than a few."""
    n = 90
    forks = [f"T0|fork({t})" for t in range(1, n)]
    reads = [f"T{t}|r(x{k})" for k in range(80) for t in range(1, n, 30)]
    text = "\n".join(["T0|w(x0)", *forks, *reads, "T1|w(x7)", "T31|w(x7)", "T31|r(x8)"])
    found = racy(judge_execution(execution_of(text)))
    assert found["shb"] == {len(forks) + 1 + len(reads), len(forks) + 2 + len(reads)}


def test_a_lock_at_every_access_leaves_nothing_to_say() -> None:
    text = "T1|acq(l) T1|w(x) T1|rel(l) T2|acq(l) T2|acq(m) T2|w(x) T2|rel(m) T2|rel(l)"
    judgement = judge_execution(of(text))
    assert (judgement.findings, judgement.counts, judgement.lacking) == ((), {}, "")


def test_a_limit_tells_each_kind_once_under_its_strongest_code() -> None:
    loop = "\n".join("T1|w(x)|a\nT2|r(x)|b\nT1|w(y)|a\nT2|w(y)|c" for _ in range(5))
    judgement = judge_execution(execution_of(loop), limit=1)
    assert judgement.counts == {"race.schedulable": 2}
    (finding,) = judgement.findings
    assert (finding.evidence["location"], finding.evidence["events"]) == ("x", 9)
    assert judge_execution(execution_of(loop), limit=100).counts == judgement.counts


def test_hundreds_of_locations_remember_all_their_readers() -> None:
    """Each write races with the read before the last."""
    steps = ("T1|r", "T2|r", "T2|w")
    found = racy(judge_execution(of(" ".join(f"{s}(x{i})" for s in steps for i in range(200)))))
    assert found["hb"] == found["shb"] == set(range(400, 600))


def test_the_evidence_names_both_accesses_and_the_edge_that_came_last() -> None:
    text = """T1|w(x)|a:1 T1|acq(l)|a:2 T1|rel(l)|a:3 T1|w(x)|a:4
              T2|acq(l)|b:1 T2|rel(l)|b:2 T2|acq(m)|b:3 T2|r(x)|b:4"""
    (finding,) = judge_execution(of(text), limit=5).findings
    assert finding.message == "x: T2 reads it at b:4, and T1 writes it at a:4"
    assert finding.evidence == {
        "event": 7,
        "earlier_event": 3,
        "location": "x",
        "operations": ["read", "write"],
        "threads": ["T2", "T1"],
        "places": ["b:4", "a:4"],
        "locks": [["m"], []],
        "last_handover": {
            "operation": "acquire",
            "object": "l",
            "from_event": 2,
            "to_event": 4,
        },
        "events": 1,
        "witness": {"as_recorded_but_before": {"T1": 3}},
    }


@pytest.mark.parametrize(
    ("before", "handover", "locks"),
    [
        ("T1|fork(T2)", ["fork", "T2", 0, 0], []),
        ("T2|acq(l) T2|wait(c,l) T1|notify(c) T2|wake(c,l)", ["wake", "c", 2, 3], ["l"]),
        ("T2|acq(l) T2|wait(c,l) T1|acq(l) T1|rel(l) T2|wake(c,l)", ["wake", "l", 3, 4], ["l"]),
        ("T1|acq(l) T1|rel(l) T2|acq(l) T2|acq(m)", ["acquire", "l", 1, 2], ["m", "l"]),
    ],
)
def test_the_evidence_names_each_kind_of_handover_and_the_locks_held(before, handover, locks):
    (finding,) = judge_execution(of(f"{before} T1|w(x) T2|w(x)"), limit=5).findings
    assert list(finding.evidence["last_handover"].values()) == handover
    assert finding.evidence["locks"] == [locks, []]


def test_nothing_is_judged_where_the_first_event_breaks_the_rules_of_locks():
    execution = of("T1|acq(l) T1|w(x) T2|w(x)")
    op = execution.op.copy()
    op[0] = Op.RELEASE
    judgement = judge_execution(replace(execution, op=op))
    assert "inconsistent from event 0" in judgement.lacking
    assert not judgement.findings


def test_unknown_where_accesses_are_missing() -> None:
    assert "no access" in judge_execution(of("T1|acq(l) T1|rel(l)")).lacking
    assert "dropped" in judge_execution(replace(of("T1|r(x)"), lossy=True)).lacking


def test_more_threads_than_clocks_have_room_for(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ordering, "BYTES_MAX", 4)
    assert "2 concurrent threads" in judge_execution(of("T1|w(x) T2|w(x)")).lacking
    assert not judge_execution(of("T1|w(x) T2|w(y)")).lacking


def test_what_breaks_the_rules_of_locks_ends_what_is_judged() -> None:
    execution = of("T1|w(x) T2|w(x) T1|acq(l) T1|rel(l) T2|acq(l) T2|w(x) T1|w(x)")
    op = execution.op.copy()
    op[3] = Op.GIVE_UP  # the release is lost
    judgement = judge_execution(replace(execution, op=op))
    assert "inconsistent from event 4" in judgement.lacking
    assert racy(judgement)["shb"] == {1}


def test_a_budget_that_is_spent_is_said(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(search, "SEARCHED_MAX", 0)
    text = "T1|w(x) T1|acq(l) T1|rel(l) T2|acq(l) T2|rel(l) T2|w(x)"
    assert "0 of 1 locations" in judge_execution(of(text), limit=1).lacking
    assert racy(judge_execution(of(text)))["sync_preserving"] == {5}


def test_windows_are_bounded_and_overlap() -> None:
    with pytest.raises(UsageError, match="31"):
        judge_execution(of("T1|r(x)"), exact=31)
    idle = " ".join(f"T3|r(z{k})" for k in range(100))
    near = "T1|w(x) T1|acq(l) T1|rel(l) T2|acq(l) T2|rel(l) T2|w(x)"
    judgement = judge_execution(of(f"{idle} {near} {idle}"), exact=12)
    assert racy(judgement)["predictable"] == {105}
    assert judgement.figures["race.windows"]["events"] == 12


@pytest.mark.integration
def test_the_same_execution_has_the_same_judgement() -> None:
    text = "\n".join(trace(3, n_events=120, n_threads=8))
    assert judge_execution(execution_of(text)) == judge_execution(execution_of(text))
    assert np.array_equal(execution_of(text).object, execution_of(text).object)


def test_a_hint_is_of_accesses_without_a_lock_in_common():
    """The first thread writes alone, and reads in the end: neither needs a lock."""
    under = "{t}|acq(l) {t}|r(x) {t}|w(x) {t}|rel(l)"
    both = " ".join(under.format(t=t) for t in ("T2", "T3"))
    text = f"T1|w(x) T1|fork(T2) T1|fork(T3) {both} T1|join(T2) T1|join(T3) T1|r(x)"
    assert judge_execution(execution_of(text.replace(" ", "\n"))).counts == {}
    handed = "T1|w(x) T1|acq(l) T1|w(y) T1|rel(l) T2|acq(l) T2|r(y) T2|rel(l) T2|w(x)"
    assert judge_execution(execution_of(handed.replace(" ", "\n"))).counts == {"race.lockset": 1}
