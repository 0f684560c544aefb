"""What normalisation fixed or skipped, as findings: one for each cause, however many spans."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, Final

import numpy as np

from spanproof.arrays import Int32
from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.order.names import Names
from spanproof.recording import Recording
from spanproof.recording.rules import Touched
from spanproof.topics.causality.structure.codes import CODES

_NAMED_MAX: Final = 4
_UNITS: Final = {1: "nanoseconds", 10**3: "microseconds", 10**6: "milliseconds", 10**9: "seconds"}


def repair_findings(recording: Recording, names: Names) -> Iterator[Finding]:
    """O(touched spans · log services)."""
    for rule, tell in _RULES.items():
        if (touched := recording.touched.get(rule)) and touched.rows.size:
            yield tell(_Spans(recording, names), touched)


class _Spans:
    """Makes a finding of many spans: the first of each service stands for it."""

    def __init__(self, recording: Recording, names: Names) -> None:
        self.identity, self._names = recording.identity, names
        self.in_microseconds = all(
            form.startswith(("jaeger", "zipkin")) and "domain" not in form
            for form in recording.formats
        )

    def finding(
        self, code: str, rows: Int32, message: str, evidence: dict[str, Any], *details: str
    ) -> Finding:
        """`message` has `{}` for the services."""
        _services, first, n = np.unique(
            self.identity.service[rows], return_index=True, return_counts=True
        )
        examples = tuple(rows[first[np.argsort(-n, kind="stable")]].tolist())
        services = [self._names.service(row) or "a service without a name" for row in examples]
        shown = (
            services
            if len(services) <= _NAMED_MAX
            else [
                *services[: _NAMED_MAX - 1],
                plural(len(services) - _NAMED_MAX + 1, "other service"),
            ]
        )
        who = " and ".join(filter(None, [", ".join(shown[:-1]), shown[-1]]))
        return Finding.of(
            CODES,
            f"structure.{code}",
            message.format(who),
            examples[:_NAMED_MAX],
            {"spans": int(rows.size), "services": services, **evidence},
            details=details,
            subject=" ".join(sorted(services)),
        )


def _twice(spans: _Spans, touched: Touched) -> Finding:
    n, copies = int(touched.rows.size), touched.count
    often = "twice" if copies == n else "twice or more"
    service = spans.identity.service
    every = n == int(np.isin(service, service[touched.rows]).sum())
    return spans.finding(
        "exported_twice",
        touched.rows,
        f"{plural(n, 'span')} of {{}} {'was' if n == 1 else 'were'} exported {often}",
        {"copies": copies},
        "Every span is affected, which suggests two exporters or pipelines, or files that "
        "overlap. Copies are ignored."
        if every
        else "Only some spans are affected, which suggests a retried export, or files that "
        "overlap. Copies are ignored.",
    )


def _unit(spans: _Spans, touched: Touched) -> Finding:
    field = 1000 if spans.in_microseconds else 1
    units = [
        _UNITS.get(int(factor) * field, "too large a unit") for factor in touched.detail["factors"]
    ]
    return spans.finding(
        "time_unit",
        touched.rows,
        f"{plural(touched.count, 'span')} of {{}} {'has' if touched.count == 1 else 'have'} "
        f"{' or '.join(units)} in fields of {_UNITS[field]}",
        {"units": units},
        "spanproof converts them; other tools will show January 1970.",
    )


def _cut(spans: _Spans, touched: Touched) -> Finding:
    """The first cut spans below whole ones are to blame, else all that are cut."""
    parent, cut = spans.identity.parent[touched.rows], np.zeros(len(spans.identity.table), np.bool_)
    cut[touched.rows] = True
    first = touched.rows[(parent >= 0) & ~cut[np.maximum(parent, 0)]]
    n = touched.detail["traces"]
    return spans.finding(
        "cut_trace_id",
        first if first.size else touched.rows,
        f"trace ids are cut to 64 bits at {{}}, which splits {plural(n, 'trace')}",
        {"spans": touched.count, "traces": n},
        "spanproof joins the halves; other tools will show two traces.",
    )


def _counted(code: str, one: str, many: str) -> Callable[[_Spans, Touched], Finding]:
    def tell(spans: _Spans, touched: Touched) -> Finding:
        n = int(touched.rows.size)
        return spans.finding(
            code, touched.rows, f"{plural(n, 'span')} of {{}} {one if n == 1 else many}", {}
        )

    return tell


_RULES: Final[dict[str, Callable[[_Spans, Touched], Finding]]] = {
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
