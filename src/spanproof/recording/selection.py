"""One trace or one span among many, by the first digits of its id."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from spanproof.errors import UsageError
from spanproof.formats.reading import Reading
from spanproof.order.names import Names
from spanproof.recording.steps import Steps, collect
from spanproof.table import Table
from spanproof.table.identity import Identity, identify
from spanproof.table.mixed import Mixed

if TYPE_CHECKING:
    from spanproof.recording.recording import Recording

_SHORTEST_ID: Final = 13  # digits


class _Matches(NamedTuple):
    """How some ids meet a text. Each list has the first (key, id) of its kind, if there is one."""

    any: list[tuple[int, str]]
    begun: list[tuple[int, str]]
    equal: list[tuple[int, str]]
    n_begun: int
    n_equal: int

    @staticmethod
    def of(ids: dict[int, str], text: str) -> _Matches:
        begun = [pair for pair in ids.items() if pair[1].startswith((text.lower(), text))]
        if len(text) >= _SHORTEST_ID:  # Jaeger, Tempo and Zipkin show ids without leading zeros
            begun = begun or [pair for pair in ids.items() if pair[1] == text.lower().zfill(32)]
        equal = [pair for pair in begun if pair[1] in {text, text.lower()}]
        return _Matches([*islice(ids.items(), 1)], begun[:1], equal[:1], len(begun), len(equal))

    def merged(self, other: _Matches) -> _Matches:
        return _Matches(
            sorted(self.any + other.any)[:1],
            sorted(self.begun + other.begun)[:1],
            sorted(self.equal + other.equal)[:1],
            self.n_begun + other.n_begun,
            self.n_equal + other.n_equal,
        )

    def choose(self, text: str, what: str) -> int:
        if not self.begun:
            first = self.any[0][1] if self.any else ""
            raise UsageError(f"there is no {what} {text!r}", first and f"the first is {first}")
        if (n := self.n_equal or self.n_begun) > 1:
            raise UsageError(f"{n} {what}s begin with {text!r}", "give more digits")
        return (self.equal or self.begun)[0][0]


def find_trace(text: str) -> Steps[int]:
    """The position of a span of the only trace whose id begins so. Raises UsageError."""
    matches = yield from collect(partial(_match_traces, text), _Matches.merged)
    return matches.choose(text, "trace")


def _match_traces(text: str, part: Recording) -> _Matches:
    names, first = Names(part.spans), np.sort(np.unique(part.identity.trace, return_index=True)[1])
    pairs = zip(part.positions[first].tolist(), first.tolist(), strict=True)
    return _Matches.of({position: names.id_of(row, "trace_id") for position, row in pairs}, text)


def alone(identity: Identity, trace: str) -> Identity:
    """The only trace whose id begins so, by itself. Raises UsageError."""
    return identify(identity.table.keep(identity.trace == only(_ids(identity), trace, "trace")))


def keep_trace(readings: Sequence[Reading], trace: str) -> list[Reading]:
    """The inputs with only the spans and log records of the trace whose id begins with the text.

    The inputs are not repaired yet, so spans whose trace id was cut to 64 bits are kept too. An
    empty text keeps everything. Raises UsageError.
    """
    if not trace:
        return list(readings)
    spellings = spell_trace(list_traces(Table.concat(read.table for read in readings)), trace)
    return [keep_spellings(read, spellings) for read in readings]


def list_traces(table: Table) -> list[str]:
    """The distinct trace ids in order of appearance, with those of 64 bits padded."""
    return list(dict.fromkeys(map(_padded, _ids(identify(table)).values())))


def spell_trace(ids: Iterable[str], trace: str) -> set[str]:
    """The only id that begins with the text, and the same cut to 64 bits. Raises UsageError."""
    distinct = dict(enumerate(ids))
    chosen = distinct[only(distinct, trace, "trace")]
    return {chosen, _padded(chosen[16:])} if len(chosen) == 32 else {chosen}


def keep_spellings(read: Reading, spellings: set[str]) -> Reading:
    """The input with only the spans and log records that have one of these trace ids."""
    identity = identify(read.table)
    wanted = [n for n, name in _ids(identity).items() if _padded(name) in spellings]
    log_ids = read.logs.logs["trace_id"].to_pylist()
    in_trace = np.array([bool(id_) and id_.hex() in spellings for id_ in log_ids], np.bool_)
    spans = read.table.keep(np.isin(identity.trace, wanted), emptied=False)
    return with_records(read, Mixed(traces=spans, logs=read.logs.keep(in_trace, emptied=False)))


def with_records(read: Reading, records: Mixed) -> Reading:
    """The same input, as if it held only these records."""
    return replace(
        Reading.of(records),
        path=read.path,
        format=read.format,
        compression=read.compression,
        stored_bytes=read.stored_bytes,
        notes=read.notes,
        left_out=read.left_out,
        remarks=read.remarks,
        unsettled=read.unsettled,
    )


def _ids(identity: Identity) -> dict[int, str]:
    """The id of each trace, by its number."""
    names = Names(identity.table)
    numbers, first = np.unique(identity.trace, return_index=True)
    return {
        int(n): names.id_of(int(row), "trace_id") for n, row in zip(numbers, first, strict=True)
    }


def _padded(trace_id: str) -> str:
    return trace_id.zfill(32) if len(trace_id) == 16 else trace_id


def only(ids: dict[int, str], text: str, what: str) -> int:
    """The key of the only id that begins with a text. Raises UsageError."""
    return _Matches.of(ids, text).choose(text, what)
