"""A timeline → the nodes that do not catch up with their leader, by their own log or the leader's.

A node that joins or restarts rejects entries once or twice, and may need a snapshot. So a node
counts only if that repeats, and goes on to the end of the log. O(signs).
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterator
from itertools import pairwise
from typing import Final

from spanproof.findings.printable import abridge
from spanproof.journal.signs import Shows, Sign
from spanproof.topics.consensus.leadership.causes import Cause
from spanproof.topics.consensus.leadership.timeline import (
    SECOND_NS,
    SILENCE_NS,
    Timeline,
    elapsed_ns,
    is_after,
)

_FAILURES: Final = 2
_SNAPSHOTS: Final = 3
_SNAPSHOTS_APART_NS: Final = 1800 * SECOND_NS  # a large one takes minutes
_REJECTIONS_AT_INDEX: Final = 3
_AT_INDEX_NS: Final = 10 * SECOND_NS
_REJECTIONS: Final = 10
_REJECTIONS_NS: Final = 60 * SECOND_NS
ERROR_MAX: Final = 160
_OF_LAG: Final = (Shows.BEHIND, Shows.SNAPSHOT_FAILED, Shows.SNAPSHOT_ARRIVED)
_BY_ERROR: Final = {
    "no space|permission denied|read-only": (
        "check the free space and the permissions of the data directory"
    ),
    "dial tcp|connection refused": "start the node, or fix its address or the firewall",
    "timeout|timed out|deadline": (
        "the transfer times out: check the bandwidth between the node and the leader, and the "
        "node's disk, or make the snapshot smaller"
    ),
    "": "compare the node's log with the leader's at these times: either can break a transfer off",
}


def find_lagging(timeline: Timeline) -> Iterator[tuple[str, Cause, list[str]]]:
    """(node, what keeps it behind, further sentences)."""
    by_node: defaultdict[str, list[Sign]] = defaultdict(list)
    for sign in timeline.signs:
        node = sign.peer or sign.node
        if sign.shows in _OF_LAG:
            by_node[node].append(sign)
        elif sign.shows in (Shows.CAUGHT_UP, Shows.LEADS, Shows.NEW_LEADER):
            by_node.pop(node, None)
        elif _explains_snapshot(sign, by_node.get(node)):
            del by_node[node]
    for node, signs in by_node.items():
        for cause, details in _find_causes(signs):
            if _lasts(list(cause.signs), timeline.ends[cause.signs[-1].node]):
                yield node, cause, details
                break


def _explains_snapshot(sign: Sign, known: list[Sign] | None) -> bool:
    """A node that was away after its last snapshot may well need another."""
    is_away = sign.shows in (Shows.START, Shows.UNREACHABLE)
    return bool(is_away and known and known[-1].shows is Shows.SNAPSHOT_ARRIVED)


def _find_causes(signs: list[Sign]) -> Iterator[tuple[Cause, list[str]]]:
    arrivals = (at for at, sign in enumerate(signs) if sign.shows is Shows.SNAPSHOT_ARRIVED)
    since = signs[max(arrivals, default=-1) + 1 :]
    rejections = _find_series(since, Shows.BEHIND, SILENCE_NS)
    same = [sign for sign in rejections if sign.detail == rejections[-1].detail]
    details = []
    if len(same) > 1:
        where = "The leader keeps going back to" if same[0].peer else "Its log stays at"
        details.append(f"{where} index {same[0].detail}.")
    if len(failures := _find_series(since, Shows.SNAPSHOT_FAILED)) >= _FAILURES:
        error = Counter(sign.detail for sign in failures).most_common(1)[0][0]
        advice = next(text for words, text in _BY_ERROR.items() if re.search(words, error))
        why = f"Error: {abridge(error, ERROR_MAX)}" if error else "The log does not show why."
        sentence = f"{len(failures):,} transfers of a snapshot to it failed"
        yield Cause("snapshot_failed", sentence, advice, failures), [why, *details]
    if len(snapshots := _find_series(signs, Shows.SNAPSHOT_ARRIVED)) >= _SNAPSHOTS:
        advice = (
            "the leader may drop entries faster than the node installs a snapshot: make the leader "
            "keep more entries after a snapshot, or give the node a faster disk"
        )
        sentence = f"it needed {len(snapshots):,} snapshots"
        yield Cause("snapshot_loop", sentence, advice, snapshots), details
    if _is_long(same, _REJECTIONS_AT_INDEX, _AT_INDEX_NS) or _is_long(
        rejections, _REJECTIONS, _REJECTIONS_NS
    ):
        sentence = f"it rejected the leader's entries {len(rejections):,} times"
        cause = Cause("entries_rejected", sentence, "", rejections)
        yield cause, [*details, "The log does not show why the missing entries do not arrive."]


def _find_series(
    signs: list[Sign], shows: Shows, apart_ns: int = _SNAPSHOTS_APART_NS
) -> list[Sign]:
    """The last such signs without a long pause. Both sides log an event, so only one counts."""
    series: defaultdict[tuple[str, str], list[Sign]] = defaultdict(list)
    for sign in signs:
        if sign.shows is shows:
            own = series[sign.node, sign.detail if shows is Shows.SNAPSHOT_ARRIVED else ""]
            if own and is_after(own[-1], sign, apart_ns):
                own.clear()
            own.append(sign)
    return max(series.values(), key=len, default=[])


def _is_long(signs: list[Sign], n_least: int, least_ns: int) -> bool:
    if len(signs) < n_least:
        return False
    if (ns := elapsed_ns(signs[0], signs[-1])) is None:
        return len(signs) >= _REJECTIONS and signs[0].detail == signs[-1].detail
    return ns >= least_ns


def _lasts(signs: list[Sign], end: Sign) -> bool:
    """Whether the log ends before the next such line is overdue. Success is often not logged."""
    pause_ns = max(elapsed_ns(*pair) or 0 for pair in pairwise(signs))
    return not is_after(signs[-1], end, max(2 * pause_ns, SILENCE_NS))
