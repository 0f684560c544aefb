"""Consensus on one value, by any protocol: Fischer, Lynch & Paterson 1985, section 2. O(events).

Sound and complete. Agreement is uniform: a node that crashes afterwards counts too.
"""

from __future__ import annotations

from spanproof.journal import Journal
from spanproof.topics.consensus.breaches import Breaches, shown
from spanproof.vocabulary.consensus import Kind


def judge(journal: Journal, breaches: Breaches) -> None:
    decided = (Kind.VALUE_DECIDED,)
    breaches.expect({"consensus.agreement": (decided,)})
    breaches.expect({"consensus.validity": (decided, (Kind.INPUT_GIVEN,))})
    inputs = {value for *_, value in journal.rows(Kind.INPUT_GIVEN)}
    decisions = journal.rows(Kind.VALUE_DECIDED)
    for row, _kind, node, *_, value in decisions:
        first, other, first_value = (decisions[0][at] for at in (0, 2, -1))
        name = journal.name(node)
        said = f"node {name} decided {shown(journal, value)}"
        if value != first_value:
            both = f"{said}, and node {journal.name(other)} decided {shown(journal, first_value)}"
            breaches.say("consensus.agreement", row, first, both, nodes=[journal.name(other), name])
        if value not in inputs:
            said += ", which was not the input of any node"
            breaches.say("consensus.validity", row, -1, said, certain=False, node=name)
