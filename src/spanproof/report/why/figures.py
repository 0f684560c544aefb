"""Names and figures as the page writes them. Every name that leaves here is safe to show."""

from __future__ import annotations

from spanproof.diagnosis.why.model import Figures
from spanproof.drawing.waterfall.figure import service_name, span_name
from spanproof.findings.durations import plural, roughly
from spanproof.table.label_words import shorten


def operation_name(operation: str) -> str:
    """An operation; a long one loses its middle."""
    return span_name(shorten(operation))


def place_name(service: str, operation: str) -> str:
    """ "service · operation"."""
    return f"{service_name(service)} · {operation_name(operation)}"


def percent(share: float) -> str:
    """ "94 %", "2.5 %". Only none reads as 0 %, and only all as 100 %."""
    if 0 < share < 0.001:
        return "< 0.1 %"
    if 0.995 <= share < 1:
        return "> 99 %"
    return f"{round(100 * share, 1 if share < 0.1 else 0):g} %"


def quantile(ns: int | None) -> str:
    """A duration, or a dash where there were no calls."""
    return "–" if ns is None else roughly(ns)


def signed(ns: int) -> str:
    """A change of a duration: "+12 ms", "−3 µs"."""
    return ("+" if ns > 0 else "−" if ns < 0 else "") + roughly(abs(ns))


def error_rate(figures: Figures) -> float:
    """The share of calls that failed."""
    return figures.errors / figures.calls if figures.calls else 0


def describe(figures: Figures) -> str:
    """ "120 calls, 3 failed, p50 4 ms, p99 9 ms"."""
    if not figures.calls:
        return "no calls"
    return (
        f"{plural(figures.calls, 'call')}, {figures.errors:,} failed, "
        f"p50 {quantile(figures.p50_ns)}, p99 {quantile(figures.p99_ns)}"
    )
