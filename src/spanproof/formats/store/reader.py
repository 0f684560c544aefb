"""Reading a store, also while a server writes to it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from operator import methodcaller
from pathlib import Path
from typing import Final

import numpy as np

from spanproof.formats.store.directory import SEGMENT, Evicted, Mark, require_readable
from spanproof.formats.store.files import StoreFiles
from spanproof.formats.store.frames import hash_trace_ids
from spanproof.formats.store.records import POSITIONS_PER_FILE, Record

_NO_STOP: Final = 2**63
_TRACE_ID_BYTES: Final = 16


@dataclass(frozen=True, slots=True)
class Usage:
    """What a store holds, and what it has lost.

    For a reader of everything, the evicted records include those that a user deleted. For one
    that skips what is hidden, they are only those that retention took after both marks.
    """

    bytes: int  # of logs and segments
    segments: int
    first: int  # the oldest record's position; `end` if there is none
    end: int  # one past the newest record's position
    oldest_arrival: int | None
    evicted_spans: int
    evicted_bytes: int
    evicted_until: int | None  # the arrival of the newest record that was evicted
    damage: list[str]  # what was set aside or deleted, and what this reader has met so far
    spans: int  # all that were ever stored, also those that are evicted or hidden
    hidden: Mark
    deleted: Mark


class StoreReader:
    """Takes no lock and writes nothing. Thread-safe. Raises TraceError for a newer format.

    Each call sees all that was acknowledged before it and is not evicted. It may also see a
    record that a crash or a failed write takes back; that position is not used again.
    With `skips_hidden`, it does not see what a user has hidden, for as long as that is hidden.
    """

    def __init__(self, directory: Path, *, skips_hidden: bool = False) -> None:
        self._directory, self._skips_hidden = Path(directory), skips_hidden
        require_readable(self._directory)
        self._files = StoreFiles(self._directory, skips_hidden=skips_hidden)

    @property
    def files(self) -> StoreFiles:
        """Its logs and segments, for those who work file by file."""
        return self._files

    def records(self, start: int = 0, stop: int | None = None) -> Iterator[Record]:
        """The records from position `start` up to `stop`, oldest first."""
        end = _NO_STOP if stop is None else stop
        for number in self._files.refresh().files:
            if start // POSITIONS_PER_FILE <= number <= (end - 1) // POSITIONS_PER_FILE:
                yield from self._files.read(number, lambda file: file.read_range(start, end))

    def count_spans(self, start: int) -> int:
        """The spans of the stored records from that position on. This reads no payload."""
        return sum(
            sum(self._files.read(number, lambda file: iter([file.count_spans(start)])))
            for number in self._files.refresh().files
            if number >= start // POSITIONS_PER_FILE
        )

    def newest_spans(self, since: int, until: int) -> Iterator[Record]:
        """The records that may have a span starting from `since` through `until`, newest first."""
        for number in reversed(self._files.refresh().files):
            yield from self._files.read(number, methodcaller("read_period", since, until))

    def logs_and_metrics(self, arrivals: Sequence[tuple[int, int]]) -> Iterator[Record]:
        """Their records that arrived in any of these ranges, ends included; oldest first."""

        def overlaps(first: int, last: int) -> bool:
            return any(since <= last and first <= until for since, until in arrivals)

        for number in self._files.refresh().files:
            summary, _size = self._files.summarize(number)
            if overlaps(summary.oldest_arrival, summary.newest_arrival):
                for record in self._files.read(number, lambda file: file.read_spanless()):
                    if record.signal != "traces" and overlaps(record.arrival, record.arrival):
                        yield record

    def find(self, trace_ids: Sequence[bytes]) -> Iterator[Record]:
        """The records that may have spans or log records of these traces, oldest first.

        An id may lack its trailing zero bytes, as NumPy gives it.
        """
        for number, keys in self._choose_files(trace_ids):
            yield from self._files.read(number, methodcaller("read_traces", keys))

    def _choose_files(self, trace_ids: Sequence[bytes]) -> list[tuple[int, np.ndarray]]:
        padded = (one.ljust(_TRACE_ID_BYTES, b"\0") for one in trace_ids if any(one))
        keys = hash_trace_ids(b"".join(one for one in padded if len(one) == _TRACE_ID_BYTES))
        return self._files.choose(keys) if len(keys) else []

    def usage(self) -> Usage:
        """The totals. This reads no payload."""
        listing = self._files.refresh()
        totals = [self._files.summarize(number) for number in listing.files]
        filled = [summary for summary, _ in totals if summary.records]
        end = filled[-1].end if filled else listing.unlisted.end
        evicted, cleared = listing.evicted, Evicted()
        if self._skips_hidden:
            cleared = max(listing.hiding.before, listing.deletion.before)
        if evicted.end <= cleared.end:
            evicted = cleared
        return Usage(
            bytes=sum(size for _, size in totals),
            segments=sum(name.endswith(SEGMENT) for name in listing.files.values()),
            first=filled[0].first if filled else end,
            end=end,
            oldest_arrival=min((summary.oldest_arrival for summary in filled), default=None),
            evicted_spans=max(evicted.spans - cleared.spans, 0),
            evicted_bytes=max(evicted.bytes - cleared.bytes, 0),
            evicted_until=evicted.until if evicted.end > cleared.end else None,
            damage=self._files.list_losses() + self._files.damage,
            spans=listing.unlisted.spans + sum(summary.spans for summary in filled),
            hidden=listing.hidden,
            deleted=listing.deleted,
        )
