"""Aldebaran files: `des (INITIAL,TRANSITIONS,STATES)`, then `(SOURCE,"LABEL",TARGET)` a line.

Source: CADP's manual page aut(LOCAL); mCRL2's user manual, "The aut format".
"""

from __future__ import annotations

import os
import re
from collections.abc import Collection
from typing import BinaryIO, Final

import numpy as np

from spanproof.arrays import Bytes, Int32
from spanproof.errors import TraceError, UsageError
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.formats.source import open_source
from spanproof.guards.text import ERRORS
from spanproof.kernels import dictionary, lts_text
from spanproof.topics.processes.lts.bounds import DEFAULT, Bounds
from spanproof.topics.processes.lts.columns import Lts, alphabet
from spanproof.topics.processes.lts.labels import INTERNAL, TAU
from spanproof.topics.processes.lts.sources import ModelError, decoded

_HEADER: Final = re.compile(
    rb"\s*des\s*\(" + b",".join([rb"\s*(\d{1,18})\s*"] * 3) + rb"\)", re.IGNORECASE
)
_BYTES_MAX: Final = 2**31 - 1
_SHORTEST_LINE: Final = len("(0,a,0)")
_WRITTEN_AT_ONCE: Final = 1 << 16


def read_aut(path: str, internal: Collection[str] = INTERNAL, bounds: Bounds = DEFAULT) -> Lts:
    """Plain, gzip or zstd. Labels among `internal` are τ. Raises TraceError, BoundError."""
    try:
        data = open_source(path, max_bytes=min(bounds.memory, _BYTES_MAX)).data
        if b"\n" not in data[:200].tobytes():
            data = np.where(data == ord("\r"), np.uint8(ord("\n")), data)
        return _parsed(data[:_BYTES_MAX], internal, bounds)
    except TraceError as error:
        hint = error.hint if isinstance(error, ModelError) else ""  # those name options of traces
        raise ModelError(error.found, error.place, hint, path) from None


def _parsed(data: Bytes, internal: Collection[str], bounds: Bounds) -> Lts:
    if not (header := _HEADER.match(data.data)):
        raise _error(data, 0, "expected the header des (INITIAL,TRANSITIONS,STATES)")
    initial, m, n = map(int, header.groups())
    source, at, size, target = np.empty((4, min(m, len(data) // _SHORTEST_LINE)), np.int32)
    found = lts_text.scan(data, header.end(), source, at, size, target)
    if found < 0:
        raise _error(data, -1 - found, 'expected a transition (SOURCE,"LABEL",TARGET)')
    if found != m:
        problem = f"the header declares {plural(m, 'transition')}, but the file has {found:,}"
        raise ModelError(problem, "1", "correct the header, or check that the file is complete")
    if len(beyond := np.flatnonzero(np.maximum(source, target) >= min(n, _BYTES_MAX))):
        raise _error(data, int(at[beyond[0]]), f"expected state numbers below {n}")
    if initial >= n:
        raise _error(data, header.start(1), f"expected an initial state below {n}")
    bounds.check("reading", n, 4 * n + 16 * m)
    names, codes = _interned(data, at, size)
    ids = {TAU: 0}
    number = [0 if name in internal else ids.setdefault(name, len(ids)) for name in names]
    return Lts.of(tuple(ids), n, source, np.array(number, np.int32)[codes], target, initial)


def _interned(data: Bytes, at: Int32, size: Int32, room: int = 1024) -> tuple[list[str], Int32]:
    slots, hashes = np.full(4 * room, -1, np.int32), np.empty(room, np.int32)
    ends, blob = np.zeros(room + 1, np.int64), np.empty(len(data), np.uint8)
    state, codes = np.zeros(4, np.int64), np.empty_like(at)
    given = data, at, size, False, int.from_bytes(os.urandom(3))
    if dictionary.intern(*given, slots, hashes, ends, blob, state, codes) == dictionary.FULL:
        return _interned(data, at, size, 16 * room)
    count = state[dictionary.STATE_COUNT]
    names = (blob[ends[i] : ends[i + 1]].tobytes() for i in range(count))
    return [name.decode(errors=ERRORS) for name in names], codes


def _error(data: Bytes, offset: int, expected: str) -> ModelError:
    breaks = np.flatnonzero(data[:offset] == ord("\n"))
    begin = breaks[-1] + 1 if len(breaks) else 0
    line = decoded(data[begin : begin + 200].tobytes()).partition("\n")[0]
    return ModelError(f"{expected}, found {printable(line, 60) or 'nothing'}", str(len(breaks) + 1))


def write_aut(lts: Lts, file: BinaryIO) -> None:
    """Canonically: each transition once, sorted by source, label and target; labels quoted."""
    lts = lts.over(alphabet(lts)).tidy()
    names = [name.replace("\n", "\\n").replace("\r", "\\r") for name in lts.labels]
    if len(set(names)) < len(names):
        raise UsageError(
            "two different labels would be identical in an .aut file",
            "write a .parquet file instead",
        )
    file.write(f"des ({lts.initial},{lts.n_transitions},{lts.n_states})\n".encode())
    for begin in range(0, lts.n_transitions, _WRITTEN_AT_ONCE):
        part = slice(begin, begin + _WRITTEN_AT_ONCE)
        rows = zip(*(c[part].tolist() for c in (lts.source, lts.label, lts.target)), strict=True)
        file.write("".join([f'({s},"{names[a]}",{t})\n' for s, a, t in rows]).encode())
