"""Runs one program and waits for it: with its output, or with a line of progress instead."""

import re
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import contextmanager
from typing import Any, Final

from running.system import say

PROGRESS: Final = re.compile(r"\s*(compiled \d+ of|compiling without a cache)")
INTERRUPTED: Final = 130


class StepError(Exception):
    """A program has failed. `output` is what it printed, if that has not been shown."""

    def __init__(self, status: int, output: str = "") -> None:
        super().__init__(status, output)
        self.status = status if status > 0 else 128 - status  # a signal, as shells report it
        self.output = output


@contextmanager
def started(*command: str, **options: Any) -> Iterator[subprocess.Popen[str]]:
    """Start a program. Ctrl-C reaches it too, and it gets the time that it needs to clean up."""
    sys.stdout.flush()
    with subprocess.Popen(command, errors="replace", **options) as process:
        try:
            yield process
        except KeyboardInterrupt:
            process.wait()
            raise


def call(*command: str, **options: Any) -> int:
    """Return the program's status."""
    with started(*command, **options) as process:
        return process.wait()


def require(*command: str, **options: Any) -> None:
    """Raise `StepError` unless the program succeeds."""
    if status := call(*command, **options):
        raise StepError(status)


def read(*command: str, **options: Any) -> str:
    """Return the program's standard output. Raise `StepError` if it fails."""
    with started(*command, stdout=subprocess.PIPE, **options) as process:
        output, _ = process.communicate()
    if process.returncode:
        raise StepError(process.returncode, output)
    return output


def showing(what: str, *command: str, **options: Any) -> None:
    """Say what is being done, at once and every ten seconds, and how many modules are compiled.

    The command's other output is shown if it fails.
    """
    begun = time.monotonic()
    lines: list[str] = []

    def show() -> None:
        say(f"[{time.monotonic() - begun:.0f} s] {what}")

    def follow(output: Iterator[str]) -> None:
        nonlocal what
        for line in output:
            lines.append(line)
            if PROGRESS.match(line):
                what = line.strip()
                show()

    with started(*command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **options) as process:
        assert process.stdout
        # Leaving the pool waits for the reader, so Ctrl-C does not close the pipe under it.
        with ThreadPoolExecutor() as pool:
            reading = pool.submit(follow, process.stdout)
            while not reading.done():
                show()
                wait([reading], 10)
            reading.result()
    if process.returncode:
        raise StepError(process.returncode, "".join(lines))


def attempt(what: str, *command: str, **options: Any) -> bool:
    """Like `showing`, for a step that we can do without. Return whether it succeeded."""
    try:
        showing(what, *command, **options)
    except StepError as error:
        if error.status == INTERRUPTED:
            raise KeyboardInterrupt from None
        sys.stderr.write(error.output)
        return False
    return True
