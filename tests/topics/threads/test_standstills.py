"""The judge of standstills on made-up ones: against the definition, and on broken attributes."""

from __future__ import annotations

import random
from time import time_ns
from typing import Any

import pytest
from tests.support.properties import count_examples

import spanproof
from spanproof import Harm, Report, Verdict
from spanproof.runtime import Recorder
from spanproof.topics.threads.deadlock.advice import ADVICE
from spanproof.topics.threads.deadlock.standstill.past import Past
from spanproof.topics.threads.deadlock.standstill.reading import standstills_of
from spanproof.topics.threads.deadlock.standstill.roots import roots_of
from spanproof.vocabulary import concurrency
from spanproof.vocabulary import standstill as names
from spanproof.vocabulary.concurrency import CODE_LINE, CODE_PATH
from spanproof.vocabulary.standstill import Doing, EndsBy

Party = dict[str, Any]
ACTUAL, STANDSTILL = "deadlock.actual", "deadlock.standstill"


def stood(parties: list[Party], **attributes: Any) -> Recorder:
    recorder = Recorder(environment={})
    span = recorder.get_tracer("test").start_span(
        names.STANDSTILL, attributes={names.WHOLE: True, names.STILL_MS: 1000, **attributes}
    )
    for party in parties:
        span.add_event(names.STANDING, party)
    return recorder


def judged(recorder: Recorder) -> Report:
    return spanproof.check(recorder.table(open=True), only="deadlock")


def party(name: str, doing: Doing, ends_by: EndsBy, *on: str, behind: str = "") -> Party:
    fields = {names.DOING: doing.value, names.ENDS_BY: ends_by.value, names.BEHIND: behind}
    return {concurrency.PROC: name, names.WAITS_FOR: list(on), **fields}


def any_parties(rng: random.Random) -> list[Party]:
    every = [f"T{n}" for n in range(rng.randint(1, 6))]
    doings = [doing for doing in Doing if doing is not Doing.FORKED_LOCK]
    return [
        party(
            name,
            rng.choice(doings),
            rng.choices(list(EndsBy), [10, 6, 6, 1, 2, 1])[0],
            *rng.sample(every, rng.randint(1, min(2, len(every)))),
            behind=rng.choice(every) * (rng.random() < 0.15),
        )
        for name in every
    ]


def free_by_definition(parties: list[Party]) -> set[str]:
    free: set[str] = set()
    for _round in parties:
        for one in parties:
            on = [name in free for name in one[names.WAITS_FOR]]
            ends = {"all": all(on), "any": any(on), "anyone": bool(free)}.get(
                one[names.ENDS_BY], True
            )
            if ends and one[names.BEHIND] in ("", *free):
                free.add(one[concurrency.PROC])
    return free


def test_stuck_are_those_whom_nothing_frees() -> None:
    rng, codes = random.Random(19), set()
    for _ in range(count_examples(60)):
        parties = any_parties(rng)
        free = free_by_definition(parties)
        recording = spanproof.Recording(stood(parties).table(open=True))
        (process,) = standstills_of(recording.identity, recording.operations)
        for root in roots_of(
            {process: Past(recording.operations, recording.executions[0][1], process)}
        ):
            assert root.stuck == free.isdisjoint(member.name for member in root.members), parties
        report = spanproof.check(recording, only="deadlock")
        first = report.findings[0]
        assert report.verdict is not Verdict.HOLDS
        assert first.code == STANDSTILL or len(free) < len(parties)
        assert first.advice in ADVICE.values() or first.harm is Harm.MINOR
        codes.add(first.code)
    assert codes == {ACTUAL, STANDSTILL}


WAITS = [party("main", Doing.JOIN, EndsBy.ALL, "w"), party("w", Doing.EVENT, EndsBy.ANYONE)]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("attributes", "code"),
    [
        ({}, ACTUAL),
        ({names.HANDLED: ["SIGHUP"]}, STANDSTILL),
        ({names.OMITTED: 1}, STANDSTILL),
        ({names.WHOLE: False}, STANDSTILL),
    ],
)
def test_a_signal_may_come_from_what_is_not_listed(attributes: Party, code: str) -> None:
    assert [one.code for one in judged(stood(WAITS, **attributes)).findings] == [code]


@pytest.mark.parametrize("n", [10, 11])
def test_each_proven_mistake_is_a_finding_so_that_a_baseline_hides_none(n: int) -> None:
    parties = [
        party(f"T{i}", Doing.LOCK, EndsBy.ALL, f"T{i}") | {CODE_PATH: "a.py", CODE_LINE: i + 1}
        for i in range(n)
    ]
    assert judged(stood(parties)).counts == {ACTUAL: n}


def test_a_member_that_went_on_shows_that_the_end_was_lost() -> None:
    recorder = stood(WAITS)
    later_ns = time_ns() + 10**9
    fields = {concurrency.PROC: "w", concurrency.SEQ: 1}
    span = recorder.get_tracer("test").start_span(
        concurrency.TASK_RUN, None, attributes=fields, start_time=later_ns
    )
    span.end(later_ns)
    assert "deadlock.actual" not in judged(recorder).counts


@pytest.mark.extended
@pytest.mark.parametrize("value", [7, -1, True, "{0} <blink>", b"\xff", [1, 2], 0.5])
def test_attributes_of_any_type_are_judged(value: Any) -> None:
    of_span, of_event, *_ = (attributes for _says, attributes in names.SPANS.values())
    for key in of_event:
        report = judged(stood([WAITS[0] | {key: value}, WAITS[1] | {key: value}]))
        assert report.verdict is not Verdict.HOLDS
    named = [WAITS[0], WAITS[1] | {names.OBJECT: value, names.FUNCTION: value}]
    assert "<blink>" not in judged(stood(named, **dict.fromkeys(of_span, value))).html()


LISTENER = party("server", Doing.SOCKET, EndsBy.OUTSIDE) | {names.OBJECT: "accept"}
OWN = {"code.file.path": "app.py", "code.line.number": 3}
TIMER = party("timer", Doing.EVENT, EndsBy.TIME) | {names.DAEMON: True}
READER = party("handler", Doing.SOCKET, EndsBy.OUTSIDE) | {names.OBJECT: "recv"}
SLEEPER = party("main", Doing.SLEEP, EndsBy.OUTSIDE)


@pytest.mark.parametrize(
    ("parties", "verdict"),
    [
        ([LISTENER], Verdict.HOLDS),
        ([LISTENER, party("worker", Doing.IDLE, EndsBy.ANYONE), TIMER], Verdict.HOLDS),
        ([LISTENER, TIMER | OWN], Verdict.UNKNOWN),
        ([LISTENER, SLEEPER], Verdict.UNKNOWN),
        ([LISTENER, party("main", Doing.EVENT, EndsBy.ANYONE)], Verdict.UNKNOWN),
        ([LISTENER, party("main", Doing.JOIN, EndsBy.ALL, "server")], Verdict.UNKNOWN),
        ([LISTENER, party("worker", Doing.ITEM, EndsBy.ANYONE)], Verdict.UNKNOWN),
        ([party("main", Doing.LOOP, EndsBy.OUTSIDE)], Verdict.UNKNOWN),
        ([SLEEPER], Verdict.VIOLATED),
        ([LISTENER, READER], Verdict.VIOLATED),
        ([LISTENER, party("handler", Doing.RUNS, EndsBy.OUTSIDE)], Verdict.VIOLATED),
        ([LISTENER, party("main", Doing.LOCK, EndsBy.ALL, "server")], Verdict.VIOLATED),
        ([LISTENER, *WAITS], Verdict.VIOLATED),
    ],
)
def test_an_idle_server_does_not_fail(parties: list[Party], verdict: Verdict) -> None:
    report = judged(stood(parties, **{names.INTERRUPTED: "SIGTERM"}))
    assert ([one.code for one in report.findings], report.verdict) == (
        [STANDSTILL],
        verdict,
    )


@pytest.mark.parametrize(("still_ms", "verdict"), [(0, Verdict.UNKNOWN), (1000, Verdict.VIOLATED)])
def test_a_program_that_is_stopped_at_work_does_not_fail(still_ms: int, verdict: Verdict) -> None:
    stop = {names.INTERRUPTED: "SIGTERM", names.WHOLE: False, names.STILL_MS: still_ms}
    assert (
        judged(stood([party("main", Doing.MOVES, EndsBy.OUTSIDE), READER], **stop)).verdict
        is verdict
    )
