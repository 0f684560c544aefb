"""What is known of clocks, as plain values, as text and as JSON.

Decides words, columns and spelling. Refuses to know tables. The same report gives the same
bytes.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

from rich.cells import cell_len, set_cell_size

from spanproof.drawing.json_text import written
from spanproof.drawing.tables import table
from spanproof.findings import Verdict
from spanproof.findings.durations import duration, moment, plural
from spanproof.findings.printable import label, printable
from spanproof.order.skew import Domain, Interval, Model
from spanproof.topics.clocks.axis import axis_of, signed

SCHEMA: Final = "spanproof.skew/1"
WIDTH_PIPED: Final = 100
CLOCKS_MAX: Final = 50  # of a table of text
_NAME_MAX: Final = 34
_SENTENCE_MAX: Final = 1000
_BAR_MIN: Final = 20


class Said(NamedTuple):
    """A finding of the judge `skew`."""

    code: str
    message: str
    details: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class SkewReport:
    """Whether clocks can have timed some spans, each effect after its cause, and which.

    verdict      violated: no steady clocks agree with the definite edges; unknown: times are
                 lacking; holds: some do, and `findings` name the assumptions that were dropped
    reference    the clock whose offset is 0; `domains` are the clocks, by first appearance
    origin_ns    what it shows at the instant that drifting clocks' offsets are of
    feasible_definite, feasible_all  whether the model fits the definite edges, and all edges
    raw_violations  effects timed before their causes as recorded, by kind of edge;
    told_apart   and by what becomes of them: "resolution", "explained", "contradiction",
                 "impossible"
    cycles       constraints that contradict each other, as plain data
    step         one step of one clock that would explain it, likewise
    left_out     what took no part, by reason
    """

    spans: int
    verdict: Verdict
    reference: str
    origin_ns: int
    model: Model
    resolution: bool
    feasible_definite: bool | None
    feasible_all: bool | None
    domains: tuple[Domain, ...]
    constraints: Mapping[str, int]
    raw_violations: Mapping[str, int]
    told_apart: Mapping[str, int]
    findings: tuple[Said, ...]
    findings_left_out: int
    cycles: tuple[Mapping[str, Any], ...]
    step: Mapping[str, Any] | None
    left_out: Mapping[str, int] = field(default_factory=dict)
    lacking: str = ""

    @property
    def exit_status(self) -> int:
        return self.verdict.exit_status


# -- JSON


def json(report: SkewReport) -> str:
    """The report as JSON text."""
    return written(content(report))


def content(report: SkewReport) -> dict[str, Any]:
    """What the JSON says, as plain data; null: not bounded, or nothing fits at all; for the
    origin: offsets do not change."""
    return {
        "schema": SCHEMA,
        "reference": report.reference,
        "origin_ns": report.origin_ns if report.model is Model.DRIFT else None,
        "model": report.model.value,
        "resolution": "auto" if report.resolution else "off",
        "verdict": report.verdict.value,
        "reason": report.lacking,
        "feasible": {"definite": report.feasible_definite, "all": report.feasible_all},
        "domains": [_domain(domain) for domain in report.domains],
        "spans": report.spans,
        "constraints": report.constraints,
        "raw_violations": report.raw_violations,
        "explained": report.told_apart["explained"],
        "told_apart": report.told_apart,
        "cycles": report.cycles,
        "step": report.step,
        "left_out": report.left_out,
    }


def _domain(domain: Domain) -> dict[str, Any]:
    return {
        "name": domain.name,
        "offset_ns": domain.offset_ns,
        "definite_offset_ns": domain.definite_offset_ns,
        "drift_ppm": domain.drift_ppm,
        "resolution_ns": domain.resolution_ns,
        "corrected_ns": domain.corrected_ns,
        "spans": domain.n_spans,
    }


# -- text


def text(report: SkewReport, *, width: int = WIDTH_PIPED, every: bool = False) -> str:
    """A verdict, a row a clock with its interval drawn, and what cannot be, in sentences."""
    lines = [*_head(report), ""]
    if report.domains:
        lines += [*_table(report, max(width, 60), every=every), ""]
    for said in report.findings:
        lines.append(f"{printable(said.code)}: {printable(said.message, _SENTENCE_MAX)}")
        lines += [f"  {printable(detail, _SENTENCE_MAX)}" for detail in said.details]
    if report.findings_left_out:
        lines.append(f"… {report.findings_left_out:,} more: spanproof check --all lists them")
    lines += [*_left_out(report)]
    while lines and not lines[-1]:
        lines.pop()
    return "\n".join(lines) + "\n"


def _head(report: SkewReport) -> Iterator[str]:
    yield f"{report.verdict.word}: {reason(report)}"
    yield (
        f"  {plural(report.spans, 'span')}, {plural(len(report.domains), 'clock')}, "
        f"{plural(sum(report.constraints.values()), 'constraint')}"
    )
    if n := sum(report.told_apart.values()):
        kinds = {how: many for how, many in report.told_apart.items() if many}
        parts = [f"{f'{many:,} ' * (len(kinds) > 1)}{_APART[how]}" for how, many in kinds.items()]
        yield f"  {plural(n, 'ordering conflict')}, {', '.join(parts)}"
    if at := as_of(report):
        yield f"  {at}"


def as_of(report: SkewReport) -> str:
    """The instant that the offsets are of, where clocks drift; else empty."""
    if report.model is not Model.DRIFT or len(report.domains) < 2:
        return ""
    return f"offsets when {printable(report.reference)} shows {moment(report.origin_ns)}"


_APART: Final = {
    "resolution": "within the clocks' resolution",
    "explained": "explained by clock offsets",
    "contradiction": "against an assumption",
    "impossible": "impossible",
}


def reason(report: SkewReport) -> str:
    """What follows the verdict."""
    clocks = "clock offsets and drifts" if report.model is Model.DRIFT else "constant clock offsets"
    match report.verdict:
        case Verdict.VIOLATED:
            return "no clock offset or drift explains the order of these spans"
        case Verdict.UNKNOWN:
            return report.lacking
        case Verdict.HOLDS if not any(report.constraints.values()):
            return "no parents or links order these spans"
        case Verdict.HOLDS if report.told_apart["contradiction"] or not report.feasible_all:
            return "no timestamp is impossible, but some conflict with an assumption"
        case Verdict.HOLDS if len(report.domains) < 2:
            rounded = " as far as its resolution shows" if report.told_apart["resolution"] else ""
            return f"one clock timed all spans, in the right order{rounded}"
    return f"{clocks} fit all timestamps"


def _table(report: SkewReport, width: int, *, every: bool) -> Iterator[str]:
    domains = ordered(report)
    shown = domains if every else domains[:CLOCKS_MAX]
    drifting = report.model is Model.DRIFT
    head = ["spans", "resolution", *(["drift, ppm"] if drifting else []), "offset"]
    rows = [
        [
            f"{domain.n_spans:,}",
            duration(domain.resolution_ns),
            *([_drift(domain)] if drifting else []),
            "reference" if domain.name == report.reference else offset(domain.offset_ns),
        ]
        for domain in shown
    ]
    names = [set_cell_size(n, _NAME_MAX - 1) + "…" if cell_len(n) > _NAME_MAX else n
             for n in (printable(domain.name) for domain in shown)]  # fmt: skip
    cells = [["clock", *head], *([name, *row] for name, row in zip(names, rows, strict=True))]
    taken = sum(max(map(cell_len, column)) + 2 for column in zip(*cells, strict=True))
    axis, room = axis_of([domain.offset_ns for domain in shown]), max(width - taken, _BAR_MIN)
    bars = [axis.head(room), *(axis.bar(domain.offset_ns, room) for domain in shown)]
    yield from table([[*row, bar] for row, bar in zip(cells, bars, strict=True)], "<>", "")
    if len(domains) > len(shown):
        yield f"… {plural(len(domains) - len(shown), 'more clock')}: --all lists them"


def ordered(report: SkewReport) -> list[Domain]:
    """The reference, then clocks that stand off it for certain, the farthest first, then the
    rest: the most spans first."""

    def key(domain: Domain) -> tuple[bool, int, int, str]:
        low, high = domain.offset_ns or (None, None)
        off = max(low or 0, -(high or 0), 0)
        return domain.name != report.reference, -off, -domain.n_spans, domain.name

    return sorted(report.domains, key=key)


def offset(interval: Interval | None) -> str:
    """ "−1.5 ms … +352 µs"; "any" where nothing bounds it."""
    if interval is None:
        return "none fits"
    low, high = interval
    if low is None and high is None:
        return "any"
    if low is None or high is None:
        return f"≤ {signed(high)}" if high is not None else f"≥ {signed(low or 0)}"
    first, last = signed(low), signed(high)
    return first if first == last else f"{first} … {last}"


def _drift(domain: Domain) -> str:
    if domain.drift_ppm is None:
        return "any"
    low, high = domain.drift_ppm
    told = f"{low:+.1f} … {high:+.1f}" if (low, high) != (0, 0) else "0"
    return told.replace("-", "−")


def _left_out(report: SkewReport) -> Iterator[str]:
    if any(report.left_out.values()):
        parts = [f"{label(why)} {n:,}" for why, n in report.left_out.items() if n]
        yield f"skipped: {', '.join(parts)}"
