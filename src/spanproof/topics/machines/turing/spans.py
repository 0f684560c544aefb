"""A run of a Turing machine → a trace: the run, and below it a span for each configuration.

Decides how configurations are told (vocabulary.turing), and which: all of them, or every n-th and
those at both ends, which the run's span then says. The tape is told as far as `reach` cells from
the head, so that a span costs the same however long the run. Times are made up: a step takes a
microsecond, and the same run has the same bytes. Refuses to know whether the machine is right.
"""

from __future__ import annotations

from dataclasses import dataclass
from hashlib import blake2b
from typing import Any, Final

import numpy as np
import numpy.typing as npt
import pyarrow as pa
import pyarrow.compute

from spanproof.arrays import Int32, Int64, Mask
from spanproof.errors import LimitError
from spanproof.table import Table
from spanproof.table.building import attributes, batch, make_span_ids, repeat_id
from spanproof.table.facts import ORIGIN_NS
from spanproof.topics.machines.turing.ending import halting_states
from spanproof.topics.machines.turing.engine import Answer, packed
from spanproof.topics.machines.turing.line import looks_like_one
from spanproof.topics.machines.turing.machine import Machine
from spanproof.vocabulary import turing as names
from spanproof.vocabulary.otlp import SpanKind, ValueType
from spanproof.vocabulary.protobuf import encoded

STEP_NS: Final = 1000
REACH: Final = 16
SPANS_MAX: Final = 4_000_000


@dataclass(frozen=True, slots=True, kw_only=True)
class Sampling:
    """Which configurations have a span: every n-th, and as many at both ends.

    every  n; 1 for all of them
    ends   how many of the first and of the last ones
    """

    every: int = 1
    ends: int = 100

    def steps(self, last: int) -> Int64:
        """The steps that are told, of 0 to `last`."""
        if last // self.every + 2 * self.ends > SPANS_MAX:
            raise LimitError(
                f"{last // self.every:,} configurations are too many for a trace",
                "",
                f"at most {SPANS_MAX:,}: sample them, as --every {-(-last // 10**6)} does",
            )
        if self.every == 1:
            return np.arange(last + 1)
        ends = np.arange(min(self.ends, last + 1))
        return np.unique(np.concatenate([np.arange(0, last + 1, self.every), ends, last - ends]))


def trace_of(
    answer: Answer, *, max_steps: int, sampling: Sampling | None = None, reach: int = REACH
) -> Table:
    """The trace of a run that was made already; it is run again to be watched.

    O(steps) time; O(spans · reach) space. Raises LimitError for more than 4,000,000 spans.
    """
    sampling = sampling or Sampling()
    steps = sampling.steps(answer.run.steps)
    seen = _Seen(answer, steps, reach)
    run = _run(answer, max_steps, sampling, reach)
    trace_id = blake2b(repr((run, answer.begin)).encode(), digest_size=16).digest()
    n = steps.size
    start = ORIGIN_NS + STEP_NS * steps
    left = seen.transitions.size  # spans with a transition: all, but perhaps the last
    return Table.empty().replacing(
        resources=batch("resources", 1, present=True),
        resource_attributes=attributes("resource_attributes", [{"service.name": "turing"}]),
        scopes=batch("scopes", 1, present=True, name="spanproof.turing"),
        spans=batch(
            "spans",
            n + 1,
            trace_id=repeat_id(trace_id, n + 1),
            span_id=make_span_ids(np.arange(n + 1)),
            parent_span_id=make_span_ids(np.repeat([-1, 0], [1, n])),
            name=seen.span_names(),
            kind=int(SpanKind.INTERNAL),
            start_time_unix_nano=np.append(ORIGIN_NS, start),
            end_time_unix_nano=np.append(start[-1] + STEP_NS, start + STEP_NS),
            status_code=0,
        ),
        span_attributes=seen.told(run),
        events=batch(
            "events",
            left,
            parent_id=np.arange(1, left + 1, dtype=np.int32),
            time_unix_nano=start[:left] + STEP_NS,
            name=names.TRANSITION,
        ),
        event_attributes=seen.told_of_transitions(),
    )


def _run(answer: Answer, max_steps: int, sampling: Sampling, reach: int) -> dict[str, Any]:
    """The attributes of the run's span."""
    run = answer.run
    sampled = {names.EVERY: sampling.every, names.ENDS: sampling.ends}
    return {
        names.MAX_STEPS: max_steps,
        names.STEPS_TAKEN: run.steps,
        names.RESULT: run.result.value,
        names.MACHINE: answer.name,
        **({} if looks_like_one(answer.name) else halting_states(answer.machine)),
        names.BLANK: answer.machine.blank,
        names.INPUT_LENGTH: len(answer.word),
        names.REACH: reach,
        names.TIMES: names.SYNTHETIC,
        **(sampled if sampling.every > 1 else {}),
    }


class _Seen:
    """Configurations by numbers, and how they are told.

    steps        int64[n]        steps taken until each
    row          int32[n]        the state's row in the engine's table, or how it halted
    head         int64[n]        the cell under the head
    cells        uint8[n, 2r+1]  the cells around it
    transitions  int64[≤ n]      entries of δ that the next step takes; none after the last step
    """

    def __init__(self, answer: Answer, steps: Int64, reach: int) -> None:
        from spanproof.kernels.turing import record

        self.machine: Machine = answer.machine
        arrays, run, begin = answer.machine.arrays, answer.run, answer.begin
        n, first = steps.size, run.leftmost - reach
        tape = np.frombuffer(begin.window(first, run.leftmost + run.cells + reach), np.uint8).copy()
        at = np.array([begin.state * 2 * arrays.n_symbols, begin.head - first], np.int64)
        self.steps, self.reach = steps, reach
        self.row, self.head = np.empty(n, np.int32), np.empty(n, np.int64)
        cells = np.empty(n * (2 * reach + 1), np.uint8)
        status = record(packed(arrays), tape, at, steps, reach, self.row, self.head, cells)
        assert status == -1, "the run was another one"
        self.head += first
        self.cells = cells.reshape(n, 2 * reach + 1)
        self.read = self.cells[:, reach]
        self.state = np.where(self.row >= 0, self.row // (2 * arrays.n_symbols), self.row)
        going = n if steps[-1] < run.steps else n - 1
        self.transitions = (
            self.state[:going].astype(np.int64) * arrays.n_symbols + self.read[:going]
        )
        self.halted = np.zeros(n, np.bool_)
        self.halted[going:] = answer.run.result != "timeout"

    def span_names(self) -> pa.Array:
        """Those of the run's span and of all others."""
        texts = _Texts([names.EXECUTION, *(names.STATE_SPAN + q for q in self._states())])
        return texts.column(np.append(0, self.state % len(self._states()) + 1))

    def told(self, run: dict[str, str | int]) -> pa.RecordBatch:
        """The attributes of the run's span, then those of its configurations."""
        texts = _Texts([*self._states(), *self.machine.symbols, *map(str, run.values())])
        one_character = max(map(len, self.machine.symbols)) == 1
        tapes = texts.more(self._tapes()) if one_character else 0
        columns: dict[str, tuple[ValueType, Any]] = {
            names.STATE: (ValueType.STR, texts.code[self.state % len(self._states())]),
            names.TAPE: (ValueType.STR if one_character else ValueType.SLICE, tapes),
            names.HEAD: (ValueType.INT, self.head),
            names.SYMBOL_READ: (ValueType.STR, texts.code[self.read + len(self._states())]),
            names.HALTED: (ValueType.BOOL, self.halted),
            names.TAPE_START: (ValueType.INT, self.head - self.reach),
            names.STEP: (ValueType.INT, self.steps),
        }
        lists = None if one_character else self._lists()
        return _attributes("span_attributes", self.steps.size, columns, texts, lists, run)

    def told_of_transitions(self) -> pa.RecordBatch:
        """The attributes of the events."""
        states, symbols, delta = self._states(), self.machine.symbols, self.machine.arrays
        texts = _Texts([*states, *symbols, "L", "R"])
        entry, n = self.transitions, len(states)
        columns: dict[str, tuple[ValueType, Any]] = {
            names.FROM_STATE: (ValueType.STR, texts.code[entry // delta.n_symbols]),
            names.TO_STATE: (ValueType.STR, texts.code[delta.next[entry] % n]),
            names.SYMBOL_WRITTEN: (ValueType.STR, texts.code[delta.write[entry] + np.int64(n)]),
            names.DIRECTION: (
                ValueType.STR,
                texts.code[n + len(symbols) + (delta.move[entry] > 0)],
            ),
        }
        return _attributes("event_attributes", entry.size, columns, texts)

    def _states(self) -> list[str]:
        """The states' names; numbers of halting ones count from the end."""
        halting = {number: name for name, number in self.machine.halting.items()}
        return [*self.machine.working, *(halting.get(number, "") for number in (-3, -2, -1))]

    def _tapes(self) -> pa.Array:
        """A text for each configuration, where every symbol is one character."""
        n, width = self.cells.shape
        points = np.array([ord(symbol) for symbol in self.machine.symbols], np.uint32)
        if points.max() < 128:
            ends = np.arange(n + 1, dtype=np.int32) * width
            data = points.astype(np.uint8)[self.cells]
            return pa.Array.from_buffers(
                pa.string(), n, [None, pa.py_buffer(ends), pa.py_buffer(data)]
            )
        joined = points[self.cells].tobytes().decode("utf-32-le", "replace")
        return pa.array([joined[i * width : (i + 1) * width] for i in range(n)])

    def _lists(self) -> list[bytes]:
        """The same as lists of names, encoded."""
        symbols = self.machine.symbols
        return [encoded(tuple(symbols[i] for i in row)) for row in self.cells.tolist()]


class _Texts:
    """Texts of a column, each once; `code` leads from their places in the list to them."""

    def __init__(self, texts: list[str]) -> None:
        known = {text: i for i, text in enumerate(dict.fromkeys(texts))}
        self.of = known.__getitem__
        self.code = np.array([known[text] for text in texts], np.int32)
        self.texts = pa.array(list(known), pa.string())

    def more(self, texts: pa.Array) -> Int32:
        """Take these in as well: their codes."""
        found = texts.dictionary_encode()
        place = pa.compute.index_in(found.dictionary, value_set=self.texts)
        new = len(self.texts) + np.arange(len(place), dtype=np.int32)
        code = np.where(place.is_valid(), place.fill_null(0), new).astype(np.int32)
        self.texts = pa.concat_arrays([self.texts, found.dictionary])
        return code[found.indices.to_numpy()]

    def column(self, codes: npt.NDArray[Any], mask: Mask | None = None) -> pa.Array:
        """A column; null where the mask is True."""
        indices = pa.array(self.code[codes] if mask is None else codes, pa.int32(), mask=mask)
        return pa.DictionaryArray.from_arrays(indices, self.texts)


def _attributes(
    name: str,
    n: int,
    columns: dict[str, tuple[ValueType, Any]],
    texts: _Texts,
    lists: list[bytes] | None = None,
    first: dict[str, str | int] | None = None,
) -> pa.RecordBatch:
    """Rows of one layout: for each of n owners, one of every column.

    Texts are told by their codes. Before them stand those of an owner that differs, `first`.
    """
    first, width = first or {}, len(columns)
    kinds = [ValueType.STR if isinstance(value, str) else ValueType.INT for value in first.values()]
    types = np.array([kind for kind, _values in columns.values()], np.uint8)
    every_type = np.concatenate([np.array(kinds, np.uint8), np.tile(types, n)])
    keys = np.tile(np.arange(len(first), len(first) + width, dtype=np.int32), n)

    def chosen(kind: ValueType, dtype: Any) -> tuple[npt.NDArray[Any], Mask]:
        values = np.zeros(every_type.size, dtype)
        for i, (own, value) in enumerate(zip(kinds, first.values(), strict=True)):
            if own == kind:
                values[i] = texts.of(value) if isinstance(value, str) else value
        for i, (own, column) in enumerate(columns.values(), len(first)):
            if own == kind:
                values[i::width] = column
        return values, every_type != kind

    encoded_lists = None
    if lists is not None:
        cells = np.full(every_type.size, None, object)
        cells[every_type == ValueType.SLICE] = lists
        encoded_lists = pa.array(cells, pa.binary())
    integers, no_integer = chosen(ValueType.INT, np.int64)
    booleans, no_boolean = chosen(ValueType.BOOL, np.bool_)
    owners = np.repeat(np.arange(n, dtype=np.int32) + np.int32(bool(first)), width)
    return batch(
        name,
        every_type.size,
        parent_id=np.concatenate([np.zeros(len(first), np.int32), owners]),
        key=pa.DictionaryArray.from_arrays(
            np.concatenate([np.arange(len(first), dtype=np.int32), keys]),
            pa.array([*first, *columns]),
        ),
        type=every_type,
        str=texts.column(*chosen(ValueType.STR, np.int32)),
        int=pa.array(integers, mask=no_integer),
        bool=pa.array(booleans, mask=no_boolean),
        ser=encoded_lists,
    )
