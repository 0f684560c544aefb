"""Says what happened earlier to the lock, signal or queue that a party waits for."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from spanproof.findings.durations import plural
from spanproof.findings.lists import few
from spanproof.topics.threads.deadlock.deaths import Raised
from spanproof.topics.threads.deadlock.names import verb
from spanproof.topics.threads.deadlock.standstill.library_facts import describe_pool
from spanproof.topics.threads.deadlock.standstill.parties import Party
from spanproof.topics.threads.deadlock.standstill.past import Act, Past
from spanproof.topics.threads.deadlock.standstill.process_facts import at
from spanproof.topics.threads.deadlock.standstill.roots import CONSUMED, keepers
from spanproof.vocabulary.standstill import Doing, LocalFact


class Line(NamedTuple):
    """A line of a finding's details, and the exception that it names."""

    text: str
    raised: Raised | None = None


def tell_earlier(party: Party, past: Past) -> Iterator[Line]:
    """Say what happened earlier to what the party waits for."""
    yield from map(Line, party.notes)
    if party.needs or party.process.attached:  # no operations on it were recorded
        return
    if party.doing is Doing.LOCK and party.on and (end := past.ended.get(party.on[0])):
        yield Line(f"{end.who} {describe_end(end)} without releasing it", find_error(end))
    yield from map(Line, _tell_last_use(party, past))
    yield from map(Line, describe_pool(party))
    yield from _kept(party, keepers(party, past), past)


def _tell_last_use(party: Party, past: Past) -> Iterator[str]:
    is_cleared = any(fact.kind == LocalFact.EVENT_CLEARED for fact in party.facts)
    if party.doing is Doing.FORKED_LOCK:
        yield "a forked child inherits a held lock, but not the thread that would release it"
    elif party.doing is Doing.WAKEUP and (given := past.uses(past.awaited(party)).given):
        yield f"{given.who} ended the wait{at(given.place)}, but from outside the event loop"
    elif (
        party.doing is Doing.CONDITION
        and not party.library_call
        and (given := past.was_early(party))
    ):
        yield f"{given.who} notified{at(given.place)}, before the wait began"
    elif party.doing is Doing.EVENT and not is_cleared:
        given = past.uses(party.object).given
        yield (
            f"{given.who} set {party.object}{at(given.place)}, before this wait"
            if given
            else f"{party.object} was never set"
        )
    elif party.doing is Doing.ITEM and not keepers(party, past):
        if given := past.uses(party.object).given:
            yield f"{given.who} put the last item{at(given.place)}"
    elif party.doing is Doing.BARRIER:
        there = [p for p in party.process.parties.values() if p.object == party.object]
        yield f"only {plural(len(there), 'party')} arrived at {party.object}"


def _kept(party: Party, acts: Iterable[Act], past: Past) -> Iterator[Line]:
    groups: dict[tuple[str, str, Raised | None], list[str]] = {}
    for act in acts:
        end = past.ended.get(act.who)
        ended = f", and {describe_end(end)}" if end else ""
        raised = find_error(end) if end else None
        groups.setdefault((act.place, ended, raised), []).append(act.who)
    for (place, ended, raised), who in groups.items():
        yield Line(_describe_keepers(party, who, place, ended), raised)


def _describe_keepers(party: Party, who: Sequence[str], place: str, ended: str) -> str:
    if party.doing in CONSUMED:
        return f"{few(who)} last took an item from that queue{at(place)}{ended}"
    if party.doing is Doing.CONDITION:
        return f"{few(who)} got past that wait{at(place)} without notifying afterwards{ended}"
    what = "a permit" if party.doing is Doing.SEMAPHORE else "an item"
    if ended:
        return f"{few(who)} took {what}{at(place)}{ended} without returning it"
    return f"{few(who)} {verb(who, 'hold')} {what}{at(place, ', taken at {}')}"


def find_error(end: Act) -> Raised | None:
    return Raised.at(end.error, end.place) if end.error else None


def describe_end(end: Act) -> str:
    return f"ended with {end.error}{at(end.place)}" if end.error else "ended"
