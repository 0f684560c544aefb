"""Stored log records and metrics, the last to arrive first. No request of spans is read."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from operator import methodcaller
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64
from spanproof.findings.durations import plural
from spanproof.formats.otlp.outline import read_outline, select_items
from spanproof.formats.otlp.protobuf_reader import decode_logs, decode_metrics
from spanproof.formats.otlp.wire import Wire
from spanproof.formats.store.directory import SEGMENT
from spanproof.formats.store.frames import hash_trace_ids
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.records import POSITIONS_PER_FILE, Record
from spanproof.table.copies import hash_contents
from spanproof.table.logs import Logs
from spanproof.table.metrics import Metrics
from spanproof.table.mixed import Mixed

BATCH_BYTES: Final = 2 << 20
NO_STOP: Final = 2**63
ALL_TIME: Final = (0, 2**64)
_RECORD_BYTES: Final = 1024  # a small record counts as this much more, for the time to read it
_SKIPPING: Final = 8  # the other signal is passed over this much faster
_COUNTED_BATCHES_MAX: Final = 32


class Batch(NamedTuple):
    """The wanted records among those that were read, oldest first. There may be none."""

    records: list[Record]
    rest: int | None  # the records before this position are unread; None after the last batch


class SignalReader:
    """Thread-safe. Its methods raise TraceError and OSError.

    The store has no index of these signals' times. So once a segment was read whole, the range of
    its times is kept, and the segment is skipped for other periods.
    """

    def __init__(self, reader: StoreReader) -> None:
        self.store = reader
        self._times: dict[tuple[str, str], tuple[int, int]] = {}

    def read_newest(
        self,
        signal: str,
        *,
        start: int = 0,
        stop: int = NO_STOP,
        period: tuple[int, int] = ALL_TIME,
        arrivals: tuple[int, int] = ALL_TIME,
        trace_ids: Sequence[bytes] | None = None,
    ) -> Iterator[Batch]:
        """Batches of "logs" or "metrics" between two positions, the newest batch first.

        A record is left out if it arrived outside `arrivals`, and may be left out if it has no log
        record in the `period` or of the traces. Neither range includes its end.
        """
        records, size = list[Record](), 0
        keys = None if trace_ids is None else hash_trace_ids(b"".join(trace_ids))
        for record, is_wanted in self._read(signal, start, stop, period, arrivals, keys):
            if size >= BATCH_BYTES:
                yield Batch(records[::-1], record.position + 1)
                records, size = [], 0
            records += [record] * is_wanted
            size += (
                len(record.data) // (1 if record.signal == signal else _SKIPPING) + _RECORD_BYTES
            )
        yield Batch(records[::-1], None)

    def count_logs(self, trace_ids: Sequence[bytes]) -> tuple[list[int], bool]:
        """The log records of each trace, without copies; and whether all were counted."""
        wanted, is_whole = np.array(trace_ids, "S16"), True
        hashes: dict[bytes, set[int]] = {one: set() for one in wanted.tolist()}
        batches = self.read_newest("logs", trace_ids=trace_ids) if trace_ids else ()
        for _number, batch in zip(range(_COUNTED_BATCHES_MAX), batches, strict=False):
            parts, owners = [], []
            for record in batch.records:
                outline = read_outline("logs", record.data)
                keep = np.isin(outline.trace_ids, wanted) & (outline.trace_ids != b"")
                parts.append(select_items(record.data, outline, keep))
                owners += outline.trace_ids[keep].tolist()
            if owners:
                logs = decode_logs(Wire.of(parts), bounded=False)
                for owner, content in zip(owners, hash_logs(logs).tolist(), strict=True):
                    hashes[owner].add(content)
            is_whole = batch.rest is None
        return [len(hashes[one]) for one in wanted.tolist()], is_whole

    def has_arrivals(self, since: int) -> bool:
        """Whether any record arrived at this time or later."""
        files = self.store.files
        return any(files.summarize(n)[0].newest_arrival >= since for n in files.refresh().files)

    def estimate_progress(self, start: int, position: int) -> float:
        """The share of the records from `start` on that lie beyond this position."""
        files, done, total = self.store.files, 0, 0
        for number in files.refresh().files:
            summary = files.summarize(number)[0]
            first = max(summary.first, start)
            total += max(summary.end - first, 0)
            done += max(summary.end - max(first, position + 1), 0)
        return done / total if total else 1.0

    def describe_losses(self, since: int) -> list[str]:
        """Notes on what the store lacks of a period that begins at this time."""
        usage, notes = self.store.usage(), []
        if usage.evicted_until is not None and since <= usage.evicted_until:
            notes.append("not included: the oldest data, which the server has evicted")
        if usage.damage:
            notes.append(f"not included: {plural(len(usage.damage), 'damaged part')} of the store")
        return notes

    def _read(
        self,
        signal: str,
        start: int,
        stop: int,
        period: tuple[int, int],
        arrivals: tuple[int, int],
        keys: np.ndarray | None,
    ) -> Iterator[tuple[Record, bool]]:
        """Each record that is read, and whether it is wanted."""
        files = self.store.files
        names = files.refresh().files
        present = set(names.values())
        self._times = {key: one for key, one in self._times.copy().items() if key[0] in present}
        chosen = dict.fromkeys(names) if keys is None else dict(files.choose(keys))
        for number in sorted(chosen.keys() & names.keys(), reverse=True):
            if not start // POSITIONS_PER_FILE <= number <= (stop - 1) // POSITIONS_PER_FILE:
                continue
            summary, name = files.summarize(number)[0], names[number]
            if not _overlaps(summary.oldest_arrival, summary.newest_arrival, arrivals):
                continue
            if not _overlaps(*self._times.get((name, signal), ALL_TIME), period):
                continue
            earliest, latest = ALL_TIME[1], 0
            question = methodcaller("read_newest_spanless", start, stop, chosen[number])
            for record in files.read(number, question):
                is_wanted = record.signal == signal
                if is_wanted:
                    low, high = ALL_TIME if period == ALL_TIME else _measure_times(record)
                    earliest, latest = min(earliest, low), max(latest, high)
                    is_wanted = _overlaps(low, high, period)
                yield record, is_wanted and arrivals[0] <= record.arrival < arrivals[1]
            is_whole = keys is None and start <= summary.first and stop >= summary.end
            if is_whole and name.endswith(SEGMENT) and (earliest, latest) != ALL_TIME:
                self._times[name, signal] = earliest, latest


def read_logs(records: Sequence[Record]) -> Logs:
    """`resources.request` is the index of the record."""
    return decode_logs(Wire.of([record.data for record in records]), bounded=False)


def read_metrics(records: Sequence[Record]) -> Metrics:
    return decode_metrics(Wire.of([record.data for record in records]), bounded=False)


def hash_logs(logs: Logs) -> Int64:
    """Equal for exact copies, as exporters make when they retry."""
    return hash_contents(Mixed(logs=logs), "logs")


def _measure_times(record: Record) -> tuple[int, int]:
    """Of a request of logs. A log record without a time has that of its arrival."""
    times = read_outline(record.signal, record.data).starts
    times = np.where(times, times, np.uint64(record.arrival))
    return (int(times.min()), int(times.max())) if times.size else (ALL_TIME[1], 0)


def _overlaps(first: int, last: int, period: tuple[int, int]) -> bool:
    return first < period[1] and period[0] <= last and first <= last
