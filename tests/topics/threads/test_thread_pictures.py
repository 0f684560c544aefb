"""Pictures of threads: what they say is true of the run, and all of it can be read."""

from __future__ import annotations

import dataclasses
import json
import subprocess
import sys
from itertools import pairwise
from xml.etree import ElementTree as ET

import numpy as np
import pyarrow as pa
import pytest
from rich.cells import cell_len
from tests.oracles import threads as oracle
from tests.support import programs, samples
from tests.support.paths import OURS, ROOT
from tests.support.terminal import render_threads
from tests.support.traces import LATE_CLOCK
from tests.support.viewer import read_documents

from spanproof.cli import main
from spanproof.drawing.characters import short
from spanproof.execution import Execution, Op
from spanproof.findings import Finding, Severity
from spanproof.formats.std.reader import execution_of
from spanproof.report import html
from spanproof.topics.threads.answer import draw_threads
from spanproof.topics.threads.deadlock import judge as deadlock
from spanproof.topics.threads.pictures.edges import nearest
from spanproof.topics.threads.pictures.model import MANY, Picture, Race, Timeline, WaitGraph
from spanproof.topics.threads.pictures.sections import sections
from spanproof.topics.threads.pictures.selection import thread_drawings
from spanproof.topics.threads.pictures.sentences import heading
from spanproof.topics.threads.pictures.svg import svg
from spanproof.topics.threads.pictures.timeline import timeline

DATA = OURS / "concurrency" / "deadlocks"
CASES = {row["file"][6:-4]: row for row in json.loads((DATA / "verdicts.json").read_text("utf-8"))}
SVG = "{http://www.w3.org/2000/svg}"
CHARACTER_PX = 6.63  # at 11 px
WIDTHS = (320, 480, 940, 1240)

HANDED_OVER = """\
T0|fork(T1)|main.py:3
T0|fork(T2)|main.py:4
T1|acq(l)|bank.py:10
T1|rel(l)|bank.py:12
T1|w(balance)|bank.py:14
T2|acq(l)|bank.py:10
T2|rel(l)|bank.py:12
T2|w(balance)|bank.py:14
T2|acq(l)|bank.py:10
T2|rel(l)|bank.py:12
"""


def case(name: str) -> Execution:
    row = CASES[name]
    found = execution_of((DATA / row["file"]).read_text("utf-8"))
    rows = frozenset(found.locks.to_pylist().index(lock) for lock in row["non_reentrant"])
    complete = row["recording"] == "complete"
    return dataclasses.replace(found, complete=complete, non_reentrant=rows)


def drawn(execution: Execution, **options: object) -> tuple[Picture, ...]:
    return thread_drawings(execution, deadlock.judge_execution(execution).findings, **options)


def raced(first: int, second: int, on: str, code: str = "race.schedulable") -> Finding:
    evidence = {"event": second, "earlier_event": first, "location": on}
    return Finding(code=code, severity=Severity.ERROR, message="", rows=(), evidence=evidence)


def race_of(std: str, first: int, second: int, on: str) -> Race:
    (picture,) = thread_drawings(execution_of(std), [raced(first, second, on)])
    assert isinstance(picture, Race)
    return picture


# -- the wait-for graph


@pytest.mark.integration
@pytest.mark.parametrize("name", [n for n, row in CASES.items() if row["actual"] != "none"])
def test_every_deadlock_is_drawn_with_its_members_and_victims(name):
    graph, lanes = drawn(case(name))
    assert isinstance(graph, WaitGraph)
    names = [waiter.name for waiter in graph.waiters]
    members = {names[i] for i in graph.members}
    assert members == set(CASES[name]["actual_members"])
    behind = {w.name for w in graph.waiters if w.wait and w.name not in members}
    assert behind == set(CASES[name]["actual_victims"])
    for i, following in pairwise([*graph.ring, *graph.ring[:1]]):
        assert following in graph.waiters[i].wait.holders
    stuck = {s.who for lane in lanes.lanes for s in lane.stretches if s.stuck and s.waits}
    on_locks = {w.name for w in graph.waiters if w.name in members and w.wait.how != "end"}
    assert {lanes.names[who] for who in stuck} == on_locks


@pytest.mark.integration
@pytest.mark.compiled
def test_random_runs_wait_for_whom_they_are_said_to():
    n_drawn = 0
    for run in programs.runs(5, 300):
        execution = dataclasses.replace(execution_of(run.text), complete=True)
        for graph in drawn(execution):
            if isinstance(graph, WaitGraph) and graph.code == "deadlock.actual":
                n_drawn += 1
                for waiter in graph.waiters:
                    if waiter.wait:
                        told = {graph.waiters[i].name for i in waiter.wait.holders}
                        told.update(waiter.wait.elsewhere)
                        assert told == run.waits_for[waiter.name]
    assert n_drawn > 20


def test_a_deadlock_that_may_happen_says_so():
    graph, _lanes = drawn(case("philosophers_5"))
    assert heading(graph)[0] == "T1, T2, T3 and 2 more may wait for each other"
    assert [w.wait.holders for w in graph.waiters] == [(1,), (2,), (3,), (4,), (0,)]
    assert "lk-may" in svg([graph])
    assert "lk-may" not in svg(drawn(case("abba_deadlocked")), standalone=False)


def test_nothing_found_nothing_drawn():
    execution = case("consistent_order")
    assert drawn(execution) == ()
    (lanes,) = drawn(execution, by="thread")  # asked for, it is there all the same
    assert {lane.name for lane in lanes.lanes} == {"T1", "T2"}


# -- the timeline


@pytest.mark.parametrize("by", ["lock", "thread"])
def test_a_timeline_merges_and_counts_but_loses_nothing(by):
    (run,) = programs.runs(3, 1, n_threads=6, n_steps=400, conditions=False)
    execution = execution_of(run.text)
    found = sections(execution)
    picture = timeline(execution, found, by=by)
    shown = {lane.name for lane in picture.lanes}
    names = execution.locks if by == "lock" else execution.threads
    rows = found.lock if by == "lock" else found.thread
    wanted = [names[int(row)].as_py() for row in rows]
    n_drawn = sum(s.n for lane in picture.lanes for s in lane.stretches)
    n_drawn += sum(lane.n_more for lane in picture.lanes)
    assert n_drawn == sum(name in shown for name in wanted)
    assert shown == set(wanted)


def test_waits_for_signals_last_until_the_thread_goes_on():
    execution = execution_of("T1|notify(s)\nT1|notify(q)\nT2|r(x)\nT1|r(x)\nT2|notify(s)\n")
    op = np.array([Op.AWAIT, Op.AWAIT, Op.READ, Op.TAKE, Op.AWAIT], np.uint8)
    found = sections(dataclasses.replace(execution, op=op))
    rows = list(zip(found.thread.tolist(), found.start.tolist(), found.end.tolist(), strict=True))
    assert rows == [(0, 0, 3), (0, 1, 3), (1, 4, 5)]
    (lanes,) = drawn_by(dataclasses.replace(execution, op=op))
    assert {lane.name for lane in lanes.lanes} == {"s", "q"}


def test_a_hang_is_folded_and_what_led_to_it_is_seen():
    execution = case("three_cycle_deadlocked")
    n = len(execution)
    time_ns = 10**18 + np.arange(n) * 10**6 + (np.arange(n) == n - 1) * 60 * 10**9
    picture = drawn(dataclasses.replace(execution, time_ns=time_ns))[1]
    assert isinstance(picture, Timeline)
    assert [fold.length // 10**9 for fold in picture.folds] == [60]
    assert "⋯ 1 min" in svg([picture])


def test_a_long_recording_is_cut_to_how_the_deadlock_came_about():
    before = "".join(f"T{i % 7}|acq(z)|1\nT{i % 7}|rel(z)|1\n" for i in range(5000))
    picture = drawn(execution_of(before + (DATA / "cases/abba_deadlocked.std").read_text("utf-8")))
    lanes = picture[1]
    assert lanes.start > 9_900
    assert [lane.name for lane in lanes.lanes] == ["a", "b", "z"]


@pytest.mark.integration
@pytest.mark.compiled
def test_a_million_events_become_a_few_hundred_bars():
    many = execution_of("T1|acq(a)|1\nT1|rel(a)|1\nT2|acq(a)|1\nT2|rel(a)|1\n")
    columns = {
        name: np.tile(getattr(many, name), 250_000)
        for name in ("thread", "op", "object", "lock", "token", "place")
    }
    (lanes,) = drawn_by(dataclasses.replace(many, **columns))
    (lane,) = lanes.lanes
    assert sum(s.n for s in lane.stretches) == 500_000
    assert len(lane.stretches) < 300
    assert {s.who for s in lane.stretches} == {MANY}


def drawn_by(execution: Execution) -> tuple[Picture, ...]:
    return thread_drawings(execution, [], by="lock")


# -- a race


@pytest.mark.integration
def test_the_nearest_knowledge_of_another_thread_is_the_definition():
    n_met = 0
    for run in programs.runs(11, 60, conditions=False):
        execution = execution_of(run.text)
        before = oracle.after(run.lines)
        threads = execution.thread.tolist()
        for event, mine in enumerate(threads):
            for thread in set(threads) - {mine}:
                heard = [i for i in before[event] if threads[i] == thread]
                walk = nearest(execution, event, thread, backwards=True)
                assert walk.whole
                assert (walk.edges[0].cause if walk.edges else -1) == max(heard, default=-1)
                told = [
                    i for i, seen in enumerate(before) if threads[i] == thread and event in seen
                ]
                walk = nearest(execution, event, thread, backwards=False)
                assert (walk.edges[-1].effect if walk.edges else -1) == min(told, default=-1)
                n_met += bool(walk.edges)
                for edge in walk.edges:
                    assert edge.cause in before[edge.effect]
                for one, other in pairwise(walk.edges):
                    assert threads[one.effect] == threads[other.cause]
                    assert one.effect <= other.cause
    assert n_met > 1000


def test_the_missing_edge_stands_between_the_accesses():
    picture = race_of(HANDED_OVER, 4, 7, "balance")
    assert [step.at.event for step in picture.steps] == [3, 4, 5, 7]
    assert [step.accused for step in picture.steps] == [False, True, False, True]
    assert [(edge.cause, edge.effect) for edge in picture.edges] == [(0, 2)]
    assert not picture.ordered
    assert "nothing orders them" in svg([picture])
    assert render_threads([picture]) == (
        "T1 and T2 race for balance  T2 last synchronised with T1 before that access\n"
        "   T1\n"
        "   │   T2\n"
        "3  ○   │   T1 releases l  bank.py:12\n"
        "4  ✗   │   T1 writes balance  bank.py:14\n"
        "5  │──▶○   T2 takes l  bank.py:10\n"
        "⋮  ⋮   ⋮   1 event\n"
        "7  │   ✗   T2 writes balance  bank.py:14\n"
    )


def test_an_arrow_leads_to_the_first_who_could_know():
    std = "T1|acq(l)\nT1|rel(l)\nT1|w(x)\n" + "T2|acq(l)\nT2|rel(l)\n" * 3 + "T2|w(x)\n"
    picture = race_of(std, 2, 9, "x")
    assert [step.at.event for step in picture.steps] == [1, 2, 3, 9]


def test_one_who_both_reads_and_writes_is_one_holder():
    std = "T1|racq(l)\nT1|acq(l)\nT2|acq(m)\nT2|rreq(l)\nT1|req(m)\n"
    graph, _lanes = drawn(execution_of(std))
    assert [waiter.wait.holders for waiter in graph.waiters] == [(1,), (0,)]


def test_a_long_way_is_one_arrow():
    std = "T1|acq(a)\nT1|rel(a)\nT1|w(x)\n"
    std += "".join(
        f"{t}|acq({lock})\n{t}|rel({lock})\n"
        for t, lock in zip(("T3", "T3", "T4", "T4"), "abbc", strict=True)
    )
    picture = race_of(std + "T2|acq(c)\nT2|rel(c)\nT2|w(x)\n", 2, 13, "x")
    assert picture.threads == ("T1", "T2")
    assert [(edge.cause, edge.effect, edge.n_between) for edge in picture.edges] == [(0, 2, 2)]
    assert "via 2 more threads" in svg([picture])
    assert "via 2 more threads" in render_threads([picture])


def test_strangers_have_their_start_in_common():
    picture = race_of("T0|fork(T1)\nT0|fork(T2)\nT1|w(x)\nT2|w(x)\n", 2, 3, "x")
    assert picture.threads == ("T1", "T0", "T2")
    assert [(edge.cause, edge.thread, edge.effect) for edge in picture.edges] == [
        (0, 0, None),
        (1, 2, None),
    ]


def test_an_order_by_chance_is_drawn_as_one():
    std = "T1|w(x)\nT1|acq(l)\nT1|rel(l)\nT2|acq(l)\nT2|rel(l)\nT2|w(x)\n"
    picture = race_of(std, 0, 5, "x")
    assert picture.ordered
    assert heading(picture)[1] == "only l ordered them; under another schedule they collide"
    assert "may meet" in svg([picture])


def test_races_that_look_alike_are_drawn_once():
    execution = execution_of("T1|w(x)\nT2|w(x)\nT1|w(y)\nT2|w(y)\nT3|w(x)\nT3|w(z)\nT1|w(z)\n")
    findings = [raced(0, 1, "x"), raced(2, 3, "y"), raced(1, 4, "x"), raced(5, 6, "z")]
    drawings = thread_drawings(execution, findings)
    assert [p.location for p in drawings] == ["x", "z"]
    assert "more races" in render_threads(drawings)
    assert "more races" in svg(drawings)


# -- reading them


def pictures() -> list[Picture]:
    found = [p for name in CASES for p in drawn(case(name))]
    found += [race_of(HANDED_OVER, 4, 7, "balance")]
    found += [race_of("T0|fork(T1)\nT0|fork(T2)\nT1|w(x)\nT2|w(x)\n", 2, 3, "x")]
    return found


def renamed(name: str) -> tuple[Picture, ...]:
    """Everything in the picture has that name."""
    execution = case("three_cycle_deadlocked")
    names = {
        column: pa.array([f"{name}{i}" for i in range(len(getattr(execution, column)))])
        for column in ("threads", "locks", "places")
    }
    return drawn(dataclasses.replace(execution, **names))


def unreadable(picture: Picture, width: int) -> list[tuple[str, str]]:
    """Texts that stand on each other or beyond the edge."""
    found, texts = [], []
    for element in ET.fromstring(svg([picture], width=width)).iter(f"{SVG}text"):
        larger = {"st-head": 14 / 11, "st-name": 12 / 11}.get(element.get("class"), 1)
        length = cell_len(element.text) * CHARACTER_PX * larger
        x, y = float(element.get("x")), float(element.get("y"))
        left = x - length if element.get("text-anchor") == "end" else x
        if left < 0 or left + length > width + 1:
            found.append((element.text, "the edge"))
        for a, b, at, other in texts:
            if a < left + length and left < b and abs(at - y) < 10:
                found.append((element.text, other))
        texts.append((left, left + length, y, element.text))
    return found


@pytest.mark.integration
def test_no_text_covers_another():
    long = renamed("bank/accounts of the customers of the north, ")
    for picture in [*pictures(), *long]:
        for width in WIDTHS:
            assert unreadable(picture, width) == []


def test_hostile_names_stay_text():
    drawing = svg(renamed(samples.HOSTILE))
    tags = {element.tag.removeprefix(SVG) for element in ET.fromstring(drawing).iter()}
    assert tags <= {"svg", "title", "desc", "style", "rect", "g", "text", "path", "polygon", "line"}
    assert "\x1b" not in render_threads(renamed(samples.HOSTILE))


def test_a_long_name_keeps_both_ends():
    assert short("ThreadPoolExecutor-0_1", 12) == "Threa…or-0_1"
    assert [cell_len(short("名" * 20, n)) for n in (5, 6, 39, 40)] == [5, 5, 39, 40]


@pytest.mark.integration
def test_the_page_shows_them_and_loads_nothing():
    shown = tuple(pictures()[:3])
    text_ = html.render(dataclasses.replace(samples.report(), threads=shown))
    diagrams = read_documents(text_).findings.diagrams
    assert [(one.wide.tag, one.narrow.tag) for one in diagrams] == [("svg", "svg")] * 3
    assert "http://" not in repr(diagrams)
    assert not read_documents(html.render(samples.report())).findings.diagrams


@pytest.mark.integration
def test_text_is_as_wide_as_asked():
    for picture in pictures():
        if isinstance(picture, Timeline):
            told = render_threads([picture], width=80).splitlines()
            assert max(map(cell_len, told[1:])) <= 80
        assert render_threads([picture], ascii_only=True).isascii()


def test_the_documentation_shows_what_is_drawn():
    """To renew it: `spanproof draw --width 900 -o docs/images/deadlock.svg` on this file."""
    path = ROOT / "docs/images/deadlock.svg"
    drawing = svg(draw_threads(str(DATA / "cases/abba_deadlocked.std")), width=900)
    assert path.read_text("utf-8") == drawing


@pytest.mark.extended
def test_every_process_draws_the_same():
    program = (
        "import hashlib, runpy, sys; sys.path.insert(0, '.')\n"
        f"names = runpy.run_path({__file__!r})\n"
        "print(hashlib.sha256(names['svg'](names['pictures']()).encode()).hexdigest())"
    )
    told = {
        subprocess.run(
            [sys.executable, "-c", program],
            env={"PYTHONHASHSEED": seed},
            cwd=ROOT,
            capture_output=True,
            check=True,
        ).stdout
        for seed in ("1", "2")
    }
    assert len(told) == 1


def test_the_command_draws_std_text(capsys, tmp_path):
    path = str(DATA / "cases" / "abba_deadlocked.std")
    assert main(["draw", path]) == 0
    assert "T1 ──▶ b       ──▶ T2" in capsys.readouterr().out
    assert main(["draw", path, "--by", "thread", "-o", str(tmp_path / "x.svg")]) == 0
    assert "What each thread held" in (tmp_path / "x.svg").read_text("utf-8")
    assert main(["draw", "--threads", str(LATE_CLOCK)]) == 2
    assert "no thread in it took a lock" in capsys.readouterr().err
