"""A timeline → the nodes that start again without the state that they had.

Raft is safe only if a node keeps its term, its vote and its log (Ongaro and Ousterhout 2014,
figure 2). A node logs a new term before that is on disk, so a crash or a stuck disk can also make
a term fall. The loss is certain only if the node had acted on the higher term. O(signs).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import Final, Literal, NamedTuple

from spanproof.journal.signs import Shows, Sign
from spanproof.topics.consensus.leadership.timeline import Timeline, elapsed_ns, is_after

_OWN_TERMS: Final = (
    Shows.START, Shows.FOLLOWER, Shows.PRE_VOTE, Shows.ELECTION, Shows.LEADS, Shows.NEW_LEADER,
)  # fmt: skip
_ON_DISK: Final = (Shows.START, Shows.LEADS)


class Loss(NamedTuple):
    """`sign` shows the loss, and `earlier` the state before. Terms are −1 where none fell.

    `proof`: a line that shows a lost term to have been on disk, if the cluster also goes on.
    """

    kind: Literal["term_fell", "started_blank", "refused_to_start"]
    sign: Sign
    earlier: Sign | None = None
    term: int = -1
    earlier_term: int = -1
    proof: Sign | None = None


def find_losses(timeline: Timeline) -> Iterator[Loss]:
    """Yield the first of each node."""
    by_node: defaultdict[str, list[Sign]] = defaultdict(list)
    for sign in timeline.signs:
        by_node[sign.node].append(sign)
    for node, own in by_node.items():
        if not node:
            continue
        refusals = (Loss("refused_to_start", s) for s in own if s.shows is Shows.KNOWN_MEMBER)
        if loss := _find_fall(timeline, own) or next(refusals, None) or _find_blank(timeline, own):
            yield loss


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
    """Files may have been concatenated with the newest first."""
    return elapsed_ns(first, last) is not None or not (first.time_ns and last.time_ns)


def _find_proof(timeline: Timeline, start: Sign, term: int) -> Sign | None:
    """Return a line on which the node started with, won or voted in a higher term.

    Unless the cluster goes on, the start may be the first step of a restore of all nodes.
    """
    at = timeline.signs.index(start)
    proofs = [sign for sign in timeline.signs[:at] if sign.term > term and _is_on_disk(sign, start)]
    if not proofs:
        return None
    for sign in timeline.signs[at:]:
        is_old_term = sign.shows is Shows.NEW_LEADER and sign.term >= proofs[-1].term
        is_of_other = sign.node != start.node if sign.node else sign.peer == start.node
        if is_old_term or (is_of_other and is_after(start, sign, 0)):
            return proofs[-1]
    return None


def _is_on_disk(sign: Sign, start: Sign) -> bool:
    if sign.node == start.node:
        return sign.shows in _ON_DISK
    return (sign.shows, sign.peer, sign.detail) == (Shows.ANSWERED, start.node, "vote")


def _find_blank(timeline: Timeline, own: list[Sign]) -> Loss | None:
    """A member that starts without a configuration, although it was not taken out of the cluster.

    After a recovery, the nodes left behind are meant to start like that.
    """
    node, last = own[0].node, None
    if not any(sign.shows is Shows.BLANK for sign in own):
        return None
    for sign in timeline.signs:
        is_removal = sign.shows is Shows.REMOVES and sign.peer == node
        is_left_out = sign.node != node and bool(sign.voters) and _lacks(sign, node, last)
        if is_removal or is_left_out or (sign.node, sign.shows) == (node, Shows.REMOVED):
            last = None
        elif sign.node == node and sign.shows in (Shows.VOTERS, Shows.LEADS, Shows.ELECTION):
            last = sign
        elif sign.node == node and sign.shows is Shows.BLANK and last:
            return Loss("started_blank", sign, last)
    return None


def _lacks(sign: Sign, node: str, own: Sign | None) -> bool:
    """Whether these voters are without the node, which may be in them under its address."""
    is_shorter = own is None or not own.voters or len(sign.voters) < len(own.voters)
    return node not in sign.voters and is_shorter
