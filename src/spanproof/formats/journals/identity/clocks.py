"""Whose times can be compared? Those of nodes that logged the same moment.

A candidate asks for each vote once, so a vote that is granted marks the moment of the candidacy on
the voter's clock, and the difference is corrected. A node may hear of a leader long after the
election, so such a line only confirms clocks that agree. O(lines · nodes).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from itertools import combinations, groupby, pairwise
from operator import sub
from statistics import median_low
from typing import Final

from spanproof.formats.journals.identity.streams import BLUR_NS
from spanproof.formats.journals.observations import Entry
from spanproof.journal.signs import Shows
from spanproof.vocabulary.consensus import Kind

_SPREAD_NS: Final = 2 * BLUR_NS  # each of two times may lack its fraction of a second
_Moment = tuple[str, int]  # a candidate or a leader, and its term
_Tie = tuple[str, str, int]  # two nodes, and how far the first one's clock is ahead


def align_clocks(entries: Sequence[Entry]) -> None:
    """Set each entry's `clock`, and move its time to that clock. The entries are of one cluster."""
    nodes = sorted({entry.node for entry in entries} - {""})
    clocks, leads_ns = {node: node for node in nodes}, dict.fromkeys(nodes, 0)
    for one, other, lead_ns in _list_ties(entries):
        if clocks[one] != clocks[other]:
            step_ns = leads_ns[other] + lead_ns - leads_ns[one]
            for node in [node for node in nodes if clocks[node] == clocks[one]]:
                clocks[node], leads_ns[node] = clocks[other], leads_ns[node] + step_ns
    errors_ns = {}
    for node in nodes:  # most clocks are taken to be right
        usual_ns = median_low(leads_ns[other] for other in nodes if clocks[other] == clocks[node])
        if abs(leads_ns[node] - usual_ns) > BLUR_NS:
            errors_ns[node] = leads_ns[node] - usual_ns
    if len(set(clocks.values())) == 1 and not errors_ns:  # then any node's line has that clock
        clocks[""] = clocks[nodes[0]]
    for entry in entries:
        entry.clock = clocks.get(entry.node, "")
        if entry.time_ns:
            entry.time_ns -= errors_ns.get(entry.node, 0)


def _list_ties(entries: Sequence[Entry]) -> Iterator[_Tie]:
    """The firmest first. If the votes of two nodes disagree, one of their clocks was set."""
    votes = _compare(entries, _read_candidacy)
    unsteady = {n for pair, ns in votes.items() if max(ns) - min(ns) > _SPREAD_NS for n in pair}
    for pair, leads_ns in votes.items():
        if unsteady.isdisjoint(pair):
            yield *pair, median_low(leads_ns)
    for pair, leads_ns in _compare(entries, _read_election).items():
        if unsteady.isdisjoint(pair) and min(map(abs, leads_ns)) <= BLUR_NS:
            yield *pair, 0
    yield from ((one, other, 0) for one, other in _list_successors(entries))


def _list_successors(entries: Sequence[Entry]) -> Iterator[tuple[str, str]]:
    """Yield the nodes that follow each other on one server, as when a member is replaced."""
    servers: defaultdict[tuple[str, str], list[str]] = defaultdict(list)
    for entry in (entry for entry in entries if entry.event and entry.node):
        servers[entry.path, entry.message.server].append(entry.node)
    for nodes in servers.values() if len(servers) > 1 else ():  # a single file is of all servers
        turns = [node for node, _lines in groupby(nodes)]
        if len(turns) == len(set(turns)):
            yield from pairwise(turns)


def _compare(
    entries: Sequence[Entry], read: Callable[[Entry], _Moment | None]
) -> dict[tuple[str, str], list[int]]:
    """For each two nodes, how much later the first has logged each moment that both have."""
    times: defaultdict[_Moment, defaultdict[str, list[int]]] = defaultdict(
        lambda: defaultdict(list)
    )
    for entry in entries:
        if entry.node and entry.time_ns and (moment := read(entry)):
            times[moment][entry.node].append(entry.time_ns)
    leads_ns: defaultdict[tuple[str, str], list[int]] = defaultdict(list)
    for by_node in times.values():
        for one, other in combinations(sorted(by_node), 2):
            if len(by_node[one]) == len(by_node[other]):  # terms come again after a restore
                leads_ns[one, other] += map(sub, by_node[one], by_node[other])
    return leads_ns


def _read_candidacy(entry: Entry) -> _Moment | None:
    if entry.event and entry.kind is Kind.VOTE_GRANTED:
        return entry.event.fields["candidate"], entry.term
    return (entry.node, entry.term) if entry.kind is Kind.VOTED_FOR_SELF else None


def _read_election(entry: Entry) -> _Moment | None:
    if entry.kind is Kind.BECAME_LEADER:
        return entry.node, entry.term
    heard = (one for one in entry.phrases if one.shows is Shows.NEW_LEADER)
    # etcd's leader announces itself too, just after its victory.
    return next(((x.peer, x.term) for x in heard if x.term < 0 or x.peer != entry.node), None)
