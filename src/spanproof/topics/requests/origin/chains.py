"""Follows long chains of links across parts, such as jobs that each start the next one."""

from __future__ import annotations

from functools import partial
from operator import or_

import numpy as np

from spanproof.arrays import Int64
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect
from spanproof.topics.requests.origin.search import find_callers


def follow_chains(positions: set[int]) -> Steps[set[int]]:
    """These spans, and those above them that a span of another part links to. Takes two passes."""
    targets = yield from collect(_find_targets, or_)
    exits = yield from collect(partial(_find_exits, np.array(sorted(targets), np.int64)), or_)
    reached = set(positions)
    for start in positions:
        position = start
        while (position := exits.get(position, position)) not in reached:
            reached.add(position)
    return reached


def _find_targets(recording: Recording) -> set[int]:
    """The spans of other parts that called a span of this one."""
    callers = find_callers(recording.linked.identity)
    return set(recording.linked.positions[callers[callers >= len(recording.spans)]].tolist())


def _find_exits(targets: Int64, recording: Recording) -> dict[int, int]:
    """For each target in this part, the first span above it that is in another part, if any."""
    callers, positions = find_callers(recording.linked.identity), recording.linked.positions
    top = np.where(callers < 0, np.arange(callers.size), callers)
    for _ in range(top.size.bit_length()):
        top = top[top]
    rows = recording.find_rows(targets)
    rows = rows[rows >= 0]
    rows = rows[top[rows] >= len(recording.spans)]
    return dict(zip(positions[rows].tolist(), positions[top[rows]].tolist(), strict=True))
