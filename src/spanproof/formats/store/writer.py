"""Writing to a store: a request is acknowledged only when it is on the disk."""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from spanproof.errors import SpanproofError, UsageError
from spanproof.formats.store.appending import Entry, OpenLog, make_entry, probe_disk
from spanproof.formats.store.disk import describe_error
from spanproof.formats.store.housekeeping import Housekeeper
from spanproof.formats.store.lock import StoreLock
from spanproof.formats.store.recovery import recover
from spanproof.formats.store.retention import Retention

if TYPE_CHECKING:
    from spanproof.formats.otlp.outline import Outline

UNWRITTEN_BYTES_MAX: Final = 128 << 20
_REQUEST_OVERHEAD: Final = 2048  # bytes of memory; counted so that tiny requests are bounded too
_GROUP_BYTES: Final = 8 << 20  # bounds how long the first request of a group waits
_CLOSED: Final = "the store is closed"


class StoreUnavailableError(SpanproofError):
    """The request was not stored. It may be sent again later."""


class _Waiting(NamedTuple):
    arrival: int
    entry: Entry
    future: Future[None]

    @property
    def cost(self) -> int:
        return len(self.entry.data) + len(self.entry.keys) + _REQUEST_OVERHEAD


class StoreWriter:
    """Creates, locks and recovers a store, then appends to it. Thread-safe.

    One thread writes all requests that wait and syncs them together. After an error it gives up
    the log, refuses requests, and tests the disk every `tick` seconds until that succeeds.
    `notify` receives lines for the user, from any thread. `clock` gives ns since the epoch.
    Raises UsageError if the directory is locked, of a newer format, or holds something else.
    """

    def __init__(
        self,
        directory: Path,
        retention: Retention,
        *,
        notify: Callable[[str], None],
        seal_bytes: int = 64 << 20,
        clock: Callable[[], int] = time.time_ns,
        tick: float = 1.0,
    ) -> None:
        self._directory, self._retention = Path(directory).absolute(), retention
        self._deliver, self._clock, self._tick = notify, clock, tick
        self._log_bytes = retention.limit_log_bytes(seal_bytes)
        self.problem: str | None = None  # why it cannot write now
        self._changed = threading.Condition()
        self._queue: deque[_Waiting] = deque()
        self._unwritten = 0
        self._is_closing = False
        self._log: OpenLog | None = None
        self._housekeeper = Housekeeper(
            self._directory,
            retention,
            log_bytes=self._log_bytes,
            notify=self._notify,
            clock=clock,
            tick=tick,
        )
        self._lock = StoreLock(Path(directory))
        try:
            recover(self._directory, self._notify)
        except OSError as error:
            self._lock.release()
            raise UsageError(f"cannot recover {directory}: {describe_error(error)}") from None
        self._resume()
        self._housekeeper.start()
        self._thread = threading.Thread(target=self._run, name="store-writer", daemon=True)
        self._thread.start()

    def append(self, signal: str, data: bytes, outline: Outline) -> Future[None]:
        """Queue a request without waiting. The future is done when the request is durable.

        It fails with StoreUnavailableError if the disk fails or too much is unwritten.
        """
        entry = make_entry(signal, data, outline)
        future: Future[None] = Future()
        future.set_running_or_notify_cancel()  # a sender that hangs up cannot cancel it
        with self._changed:
            waiting = _Waiting(self._clock(), entry, future)
            refusal = _CLOSED if self._is_closing else self.problem
            if self._unwritten and self._unwritten + waiting.cost > UNWRITTEN_BYTES_MAX:
                refusal = refusal or "requests arrive faster than the disk takes them"
            if refusal is None:
                self._queue.append(waiting)
                self._unwritten += waiting.cost
                self._changed.notify()
        if refusal is not None:
            future.set_exception(StoreUnavailableError(refusal))
        return future

    def close(self) -> None:
        """Write what waits, seal it, and release the lock."""
        with self._changed:
            self._is_closing = True
            self._changed.notify()
        self._thread.join()
        self.problem = _CLOSED
        self._housekeeper.stop()
        self._lock.release()

    def _notify(self, line: str) -> None:
        with suppress(OSError):  # the user's output may be closed, or on the same full disk
            self._deliver(line)

    def _run(self) -> None:
        while True:
            with self._changed:
                self._changed.wait_for(lambda: self._queue or self._is_closing, self._tick)
                group = self._take_group()
                if self._is_closing and not group:
                    break
            if self.problem is not None:
                self._resume()
                continue
            try:
                self._write(group)
            except Exception as error:  # noqa: BLE001 - every future must get its answer
                self._suspend(error, group)
        if self._log is not None and self._log.size:
            with suppress(OSError):
                self._replace_log()
        if self._log is not None:
            self._log.close()

    def _take_group(self) -> list[_Waiting]:
        room = min(_GROUP_BYTES, self._log_bytes - (self._log.size if self._log else 0))
        group: list[_Waiting] = []
        while self._queue and (room > 0 or not group):
            group.append(self._queue.popleft())
            room -= len(group[-1].entry.data) + len(group[-1].entry.keys) + 1
        return group

    def _write(self, group: list[_Waiting]) -> None:
        """Empties `group` once its requests are acknowledged."""
        log = self._log
        assert log is not None
        if group:
            log.append([(one.arrival, one.entry) for one in group])
            with self._changed:
                self._unwritten -= sum(one.cost for one in group)
            for one in group:
                one.future.set_result(None)
            group.clear()
        if log.first_arrival is not None and (
            log.size >= self._log_bytes
            or self._retention.is_log_due(log.first_arrival, self._clock())
        ):
            self._replace_log()

    def _replace_log(self) -> None:
        if self._log is not None:
            self._log.close()
        self._log = None
        self._log = OpenLog(self._directory)
        self._housekeeper.wake()

    def _suspend(self, error: Exception, group: list[_Waiting]) -> None:
        problem = f"cannot write to the store: {describe_error(error)}"
        with self._changed:
            is_new, self.problem = self.problem is None, problem
            refused = [*group, *self._queue]
            self._queue.clear()
            self._unwritten = 0
        for one in refused:
            one.future.set_exception(StoreUnavailableError(problem))
        if is_new:
            with suppress(OSError):
                self._replace_log()  # now, so that the old one can be sealed or evicted for room
            self._notify(f"{problem}; senders are asked to retry")

    def _resume(self) -> None:
        try:
            probe_disk(self._directory)
            if self._log is None:
                self._replace_log()
        except OSError as error:
            self._suspend(error, [])
        else:
            if self.problem is not None:
                self.problem = None
                self._notify("the store can be written again")
