"""STD text: read as a plain reader does, refused with its line, written as it was read."""

from __future__ import annotations

import random

import numpy as np
import pyarrow as pa
import pytest
from tests.oracles import std as plain
from tests.support.properties import draw_seeds
from tests.support.race_traces import trace
from tests.support.shared import shared

from spanproof.errors import TraceError
from spanproof.execution import Execution, Op
from spanproof.formats.std.reader import execution_of
from spanproof.formats.std.spelling import SPELLED
from spanproof.formats.std.writer import to_text

pytestmark = pytest.mark.kernels

NAMES = {
    "threads": "thread",
    "variables": "variable",
    "locks": "lock",
    "signals": "signal",
    "places": "place",
}
COLUMNS = ("thread", "op", "object", "lock", "place")


def told(execution: Execution) -> dict[str, list[int] | list[str]]:
    numbers = {name: getattr(execution, name).tolist() for name in COLUMNS}
    return numbers | {name: getattr(execution, name).to_pylist() for name in NAMES}


def expected(text: str) -> dict[str, list[int] | list[str]]:
    columns = plain.columns(plain.events(text))
    return {name: columns.get(name, []) for name in COLUMNS} | {
        name: columns[f"{kind}s"] for name, kind in NAMES.items()
    }


def spaced(line: str, chance: random.Random) -> str:
    """The same event, with blanks where they do not count and a T where it may stand."""
    thread, rest = line.split("|", 1)
    operation, place = rest.split("|")
    blank = chance.choice(["", " ", "\t", "  "])
    if chance.random() < 0.3:
        thread = thread.removeprefix("T")
    operation = operation.replace("(", "(" + blank).replace(",", blank + "," + blank)
    place = chance.choice([f"|{place}", f"|{blank}{place}{blank}|(odd)", "", "|"])
    return f"{blank}{thread}{blank}|{operation}{blank}{place}" + chance.choice(["", "\r", "\n"])


@pytest.mark.parametrize("seed", draw_seeds(25))
def test_text_is_read_as_a_plain_reader_does(seed: int) -> None:
    chance = random.Random(seed)
    text = "\n".join(spaced(line, chance) for line in trace(seed, n_events=30))
    execution = execution_of(text)
    assert told(execution) == expected(text)
    assert told(execution_of(text.encode())) == told(execution)
    assert told(execution_of(np.frombuffer(text.encode(), np.uint8))) == told(execution)


def test_the_table_of_operations_is_whole_and_in_the_order_of_their_numbers() -> None:
    assert list(SPELLED) == list(Op)
    assert list(SPELLED.values()) == plain.OPS


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(3))
def test_names_of_all_lengths_stay_apart_when_the_tables_grow(seed: int) -> None:
    chance = random.Random(seed)
    names = [f"{chance.randrange(10 ** chance.choice((1, 3, 7, 12)))}" for _ in range(1200)]
    names += [f"{name}x" for name in names] + [name.zfill(9) for name in names]
    text = "\n".join(f"T{len(name)}|r({name})|{name[::-1]}" for name in names)
    assert told(execution_of(text)) == expected(text)


@pytest.mark.parametrize(
    "line",
    [
        "T1",
        "T1|r",
        "T1|r(",
        "T1|r()",
        "T1|r(x)y",
        "T1|r(x,y)",
        "T1|read(x)",
        "T1|R(x)",
        "|r(x)",
        "T1|wait(c)",
        "T1|wait(c,)",
        "T1|end(x)",
        "T1|post(s)",
        "T1\n|r(x)",
        "T1|r(x\n)",
        "T1|aaaaaaaaaaaaaaaaaaaaaaaaa(x)",
    ],
)
def test_what_is_no_event_is_refused_with_its_line(line: str) -> None:
    with pytest.raises(ValueError):
        plain.events(line)
    with pytest.raises(TraceError, match="is not an event") as error:
        execution_of(f"T1|r(x)|1\n\n\n{line}\nT1|r(x)|1")
    assert error.value.place == "line 4"


def test_names_that_differ_in_an_undecodable_byte_stay_different() -> None:
    execution = execution_of(b"T1|r(caf\xe9)|1\nT1|r(caf\xe8)|1\n")
    assert execution.variables.to_pylist() == [r"caf\xe9", r"caf\xe8"]


@pytest.mark.parametrize(
    ("text", "line", "said"),
    [
        ("T1|rel(l)", 1, "T1 gives up l, which it does not hold"),
        ("T1|acq(l)\n\nT2|acq(l)", 3, "T2 acquires l, which another thread holds"),
        ("T1|acq(l)\nT2|rel(l)", 2, "T2 gives up l"),
        ("T1|racq(l)\nT2|racq(l)\nT2|acq(l)", 3, "another thread holds"),
        ("T1|acq(l)\nT2|racq(l)", 2, "another thread holds"),
        ("T1|racq(l)\nT1|rel(l)", 2, "does not hold"),
        ("T1|fork(2)\nT1|join(2)\nT2|r(x)", 2, "T1 joins T2, which goes on after that"),
        ("T1|wait(c,l)", 1, "does not hold"),
        ("T1|wake(c,l)", 1, "T1 wakes without having waited"),
        ("T1|acq(l)\nT1|wait(c,l)\nT2|acq(l)\nT1|wake(c,l)", 4, "another thread holds"),
    ],
)
def test_what_no_run_can_do_is_refused_with_its_line(text: str, line: int, said: str) -> None:
    with pytest.raises(TraceError, match=said) as error:
        execution_of(text)
    assert error.value.place == f"line {line}"


@pytest.mark.parametrize("seed", draw_seeds(50))
def test_the_rules_are_those_of_the_oracle(seed: int) -> None:
    """Two events of a lawful run change places."""
    chance, lines = random.Random(seed), trace(seed, n_events=25)
    a, b = sorted(chance.sample(range(len(lines)), 2))
    lines[a], lines[b] = lines[b], lines[a]
    wrong = plain.first_wrong(plain.events("\n".join(lines)))
    if wrong is None:
        execution_of("\n".join(lines))
    else:
        with pytest.raises(TraceError) as error:
            execution_of("\n".join(lines))
        assert error.value.place == f"line {wrong + 1}"


def test_unmatched_acquisitions_and_reentrant_ones_are_normal() -> None:
    text = "T1|acq(l)\nT1|acq(l)\nT1|rel(l)\nT1|racq(m)\nT1|acq(m)\nT2|racq(n)\nT1|racq(n)"
    assert len(execution_of(text)) == 7


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(25))
def test_a_wake_follows_the_first_notification_of_its_wait_that_is_free(seed: int) -> None:
    lines = trace(seed, n_events=40, n_threads=5)
    execution = execution_of("\n".join(lines))
    wanted = plain.notified_by(plain.events("\n".join(lines)))
    for i in np.flatnonzero(execution.op == Op.WAKE).tolist():
        token = int(execution.token[i])
        notified = np.flatnonzero((execution.token == token) & (execution.op >= Op.NOTIFY))
        assert (token < 0) == (i not in wanted)
        assert token < 0 or notified.tolist() == [wanted[i]]


# -- written


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(15))
def test_what_is_written_reads_as_the_same_execution(seed: int) -> None:
    execution = execution_of("\n".join(trace(seed, n_events=40)))
    again = execution_of(to_text(execution))
    assert told(again) == told(execution)
    assert again.token.tolist() == execution.token.tolist()
    assert to_text(again) == to_text(execution)


def test_text_is_written_byte_for_byte_and_forked_threads_with_their_t() -> None:
    text = b"T1|w(x)|0\nT1|fork(2)|1\nT2|acq(l)|2\nT2|r(x)|3\nT2|rel(l)|4\nT1|join(T2)|5\n"
    assert to_text(execution_of(text)) == text.replace(b"fork(", b"fork(T")


def test_recorded_text_is_written_byte_for_byte() -> None:
    """But for the T of forked threads, which these files leave out."""
    text = shared("concurrency/races/base/treeset.std").read_bytes()
    written = to_text(execution_of(text))
    assert written.replace(b"fork(T", b"fork(") == text


def test_names_that_the_format_has_no_room_for_stay_different() -> None:
    names = ["a", "a b", "a,b", "a)b", "a%2Cb", "", " a", "ü\n"]
    n = len(names)
    execution = Execution(
        thread=np.arange(n, dtype=np.int32),
        op=np.zeros(n, np.uint8),
        object=np.arange(n, dtype=np.int32),
        lock=np.full(n, -1, np.int32),
        token=np.full(n, -1, np.int32),
        place=np.arange(n, dtype=np.int32),
        threads=pa.array(names),
        variables=pa.array(names),
        places=pa.array(names),
    )
    again = execution_of(to_text(execution))
    assert again.thread.tolist() == again.object.tolist() == again.place.tolist() == list(range(n))


def test_nothing_is_an_execution_too() -> None:
    assert len(execution_of("")) == len(execution_of("\n \n")) == 0
    assert to_text(execution_of("")) == b""
