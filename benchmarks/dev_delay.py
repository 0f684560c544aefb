"""How long `spanproof dev` takes to print a finding, on a busy machine and on an idle one.

It is the last row of `python benchmarks/run.py probe`.
"""

from __future__ import annotations

import os
import subprocess
import time
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from measuring import ENVIRONMENT, PYTHON, Ratio, row

REQUEST = """
import sys, time
import manage
from django.test import Client

time.sleep(5)  # a person turns to the browser
Client(SERVER_NAME="127.0.0.1").get("/books")
print("answered", file=sys.stderr, flush=True)
sys.stdin.read()
"""


def time_first_finding(folder: Path, repeats: int) -> None:
    """`folder` is a copy of examples/dev."""
    (folder / "books.db").unlink(missing_ok=True)  # another row has added 10,000 books
    n_busy = 2 * len(os.sched_getaffinity(0))
    r = Ratio(partial(_wait, folder, n_busy), partial(_wait, folder, 0), repeats)
    row(
        "time from a request to its finding, with two busy processes for each core",
        f"{r.piece:.1f} s; baseline {r.baseline:.1f} s",
        f"{r.of(lambda a, b: a / b)} × an idle machine",
        "≤ 3",
    )


def _wait(folder: Path, n_busy: int) -> float:
    words = [PYTHON, "-m", "spanproof", "dev", "--", PYTHON, "-c", REQUEST]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.DEVNULL, "stderr": subprocess.PIPE}
    with subprocess.Popen(words, cwd=folder, env=ENVIRONMENT, **pipes) as dev:
        with ExitStack() as stack:
            for _ in range(n_busy):
                busy = stack.enter_context(subprocess.Popen([PYTHON, "-c", "while True: pass"]))
                stack.callback(busy.kill)
            answered, printed = (
                next(time.monotonic() for line in dev.stderr if word in line)
                for word in (b"answered", b"n_plus_one")
            )
        dev.communicate()
    return printed - answered
