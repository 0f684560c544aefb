"""What normalisation fixed or skipped, as findings: one for each cause, however many spans."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.findings import Finding
from spanproof.findings.cases import CaseColumns, Cases, merge_cases
from spanproof.findings.durations import plural
from spanproof.findings.lists import few
from spanproof.findings.verdicts import total
from spanproof.recording import Recording
from spanproof.topics.causality.structure.codes import CODES

_NAMED_MAX: Final = 4
_UNITS: Final = {1: "nanoseconds", 10**3: "microseconds", 10**6: "milliseconds", 10**9: "seconds"}
_FIRST_CUT: Final = "first cut"  # spans with a cut id whose parent has the whole one

ByService = dict[object, tuple[int, int]]
"""For each service name: (how many spans, the position of the first)."""


class Repairs(NamedTuple):
    """By rule: the spans that it left, and its count with its details. They add up over parts."""

    spans: dict[str, ByService]
    details: dict[str, dict[str, Any]]
    n_spans: dict[Any, int]  # of each service
    in_microseconds: bool
    cases: dict[str, Cases]

    def plus(self, other: Repairs) -> Repairs:
        spans = {rule: dict(by_service) for rule, by_service in self.spans.items()}
        for rule, by_service in other.spans.items():
            for service, (n, first) in by_service.items():
                n_own, own_first = spans.setdefault(rule, {}).get(service, (0, first))
                spans[rule][service] = (n + n_own, min(first, own_first))
        details, n_spans = (
            total([self.details, other.details]),
            total([self.n_spans, other.n_spans]),
        )
        cases = merge_cases(dict(self.cases), other.cases)
        return Repairs(spans, details, n_spans, self.in_microseconds, cases)

    def count(self, rule: str) -> int:
        return sum(n for n, _first in self.spans[rule].values())


def count_repairs(recording: Recording) -> Repairs:
    """O(touched spans · log services), and O(spans) where any were touched or it is a part."""
    identity = recording.identity
    touched = {rule: each for rule, each in recording.touched.items() if rule in _RULES}
    rows = {rule: each.rows for rule, each in touched.items() if each.rows.size}
    if "cut_trace_id" in rows:
        cut = rows["cut_trace_id"]
        rows[_FIRST_CUT] = cut[(identity.parent[cut] >= 0) & ~np.isin(identity.parent[cut], cut)]
    n_spans = np.bincount(identity.service + 1).tolist() if rows or recording.is_part else []
    return Repairs(
        {
            rule: _count_by_service(recording, chosen)
            for rule, chosen in rows.items()
            if chosen.size
        },
        {rule: {"count": each.count, **each.detail} for rule, each in touched.items()},
        {identity.service_names[k - 1]: n for k, n in enumerate(n_spans) if n},
        all(f.startswith(("jaeger", "zipkin")) and "domain" not in f for f in recording.formats),
        {rule: _list_cases(recording, chosen) for rule, chosen in rows.items() if rule in _RULES},
    )


def _list_cases(recording: Recording, rows: Int32) -> Cases:
    start, positions = recording.spans.numbers("spans", "start_time_unix_nano"), recording.positions
    return Cases.of(CaseColumns(start, positions, positions).take(rows))


def _count_by_service(recording: Recording, rows: Int32) -> ByService:
    identity = recording.identity
    services, first, n = np.unique(identity.service[rows], return_index=True, return_counts=True)
    names = [identity.service_names[number] for number in services.tolist()]
    counts = zip(n.tolist(), recording.positions[rows[first]].tolist(), strict=True)
    return dict(zip(names, counts, strict=True))


def repair_findings(repairs: Repairs) -> Iterator[Finding]:
    for rule, describe in _RULES.items():
        if rule in repairs.spans:
            yield replace(describe(repairs, rule), cases=repairs.cases[rule])


def _finding(
    code: str, spans: ByService, message: str, evidence: dict[str, Any], *details: str
) -> Finding:
    """The first span of each service stands for it. `message` has `{}` for the services."""
    ranked = sorted(spans, key=lambda name: (-spans[name][0], spans[name][1]))
    services = ["" if name is None else str(name) for name in ranked]
    services = [name or "a service without a name" for name in services]
    who = few(services, n_max=_NAMED_MAX, rest="{:,} other services")
    return Finding.of(
        CODES,
        f"structure.{code}",
        message.format(who),
        tuple(spans[name][1] for name in ranked[:_NAMED_MAX]),
        {"spans": sum(n for n, _first in spans.values()), "services": services, **evidence},
        details=details,
        services=tuple(services),
        subject=" ".join(sorted(services)),
    )


def _twice(repairs: Repairs, rule: str) -> Finding:
    n, copies = repairs.count(rule), repairs.details[rule]["count"]
    often = "twice" if copies == n else "twice or more"
    every = n == sum(repairs.n_spans[service] for service in repairs.spans[rule])
    return _finding(
        "exported_twice",
        repairs.spans[rule],
        f"{plural(n, 'span')} of {{}} {'was' if n == 1 else 'were'} exported {often}",
        {"copies": copies},
        "Every span is affected, which suggests two exporters or pipelines, or files that "
        "overlap. Copies are ignored."
        if every
        else "Only some spans are affected, which suggests a retried export, or files that "
        "overlap. Copies are ignored.",
    )


def _unit(repairs: Repairs, rule: str) -> Finding:
    field, n = 1000 if repairs.in_microseconds else 1, repairs.details[rule]["count"]
    factors = sorted(map(int, repairs.details[rule]["factors"]))
    units = [_UNITS.get(factor * field, "too large a unit") for factor in factors]
    return _finding(
        "time_unit",
        repairs.spans[rule],
        f"{plural(n, 'span')} of {{}} {'has' if n == 1 else 'have'} "
        f"{' or '.join(units)} in fields of {_UNITS[field]}",
        {"units": units},
        "spanproof converts them; other tools will show January 1970.",
    )


def _cut(repairs: Repairs, rule: str) -> Finding:
    """The first cut spans below whole ones are to blame, else all that are cut."""
    n = repairs.details[rule]["traces"]
    return _finding(
        "cut_trace_id",
        repairs.spans.get(_FIRST_CUT) or repairs.spans[rule],
        f"trace ids are cut to 64 bits at {{}}, which splits {plural(n, 'trace')}",
        {"spans": repairs.details[rule]["count"], "traces": n},
        "spanproof joins the halves; other tools will show two traces.",
    )


def _counted(code: str, one: str, many: str) -> Callable[[Repairs, str], Finding]:
    def describe(repairs: Repairs, rule: str) -> Finding:
        n = repairs.count(rule)
        message = f"{plural(n, 'span')} of {{}} {one if n == 1 else many}"
        return _finding(code, repairs.spans[rule], message, {})

    return describe


_RULES: Final[dict[str, Callable[[Repairs, str], Finding]]] = {
    "duplicate_exact": _twice,
    "time_unit": _unit,
    "cut_trace_id": _cut,
    "link_to_self": _counted("self_link", "links to itself", "link to themselves"),
    "no_start": _counted("unusable_time", "has no start time", "have no start time"),
    "time_saturated": _counted(
        "unusable_time", "has a time after the year 2262", "have times after the year 2262"
    ),
    "duplicate_attribute_key": _counted(
        "duplicate_attribute", "has an attribute twice", "have an attribute twice"
    ),
}
