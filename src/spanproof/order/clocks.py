"""Which spans were timed by one clock, as far as they and their resources tell.

Too many domains only weaken what can be said; one too few would make it false. So equal
names are one clock, and different names two, unless their resources share another attribute
of the host, or a span says that its parent is of its own process.
A bare service name is one clock only by assumption. Source: docs/clocks.md.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.errors import UsageError
from spanproof.order import recorded
from spanproof.order.devices import (
    SERVING,
    find_signs,
    of_services,
    on_devices,
    rank_visitor,
    visitors,
)
from spanproof.order.hosts import Host, list_hosts, pair_hosts
from spanproof.table.disjoint_sets import DisjointSets
from spanproof.table.identity import Identity
from spanproof.table.part import Survey
from spanproof.table.resources import same_resource
from spanproof.vocabulary.attributes import CLOCK_DOMAIN, LOCAL_ADDRESS, PROCESS_PID, SERVICE_NAME
from spanproof.vocabulary.otlp import FLAG_HAS_IS_REMOTE, FLAG_IS_REMOTE, SpanKind

_NAMELESS: Final = "no service name"
_NEVER: Final = np.iinfo(np.int64).max


class Clocks(NamedTuple):
    """The clock domains of a table.

    of       int32[n]       domain of each span
    names    all different
    assumed  bool[domains]  named by a service alone, or a device: it may be several clocks
    device   bool[domains]  a visitor's browser or phone; these stand last
    aliases  the other names of domains that were joined, each with its domain
    """

    of: Int32
    names: list[str]
    assumed: Mask
    device: Mask
    aliases: tuple[tuple[str, int], ...] = ()

    def number_names(self) -> dict[str, int]:
        """The domain of every name that a user may give."""
        return {name: number for number, name in enumerate(self.names)} | dict(self.aliases)


def clocks_of(identity: Identity, same_clock: Sequence[Sequence[str]] = ()) -> Clocks:
    """Which clock timed each span.

    A domain is named by the first of `CLOCK_DOMAIN` that the resource has and that is not
    empty, else the first that the span has (Zipkin knows no resources), else by its service,
    with the address and the process id where they are recorded: by the bare value where no
    other domain has it, else with more. A device has a domain for each session, or trace.
    Domains of a parent and a child of one process (the child's flags say so) are one, named
    as the first of them; so are those of one host (hosts.py), and those that a group
    of `same_clock` names, named as it stands there.
    Raises UsageError for a name that no domain has. O(resources + spans).

    Every part of an input has all domains of the whole that are no devices, with the same numbers.
    It accepts any name in `same_clock` that a device of another part could have.
    """
    if identity.table.part is None:
        domain, ranks = _named(identity)
        clocks = _with_devices(identity, _in_order(domain, ranks, ranks))
        clocks = _keep(clocks, np.bincount(clocks.of, minlength=len(clocks.names)) > 0)
        child = _find_local_children(identity, clocks.of)
        ends = np.stack([clocks.of[identity.parent[child]], clocks.of[child]], axis=1)
        hosts = _number_hosts(clocks, ranks, list_hosts(identity))
        clocks = _merged(
            clocks, np.concatenate([np.unique(ends, axis=0) if child.size else ends, hosts])
        )
    else:
        clocks = _of_part(identity, [name for group in same_clock for name in group])
    if not same_clock:
        return clocks
    numbers = clocks.number_names()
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


_Ranks = dict[_Name, tuple[int, int]]
"""The order of domains: those of resources first, then by the position of their first span."""


def _named(identity: Identity) -> tuple[Int32, _Ranks]:
    """(int32[n]: the place of each span's domain among them, the domains)."""
    table, positions = identity.table, identity.table.positions
    columns = [(key, table.attribute("resources", key)) for key in CLOCK_DOMAIN]
    services, addresses, processes = (
        table.attribute("resources", key) for key in (SERVICE_NAME, LOCAL_ADDRESS, PROCESS_PID)
    )
    numbers: dict[_Name, int] = {}
    ranks: _Ranks = {}

    def number(name: _Name, rank: tuple[int, int]) -> int:
        ranks[name] = min(rank, ranks.get(name, rank))
        return numbers.setdefault(name, len(numbers))

    alike = same_resource(table)  # exporters repeat a resource with every batch
    firsts, resource = np.unique(alike, return_index=True)[1].tolist(), alike[identity.resource]
    codes, guessed = np.zeros(len(firsts), np.int32), np.zeros(len(firsts), np.bool_)
    for at, first in _find_firsts(resource, positions, len(firsts)):
        row = firsts[at]
        told = ((key, _told(values[row])) for key, values in columns if _told(values[row]))
        key, value = next(told, ("", ""))
        name = _Name(key, value)
        if not key:
            guessed[at] = True
            of_service = (_told(column[row]) for column in (services, addresses, processes))
            name = _Name(SERVICE_NAME, *of_service)
        codes[at] = number(name, (0, first))
    domain, rows = codes[resource], np.flatnonzero(guessed[resource])
    for nth, key in enumerate(reversed(CLOCK_DOMAIN) if rows.size else (), 1):  # the best one stays
        own, values = recorded.codes(table, key)
        mine = rows[np.array([*map(bool, values), False], np.bool_)[own[rows]]]
        codes = np.zeros(len(values), np.int32)
        for at, first in _find_firsts(own[mine], positions[mine], len(values)):
            codes[at] = number(_Name(key, values[at]), (nth, first))
        domain[mine] = codes[own[mine]]
    return domain, ranks


def _find_firsts(group: Integers, positions: Int64, n: int) -> list[tuple[int, int]]:
    """Each group that has spans, with the position of its first."""
    first = np.full(n, _NEVER)
    np.minimum.at(first, group, positions)
    return [(at, position) for at, position in enumerate(first.tolist()) if position < _NEVER]


def _in_order(domain: Int32, own: Iterable[_Name], ranks: _Ranks) -> Clocks:
    """The domains of `ranks`, for spans whose `domain` is a place in `own`."""
    names = sorted(ranks, key=ranks.__getitem__)
    numbers = {name: number for number, name in enumerate(names)}
    of = np.array([numbers[name] for name in own], np.int32)[domain]
    bare = np.array([name.key == SERVICE_NAME and not name.address for name in names], np.bool_)
    return Clocks(of, _names_of(names), bare, np.zeros_like(bare))


def _with_devices(identity: Identity, clocks: Clocks) -> Clocks:
    rows = np.flatnonzero(on_devices(identity)).astype(np.int32)
    if not rows.size:
        return clocks
    number, names = _name_devices(identity, rows)
    clocks.of[rows] = number + len(clocks.names)
    return _add_devices(clocks, names)


def _name_devices(identity: Identity, rows: Int32) -> tuple[Integers, list[str]]:
    """(int[rows]: the device that timed each, the names of their clocks)."""
    who, visitor = visitors(identity, rows)
    key = (identity.service[rows].astype(np.int64) << 32) | who
    _keys, first, number = np.unique(key, return_index=True, return_inverse=True)
    services = identity.table.attribute("resources", SERVICE_NAME)
    return number, [
        f"{_prefix(services[resource])}{visitor[whose]}"
        for resource, whose in zip(
            identity.resource[rows[first]].tolist(), who[first].tolist(), strict=True
        )
    ]


def _prefix(service: object) -> str:
    return f"{_told(service) or _NAMELESS} in "


def _add_devices(clocks: Clocks, names: list[str]) -> Clocks:
    new = np.ones(len(names), np.bool_)
    return Clocks(
        clocks.of,
        clocks.names + names,
        np.append(clocks.assumed, new),
        np.append(clocks.device, new),
    )


def _keep(clocks: Clocks, there: Mask) -> Clocks:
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


def _find_local_children(identity: Identity, domain: Integers) -> Int64:
    """Spans in another domain than their parent, though both are of one process."""
    flags = identity.table.numbers("spans", "flags")
    local = (flags & (FLAG_HAS_IS_REMOTE | FLAG_IS_REMOTE)) == FLAG_HAS_IS_REMOTE
    child = np.flatnonzero(local & (identity.parent >= 0) & ~identity.doubtful)
    return child[domain[identity.parent[child]] != domain[child]]


def _number_hosts(clocks: Clocks, ranks: _Ranks, hosts: Iterable[Host]) -> Int64:
    """int64[m, 2]: the domains that are one host."""
    names, numbers = sorted(ranks, key=ranks.__getitem__), clocks.number_names()
    own = {
        name[:2]: numbers.get(text, -1) for name, text in zip(names, _names_of(names), strict=True)
    }
    pairs = np.array([[own[a], own[b]] for a, b in pair_hosts(hosts)], np.int64).reshape(-1, 2)
    return pairs[(pairs >= 0).all(axis=1)]


def _merged(clocks: Clocks, pairs: Integers, *, first_named: bool = False) -> Clocks:
    """Domains joined by pairs are one: the lowest number of them names it (of devices, the best
    name), or with `first_named` the first of a pair."""
    if not pairs.size:
        return clocks
    names = clocks.names
    sets, title = DisjointSets[int](), list(names)
    for a, b in pairs.tolist():
        low, high = sorted((sets.find(a), sets.find(b)))
        if low != high:
            named = title[sets.find(a)]
            sets.join(low, high)
            if first_named:
                title[low] = named
            elif clocks.device[low]:
                title[low] = min(title[low], title[high], key=rank_visitor)
    roots = [sets.find(number) for number in range(len(names))]
    kept = sorted(set(roots))
    renumber = {old: new for new, old in enumerate(kept)}
    codes = np.array([renumber[old] for old in roots], np.int32)
    named_ones = np.bincount(codes, ~clocks.assumed, len(kept))
    titles = [title[old] for old in kept]
    numbered = ((name, int(codes[old])) for name, old in clocks.number_names().items())
    aliases = tuple((name, new) for name, new in numbered if name != titles[new])
    return Clocks(codes[clocks.of], titles, named_ones == 0, clocks.device[kept], aliases)


# -- parts of an input


class _Timer(NamedTuple):
    """What timed a span, as far as its part can tell.

    It is `device` if there is no `name`, or if `service` answers calls in no part.
    """

    name: _Name | None
    device: str = ""
    service: object = None

    def is_device(self, serving: frozenset[object]) -> bool:
        return bool(self.device) and (self.name is None or self.service not in serving)


class _Seen(NamedTuple):
    """`timers` has only the prefixes of devices' names. `joined` are of one process."""

    ranks: _Ranks
    timers: frozenset[_Timer]
    joined: frozenset[tuple[_Timer, _Timer]]
    hosts: frozenset[Host]

    def plus(self, other: _Seen) -> _Seen:
        ranks = {name: min(r, self.ranks.get(name, r)) for name, r in other.ranks.items()}
        sets = self.timers | other.timers, self.joined | other.joined, self.hosts | other.hosts
        return _Seen(self.ranks | ranks, *sets)


def _survey(identity: Identity) -> _Seen:
    domain, ranks = _named(identity)
    browser, hinted = find_signs(identity)
    rows = np.flatnonzero(browser | (hinted & ~of_services(identity, SERVING.take(identity))))
    device = np.zeros(domain.size, np.int64)
    number, devices = _name_devices(identity, rows.astype(np.int32))
    device[rows] = number + 1
    names, services = list(ranks), identity.table.attribute("resources", SERVICE_NAME)
    named = np.where(browser, 0, domain.astype(np.int64) + 1)

    def describe(row: int, *, in_full: bool = True) -> _Timer:
        name = None if browser[row] else names[domain[row]]
        if not device[row]:
            return _Timer(name)
        service = services[identity.resource[row]]
        return _Timer(name, devices[device[row] - 1] if in_full else _prefix(service), service)

    kind = named << 32 | np.where(device > 0, identity.service + 2, 0)
    timers = (describe(row, in_full=False) for row in np.unique(kind, return_index=True)[1])
    timer = named << 32 | device
    child = _find_local_children(identity, timer)
    ends = np.stack([timer[identity.parent[child]], timer[child]], axis=1)
    child = child[np.unique(ends, axis=0, return_index=True)[1]]
    joined = ((describe(identity.parent[row]), describe(row)) for row in child)
    return _Seen(ranks, frozenset(timers), frozenset(joined), list_hosts(identity))


CLOCK_NAMES: Final = Survey("names of clocks", _survey, _Seen.plus)


def _of_part(identity: Identity, wanted: list[str]) -> Clocks:
    """With the devices that the whole joins to other clocks, and those that `wanted` may name."""
    seen, serving = CLOCK_NAMES.of(identity), SERVING.of(identity)
    clocks = _with_devices(identity, _in_order(*_named(identity), seen.ranks))
    used = {timer.name for timer in seen.timers if not timer.is_device(serving)}
    names = sorted(seen.ranks, key=seen.ranks.__getitem__)
    there = clocks.device.copy()
    there[: len(names)] = [name in used for name in names]
    clocks = _keep(clocks, there)
    prefixes = tuple(timer.device for timer in seen.timers if timer.is_device(serving))
    absent = {timer.device for pair in seen.joined for timer in pair if timer.is_device(serving)}
    absent.update(name for name in wanted if name.startswith(prefixes))
    clocks = _add_devices(clocks, sorted(absent.difference(clocks.names)))
    numbers: dict[object, int] = {name: number for number, name in enumerate(clocks.names)}
    numbers |= {name: number for number, name in enumerate(n for n in names if n in used)}
    pairs = [
        [numbers[timer.device if timer.is_device(serving) else timer.name] for timer in pair]
        for pair in seen.joined
    ]
    hosts = _number_hosts(clocks, seen.ranks, seen.hosts)
    return _merged(clocks, np.concatenate([np.array(pairs, np.int64).reshape(-1, 2), hosts]))
