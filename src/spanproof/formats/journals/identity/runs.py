"""Where do a cluster's terms begin anew? Where it was restored from a snapshot, or created again.

The members keep their ids then, so a term can have a second leader without any fault. That differs
from members that lose their state in a running cluster, which does break Raft:

    a  ── term 2 ──┤    ├── term 1, 2 ──          a  ── leads term 2 ────────────────
    b  ── leads 2 ─┤   ├─── term 1, 2 ──          b  ── term 2 ──┤ ├── leads term 2 ─
    c  ── term 2 ──┤      ├─ leads 2 ───          c  ── term 2 ──┤ ├── term 2 ───────
    two runs: nothing of the first goes on        one run: a goes on with its old state

That takes clocks that can be compared. Where they cannot, the runs are told apart if some
difference between the clocks would allow it.
"""

from __future__ import annotations

import math
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import chain, pairwise, takewhile
from typing import Final, NamedTuple

from spanproof.formats.journals.identity.streams import BLUR_NS, find_period
from spanproof.formats.journals.observations import Entry
from spanproof.formats.journals.phrases import Phrase
from spanproof.guards.budget import check_deadline
from spanproof.journal.signs import Shows
from spanproof.vocabulary.consensus import Kind

_FIRST_TERM: Final = 1  # of a cluster that etcd has bootstrapped or restored
_OF_LEADERS: Final = (Kind.BECAME_LEADER, Kind.LEADER_TRUSTED)


class _Claim(NamedTuple):
    """A leader that a node became, or heard of."""

    time_ns: int
    term: int
    leader: str
    is_own: bool


@dataclass(slots=True, eq=False)
class _Life:
    """A node's lines from one start to the next. `nth` counts its lives, and `run` the runs.

    `start_term` is −1 if the start does not show it. `is_reset`: it is below the last life's terms.
    """

    entries: list[Entry]
    nth: int
    begin_ns: int
    end_ns: int
    start_term: int
    is_reset: bool
    claims: list[_Claim]
    run: int = 0

    @property
    def may_be_fresh(self) -> bool:
        return self.is_reset or (self.nth > 0 and self.start_term < 0)

    @property
    def clock(self) -> str:
        return self.entries[0].clock

    def move(self, ns: int) -> _Life:
        """Return a copy, in the first run, whose times are so much later."""
        claims = [claim._replace(time_ns=claim.time_ns + ns) for claim in self.claims]
        begin_ns, end_ns = self.begin_ns + ns, self.end_ns + ns
        return replace(self, begin_ns=begin_ns, end_ns=end_ns, claims=claims, run=0)


class _Division(NamedTuple):
    """Lives with their runs. `starts`: each later run's first line, and the top term before it."""

    lives: list[_Life]
    starts: list[tuple[Entry, int]]


class _Past:
    """The leaders of the current run so far."""

    def __init__(self) -> None:
        self.leaders: dict[int, str] = {}
        self.top, self.elected_ns = -1, 0  # the highest term with a leader, and when that was won

    def add(self, claim: _Claim) -> None:
        self.leaders.setdefault(claim.term, claim.leader)
        if claim.term > self.top:
            self.top, self.elected_ns = claim.term, claim.time_ns

    def is_used_again(self, claim: _Claim, *, is_reset: bool) -> bool:
        """Whether the claim cannot follow this past. A node that lags may hear of an old leader."""
        if claim.is_own:
            return claim.term <= self.top
        is_other = self.leaders.get(claim.term, claim.leader) != claim.leader
        return is_reset and (claim.term < self.top or is_other)


def split_runs(entries: list[Entry]) -> list[list[Entry]]:
    """The entries are those of one cluster, with their events, and each node's in its own order.

    The first start of each later run gets the phrase `NEW_RUN`.
    """
    by_node: defaultdict[str, list[Entry]] = defaultdict(list)
    for entry in entries:
        by_node[entry.node].append(entry)
    # A node without events shows neither a start nor a term.
    lives = {n: _list_lives(own) for n, own in by_node.items() if n and any(e.event for e in own)}
    division = _choose_division(lives, by_node[""])
    for start, top in division.starts:
        start.phrases = (Phrase(Shows.NEW_RUN, detail=str(top)), *start.phrases)
    begins = sorted((start.time_ns, start.message.line) for start, _top in division.starts)
    numbers = {entry: life.run for life in division.lives for entry in life.entries}
    runs: list[list[Entry]] = [[] for _ in range(len(begins) + 1)]
    for entry in entries:
        by_time = bisect_right(begins, (entry.time_ns, entry.message.line))
        runs[numbers.get(entry, by_time)].append(entry)
    return runs


def _choose_division(lives: dict[str, list[_Life]], unnamed: list[Entry]) -> _Division:
    """By the times as they are, unless other offsets of the clocks leave fewer lives at odds."""

    def divide(offsets_ns: dict[str, int]) -> _Division:
        moved = {n: [x.move(offsets_ns.get(x.clock, 0)) for x in own] for n, own in lives.items()}
        return _Division(list(chain(*moved.values())), list(_number_runs(moved, unnamed)))

    undivided = _Division(list(chain(*lives.values())), [])
    if len({life.clock for life in undivided.lives}) > 1 and not _list_at_odds(undivided.lives):
        return undivided  # only a clock could make it seem to begin anew
    best = divide({})
    at_odds = _list_at_odds(best.lives)
    for offsets_ns in _guess_offsets(best.lives, at_odds):
        check_deadline()
        other = divide(offsets_ns)
        if len(left := _list_at_odds(other.lives)) < len(at_odds):
            best, at_odds = other, left
        if not at_odds:
            break
    return best


def _list_at_odds(lives: list[_Life]) -> list[_Life]:
    """Those that have lost terms within a run, or win a term that another life of it wins too."""
    winners: defaultdict[tuple[int, int], list[_Life]] = defaultdict(list)
    for life in lives:
        for term in {claim.term for claim in life.claims if claim.is_own}:
            winners[life.run, term].append(life)
    fallen = (b for a, b in pairwise(lives) if b.is_reset and a.run == b.run)
    return list(dict.fromkeys(chain(fallen, *(own for own in winners.values() if len(own) > 1))))


def _guess_offsets(lives: list[_Life], at_odds: list[_Life]) -> Iterator[dict[str, int]]:
    """Yield what to add to each clock so that the others start again when one of these lives does.

    Either one clock is wrong, or all are, and their nodes start equally often from then on.
    """
    timed = [life for life in lives if life.begin_ns]
    pivots = {life.clock: life for life in reversed(at_odds) if life.begin_ns}
    for clock, pivot in pivots.items():
        starts: defaultdict[str, list[int]] = defaultdict(list)
        for life in (life for life in timed if life.clock != clock):
            if life.nth > 0 or life.start_term == _FIRST_TERM:
                starts[life.clock].append(life.begin_ns)
            yield {life.clock: pivot.begin_ns - life.end_ns}  # it may never start again
        for other, times_ns in starts.items():
            for begin_ns in times_ns:
                yield {other: pivot.begin_ns - begin_ns + 1}
                yield {clock: begin_ns - pivot.begin_ns - 1}
        for n in range(1, 1 + max(map(len, starts.values()), default=0)):
            yield {other: pivot.begin_ns - ns[-n:][0] + 1 for other, ns in starts.items()}
        ends_ns = (life.end_ns for life in timed if life.clock != clock)
        yield {clock: max(ends_ns, default=pivot.begin_ns) - pivot.begin_ns}


def _number_runs(
    lives: dict[str, list[_Life]], unnamed: list[Entry]
) -> Iterator[tuple[Entry, int]]:
    """Set each life's run, and yield each later run's first line, with the top term before it.

    `lives` is left with those of the last run. `unnamed`: the lines of no known node.
    """
    every = sorted((life for own in lives.values() for life in own), key=_get_order)
    claims = [(claim, life) for life in every for claim in life.claims]
    claims.sort(key=lambda pair: (pair[0].time_ns, pair[1].nth), reverse=True)
    past, run, firsts = _Past(), 0, set[_Life]()
    for life in every:
        while claims and (claims[-1][0].time_ns, claims[-1][1].nth) < _get_order(life):
            claim, owner = claims.pop()
            if owner.run == run:
                past.add(claim)
        if life in firsts or life.run < run or not (cuts := _find_cuts(life, lives, past)):
            continue
        if _is_missed(life, unnamed):
            continue
        run += 1
        for node, own in lives.items():
            lives[node] = own[cuts.get(node, len(own)) :]
            for later in lives[node]:
                later.run = run
        firsts = {own[0] for own in lives.values() if own}
        start = min(firsts, key=lambda one: (one.begin_ns, one.entries[0].message.line)).entries[0]
        yield start, max(past.top, 0)
        past = _Past()


def _get_order(life: _Life) -> tuple[int, int]:
    return life.begin_ns, life.nth


def _find_cuts(life: _Life, lives: dict[str, list[_Life]], past: _Past) -> dict[str, int]:
    """If a new run begins with this life, return the position of each node's first life in it."""
    is_reuse = any(past.is_used_again(claim, is_reset=life.is_reset) for claim in life.claims[:1])
    is_blank = life.is_reset and life.start_term <= _FIRST_TERM
    votes = (entry.term for entry in life.entries if entry.kind is Kind.VOTE_GRANTED)
    is_reuse |= is_blank and next(votes, past.top + 1) <= past.top  # a candidate is blank too
    has_started = life.nth > 0 or _find_start(life.entries) is not None
    if not (has_started and (is_reuse or is_blank)):
        return {}
    led_ns = life.claims[0].time_ns if life.claims else life.end_ns
    cuts: dict[str, int] = {}
    for node, own in lives.items():
        cut = own.index(life) if life in own else _find_first_fresh(own, life, led_ns, past)
        if any(old.end_ns > led_ns + BLUR_NS for old in own[:cut]):
            return {}  # it goes on with its old state
        cuts |= {node: cut} if cut < len(own) else {}
    n_reset = sum(lives[node][cut].is_reset for node, cut in cuts.items())
    has_enough = len(cuts) >= _count_needed(life, lives)
    # Without a term that is used again, a single blank node may well rejoin the old cluster.
    return cuts if has_enough and (is_reuse or n_reset > 1) else {}


def _is_missed(life: _Life, unnamed: list[Entry]) -> bool:
    """Whether it leads alone, while another node, and so one with old state, tries to reach it."""
    if _count_voters(life) != 1 or not life.claims:
        return False
    node, led_ns = life.entries[0].node, life.claims[0].time_ns
    grown = (entry.time_ns for entry in life.entries if entry.event and entry.event.members[1:])
    until_ns = next(grown, math.inf)  # a new member may miss it too
    later = (entry for entry in unnamed if led_ns + BLUR_NS < entry.time_ns < until_ns)
    return any(phrase.peer == node for entry in later for phrase in entry.phrases)


def _find_first_fresh(own: list[_Life], life: _Life, led_ns: int, past: _Past) -> int:
    """Return the position of a node's first life without old state; `len(own)` if it has none."""
    later = [at for at, one in enumerate(own) if one.begin_ns >= past.elected_ns]
    if later[:1] == [0] and not own[0].begin_ns > past.elected_ns > 0:
        del later[0]  # the old run began with it, within the second of its election
    if resets := [at for at in later if own[at].is_reset]:
        return resets[0]
    if own and own[0].nth == 0 and own[0].begin_ns > life.begin_ns:
        return 0  # its log begins only in the new run
    unknown = [at for at in later if own[at].may_be_fresh]
    in_time = [at for at in unknown if own[at].begin_ns <= led_ns]
    # A start of hashicorp/raft shows no term: take the last before the election, or else the next.
    return in_time[-1] if in_time else min(unknown, default=len(own))


def _count_needed(life: _Life, lives: dict[str, list[_Life]]) -> int:
    """Return how many of the nodes whose logs are at hand must have started again.

    etcd logs when its peers go, so a silent node is down, and a majority is enough. A follower of
    hashicorp/raft can be silent while it runs, and lines without times cannot show silence.
    """
    firsts = [own[0] for own in lives.values() if own]
    if life.start_term >= 0 and life.begin_ns > 0:
        return min(_count_voters(life) or len(firsts), len(firsts)) // 2 + 1
    return min(max(map(_count_voters, [life, *firsts])) or len(firsts), len(firsts))


def _count_voters(life: _Life) -> int:
    """Return the most that it lists until it has a leader, or 0."""
    first = takewhile(lambda entry: entry.kind not in _OF_LEADERS, life.entries)
    return max((len(entry.event.members) for entry in first if entry.event), default=0)


def _list_lives(entries: list[Entry]) -> list[_Life]:
    lives: list[_Life] = []
    top = -1
    for part in _cut_at_starts(entries):
        start, terms = _find_start(part), [entry.term for entry in part if entry.term >= 0]
        start_term = start.term if start else [*terms, -1][0]
        begin_ns, end_ns = find_period(part) or (0, 0)
        is_in_order = not lives or begin_ns >= lives[-1].end_ns - BLUR_NS
        is_reset = is_in_order and 0 <= start_term < top
        claims = list(_list_claims(part))
        lives.append(_Life(part, len(lives), begin_ns, end_ns, start_term, is_reset, claims))
        top = max(terms, default=top)
    return lives


def _find_start(entries: Sequence[Entry]) -> Entry | None:
    return next((entry for entry in entries if entry.kind is Kind.RESTARTED), None)


def _list_claims(entries: Sequence[Entry]) -> Iterator[_Claim]:
    for entry in entries:
        if entry.event and entry.term >= 0:
            if entry.kind is Kind.BECAME_LEADER:
                yield _Claim(entry.time_ns, entry.term, entry.node, is_own=True)
            elif entry.kind is Kind.LEADER_TRUSTED:
                yield _Claim(entry.time_ns, entry.term, entry.event.fields["leader"], is_own=False)


def _cut_at_starts(entries: list[Entry]) -> list[list[Entry]]:
    """Also where the term falls from one file to the next, as a start may lie between them."""
    first = next(at for at, entry in enumerate(entries) if entry.event)
    starts = (at for at, entry in enumerate(entries) if entry.kind is Kind.RESTARTED)
    preambles = [range(_find_preamble(entries, at), at + 1) for at in starts]
    cuts = {preamble.start for preamble in preambles if preamble.start > first}
    within = set(chain(*preambles))
    with_terms = [(at, entry) for at, entry in enumerate(entries) if entry.term >= 0]
    for (_at, last), (at, entry) in pairwise(with_terms):
        if entry.path != last.path and entry.term < last.term and at not in within:
            cuts.add(at)
    return [entries[begin:end] for begin, end in pairwise([0, *sorted(cuts), len(entries)])]


def _find_preamble(entries: list[Entry], start: int) -> int:
    """Return where a start begins: etcd logs its cluster, voters and state before "newRaft"."""
    if entries[start].state:
        return start
    before = entries[max(start - 4, 0) : start]
    if before and before[-1].kind is Kind.STEPPED_DOWN:
        start, before = start - 1, before[:-1]
    if before and before[-1].event and before[-1].term < 0:  # its voters
        start, before = start - 1, before[:-1]
    while before and before.pop().shows(Shows.CLUSTER_ID, Shows.FORCED):
        start -= 1
    return start
