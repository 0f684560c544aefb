"""How much a store keeps, and for how long: by the user's limits, and by the room on its disk."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

PROBE_BYTES: Final = 2**18  # a disk with less room counts as full
_STEPS: Final = 8  # eviction takes whole files, so a log gets at most this fraction of a limit
_LOG_BYTES_MAX: Final = 2**30  # offsets in a segment have 32 bits
_LOG_BYTES_MIN: Final = 2**16  # on a full disk


class ClosedFile(NamedTuple):
    """A log or segment that may be evicted."""

    records: int
    bytes: int  # with its span index
    age_ns: float


class DiskSpace(NamedTuple):
    """The bytes of a file system."""

    used: int
    free: int


@dataclass(frozen=True, slots=True)
class Retention:
    """The limits: bytes of logs, segments, indexes and findings, and seconds since arrival.

    None is no limit. Without `max_bytes`, a full disk evicts nothing either.
    """

    max_bytes: int | None = None
    max_age: float | None = None

    def limit_log_bytes(self, wanted: int) -> int:
        """The size at which a log is closed."""
        allowed = _LOG_BYTES_MAX if self.max_bytes is None else self.max_bytes // _STEPS
        return max(min(wanted, allowed, _LOG_BYTES_MAX), 1)

    def is_log_due(self, age_ns: int) -> bool:
        """Whether a log must be closed though it is not full, so that it can expire in time."""
        return self.max_age is not None and age_ns >= self.max_age * 1e9 / _STEPS

    def count_excess(self, files: Sequence[ClosedFile], log_bytes: int, findings_bytes: int) -> int:
        """How many of the files, given oldest first, must go.

        Room is kept for the open log. The findings count for a quarter of the limit at most,
        since evicting does not shrink them, and even an empty database can exceed a small limit.
        """
        total = log_bytes + min(findings_bytes, (self.max_bytes or 0) // 4)
        total += sum(file.bytes for file in files)
        for count, file in enumerate(files):
            is_over = self.max_bytes is not None and total > self.max_bytes
            is_old = self.max_age is not None and file.age_ns > self.max_age * 1e9
            if not (is_over or is_old):
                return count
            total -= file.bytes
        return len(files)


class DiskRoom:
    """Keeps room on a disk that fills before the store reaches its limit.

    Another program may take all the room that eviction makes. So unless the store is what fills
    the disk, it keeps half of the records that it had when room became scarce.
    """

    def __init__(self, log_bytes: int) -> None:
        self.log_bytes = self._log_bytes_max = log_bytes  # the size at which a log is closed
        self._most_records = 0

    def count_excess(self, files: Sequence[ClosedFile], open_bytes: int, space: DiskSpace) -> int:
        """How many of the files, given oldest first, must go. It also adapts `log_bytes`."""
        own = open_bytes + sum(file.bytes for file in files)
        self.log_bytes = min(self._log_bytes_max, max((own + space.free) // _STEPS, _LOG_BYTES_MIN))
        # The open log, its copy while it is sealed, and the growth of indexes and findings.
        reserve = 2 * self.log_bytes + max(self.log_bytes // 2, PROBE_BYTES)
        records = sum(file.records for file in files)
        is_scarce = space.free < 2 * reserve
        self._most_records = max(records, self._most_records if is_scarce else 0)
        wanted, count, freed = reserve - min(open_bytes, self.log_bytes), 0, 0
        for file in files:
            records -= file.records
            fills_disk = 2 * (own - freed) > space.used - freed
            if space.free + freed >= wanted or not (
                fills_disk or 2 * records >= self._most_records
            ):
                break
            count, freed = count + 1, freed + file.bytes
        return count if space.free + freed >= PROBE_BYTES else 0

    def forget(self, records: int | None = None) -> None:
        """So many records, or all, went for another reason than the disk."""
        self._most_records = 0 if records is None else self._most_records - records
