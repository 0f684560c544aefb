"""What a worker that reads the store is asked, and its limits."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Final, Literal, NamedTuple

FORMATS: Final = ("json", "html")
WINDOW_MINUTES: Final = 5
ITEMS_MAX: Final = 200_000
SECONDS_MAX: Final = 60
AT_ONCE: Final = 2


class Periods(NamedTuple):
    """Each reaches from a Unix time in nanoseconds up to another, which is not included."""

    before: tuple[int, int]
    during: tuple[int, int]


@dataclass(frozen=True, slots=True, kw_only=True)
class Task:
    """Picklable. `config`, `quiet` and `rootless` are those of `JudgeOptions`.

    - `items_max`, `bytes_max`: for the spans and log records of traces.
    - `untraced_bytes_max`: for the metrics, and again for the log records without a trace.
    - `may_count`: with too few requests, a comparison is that of `why --counts`.
    """

    directory: Path
    config: str | Literal[False] | None = None
    quiet: float = 7
    rootless: float = 60
    seconds_max: float = SECONDS_MAX
    items_max: int = ITEMS_MAX
    bytes_max: int = 128 * 2**20
    untraced_bytes_max: int = 32 * 2**20
    may_count: bool = False
