"""A timeline → the nodes that won an election among voters that their cluster did not choose.

Raft changes its voters through the log, so that old and new majorities overlap (Ongaro 2014,
chapter 4). `--force-new-cluster`, `peers.json` and `RecoverCluster` bypass the log. A line may say
so; otherwise it shows in the voters with which the node starts. O(signs) for each such node.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import NamedTuple

from spanproof.journal.signs import Shows
from spanproof.topics.consensus.leadership.timeline import SILENCE_NS, Timeline, is_after

Voters = frozenset[str]


class Secession(NamedTuple):
    """`start` and `won` index the timeline's signs. `before`: its voters until then, if known.

    `is_forced`: a line says so. Otherwise its voters may have shrunk while it was a follower.
    """

    node: str
    start: int
    won: int
    voters: Voters
    before: Voters
    is_forced: bool


@dataclass
class _Node:
    """What its log has shown since it last had a leader."""

    lists: list[Voters] = field(default_factory=list)  # of voters, the newest last
    before: Voters = frozenset()  # at the end of its last life
    peers: Voters = frozenset()  # its cluster at its last start, by other lines
    start: int | None = None
    forced: int | None = None


def find_secessions(timeline: Timeline) -> list[Secession]:
    """Return the first of each node."""
    nodes: dict[str, _Node] = {}
    peers: dict[str, Voters] = {}  # by node: its cluster, as far as other lines show it
    found: dict[str, Secession] = {}
    for at, sign in enumerate(timeline.signs):
        known = nodes.setdefault(sign.node, _Node())
        if sign.shows is Shows.FORCED:
            known.before = known.before or max(known.lists[-1:], key=len, default=frozenset())
            known.forced, known.lists = at, []
        elif sign.shows is Shows.START:  # etcd has logged its new voters just before
            known.start, known.peers = at, peers.get(sign.node, frozenset())
            known.before = known.before or max(known.lists[-2:], key=len, default=frozenset())
        elif sign.shows is Shows.VOTERS:
            known.lists.append(sign.voters)
            peers |= dict.fromkeys(sign.voters - {sign.node}, sign.voters)
        elif sign.shows in (Shows.HAS_LEADER, Shows.UNREACHABLE) and sign.node and sign.peer:
            pair = frozenset({sign.node, sign.peer})
            peers |= dict.fromkeys(pair - peers.keys(), pair)
        elif sign.shows in (Shows.LEADS, Shows.NEW_LEADER) and sign.node:
            if sign.shows is Shows.LEADS and sign.node not in found:
                found |= _judge_win(timeline, at, known)
            nodes[sign.node] = _Node(known.lists[-1:])
    return list(found.values())


def _judge_win(timeline: Timeline, at: int, known: _Node) -> dict[str, Secession]:
    """Return the secession by its node, if this is one. A victory may list the voters itself."""
    won = timeline.signs[at]
    same_line = (s for s in timeline.signs[at : at + 3] if (s.node, s.line) == (won.node, won.line))
    lists = [*known.lists, *(sign.voters for sign in same_line if sign.voters)]
    voters = lists[-1] if lists else frozenset()
    # A node that replays its log lists its old voters, and one that was added may never list them.
    before = known.before if len(known.before) > 1 else max([*lists, known.peers], key=len)
    if known.forced is not None:
        secession = Secession(
            won.node, known.forced, at, voters or frozenset({won.node}), before, True
        )
    elif known.start is not None and _leaves_majority(voters, before):
        # A follower of hashicorp/raft logs no change of the voters, so its list may be outdated.
        if won.node not in voters or is_after(timeline.signs[known.start], won, SILENCE_NS):
            return {}
        secession = Secession(won.node, known.start, at, voters, before, False)
    else:
        return {}
    return {won.node: secession}


def _leaves_majority(voters: Voters, before: Voters) -> bool:
    """A follower may miss a change of the voters, but those that it drops are too few to lead."""
    if len(voters) == 1:
        return len(before) > 1
    has_same_addresses = not voters.isdisjoint(before)
    return has_same_addresses and 2 * len(before - voters) > len(before)
