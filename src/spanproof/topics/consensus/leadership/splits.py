"""A timeline → the nodes that left their cluster by force, and whether the rest went on.

Raft changes its voters through the log, so that old and new majorities overlap (Ongaro 2014,
chapter 4). `--force-new-cluster`, `peers.json` and `RecoverCluster` bypass the log. That is safe
only if the other nodes stay down:

    a  ── follows b ──┤ ├── voters: a ── leads term 3 ──────
    b  ── leads term 2 ─────────────────── cannot reach a ──    both take writes

The terms differ, so no property of Raft shows it. The evidence is a line of the other side, well
after the forced node's election, at which that side has a leader. O(signs) for each such node.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from spanproof.journal.signs import Shows, Sign
from spanproof.topics.consensus.leadership.timeline import (
    SECOND_NS,
    TIMEOUT_NS,
    Reign,
    Timeline,
    is_after,
)

_BLUR_NS: Final = SECOND_NS  # some lines have whole seconds
_LEAVING_NS: Final = 2 * SECOND_NS  # for nodes that learn of their removal to exit
_ELECTED: Final = (Shows.LEADS, Shows.NEW_LEADER)
# Lines of a node that takes part in its cluster. Others may be of its start or its end.
_AT_WORK: Final = (
    Shows.UNREACHABLE, Shows.REACHED, Shows.CAUGHT_UP, Shows.HAS_LEADER, Shows.LATE_HEARTBEAT,
    Shows.SLOW_DISK,
)  # fmt: skip


class Secession(NamedTuple):
    """A node that won an election among voters that no majority of its cluster chose.

    `start` and `won` index the timeline's signs. `before`: its voters until then, if known.
    """

    node: str
    start: int
    won: int
    voters: frozenset[str]
    before: frozenset[str]


class Rival(NamedTuple):
    """The other side's leader, and the line that shows it leading."""

    leader: str
    term: int
    sign: Sign


@dataclass
class _Node:
    """What its log has shown so far."""

    voters: frozenset[str] = frozenset()
    before: frozenset[str] = frozenset()  # at the end of its last life, or the most that it replays
    start: int | None = None  # until its first election after that start
    forced: int | None = None
    replayed: list[frozenset[str]] = field(default_factory=list)


def find_secessions(timeline: Timeline) -> list[Secession]:
    """Return the first of each node."""
    nodes: dict[str, _Node] = {}
    found: dict[str, Secession] = {}
    for at, sign in enumerate(timeline.signs):
        known = nodes.setdefault(sign.node, _Node())
        if sign.shows is Shows.FORCED:
            known.forced, known.voters = at, frozenset()
        elif sign.shows is Shows.START:
            known.start, known.before = at, known.before or known.voters
            known.replayed = []
        elif sign.shows is Shows.VOTERS:
            known.voters = sign.voters
            known.replayed.append(sign.voters)
        elif sign.shows is Shows.LEADS and sign.node:
            if secession := _judge_win(timeline, at, known):
                found.setdefault(sign.node, secession)
            nodes[sign.node] = _Node(known.voters)
        elif sign.shows is Shows.NEW_LEADER:  # it has joined another node's cluster
            nodes[sign.node] = _Node(known.voters)
    return list(found.values())


def _judge_win(timeline: Timeline, at: int, known: _Node) -> Secession | None:
    """Of a node's first election after a start."""
    won = timeline.signs[at]
    same_line = (s for s in timeline.signs[at : at + 3] if (s.node, s.line) == (won.node, won.line))
    voters = next((sign.voters for sign in same_line if sign.voters), known.voters)
    before = known.before or max(known.replayed, key=len, default=frozenset())
    if known.forced is not None:
        return Secession(won.node, known.forced, at, voters or frozenset({won.node}), before)
    # A follower may miss a change of the voters, but those that it drops are then too few to lead.
    has_lost_majority = bool(voters) and 2 * len(before - voters) > len(before)
    is_same_node = len(voters) == 1 or not voters.isdisjoint(before)  # else addresses changed
    if known.start is not None and has_lost_majority and is_same_node:
        return Secession(won.node, known.start, at, voters, before)
    return None


def is_forced(timeline: Timeline, secession: Secession) -> bool:
    """Whether a line says so. Otherwise its voters may have shrunk while it was a follower."""
    return timeline.signs[secession.start].shows is Shows.FORCED


def list_outsiders(timeline: Timeline, secession: Secession) -> dict[str, int]:
    """Return the nodes that it left behind, each with the sign from which it is one no longer."""
    signs, own = timeline.signs, {*secession.voters, secession.node}
    earlier = {sign.node for sign in signs[: secession.won]} - {""}
    if len(secession.voters) > 1:  # a node without a known address may be one of them
        earlier &= secession.before
    until = dict.fromkeys(sorted((earlier | secession.before) - own), len(signs))
    for at, sign in enumerate(signs[secession.won :], secession.won):
        rejoined = sign.voters if sign.node == secession.node and at > secession.won + 2 else ()
        for node in (*rejoined, *([sign.node] if sign.shows is Shows.BLANK else [])):
            if node in until:
                until[node] = min(until[node], at)
    return until


def find_rival(timeline: Timeline, secession: Secession) -> Rival | None:
    """Return the first evidence that the nodes left behind have a leader while this one leads."""
    outsiders = list_outsiders(timeline, secession)
    reigns = [reign for reign in timeline.reigns if reign.leader in outsiders]
    leads_ns = {node: _measure_lead(timeline, node, secession.node) for node in outsiders}
    won = timeline.signs[secession.won]
    for at in range(secession.won, _find_end(timeline, secession)):
        sign = timeline.signs[at]
        for reign in _list_witnessed(timeline, reigns, at, secession.node):
            is_outside = at < min(outsiders[reign.leader], outsiders.get(reign.node, 0))
            if is_outside and is_after(won, sign, _BLUR_NS + leads_ns[reign.node]):
                return Rival(reign.leader, reign.term, sign)
    return None


def _find_end(timeline: Timeline, secession: Secession) -> int:
    """Return where the node is shut down for good. Alone, it logs nothing while it leads."""
    end = len(timeline.signs)
    for at, sign in enumerate(timeline.signs[secession.won :], secession.won):
        if sign.node == secession.node and sign.shows in (Shows.STOPS, Shows.BLANK):
            end = min(end, at)
        elif sign.node == secession.node and sign.shows is Shows.LEADS:
            end = len(timeline.signs)
    return end


def _list_witnessed(
    timeline: Timeline, reigns: list[Reign], at: int, forced: str
) -> Iterator[Reign]:
    """Yield the reigns that this sign shows to be in force."""
    sign = timeline.signs[at]
    if sign.shows in _ELECTED:  # which takes a quorum
        yield from (reign for reign in reigns if reign.begin == at)
        return
    if sign.shows not in _AT_WORK:
        return
    is_of_other_side = timeline.is_missed(at, forced)
    for reign in reigns:
        is_witness = reign.node == sign.node or (is_of_other_side and reign.node == reign.leader)
        if is_witness and reign.begin <= at and _lasts(timeline, reign, sign):
            yield reign


def _lasts(timeline: Timeline, reign: Reign, sign: Sign) -> bool:
    """A node notices only after a timeout that its leader, or its quorum, is gone."""
    if reign.end is None:
        return True
    end = timeline.signs[reign.end]
    is_sudden = end.shows in (Shows.REMOVED, Shows.START, Shows.FOLLOWER)
    return is_after(sign, end, _LEAVING_NS if is_sudden else TIMEOUT_NS)


def _measure_lead(timeline: Timeline, node: str, other: str) -> int:
    """Return how far the node's clock may be ahead of the other's, by the elections both saw."""
    times: dict[str, dict[int, int]] = {node: {}, other: {}}
    for reign in timeline.reigns:
        if reign.node in times and reign.term >= 0 and reign.is_announced:
            times[reign.node].setdefault(reign.term, timeline.signs[reign.begin].time_ns)
    common = times[node].keys() & times[other].keys()
    return max(min((times[node][term] - times[other][term] for term in common), default=0), 0)


def list_unaccounted(timeline: Timeline, secession: Secession) -> list[str]:
    """Return the nodes left behind that may still run, if they are enough for a quorum.

    Those are the nodes without a log, and those that still have a leader after the forced start.
    """
    start = timeline.signs[secession.start]
    outsiders = list_outsiders(timeline, secession)
    left = [node for node, until in outsiders.items() if until == len(timeline.signs)]
    unseen = [node for node in left if node not in timeline.last_signs]
    led = [
        reign.node
        for reign in timeline.reigns
        if reign.end is None and reign.node in left and reign.leader in left
        if not start.time_ns or is_after(start, timeline.last_signs[reign.node], 0)
    ]
    has_quorum = 2 * len(unseen) > len(secession.before)
    return [*led, *unseen] if led or has_quorum else []
