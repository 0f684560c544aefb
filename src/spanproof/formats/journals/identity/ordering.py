"""Which of a member's files comes first? The earlier one, or else the one with the lower terms."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from itertools import chain, pairwise
from typing import NamedTuple

from spanproof.formats.journals.identity.streams import BLUR_NS, find_period
from spanproof.formats.journals.observations import Entry


class Overlap(NamedTuple):
    """Two files with lines of one node, of which neither continues the other."""

    node: str
    first: str
    second: str


def order_files(entries: Sequence[Entry]) -> list[Entry] | Overlap:
    """Return the entries with each node's in its own order, and without copies of its lines.

    A node keeps its places in the list, so the entries of a single file stay as they are.
    """
    files: defaultdict[str, defaultdict[str, list[Entry]]] = defaultdict(lambda: defaultdict(list))
    for entry in entries:
        files[entry.node][entry.path].append(entry)
    ordered: dict[str, list[Entry]] = {}
    for node, by_path in files.items():
        pieces = list(by_path.values())
        if node and len(pieces) > 1:
            pieces = _drop_copies(sorted(pieces, key=_rank))
            for first, second in pairwise(filter(None, map(_list_events, pieces))):
                if not _continues(first, second):
                    return Overlap(node, first[0].path, second[0].path)
        ordered[node] = list(chain(*pieces))
    kept = set(chain(*ordered.values()))
    turns = {node: iter(own) for node, own in ordered.items()}
    return [next(turns[entry.node]) for entry in entries if entry in kept]


def _get_term(entry: Entry) -> int:
    return entry.state.term if entry.state else entry.term


def _list_events(piece: list[Entry]) -> list[Entry]:
    return [entry for entry in piece if entry.event or entry.state]


def _list_terms(piece: list[Entry]) -> list[int]:
    return [term for term in map(_get_term, piece) if term >= 0]


def _rank(piece: list[Entry]) -> tuple[int, ...]:
    first_ns, last_ns = find_period(_list_events(piece)) or find_period(piece) or (0, 0)
    terms = _list_terms(piece) or [-1]
    return first_ns, last_ns, terms[0], terms[-1]


def _drop_copies(pieces: list[list[Entry]]) -> list[list[Entry]]:
    """A file may begin with lines that another has too, as when a log was saved twice."""
    seen: set[str] = set()
    kept = []
    for piece in pieces:
        events = _list_events(piece)
        is_copy = bool(events) and events[0].message.text in seen
        # Without times, runs that begin alike have the same lines.
        if is_copy and (events[0].time_ns or all(e.message.text in seen for e in events)):
            kept.append([entry for entry in piece if entry.message.text not in seen])
        else:
            kept.append(piece)
        seen.update(entry.message.text for entry in piece)
    return kept


def _continues(first: list[Entry], second: list[Entry]) -> bool:
    periods = find_period(first), find_period(second)
    if periods[0] and periods[1]:
        return periods[1][0] >= periods[0][1] - BLUR_NS
    return max(_list_terms(first), default=-1) <= min(_list_terms(second), default=2**64)
