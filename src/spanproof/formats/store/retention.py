"""How much a store keeps, and for how long."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from spanproof.formats.store.records import Summary

_STEPS: Final = 8  # eviction takes whole files, so a log gets at most this fraction of a limit
_LOG_BYTES_MAX: Final = 2**30  # offsets in a segment have 32 bits


@dataclass(frozen=True, slots=True)
class Retention:
    """The limits: bytes of logs and segments, and seconds since arrival. None is no limit."""

    max_bytes: int | None = None
    max_age: float | None = None

    def limit_log_bytes(self, wanted: int) -> int:
        """The size at which a log is closed."""
        allowed = _LOG_BYTES_MAX if self.max_bytes is None else self.max_bytes // _STEPS
        return max(min(wanted, allowed, _LOG_BYTES_MAX), 1)

    def is_log_due(self, oldest_arrival: int, now: int) -> bool:
        """Whether a log must be closed though it is not full, so that it can expire in time."""
        return self.max_age is not None and now - oldest_arrival >= self.max_age * 1e9 / _STEPS

    def count_excess(self, files: Sequence[tuple[Summary, int]], reserved: int, now: int) -> int:
        """How many of the closed files, given oldest first with their sizes, must go.

        `reserved` bytes are kept free for the open log.
        """
        total = reserved + sum(size for _, size in files)
        for count, (summary, size) in enumerate(files):
            is_over = self.max_bytes is not None and total > self.max_bytes
            is_old = self.max_age is not None and now - summary.newest_arrival > self.max_age * 1e9
            if not (is_over or is_old):
                return count
            total -= size
        return len(files)
