"""A fork of the application that keeps the moment before one request, and waits for jobs.

It is no child of the application, which so cannot notice it, and it has a session of its own. So
it outlives the application, and ends with its connection to `dev`.
"""

from __future__ import annotations

import _socket
import asyncio
import gc
import io
import os
import select
import signal
import sys
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from ... import guard, spool
from ...objects import peek
from ...system import Held
from ..copies.snapshots import Snapshots
from ..copies.uncommitted import read_uncommitted
from ..heap import Heap
from ..model import NotReplayedError, Store
from ..processes import Channel, fork, kill, read_seconds, wait_for_input
from ..replaying import leave_program
from ..sandbox.system_calls import call_kernel
from .messages import PROCESS_NAME, DevChannel, Result, Visit
from .racing import Site, do_jobs

if TYPE_CHECKING:
    from .watching import Recording

_SECONDS_MAX: Final = 5  # that a request waits for its fork
_READING_MAX: Final = 4  # forks that may be reading data at once, each with a connection
_PR_SET_NAME: Final = 15

_reading: Final[list[Channel]] = []  # each is closed by its fork when that has the data


class Fork:
    """The application's handle on it. Raises NotReplayedError."""

    def __init__(self, recording: Recording) -> None:
        self.stores: list[Store] = []  # that it has
        if peek(sys.modules.get("gevent.monkey"), "saved") or "eventlet.wsgi" in sys.modules:
            raise NotReplayedError("a fork would go on with all greenlets of gevent or eventlet")
        for channel in [one for one in _reading if wait_for_input([one.descriptor], 0)]:
            _reading.remove(channel)
            channel.close()
        if len(_reading) >= _READING_MAX:
            raise NotReplayedError("requests came faster than their data could be copied")
        collects = gc.isenabled()
        gc.disable()  # the fork must finalise nothing, such as a connection of another thread
        try:
            self._channel, theirs = Channel.make_pair()
            try:
                _wait_for_end(fork(partial(_detach, recording, theirs)))
            finally:
                theirs.close()
        except OSError as error:
            raise NotReplayedError(f"the application cannot fork: {error.strerror}") from None
        finally:
            if collects:
                gc.enable()

    def copy(self, stores: list[Store], holders: list[Any]) -> None:
        """Return when the request may write to these. `holders` lead to its connections."""
        self.stores += stores
        with suppress(EOFError):
            self._channel.send(("copy", stores))
            while wait_for_input([self._channel.descriptor], _SECONDS_MAX):
                if (message := self._channel.receive()) is None:
                    return
                self._channel.send(read_uncommitted(Heap(holders), *message))
        self._channel.close()
        raise NotReplayedError(f"its data were not copied within {_SECONDS_MAX} s")

    def end(self, visit: Visit | None, stores: list[Store]) -> None:
        """Without a visit, the fork ends."""
        self._channel.socket.settimeout(_SECONDS_MAX)
        with suppress(EOFError, OSError):
            self._channel.send(("end", visit, stores))
            if self.stores:
                _reading.append(self._channel)
                return
        self._channel.close()


def _wait_for_end(child: int) -> None:
    deadline = read_seconds() + _SECONDS_MAX
    with suppress(ChildProcessError):  # the application may collect all its children
        while not os.waitpid(child, os.WNOHANG)[0]:
            if read_seconds() > deadline:
                kill(child)
                return
            select.poll().poll(1)


def _detach(recording: Recording, program: Channel) -> None:
    """All this is done before the request goes on, after which the application may end."""
    os.setsid()
    call_kernel("prctl", _PR_SET_NAME, PROCESS_NAME.encode())
    folder, name = os.path.split(spool.races)
    socket = _socket.socket(_socket.AF_UNIX)
    socket.connect(f"/proc/self/fd/{Held.open(folder, os.O_PATH)}/{name}")  # its path may be long
    fork(partial(_stay, recording, program, DevChannel(socket)))


def _stay(recording: Recording, program: Channel, dev: DevChannel) -> None:
    isolation = leave_program(program, dev)
    signal.signal(signal.SIGTERM, signal.SIG_IGN)  # it would interrupt the removal of the copies
    guard.switch_all_off()
    asyncio._set_running_loop(None)
    sys.stdout = sys.stderr = io.TextIOWrapper(io.FileIO(os.devnull, "w"), errors="replace")
    snapshots = Snapshots()
    while (message := program.receive())[0] == "copy":
        for store in message[1]:
            snapshots.begin(store, program.ask, has_uncommitted=recording.is_test)
        if recording.is_test:  # its next statement may need a lock on all tables
            snapshots.finish()
        program.send(None)
        snapshots.finish()
    program.close()
    _, visit, stores = message
    if visit is None:
        return
    dev.send(visit)
    site = Site(recording, isolation, snapshots, stores, dev)
    while True:
        # A supervisor touches every object, and so would leave this process with a whole heap.
        if (job := dev.receive()) and os.waitpid(fork(partial(do_jobs, site, job)), 0)[1]:
            dev.send(Result(error=NotReplayedError("the process that runs the replay was killed")))
