"""What a newcomer and a contributor wait for.

    python benchmarks/run.py installing ci

Each command runs once, in a fresh clone, with empty caches of kernels and packages. These parts run
only when named, since they take long and need a package index. `ci` also runs the last release.
"""

from __future__ import annotations

import os
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from measuring import row

ROOT = Path(__file__).parents[1]
CACHES = (
    "SPANPROOF_BUILD_CACHE",
    "PIP_CACHE_DIR",
    "UV_CACHE_DIR",
    "npm_config_cache",
    "CONDA_PKGS_DIRS",
)
RELEASE = "7cdb52b9"


class Times(NamedTuple):
    wall: float
    cpu: float

    def __str__(self) -> str:
        return f"{self.wall:.0f} s, {self.cpu:.0f} s of CPU"


@contextmanager
def _clone(commit: str) -> Iterator[Path]:
    with tempfile.TemporaryDirectory() as folder:
        clone = Path(folder, "clone")
        subprocess.run(["git", "clone", "--quiet", "--no-checkout", ROOT, clone], check=True)
        subprocess.run(["git", "checkout", "--quiet", "--detach", commit], cwd=clone, check=True)
        if (shared := ROOT.parent / "shared").exists():
            Path(folder, "shared").symlink_to(shared)
        yield clone


def _measure(clone: Path, *command: str) -> Times:
    """Run a command in the clone; its output goes to stderr."""
    environment = os.environ | {name: str(clone.parent / name.lower()) for name in CACHES}
    before, begun = resource.getrusage(resource.RUSAGE_CHILDREN), time.perf_counter()
    subprocess.run(command, cwd=clone, env=environment, stdout=sys.stderr, check=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    cpu = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    return Times(time.perf_counter() - begun, cpu)


def _install(clone: Path, *wanted: str) -> Times:
    _measure(clone, sys.executable, "-m", "venv", "--clear", "../venv")
    return _measure(clone, "../venv/bin/pip", "install", "--quiet", *wanted)


def _compare(work: str, now: Times, before: Times, goal: str = "") -> None:
    row(
        work,
        f"{now}; baseline {before}",
        f"{now.wall / before.wall:.2f} × the time, {now.cpu / before.cpu:.2f} × the CPU",
        goal,
    )


def installing(_n_spans: int, _repeats: int) -> None:
    with _clone("HEAD") as new:
        libraries = _install(new, "numpy", "pyarrow")
        _compare("`pip install .`", _install(new, "."), libraries)
        _compare("`pip install .` again, with the cache filled", _install(new, "."), libraries)
    with _clone("HEAD") as new:
        row("`./run demo`", str(_measure(new, "./run", "demo")), "", "")
        row("`./run test`, after the demo", str(_measure(new, "./run", "test", "-q")), "", "")


def ci(_n_spans: int, _repeats: int) -> None:
    with _clone(RELEASE) as old, _clone("HEAD") as new:
        for clone in (new, old):
            _measure(clone, "./run", "install", "serve", "shop", "test")
        now, before = (_measure(clone, "./run", "test", "-q") for clone in (new, old))
        _compare("`./run test`, installed", now, before, "≤ 120 s, or ≤ 0.33 ×")
    with _clone("HEAD") as new:
        row("`.ci/run`", str(_measure(new, ".ci/run")), "", "≤ 1200 s")


PARTS = {"installing": installing, "ci": ci}
