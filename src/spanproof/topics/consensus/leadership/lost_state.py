"""A timeline → the nodes that start again without the state that they had.

Raft is safe only if a node keeps its term, its vote and its log (Ongaro and Ousterhout 2014,
figure 2). A node logs a new term before that is on disk, so a crash or a stuck disk can also make
a term fall. The loss is certain only if the node had acted on the higher term. O(signs).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from itertools import islice
from typing import Final, Literal, NamedTuple

from spanproof.journal.signs import Shows, Sign
from spanproof.topics.consensus.leadership.timeline import AT_WORK, Timeline, is_after

_OWN_TERMS: Final = (
    Shows.START, Shows.FOLLOWER, Shows.PRE_VOTE, Shows.ELECTION, Shows.LEADS, Shows.NEW_LEADER,
)  # fmt: skip
_ON_DISK: Final = (Shows.START, Shows.LEADS)
_REMOVALS: Final = (Shows.REMOVES, Shows.REMOVED)


class Loss(NamedTuple):
    """`sign` shows the loss, and `earlier` the state before. Terms are −1 where none fell.

    `proof`: a line that shows a lost term to have been on disk, if the cluster also goes on.
    `clocks`: nodes whose clocks cannot be compared, if only their times make it a loss.
    """

    kind: Literal["term_fell", "started_blank", "log_emptied", "refused_to_start"]
    sign: Sign
    earlier: Sign | None = None
    term: int = -1
    earlier_term: int = -1
    proof: Sign | None = None
    clocks: tuple[str, ...] = ()

    @property
    def node(self) -> str:
        """Only a leader's line on a log that is empty has a peer."""
        return self.sign.peer if self.kind == "log_emptied" and self.sign.peer else self.sign.node


def find_losses(timeline: Timeline) -> Iterator[Loss]:
    """Yield the first of each node."""
    by_node: defaultdict[str, list[Sign]] = defaultdict(list)
    for sign in timeline.signs:
        by_node[sign.node].append(sign)
    empty = {sign.peer or sign.node for sign in timeline.signs if _shows_empty_log(sign)}
    for node in sorted((by_node.keys() | empty) - {""}):
        own = by_node[node]
        refusals = (Loss("refused_to_start", s) for s in own if s.shows is Shows.KNOWN_MEMBER)
        loss = _find_fall(timeline, own) or next(refusals, None)
        if loss := loss or (_judge_empty_log(timeline.signs, node) if node in empty else None):
            yield loss


def _shows_empty_log(sign: Sign) -> bool:
    """A bootstrap writes entry 1. A leader logs the next index to send, and a node its last."""
    indexes = ("1", "2") if sign.peer else ("0", "1")
    return sign.shows is Shows.BLANK or (sign.shows is Shows.BEHIND and sign.detail in indexes)


def _find_fall(timeline: Timeline, own: list[Sign]) -> Loss | None:
    """A start of hashicorp/raft shows no term. A candidate there has the term below its request."""
    top: Sign | None = None
    top_term, is_after_start = -1, False
    has_start_terms = any(sign.shows is Shows.START and sign.term >= 0 for sign in own)
    for sign in own:
        is_after_start |= sign.shows is Shows.START
        if sign.shows not in _OWN_TERMS or sign.term < 0:
            continue
        term = sign.term - 1 if sign.shows is Shows.ELECTION and not has_start_terms else sign.term
        if top and is_after_start and term < top_term and _is_in_order(top, sign):
            return Loss("term_fell", sign, top, term, top_term, _find_proof(timeline, sign, term))
        is_after_start = False
        if term > top_term:
            top, top_term = sign, term
    return None


def _is_in_order(first: Sign, last: Sign) -> bool:
    """Files may have been concatenated with the newest first, or sorted within each second."""
    return is_after(first, last, 0) or not (first.time_ns and last.time_ns)


def _find_proof(timeline: Timeline, start: Sign, term: int) -> Sign | None:
    """Return a line on which the node started with, won or voted in a higher term.

    Unless the cluster goes on, the start may be a part of a restore of all nodes.
    """
    signs = timeline.signs
    at = signs.index(start)
    proofs = [
        n for n, sign in enumerate(signs[:at]) if sign.term > term and _is_on_disk(sign, start)
    ]
    if not proofs:
        return None
    proof = signs[proofs[-1]]
    leaders = (s for s in signs[at:] if (s.shows, s.node) == (Shows.NEW_LEADER, start.node))
    finds_later_term = any(sign.term > proof.term for sign in islice(leaders, 1))
    return proof if finds_later_term or _does_other_go_on(signs[proofs[-1] :], start) else None


def _does_other_go_on(signs: list[Sign], start: Sign) -> bool:
    """Whether a node logs after this start, and still has the term of the first of these signs."""
    restarted = set()  # without showing that term
    for sign in signs:
        if sign.shows is Shows.START and sign.term < signs[0].term:
            restarted.add(sign.node)
        is_of_other = sign.node not in restarted if sign.node else sign.peer == start.node
        is_running = sign.shows in AT_WORK or sign.term >= signs[0].term
        if is_of_other and sign.node != start.node and is_running and is_after(start, sign, 0):
            return True
    return False


def _is_on_disk(sign: Sign, start: Sign) -> bool:
    if sign.node == start.node:
        return sign.shows in _ON_DISK
    return (sign.shows, sign.peer, sign.detail) == (Shows.ANSWERED, start.node, "vote")


def _judge_empty_log(signs: list[Sign], node: str) -> Loss | None:
    """It is certain if the lines of one clock show it, and no other clock's show a removal."""
    by_clock: defaultdict[str, list[Sign]] = defaultdict(list)
    for sign in signs:
        by_clock[sign.clock if sign.time_ns else ""].append(sign)
    removals = [sign for own in by_clock.values() for sign in _list_removals(own, node)]
    for own in by_clock.values():
        loss = _find_empty_log(own, node)
        if loss and all(sign.clock == loss.sign.clock for sign in removals):
            return loss
    if (loss := _find_empty_log(signs, node)) is None or not loss.sign.time_ns:
        return loss
    nodes = {node, *(sign.node for sign in (loss.sign, loss.earlier, *removals) if sign)}
    return loss._replace(clocks=tuple(sorted(nodes - {""})))


def _list_removals(signs: list[Sign], node: str) -> Iterator[Sign]:
    """Yield the lines on which the node may have been taken out of the cluster."""
    voters: dict[str, frozenset[str]] = {}  # by the node that lists them
    for sign in signs:
        before = voters.get(sign.node, frozenset())
        has_shrunk = 0 < len(sign.voters) < len(before) and node not in sign.voters
        is_removal = sign.shows in _REMOVALS and (sign.peer or sign.node) == node
        if has_shrunk or is_removal or sign.shows is Shows.FORCED:
            yield sign
        voters[sign.node] = sign.voters or before


def _find_empty_log(signs: list[Sign], node: str) -> Loss | None:
    """A member of hashicorp/raft has no entries again, although it was not taken out.

    After a recovery, the nodes left behind are meant to start like that.
    """
    member = caught_up = None
    for sign in signs:
        is_about_it = (sign.peer or sign.node) == node
        is_removal = is_about_it and sign.shows in _REMOVALS
        if is_removal or (sign.node != node and sign.voters and _lacks(sign, node, member)):
            member = caught_up = None
        elif not is_about_it:
            continue
        elif sign.shows in (Shows.VOTERS, Shows.ELECTION):
            member = sign
        elif sign.shows in (Shows.CAUGHT_UP, Shows.LEADS):
            member, caught_up = member or sign, sign
        elif sign.shows is Shows.BLANK and member:
            return Loss("started_blank", sign, member)
        elif _shows_empty_log(sign) and caught_up:
            return Loss("log_emptied", sign, caught_up)
    return None


def _lacks(sign: Sign, node: str, own: Sign | None) -> bool:
    """Whether these voters are without the node, which may be in them under its address."""
    is_shorter = own is None or not own.voters or len(sign.voters) < len(own.voters)
    return node not in sign.voters and is_shorter
