"""Says what long work is at: on a terminal's standard error, and only if the work is long."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from threading import Timer

_LONG_BYTES = 4 * 2**20  # below this everything is over before it could be read
_SOON_S = 1.0


@contextmanager
def progress(
    paths: Sequence[str], *, search: bool = False
) -> Iterator[Callable[[str], None] | None]:
    """Give a function that shows its text, or None where nothing is to be shown.

    A `search` may be long whatever the size of its input: after a second it says what it is at.
    """
    long = _long(paths)
    if not sys.stderr.isatty() or not (long or search):
        yield None
        return
    from rich.console import Console

    status = Console(stderr=True).status("reading", spinner="line")
    start = Timer(0.0 if long else _SOON_S, status.start)
    start.start()
    try:
        yield lambda what: status.update(what.replace("[", r"\["))
    finally:
        start.cancel()
        start.join()
        status.stop()


def _long(paths: Sequence[str]) -> bool:
    total = 0
    for path in paths:
        try:
            total += Path(path).stat().st_size
        except OSError:
            return True  # standard input, a glob: who knows
        if Path(path).is_dir() or total > _LONG_BYTES:
            return True
    return False
