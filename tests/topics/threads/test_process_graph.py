"""The wait-for graph over processes on made-up standstills: against the definition, and broken."""

from __future__ import annotations

import random
from pathlib import Path
from typing import Any

import pytest
from tests.support.properties import count_examples

import spanproof
from spanproof import Report, Verdict
from spanproof.runtime import Recorder
from spanproof.vocabulary import interprocess as shared
from spanproof.vocabulary import standstill as names
from spanproof.vocabulary.concurrency import PROC, PROGRAM, SEQ, TASK_RUN
from spanproof.vocabulary.standstill import Doing, Fact

pytestmark = pytest.mark.integration

Events = dict[int, list[tuple[str, dict[str, Any]]]]  # by process


def make_events(wants: dict[int, int], moved: set[int]) -> Events:
    """Each process holds its own lock and wants another's. Some have run before the census."""
    events: Events = {}
    for pid, other in wants.items():
        wait = {names.DOING: "shared_lock", names.ENDS_BY: "shared", shared.SLEEP: f"{pid}:1"}
        events[pid] = [
            (names.STANDING, {PROC: f"T{pid}", shared.NEEDS: [f"lock:{other}"], **wait}),
            (
                names.FACT,
                Fact("holds", f"T{pid}", "owned", "a.py:1", f"lock:{pid}").to_attributes(),
            ),
        ]
        sleeps = [f"{pid}:{1 + (pid in moved)}"]
        events[1].append((shared.PROCESS, {shared.PID: pid, shared.SLEEPS: sleeps}))
    return events


def judge(folder: Path, events: Events, **attributes: Any) -> Report:
    with (folder / "x.jsonl").open("wb") as file:
        for pid, own in events.items():
            recorder = Recorder({"process.pid": pid}, environment={})
            fields = {
                names.WHOLE: True,
                names.FORKED: pid > 1,
                shared.ROOT_PID: 1,
                shared.CENSUS_NS: 1,
            }
            span = recorder.get_tracer("test").start_span(
                names.STANDSTILL, attributes=fields | attributes
            )
            for event in own:
                span.add_event(*event)
            recorder.dump(file)
    return spanproof.check(folder / "x.jsonl", only="deadlock")


def test_a_cycle_is_proved_only_if_one_census_saw_all_its_waits(tmp_path: Path) -> None:
    rng, codes = random.Random(36), set()
    for _ in range(count_examples(30)):
        pids = range(1, rng.randint(2, 6))
        wants = {pid: rng.choice(pids) for pid in pids}
        moved = {pid for pid in pids if rng.random() < 0.3}
        stuck = set(pids) - moved
        for _round in pids:
            stuck = {pid for pid in stuck if wants[pid] in stuck}
        code = judge(tmp_path, make_events(wants, moved)).findings[0].code
        assert code == ("deadlock.actual" if stuck else "deadlock.standstill"), (wants, moved)
        codes.add(code)
    assert len(codes) == 2


@pytest.mark.parametrize("doubt", [{shared.CENSUS_NS: 0}, {names.HANDLED: ["SIGALRM"]}])
def test_no_census_or_an_alarm_leaves_a_cycle_unproved(
    doubt: dict[str, Any], tmp_path: Path
) -> None:
    report = judge(tmp_path, make_events({1: 2, 2: 1}, set()), **doubt)
    assert report.findings[0].code == "deadlock.standstill"
    assert "wait for each other" in report.findings[0].message


@pytest.mark.parametrize(("last_s", "is_unended"), [(2, False), (9, True)])
def test_a_child_may_outlive_the_program(last_s: int, is_unended: bool, tmp_path: Path) -> None:
    with (tmp_path / "x.jsonl").open("wb") as file:
        for pid, start_s in (1, 1), (2, last_s):
            recorder = Recorder({"process.pid": pid}, environment={})
            fields = {PROC: f"MainThread#{pid}", SEQ: 1, PROGRAM: pid == 1}
            span = recorder.get_tracer("test").start_span(
                TASK_RUN, attributes=fields, start_time=start_s * 10**9
            )
            if pid == 1:
                span.end(3 * 10**9)
            recorder.dump(file)
    report = spanproof.check(tmp_path / "x.jsonl", only="deadlock")
    assert ("had not ended" in report.text()) is is_unended


@pytest.mark.parametrize("n", [40, pytest.param(500, marks=pytest.mark.extended)])
def test_broken_events_are_judged(n: int, tmp_path: Path) -> None:
    rng = random.Random(7)
    resources = [kind.of(n) for kind in shared.Resource for n in (1, 2)]
    lists = [rng.sample(resources, rng.choice((1, 1, 12))) for _ in range(60)]
    likely: dict[str, list[Any]] = {
        names.DOING: list(map(str, Doing)),
        names.FACT_KIND: list(map(str, shared.ProcessFact)),
        names.FACT_OBJECT: resources,
        **dict.fromkeys((shared.NEEDS, shared.HAS, shared.STREAMS), lists),
    }
    for _ in range(count_examples(n)):
        events = make_events({1: 2, 2: 3, 3: 1}, set())
        for name, fields in (event for own in events.values() for event in own):
            for key in names.SPANS[name][1]:
                if key in likely and rng.random() < 0.7:
                    fields[key] = rng.choice(likely[key])
                elif rng.random() < 0.1:
                    fields[key] = rng.choice([7, -1, True, "{0}", b"\xff", [1, 2], 0.5, ""])
        report = judge(tmp_path, events)
        assert report.verdict is not Verdict.HOLDS
        assert report.findings, report.text()
