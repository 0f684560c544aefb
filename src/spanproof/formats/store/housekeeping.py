"""Sealing and evicting, in a thread of their own so that no acknowledgement waits for them."""

from __future__ import annotations

import threading
import time
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

from spanproof.formats.store import disk, removal
from spanproof.formats.store.ages import Ages
from spanproof.formats.store.directory import FINDINGS, INDEX, LOG, Mark, parse_number
from spanproof.formats.store.files import StoreFiles
from spanproof.formats.store.inventory import list_lost
from spanproof.formats.store.records import POSITIONS_PER_FILE
from spanproof.formats.store.retention import ClosedFile, DiskRoom, Retention
from spanproof.formats.store.sealing import seal_log

_TICKS_BEFORE_RETRY: Final = 10  # a failed sealing may have compressed a whole log in vain
_AT_LIMIT: Final = "the store has reached its limit of size or age"
_DISK_FULL: Final = "the disk is nearly full, although the store is below --max-size"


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
        ages: Ages,
        tick: float,
    ) -> None:
        self._directory, self._retention, self._log_bytes = directory, retention, log_bytes
        self._notify, self._clock, self._tick = notify, clock, tick
        self._files = StoreFiles(directory)
        self._retry_at: dict[str, float] = {}  # by the task that failed
        self._ages, self._room = ages, DiskRoom(log_bytes)
        self._reported: set[str] = set()  # the reasons for eviction, and the lost files
        self._working = threading.Lock()  # held while files are replaced or removed
        self._is_stopping = False
        self._wakeup = threading.Event()
        self._thread = threading.Thread(target=self._run, name="store-housekeeper", daemon=True)

    @property
    def log_bytes(self) -> int:
        """The size at which the writer closes a log. It is smaller on a small disk."""
        return self._room.log_bytes

    def start(self) -> None:
        """Start the thread."""
        with suppress(OSError):  # so that the first log fits the disk; the thread reports errors
            self._reported.update(self._list_lost())  # recovery has reported them
            files, open_bytes = self._measure_files()
            self._count_for_disk(list(files.values()), open_bytes)
        self._thread.start()

    def hide(self, mark: Mark) -> None:
        """Hide the closed files before the mark. Raises OSError."""
        with self._working:
            removal.record_hiding(self._directory, self._files, mark)

    def delete(self, mark: Mark) -> None:
        """Remove the closed files before the mark. Raises OSError."""
        with self._working:
            removal.record_deletion(self._directory, self._files, mark)
            removal.sweep(self._directory, self._files)
            disk.sync_directory(self._directory)
            self._room.forget()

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
            if not name.endswith(LOG):
                continue
            if self._is_stopping or time.monotonic() >= self._retry_at.get(task, 0):
                self._attempt(task, partial(self._seal, number, name))
                self._attempt("evict old data", self._evict)
        self._evict()
        for line in self._list_lost():
            if line not in self._reported:
                self._reported.add(line)
                self._notify(line)

    def _list_lost(self) -> list[str]:
        return list_lost(self._directory, self._files.refresh())

    def _seal(self, number: int, name: str) -> None:
        with self._working:
            if number in self._files.refresh().files:
                seal_log(self._directory / name, self._notify)

    def _evict(self) -> None:
        with self._working:
            removal.sweep(self._directory, self._files)
            if self._retention == Retention():
                return
            files, open_bytes = self._measure_files()
            closed = list(files.values())
            findings_bytes = sum(removal.measure_folder(self._directory / FINDINGS).values())
            count = self._retention.count_excess(closed, self._log_bytes, findings_bytes)
            reason = _AT_LIMIT
            if any(file.bytes for file in closed[:count]):
                self._room.forget(sum(file.records for file in closed[:count]))
            else:
                count, reason = self._count_for_disk(closed, open_bytes), _DISK_FULL
            if any(file.bytes for file in closed[:count]):
                self._evict_through(list(files)[count - 1], reason)

    def _measure_files(self) -> tuple[dict[int, ClosedFile], int]:
        """The closed files by number, and the size of the open log."""
        names = list(self._files.refresh().files.items())
        totals = {number: self._files.summarize(number) for number, _ in names[:-1]}
        ages = self._ages.measure_ns({number: summary for number, (summary, _) in totals.items()})
        index_bytes = Counter[int | None]()
        for name, size in removal.measure_folder(self._directory / INDEX).items():
            index_bytes[parse_number(name)] += size
        files = {
            number: ClosedFile(summary.records, size + index_bytes[number], ages[number])
            for number, (summary, size) in totals.items()
        }
        return files, sum((self._directory / name).stat().st_size for _, name in names[-1:])

    def _count_for_disk(self, files: list[ClosedFile], open_bytes: int) -> int:
        if self._retention.max_bytes is None:
            return 0
        try:
            space = disk.measure_space(self._directory)
        except OSError:  # the status reports that, and the other limits still apply
            return 0
        if not any(space):  # a file system that does not know its size
            return 0
        return self._room.count_excess(files, open_bytes, space)

    def _evict_through(self, number: int, reason: str) -> None:
        """Record the new totals first, which hides the files from readers, then remove them."""
        evicted = removal.add_up(self._files, (number + 1) * POSITIONS_PER_FILE, self._clock())
        removal.record_eviction(self._directory, evicted)
        if reason not in self._reported:
            self._reported.add(reason)
            spans = evicted.spans - self._files.refresh().deletion.deleted_spans
            self._notify(
                f"{reason}: the oldest data is evicted from now on (spans so far: {spans:,})"
            )
        removal.sweep(self._directory, self._files)
        self.wake()  # another limit may still be exceeded
