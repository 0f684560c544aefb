"""Which spans were timed by one clock, as far as they and their resources tell.

Too many domains only weaken what can be said; one too few would make it false. So equal
names are one clock, and different names two, unless a span says that its parent is of its
own process. Source: docs/explanation/skew.md.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.errors import UsageError
from spanproof.order import recorded
from spanproof.table.identity import Identity
from spanproof.table.resources import same_resource
from spanproof.vocabulary.attributes import CLOCK_DOMAIN, LOCAL_ADDRESS, PROCESS_PID, SERVICE_NAME

_NAMELESS: Final = "no service name"
# Span.flags and Link.flags (opentelemetry-proto, trace.proto): whether the parent is known to
# be remote or not, and whether it is.
_HAS_IS_REMOTE: Final = 0x100
_IS_REMOTE: Final = 0x200

Domains = tuple[Int32, list[str]]
"""(int32[n]: domain of each span, the domains' names)"""


def clock_domains(identity: Identity, same_clock: Sequence[Sequence[str]] = ()) -> Domains:
    """(int32[n]: domain of each span, the domains' names, all different).

    A domain is named by the first of `CLOCK_DOMAIN` that the resource has and that is not
    empty, else the first that the span has (Zipkin knows no resources), else by its service,
    with the address and the process id where they are recorded: by the bare value where no
    other domain has it, else with more. Domains of a parent and a child of one
    process (the child's flags say so) are one, named as the first of them; so are those
    that a group of `same_clock` names, named as it stands there.
    Raises UsageError for a name that no domain has. O(resources + spans).
    """
    domain, names = _named(identity)
    domain, names = _merged(domain, names, _of_one_process(identity, domain))
    numbers = {name: number for number, name in enumerate(names)}
    pairs = []
    for group in same_clock:
        members = [domain_number(numbers, name) for name in group]
        pairs += [(members[0], other) for other in members[1:]]
    return _merged(domain, names, np.array(pairs, np.int64).reshape(-1, 2), first_named=True)


def domain_number(numbers: dict[str, int], name: str) -> int:
    """The number of the domain of that name. Raises UsageError, with names that are close."""
    if name in numbers:
        return numbers[name]
    import difflib

    close = difflib.get_close_matches(name, numbers, n=3) or list(numbers)[:5]
    raise UsageError(
        f"no clock domain is called {name!r}",
        f"did you mean {', '.join(map(repr, close))}?" if close else "there are no domains",
    )


class _Name(NamedTuple):
    """What tells a domain from others; the last three where it is named by its service."""

    key: str
    value: str
    address: str = ""
    process: str = ""


def _named(identity: Identity) -> Domains:
    """(int32[n]: domain of each span, the names)."""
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
    return _used(domain, _names_of(list(numbers)))


def _used(domain: Int32, names: list[str]) -> Domains:
    """Without the domains that no span has, in the order in which they were met."""
    there = np.bincount(domain, minlength=len(names)) > 0
    number = np.cumsum(there, dtype=np.int32) - 1
    return number[domain], [name for name, used in zip(names, there, strict=True) if used]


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
    local = (flags & (_HAS_IS_REMOTE | _IS_REMOTE)) == _HAS_IS_REMOTE
    child = np.flatnonzero(local & (identity.parent >= 0) & ~identity.doubtful)
    pairs = np.stack([domain[identity.parent[child]], domain[child]], axis=1)
    pairs = pairs[pairs[:, 0] != pairs[:, 1]].astype(np.int64)
    return np.unique(pairs, axis=0) if pairs.size else pairs


def _merged(
    domain: Int32,
    names: list[str],
    pairs: Int64,
    *,
    first_named: bool = False,
) -> Domains:
    """Domains joined by pairs are one: the lowest number of them names it, or (with
    `first_named`) the first of a pair. Union by number, path halving."""
    if not pairs.size:
        return domain, names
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
    return codes[domain], [title[old] for old in kept]
