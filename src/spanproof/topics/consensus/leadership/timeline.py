"""Signs → the leaders that each node knew, and its gaps without one.

A duration is measured on one node's clock. The clocks of several nodes only order their signs.

A follower of hashicorp/raft or raft-rs does not log the leader that it finds. So a gap ends when
its node becomes a follower, unless it soon shows that it still has no leader. O(signs log signs).
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Final

import numpy as np

from spanproof.journal import Journal
from spanproof.journal.signs import Shows, Sign
from spanproof.vocabulary.consensus import Kind

SECOND_NS: Final = 10**9
SILENCE_NS: Final = 120 * SECOND_NS  # a node without a leader says so more often than this
TIMEOUT_NS: Final = 15 * SECOND_NS  # longer than the default election timeouts
AT_ONCE_NS: Final = SECOND_NS // 2
_LINES_BEFORE: Final = 20  # without times, the signs before a gap that may show its cause
CAMPAIGNS: Final = (Shows.TIMEOUT, Shows.PRE_VOTE, Shows.ELECTION, Shows.ASKED)
AT_WORK: Final = (
    Shows.UNREACHABLE, Shows.REACHED, Shows.CAUGHT_UP, Shows.HAS_LEADER, Shows.LATE_HEARTBEAT,
    Shows.SLOW_DISK,
)  # fmt: skip
"""The lines of a node that takes part in its cluster. Others may be of its start or its end."""
_STARTING_NS: Final = 5 * SECOND_NS  # a server asks for its peers before and after Raft starts
_LEADERLESS: Final = (Shows.LOST_LEADER, Shows.QUORUM_LOST, Shows.NO_PEERS, Shows.NOT_VOTER)
_OF_EVENTS: Final = {
    Kind.RESTARTED: Shows.START,
    Kind.PREVOTE_STARTED: Shows.PRE_VOTE,
    Kind.VOTED_FOR_SELF: Shows.ELECTION,
    Kind.BECAME_LEADER: Shows.LEADS,
    Kind.LEADER_TRUSTED: Shows.NEW_LEADER,
    Kind.STEPPED_DOWN: Shows.FOLLOWER,
    Kind.TRANSFER_RECEIVED: Shows.TRANSFER,
    Kind.TERM_CHANGED: Shows.TERM,
    Kind.VOTE_GRANTED: Shows.TERM,
    Kind.ENTRIES_ACKNOWLEDGED: Shows.HAS_LEADER,
}


def elapsed_ns(first: Sign, last: Sign) -> int | None:
    """None unless both have times, in this order. Some lines of a log may have whole seconds."""
    ns = last.time_ns - first.time_ns
    return max(ns, 0) if first.time_ns and last.time_ns and ns > -SECOND_NS else None


def is_after(first: Sign, last: Sign, ns: int) -> bool:
    """Whether `last` is known to come more than so long after `first`."""
    return (elapsed_ns(first, last) or 0) > ns


@dataclass(eq=False)
class Gap:
    """A time in which one node knew no leader. `begin` and `end` index the timeline's signs.

    `is_open`: its log shows no leader afterwards. `n_followed`: how often it became a follower, and
    then showed that it had no leader. `may_follow`: it last became a follower.
    `is_before_leader`: another node's log shows a new leader afterwards.
    """

    node: str
    begin: int
    end: int
    since: int  # where it last found a leader
    is_at_start: bool
    signs: list[Sign] = field(default_factory=list)
    is_open: bool = False
    is_before_leader: bool = False
    may_follow: bool = False
    n_followed: int = 0
    term: int = -1  # of its last election

    @property
    def duration_ns(self) -> int | None:
        return elapsed_ns(self.signs[0], self.signs[-1])

    @property
    def campaigns(self) -> list[Sign]:
        """One line of each: an election logs several, and an excerpt may have any of them."""
        kinds: defaultdict[tuple[Shows, str, str], list[Sign]] = defaultdict(list)
        for sign in self.signs:
            if sign.shows in CAMPAIGNS:
                kinds[sign.shows, sign.peer, sign.detail].append(sign)
        if Shows.ELECTION in {shows for shows, *_ in kinds}:  # a pre-vote doubles failed requests
            kinds = defaultdict(list, {k: v for k, v in kinds.items() if k[0] is not Shows.ASKED})
        return max(kinds.values(), key=len, default=[])


@dataclass(eq=False)
class Reign:
    """A leader as one node knew it; `leader` is "" if no line names it. `begin` and `end` index the
    timeline's signs. `is_planned`: it ended with a transfer or with the node's own `restart`."""

    node: str
    leader: str
    term: int
    begin: int
    is_announced: bool
    end: int | None = None
    is_planned: bool = False
    restart: int | None = None


class Timeline:
    """`signs` are in order of time, and each node's in its own order."""

    def __init__(self, journal: Journal) -> None:
        self.shows_wins = Kind.BECAME_LEADER in journal.recorded  # else gaps cannot be known
        self.is_of_events = not journal.signs
        self.signs = _in_order(journal.signs or list(_read_events(journal)))
        self.gaps: list[Gap] = []
        self.reigns: list[Reign] = []
        self.addresses = {
            sign.peer or sign.node: sign.detail
            for sign in self.signs
            if sign.shows is Shows.ADDRESS
        }
        won = (sign for sign in self.signs if sign.shows in (Shows.LEADS, Shows.NEW_LEADER))
        self._led_terms = sorted({sign.term for sign in won})
        self.handovers = dict(_list_handovers(self.signs))  # by the term that each ends
        self._gap: dict[str, Gap] = {}
        self._reign: dict[str, Reign] = {}
        self._last_reign: dict[str, Reign] = {}  # since the node's start
        self._started: set[str] = set()
        self._has_state: set[str] = set()  # the nodes whose state some line has shown
        self._starts = [at for at, sign in enumerate(self.signs) if sign.shows is Shows.START]
        self._transfer: Sign | None = None
        self._last_found = -1  # where any node last announced a leader
        self.last_signs: dict[str, Sign] = {}  # by node
        for at, sign in enumerate(self.signs):
            if sign.node and self.shows_wins:
                self._step(at, sign)
                self.last_signs[sign.node] = sign
                self._has_state |= {sign.node} if sign.shows <= Shows.NOT_VOTER else set()
        self.reigns.sort(key=lambda reign: reign.begin)
        self.ends = _find_ends(self.signs)
        for gap in list(self._gap.values()):
            self._finish(gap, self.ends[gap.node])
        self.nodes = list(self.last_signs)

    def look_back(self, at: int) -> int:
        """Return the first sign that may show why this one came."""
        signs, begin = self.signs, at
        if not signs[at].time_ns:
            return max(at - _LINES_BEFORE, 0)
        while begin and not is_after(signs[begin - 1], signs[at], TIMEOUT_NS):
            begin -= 1
        return begin

    def is_missed(self, at: int, node: str) -> bool:
        """Whether this line is of a node with a leader, although it does not name its node.

        It is about `node`, and so another's; and no other node is starting or leaderless then.
        """
        sign = self.signs[at]
        if sign.node or (sign.shows, sign.peer) != (Shows.UNREACHABLE, node):
            return False
        nth = bisect_left(self._starts, at)
        for start in (self.signs[other] for other in self._starts[max(nth - 1, 0) : nth + 1]):
            if start.node != node and abs(start.time_ns - sign.time_ns) <= _STARTING_NS:
                return False
        gaps = (gap for gap in self.gaps if gap.node != node)
        return not any(gap.begin <= at and (at <= gap.end or gap.is_open) for gap in gaps)

    def _step(self, at: int, sign: Sign) -> None:
        node, shows = sign.node, sign.shows
        reign, gap = self._reign.get(node), self._gap.get(node)
        if shows in (Shows.LEADS, Shows.NEW_LEADER, Shows.HAS_LEADER):
            self._learn(at, sign, reign)
        elif shows is Shows.START:
            self._restart(at, sign, gap)
        elif shows is Shows.REPLICATES and node not in self._has_state:  # as in an excerpt
            self._learn(at, sign._replace(shows=Shows.HAS_LEADER, peer=node), None)
        elif shows is Shows.TRANSFER:
            self._transfer = sign
        elif shows is Shows.REMOVED and reign:  # etcd exits without stepping down
            self._end_reign(at)
            reign.is_planned = True
        elif shows is Shows.FOLLOWER:
            self._follow(at, sign, reign, gap)
        elif self._is_leaderless(sign, reign, gap):
            self._add_lost_leader(at, sign, reign, gap)
            self._end_reign(at)
            self._widen(at, sign)

    def _restart(self, at: int, sign: Sign, gap: Gap | None) -> None:
        self._end_reign(at)
        last = self._last_reign.pop(sign.node, None)
        if last and not is_after(self.signs[last.end or 0], sign, SILENCE_NS):
            last.is_planned |= last.end == at or not (gap and gap.campaigns)
            last.restart = at if last.is_planned else None
        self._started.add(sign.node)
        if gap and is_after(gap.signs[-1], sign, TIMEOUT_NS):  # it was down
            del self._gap[sign.node]

    def _follow(self, at: int, sign: Sign, reign: Reign | None, gap: Gap | None) -> None:
        if reign and (reign.leader == sign.node or sign.term > reign.term >= 0):
            self._end_reign(at)
            gap = self._widen(at, sign)
        elif gap:
            gap.signs.append(sign)
            gap.end = at
        if gap:
            gap.may_follow = True

    def _add_lost_leader(self, at: int, sign: Sign, reign: Reign | None, gap: Gap | None) -> None:
        """An excerpt may lack the line on which the leader that is now lost was found."""
        node = sign.node
        if sign.shows is Shows.QUORUM_LOST and not (reign and reign.leader == node):
            self._learn(at, sign._replace(shows=Shows.HAS_LEADER, peer=node), None)
        elif sign.shows is Shows.LOST_LEADER and sign.peer and node not in self._last_reign:
            end = gap.begin if gap else at
            self._last_reign[node] = Reign(node, sign.peer, -1, end, is_announced=False, end=end)
            self.reigns.append(self._last_reign[node])

    def _is_leaderless(self, sign: Sign, reign: Reign | None, gap: Gap | None) -> bool:
        if sign.shows is Shows.ASKED and sign.term < 0:  # a request may fail after its election
            return not (reign or (gap and gap.may_follow))
        if sign.shows is Shows.NO_LEADER and sign.term < 0 and reign:  # and so may a client's
            return reign.leader != sign.node and is_after(self.signs[reign.begin], sign, TIMEOUT_NS)
        return sign.shows in (*CAMPAIGNS, *_LEADERLESS, Shows.NO_LEADER)

    def _learn(self, at: int, sign: Sign, known: Reign | None) -> None:
        node, is_announced = sign.node, sign.shows is not Shows.HAS_LEADER
        leader = node if sign.shows is Shows.LEADS else sign.peer
        if gap := self._gap.pop(node, None):
            # A line that only mentions a leader may come long after the election.
            if not is_after(gap.signs[-1], sign, SILENCE_NS if is_announced else AT_ONCE_NS):
                gap.signs.append(sign)
            gap.end = at
        if known and not self._is_new(sign, leader, known):
            if is_announced and known.leader != node:
                known.leader, known.is_announced = leader, True
            known.term = max(known.term, sign.term)
            return
        self._end_reign(at)
        self._reign[node] = self._last_reign[node] = Reign(
            node, leader, sign.term, at, is_announced
        )
        self.reigns.append(self._reign[node])
        self._last_found = at if is_announced else self._last_found

    def _is_new(self, sign: Sign, leader: str, known: Reign) -> bool:
        if sign.shows is Shows.HAS_LEADER:
            return False
        if sign.term >= 0 and known.term >= 0:
            return sign.term != known.term
        if sign.shows is Shows.LEADS or known.leader == sign.node:
            return sign.shows is Shows.LEADS and known.leader != leader
        # Consul announces a leader soon after Raft has found it, and old ones when a node joins.
        since_ns = elapsed_ns(self.signs[known.begin], sign)
        if since_ns is None:
            return known.is_announced and leader != known.leader
        return since_ns > (AT_ONCE_NS if known.is_announced else TIMEOUT_NS)

    def _end_reign(self, at: int) -> None:
        sign, transfer = self.signs[at], self._transfer
        if reign := self._reign.pop(sign.node, None):
            reign.end = at
            if transfer and not is_after(transfer, sign, TIMEOUT_NS):
                begun = self.signs[reign.begin]
                reign.is_planned = (begun.time_ns, begun.line) < (transfer.time_ns, transfer.line)
            if sign.shows is not Shows.QUORUM_LOST:  # the leader's own word beats an inference
                reign.is_planned |= reign.term in self.handovers

    def _widen(self, at: int, sign: Sign) -> Gap:
        gap = self._gap.get(sign.node)
        if gap is None or self._has_ended(gap, sign):
            last = self._last_reign.get(sign.node)
            since, is_at_start = last.begin if last else 0, sign.node in self._started and not last
            gap = self._gap[sign.node] = Gap(sign.node, at, at, since, is_at_start)
            self.gaps.append(gap)
        gap.signs.append(sign)
        gap.end = at
        if sign.shows is not Shows.LOST_LEADER:  # etcd logs it after "became follower"
            gap.n_followed += gap.may_follow
            gap.may_follow = False
        if sign.shows is Shows.ELECTION:
            gap.term = sign.term
        return gap

    def _has_ended(self, gap: Gap, sign: Sign) -> bool:
        """Whether the node may have had a leader before this sign, although it logged none."""
        is_unsure = gap.may_follow or self.is_of_events
        last = gap.signs[-1]
        if (is_unsure or last.shows is Shows.NO_LEADER) and is_after(last, sign, SILENCE_NS):
            return True
        if is_unsure and self._last_found > gap.end:
            return True
        return is_unsure and self._was_led(gap.term, sign.term + (sign.shows is not Shows.ELECTION))

    def _was_led(self, first: int, end: int) -> bool:
        """Whether one of these terms has a leader."""
        return first >= 0 and bisect_left(self._led_terms, first) < bisect_left(
            self._led_terms, end
        )

    def _finish(self, gap: Gap, end: Sign) -> None:
        is_unsure = gap.may_follow or self.is_of_events
        if is_after(gap.signs[-1], end, TIMEOUT_NS if gap.may_follow else SILENCE_NS):
            return
        gap.is_before_leader = self._last_found > gap.end or self._is_overtaken(gap)
        gap.is_open = not (is_unsure and (gap.is_before_leader or self._was_led(gap.term, 2**64)))

    def _is_overtaken(self, gap: Gap) -> bool:
        """Whether a node with another clock shows a leader in a term that this one has not had."""
        last, clock = self._last_reign.get(gap.node), gap.signs[0].clock
        term = max(gap.term - 1, last.term if last else -1)
        later = (reign for reign in self.reigns if reign.is_announced and reign.term > term >= 0)
        return any(self.signs[reign.begin].clock != clock for reign in later)


def _list_handovers(signs: Sequence[Sign]) -> Iterator[tuple[int, Sign]]:
    """Yield the terms that ended with a transfer, as the successor's log alone shows."""
    for transfer, election in pairwise(signs):
        is_one_line = (transfer.node, transfer.line) == (election.node, election.line)
        is_prompted = (transfer.shows, election.shows) == (Shows.TRANSFER, Shows.ELECTION)
        if is_one_line and is_prompted and election.term > 0:
            yield election.term - 1, transfer


def _find_ends(signs: Sequence[Sign]) -> dict[str, Sign]:
    """Return where each node's log ends. In a merged file, that is later than its last line."""
    ends = {sign.node: sign for sign in signs}
    shared = {sign.path: sign for sign in signs if sign.shows is Shows.END and not sign.node}
    return {
        node: last if last.shows is Shows.END else shared.get(last.path, last)
        for node, last in ends.items()
    }


def _in_order(signs: Sequence[Sign]) -> list[Sign]:
    """A log with its newest line first is turned round."""
    files: defaultdict[str, list[Sign]] = defaultdict(list)
    for sign in signs:
        files[sign.path].append(sign)
    turned = {path: own for path, own in files.items() if _is_newest_first(own)}
    signs = [sign for sign in signs if sign.path not in turned]
    for own in turned.values():
        signs += sorted((s for s in own if s.shows is not Shows.END), key=lambda s: -s.line)
    latest_ns: defaultdict[str, int] = defaultdict(int)
    times = []
    for sign in signs:
        # Lines of no known node may be of several, so they have no order of their own.
        earliest_ns = latest_ns[sign.node] if sign.node or not sign.time_ns else 0
        times.append(max(sign.time_ns, earliest_ns))
        latest_ns[sign.node] = times[-1]
    return [signs[at] for at in sorted(range(len(signs)), key=times.__getitem__)]


def _is_newest_first(signs: list[Sign]) -> bool:
    times = [sign.time_ns for sign in signs if sign.time_ns and sign.shows is not Shows.END]
    steps = Counter(after > before for before, after in pairwise(times) if after != before)
    return steps[False] > 1 + 4 * steps[True]


def _read_events(journal: Journal) -> Iterator[Sign]:
    """Of a log of events. Of a node's many acknowledgements, the first of each term is enough."""
    rows = np.flatnonzero(journal.kind == Kind.ENTRIES_ACKNOWLEDGED)
    firsts = np.unique([journal.node[rows], journal.term[rows]], axis=1, return_index=True)[1]
    kinds = [kind for kind in _OF_EVENTS if kind is not Kind.ENTRIES_ACKNOWLEDGED]
    rows = np.union1d(rows[firsts], np.flatnonzero(np.isin(journal.kind, kinds)))
    columns = ("kind", "node", "place", "time", "term", "peer")
    for row, kind, node, line, time_ns, term, peer in zip(
        rows.tolist(), *(journal.listed(column, rows) for column in columns), strict=True
    ):
        shows = _OF_EVENTS[Kind(kind)]
        shows = Shows.LOST_LEADER if shows is Shows.NEW_LEADER and peer < 0 else shows
        path = journal.get_path(row)
        yield Sign(shows, journal.name(node), line, time_ns, term, journal.name(peer), path=path)
