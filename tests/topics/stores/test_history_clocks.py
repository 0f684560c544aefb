"""Operations that several clocks timed: what is certain, what is likely, what would decide it."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import numpy as np
import numpy.typing as npt
import pytest
from tests.support.paths import OURS
from tests.support.span_worlds import REGISTER, Span, reads, traced, write

from spanproof.findings import Verdict
from spanproof.formats.histories import read_histories
from spanproof.history import (
    NEVER,
    History,
    Operation,
    Transaction,
    history_of,
    operation,
    transactions_of,
)
from spanproof.history.recorded import Recorded, histories
from spanproof.order import build
from spanproof.order.resolution import resolution_ns
from spanproof.recording import Recording
from spanproof.table.identity import identify
from spanproof.topics.stores.levels import decide
from spanproof.topics.stores.real_time import Clocks, decide_timed
from spanproof.topics.stores.recorded import Timing, decide_recorded
from spanproof.topics.stores.sources import histories_in
from spanproof.vocabulary.otlp import SpanKind

Longs = npt.NDArray[np.int64]
LIN = "linearizable"
STALE = history_of(
    "register",
    [
        Operation("write", 1, None, 0, 100, "a"),
        Operation("write", 2, None, 200, 300, "a"),
        Operation("read", None, 1, 400, 500, "b"),
    ],
)


def clocks(least: int | None, most: int | None, of: tuple[int, ...] = (0, 0, 1)) -> Clocks:
    """Clock b is ahead of a by something between these."""
    signs = {(0, 1): (least, most), (1, 0): (_minus(most), _minus(least))}
    return Clocks(
        of=np.array(of, np.int32),
        names=("a", "b"),
        estimate=np.zeros(2, np.int64),
        between=lambda x, y: signs[x, y],
    )


def _minus(bound: int | None) -> int | None:
    return None if bound is None else -bound


def test_a_violation_that_no_offset_explains_is_one() -> None:
    answer = decide_timed(STALE, clocks(-99, 99), [LIN])[LIN]
    assert answer.verdict is Verdict.VIOLATED


def test_a_doubt_about_one_clock_names_that_clock_alone() -> None:
    operations = [Operation("write", 2, None, i, i + 1, "a") for i in (0, 2)]
    operations += [
        Operation("read", None, 1, 10, 20, "b"),
        Operation("write", 1, None, 30, 40, "a"),
    ]
    early = history_of("register", operations)
    answer = decide_timed(early, clocks(None, None, (0, 0, 1, 0)), [LIN])[LIN]
    assert "the offset of b to the other clocks" in answer.reason


@pytest.mark.parametrize("most", [100, 5000, None])
def test_one_that_an_offset_explains_is_unknown_with_what_would_decide_it(most: int | None) -> None:
    """The read began 100 ns after the second write had returned, by the clocks."""
    answer = decide_timed(STALE, clocks(-99, most), [LIN])[LIN]
    assert answer.verdict is Verdict.UNKNOWN
    assert answer.reason.startswith("clock: ")
    assert answer.evidence["slack_ns"] == 99
    assert answer.evidence["clocks"] == ["a", "b"]


def test_operations_of_one_clock_keep_their_order() -> None:
    """Whatever b shows: of each object most was timed by a."""
    one = decide_timed(STALE, clocks(None, None, (0, 0, 0)), [LIN])[LIN]
    assert one.verdict is Verdict.VIOLATED
    beside = Operation("write", 9, None, 0, 10, "c", key="y")
    told = [Operation(*op[:7], key="x") for op in operations(STALE)]
    both = history_of("register", [*told, beside])
    other = decide_timed(both, clocks(None, None, (1, 1, 1, 0)), [LIN])[LIN]
    assert other.verdict is Verdict.VIOLATED


def test_a_violation_of_one_clock_stands_where_another_timed_more() -> None:
    """b wrote much before, and nobody knows how its clock differs."""
    busy = [Operation("write", 10 + i, None, i, i + 1, "c") for i in range(9)]
    told = history_of("register", [*busy, *operations(STALE)])
    of = (1,) * len(busy) + (0, 0, 0)
    for most in (1000, None):
        answer = decide_timed(told, clocks(-1000, most, of), [LIN])[LIN]
        assert answer.verdict is Verdict.VIOLATED


def operations(history: History) -> list[Operation]:
    return [operation(history, i) for i in range(len(history))]


def test_transactions_are_in_real_time_as_far_as_clocks_tell() -> None:
    """The second one read what was there before the first had committed."""
    told = [Transaction([("w", "x", 1)], "a", 0, 100), Transaction([("r", "x", 0)], "b", 200, 300)]
    history, strict = transactions_of("transactions", told), "strict-serializable"
    levels = ["serializable", strict]
    sure = decide_timed(history, clocks(-99, 99, (0, 1)), levels)
    assert [sure[level].verdict for level in levels] == [Verdict.HOLDS, Verdict.VIOLATED]
    answer = decide_timed(history, clocks(-99, None, (0, 1)), levels)
    assert [answer[level].verdict for level in levels] == [Verdict.HOLDS, Verdict.UNKNOWN]
    assert answer[strict].evidence["slack_ns"] == 99


def test_operations_may_be_wider_than_their_spans() -> None:
    one_clock = Clocks(of=np.zeros(3, np.int32), widen_ns=49)
    assert decide_timed(STALE, one_clock, [LIN])[LIN].verdict is Verdict.VIOLATED
    answer = decide_timed(STALE, replace(one_clock, widen_ns=50), [LIN])[LIN]
    assert answer.verdict is Verdict.UNKNOWN
    assert "50 ns outside their spans" in answer.reason


def off_by(plain: History, ahead: Longs, slack: int) -> tuple[History, Clocks]:
    """The history as seen if each process has a clock of its own, so far ahead; and what is known
    of those."""
    known = plain.returned != NEVER
    returned = plain.returned + np.where(known, ahead[plain.process], 0)
    seen = replace(plain, invoke=plain.invoke + ahead[plain.process], returned=returned)

    def between(a: int, b: int) -> tuple[int, int]:
        off = int(ahead[b] - ahead[a])
        return off - slack, off + slack

    names = tuple(map(str, range(ahead.size)))
    return seen, Clocks(of=plain.process, names=names, estimate=ahead, between=between)


@pytest.mark.integration
@pytest.mark.parametrize("name", ["register", "queue"])
def test_known_offsets_change_no_verdict_and_unknown_ones_accuse_nobody(name: str) -> None:
    random = np.random.default_rng(7)
    found = set()
    for _id, plain in read_histories(str(OURS / f"consistency/objects/{name}.jsonl")):
        assert isinstance(plain, History)
        truth = decide(plain, [LIN])[LIN].verdict
        ahead = random.integers(-50, 50, len(plain.processes))
        for slack in (0, 3):
            verdict = decide_timed(*off_by(plain, ahead, slack), [LIN])[LIN].verdict
            assert verdict is truth or (slack and verdict is Verdict.UNKNOWN)
            found.add(verdict)
    assert found == set(Verdict)


# -- from spans


def calls(ahead_ns: int) -> list[Span]:
    """A client on each of two hosts, and a store that both ask; b's clock is ahead."""
    told: list[Span] = []
    for client in (write(0, 100), write(200, 300, 2), reads(400, 500, host="b")):
        at = len(told) + 1
        ahead = ahead_ns if client.host == "b" else 0
        server = Span(client.start + 10, client.end - 10, {}, kind=SpanKind.SERVER, host="s")
        moved = client._replace(start=client.start + ahead, end=client.end + ahead, trace=at)
        told += [moved, server._replace(parent=at, trace=at)]
    return told


@pytest.mark.integration
@pytest.mark.parametrize("ahead_ns", [0, -300, 3600 * 10**9])
def test_servers_tell_how_far_clients_clocks_differ(ahead_ns: int) -> None:
    identity = identify(traced(calls(ahead_ns)))
    (told,) = histories(identity, [REGISTER])
    timing = Timing(Recording(build(identity)))
    assert decide_recorded(told, timing, [LIN])[LIN].verdict is Verdict.VIOLATED
    alone = replace(told, clock="host")
    expected = Verdict.HOLDS if ahead_ns < 0 else Verdict.UNKNOWN
    assert decide_recorded(alone, timing, [LIN])[LIN].verdict is expected


MAPPING = '[history.orders]\nf = "attr:f"\nkey = "attr:k"\narg = "attr:v"\nret = "attr:v"\n'


def test_other_tools_are_told_the_times_of_one_clock(tmp_path: Path) -> None:
    """An hour between two hosts is none between their operations."""
    file = tmp_path / "names.toml"
    file.write_text(MAPPING)
    (found,) = histories_in(traced(calls(3600 * 10**9)), mapping=str(file))
    assert isinstance(found.history, History)
    assert np.abs(found.history.invoke - found.history.invoke[0] - [0, 200, 400]).max() <= 20
    assert found.notes[-1] == "times are corrected for the estimated clock offsets"


def test_a_mapping_that_fits_no_span_proves_nothing(tmp_path: Path) -> None:
    file = tmp_path / "names.toml"
    file.write_text(MAPPING + 'select = { "db.system.name" = "reddis" }\n')
    (found,) = histories_in(traced(calls(0)), mapping=str(file))
    answer = found.decide([LIN], None)[LIN]
    assert (answer.verdict, answer.reason) == (Verdict.UNKNOWN, "no span is an operation")


def test_nothing_holds_by_what_was_not_told() -> None:
    identity = identify(traced([write(0, 1), Span(2, 3, {"f": "write", "k": "y"})]))
    (told,) = histories(identity, [REGISTER])
    answer = decide_recorded(told, Timing(Recording(build(identity))), [LIN])[LIN]
    assert answer.verdict is Verdict.UNKNOWN
    assert answer.reason == "1 operation does not record the value written"


# -- clocks that tick in milliseconds: JavaScript's cut the start, and the end moves with it

MS = 10**6


def script(*spans: Span) -> tuple[Recorded, Timing]:
    """As many calls beside them as it takes to see how the clock ticks."""
    others = [write(i * MS, i * MS + 300, i, key="other", host="a") for i in range(100, 120)]
    identity = identify(traced([*spans, *others]))
    timing = Timing(Recording(build(identity)))
    (told,) = histories(identity, [REGISTER], coarse_ns=resolution_ns(identity))
    return told, timing


def test_what_may_have_ended_a_tick_later_accuses_nobody() -> None:
    first = write(0, MS - 1)
    told, timing = script(first, write(2 * MS, 3 * MS - 1, 2), reads(3 * MS, 3 * MS + 1))
    answer = decide_recorded(told, timing, [LIN])[LIN]
    assert answer.verdict is Verdict.UNKNOWN
    assert "999.999 µs outside their spans" in answer.reason
    sure, timing = script(first, write(2 * MS, 3 * MS - 1, 2), reads(4 * MS, 4 * MS + 1))
    assert decide_recorded(sure, timing, [LIN])[LIN].verdict is Verdict.VIOLATED


def test_operations_within_a_tick_do_not_overlap_and_have_no_order() -> None:
    me = {"who": "me"}
    told, _timing = script(
        write(0, MS + MS // 2, also=me),  # the next began when it had ended, at 1.6 ms, say
        reads(MS, MS + 2, also=me),
        reads(5 * MS, 5 * MS + 9, also=me),
        reads(5 * MS, 5 * MS + 5, also=me),
    )
    assert not told.overlaps.size
    assert isinstance(told.history, History)
    assert told.history.process[:4].tolist() == [0, 0, -1, -1]
    wide, _timing = script(write(0, 3 * MS, also=me), reads(MS, MS + 2, also=me))
    assert wide.overlaps.tolist() == [[0, 1]]


def test_a_violation_is_told_by_the_likely_times_and_not_the_widened_ones() -> None:
    twice = history_of(
        "queue",
        [
            Operation("enq", 1, None, 0, 100, "a"),
            Operation("deq", None, 1, 200, 300, "b"),
            Operation("deq", None, 1, 400, 500, "b"),
        ],
    )
    answer = decide_timed(twice, clocks(-1000, 1000, (0, 1, 1)), [LIN])[LIN]
    assert answer.verdict is Verdict.VIOLATED
    assert answer.reason == decide(twice, [LIN])[LIN].reason
    assert "while" not in answer.reason
