"""Names and figures as the page writes them. Every name that leaves here is safe to show."""

from __future__ import annotations

from spanproof.calls.label_words import shorten
from spanproof.drawing.names import service_name, span_name
from spanproof.findings.durations import plural, roughly


def operation_name(operation: str) -> str:
    """An operation; a long one loses its middle."""
    return span_name(shorten(operation))


def place_name(service: str, operation: str) -> str:
    """ "service · operation"."""
    return f"{service_name(service)} · {operation_name(operation)}"


def percent(share: float) -> str:
    """ "94.1 %", "2.53 %". Only none reads as 0 %, and only all as 100 %."""
    if 0 < share < 0.001:
        return "< 0.1 %"
    if 0.999 < share < 1:
        return "> 99.9 %"
    return f"{100 * share:.3g} %"


def signed(ns: int) -> str:
    """A change of a duration: "+12 ms", "−3 µs"."""
    return ("+" if ns > 0 else "−" if ns < 0 else "") + roughly(abs(ns))


def write_rate(per_second: float) -> str:
    """ "1,230/s", "0.05/s". One unit keeps the rates of a graph comparable."""
    rounded = float(f"{per_second:.{2 if per_second < 1 else 3}g}")
    return "< 0.001/s" if per_second < 0.001 else f"{rounded:,.12g}/s"


def describe_traffic(calls: int, errors: int, p50_ns: int | None, p99_ns: int | None) -> str:
    """ "120 calls, 3 failed, p50 4 ms, p99 9 ms"."""
    if not calls:
        return "no calls"
    quantiles = (("p50", p50_ns), ("p99", p99_ns))
    times = (f"{name} {roughly(ns)}" for name, ns in quantiles if ns is not None)
    return ", ".join([plural(calls, "call"), f"{errors:,} failed", *times])


def write_failures(share: float) -> str:
    """ "12 % failed", in whole percent unless that would read as none or all."""
    return f"{percent(round(share, 2) if 0.01 <= share <= 0.99 else share)} failed"


def describe_hidden_frames(n: int) -> str:
    return f"Too narrow or too deep to draw: {plural(n, 'frame')}." if n else ""
