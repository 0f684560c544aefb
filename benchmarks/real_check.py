"""`check` on real spans against only parsing them: processor time, memory and elapsed time.

python benchmarks/run.py real
"""

from __future__ import annotations

import statistics
import struct
import subprocess
import tempfile
from pathlib import Path
from typing import NamedTuple

import real_spans
from measuring import ENVIRONMENT, PYTHON, row
from starting import SPANPROOF

N_SPANS = 500_000
PARSE = """
import struct, sys
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData
with open(sys.argv[1], "rb") as file:
    kept = []
    while size := file.read(4):
        kept.append(TracesData.FromString(file.read(struct.unpack(">I", size)[0])))
"""
# A child's peak begins at its parent's, so a small process stands in between.
MEASURE = """
import resource, subprocess, sys, time
begun = time.perf_counter()
assert subprocess.run(sys.argv[1:], stdout=subprocess.DEVNULL).returncode in (0, 1, 3)
elapsed, used = time.perf_counter() - begun, resource.getrusage(resource.RUSAGE_CHILDREN)
peak = used.ru_maxrss * (1 if sys.platform == "darwin" else 1024)
print(used.ru_utime + used.ru_stime, elapsed, peak)
"""


class Usage(NamedTuple):
    cpu_s: float
    wall_s: float
    memory_bytes: float


def measure(*command: str) -> Usage:
    printed = subprocess.check_output([PYTHON, "-c", MEASURE, *command], env=ENVIRONMENT)
    return Usage(*map(float, printed.split()))


def write_spans(path: Path, n_spans: int) -> None:
    write_requests(path, real_spans.list_requests(n_spans))


def write_requests(path: Path, requests: list[bytes]) -> None:
    """As the Collector's file exporter writes them: each request behind its length."""
    with path.open("wb") as file:
        for data in requests:
            file.write(struct.pack(">I", len(data)) + data)


def _summarise(ratios: list[float]) -> str:
    return f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"


def real(_n_spans: int, repeats: int) -> None:
    if real_spans.are_missing():
        return
    with tempfile.TemporaryDirectory() as folder:
        write_spans(path := Path(folder, "spans.otlp"), N_SPANS)
        size = path.stat().st_size
        commands = (SPANPROOF, "check", "-q", str(path)), (PYTHON, "-c", PARSE, str(path))
        pairs = [[measure(*command) for command in commands] for _ in range(repeats + 1)][1:]
    ours, parser = (
        Usage(*map(statistics.median, zip(*side, strict=True))) for side in zip(*pairs, strict=True)
    )
    work = f"`spanproof check`, {N_SPANS:,} real spans ({size / 1e6:.0f} MB of protobuf)"
    row(
        f"{work}, processor time",
        f"{ours.cpu_s:.1f} s; baseline {parser.cpu_s:.1f} s",
        f"{_summarise([a.cpu_s / b.cpu_s for a, b in pairs])} × only parsing them",
        "≤ 1.5",
    )
    row(
        f"{work}, elapsed time",
        f"{ours.wall_s:.1f} s",
        f"{_summarise([a.wall_s / a.cpu_s for a, _b in pairs])} × its processor time",
        "≤ 0.65",
    )
    row(
        f"{work}, peak memory",
        f"{ours.memory_bytes / 1e6:.0f} MB",
        f"{_summarise([a.memory_bytes / size for a, _b in pairs])} × the file",
        "≤ 1.5",
    )


PARTS = {"real": real}
