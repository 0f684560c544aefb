"""Runs of processes → traces: a service for each component, a span for its part in each step.

A communication is a rendezvous, so it has links both ways: each receiver links to the sender,
and the sender to what each receiver did last. Times are made up: a step takes a millisecond.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from hashlib import blake2b
from typing import Any, Final, NamedTuple

from spanproof.table import Table
from spanproof.table.building import attributes, batch
from spanproof.table.facts import ORIGIN_NS
from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.lts.runs import Party, Run
from spanproof.vocabulary import processes as names
from spanproof.vocabulary.attributes import PROC, SEQ, SERVICE_NAME
from spanproof.vocabulary.otlp import SpanKind, StatusCode

_STEP_NS: Final = 1_000_000
_WHOLE: Final = "spanproof"  # the service of the run itself


class _Span(NamedTuple):
    service: str
    columns: dict[str, Any]
    said: dict[str, Any]
    links: Sequence[bytes] = ()


def table_of(runs: Sequence[Run]) -> Table:
    """A trace for each run; the same runs give the same bytes."""
    spans = [span for i, run in enumerate(runs) for span in _spans(run, i)]
    services = {name: i for i, name in enumerate(dict.fromkeys(span.service for span in spans))}
    spans.sort(key=lambda span: services[span.service])
    links = [(row, target) for row, span in enumerate(spans) for target in span.links]
    n, owners = len(services), [services[span.service] for span in spans]
    return Table.empty().replacing(
        resources=batch("resources", n, present=True),
        resource_attributes=attributes(
            "resource_attributes", [{SERVICE_NAME: s} for s in services]
        ),
        scopes=batch("scopes", n, present=True, name=names.SCOPE, resource=list(range(n))),
        spans=batch(
            "spans",
            len(spans),
            scope=owners,
            kind=int(SpanKind.INTERNAL),
            **{key: [span.columns[key] for span in spans] for key in spans[0].columns},
        ),
        span_attributes=attributes("span_attributes", [span.said for span in spans]),
        links=batch(
            "links",
            len(links),
            parent_id=[row for row, _ in links],
            trace_id=[spans[row].columns["trace_id"] for row, _ in links],
            span_id=[target for _, target in links],
        ),
    )


def _spans(run: Run, index: int) -> Iterator[_Span]:
    trace_id = blake2b(ascii((index, run)).encode(), digest_size=16).digest()
    root, n_spans = trace_id[:4] + (1).to_bytes(4), 1

    def columns(name: str, start: float, end: float, fault: str = "") -> dict[str, Any]:
        return {
            "trace_id": trace_id,
            "span_id": trace_id[:4] + n_spans.to_bytes(4),
            "parent_span_id": root if n_spans > 1 else None,
            "name": name,
            "start_time_unix_nano": ORIGIN_NS + round(start * _STEP_NS),
            "end_time_unix_nano": ORIGIN_NS + round(end * _STEP_NS),
            "has_status": bool(fault),
            "status_code": int(StatusCode.ERROR if fault else StatusCode.UNSET),
            "status_message": fault,
        }

    n = len(run.steps)
    yield _Span(_WHOLE, columns(run.title, 0, max(n, 1), run.fault), {names.STEPS: n})
    last: dict[str, bytes] = {}
    done: Counter[str] = Counter()
    for i, step in enumerate(run.steps):
        parties = step.parties or (Party(_WHOLE, step.label),)
        for place, (process, event) in enumerate(parties):
            n_spans += 1
            done[process] += 1
            said = {names.STEP: i + 1, PROC: f"{process} {trace_id[:4].hex()}", SEQ: done[process]}
            if step.hidden:
                said[names.HIDDEN] = step.hidden
            if step.label != TAU and not place:
                said[names.EVENT] = step.label
            others = parties[:1] if place else parties[1:]
            links = [last[other.process] for other in others if other.process in last]
            mine = columns(event, i + (0.3 if place else 0.1), i + 0.9)
            last[process] = mine["span_id"]
            yield _Span(process, mine, said, links)
