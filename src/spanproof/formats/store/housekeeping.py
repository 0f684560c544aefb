"""Sealing and evicting, in a thread of their own so that no acknowledgement waits for them."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Final

from spanproof.formats.store import disk
from spanproof.formats.store.directory import LOG, Evicted
from spanproof.formats.store.files import StoreFiles
from spanproof.formats.store.records import POSITIONS_PER_FILE
from spanproof.formats.store.retention import Retention
from spanproof.formats.store.sealing import seal_log

_TICKS_BEFORE_RETRY: Final = 10  # a failed sealing may have compressed a whole log in vain


class Housekeeper:
    """Works on every file but the one with the highest number, which is the writer's.

    That file also keeps the highest number known, so that no position is used twice.
    """

    def __init__(
        self,
        directory: Path,
        retention: Retention,
        *,
        log_bytes: int,
        notify: Callable[[str], None],
        clock: Callable[[], int],
        tick: float,
    ) -> None:
        self._directory, self._retention, self._log_bytes = directory, retention, log_bytes
        self._notify, self._clock, self._tick = notify, clock, tick
        self._files = StoreFiles(directory)
        self._retry_at: dict[str, float] = {}  # by the task that failed
        self._has_evicted = self._is_stopping = False
        self._wakeup = threading.Event()
        self._thread = threading.Thread(target=self._run, name="store-housekeeper", daemon=True)

    def start(self) -> None:
        """Start the thread."""
        self._thread.start()

    def wake(self) -> None:
        """Look for work now."""
        self._wakeup.set()

    def stop(self) -> None:
        """Finish all work and end the thread."""
        self._is_stopping = True
        self.wake()
        self._thread.join()

    def _run(self) -> None:
        while True:
            is_last = self._is_stopping
            self._attempt("evict old data", self._seal_and_evict)
            if is_last:
                return
            self._wakeup.wait(self._tick)
            self._wakeup.clear()

    def _attempt(self, task: str, action: Callable[[], None]) -> None:
        """Report only the first of a task's failures in a row."""
        try:
            action()
        except Exception as error:  # noqa: BLE001 - the thread must go on, or the disk fills
            if task not in self._retry_at:
                self._notify(f"cannot {task} for now: {disk.describe_error(error)}")
            self._retry_at[task] = time.monotonic() + _TICKS_BEFORE_RETRY * self._tick
        else:
            self._retry_at.pop(task, None)

    def _seal_and_evict(self) -> None:
        for number, name in list(self._files.refresh().files.items())[:-1]:
            task = f"seal {name}"
            if not name.endswith(LOG) or number not in self._files.refresh().files:
                continue
            if self._is_stopping or time.monotonic() >= self._retry_at.get(task, 0):
                self._attempt(task, partial(seal_log, self._directory / name, self._notify))
                self._attempt("evict old data", self._evict)
        self._evict()

    def _evict(self) -> None:
        """Record the new totals first, which hides the files from readers, then remove them."""
        listing = self._files.refresh()
        if self._retention != Retention():
            numbers = list(listing.files)[:-1]
            files = [self._files.summarize(number) for number in numbers]
            count = self._retention.count_excess(files, self._log_bytes, self._clock())
            if any(size for _, size in files[:count]):
                old, gone = listing.evicted, files[:count]
                new = Evicted(
                    end=(numbers[count - 1] + 1) * POSITIONS_PER_FILE,
                    spans=old.spans + sum(summary.spans for summary, _ in gone),
                    bytes=old.bytes + sum(size for _, size in gone),
                    until=max(old.until, *(summary.newest_arrival for summary, _ in gone)),
                )
                self._record_eviction(old, new)
                listing = self._files.refresh()
        if listing.leftovers:
            disk.sync_directory(self._directory)
            for name in listing.leftovers:
                (self._directory / name).unlink(missing_ok=True)

    def _record_eviction(self, old: Evicted, new: Evicted) -> None:
        path = self._directory / old.name
        path.touch()
        path.replace(self._directory / new.name)
        if not self._has_evicted:
            self._has_evicted = True
            self._notify(
                "the store has reached its limit of size or age: the oldest data is evicted "
                f"from now on (spans so far: {new.spans:,})"
            )
