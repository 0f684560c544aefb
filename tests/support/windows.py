"""Windows of a recording, cut as a stream would cut them."""

from __future__ import annotations

import random
from collections.abc import Iterator
from typing import Any, NamedTuple

import numpy as np

import spanproof
from spanproof import Severity, Table, Verdict


class Window(NamedTuple):
    name: str
    spans: Table
    missing: str

    def check(self, **options: Any) -> Any:
        return spanproof.check(self.spans, missing=self.missing, **options)


def ranks(table: Table, by: str) -> np.ndarray:
    """When each span is delivered: at its end (an open one at its start), or with its trace."""
    start, end = (table.numbers("spans", f"{side}_time_unix_nano") for side in ("start", "end"))
    time = np.where(end > 0, end, start)
    if by == "end":
        return np.argsort(np.argsort(time, kind="stable"))
    trace = np.unique(table.spans.column("trace_id").to_pylist(), return_inverse=True)[1]
    moment = np.full(trace.max() + 1, 2**62)
    np.minimum.at(moment, trace, start if by == "trace's start" else -time)
    return np.argsort(np.argsort(np.abs(moment), kind="stable"))[trace]


def windows(table: Table, chance: random.Random) -> Iterator[Window]:
    """A prefix, a suffix and a middle, of each way to cut."""
    for by in ("end", "trace's start", "trace's end"):
        rank = ranks(table, by)
        if (n := int(rank.max()) + 1) < 2:
            continue
        one, other = sorted(chance.randrange(1, n) for _ in range(2))
        for low, high, missing in (0, other, "after"), (one, n, "before"), (one, other + 1, "both"):
            kept = (rank >= low) & (rank < high)
            yield Window(f"{low} to {high} of {n} by {by}", table.keep(kept), missing)


def failures(table: Table, seed: int, n: int = 9, **options: Any) -> list[str]:
    """What fails in n windows, of the checks and properties that do not fail in the whole."""
    whole = spanproof.check(table, **options)
    wrong = {one.check for one in whole.checks if one.verdict is Verdict.VIOLATED}
    chance = random.Random(seed)
    every = list(windows(table, chance))
    return [
        f"{window.name}: {finding.code}: {finding.message}"
        for window in chance.sample(every, min(n, len(every)))
        for finding in window.check(**options).findings
        if finding.severity is Severity.ERROR and not wrong & {finding.check, finding.code}
    ]
