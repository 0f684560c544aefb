"""What a user waits for: whole processes, the first of an installation, and a call of a kernel.

python benchmarks/run.py start first_run kernel_call
"""

from __future__ import annotations

import statistics
import subprocess
import tempfile
import timeit
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import corpus
import numpy as np
from measuring import ENVIRONMENT, PYTHON, Ratio, row, wall

ROOT = Path(__file__).parents[1]
SPANPROOF = str(Path(PYTHON).with_name("spanproof"))
BARE = "import numpy, pyarrow"
# A child's peak begins at its parent's, so a small process stands in between.
PEAK = """
import resource, subprocess, sys
subprocess.run(sys.argv[1:], capture_output=True)
peak = resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss
print(peak if sys.platform == "darwin" else 1024 * peak)
"""


@contextmanager
def _stored(data: bytes) -> Iterator[str]:
    with tempfile.NamedTemporaryFile(suffix=".traces") as file:
        file.write(data)
        file.flush()
        yield file.name


def _peak_mb(command: list[str]) -> float:
    return int(subprocess.check_output([PYTHON, "-c", PEAK, *command], env=ENVIRONMENT)) / 1e6


def start(_n_spans: int, repeats: int) -> None:
    n = max(repeats, 15)
    for name, data in (("protobuf", corpus.protobuf(1000)), ("OTLP/JSON", corpus.otlp_json(1000))):
        with _stored(data) as path:
            command = [SPANPROOF, "check", path]
            r = Ratio(lambda c=command: wall(c), lambda: wall([PYTHON, "-c", BARE]), n)
            row(
                f"`spanproof check`, 1,000 spans of {name}, whole process",
                f"{r.piece:.2f} s, {_peak_mb(command):.0f} MB; baseline {r.baseline:.2f} s",
                f'{r.of(lambda a, b: a / b)} × `python -c "{BARE}"`',
                "≤ 2",
            )
    r = Ratio(lambda: wall([SPANPROOF, "--help"]), lambda: wall([PYTHON, "-c", "pass"]), n)
    row(
        "`spanproof --help`, whole process",
        f"{r.piece * 1000:.0f} ms",
        f"{r.of(lambda a, b: a / b)} × `python -c pass`",
        "≤ 8",
    )


def first_run(_n_spans: int, repeats: int) -> None:
    """A clone's wheel in new environments. Takes minutes, and a package index."""
    with tempfile.TemporaryDirectory() as folder, _stored(corpus.protobuf(1000)) as path:

        def run(*command: object) -> None:
            subprocess.run(list(map(str, command)), cwd=folder, check=True, capture_output=True)

        run("git", "clone", ROOT, "clone")
        run(PYTHON, "-m", "pip", "wheel", "--no-deps", "./clone")
        (wheel,) = Path(folder).glob("*.whl")
        pairs = []
        for _ in range(repeats):
            run(PYTHON, "-m", "venv", "--clear", "venv")
            run("venv/bin/pip", "install", wheel)
            pairs.append([wall([f"{folder}/venv/bin/spanproof", "check", path]) for _ in range(2)])
    ratios = sorted(first / second for first, second in pairs)
    row(
        "the first `spanproof check` in a new environment",
        f"{statistics.median(first for first, _second in pairs):.2f} s",
        f"{statistics.median(ratios):.2f} ({ratios[0]:.2f} to {ratios[-1]:.2f}) × the second",
        "≤ 1.3",
    )


def kernel_call(_n_spans: int, repeats: int) -> None:
    from spanproof.kernels.rules_lives import fit

    arrays = [np.zeros(0, dtype) for dtype in (np.uint8, *[np.int32] * 9)]

    def micros(work) -> float:
        return timeit.timeit(work, number=20_000) * 50

    r = Ratio(
        lambda: micros(lambda: fit(*arrays)),
        lambda: micros(lambda: [array.ctypes.data for array in arrays]),
        repeats,
    )
    row(
        "a call of a kernel with ten arrays",
        f"{r.piece:.2f} µs; baseline {r.baseline:.1f} µs",
        f"{r.of(lambda a, b: b / a)} × asking `ndarray.ctypes` for their addresses",
        "≤ 4 µs",
    )


PARTS = {"start": start, "first_run": first_run, "kernel_call": kernel_call}
