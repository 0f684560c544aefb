"""Speed on real spans: the shop's, which give work to the checks of locks, stores and requests.

python benchmarks/run.py shop_start shop
"""

from __future__ import annotations

import os
import subprocess
import tempfile
from pathlib import Path

import shop_spans
from measuring import ENVIRONMENT, PYTHON, Ratio, cpu, row, wall
from starting import BARE, SPANPROOF

BASIC = "causality,structure,skew"
SHAPES = {
    "long": "as one long run",
    "own": "as copies with their own processes, keys and values",
    "plain": "as plain copies, each a run of its own",
}


def _process_time(command: list[str], **environment: str) -> float:
    """Processor seconds of a whole process, with all its threads."""
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    with subprocess.Popen(command, env=ENVIRONMENT | environment, **quiet) as process:
        _pid, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode not in (0, 3):
        raise subprocess.CalledProcessError(process.returncode, command)
    return usage.ru_utime + usage.ru_stime


def start(_n_spans: int, repeats: int) -> None:
    """The command switches off OpenBLAS's idle threads, so one baseline does that too."""
    check, bare = [SPANPROOF, "check", str(shop_spans.RECORDED)], [PYTHON, "-c", BARE]
    for what, piece, baseline, goal in (
        ("processor time", _process_time, _process_time, "≤ 2"),
        (
            "processor time, both without OpenBLAS's threads",
            _process_time,
            lambda command: _process_time(command, OPENBLAS_NUM_THREADS="1"),
            "",
        ),
        ("elapsed time", wall, wall, "≤ 2.6"),
    ):
        r = Ratio(lambda f=piece: f(check), lambda f=baseline: f(bare), max(repeats, 15))
        row(
            f"`spanproof check`, the shop's {shop_spans.SPANS_PER_ROUND} spans, {what}",
            f"{r.piece:.2f} s; baseline {r.baseline:.2f} s",
            f'{r.of(lambda a, b: a / b)} × `python -c "{BARE}"`',
            goal,
        )


def _checks_time(path: Path, only: str | None) -> float:
    """Processor seconds of the checks alone, once the spans are read and normalised."""
    import spanproof

    recording = spanproof.Recording(path)
    len(recording.spans)
    return cpu(lambda: spanproof.check(recording, only=only))


def checks(n_spans: int, repeats: int) -> None:
    for shape, description in SHAPES.items():
        for n in (n_spans // 10, n_spans):
            with tempfile.TemporaryDirectory() as folder:
                shop_spans.write(path := Path(folder, "shop.pb"), n, shape)
                work = f"{n:,} of the shop's spans {description}"
                _compare(path, work, "" if shape == "plain" else "≤ 3", repeats)


def _compare(path: Path, work: str, goal: str, repeats: int) -> None:
    command = [SPANPROOF, "check", str(path)]
    whole = Ratio(
        lambda: _process_time(command), lambda: _process_time([*command, "--only", BASIC]), repeats
    )
    alone = Ratio(lambda: _checks_time(path, None), lambda: _checks_time(path, BASIC), repeats)
    for what, r, its_goal in (("whole command", whole, goal), ("after reading", alone, "")):
        row(
            f"all checks of {work}, {what}",
            f"{r.piece:.2f} s; baseline {r.baseline:.2f} s",
            f"{r.of(lambda a, b: a / b)} × `--only {BASIC}`",
            its_goal,
        )


PARTS = {"shop_start": start, "shop": checks}
