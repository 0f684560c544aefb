"""Services, operations and dependencies, as the span index has them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from typing import Final, NamedTuple, TypeVar

import numpy as np

from spanproof.arrays import Int32
from spanproof.page.signals import UNKNOWN_SERVICE
from spanproof.serve.api.budget import Deadline, Found
from spanproof.serve.query.columns import SpanColumns
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.query.periods import Part, PeriodSpans
from spanproof.serve.query.relations import find_copies
from spanproof.vocabulary.otlp import SpanKind

NAME_CHARACTERS_MAX: Final = 1000
SERVICES_MAX: Final = 10_000
OPERATIONS_OF_A_SERVICE_MAX: Final = 2000
PAIRS_MAX: Final = 100_000

_MINUTE_NS: Final = 60 * 10**9
_FULL: Final = "some names were too many or too long to be listed"
_BEHIND: Final = "not all stored spans have been read yet; ask again"
_UNLISTED: Final = -1  # in place of a service's number

T = TypeVar("T")


class Operation(NamedTuple):
    name: str
    kind: str


class Dependency(NamedTuple):
    parent: str
    child: str
    calls: int


class Listing:
    """Thread-safe. Of too many names, those of the newest files are listed."""

    def __init__(self, index: SpanIndex) -> None:
        self._index = index

    def list_services(self, deadline: Deadline) -> Found[str]:
        return self._index.retry(partial(self._list, _read_services, len, SERVICES_MAX, deadline))

    def list_operations(self, service: str, deadline: Deadline) -> Found[Operation]:
        read, n_max = partial(_read_operations, service), OPERATIONS_OF_A_SERVICE_MAX
        return self._index.retry(lambda: self._list(read, _measure_name, n_max, deadline))

    def list_dependencies(self, since: int, until: int, deadline: Deadline) -> Found[Dependency]:
        """The calls in the whole minutes that this time touches. O(the spans of their files)."""
        since, until = since - since % _MINUTE_NS, until + -until % _MINUTE_NS
        return self._index.retry(partial(self._count_calls, since, until, deadline))

    def _list(
        self,
        read: Callable[[SpanColumns], Iterable[T]],
        measure: Callable[[T], int],
        n_max: int,
        deadline: Deadline,
    ) -> Found[T]:
        names: set[T] = set()
        gap = ""
        for nth, file in enumerate(self._index.read_newest_first()):
            if nth and deadline.has_passed():  # the index is still being built
                gap = gap or _BEHIND
                break
            for name in read(file):
                if name in names:
                    continue
                if len(names) < n_max and measure(name) <= NAME_CHARACTERS_MAX:
                    names.add(name)
                else:
                    gap = _FULL
        return Found(sorted(names), gap)  # type: ignore[type-var] # texts, or tuples of them

    def _count_calls(self, since: int, until: int, deadline: Deadline) -> Found[Dependency]:
        files, gap = list[SpanColumns](), ""
        for file in self._index.read_newest_first():
            if files and deadline.has_passed():
                gap = _BEHIND
                break
            files.append(file)
        numbers = {file.source.number for file in files}
        near = {
            file.source.number
            for times in ((since, until), (0, 1))  # a span without a start counts at its arrival
            for file in self._index.read_newest_first(*times, numbers=numbers)
        }
        services: dict[str, int] = {}
        calls: Counter[tuple[int, int]] = Counter()
        spans = PeriodSpans(files[::-1], near)
        for part in spans.read_parts(partial(_number_services, services), _read_start):
            for pair, n in _count_pairs(part, since, until):
                if _UNLISTED in pair or (len(calls) >= PAIRS_MAX and pair not in calls):
                    gap = gap or _FULL
                else:
                    calls[pair] += n
        names = list(services)
        return Found(sorted(Dependency(names[a], names[b], n) for (a, b), n in calls.items()), gap)


def _read_services(file: SpanColumns) -> list[str]:
    return [name or UNKNOWN_SERVICE for name in file.read_texts("service")]


def _read_operations(service: str, file: SpanColumns) -> Iterator[Operation]:
    is_own = np.array([name == service for name in _read_services(file)], np.bool_)
    if is_own.any():
        names, own = file.read_texts("name"), file.operations[is_own[file.operations["service"]]]
        for name, kind in dict.fromkeys(own[["name", "kind"]].tolist()):
            yield Operation(names[name], SpanKind(kind).name.lower())


def _measure_name(operation: Operation) -> int:
    return len(operation.name)


def _number_services(numbers: dict[str, int], file: SpanColumns) -> Int32:
    def number(name: str) -> int:
        if len(numbers) >= SERVICES_MAX or len(name) > NAME_CHARACTERS_MAX:
            return numbers.get(name, _UNLISTED)
        return numbers.setdefault(name, len(numbers))

    return np.array([*map(number, _read_services(file))], np.int32)[file.operations["service"]]


def _read_start(file: SpanColumns) -> np.ndarray:
    start = file.read_start()
    if (rows := np.flatnonzero(start == 0)).size:
        start = start.copy()
        start[rows] = file.find_records(rows)["arrival"]
    return start


def _count_pairs(part: Part, since: int, until: int) -> Iterator[tuple[tuple[int, int], int]]:
    """A part's operations are the numbers of its services."""
    service = part.operation
    rows = np.flatnonzero((part.parent >= 0) & (service.take(part.parent, mode="clip") != service))
    start = part.start[rows].view(np.uint64)
    rows = rows[(start >= since) & (start < until) & part.is_whole[part.trace[rows]]]
    rows = rows[~find_copies(part.trace[rows], part.span_id[rows])]
    width = np.int64(SERVICES_MAX + 1)
    keys = (service[part.parent[rows]] + 1) * width + service[rows] + 1
    for key, n in zip(*np.unique(keys, return_counts=True), strict=True):
        yield (int(key // width) - 1, int(key % width) - 1), int(n)
