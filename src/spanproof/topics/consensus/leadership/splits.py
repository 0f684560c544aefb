"""After a node has left its cluster by force, did the rest go on? That is safe only if not.

    a  ── follows b ──┤ ├── voters: a ── leads term 3 ──────
    b  ── leads term 2 ─────────────────── cannot reach a ──    both take writes

The terms differ, so no property of Raft shows it. The evidence is a line of the other side, well
after the forced node's election, at which that side has a leader. "After" needs clocks that can be
compared, or a side that misses the forced node for longer than that took to leave and win.
O(signs log signs).
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Collection, Iterator
from operator import attrgetter
from typing import Final, NamedTuple

from spanproof.journal.signs import Shows, Sign
from spanproof.topics.consensus.leadership.secessions import Secession
from spanproof.topics.consensus.leadership.timeline import (
    AT_WORK,
    SECOND_NS,
    TIMEOUT_NS,
    Reign,
    Timeline,
    is_after,
)

_BLUR_NS: Final = SECOND_NS  # some lines have whole seconds
_LEAVING_NS: Final = 2 * SECOND_NS  # for nodes that learn of their removal to exit
_NOTICING_NS: Final = 5 * SECOND_NS  # the default heartbeat timeout of Consul and Vault
_ELECTED: Final = (Shows.LEADS, Shows.NEW_LEADER)


class Rival(NamedTuple):
    """The other side's leader, and the line that shows it leading."""

    leader: str
    term: int
    sign: Sign


def find_rival(timeline: Timeline, secession: Secession, forced: Collection[int]) -> Rival | None:
    """Return the first evidence that the nodes left behind have a leader while this one leads.

    `forced`: the victories of all secessions. Two of those need no order, since both go on.
    """
    outsiders = _list_outsiders(timeline, secession)
    reigns: defaultdict[str, list[Reign]] = defaultdict(list)
    for reign in timeline.reigns:
        if reign.leader in outsiders and reign.node in outsiders:
            reigns[reign.node].append(reign)
    won, alone_until = timeline.signs[secession.won], _find_growth(timeline, secession)
    end = _find_end(timeline, secession)
    leads_ns = {node: _bound_lead(timeline, node, secession) for node in {"", *reigns}}
    for at in range(secession.won, end):
        sign = timeline.signs[at]
        # A line that names no node and misses the forced one can be a new member's too.
        is_of_other_side = at < alone_until and timeline.is_missed(at, secession.node)
        for reign in _list_witnessed(timeline, reigns, at, is_of_other_side=is_of_other_side):
            is_outside = at < min(outsiders[reign.leader], outsiders[reign.node])
            lead_ns = leads_ns[reign.node if sign.clock == won.clock else sign.node]
            is_later = lead_ns is not None and is_after(won, sign, _BLUR_NS + lead_ns)
            both_go_on = at in forced and (sign.clock == won.clock or end == len(timeline.signs))
            if is_outside and (is_later or both_go_on):
                is_over = _was_rolled_back(timeline, secession, reign)
                return None if is_over else Rival(reign.leader, reign.term, sign)
    return None


def list_unaccounted(timeline: Timeline, secession: Secession) -> list[str]:
    """Return the nodes left behind that may still have a leader, if there can be one.

    Those are the nodes that are at work after the forced start and miss no leader, and a majority
    without logs. None matter once the forced node has been shut down.
    """
    signs = timeline.signs
    if _find_end(timeline, secession) < len(signs):
        return []
    left = {n for n, until in _list_outsiders(timeline, secession).items() if until == len(signs)}
    unseen = sorted(left - timeline.last_signs.keys())
    leaderless = {gap.node for gap in timeline.gaps if gap.is_open}
    leads_ns = {node: _measure_lead(timeline, node, secession.node) for node in left}
    start, running = signs[secession.start], dict[str, bool]()
    left -= {*list_untimely(timeline, secession)}
    for sign in (sign for sign in signs if sign.node in left):
        if sign.shows in (Shows.STOPS, Shows.REMOVED):
            running[sign.node] = False
        elif sign.shows is Shows.START:
            running.pop(sign.node, None)
        elif sign.shows in (*AT_WORK, *_ELECTED) and _may_follow(start, sign, leads_ns[sign.node]):
            running.setdefault(sign.node, True)
    led = [node for node, runs in running.items() if runs and node not in leaderless]
    has_quorum = 2 * len(unseen) > len(secession.before)
    return [*led, *unseen] if led or has_quorum else []


def list_untimely(timeline: Timeline, secession: Secession) -> list[str]:
    """Return the nodes left behind that were at work at a time that the forced node's clock cannot
    place. Whether the cluster is split then depends on the clocks."""
    won, outsiders = timeline.signs[secession.won], _list_outsiders(timeline, secession)
    at_work = (sign for sign in timeline.signs if sign.shows in (*AT_WORK, *_ELECTED))
    apart = {sign.node for sign in at_work if sign.time_ns and sign.clock != won.clock}
    members = secession.before or outsiders.keys()  # one that joins later can seem to be older
    return sorted(apart & outsiders.keys() & members) if won.time_ns else []


def _may_follow(first: Sign, last: Sign, lead_ns: int) -> bool:
    return not (first.time_ns and last.time_ns) or is_after(first, last, lead_ns)


def _list_outsiders(timeline: Timeline, secession: Secession) -> dict[str, int]:
    """Return the nodes that it left behind, each with the sign from which it is one no longer."""
    signs, own = timeline.signs, {*secession.voters, secession.node}
    earlier = {sign.node for sign in signs[: secession.won]} - {""}
    if len(secession.voters) > 1:  # a node without a known address may be one of them
        earlier &= secession.before
    until = dict.fromkeys(sorted((earlier | secession.before) - own), len(signs))
    for at, sign in enumerate(signs[secession.start :], secession.start):
        is_own_list = sign.node == secession.node and at > secession.won  # before, it replays
        rejoined = sign.voters if is_own_list else frozenset()
        for node in until.keys() & ({sign.node} if sign.shows is Shows.BLANK else rejoined):
            until[node] = min(until[node], at)
    return until


def _find_growth(timeline: Timeline, secession: Secession) -> int:
    """Return where its cluster first has a second member."""
    later = enumerate(timeline.signs[secession.won :], secession.won)
    grown = (at for at, sign in later if sign.node == secession.node and len(sign.voters) > 1)
    return next(grown, len(timeline.signs)) if len(secession.voters) == 1 else secession.won


def _find_end(timeline: Timeline, secession: Secession) -> int:
    """Return where the node is shut down for good. Alone, it logs nothing while it leads."""
    end = len(timeline.signs)
    for at, sign in enumerate(timeline.signs[secession.won :], secession.won):
        if sign.node == secession.node and sign.shows in (Shows.STOPS, Shows.BLANK):
            end = min(end, at)
        elif sign.node == secession.node and sign.shows is Shows.LEADS:
            end = len(timeline.signs)
    return end


def _was_rolled_back(timeline: Timeline, secession: Secession, reign: Reign) -> bool:
    """Whether the other side was started again only after the forced node had been killed.

    Its host then refuses connections. So does a firewall, but that starts no nodes.
    """
    signs, node = timeline.signs, secession.node
    later = range(secession.won, reign.begin)
    start = next(
        (at for at in later if (signs[at].shows, signs[at].node) == (Shows.START, reign.node)), None
    )
    if start is None or is_after(signs[reign.begin], timeline.last_signs[node], 0):
        return False
    errors = (s.detail for s in signs[start:] if (s.shows, s.peer) == (Shows.UNREACHABLE, node))
    return "refused" in next(filter(None, errors), "")


def _list_witnessed(
    timeline: Timeline, reigns: dict[str, list[Reign]], at: int, *, is_of_other_side: bool
) -> Iterator[Reign]:
    """Yield the reigns that this sign shows to be in force. `reigns` are by node."""
    sign = timeline.signs[at]
    for node in reigns if is_of_other_side else reigns.keys() & {sign.node}:
        n_begun = bisect_right(reigns[node], at, key=attrgetter("begin"))
        for reign in reigns[node][max(n_begun - 1, 0) : n_begun]:
            is_elected = sign.shows in _ELECTED and reign.begin == at  # which takes a quorum
            is_witness = sign.shows in AT_WORK and node in (sign.node, reign.leader)
            if is_elected or (is_witness and _lasts(timeline, reign, sign)):
                yield reign


def _lasts(timeline: Timeline, reign: Reign, sign: Sign) -> bool:
    """A node notices only after a timeout that its leader, or its quorum, is gone."""
    if reign.end is None:
        return True
    end = timeline.signs[reign.end]
    is_sudden = end.shows in (Shows.REMOVED, Shows.START, Shows.FOLLOWER)
    return is_after(sign, end, _LEAVING_NS if is_sudden else TIMEOUT_NS)


def _bound_lead(timeline: Timeline, node: str, secession: Secession) -> int | None:
    """Return how far the node's clock may be ahead of the forced one's; None if nothing tells.

    The node began to miss the forced one, for good, no sooner than that one last had a leader.
    """
    signs = timeline.signs
    if node and timeline.last_signs[node].clock == signs[secession.won].clock:
        return _measure_lead(timeline, node, secession.node)
    missed: Sign | None = None
    for sign in (sign for sign in signs if (sign.node, sign.peer) == (node, secession.node)):
        if sign.shows is Shows.REACHED:
            missed = None
        elif sign.shows is Shows.UNREACHABLE:
            missed = missed or sign
    led_ns = _find_last_led(timeline, secession)
    return max(missed.time_ns - led_ns, 0) if missed and led_ns else None


def _find_last_led(timeline: Timeline, secession: Secession) -> int:
    """Return a late time, by its own clock, at which the node still had a leader; 0 for none."""
    signs, node = timeline.signs, secession.node
    reigns = [r for r in timeline.reigns if r.node == node and r.begin < secession.start]
    if reigns:
        end = signs[reigns[-1].end or reigns[-1].begin]
        was_down = end.shows is Shows.START  # for any length of time
        return signs[reigns[-1].begin].time_ns if was_down else end.time_ns - _NOTICING_NS
    if any(gap.node == node and gap.begin < secession.start for gap in timeline.gaps):
        return 0
    # A follower of hashicorp/raft is silent while it has a leader.
    starts = (
        s for s in reversed(signs[: secession.start]) if (s.node, s.shows) == (node, Shows.START)
    )
    return next((start.time_ns for start in starts), 0)


def _measure_lead(timeline: Timeline, node: str, other: str) -> int:
    """Return how far the node's clock may be ahead of the other's, by the elections both saw."""
    times: dict[str, dict[int, int]] = {node: {}, other: {}}
    for reign in timeline.reigns:
        if reign.node in times and reign.term >= 0 and reign.is_announced:
            times[reign.node].setdefault(reign.term, timeline.signs[reign.begin].time_ns)
    common = times[node].keys() & times[other].keys()
    return max(min((times[node][term] - times[other][term] for term in common), default=0), 0)
