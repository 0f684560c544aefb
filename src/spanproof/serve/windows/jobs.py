"""Runs a command in a job object, whose processes the system ends if this one ends in any way.

Source: Microsoft, "Job Objects", "Nested Jobs" and the structures of winnt.h.
"""

from __future__ import annotations

import ctypes
import signal
import struct
import subprocess
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, Final, Self

from spanproof.serve.windows.commands import write_command_line

_ACCOUNTING, _EXTENDED = 1, 9  # classes of information
_COUNTS: Final = struct.Struct("40x I 4x")  # of which only ActiveProcesses matters here
_LIMITS: Final = struct.Struct("16x I 124x")  # and of these only LimitFlags
_ALLOWS_BREAKAWAY, _HOLDS_NO_CHILDREN, _KILLS_ON_CLOSE = 0x800, 0x1000, 0x2000
_SUSPENDED: Final = 4
_ENDED_BY_CTRL_C: Final = 0xC000013A
_KILLED: Final = 137  # what a shell elsewhere gives after SIGKILL
_OWN_END_S: Final = 2  # for what is still shutting down when the command has ended
_KILLING_S: Final = 5
_POLL_S: Final = 0.05

_windows: Final[Any] = ctypes  # for the names that it has only there


class Job:
    """One command. Without `ends_descendants`, the processes that it starts are left alone."""

    def __init__(self, *, ends_descendants: bool) -> None:
        self.n_left_behind = 0  # the processes that had to be ended after the command
        self._system = _windows.WinDLL("kernel32", use_last_error=True)
        self._system.CreateJobObjectW.restype = ctypes.c_void_p
        # A child that asks to leave the job would otherwise fail to start.
        self._flags = _KILLS_ON_CLOSE | _ALLOWS_BREAKAWAY
        self._flags |= 0 if ends_descendants else _HOLDS_NO_CHILDREN

    def start(self, words: Sequence[str], environment: Mapping[str, str]) -> Self:
        """Raises OSError if the command cannot be run."""
        line = write_command_line(words, environment)
        self._handle = ctypes.c_void_p(self._system.CreateJobObjectW(None, None))
        limits = _LIMITS.pack(self._flags)
        _check(self._system.SetInformationJobObject(self._handle, _EXTENDED, limits, len(limits)))
        # It is suspended until it is in the job, so that it starts nothing outside.
        self._command = subprocess.Popen(line, env=environment, creationflags=_SUSPENDED)  # noqa: S603 - the user's own command
        process = ctypes.c_void_p(vars(self._command)["_handle"])  # it has no public name
        try:
            _check(self._system.AssignProcessToJobObject(self._handle, process))
        except OSError:
            self._command.kill()
            raise
        _windows.WinDLL("ntdll").NtResumeProcess(process)  # Popen has closed the thread's handle
        return self

    def send_signal(self, _number: int, /) -> None:
        """Windows can ask only a whole console to end, so any signal kills the command."""
        self.kill()

    def kill(self) -> None:
        self._system.TerminateJobObject(self._handle, _KILLED)

    def wait(self) -> int:
        """Return the command's status as `Popen` does elsewhere, once its processes have ended."""
        while (status := self._command.returncode) is None:
            with suppress(subprocess.TimeoutExpired):  # no handler of a signal runs during a wait
                self._command.wait(_POLL_S)
        self.n_left_behind = self._wait_until_empty(_OWN_END_S)
        self.kill()
        self._wait_until_empty(_KILLING_S)  # or they would still hold their ports and files
        self._system.CloseHandle(self._handle)
        self._handle = ctypes.c_void_p()
        return -signal.SIGINT if status == _ENDED_BY_CTRL_C else status

    def _wait_until_empty(self, seconds: float) -> int:
        """Return how many processes are left."""
        counts, end = ctypes.create_string_buffer(_COUNTS.size), time.monotonic() + seconds
        query = self._system.QueryInformationJobObject
        while True:
            query(self._handle, _ACCOUNTING, counts, len(counts), None)
            [n_left] = _COUNTS.unpack(counts)
            if not n_left or time.monotonic() >= end:
                return int(n_left)
            time.sleep(_POLL_S)


def _check(has_succeeded: int) -> None:
    if not has_succeeded:
        raise _windows.WinError(_windows.get_last_error())
