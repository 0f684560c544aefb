"""Who holds up whom in a standstill, and who can never go on.

Two graphs. What a wait *needs* proves: a party can go on if its wait can end and its event loop is
not blocked, and whoever cannot be freed by repeating that is stuck. Whom it is *behind* explains:
also those who keep a pool's items, and a child process. Following that leads to the roots, which
are cycles, and parties that are behind nobody. Source: Knapp 1987 (AND and OR models).
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from spanproof.table.components import find_strong_in_lists
from spanproof.topics.threads.deadlock.standstill.parties import Enabler, Party, Standstill
from spanproof.topics.threads.deadlock.standstill.past import Act, Past
from spanproof.vocabulary.standstill import Doing, EndsBy
from spanproof.walks import reach

POOLS: Final = (Doing.ITEM, Doing.SEMAPHORE, Doing.CONDITION, Doing.CONNECTION)
CONSUMED: Final = (Doing.ROOM, Doing.QUEUE_DONE)

Pasts = Mapping[Standstill, Past]


@dataclass(frozen=True, slots=True, eq=False)
class Root:
    """`members` hold up `victims`, nearest first. `stuck`: none of the members can ever go on."""

    members: tuple[Party, ...]
    victims: tuple[Party, ...]
    cycle: bool
    stuck: bool


def roots_of(pasts: Pasts) -> list[Root]:
    """O(parties + what they wait for), and that again for each root that has victims."""
    parties = [party for process in pasts for party in process.parties.values()]
    ahead = {party: list(ahead_of(party, pasts)) for party in parties}
    behind: dict[Party, list[Party]] = {party: [] for party in parties}
    for party, others in ahead.items():
        for other in others:
            behind[other].append(party)
    free = _find_free(pasts, at_census=False) & _find_free(pasts, at_census=True)
    number = {party: i for i, party in enumerate(parties)}
    groups: dict[int, list[Party]] = {}
    targets = [[number[other] for other in ahead[party]] for party in parties]
    member = find_strong_in_lists(targets).tolist()
    for party, group in zip(parties, member, strict=True):
        groups.setdefault(group, []).append(party)
    return [
        Root(tuple(group), _victims(group, behind), cycle, free.isdisjoint(group))
        for group in groups.values()
        if (cycle := len(group) > 1 or group[0] in ahead[group[0]]) or not ahead[group[0]]
    ]


def keepers(party: Party, past: Past) -> list[Act]:
    """Who has taken from what it waits at, and has not done their part since. A queue to which
    nothing was given back is no pool if a taker has ended, or is back for more at the same line."""
    if party.doing not in (*POOLS, *CONSUMED) or party.doing is Doing.CONNECTION or party.needs:
        return []
    if (party.doing, party.object) not in past.keepers:
        past.keepers[party.doing, party.object] = _keepers(party, past)
    return past.keepers[party.doing, party.object]


def _keepers(party: Party, past: Past) -> list[Act]:
    uses = past.uses(party.object)
    if party.doing in CONSUMED:
        idle = {other.name for other in consumers(party)}
        return [act for act in uses.keepers if act.who not in idle]
    if party.doing is Doing.SEMAPHORE or uses.returned:
        return list(uses.keepers) if uses.returned or uses.filled else []
    if party.doing is Doing.CONDITION:
        return list(uses.keepers) if uses.given is None else []
    stacks = {other.name: other.stack for other in consumers(party)}
    consumed = any(
        act.who in past.ended or f"{act.place} in " in stacks.get(act.who, "")
        for act in uses.keepers
    )
    return list(uses.keepers) if uses.filled and not consumed else []


def consumers(party: Party) -> list[Party]:
    """Those who wait for an item of the queue that it waits at."""
    return party.process.waiting_for_items.get(party.object, [])


def ahead_of(party: Party, pasts: Pasts) -> Iterator[Party]:
    """Those that it is behind."""
    there, past = party.process.parties, pasts[party.process]
    if party.behind in there:  # whatever it waits for, it cannot run
        yield there[party.behind]
        return
    named = dict.fromkeys((*party.on, *(act.who for act in keepers(party, past))))
    yield from (there[name] for name in named if name in there)
    yield from party.blockers


def _victims(group: Sequence[Party], behind: Mapping[Party, list[Party]]) -> tuple[Party, ...]:
    return tuple(reach(group, behind.__getitem__)[len(group) :])


def _find_free(pasts: Pasts, *, at_census: bool) -> set[Enabler]:
    """Find all who may go on: judging each process alone, or all at the time of the census."""
    needs: dict[Enabler, list[set[Enabler]]] = {None: [set(pasts)]}  # one of each set
    for process, past in pasts.items():
        needs[process] = [set(process.parties.values())] if process.sealed else []
        for party in process.parties.values():
            is_known = party.is_confirmed or not at_census
            needs[party] = _list_needs(party, past) if is_known else []
            if at_census and is_known and party.enablers:
                needs[party].append(set(party.enablers))
    needed_by: dict[Enabler, list[tuple[Enabler, int]]] = {}
    for waiter, sets in needs.items():
        for nth, others in enumerate(sets):
            for other in others:
                needed_by.setdefault(other, []).append((waiter, nth))
    left = {waiter: set(range(len(sets))) for waiter, sets in needs.items()}
    free = [waiter for waiter, sets in needs.items() if not sets]
    for one in free:  # grows while it is walked
        for waiter, nth in needed_by.pop(one, ()):
            if left[waiter] == {nth}:
                free.append(waiter)
            left[waiter].discard(nth)
    return set(free)


def _list_needs(party: Party, past: Past) -> list[set[Enabler]]:
    """List what it needs within its own process."""
    there = party.process.parties
    named = [there.get(name) for name in party.on]
    needs: list[set[Enabler]] = [{there[party.behind]}] if party.behind in there else []
    is_signal = party.doing is Doing.LOCK and past.is_signal(party.object)
    if party.ends_by is EndsBy.ANYONE or (is_signal and party.ends_by is not EndsBy.TIME):
        needs.append({party.process})
    elif party.ends_by is EndsBy.ALL:
        needs += [set()] if party.doing is Doing.FORKED_LOCK else [{one} for one in named if one]
    elif party.ends_by is EndsBy.ANY and named and all(named):
        needs.append(set(named))
    return needs
