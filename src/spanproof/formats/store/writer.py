"""Writing to a store: a request is acknowledged only when it is on the disk."""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final, Literal, NamedTuple, TypeAlias, get_args

from spanproof.errors import SpanproofError, UsageError
from spanproof.formats.store.ages import Ages, read_steady_clock
from spanproof.formats.store.appending import Entry, OpenLog, make_entry, probe_disk
from spanproof.formats.store.directory import Mark
from spanproof.formats.store.disk import describe_error
from spanproof.formats.store.housekeeping import Housekeeper
from spanproof.formats.store.limits import record_limits
from spanproof.formats.store.lock import StoreLock
from spanproof.formats.store.records import POSITIONS_PER_FILE
from spanproof.formats.store.recovery import recover
from spanproof.formats.store.removal import remove_hiding
from spanproof.formats.store.retention import Retention

if TYPE_CHECKING:
    from spanproof.formats.otlp.outline import Outline

ClearMode: TypeAlias = Literal["hide", "unhide", "delete"]
CLEAR_MODES: Final[tuple[ClearMode, ...]] = get_args(ClearMode)
UNWRITTEN_BYTES_MAX: Final = 128 << 20
_REQUEST_OVERHEAD: Final = 2048  # bytes of memory; counted so that tiny requests are bounded too
_GROUP_BYTES: Final = 8 << 20  # bounds how long the first request of a group waits
_JITTER_NS: Final = 10**9  # a clock that goes back by more was set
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
    `notify` receives lines for the user, from any thread. `clock` gives ns since the epoch,
    and `steady_clock` gives ns since any moment, without jumps.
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
        steady_clock: Callable[[], int] = read_steady_clock,
        tick: float = 1.0,
    ) -> None:
        self._directory, self._retention = Path(directory).absolute(), retention
        self._deliver, self._clock, self._tick = notify, clock, tick
        self._steady_clock, self._ages = steady_clock, Ages(clock, steady_clock)
        self.problem: str | None = None  # why it cannot write now
        self._changed = threading.Condition()
        self._queue: deque[_Waiting] = deque()
        self._unwritten = 0
        self._is_closing = False
        self._log: OpenLog | None = None
        self._first_write = 0  # to the open log, by the steady clock
        self._last_arrival, self._mark_time = 0, -_JITTER_NS
        self._clearing = threading.Lock()
        self._wanted_mark: Future[Mark] | None = None
        self._housekeeper = Housekeeper(
            self._directory,
            retention,
            log_bytes=retention.limit_log_bytes(seal_bytes),
            notify=self._notify,
            clock=clock,
            ages=self._ages,
            tick=tick,
        )
        self._lock = StoreLock(Path(directory))
        try:
            recover(self._directory, self._notify)
        except OSError as error:
            self._lock.release()
            raise UsageError(f"cannot recover {directory}: {describe_error(error)}") from None
        try:
            record_limits(self._directory, retention)
        except OSError as error:
            self._notify(f"these limits last only for this run: {describe_error(error)}")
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
            waiting = _Waiting(self._stamp_arrival(), entry, future)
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

    def clear(self, mode: ClearMode) -> None:
        """Hide or delete all that was appended so far, or show again what is hidden.

        It is durable on return, and works on a full disk. Raises StoreUnavailableError.
        """
        with self._clearing:
            if self._is_closing:
                raise StoreUnavailableError(_CLOSED)
            try:
                if mode == "unhide":
                    remove_hiding(self._directory)
                elif mode == "hide":
                    self._housekeeper.hide(self._request_mark())
                else:
                    self._housekeeper.delete(self._request_mark())
            except OSError as error:
                raise StoreUnavailableError(
                    f"cannot change the store: {describe_error(error)}"
                ) from None

    def close(self) -> None:
        """Write what waits, seal it, and release the lock."""
        with self._clearing, self._changed:
            self._is_closing = True
            self._changed.notify()
        self._thread.join()
        self.problem = _CLOSED
        self._housekeeper.stop()
        self._lock.release()

    def _notify(self, line: str) -> None:
        with suppress(OSError):  # the user's output may be closed, or on the same full disk
            self._deliver(line)

    def _stamp_arrival(self) -> int:
        """It is after the latest mark, even by a coarse clock."""
        now = self._clock()
        is_at_mark = 0 <= self._mark_time - now < _JITTER_NS
        self._last_arrival = self._mark_time + 1 if is_at_mark else now
        return self._last_arrival

    def _request_mark(self) -> Mark:
        future: Future[Mark] = Future()
        with self._changed:
            self._wanted_mark = future
            self._changed.notify()
        return future.result()

    def _set_mark(self, future: Future[Mark]) -> None:
        """Write all that waits, and begin a new log."""
        with self._changed:
            group, self._wanted_mark = list(self._queue), None
            self._queue.clear()
            last, now = self._last_arrival, self._stamp_arrival()
            mark_time = self._mark_time = last if 0 < last - now < _JITTER_NS else now
        try:
            if group:
                self._write(group)
            number = self._replace_log().number
        except Exception as error:  # noqa: BLE001 - every future must get its answer
            self._suspend(error, group)
            future.set_exception(StoreUnavailableError(self.problem))
        else:
            future.set_result(Mark(number * POSITIONS_PER_FILE, mark_time))

    def _run(self) -> None:
        while True:
            with self._changed:
                self._changed.wait_for(
                    lambda: self._queue or self._is_closing or self._wanted_mark, self._tick
                )
                wanted_mark = self._wanted_mark
                group = [] if wanted_mark else self._take_group()
                if self._is_closing and not group:
                    break
            if wanted_mark:
                self._set_mark(wanted_mark)
                continue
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
        room = min(_GROUP_BYTES, self._housekeeper.log_bytes - (self._log.size if self._log else 0))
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
            self._ages.note_write(log.number)
            if not log.size:
                self._first_write = self._steady_clock()
            log.append([(one.arrival, one.entry) for one in group])
            with self._changed:
                self._unwritten -= sum(one.cost for one in group)
            for one in group:
                one.future.set_result(None)
            group.clear()
        if log.size and (
            log.size >= self._housekeeper.log_bytes
            or self._retention.is_log_due(self._steady_clock() - self._first_write)
        ):
            self._replace_log()

    def _replace_log(self) -> OpenLog:
        if self._log is not None:
            self._log.close()
        self._log = None
        self._lock.require_held()
        self._log = OpenLog(self._directory)
        self._housekeeper.wake()
        return self._log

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
            self._lock.require_held()
            probe_disk(self._directory)
            if self._log is None:
                self._replace_log()
        except OSError as error:
            self._suspend(error, [])
        else:
            if self.problem is not None:
                self.problem = None
                self._notify("the store can be written again")
