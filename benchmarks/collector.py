"""Collector configurations with many exporters, against listing their fates in plain Python.

    python benchmarks/run.py collector

One receiver feeds n pipelines, each with a limiter, a batch processor and an exporter of its own.
A unit has some 7ⁿ fates, so the baseline (the tests' twin) runs only on the smallest size.
"""

from __future__ import annotations

import json
import runpy
from functools import partial
from pathlib import Path

from measuring import Ratio, cpu, row

from spanproof.topics.processes.collector.analysis import analyse
from spanproof.topics.processes.collector.comparison import compare
from spanproof.topics.processes.collector.model import Model
from spanproof.topics.processes.collector.nodes import Place, documents
from spanproof.topics.processes.collector.reading import configuration

SIZES = (6, 12, 48)


def wide(n: int, first: dict | None = None) -> dict:
    """Every third queue blocks; `first` holds the settings of the first exporter.

    Do not copy this load: a blocking queue behind `batch` holds up a real Collector's shutdown.
    """
    exporters = {
        f"otlp/{i}": {"sending_queue": {"block_on_overflow": i % 3 == 2}} for i in range(n)
    }
    processors = ["memory_limiter", "batch"]
    pipelines = {
        f"traces/{i}": {"receivers": ["otlp"], "processors": processors, "exporters": [name]}
        for i, name in enumerate(exporters)
    }
    return {
        "receivers": {"otlp": None},
        "processors": dict.fromkeys(processors),
        "exporters": exporters | {"otlp/0": first},
        "service": {"pipelines": pipelines},
    }


def model(config: dict) -> Model:
    return Model(configuration(documents(json.dumps(config), Place("wide", 1))[0]))


def answered(n: int) -> None:
    assert len(analyse(model(wide(n))).stalls) == n // 3


def compared(n: int) -> None:
    endless = {"retry_on_failure": {"max_elapsed_time": 0}}
    assert compare(model(wide(n)), model(wide(n, endless))).only["left"][0].total


def collector(_n_spans: int, repeats: int) -> None:
    twin = runpy.run_path(str(Path(__file__).parents[1] / "tests/oracles/collector.py"))
    baseline = partial(cpu, partial(twin["fates"], wide(SIZES[0])))
    works = [("all findings with their runs", answered, n) for n in SIZES]
    for name, work, n in [*works, ("difference of two fate sets", compared, 12)]:
        r = Ratio(partial(cpu, partial(work, n)), baseline, repeats)
        row(
            f"Collector, {n} pipelines and exporters: {name}",
            f"{r.piece * 1e3:.0f} ms; listing the fates of {SIZES[0]}: {r.baseline * 1e3:.0f} ms",
            f"{r.of(lambda a, b: b / a)} × plain Python on {SIZES[0]}",
            "",
        )


PARTS = {"collector": collector}
