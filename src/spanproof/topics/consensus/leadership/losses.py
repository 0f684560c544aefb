"""A timeline → each lost leadership, with what the log shows of its cause.

Several nodes see one loss. The leader's own log says most, so it is preferred; a follower knows
only that heartbeats stopped, or that a higher term came. A failover is ordinary, so a loss is part
of the summary, and no finding. O(signs log signs).

The ways to lose a leadership are the calls of `becomeFollower` in `raft.go` of etcd-io/raft, and
those of `setState(Follower)` in `raft.go` of hashicorp/raft.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator
from itertools import takewhile
from typing import Any, Final

from spanproof.journal.signs import Shows, Sign
from spanproof.topics.consensus.leadership.causes import (
    describe_plain,
    describe_unreachable,
    list_lines,
    locate,
    name_nodes,
)
from spanproof.topics.consensus.leadership.timeline import (
    SILENCE_NS,
    TIMEOUT_NS,
    Reign,
    Timeline,
    is_after,
)

_LOSSES_MAX: Final = 100
_SIGNS_BEFORE: Final = 500  # of all nodes, among which a cause is looked for
_SIGNS_AFTER: Final = 4
_LINES_NEAR: Final = 20  # for lines without times
# By the sign that shows it: a cause's name and its words. The first that is found counts.
_TRANSFER: Final = "transfer", "the leadership was transferred on request"
_HIGHER_TERM: Final = "higher_term", "{peer} had a higher term"
_TIMEOUT: Final = "heartbeat_timeout", "no heartbeat came within the election timeout"
_REMOVED: Final = "removed", "the leader was removed from the voters"
_OF_LEADER: Final = {
    Shows.QUORUM_LOST: ("quorum_lost", "it lost contact with a quorum"),
    Shows.REMOVED: _REMOVED,
    Shows.WRITE_FAILED: ("write_failed", "it could not write the Raft state to disk"),
    Shows.TRANSFER: _TRANSFER,
    Shows.HIGHER_TERM: _HIGHER_TERM,
}
_OF_FOLLOWER: Final = {
    Shows.TRANSFER: _TRANSFER,
    Shows.TIMEOUT: _TIMEOUT,
    Shows.PRE_VOTE: _TIMEOUT,  # a transfer skips the pre-vote
    Shows.HIGHER_TERM: _HIGHER_TERM,
}
_LEAVING: Final = (Shows.START, Shows.REMOVED)
_CONTACTS: Final = (Shows.REACHED, Shows.CAUGHT_UP)
_SYMPTOMS: Final = ("quorum_lost", "higher_term", "heartbeat_timeout")  # these have causes in turn


def list_losses(timeline: Timeline) -> list[dict[str, Any]]:
    """The last ones, in order, as a report's `losses`."""
    reigns = sorted([*timeline.reigns, *_find_implied(timeline)], key=lambda reign: reign.begin)
    chosen = (_choose_view(timeline, views) for views in _group_views(timeline, reigns))
    lost = sorted(filter(None, chosen), key=lambda reign: reign.end or 0)
    if _is_ordered_by_terms(timeline, lost):
        lost.sort(key=lambda reign: reign.term)
    return [_describe(timeline, reign) for reign in lost[-_LOSSES_MAX:]]


def _is_ordered_by_terms(timeline: Timeline, lost: list[Reign]) -> bool:
    """Times do not order the lines of nodes whose clocks the logs do not tie."""
    clocks = {timeline.signs[reign.end or 0].clock for reign in lost}
    return len(clocks) > 1 and all(reign.term >= 0 for reign in lost)


def _is_near(one: Sign, other: Sign, ns: int = TIMEOUT_NS) -> bool:
    if one.time_ns and other.time_ns:
        return abs(one.time_ns - other.time_ns) <= ns
    return one.path == other.path and abs(one.line - other.line) <= _LINES_NEAR


def _is_of(sign: Sign, reign: Reign) -> bool:
    """Times in whole seconds may put another node's line of the last term after the election."""
    return sign.term == reign.term or min(sign.term, reign.term) < 0


def _find_implied(timeline: Timeline) -> Iterator[Reign]:
    """The reigns of which an excerpt has only a line that says that they are over."""
    signs = timeline.signs
    ends: defaultdict[tuple[str, bool], list[int]] = defaultdict(list)  # by node, and if it led
    for reign in sorted(timeline.reigns, key=lambda reign: reign.end or 0):
        # A line of no known node may be any node's.
        for node in (reign.node, "") if reign.end is not None else ():
            ends[node, reign.leader == reign.node].append(reign.end or 0)
    last: dict[str, Sign] = {}
    for at, sign in enumerate(signs):
        if sign.shows is Shows.DEPOSED:
            own = ends[sign.node, sign.peer in ("", sign.node)]
            nth = bisect_left(own, at)
            known = [signs[end] for end in own[max(nth - 1, 0) : nth + 1]]
            known += [last[sign.node]] if sign.node in last else []
            if not any(_is_near(sign, other) for other in known):
                last[sign.node] = sign
                yield Reign(sign.node, sign.peer or sign.node, -1, at, is_announced=False, end=at)


def _group_views(timeline: Timeline, reigns: list[Reign]) -> list[dict[str, Reign]]:
    """For each leadership, how each node last saw it: a follower may find its leader again."""
    groups: list[dict[str, Reign]] = []
    by_term: dict[int, dict[str, Reign]] = {}
    for reign in reigns:
        views = by_term.get(reign.term)
        if views is None:  # a slow node may still follow the last leader but one
            views = next((v for v in groups[:-3:-1] if _is_same(timeline, v, reign)), None)
        if views is None:
            groups.append(views := {})
        views[reign.node] = reign
        if reign.term >= 0:
            by_term[reign.term] = views
    return groups


def _is_same(timeline: Timeline, views: dict[str, Reign], reign: Reign) -> bool:
    """Without terms, by names and times. Consul announces a leader under another name."""
    first, signs = next(iter(views.values())), timeline.signs
    if min(first.term, reign.term) >= 0:
        return False
    is_over = first.end is not None and first.end < reign.begin
    if first.leader == reign.leader and reign.node not in views:
        return not is_over or _is_near(signs[first.end or 0], signs[reign.begin])
    is_other = reign.leader != first.leader and reign.leader in timeline.nodes
    return first.leader == first.node != reign.node and not (is_over or is_other)


def _choose_view(timeline: Timeline, views: dict[str, Reign]) -> Reign | None:
    """The leader's, or else the first that ended. A follower that leaves ends no leadership."""
    ended = [
        reign
        for reign in views.values()
        if reign.end is not None
        and (reign.leader == reign.node or timeline.signs[reign.end].shows not in _LEAVING)
    ]
    return min(ended, key=lambda reign: (reign.leader != reign.node, reign.end), default=None)


def _describe(timeline: Timeline, reign: Reign) -> dict[str, Any]:
    at = reign.end or 0
    end = timeline.signs[at]
    begin = max(at - _SIGNS_BEFORE, reign.begin if reign.is_announced else 0)
    before = [sign for sign in timeline.signs[begin : at + 1] if _is_near(sign, end, SILENCE_NS)]
    cause, words, sign = _find_cause(timeline, reign, before)
    parts = [f"{words} ({locate([sign])})"]
    if cause in (*_SYMPTOMS, "unknown"):
        if earlier := " and ".join(_describe_earlier(timeline, reign, sign, before)):
            parts.append(f"before that, {earlier}")
        elif later := _describe_later(timeline, reign, sign):
            parts.append(f"after that, {later}")
        elif cause != "unknown":
            parts.append("no earlier line shows why")
    what = "the leadership" if reign.leader == reign.node else f"its leader {reign.leader}".strip()
    term = f" of term {reign.term}" if reign.term >= 0 else ""
    return {
        "summary": f"{name_nodes([reign.node])} lost {what}{term}: {'; '.join(parts)}",
        "leader": reign.leader or None,
        "term": reign.term if reign.term >= 0 else None,
        "cause": cause,
        "lines": list_lines([sign]),
    }


def _find_cause(timeline: Timeline, reign: Reign, before: list[Sign]) -> tuple[str, str, Sign]:
    """Its name, its words and the sign that shows it. `before` ends with the reign."""
    signs, end, is_own = timeline.signs, before[-1], reign.leader == reign.node
    near = [sign for sign in before if _is_near(sign, end)]
    if handover := timeline.handovers.get(reign.term):  # by its term, whatever its clock says
        near.insert(0, handover._replace(term=reign.term))
    if found := _find_announced_cause(reign, near):
        return found
    if is_own and reign.restart is not None and not is_after(end, signs[reign.restart], TIMEOUT_NS):
        return "restart", "it stopped or crashed, and started again", signs[reign.restart]
    if end.shows is Shows.ELECTION and not is_own:
        return "unknown", "it started an election, and the log does not show the cause", end
    # The line that ends the reign may itself have the new term or the new leader.
    for sign in signs[reign.end : (reign.end or 0) + _SIGNS_AFTER]:
        if (sign.node, sign.line) == (end.node, end.line) and _shows_successor(sign, reign):
            name, words = _HIGHER_TERM
            return name, words.format(peer=name_nodes([sign.peer], "a peer")), sign
    return "unknown", "the log does not show the cause", end


def _find_announced_cause(reign: Reign, near: list[Sign]) -> tuple[str, str, Sign] | None:
    """Of the lines that say why a leader goes. `near` ends with the reign."""
    latest: dict[Shows, Sign] = {}
    is_forced = any(sign.shows is Shows.FORCED for sign in near)  # that removes all other nodes
    for sign in near:
        if sign.shows is Shows.REMOVES and sign.peer == reign.leader and not is_forced:
            return *_REMOVED, sign
        if _is_of(sign, reign) if sign.shows is Shows.TRANSFER else sign.node in (reign.node, ""):
            latest[sign.shows] = sign
    for shows, (name, words) in (
        _OF_LEADER if reign.leader == reign.node else _OF_FOLLOWER
    ).items():
        found = latest.get(shows)
        # A leader steps down on the line that says that it has no quorum: an earlier one is old.
        if found and (shows is not Shows.QUORUM_LOST or found is near[-1]):
            return name, words.format(peer=name_nodes([found.peer], "a peer")), found
    return None


def _shows_successor(sign: Sign, reign: Reign) -> bool:
    is_led = sign.shows in (Shows.HAS_LEADER, Shows.NEW_LEADER) and sign.peer != reign.leader
    is_higher = sign.shows in (Shows.FOLLOWER, Shows.TERM) and sign.term > reign.term >= 0
    return (is_led or is_higher) and sign.peer != reign.node


def _describe_earlier(
    timeline: Timeline, reign: Reign, cause: Sign, before: list[Sign]
) -> Iterator[str]:
    """Slow disks, missed heartbeats, and lost connections between the nodes that took part."""
    parties = {reign.node, reign.leader, cause.peer, ""}
    recent = [sign for sign in before if _is_near(sign, cause)]
    is_quorum = cause.shows is Shows.QUORUM_LOST
    for shows in (Shows.SLOW_DISK, Shows.LATE_HEARTBEAT):
        if found := [s for s in recent if s.shows is shows and (is_quorum or s.node in parties)]:
            yield describe_plain(shows, found).sentence
    timeouts = [s for s in recent if s.shows is Shows.TIMEOUT and _is_of(s, reign)]
    timeouts = [sign for sign in timeouts if sign.node not in (reign.node, "")]
    if timeouts and reign.leader == reign.node:
        who = name_nodes(sign.node for sign in timeouts)
        yield f"{who} got no heartbeat in time ({locate(timeouts)})"
    if unreachable := _list_unreachable(reign, cause, before):
        yield describe_unreachable(timeline, unreachable).sentence


def _list_unreachable(reign: Reign, cause: Sign, signs: list[Sign]) -> dict[str, list[Sign]]:
    """By peer, the failures of the reign's node to reach the nodes that took part."""
    is_quorum = cause.shows is Shows.QUORUM_LOST
    # A peer that was cut off brings its higher term only when it is back, which takes longer.
    is_return = cause.shows is Shows.HIGHER_TERM and reign.leader == reign.node
    unreachable: defaultdict[str, list[Sign]] = defaultdict(list)
    for sign in signs:
        is_its_own = sign.node in (reign.node, "") and sign.peer != reign.node
        is_party = is_quorum or sign.peer in (reign.leader, cause.peer, "")
        is_near = _is_near(sign, cause)
        if not (is_its_own and is_party and (is_near or is_return)):
            continue
        if sign.shows is Shows.UNREACHABLE:
            unreachable[sign.peer].append(sign)
        elif sign.shows in _CONTACTS and not (is_return and is_near):
            unreachable.pop(sign.peer, None)
    return unreachable


def _describe_later(timeline: Timeline, reign: Reign, cause: Sign) -> str:
    """A connection whose packets are dropped times out only after Raft has given up on it."""
    at = reign.end or 0
    later = takewhile(lambda sign: _is_near(sign, cause), timeline.signs[at : at + _SIGNS_BEFORE])
    failures = [sign for sign in later if sign.shows is Shows.UNREACHABLE]
    unreachable = _list_unreachable(reign, cause, failures)
    return describe_unreachable(timeline, unreachable).sentence if unreachable else ""
