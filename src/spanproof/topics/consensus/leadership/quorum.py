"""While one node has no leader, do the others have one? That decides what may be advised.

If they do, the node is cut off from a working cluster, and a recovery from a lost quorum would
split that cluster in two. The log of a dead node also ends with a leader, so a reign counts only
as far as its node's lines go.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Sequence
from itertools import takewhile
from operator import attrgetter
from typing import Final

from spanproof.journal.signs import Shows, Sign
from spanproof.topics.consensus.leadership.timeline import (
    AT_ONCE_NS,
    AT_WORK,
    SECOND_NS,
    TIMEOUT_NS,
    Reign,
    Timeline,
    is_after,
)

_WAKING_NS: Final = 2 * SECOND_NS


def find_led_nodes(timeline: Timeline, node: str, tries: Sequence[Sign]) -> list[str]:
    """Return the other nodes that had a leader in the middle of these signs of a leaderless node.

    A second try comes an election timeout after the first, and by then a node that had lost the
    same leader would have noticed.
    """
    signs = timeline.signs
    first, second, middle = tries[0], tries[min(1, len(tries) - 1)], tries[len(tries) // 2]
    later = range(bisect_left(signs, second.time_ns, key=attrgetter("time_ns")), len(signs))
    until_ns = tries[-1].time_ns + TIMEOUT_NS
    during = takewhile(lambda at: signs[at].time_ns <= until_ns, later)
    is_missed = any(timeline.is_missed(at, node) for at in during)
    led = []
    for reign in timeline.reigns:
        if node in (reign.node, reign.leader) or not middle.time_ns:
            continue
        begun = signs[reign.begin]
        has_begun = begun.time_ns < middle.time_ns
        lasts = reign.end is None or is_after(middle, signs[reign.end], AT_ONCE_NS)
        is_new = is_after(first, begun, AT_ONCE_NS)
        if has_begun and lasts and (is_new or is_missed or _is_alive(timeline, reign, second)):
            led.append(reign.node)
    return list(dict.fromkeys(led))


def _is_alive(timeline: Timeline, reign: Reign, since: Sign) -> bool:
    """Whether the node logs after that sign. Its lines on waking or on starting do not count."""
    if reign.end is None:
        return is_after(since, timeline.last_signs[reign.node], AT_ONCE_NS)
    end = timeline.signs[reign.end]
    for at in range(reign.end, reign.begin, -1):
        sign = timeline.signs[at]
        if sign.node == reign.node and is_after(sign, end, _WAKING_NS):
            return is_after(since, sign, AT_ONCE_NS)
    return False


def find_last_leader(timeline: Timeline, node: str) -> Reign | None:
    """Return a reign with which another node's log ends, unless the logs show that it is over."""
    latest = {reign.node: reign for reign in timeline.reigns}
    for reign in reversed(timeline.reigns):
        if reign.end is not None or node in (reign.node, reign.leader):
            continue
        own = latest.get(reign.leader)
        has_stepped_down = own is not None and (own.end is not None or own.leader != own.node)
        if not (has_stepped_down or _is_down(timeline, reign)):
            return reign
    return None


def may_others_have_leader(timeline: Timeline, node: str, since: Sign) -> bool:
    """Whether another log ends with a leader, or goes on after this sign and misses none."""
    if find_last_leader(timeline, node):
        return True
    leaderless = {gap.node for gap in timeline.gaps if gap.is_open} | {node, ""}
    others = (sign for sign in timeline.signs if sign.node not in leaderless)
    return any(sign.shows in AT_WORK and is_after(since, sign, _WAKING_NS) for sign in others)


def _is_down(timeline: Timeline, reign: Reign) -> bool:
    """Whether the leader's host refuses connections, after the last line that shows the reign."""
    for sign in reversed(timeline.signs):
        if sign.node in (reign.node, reign.leader):
            return False
        is_about_it = sign.shows is Shows.UNREACHABLE and sign.peer == reign.leader
        if is_about_it and "refused" in sign.detail:
            return True
    return False
