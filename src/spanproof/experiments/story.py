"""A run in words: a line for each step, with what the node did in it."""

from __future__ import annotations

from collections import defaultdict
from typing import Any, Final

from spanproof.findings.printable import printable
from spanproof.simulation.host import CALM, FAULT, LOST, REQUEST, START, SYNC, TIMER
from spanproof.simulation.traces import spoken
from spanproof.simulation.world import World
from spanproof.vocabulary.consensus import Kind

_DID: Final = {
    Kind.PANICKED: "panics: {value}",
    Kind.CONFIGURATION_CHANGED: "voters {value}",
    Kind.TERM_CHANGED: "term {term}",
    Kind.BECAME_LEADER: "becomes leader",
    Kind.STEPPED_DOWN: "steps down",
    Kind.APPENDED_LOCALLY: "appends {index}@{mark}",
    Kind.LOG_TRUNCATED: "truncates from {index}",
    Kind.SNAPSHOT_INSTALLED: "installs snapshot {index}@{mark}",
    Kind.ENTRY_COMMITTED: "commits {index}",
    Kind.VOTED_FOR_SELF: "campaigns",
    Kind.VOTE_GRANTED: "votes for {peer}",
    Kind.ENTRIES_ACKNOWLEDGED: "acknowledges {index}",
    Kind.PREVOTE_STARTED: "asks for pre-votes",
    Kind.PREPARE_SENT: "prepares {term}",
    Kind.PROMISE_GIVEN: "promises {term}",
    Kind.PROMISE_REJECTED: "refuses {term}",
    Kind.ACCEPT_SENT: "proposes {value} in {term}",
    Kind.VALUE_ACCEPTED: "accepts {value} in {term}",
    Kind.ACCEPT_REJECTED: "refuses {term}",
    Kind.VALUE_CHOSEN: "learns {value}",
    Kind.MESSAGE_DELIVERED: "delivers {value}",
    Kind.PARTICIPANT_PREPARED: "prepares",
    Kind.TRANSACTION_COMMITTED: "commits",
    Kind.TRANSACTION_ABORTED: "aborts",
}
_LOADED: Final = ("appends", "installs", "voters")
_LINE_MAX: Final = 160


def story(world: World) -> list[str]:
    """Up to where the network is left to itself. An entry is written index@term."""
    did: defaultdict[int, list[str]] = defaultdict(list)
    for kind, _node, term, index, peer, mark, value, step in world.notes:
        if said := _DID.get(kind):
            did[step].append(
                said.format(term=term, index=index, peer=peer, mark=mark, value=spoken(value))
            )
    for step, request, result in world.outputs:
        answer = "" if result is None else f": {result}"
        did[step].append(f"answers {request[0]}{answer}")
    rows: list[tuple[str, str, list[str]]] = []
    for number, (_at, _tie, node, source, what, _cause) in enumerate(world.steps, 1):
        if source == CALM:
            rows.append(
                ("all", "a calm network" + (f", but node {what} is deaf" if what >= 0 else ""), [])
            )
            break
        if source == START and rows:  # the restart before it: what it loads is nothing new
            rows[-1][2].extend(said for said in did[number] if not said.startswith(_LOADED))
        elif source != START:
            rows.append(
                (
                    f"{source} → {node}" if source >= 0 else f"node {node}",
                    _event(source, what),
                    did[number],
                )
            )
    first, second = [max((len(row[at]) for row in rows), default=0) for at in (0, 1)]
    return [
        printable(
            f"{nth:>4}  {who:<{first}}  {what:<{min(second, 28)}}  {', '.join(done)}".rstrip(),
            _LINE_MAX,
        )
        for nth, (who, what, done) in enumerate(rows, 1)
    ]


def _event(source: int, what: Any) -> str:
    if source >= 0:
        return str(getattr(what, "kind", type(what).__name__))
    if source == LOST:
        return f"a message is lost: {what[1]}"
    return {TIMER: f"timer {what}", SYNC: "fsync returns", REQUEST: spoken(what), FAULT: str(what)}[
        source
    ]
