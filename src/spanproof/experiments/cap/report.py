"""What is said of the stores and the pipeline, as text and as JSON."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final, NamedTuple

from spanproof.experiments.cap.measures import Measured
from spanproof.experiments.cap.pipeline import Pipeline
from spanproof.experiments.cap.schedule import SIDES, WINDOW_NS, WINDOWS, Schedule
from spanproof.experiments.report import table
from spanproof.findings.durations import duration
from spanproof.topics.stores.report.model import highest

SCHEMA: Final = "spanproof.cap/1"
_YES: Final = {"holds": "yes", "violated": "no", "unknown": "unknown"}


class Result(NamedTuple):
    schedule: Schedule
    stores: list[Measured]
    pipeline: Pipeline | None

    @property
    def broken(self) -> list[str]:
        found = [f"{each.store.label} {each.broken}" for each in self.stores if each.broken]
        return found + ["the pipeline lost spans"] * bool(
            self.pipeline and not self.pipeline.is_whole
        )

    @property
    def headline(self) -> str:
        both = [m for m in self.stores if m.is_available and m.levels["linearizable"] != "violated"]
        if self.broken:
            return f"failed: {self.broken[0]}"
        if both:
            return (
                f"too few requests to expose an anomaly in {both[0].store.label}; increase --rate"
            )
        return "under a partition, no store was both linearizable and available"

    @property
    def setting(self) -> str:
        n, n_cut = self.schedule.n_nodes, len(self.schedule.minority)
        return (
            f"{n} nodes, split {n - n_cut} | {n_cut} for {duration(WINDOW_NS)}; "
            f"{len(self.stores[0].fates):,} requests, the same for each store; "
            f"clients wait {duration(self.schedule.deadline_ns)}"
        )


def share(window: dict[str, Any]) -> str:
    """Only all is 100%, and only none 0%."""
    n, of = window["answered"], window["issued"]
    return f"{min(max(round(100 * n / of), int(n > 0)), 100 - (n < of))}%" if of else ""


def content(result: Result) -> dict[str, Any]:
    """The measurements of each store and of the OTLP pipeline.

    Each item of `stores` has these keys:

    - `store` is its name, and `promise` is `CP`, `AP` or `neither`.
    - `r` and `w` are the numbers of nodes, out of `n`, that a read and a write wait for.
    - `levels` has the verdict of each consistency level on the whole history.
    - `converged` is true if the final reads agree.
    - `windows` has an item for each `window` (`healthy`, `partition`, `healed`) and `side`
      (`majority`, `minority`).

    Each item of `windows` has these keys:

    - `issued` counts requests, and `answered` counts those answered before the deadline. `p50_ms`
      and `p99_ms` are latencies of the answered requests.
    - `stale_reads` counts reads that began after a newer write was acknowledged. `stale_versions`
      is the most writes that a read missed, and `stale_ms` is the longest staleness.
    - `lost_acknowledged` counts acknowledged writes whose key ends with the value of a write that
      had finished before they began.

    `pipeline` has `each_once`, and `windows` with the numbers of spans `made` (created), `kept`
    (buffered), `received` and `distinct`.
    """
    schedule, pipeline = result.schedule, result.pipeline
    stores = [
        {
            "store": each.store.name,
            **{name: getattr(each.store, name) for name in ("r", "w", "n", "promise")},
            "windows": [each.window(window, side) for window in WINDOWS for side in SIDES],
            "levels": each.levels,
            "converged": each.converged,
        }
        for each in result.stores
    ]
    return {
        "schema": SCHEMA,
        "seed": schedule.seed,
        "deadline_ms": schedule.deadline_ns / 1e6,
        "minority": schedule.minority,
        "stores": stores,
        "pipeline": pipeline
        and {
            "exporter": pipeline.exporter,
            "windows": [each._asdict() | {"kept": each.kept} for each in pipeline.counts],
            "spans_read": pipeline.n_read,
            "each_once": pipeline.is_whole,
        },
        "broken": result.broken,
    }


def text(result: Result, *, verbose: bool) -> str:
    return "".join(f"{part}\n" for part in _parts(result, verbose=verbose)).rstrip() + "\n"


def _parts(result: Result, *, verbose: bool) -> Iterator[str]:
    yield f"{result.headline}\n{result.setting}\n"
    head = [
        ("", "available,", "available,", "", "stale", "lost", "", "healthy"),
        ("store", "majority", "minority", "linearizable", "reads", "writes", "converged", "median"),
    ]
    rows = [
        (
            each.store.label,
            *(share(each.window("partition", side)) for side in SIDES),
            "in this run" if each.was_lucky else _YES[each.levels["linearizable"]],
            f"{sum(fate.behind > 0 for fate in each.fates):,}",
            f"{sum(fate.lost for fate in each.fates):,}",
            "yes" if each.converged else "no",
            f"{each.window('healthy')['p50_ms'] or 0:.1f} ms",
        )
        for each in result.stores
    ]
    yield table([*head, *rows])
    if any(each.was_lucky and each.store.name.endswith("write-back") for each in result.stores):
        yield (
            "in this run: without write-back, other message timings can break linearizability\n"
            "  help: to see such a run, use spanproof run mutants no-write-back\n"
        )
    for each in result.stores if verbose else ():
        yield (
            f"{each.store.label}: strongest levels: {' and '.join(highest(each.judged)) or 'none'}"
        )
        windows = [each.window(window, side) for window in WINDOWS for side in SIDES]
        cells = [["" if value is None else str(value) for value in w.values()] for w in windows]
        yield table([list(windows[0]), *cells])
    if pipeline := result.pipeline:
        during, after = pipeline.counts[1:]
        end = "each span arrived once" if pipeline.is_whole else f"{after.kept:,} were lost"
        yield (
            "OTLP pipeline (real processes): the service stayed available, its exporter buffered\n"
            f"{during.kept:,} spans, and {end}; {after.received - after.distinct:,} duplicates "
            "were dropped by span id\n"
        )
        counts = [
            (c.window, *(f"{n:,}" for n in (c.made, c.kept, c.received, c.distinct)))
            for c in pipeline.counts
        ]
        yield table([("by the end of", "created", "buffered", "received", "distinct"), *counts])
