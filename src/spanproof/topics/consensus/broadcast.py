"""Reliable, causal and total-order broadcast: Cachin, Guerraoui & Rodrigues 2011, 3.3, 3.9, 6.1.

Sound and complete. Order is asked only of messages that were broadcast with that guarantee, and
agreement only of nodes that settled. A delivery costs O(1), and under causal order O(what the
sender delivered since its last broadcast).
"""

from __future__ import annotations

from collections import defaultdict
from typing import Any, Final

from spanproof.journal import Journal
from spanproof.topics.consensus.breaches import Breaches, shown
from spanproof.vocabulary.consensus import GUARANTEES, Kind

_CAUSAL: Final = GUARANTEES.index("causal")
_TOTAL: Final = GUARANTEES.index("total")
_DELIVERED: Final = ((Kind.MESSAGE_DELIVERED,),)
_BOTH: Final = ((Kind.MESSAGE_BROADCAST,), *_DELIVERED)


def judge(journal: Journal, breaches: Breaches) -> None:
    events = journal.rows(Kind.MESSAGE_BROADCAST, Kind.MESSAGE_DELIVERED)
    sent = {
        message: row
        for row, kind, *_, message in reversed(events)
        if kind == Kind.MESSAGE_BROADCAST
    }
    promised = {int(journal.mark[row]) for row in sent.values()}
    breaches.expect({"broadcast.no_creation": _BOTH, "broadcast.no_duplication": _DELIVERED})
    breaches.expect({"broadcast.agreement": _DELIVERED})
    breaches.expect({"broadcast.causal_order": _BOTH} if _CAUSAL in promised else {})
    breaches.expect({"broadcast.total_order": _BOTH} if _TOTAL in promised else {})
    delivered: defaultdict[int, dict[int, int]] = defaultdict(dict)
    since: defaultdict[int, list[int]] = defaultdict(
        list
    )  # a node's last broadcast, then deliveries
    causes: dict[int, list[int]] = {}
    sequence: list[int] = []  # rows: the first delivery at each place of the total order
    places: defaultdict[int, int] = defaultdict(int)
    for row, kind, node, *_, message in events:
        name, text = journal.name(node), shown(journal, message)
        about: dict[str, Any] = {"node": name, "id": journal.text(message)}
        if kind == Kind.MESSAGE_BROADCAST:
            causes.setdefault(message, since[node])
            since[node] = [message]
            continue
        if (first := delivered[node].setdefault(message, row)) != row:
            breaches.say(
                "broadcast.no_duplication",
                row,
                first,
                f"node {name} delivered {text} twice",
                **about,
            )
            continue
        since[node].append(message)
        if message not in sent:
            said = f"node {name} delivered {text}, which no node broadcast"
            breaches.say("broadcast.no_creation", row, -1, said, certain=False, **about)
        elif journal.mark[sent[message]] == _CAUSAL:
            if message not in causes:
                said = f"{text} is delivered on a line before the one that broadcasts it"
                breaches.unseen("broadcast.causal_order", row, said, "time")
            elif early := [cause for cause in causes[message] if cause not in delivered[node]]:
                said = (
                    f"node {name} delivered {text} before {shown(journal, early[0])}, which it "
                    "depends on"
                )
                breaches.say(
                    "broadcast.causal_order", row, sent[message], said, certain=False, **about
                )
        elif journal.mark[sent[message]] == _TOTAL and places[node] >= 0:
            if places[node] == len(sequence):
                sequence.append(row)
            first = sequence[places[node]]
            places[node] += 1
            if journal.value[first] != message:
                other = (
                    f"node {journal.name(journal.node[first])} delivered "
                    f"{shown(journal, journal.value[first])}"
                )
                said = f"node {name} delivered {text} at position {places[node]}, where {other}"
                breaches.say("broadcast.total_order", row, first, said, certain=False, **about)
                places[node] = -1  # all that follows is out of place for the same cause
    _agreement(journal, breaches, delivered)


def _agreement(
    journal: Journal, breaches: Breaches, delivered: defaultdict[int, dict[int, int]]
) -> None:
    settled = {node: row for row, _kind, node, *_ in journal.rows(Kind.SETTLED)}
    nodes = list(settled) or journal.actors
    due = {message: row for node in reversed(nodes) for message, row in delivered[node].items()}
    for node in nodes:
        if lacking := [message for message in due if message not in delivered[node]]:
            first, name = due[lacking[0]], journal.name(node)
            negation = "never" if settled else "has not yet"
            said = (
                f"node {name} {negation} delivered {shown(journal, lacking[0])}, which node "
                f"{journal.name(journal.node[first])} delivered"
            )
            if settled:
                about: dict[str, Any] = {"node": name, "id": journal.text(lacking[0])}
                breaches.say(
                    "broadcast.agreement", settled[node], first, said, certain=False, **about
                )
            else:
                breaches.unseen("broadcast.agreement", first, said, "settled")
