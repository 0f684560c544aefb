"""Looks for processes without a probe while the command runs."""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

_PERIOD_MIN_S, _PERIOD_MAX_S = 0.05, 0.5  # a script may soon be over
_LOAD_MAX: Final = 0.02  # the share of a processor that looking more often may take
_HEAD_START_S: Final = 0.2  # of processor time; most processes start at the beginning


@contextmanager
def watch_processes(report: Callable[[str], None]) -> Iterator[None]:
    """Within `with`, a thread calls `report` with a sentence for each such process."""
    stopping = threading.Event()

    def watch() -> None:
        period, began = _PERIOD_MIN_S, time.monotonic()
        while not stopping.wait(period):
            # Late, so that the command does not wait for psutil.
            from spanproof.serve.dev.unprobed import describe_unprobed

            for sentence in describe_unprobed(os.getpid()):
                report(sentence)
            allowed_s = _HEAD_START_S + _LOAD_MAX * (time.monotonic() - began)
            period = _PERIOD_MIN_S if time.thread_time() < allowed_s else _PERIOD_MAX_S

    thread = threading.Thread(target=watch, name="unprobed", daemon=True)
    thread.start()
    try:
        yield
    finally:
        stopping.set()
        thread.join()
