"""STD text as spans and back: every event, in its place, through the bytes of OTLP."""

from __future__ import annotations

import gzip
import json
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from tests.support.executions import events, same
from tests.support.paths import OURS
from tests.support.properties import draw_seeds
from tests.support.shared import shared, shared_cases
from tests.support.std_worlds import Run

from spanproof.errors import TraceError
from spanproof.execution import Execution, Op
from spanproof.execution.recorded import execution_of
from spanproof.findings import Judgement
from spanproof.formats.otlp.protobuf_writer import encode
from spanproof.formats.readers import read_file
from spanproof.formats.std import reader as std
from spanproof.formats.std.spans import spans_of
from spanproof.recording.rules import normalise
from spanproof.table import Table
from spanproof.table.identity import identify
from spanproof.topics.threads.deadlock import judge as deadlock
from spanproof.topics.threads.race import judge as race
from spanproof.vocabulary import concurrency as names

DATA = OURS / "concurrency"
FILES = sorted(path for path in DATA.rglob("*.std*"))
SMALL = sorted(path for path in DATA.rglob("small.ndjson*"))


def text_of(path: Path) -> str:
    content = path.read_bytes()
    return (gzip.decompress(content) if path.suffix == ".gz" else content).decode()


def through_bytes(table: Table, tmp_path: Path) -> Execution:
    """What is read from the file that the spans make, as every command reads it."""
    path = tmp_path / "trace.pb"
    path.write_bytes(encode(table))
    return execution_of(identify(normalise(read_file(str(path)).table)[0]))


def runs_of_others() -> list:
    return [
        pytest.param(path, marks=[pytest.mark.compiled] if "jigsaw" in path.name else [])
        for folder in ("base", "injected")
        for path in sorted(shared(f"concurrency/races/{folder}").glob("*.std*"))
    ]


every_run = pytest.mark.parametrize(
    "path",
    FILES + shared_cases(runs_of_others),
    ids=lambda path: path.stem,
)


@pytest.mark.extended
@every_run
def test_a_recorded_run_is_the_same_from_its_spans(path: Path, tmp_path: Path) -> None:
    told = std.execution_of(text_of(path))
    table = spans_of(told)
    table.validate()
    back = through_bytes(table, tmp_path)
    same(back, told)


@pytest.mark.extended
@every_run
@pytest.mark.parametrize(
    "judge", [race.judge_execution, deadlock.judge_execution], ids=["race", "deadlock"]
)
def test_a_run_judged_from_its_spans_has_the_same_findings(
    path: Path, judge: Callable[..., Judgement]
) -> None:
    told = std.execution_of(text_of(path), complete=True)
    back = execution_of(identify(spans_of(told)))
    # STD has no times and no spans, so findings cannot have any.
    none = np.empty(0, np.int64)
    back = replace(back, complete=True, time_ns=none, row=none.astype(np.int32))
    assert judge(back, limit=50) == judge(told, limit=50)


def test_all_kinds_of_recorded_runs_are_there() -> None:
    told = {Op(op) for path in FILES for op in _ops(text_of(path))}
    assert len(FILES) > 30
    assert told >= set(Op) - {
        Op.POST,
        Op.TAKE,
        Op.AWAIT,
        Op.GIVE_UP,
        Op.REQUEST_SHARED,
        Op.NOTIFY_ALL,
    }


def _ops(text: str) -> set[int]:
    return set(std.execution_of(text).op.tolist())


@pytest.mark.integration
@pytest.mark.parametrize("path", SMALL, ids=lambda path: path.parent.name)
def test_small_runs_are_the_same_from_their_spans(path: Path) -> None:
    for line in text_of(path).splitlines()[::5]:
        told = std.execution_of("\n".join(json.loads(line)["trace"]))
        same(execution_of(identify(spans_of(told))), told)


@pytest.mark.integration
def test_random_runs_are_the_same_from_their_spans() -> None:
    n_events = 0
    for seed in (seeds := draw_seeds(80)):
        told = std.execution_of(Run(seed).text(60))
        back = execution_of(identify(spans_of(told)))
        assert events(back) == events(told), seed
        assert not back.lossy
        n_events += len(told)
    assert n_events > 15 * len(seeds)


def test_signals_and_what_was_given_up_are_told_too() -> None:
    told = std.execution_of(
        """T1|await(s)|1
T2|post(s,1)|2
T1|take(s,1)|3
T3|take(s,1)|4
T1|acq(l)|5
T2|req(l)|6
T2|giveup()|7
T3|await(s)|8
T3|await(q)|9"""
    )
    same(execution_of(identify(spans_of(told))), told)


def test_a_lock_that_its_holder_cannot_have_twice_stays_one() -> None:
    told = std.execution_of("T1|acq(a)\nT1|acq(b)")
    alone = replace(told, non_reentrant=frozenset({1}))
    assert execution_of(identify(spans_of(alone))).non_reentrant == {1}


def test_one_span_tells_a_request_and_what_it_led_to() -> None:
    table = spans_of(std.execution_of("T1|req(l)|7\nT2|r(x)\nT1|acq(l)|8\nT2|req(l)\nT1|rel(l)"))
    codes, texts = table.codes("spans", "name")
    told = [texts[code].as_py() for code in codes.tolist()]
    assert told == [names.TASK_RUN] * 2 + [names.LOCK_ACQUIRE] * 2 + [names.LOCK_RELEASE]
    start, end = (table.numbers("spans", f"{side}_time_unix_nano") for side in ("start", "end"))
    assert (start[2:] // 1000).tolist() == [1, 4, 5]
    assert (end[2:] // 1000).tolist() == [3, 0, 5]
    assert table.numbers("links", "parent_id").tolist() == [4]
    assert table.links.column("span_id")[0] == table.spans.column("span_id")[2]


def test_who_gives_up_must_have_asked() -> None:
    told = std.execution_of("T1|r(x)\nT1|giveup()")
    with pytest.raises(TraceError, match="T1 gives up without") as caught:
        spans_of(told)
    assert caught.value.place == "event 1"


def test_nothing_becomes_an_empty_trace() -> None:
    table = spans_of(std.execution_of(""))
    assert len(table) == 0
    assert len(execution_of(identify(table))) == 0
