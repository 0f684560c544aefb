"""From where on a pattern is a finding: one table, which `[check.thresholds]` overrides.

5 calls in 50 ms for N+1, and the figures for serial calls, are the defaults of Sentry's detectors
(its documentation, "Performance Issues").
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Final

MS: Final = 10**6
_MAX: Final = 10**9


def _count(default: int, meaning: str, least: int = 2) -> Any:
    return field(default=default, metadata={"meaning": meaning, "range": (least, _MAX)})


def _number(default: float, meaning: str, least: int = 0, most: int = _MAX) -> Any:
    return field(default=float(default), metadata={"meaning": meaning, "range": (least, most)})


def _share(default: float, meaning: str) -> Any:
    return _number(default, meaning, most=1)


@dataclass(frozen=True, slots=True)
class Thresholds:
    """Each is a minimum unless its meaning says "maximum". In TOML, `_` is `-`."""

    lost_requests: int = _count(3, "requests that lose their context", 1)
    lost_share: float = _share(0.8, "share of the new traces that start in those requests")
    lost_chance: float = _share(0.001, "maximum probability that they start there by chance")
    leaked_requests: int = _count(2, "requests whose parent had already ended", 1)
    leaked_after_ms: float = _number(1, "time since that parent ended")
    leaked_chain: int = _count(10, "spans in a chain, each the child of the previous one")
    n_plus_one_calls: int = _count(5, "sequential calls that differ only in their arguments")
    n_plus_one_ms: float = _number(50, "total duration of those calls")
    n_plus_one_share: float = _share(0.2, "share of the request that those calls take")
    n_plus_one_many: int = _count(30, "calls that are reported even if they are fast")
    n_plus_one_pause_ms: float = _number(10, "time between calls that suggests polling")
    retry_nested: int = _count(6, "attempts, if two layers retry")
    retry_tight: int = _count(5, "attempts, if there is no pause between them")
    retry_pause_ms: float = _number(10, "median time between attempts that counts as a pause")
    abandoned_ms: float = _number(100, "time by which the callee outlasts its caller")
    abandoned_share: float = _share(0.1, "that time as a share of the caller's duration")
    gap_ms: float = _number(500, "time that no span covers")
    gap_share: float = _share(0.5, "that time as a share of the request or the call")
    serial_calls: int = _count(3, "consecutive slow reads")
    serial_call_ms: float = _number(500, "duration of each read")
    serial_pause_ms: float = _number(500, "maximum time between two reads")
    serial_saving_ms: float = _number(2000, "time that running the reads concurrently would save")
    queue_spans: int = _count(20, "spans of one operation in a process")
    queue_waiting: int = _count(10, "spans of that operation that wait", 1)
    queue_wait_share: float = _share(0.5, "share of their time spent waiting")
    queue_steady_share: float = _share(0.8, "share of the waiting spans that behave like a queue")
    queue_factor: float = _number(1.5, "maximum ratio between service times", 1)
    queue_servers: int = _count(256, "maximum pool size that is considered", 1)
    pool_tasks: int = _count(6, "children of one span that share a pool")
    pool_rounds: int = _count(3, "tasks for each worker")
    pool_delay_share: float = _share(
        0.1, "maximum gap between tasks, as a share of their median duration"
    )
    id_names: int = _count(5, "span names that differ only in an id")
    stretch_spans: int = _count(100_000, "approximate maximum of spans that are compared at once")


DEFAULT_THRESHOLDS: Final = Thresholds()
