"""Which spans were timed by one clock, as far as they and their resources tell.

Too many domains only weaken what can be said; one too few would make it false. So equal
names are one clock, and different names two, unless a span says that its parent is of its
own process. A bare service name is one clock only by assumption. Source: docs/clocks.md.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.errors import UsageError
from spanproof.order import recorded
from spanproof.order.devices import on_devices, visitors
from spanproof.table.identity import Identity
from spanproof.table.resources import same_resource
from spanproof.vocabulary.attributes import CLOCK_DOMAIN, LOCAL_ADDRESS, PROCESS_PID, SERVICE_NAME
from spanproof.vocabulary.otlp import FLAG_HAS_IS_REMOTE, FLAG_IS_REMOTE, SpanKind

_NAMELESS: Final = "no service name"


class Clocks(NamedTuple):
    """The clock domains of a table.

    of       int32[n]       domain of each span
    names    all different
    assumed  bool[domains]  named by a service alone, or a device: it may be several clocks
    device   bool[domains]  a visitor's browser or phone; these stand last
    """

    of: Int32
    names: list[str]
    assumed: Mask
    device: Mask


def clocks_of(identity: Identity, same_clock: Sequence[Sequence[str]] = ()) -> Clocks:
    """Which clock timed each span.

    A domain is named by the first of `CLOCK_DOMAIN` that the resource has and that is not
    empty, else the first that the span has (Zipkin knows no resources), else by its service,
    with the address and the process id where they are recorded: by the bare value where no
    other domain has it, else with more. A device has a domain for each session, or trace.
    Domains of a parent and a child of one process (the child's flags say so) are one, named
    as the first of them; so are those that a group of `same_clock` names, named as it stands
    there. Raises UsageError for a name that no domain has. O(resources + spans).
    """
    clocks = _used(_with_devices(identity, _named(identity)))
    clocks = _merged(clocks, _of_one_process(identity, clocks.of))
    if not same_clock:
        return clocks
    numbers = {name: number for number, name in enumerate(clocks.names)}
    pairs = []
    for group in same_clock:
        members = [domain_number(numbers, name) for name in group]
        pairs += [(members[0], other) for other in members[1:]]
        clocks.assumed[members] = False
    return _merged(clocks, np.array(pairs, np.int64).reshape(-1, 2), first_named=True)


def of_one_process(identity: Identity, child: Integers) -> Mask:
    """bool[m]: whether these spans' parents are of their own process, given one service.

    As their flags say; else unless their kinds say that a call or a message lay between.
    Any program may have the SDKs' default service name. Under that name, another resource means
    another process, and so may an INTERNAL span below a call.
    """
    flags = identity.table.numbers("spans", "flags")[child]
    kind = identity.table.numbers("spans", "kind")
    parent, program = identity.parent[child], identity.unnamed_program
    own, above = kind[child], kind[parent]
    sent = (above == SpanKind.CLIENT) | (above == SpanKind.PRODUCER)
    arrived = (own == SpanKind.SERVER) | (own == SpanKind.CONSUMER)
    unclear = (own == SpanKind.UNSPECIFIED) | ((own == SpanKind.INTERNAL) & (program[child] >= 0))
    guess = ~arrived & ~(sent & unclear) & (program[child] == program[parent])
    return np.where(flags & FLAG_HAS_IS_REMOTE, (flags & FLAG_IS_REMOTE) == 0, guess)


def domain_number(numbers: dict[str, int], name: str) -> int:
    """The number of the domain of that name. Raises UsageError, with names that are close."""
    if name in numbers:
        return numbers[name]
    import difflib

    close = difflib.get_close_matches(name, numbers, n=3) or list(numbers)[:5]
    raise UsageError(
        f"no clock is called {name!r}",
        f"did you mean {', '.join(map(repr, close))}?" if close else "there are no clocks",
    )


class _Name(NamedTuple):
    """What tells a domain from others; the last three where it is named by its service."""

    key: str
    value: str
    address: str = ""
    process: str = ""


def _named(identity: Identity) -> Clocks:
    table = identity.table
    columns = [(key, table.attribute("resources", key)) for key in CLOCK_DOMAIN]
    services, addresses, processes = (
        table.attribute("resources", key) for key in (SERVICE_NAME, LOCAL_ADDRESS, PROCESS_PID)
    )
    numbers: dict[_Name, int] = {}
    alike = same_resource(table)  # exporters repeat a resource with every batch
    _known, firsts = np.unique(alike, return_index=True)
    codes = np.zeros(firsts.size, np.int32)
    guessed = np.zeros(codes.size, np.bool_)
    for at, row in enumerate(firsts.tolist()):
        told = ((key, _told(values[row])) for key, values in columns if _told(values[row]))
        key, value = next(told, ("", ""))
        name = _Name(key, value)
        if not key:
            guessed[at] = True
            of_service = (_told(column[row]) for column in (services, addresses, processes))
            name = _Name(SERVICE_NAME, *of_service)
        codes[at] = numbers.setdefault(name, len(numbers))
    domain = codes[alike][identity.resource]
    rows = np.flatnonzero(guessed[alike][identity.resource])
    for key in reversed(CLOCK_DOMAIN) if rows.size else ():  # the most telling one stays
        own, values = recorded.codes(table, key)
        told_by = np.array([bool(value) for value in values] + [False], np.bool_)[own]
        mine = rows[told_by[rows]]
        if mine.size:
            known = [numbers.setdefault(_Name(key, value), len(numbers)) for value in values]
            domain[mine] = np.array(known, np.int32)[own[mine]]
    bare = np.array([name.key == SERVICE_NAME and not name.address for name in numbers], np.bool_)
    return Clocks(domain, _names_of(list(numbers)), bare, np.zeros_like(bare))


def _with_devices(identity: Identity, clocks: Clocks) -> Clocks:
    rows = np.flatnonzero(on_devices(identity)).astype(np.int32)
    if not rows.size:
        return clocks
    who, visitor = visitors(identity, rows)
    key = (identity.service[rows].astype(np.int64) << 32) | who
    _keys, first, number = np.unique(key, return_index=True, return_inverse=True)
    services = identity.table.attribute("resources", SERVICE_NAME)
    names = [
        f"{_told(services[resource]) or _NAMELESS} in {visitor[whose]}"
        for resource, whose in zip(
            identity.resource[rows[first]].tolist(), who[first].tolist(), strict=True
        )
    ]
    clocks.of[rows] = number + len(clocks.names)
    new = np.ones(len(names), np.bool_)
    return Clocks(
        clocks.of,
        clocks.names + names,
        np.append(clocks.assumed, new),
        np.append(clocks.device, new),
    )


def _used(clocks: Clocks) -> Clocks:
    """Without the domains that no span has, in the order in which they were met."""
    there = np.bincount(clocks.of, minlength=len(clocks.names)) > 0
    number = np.cumsum(there, dtype=np.int32) - 1
    names = [name for name, used in zip(clocks.names, there.tolist(), strict=True) if used]
    return Clocks(number[clocks.of], names, clocks.assumed[there], clocks.device[there])


def _told(value: object) -> str:
    return "" if value is None else str(value)


def _names_of(domains: list[_Name]) -> list[str]:
    """The shortest name of each that is its own."""
    spelt = []
    for name in domains:
        bare = (name.value or _NAMELESS) + (f" at {name.address}" if name.address else "")
        longer = f"{bare}, process {name.process}" if name.process else bare
        spelt.append((bare, longer, f"{name.key}={longer}"))
    count: dict[str, int] = {}
    for names in spelt:
        for told in set(names):
            count[told] = count.get(told, 0) + 1
    taken: dict[str, int] = {}
    found = []
    for names in spelt:
        told = next((told for told in names if count[told] == 1), names[-1])
        taken[told] = taken.get(told, 0) + 1
        found.append(told if taken[told] == 1 else f"{told} ({taken[told]})")
    return found


def _of_one_process(identity: Identity, domain: Int32) -> Int64:
    """int64[k, 2]: domains of a child and its parent where both are of one process."""
    flags = identity.table.numbers("spans", "flags")
    local = (flags & (FLAG_HAS_IS_REMOTE | FLAG_IS_REMOTE)) == FLAG_HAS_IS_REMOTE
    child = np.flatnonzero(local & (identity.parent >= 0) & ~identity.doubtful)
    pairs = np.stack([domain[identity.parent[child]], domain[child]], axis=1)
    pairs = pairs[pairs[:, 0] != pairs[:, 1]].astype(np.int64)
    return np.unique(pairs, axis=0) if pairs.size else pairs


def _merged(clocks: Clocks, pairs: Int64, *, first_named: bool = False) -> Clocks:
    """Domains joined by pairs are one: the lowest number of them names it, or (with
    `first_named`) the first of a pair. Union by number, path halving."""
    if not pairs.size:
        return clocks
    names = clocks.names
    root = list(range(len(names)))

    def find(number: int) -> int:
        while root[number] != number:
            root[number] = root[root[number]]
            number = root[number]
        return number

    title = list(names)
    for a, b in pairs.tolist():
        low, high = sorted((find(a), find(b)))
        if low != high:
            named = title[find(a)]
            root[high] = low
            title[low] = named if first_named else title[low]
    roots = [find(number) for number in range(len(names))]
    kept = sorted(set(roots))
    renumber = {old: new for new, old in enumerate(kept)}
    codes = np.array([renumber[old] for old in roots], np.int32)
    named_ones = np.bincount(codes, ~clocks.assumed, len(kept))
    return Clocks(
        codes[clocks.of], [title[old] for old in kept], named_ones == 0, clocks.device[kept]
    )
