"""The process between `dev` and its command. It ends what the command has started, in any case.

`dev` cannot clean up after SIGKILL, but this process then sees their socket close. On Linux it is a
subreaper (prctl(2)), so even a daemon that forks twice remains its descendant; `descendants` says
how it is found otherwise. It has a process group of its own, which a signal to that of `dev`
misses. The command is in the group of `dev`, and so keeps the terminal. The parked forks of
`--races` may outlive the command. They outlive `dev` only until they have removed their copies.

Its limits count the own time of the processes that it waits for (`guards/stopwatch.py`), so that a
busy machine gets none of them killed.

It is a script that needs only those two modules, the standard library and psutil, whose folder is
in SPANPROOF_LIBRARIES. Each message is a line of JSON:

    from dev   ["folder", PATH]   ["start", WORDS, ENVIRONMENT, CWD]   ["signal", NUMBER]
    to dev     ["failed", ERRNO]   ["started"]   ["ended", STATUS, PROCESSES THAT HAD TO BE ENDED]
"""

from __future__ import annotations

import json
import os
import select
import shutil
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

if __name__ == "__main__":  # it runs without `site`
    sys.path.append(str(Path(__file__).absolute().parents[3]))
    sys.path.append(os.environ["SPANPROOF_LIBRARIES"])

from spanproof.guards.stopwatch import Shares, Stopwatch, read_family, read_processes
from spanproof.serve.dev.descendants import Descendants

_PR_SET_PDEATHSIG: Final = 1
_PR_SET_CHILD_SUBREAPER: Final = 36
_OWN_END_S: Final = 2  # for what is still shutting down when the command has ended
_GRACE_S: Final = 5  # after a signal
_LOOK_S: Final = 1  # between two looks at the descendants, where there is no subreaper
_CLEANING_S: Final = 120  # dropping a database waits for a checkpoint
_MARK: Final = "SPANPROOF_RUN"
_PARKED: Final = "spanproof-race"  # as in `probe/races/serving/messages.py`
_PASSED_UP: Final = ("SIGHUP", "SIGINT", "SIGQUIT", "SIGTERM", "SIGUSR1", "SIGUSR2")


class _Supervisor:
    def __init__(self, channel: socket.socket) -> None:
        self._channel, self._folder = channel, ""
        self._dev, self._group = os.getppid(), int(sys.argv[2])
        self._command: subprocess.Popen[bytes] | None = None
        self._is_subreaper = _set_option(_PR_SET_CHILD_SUBREAPER, 1)  # QEMU refuses it
        self._descendants = Descendants(is_subreaper=self._is_subreaper)
        self._wakeup = socket.socketpair()

    def run(self) -> None:
        try:
            with suppress(ConnectionError):
                for kind, *values in self._list_messages():
                    if kind == "folder":
                        [self._folder] = values
                    elif kind == "start":
                        self._start(*values)
                    else:
                        self._send_signal(*values)
        finally:
            self._end_descendants(0, _PARKED)
            self._wait_for_parked()
            self._end_descendants(0)
            for _ in range(20):  # the checker of a killed `dev` may still be writing
                if self._folder and Path(self._folder).exists():
                    shutil.rmtree(self._folder, ignore_errors=True)
                    time.sleep(0.25)

    def _list_messages(self) -> Iterator[list[Any]]:
        """Until `dev` is gone. Between two of them, report the command's end."""
        woken, waking = self._wakeup
        waking.setblocking(False)
        signal.set_wakeup_fd(waking.fileno(), warn_on_full_buffer=False)
        signal.signal(signal.SIGCHLD, lambda _number, _frame: None)
        for number in map(signal.Signals.__getitem__, _PASSED_UP):
            if signal.getsignal(number) != signal.SIG_IGN:  # which the command inherits
                signal.signal(number, self._pass_up)
        rest, next_look = b"", 0.0
        while True:
            ready = select.select([self._channel, woken], [], [], 1)[0]  # SIGCHLD may be blocked
            if woken in ready:
                woken.recv(4096)
            if self._channel in ready:
                if not (data := self._channel.recv(1 << 16)):
                    return
                *lines, rest = (rest + data).split(b"\n")
                yield from map(json.loads, lines)
            if not self._is_subreaper and time.monotonic() >= next_look:
                self._descendants.find()
                next_look = time.monotonic() + _LOOK_S
            self._reap()
            if self._command and (status := self._command.returncode) is not None:
                self._command = None
                self._reply("ended", status, self._end_descendants(_OWN_END_S, _PARKED))

    def _pass_up(self, number: int, _frame: object) -> None:
        """A signal to the command's parent is meant for `dev`."""
        if self._group and os.getppid() == self._dev:
            os.kill(self._dev, number)

    def _reply(self, *message: object) -> None:
        self._channel.sendall(f"{json.dumps(message)}\n".encode())

    def _start(self, words: list[str], environment: dict[str, str], folder: str) -> None:
        if not self._is_subreaper:
            environment[_MARK] = os.urandom(8).hex()
            self._descendants.mark = _MARK, environment[_MARK]
        try:
            self._command = subprocess.Popen(  # noqa: S603 - the user's own command
                words,
                env=environment,
                cwd=folder,
                process_group=self._group or None,
                preexec_fn=lambda: _set_option(_PR_SET_PDEATHSIG, signal.SIGKILL),  # noqa: PLW1509 - there is one thread
            )
        except OSError as error:
            self._reply("failed", error.errno)
        else:
            self._reply("started")

    def _send_signal(self, number: int) -> None:
        """SIGINT goes where a terminal would send it: a shell waits until its child has had it."""
        if self._command:
            found = self._descendants.find()  # in any case, since the signal may orphan them
            others = found if number == signal.SIGINT else []
            for pid in dict.fromkeys([self._command.pid, *others]):
                with suppress(OSError):
                    if pid == self._command.pid or os.getpgid(pid) == self._group:
                        os.kill(pid, number)

    def _reap(self) -> bool:
        """Collect the children that have ended, and return whether any is left."""
        try:
            while (ended := os.waitpid(-1, os.WNOHANG))[0]:
                if self._command and ended[0] == self._command.pid:
                    self._command.returncode = os.waitstatus_to_exitcode(ended[1])
        except ChildProcessError:
            return False
        return True

    def _wait_for_parked(self) -> None:
        """They end by themselves. A signal would leave their copies of the user's data behind."""
        stopwatch = Stopwatch(read_family)
        while self._reap() and stopwatch.read() < _CLEANING_S:
            if {*self._descendants.find()} <= {*self._descendants.find(_PARKED)}:
                break
            time.sleep(0.05)

    def _end_descendants(self, patience_s: float, spared: str = "") -> int:
        """Wait, ask them to end, and then kill them. Return how many got a signal.

        Processes with the name `spared` stay, and so do their descendants.
        """
        sent: set[tuple[int, int]] = set()
        for number, seconds in (
            (0, patience_s),
            (signal.SIGTERM, _GRACE_S),
            (signal.SIGKILL, _GRACE_S),
        ):
            stopwatch = Stopwatch(lambda: self._read_shares(spared), first={})
            while (self._reap() or not self._is_subreaper) and stopwatch.read() < seconds:
                if not (left := self._descendants.find(spared)):
                    break
                for pid in left if number else ():
                    if (pid, number) not in sent:
                        sent.add((pid, number))
                        with suppress(OSError):  # it has ended, or runs as another user
                            os.kill(pid, number)
                time.sleep(0.05)
        return len({pid for pid, _number in sent})

    def _read_shares(self, spared: str) -> Shares:
        """`dev` counts too: it may still have to read the catalog of a database among them."""
        return read_processes([self._dev, *self._descendants.find(spared)])


def _set_option(option: int, value: int) -> bool:
    """Return whether the system has taken it."""
    if sys.platform != "linux":
        return False
    import ctypes

    return not ctypes.CDLL(None).prctl(option, *map(ctypes.c_ulong, (value, 0, 0, 0)))


if __name__ == "__main__":
    _Supervisor(socket.socket(fileno=int(sys.argv[1]))).run()
