"""What tracing a tracer costs, level by level, on this machine.

Decides what is measured: a span with three attributes and an event, from its start to its end. The
levels take turns, and only this thread's own time counts, whatever else the machine does.
"""

from __future__ import annotations

import gc
from collections.abc import Callable
from statistics import quantiles
from time import thread_time_ns
from typing import Any, Final, NamedTuple

from opentelemetry.trace import Tracer

from spanproof.runtime.meta.tracing import meta_trace
from spanproof.runtime.recorder import Recorder

SPANS: Final = 200  # of the program, in one measurement
_DEEP: Final = (
    3  # each level beyond it is measured on half as many: it writes twice as much for one
)
_ATTRIBUTES: Final[dict[str, Any]] = {"http.method": "GET", "http.status": 200, "cached": True}


class Cost(NamedTuple):
    """Of a span of the program: spans written for it at this level, and nanoseconds in all."""

    level: int
    spans: int
    median_ns: float
    quartiles_ns: tuple[float, float]


def costs(
    depth: int, repeats: int = 15, progress: Callable[[str], None] | None = None
) -> list[Cost]:
    """The cost of a span without meta-tracing, and with each depth up to this one.

    A median of `repeats` measurements with their quartiles, less what an empty loop takes.
    Raises UsageError for a depth that `meta_trace` refuses. O(repeats · 2^depth).
    """
    meta_trace(*(Recorder(environment={}).get_tracer("") for _ in range(2)), depth=max(depth, 1))
    times: list[list[float]] = [[] for _ in range(depth + 1)]
    written = [0] * (depth + 1)
    for turn in range(repeats + 1):
        if progress:
            progress(f"measuring, {turn} of {repeats}")
        for level in range(depth + 1):
            inner, outer = Recorder(environment={}), Recorder(spans_max=10**7, environment={})
            tracer: Tracer = inner.get_tracer("")
            if level:
                tracer = meta_trace(tracer, outer.get_tracer(""), depth=level, spans_max=10**7)
            n = _spans(level)
            taken = _taken(tracer, n)
            if turn:  # the first one warms up
                times[level].append(taken / n)
            else:
                written[level] = len(outer.table()) // n
    found = []
    for level, measured in enumerate(times):
        low, median, high = quantiles(measured, n=4)
        spans = written[level] - (written[level - 1] if level else 0)
        found.append(Cost(level, spans if level else 1, median, (low, high)))
    return found


def _spans(level: int) -> int:
    return max(SPANS >> max(level - _DEEP, 0), 2)


def _taken(tracer: Tracer, n: int) -> int:
    collects = gc.isenabled()
    gc.disable()
    begun = thread_time_ns()
    for _ in range(n):
        pass
    empty = thread_time_ns() - begun
    begun = thread_time_ns()
    for _ in range(n):
        span = tracer.start_span("request", attributes=_ATTRIBUTES)
        span.add_event("sent")
        span.end()
    taken = thread_time_ns() - begun
    if collects:
        gc.enable()
    return taken - empty
