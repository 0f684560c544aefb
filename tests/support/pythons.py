"""Programs in processes of their own, under this Python and those of `SPANPROOF_PYTHONS`."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

import spanproof
from spanproof import Report, SpanproofError

PYTHONS = [sys.executable, *filter(None, os.environ.get("SPANPROOF_PYTHONS", "").split(os.pathsep))]
every_python = pytest.mark.parametrize(
    "python", PYTHONS, ids=["here", *["elsewhere"] * (len(PYTHONS) - 1)]
)
SECONDS_MAX = 120


@contextmanager
def started(python: str, folder: Path, *arguments: str) -> Iterator[subprocess.Popen[bytes]]:
    """In a group of its own, which is killed in the end; it writes to `out` and `err` there."""
    source = str(Path(spanproof.__file__).parent.parent)
    before = signal.signal(
        signal.SIGINT, signal.default_int_handler
    )  # else it is ignored there too
    with (folder / "out").open("wb") as out, (folder / "err").open("wb") as err:
        process = subprocess.Popen(
            [python, *arguments],
            cwd=folder,
            env=os.environ | {"PYTHONPATH": source},
            stdin=subprocess.DEVNULL,
            stdout=out,
            stderr=err,
            start_new_session=True,
        )
    signal.signal(signal.SIGINT, before)
    try:
        yield process
    finally:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def has_ended(process: subprocess.Popen[bytes], within_s: float) -> bool:
    with suppress(subprocess.TimeoutExpired):
        process.wait(within_s)
    return process.returncode is not None


def interrupt(process: subprocess.Popen[bytes]) -> None:
    """Press Ctrl-C until it ends."""
    for patience_s in (0.3, 0.5, 1, 2, 5, 10, 30):
        process.send_signal(signal.SIGINT)
        if has_ended(process, patience_s):
            return
    raise AssertionError("Ctrl-C does not end it")


def wait_for_report(
    process: subprocess.Popen[bytes], file: Path, holds: Callable[[Report], bool]
) -> None:
    """Wait until the report on the growing file is as expected."""
    report = None
    for _ in range(10 * SECONDS_MAX):
        assert not has_ended(process, 0.1), (file.parent / "err").read_text()
        with suppress(SpanproofError):  # missing, empty, or its last line is being written
            if holds(report := spanproof.check(file)):
                return
    raise AssertionError(report)
