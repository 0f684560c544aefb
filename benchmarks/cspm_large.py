"""CSPm at research size: operators above networks, large components, evaluation, and cores.

    python benchmarks/run.py cspm_large
    CSPM_SCRIPTS=list.txt python benchmarks/run.py cspm_scripts

The list names one public script on each line. They are not ours, so they stay outside the
repository, and their figures are not kept. Each runs once, for at most a minute.
"""

from __future__ import annotations

import gc
import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from measuring import ENVIRONMENT, LEFT_OUT, PYTHON, SHARED, Ratio, cpu, missing, row, wall

REFINE = [PYTHON, "-m", "spanproof", "refine"]
NETWORKS = """
channel step, other : {0..8}.{0..3}
channel go, stop, up, down
C(c, i, k) = c.i.k -> C(c, i, (k + 1) % 4)
NET = ||| i : {0..8} @ C(step, i, 0)
NET2 = ||| i : {0..8} @ C(other, i, 0)
LARGE = NET ||| (up -> down -> up -> STOP) ||| RUN({go})
Count(n) = n < 50000 & up -> Count(n + 1) [] n > 0 & down -> Count(n - 1)
"""
OPERATORS = (
    ("go -> NET", 262_145, {"NET": 262_144}),
    ("NET [] NET2", 524_289, {"NET": 262_144, "NET2": 262_144}),
    (r"NET /\ stop -> RUN({go})", 262_145, {"NET": 262_144}),
)
BY_HAND = {
    "wide-input.csp": {"fetch?a?b?c?d": "fetch?a:{0}?b:{1}?c:{2}?d:{3}"},
    "memory.csp": {"write?a?v": "write?a:{0}?v:{0, 1}", "[] a : {0..9}": "[] a : {0}"},
}
SCRIPT_S = 60


def time_check(process: str, n_states: int) -> float:
    """Seconds to read the script and show a process free of deadlock, without start-up."""
    from spanproof.topics.processes.csp.checking import Checker
    from spanproof.topics.processes.cspm.script import Script

    gc.collect()
    begun = time.perf_counter()
    result = Checker().check(Script.of(NETWORKS).assertion(f"{process} :[deadlock free [F]]"))
    taken = time.perf_counter() - begun
    assert result.failure is None
    assert result.visited[0] == n_states, result.visited
    return taken


def operators(repeats: int) -> None:
    for process, n_states, alone in OPERATORS:
        ratio = Ratio(
            lambda process=process, n=n_states: time_check(process, n),
            lambda alone=alone: sum(time_check(*each) for each in alone.items()),
            repeats,
        )
        row(
            f"`{process}`, {n_states:,} states",
            f"{ratio.piece:.2f} s; {ratio.baseline:.2f} s",
            f"{ratio.of(lambda a, b: a / b)} × the networks alone",
            "≤ 1.5",
        )


def contexts(repeats: int) -> None:
    for name, edits in BY_HAND.items():
        if missing(path := SHARED / "field" / "models" / "csp" / name):
            continue
        text = path.read_text()
        for old, new in edits.items():
            assert old in text
            text = text.replace(old, new)
        with tempfile.TemporaryDirectory() as folder:
            (restricted := Path(folder, name)).write_text(text)
            piece, baseline = ([*REFINE, str(script)] for script in (path, restricted))
            assert subprocess.check_output(piece) == subprocess.check_output(baseline)
            ratio = Ratio(lambda c=piece: wall(c), lambda c=baseline: wall(c), repeats)
        row(
            f"`refine {name}`",
            f"{ratio.piece:.2f} s; {ratio.baseline:.2f} s",
            f"{ratio.of(lambda a, b: a / b)} × restricted by hand",
            "≤ 2",
        )


def search_counter() -> None:
    """A search in plain Python that is written for the counter, and keeps its transitions."""
    numbers, states, transitions = {0: 0}, [0], []
    for n in states:
        for label, after in [("up", n + 1)] * (n < 50_000) + [("down", n - 1)] * (n > 0):
            if numbers.setdefault(after, len(states)) == len(states):
                states.append(after)
            transitions.append((numbers[n], label, numbers[after]))


def counter(repeats: int) -> None:
    ratio = Ratio(lambda: time_check("Count(0)", 50_001), lambda: cpu(search_counter), repeats)
    row(
        "a counter to 50,000",
        f"{50_001 / ratio.piece:,.0f} states/s; {50_001 / ratio.baseline:,.0f}",
        f"{ratio.of(lambda a, b: a / b)} × a search written for it",
        "≥ 32,500 states/s",
    )


def on_one_core(work: Callable[[], float]) -> float:
    usual = os.sched_getaffinity(0)
    os.sched_setaffinity(0, [min(usual)])
    try:
        return work()
    finally:
        os.sched_setaffinity(0, usual)


def cores(repeats: int) -> None:
    def check() -> float:
        return time_check("LARGE", 1_048_576)

    ratio = Ratio(check, lambda: on_one_core(check), repeats)
    row(
        "a network of 1,048,576 states",
        f"{ratio.piece:.2f} s; {ratio.baseline:.2f} s",
        f"{ratio.of(lambda a, b: b / a)} × on one core",
        "> 1",
    )


def cspm_large(_n_spans: int, repeats: int) -> None:
    for part in (operators, contexts, counter, cores):
        part(repeats)


def cspm_scripts(_n_spans: int, _repeats: int) -> None:
    LEFT_OUT.append(Path("CSPM_SCRIPTS"))
    if not (listing := os.environ.get("CSPM_SCRIPTS")):
        print("left out: CSPM_SCRIPTS does not name a list of scripts", file=sys.stderr)
        return
    for path in Path(listing).read_text().splitlines():
        begun = time.perf_counter()
        try:
            done = subprocess.run(
                [*REFINE, path], capture_output=True, timeout=SCRIPT_S, check=False, env=ENVIRONMENT
            )
        except subprocess.TimeoutExpired as expired:
            done, outcome = expired, "stopped"
        else:
            outcome = (done.stdout or done.stderr).decode().splitlines()[-1]
        taken = time.perf_counter() - begun
        output = ((done.stdout or b"") + (done.stderr or b"")).decode()
        counts = re.findall(r"Visited States: ([\d,]+)|: ([\d,]+) states", output)
        largest = max([int("".join(count).replace(",", "")) for count in counts], default=0)
        name = "/".join(Path(path).parts[-2:])
        row(name, f"{taken:.1f} s; {largest:,} states", outcome, "≤ 10 s below 5,000,000 states")


PARTS = {"cspm_large": cspm_large, "cspm_scripts": cspm_scripts}
