"""Collector configurations with many exporters, against listing their fates in plain Python.

    python benchmarks/run.py collector collector_log

One receiver feeds n pipelines, each with a limiter, a batch processor and an exporter of its own.
A unit has some 7ⁿ fates, so the baseline (the tests' twin) runs only on the smallest size.

The second part reads a real Collector's log, against the other kinds of log that `check` reads.
"""

from __future__ import annotations

import gzip
import json
import runpy
import subprocess
import sys
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from measuring import SHARED, Ratio, cpu, missing, row

from spanproof.topics.processes.collector.analysis import analyse
from spanproof.topics.processes.collector.comparison import compare
from spanproof.topics.processes.collector.model import Model
from spanproof.topics.processes.collector.nodes import Place, documents
from spanproof.topics.processes.collector.reading import configuration

SIZES = (6, 12, 48)
# A child's ru_maxrss begins at its parent's size, so it reports its own peak (proc_pid_status(5)).
_MEASURED_CHECK = """
import sys, time
from spanproof.cli import main
assert main(sys.argv[1:]) != 2
print(time.process_time(), open("/proc/self/status").read().split("VmHWM:")[1].split()[0])
"""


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


def repeat(source: Path, target: Path, n_bytes: int) -> Path:
    data = source.read_bytes()
    data = gzip.decompress(data) if source.suffix == ".gz" else data
    with target.open("wb") as file:
        for _ in range(n_bytes // len(data)):
            file.write(data)
    return target


def measure_check(path: Path) -> tuple[float, float]:
    """Megabytes per second of processor time, and megabytes of memory, of the whole command."""
    command = [sys.executable, "-c", _MEASURED_CHECK, "check", "-q", str(path)]
    seconds, kilobytes = subprocess.check_output(command, text=True).splitlines()[-1].split()
    return path.stat().st_size / 1e6 / float(seconds), int(kilobytes) / 1e3


def collector_log(_n_spans: int, _repeats: int) -> None:
    """The other logs are read whole, so they are measured at a smaller size."""
    field = SHARED / "field"
    outage = field / "collector-real/06/collector.log.gz"
    others = (field / "reports-2/added-member.log", field / "collector-real/outputs/d.log")
    if any(map(missing, (outage, *others))):
        return
    with TemporaryDirectory() as folder:
        log = Path(folder, "repeated.log")
        baseline = max(measure_check(repeat(one, log, 20 * 10**6))[0] for one in others)
        speed, memory = measure_check(repeat(outage, log, 10**9))
    row(
        "a Collector's log of an outage, repeated to 1 GB, against other logs of 20 MB",
        f"{speed:.0f} MB/s, {memory:.0f} MB; {baseline:.1f} MB/s",
        f"{speed / baseline:.1f} × the speed of our other logs",
        "≥ 1 ×",
    )


PARTS = {"collector": collector, "collector_log": collector_log}
