"""The server's side of the judge: starts the child, listens to it and restarts it."""

from __future__ import annotations

import pickle
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Final, cast

import msgspec

from spanproof.formats.store.directory import announce_damage
from spanproof.guards.workers import start_child
from spanproof.serve.faults.findings import StoredFinding
from spanproof.serve.faults.tables import require_known_version
from spanproof.serve.judge.messages import (
    Checking,
    Damage,
    Message,
    NewFinding,
    NewState,
    Notice,
    Progress,
    Served,
    Unchecked,
)
from spanproof.serve.judge.options import JudgeOptions

_COMMAND: Final = (sys.executable, "-P", "-m", "spanproof.serve.judge.child")
_DEATHS_MAX: Final = 3  # in a row in one window, which is then skipped
_PAUSE_S_MIN: Final = 0.25
_PAUSE_S_MAX: Final = 30.0
_STEADY_S: Final = 60  # a child that lived this long is restarted after the shortest pause
_SET_ASIDE: Final = (
    "findings that could not be read were set aside, so those of evicted spans are lost; "
    "help: delete findings/unreadable.sqlite* to accept that"
)


@dataclass(frozen=True, slots=True)
class JudgeStatus:
    """`lag_seconds` is how long the oldest work that is left has been due.

    `spans_waiting` have been read, and wait for the rest of their traces or for their turn.
    """

    running: bool
    restarts: int
    lag_seconds: float
    spans_checked: int
    spans_waiting: int
    unchecked: list[Unchecked]
    position: int = 0  # the next that it reads
    findings_problem: str | None = None


class JudgeProcess:
    """Keeps a judge running on a store. The callbacks are called in a thread of its own."""

    def __init__(
        self,
        directory: Path,
        options: JudgeOptions,
        on_finding: Callable[[StoredFinding], None],
        notify: Callable[[str], None],
        on_change: Callable[[StoredFinding], None] = lambda _finding: None,
        on_request: Callable[[Served], None] = lambda _served: None,
    ) -> None:
        self._directory, self._options = directory.absolute(), options
        self._on_finding, self._notify, self._on_change = on_finding, notify, on_change
        self._on_request = on_request
        self._lock = threading.Lock()
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._supervise, name="judge", daemon=True)
        self._child: subprocess.Popen[bytes] | None = None
        self._progress = Progress()
        self._is_ready = False  # the child has opened the findings
        self._next_test = 0.0
        self._restarts = 0
        self._window: int | None = None  # that is being checked
        self._fatal_windows: list[int] = []
        self.has_skipped_requests = False  # a check has given up on one

    def start(self) -> None:
        """Return at once. Raises UsageError if the stored findings are of a newer version."""
        require_known_version(self._directory)
        self._thread.start()

    def test_findings(self) -> None:
        """A reader has met damage. A new child tests the file, and sets it aside if it must."""
        with self._lock:
            if self._child is not None and self._is_ready and time.monotonic() >= self._next_test:
                self._next_test = time.monotonic() + _STEADY_S
                self._child.kill()

    def stop_awaiting_tests(self) -> None:
        """Call it repeatedly, since a child that is still starting is not told."""
        if (child := self._child) and child.stdin and self._is_ready:
            with suppress(OSError, ValueError):  # it has just died
                child.stdin.write(b"\n")
                child.stdin.flush()

    def stop(self) -> None:
        """End the child at once. The next one repeats what it had not committed."""
        with self._lock:
            self._stopping.set()
            if self._child is not None:
                self._child.kill()
        if self._thread.is_alive():
            self._thread.join()

    @property
    def pid(self) -> int | None:
        """The id of the child, while there is one."""
        child = self._child
        return None if child is None else child.pid

    def status(self) -> JudgeStatus:
        progress = self._progress
        lag_ns = 0 if progress.due_since is None else time.time_ns() - progress.due_since
        return JudgeStatus(
            running=self._child is not None,
            restarts=self._restarts,
            lag_seconds=max(lag_ns, 0) / 1e9,
            spans_checked=progress.spans_checked,
            spans_waiting=progress.spans_waiting,
            unchecked=progress.unchecked,
            position=progress.position,
            findings_problem=_SET_ASIDE if progress.has_set_aside else None,
        )

    def _supervise(self) -> None:
        pause_s = _PAUSE_S_MIN
        while True:
            started = time.monotonic()
            try:
                ending = self._run_child()
            except OSError as error:
                ending = f"could not be started: {error}"
            if self._stopping.is_set():
                return
            if self._progress.due_since is None:
                self._progress = msgspec.structs.replace(self._progress, due_since=time.time_ns())
            if time.monotonic() - started > _STEADY_S:
                pause_s = _PAUSE_S_MIN
            self._notify(f"the checking process {ending}; restarting it in {pause_s:g} s")
            if self._stopping.wait(pause_s):
                return
            self._restarts += 1
            pause_s = min(2 * pause_s, _PAUSE_S_MAX)

    def _run_child(self) -> str:
        """Listen to one child until it ends, and say how it did."""
        with self._lock:
            if self._stopping.is_set():
                return "was stopped"
            child = self._child = start_child(
                _COMMAND,
                is_urgent=self._options.is_watched,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
            )
            self._is_ready = False
        requests, answers = cast("IO[bytes]", child.stdin), cast("IO[bytes]", child.stdout)
        try:
            with suppress(OSError):  # it has died already
                pickle.dump((self._directory, self._options, self._find_fatal_window()), requests)
                requests.flush()
            for line in answers:
                with suppress(msgspec.DecodeError):  # it died within the line
                    self._receive(msgspec.json.decode(line, type=Message))
        finally:
            with suppress(OSError):
                requests.close()
            answers.close()
            status = child.wait()
            self._child = None
        if self._window is not None:
            self._fatal_windows = [*self._fatal_windows, self._window][-_DEATHS_MAX:]
            self._window = None
        return f"was ended by signal {-status}" if status < 0 else f"ended with status {status}"

    def _find_fatal_window(self) -> int | None:
        windows = self._fatal_windows
        return windows[0] if len(windows) == _DEATHS_MAX and len(set(windows)) == 1 else None

    def _receive(self, message: Message) -> None:
        match message:
            case Progress():
                self._progress, self._is_ready = message, True
            case Checking(window):
                self._window = window
                if window is None:
                    self._fatal_windows = []
            case Damage(line):
                announce_damage(self._directory, line)
            case Notice(text):
                self._notify(text)
            case Served():
                self.has_skipped_requests |= not message.is_fully_checked
                try:
                    self._on_request(message)
                except Exception as error:  # noqa: BLE001 - the checks must go on
                    self._notify(f"cannot report the request {message.name}: {error}")
            case NewFinding(finding) | NewState(finding):
                report = self._on_finding if isinstance(message, NewFinding) else self._on_change
                try:
                    report(finding)
                except Exception as error:  # noqa: BLE001 - the checks must go on
                    self._notify(f"cannot report the finding {finding.code}: {error}")
