"""`/metrics`, in Prometheus' text format.

https://prometheus.io/docs/instrumenting/exposition_formats/
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final, get_args

from spanproof.page.documents.findings import State
from spanproof.serve.status import ITEM_NOUNS, Status

if TYPE_CHECKING:
    from spanproof.serve.faults.findings import StoredFinding

CONTENT_TYPE: Final = "text/plain; version=0.0.4; charset=utf-8"
_ESCAPES: Final = str.maketrans({"\\": r"\\", '"': r"\"", "\n": r"\n"})


def render_metrics(status: Status, findings: Iterable[StoredFinding] | None) -> str:
    """`findings` is None if they cannot be read."""
    return "".join(f"{line}\n" for line in _list_lines(status, findings))


def _list_lines(status: Status, findings: Iterable[StoredFinding] | None) -> Iterator[str]:
    received, stored, checking = status.received, status.stored, status.checking
    for signal, item in ITEM_NOUNS.items():
        items, noun = f"{item}s".replace(" ", "_"), f"{item}s".capitalize()
        accepted, rejected = received.accepted.get(signal, 0), received.rejected.get(signal, 0)
        yield from _format(f"{items}_received_total", f"{noun} stored, with retries.", accepted)
        yield from _format(f"{items}_rejected_total", f"{noun} that were invalid.", rejected)
    repaired = {(kind,): n for kind, n in received.repaired_values.items()}
    yield from _format("values_repaired_total", "Values changed or left out.", repaired, "kind")
    refused = {(reason,): n for reason, n in received.refused_requests.items()}
    yield from _format("requests_refused_total", "Requests refused whole.", refused, "reason")
    parts = ("store", "disk", "findings", *(("checks",) if checking else ()))
    failed = {(part,): int(part in status.failures) for part in parts}
    yield from _format("part_failed", "1 if this part of the server does not work.", failed, "part")
    yield from _format("store_bytes", "Size of the stored telemetry.", stored.bytes)
    if "disk" not in status.failures:
        yield from _format("store_free_bytes", "Free space on the store's disk.", stored.free_bytes)
    yield from _format("store_damage", "Damaged places and missing segments.", len(stored.damage))
    yield from _format("store_writable", "1 if telemetry can be stored.", int(not stored.problem))
    yield from _format("spans_evicted_total", "Spans deleted by retention.", stored.evicted_spans)
    yield from _format("spans_deleted_total", "Spans deleted by a user.", stored.deleted_spans)
    if checking is None:
        return
    yield from _format("checks_running", "1 if the checks are running.", int(checking.running))
    yield from _format("check_restarts_total", "Restarts of the checks.", checking.restarts)
    yield from _format("check_lag_seconds", "How far the checks are behind.", checking.lag_seconds)
    yield from _format("spans_checked_total", "Spans that were checked.", checking.spans_checked)
    yield from _format("spans_waiting", "Spans not yet checked.", checking.spans_waiting)
    unchecked = Counter[tuple[str]]()
    for gap in checking.unchecked:
        unchecked[gap.check,] += gap.spans
    yield from _format("spans_unchecked", "Spans on which a check gave up.", unchecked, "check")
    if findings is not None:
        yield from _list_findings(findings)


def _list_findings(findings: Iterable[StoredFinding]) -> Iterator[str]:
    counts = Counter[tuple[str, str, str]]()
    states = Counter[tuple[str]]({(state,): 0 for state in get_args(State)})
    for finding in findings:
        if not finding.explained:
            states[finding.state,] += 1
            for service in finding.services or [""]:
                counts[finding.code, finding.severity, service] += finding.count
    meaning = "Occurrences of findings; late spans can withdraw them."
    yield from _format("findings", meaning, counts, "code", "severity", "service")
    yield from _format("faults", "Findings by their state, each counted once.", states, "state")


def _format(
    name: str, meaning: str, values: float | Mapping[Any, int], *labels: str
) -> Iterator[str]:
    """One metric: a number, or a number for each tuple of the labels' values."""
    name = f"spanproof_{name}"
    yield f"# HELP {name} {meaning}"
    yield f"# TYPE {name} {'counter' if name.endswith('_total') else 'gauge'}"
    if not isinstance(values, Mapping):
        yield f"{name} {values}"
        return
    for key, value in sorted(values.items()):
        pairs = zip(labels, key, strict=True)
        text = ",".join(f'{label}="{part.translate(_ESCAPES)}"' for label, part in pairs)
        yield f"{name}{{{text}}} {value}"
