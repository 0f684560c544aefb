"""A store's directory, or one sealed segment, as an input: its requests decoded into tables.

Copies stay in; whoever has all inputs drops them (`table/copies.py`). Damage is left out and named.
"""

from __future__ import annotations

import os
import sys
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from time import time_ns
from typing import Final

import numpy as np

from spanproof.arrays import Int64, distinct
from spanproof.errors import TraceError
from spanproof.findings.skipped import COPIES, EMPTY_STORE, EVICTED
from spanproof.formats.how import How
from spanproof.formats.otlp.wire import Wire
from spanproof.formats.reading import SEGMENT, STORE, Reading, Unsettled, count_signals, read_wires
from spanproof.formats.source import MAX_BYTES, Source, over_limit
from spanproof.formats.storage import stamp_of
from spanproof.formats.store.directory import LOCK, Listing, Mark
from spanproof.formats.store.files import StoreFiles
from spanproof.formats.store.frames import hash_trace_ids
from spanproof.formats.store.logs import Log
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.records import Record
from spanproof.formats.store.segments import Segment, read_record_sizes
from spanproof.table import Table
from spanproof.table.copies import drop_items
from spanproof.table.hashes import id_words
from spanproof.table.mixed import Mixed

# The server's default times, after which it takes a trace for complete.
QUIET_NS: Final = 7 * 10**9
ROOTLESS_NS: Final = 60 * 10**9
_CONSUMER: Final = 5  # SPAN_KIND_CONSUMER in OTLP's trace.proto
_NEVER: Final = 2**63 - 1
_TABLE_PER_BYTE: Final = 1.3


@dataclass(frozen=True, slots=True, kw_only=True)
class StoredInput:
    """What a store or a segment held at one moment. Picklable.

    - `files`: the numbers of a store's files; empty for a segment.
    - `end`: records from this position on came later, and are not read.
    - `deleted_end`: a user has deleted the records before this position.
    - `running_at`: that moment, if a server was running.
    - `trace`: a whole trace id in hex, if only the records that may have it are read.
    """

    path: str
    format: str
    stored_bytes: int
    files: tuple[int, ...] = ()
    end: int = _NEVER
    deleted_end: int = 0
    running_at: int | None = None
    trace: str = ""

    @property
    def n_shares(self) -> int:
        """A share is one file, so it is evicted whole or not at all."""
        return max(len(self.files), 1)

    @property
    def fingerprint(self) -> str:
        """A text that differs if reading may give something else."""
        return repr((self.files, self.end, self.running_at, self.trace))

    def read(self, how: How, share: int | None = None, piece_bytes: int = 0) -> Iterator[Reading]:
        """One share, in readings of about `piece_bytes` of requests; by default all, in one.

        A last reading without records says what was damaged or evicted. Raises TraceError.
        """
        files = self.files if share is None else self.files[share : share + 1]
        damage: list[str] = []
        limit = how.max_bytes or (_NEVER if piece_bytes else MAX_BYTES)
        with _naming(self.path):
            store = StoreFiles(Path(self.path))
            if self.format == SEGMENT:
                records = self._select(Segment(self.path, damage.append))
            else:
                store.refresh()
                records = (record for n in files for record in store.read(n, self._select))
            arrivals, deleted = [], store.refresh().deleted if self.format == STORE else Mark()
            for piece in _cut_pieces(records, piece_bytes or _NEVER, limit):
                reading = piece.decode(self.path, self.format, how)
                arrivals.append(_list_arrivals(reading.table, np.array(piece.arrivals), deleted))
                yield reading
                del reading
            ending = self._describe(Counter(), [*damage, *store.damage])
            if self.format == STORE:
                ending = self._add_edges(ending, store.refresh(), arrivals, deleted)
        yield ending

    def join(self, readings: Sequence[Reading]) -> Reading:
        """One reading of the whole input, from all that `read` gave for all shares."""
        notes = sum((read.notes for read in readings), Counter[str]())
        notes[EVICTED] = max(read.notes[EVICTED] for read in readings)
        notes[EMPTY_STORE] = int(self.end <= self.deleted_end)
        with _naming(self.path):
            losses = StoreFiles(Path(self.path)).list_losses() if self.format == STORE else []
        whole = self._describe(+notes, losses)
        errors = {error.args: error for read in (whole, *readings) for error in read.left_out}
        filled = [read.mixed for read in readings if any(map(len, read.mixed.tables))]
        held = filled[0] if len(filled) == 1 else Mixed.concat(filled)
        return replace(
            whole,
            table=held.traces,
            metrics=held.metrics,
            logs=held.logs,
            signals=sum((read.signals for read in readings), Counter()),
            left_out=tuple(errors.values()),
            unsettled=_join_unsettled([read.unsettled for read in readings if read.unsettled]),
        )

    def estimate_table_bytes(self) -> int:
        """The size of its tables in memory, roughly. Only the largest segment is opened."""
        if self.trace:
            return 0
        unpacked = self.stored_bytes
        with suppress(OSError, TraceError):  # reading will say what is wrong
            found = Path(self.path).glob("*.segment") if self.format == STORE else [self.path]
            segments = [(stamp_of(os.fspath(path))[0], path) for path in found]
            for size, path in sorted(segments)[-1:]:
                packed = sum(n for n, _path in segments)
                unpacked += packed * sum(read_record_sizes(path)) // size - packed
        return int(unpacked * _TABLE_PER_BYTE)

    def _select(self, file: Log | Segment) -> Iterator[Record]:
        if not self.trace:
            return file.read_range(0, self.end)
        whole = bytes.fromhex(self.trace)
        keys = hash_trace_ids(whole + bytes(8) + whole[8:])  # and the same cut to 64 bits
        return (record for record in file.read_traces(keys) if record.position < self.end)

    def _describe(self, notes: Counter[str], damage: Iterable[str]) -> Reading:
        return Reading(
            path=str(self.path),
            format=self.format,
            compression="",
            stored_bytes=self.stored_bytes,
            table=Table.empty(),
            notes=notes,
            left_out=tuple(TraceError(line, path=str(self.path)) for line in damage),
        )

    def _add_edges(
        self, ending: Reading, listing: Listing, arrivals: list[Int64], deleted: Mark
    ) -> Reading:
        """Eviction is looked up last, since it may have gone on during the reading."""
        evicted = listing.evicted
        traces, times, is_old = np.concatenate([np.zeros((3, 0), np.int64), *arrivals], axis=1)
        is_cut = times <= (evicted.until + ROOTLESS_NS if evicted.spans else -1)
        if evicted.end == deleted.end:
            is_cut &= is_old > 0
        now = self.running_at or _NEVER
        unsettled = Unsettled(
            has_past=bool(evicted.spans or evicted.end > deleted.end),
            cut=traces[is_cut],
            arriving=traces[times > now - QUIET_NS],
            recent=traces[times > now - ROOTLESS_NS],
        )
        n_evicted = evicted.spans - listing.deletion.before.spans
        return replace(ending, notes=+Counter({EVICTED: n_evicted}), unsettled=unsettled)


def open_stored(path: str, trace: str = "") -> StoredInput:
    """A store's directory or a segment as it is now. Raises TraceError.

    With `trace`, a whole trace id in hex, the index chooses the records.
    """
    with _naming(path):
        if not Path(path).is_dir():
            return StoredInput(
                path=path, format=SEGMENT, stored_bytes=stamp_of(path)[0], trace=trace
            )
        now, usage = time_ns(), StoreReader(Path(path)).usage()
        return StoredInput(
            path=path,
            format=STORE,
            stored_bytes=usage.bytes,
            files=tuple(StoreFiles(Path(path)).refresh().files),
            end=usage.end,
            deleted_end=usage.deleted.end,
            running_at=now if _has_writer(Path(path)) else None,
            trace=trace,
        )


def read_stored(path: str, how: How, trace: str = "") -> Reading:
    """All of a store's directory or a segment, in memory. Raises TraceError."""
    stored = open_stored(path, trace)
    return stored.join(list(stored.read(how)))


def without_copies(reading: Reading, copies: dict[str, np.ndarray]) -> Reading:
    """The reading without the items that are marked, by kind, and with a note of their number."""
    if not (n := sum(int(mask.sum()) for mask in copies.values())):
        return reading
    held = drop_items(reading.mixed, copies)
    return replace(
        reading,
        table=held.traces,
        metrics=held.metrics,
        logs=held.logs,
        signals=count_signals(held),
        notes=reading.notes + Counter({COPIES: n}),
    )


def _has_writer(directory: Path) -> bool:
    """Whether a server holds the lock. A free one is taken, shared, and released at once."""
    try:
        with (directory / LOCK).open("rb", buffering=0) as file:
            try:
                if sys.platform == "win32":
                    file.read(1)  # a locked byte cannot be read
                else:
                    import fcntl

                    fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
            except (BlockingIOError, PermissionError):
                return True
    except OSError:
        pass
    return False


class _Piece:
    """Successive records, with the requests of each signal in one buffer."""

    def __init__(self) -> None:
        self.arrivals: list[int] = []
        self.n_bytes = 0
        self._signals: dict[str, tuple[bytearray, list[int], list[int]]] = {}

    def add(self, record: Record) -> None:
        data, ends, numbers = self._signals.setdefault(record.signal, (bytearray(), [0], []))
        data += record.data
        ends.append(len(data))
        numbers.append(len(self.arrivals))
        self.arrivals.append(record.arrival)
        self.n_bytes += len(record.data)

    def decode(self, path: str, name: str, how: How) -> Reading:
        """The server has bounded the rows of each request, so the decoder does not.

        One request that cannot be decoded must not close the store to its readers.
        """
        wires = {
            signal: Wire(
                data=np.frombuffer(data, np.uint8),
                starts=np.array(ends[:-1], np.int64),
                ends=np.array(ends[1:], np.int64),
                numbers=np.array(numbers, np.int64),
            )
            for signal, (data, ends, numbers) in self._signals.items()
        }
        self._signals.clear()
        source = Source(path=str(path), data=np.zeros(0, np.uint8), compression="", stored_bytes=0)
        return read_wires(source, name, wires, replace(how, max_bytes=_NEVER, keep_going=True))


def _cut_pieces(records: Iterable[Record], piece_bytes: int, limit: int) -> Iterator[_Piece]:
    piece, total = _Piece(), 0
    for record in records:
        if (total := total + len(record.data)) > limit:
            raise over_limit("more requests", limit)
        piece.add(record)
        if piece.n_bytes >= piece_bytes:
            yield piece
            piece = _Piece()
    if piece.arrivals:
        yield piece


def _list_arrivals(spans: Table, by_request: Int64, deleted: Mark) -> Int64:
    """Three rows: the low half of a trace id, when spans of it arrived, and 1 if they may be old.

    A span that began after a deletion had its caller running then, so that was not deleted. This
    does not hold for a consumer, nor by a clock that is ahead of the server's.
    """
    resource = spans.numbers("scopes", "resource")[spans.numbers("spans", "scope")]
    request = np.minimum(spans.numbers("resources", "request")[resource], by_request.size - 1)
    arrival = by_request[request]
    is_old = np.ones(arrival.size, np.bool_)
    if deleted.end:
        start = spans.numbers("spans", "start_time_unix_nano")
        is_old = (start <= deleted.time) | (start > arrival)
        is_old |= spans.numbers("spans", "kind") == _CONSUMER
    rows = np.stack([id_words(spans, "spans", "trace_id")[:, 1], arrival, is_old])
    return rows[:, np.diff(rows, prepend=-1).any(axis=0)]


def _join_unsettled(several: Sequence[Unsettled]) -> Unsettled | None:
    if not several:
        return None
    has_past, *traces, _has_future = zip(*several, strict=True)
    cut, arriving, recent = (distinct(np.concatenate(ids)) for ids in traces)
    return Unsettled(any(has_past), cut, arriving, recent)


@contextmanager
def _naming(path: str) -> Iterator[None]:
    try:
        yield
    except TraceError as error:
        raise error.within(str(path)) from None
    except OSError as error:
        raise TraceError(error.strerror or str(error), path=str(path)) from None
