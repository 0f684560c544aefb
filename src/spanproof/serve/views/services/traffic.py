"""Counted groups of spans → the figures of services, pairs and operations.

The definitions are those of `topics/speed/critical/traffic.py` and `operations.py`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterable, Mapping, Sequence
from typing import Generic, TypeVar

import numpy as np

from spanproof.kernels import span_groups as k
from spanproof.serve.views.services.durations import Histograms
from spanproof.serve.views.services.groups import Group
from spanproof.serve.views.services.labels import Labeller
from spanproof.serve.views.services.links import Link
from spanproof.serve.views.services.operations import Operation
from spanproof.topics.speed.critical.traffic import FLOWS_MAX, Flow, Flows

K = TypeVar("K", bound=Hashable)
Name = tuple[str, str | None]
"""A service and a label."""
_Ends = tuple[str, ...]


class Tally(Generic[K]):
    """Calls and errors by a key, and the groups that give their durations."""

    def __init__(self) -> None:
        self.calls: Counter[K] = Counter()
        self.errors: Counter[K] = Counter()
        self._groups: list[tuple[int, K]] = []

    def add(self, key: K, group: int, n: int, *, failed: bool) -> None:
        self.calls[key] += n
        self.errors[key] += n * failed
        self._groups.append((group, key))

    def find_quantiles(self, histograms: Histograms, keys: Sequence[K]) -> list[tuple[int, ...]]:
        """For each key; empty if it has no duration."""
        numbers = {key: number for number, key in enumerate(keys)}
        pairs = sorted((group, numbers[key]) for group, key in self._groups if key in numbers)
        group, number = np.array(pairs, np.int64).reshape(-1, 2).T
        quantiles = histograms.take(group).find_quantiles(number)
        return [quantiles.get(number, ()) for number in range(len(keys))]


class Traffic:
    """`labeller` has learnt from its examples."""

    def __init__(
        self, operations: Sequence[Operation], groups: Sequence[Group], labeller: Labeller
    ) -> None:
        self._operations, self._groups, self._labeller = operations, groups, labeller
        self.names = [self._name(one.operation, one.callee, one.parent) for one in groups]
        """By group."""

    def count_operations(self) -> Tally[Name]:
        """A client that is the only call of a client with its label is the same call."""
        tally = Tally[Name]()
        for number, (group, name) in enumerate(zip(self._groups, self.names, strict=True)):
            failed = self._operations[group.operation].failed
            if group.flags & k.IS_ONLY_CALL and self._name(group.parent, -1) == name:
                is_new = failed and not self._operations[group.parent].failed
                tally.errors[name] += group.n_spans * is_new
            else:
                tally.add(name, number, group.n_spans, failed=failed)
        return tally

    def count_flows(self, histograms: Histograms, links: Mapping[Link, int]) -> Flows:
        services = {name[0] for name in self.names}
        tally, asynchronous = Tally[_Ends](), Counter[_Ends]()
        n_unplaced = self._add_spans(tally, asynchronous, services)
        n_unplaced += self._add_links(tally, asynchronous, links)
        cells = [
            (len(self._groups) + at, one.bucket, n) for at, (one, n) in enumerate(links.items())
        ]
        histograms = Histograms._make(
            np.append(own, more)
            for own, more in zip(
                histograms, np.array(cells, np.int64).reshape(-1, 3).T, strict=True
            )
        )
        calls, errors = tally.calls, tally.errors
        ranked = sorted(
            {*calls, *((service,) for service in services)},
            key=lambda ends: (-errors[ends], -calls[ends], ends),
        )
        singles, pairs = ([ends for ends in ranked if len(ends) == n] for n in (1, 2))
        chosen = singles[:FLOWS_MAX] + pairs[:FLOWS_MAX]
        all_quantiles = tally.find_quantiles(histograms, chosen)
        flows = tuple(
            Flow(
                ends, calls[ends], errors[ends], quantiles, 0 < calls[ends] == asynchronous[ends],
                ends[-1] not in services,
            )
            for ends, quantiles in zip(chosen, all_quantiles, strict=True)
        )  # fmt: skip
        n = min(len(singles), FLOWS_MAX)
        return Flows(flows[:n], flows[n:], len(singles), len(pairs), n_unplaced)

    def _add_spans(
        self, tally: Tally[_Ends], asynchronous: Counter[_Ends], services: set[str]
    ) -> int:
        """Returns the number of clients whose callee is unknown."""
        operations, n_unplaced = self._operations, 0
        callees = _find_partners(
            (self._name_caller(group), operations[group.operation].service)
            for group in self._groups
            if group.flags & k.IS_ANSWER
        )
        for number, group in enumerate(self._groups):
            own, ends = operations[group.operation], list[_Ends]()
            if group.flags & k.IS_REQUEST:
                ends.append((own.service,))
            if group.flags & k.IS_ANSWER:
                caller = operations[group.parent]
                if caller.kind == k.PRODUCER or own.kind == k.CONSUMER:
                    asynchronous[caller.service, own.service] += group.n_spans
                if not (group.flags & k.IS_ONLY_ANSWER and _waits_for(caller, own)):
                    ends.append((caller.service, own.service))
            if group.callee >= 0 and _waits_for(own, operations[group.callee]):
                ends.append((own.service, operations[group.callee].service))
            if group.flags & k.IS_UNANSWERED:
                callee = callees.get(self.names[number])
                if callee is None and not (callee := own.peer):
                    n_unplaced += group.n_spans
                else:
                    ends += [(own.service, callee), *([] if callee in services else [(callee,)])]
            for each in ends:
                tally.add(each, number, group.n_spans, failed=own.failed)
        return n_unplaced

    def _add_links(
        self, tally: Tally[_Ends], asynchronous: Counter[_Ends], links: Mapping[Link, int]
    ) -> int:
        """Their groups are numbered after those of spans. Returns the links of unknown origin."""
        operations, n_unplaced = self._operations, 0
        present = (operations[group.operation] for group in self._groups)
        consuming = {one.service for one in present if one.kind == k.CONSUMER}
        senders = _find_partners(
            (self.names[link.group], operations[link.target].service)
            for link in links
            if link.target >= 0
        )
        for number, (link, n) in enumerate(links.items(), len(self._groups)):
            own = operations[self._groups[link.group].operation]
            if own.kind == k.CLIENT and own.service in consuming:
                continue
            is_known = link.target >= 0
            sender = (
                operations[link.target].service if is_known else senders.get(self.names[link.group])
            )
            if sender is None:
                n_unplaced += n
            elif sender != own.service:
                tally.add((sender, own.service), number, n, failed=own.failed)
                asynchronous[sender, own.service] += n
        return n_unplaced

    def _name(self, operation: int, callee: int, parent: int = -1) -> Name:
        return self._operations[operation].service, self._labeller.label(operation, callee, parent)

    def _name_caller(self, answers: Group) -> Name:
        is_only = answers.flags & k.IS_ONLY_ANSWER
        return self._name(answers.parent, answers.operation if is_only else -1)


def _waits_for(caller: Operation, only_answer: Operation) -> bool:
    """Then the caller gives the duration and the status of the call."""
    return caller.kind == k.CLIENT and only_answer.kind != k.CONSUMER


def _find_partners(pairs: Iterable[tuple[Name, str]]) -> dict[Name, str | None]:
    """For each operation, the only service at its other end; None if there are several."""
    partners: dict[Name, str | None] = {}
    for name, service in pairs:
        if partners.setdefault(name, service) != service or name[1] is None:
            partners[name] = None
    return partners
