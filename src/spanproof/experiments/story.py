"""A run in words: a line for each step, with what the node did in it."""

from __future__ import annotations

from collections import defaultdict
from typing import Any, Final, NamedTuple

from spanproof.findings.durations import duration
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
    Kind.PROMISE_REJECTED: "rejects {term}",
    Kind.ACCEPT_SENT: "proposes {value} in {term}",
    Kind.VALUE_ACCEPTED: "accepts {value} in {term}",
    Kind.ACCEPT_REJECTED: "rejects {term}",
    Kind.VALUE_CHOSEN: "learns {value}",
    Kind.MESSAGE_DELIVERED: "delivers {value}",
    Kind.PARTICIPANT_PREPARED: "prepares",
    Kind.TRANSACTION_COMMITTED: "commits",
    Kind.TRANSACTION_ABORTED: "aborts",
    Kind.ROUND_BEGUN: "round {term} with {value}",
    Kind.VALUE_DECIDED: "decides {value}",
}
_LOADED: Final = (Kind.APPENDED_LOCALLY, Kind.SNAPSHOT_INSTALLED, Kind.CONFIGURATION_CHANGED)
_LINE_MAX: Final = 160


class Scene(NamedTuple):
    """One step: its number in the world, and for a message that of the step in which it left."""

    step: int
    node: int
    source: int
    cause: int
    what: str
    done: list[str]
    fault: str = ""  # its kind, if the step is a fault


def _list_deeds(world: World) -> defaultdict[int, list[str]]:
    """Return what was done in each step. An entry is written index@term."""
    did: defaultdict[int, list[str]] = defaultdict(list)
    starts = {
        step
        for step, (_at, _tie, _node, source, *_) in enumerate(world.steps, 1)
        if source == START
    }
    for kind, _node, term, index, peer, mark, value, step in world.notes:
        if step in starts and kind in _LOADED:  # what a node loads is nothing new
            continue
        if said := _DID.get(kind):
            did[step].append(
                said.format(term=term, index=index, peer=peer, mark=mark, value=spoken(value))
            )
    for step, request, result in world.outputs:
        did[step].append(f"answers {request[0]}" + ("" if result is None else f": {result}"))
    return did


def scenes(world: World) -> list[Scene]:
    """Return the steps up to where the network is left to itself."""
    did = _list_deeds(world)
    found: list[Scene] = []
    for step, (_at, _tie, node, source, what, cause) in enumerate(world.steps, 1):
        if source == CALM:
            deaf = f", but node {what} receives nothing" if what >= 0 else ""
            return [*found, Scene(step, -1, source, 0, f"the faults end{deaf}", [])]
        if source != START:
            fault = what.kind if source == FAULT else ""
            found.append(Scene(step, node, source, cause, _event(source, what), did[step], fault))
        elif found:  # the restart before it
            found[-1].done.extend(did[step])
    return found


def story(world: World) -> list[str]:
    def who(scene: Scene) -> str:
        if scene.source >= 0:
            return f"{scene.source} → {scene.node}"
        return f"node {scene.node}" if scene.node >= 0 else "all"

    told = scenes(world)
    first = max((len(who(scene)) for scene in told), default=0)
    second = min(max((len(scene.what) for scene in told), default=0), 28)
    times = [
        f"{duration(world.steps[scene.step - 1][0])}  " if world.setup.is_timed else ""
        for scene in told
    ]
    width = max(map(len, times), default=0)
    lines = (
        f"{nth:>4}  {at:>{width}}{who(s):<{first}}  {s.what:<{second}}  {', '.join(s.done)}"
        for nth, (at, s) in enumerate(zip(times, told, strict=True), 1)
    )
    return [printable(line.rstrip(), _LINE_MAX) for line in lines]


def _event(source: int, what: Any) -> str:
    if source >= 0:
        return str(getattr(what, "kind", type(what).__name__))
    if source == LOST:
        return f"a message is lost: {what[1]}"
    return {TIMER: f"timer {what}", SYNC: "fsync returns", REQUEST: spoken(what), FAULT: str(what)}[
        source
    ]
