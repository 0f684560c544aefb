"""Starts the supervisor of a replay, and waits for its result.

The supervisor has a session of its own, so Ctrl-C does not reach it. It stops and removes the
copies when its channel closes, however the program has ended.
"""

from __future__ import annotations

import _socket
import faulthandler
import gc
import os
import signal
import sqlite3
import sys
import threading
from collections.abc import Callable
from contextlib import ExitStack, suppress
from typing import Any

from .copies.collection import Copies
from .copies.postgres_clients import ServerError
from .copies.uncommitted import read_postgres, read_sqlite
from .heap import Heap
from .hooks import caches, django, files, instances, sqlalchemy, threads
from .mocks import remove_mocks
from .model import NAMES, POSTGRESQL, NotReplayedError, Race
from .processes import Channel, fork
from .sandbox.inheritance import SharedMemory, replace_descriptors
from .scheduling import Stage
from .searching import find_race
from .worker import Setting, describe_own_failure

Function = Callable[[], object]


def replay(first: Function, second: Function) -> Race | None:
    """Return a race between the two, or None if there is none. Raise NotReplayedError otherwise."""
    django.warm_up()
    heap, (ours, theirs), supervisor = Heap(), Channel.make_pair(), 0
    try:
        supervisor = fork(lambda: _supervise(first, second, heap, theirs))
        theirs.close()
        while (message := ours.receive())[0] != "result":
            ours.send(_read_uncommitted(heap, *message))
    except EOFError:
        raise NotReplayedError("the process that runs the replay was killed") from None
    finally:
        heap.clear()
        ours.close()
        theirs.close()
        if supervisor:
            with suppress(ChildProcessError):  # the program may collect all its children
                os.waitpid(supervisor, 0)
    if isinstance(result := message[1], NotReplayedError):
        raise result
    return result


def _read_uncommitted(heap: Heap, system: str, *arguments: Any) -> object:
    try:
        read: Callable[..., object] = read_postgres if system == POSTGRESQL else read_sqlite
        return read(heap, *arguments)
    except (NotReplayedError, ServerError) as error:
        return error


def _supervise(first: Function, second: Function, heap: Heap, program: Channel) -> None:
    result: Race | NotReplayedError | None
    try:
        mocks = remove_mocks()
        _leave_program()
        trap, trapped = Channel.make_pair()
        trapped.socket.shutdown(_socket.SHUT_WR)  # so an inherited connection seems to be closed
        own = {program.descriptor, trap.descriptor, trapped.descriptor}
        replace_descriptors(own, trap.descriptor)
        memory = SharedMemory()
        for hooks in (threads, caches, django, sqlalchemy):
            hooks.detach(heap)
        with ExitStack() as cleanup:
            copies, locks = Copies(cleanup, program.ask), threads.list_free_locks(heap)
            aliases, folders = files.find_aliases(heap), (copies.folder, copies.scratch)
            setting = Setting(heap, locks, mocks, aliases, *folders, trap.descriptor, set())
            functions = dict(zip(NAMES, (first, second)))
            stage = Stage(
                functions, setting, copies, memory, program.descriptor, trapped.descriptor, []
            )
            try:
                result = find_race(stage.play, is_symmetric=first is second)
            finally:
                stage.stop_spares()  # before their database is dropped
        if result:
            tables = {table for step in result.run.steps for table in step.tables}
            result.attributes.update(instances.name_columns(heap, tables))
    except NotReplayedError as error:
        result = error
    except ServerError as error:
        result = NotReplayedError(f"the PostgreSQL database cannot be copied: {error}")
    except sqlite3.DatabaseError as error:
        result = NotReplayedError(f"the SQLite database cannot be copied: {error}")
    except Exception:  # noqa: BLE001 - the program shows it, if it still listens
        result = describe_own_failure()
    program.send(("result", result))


def _leave_program() -> None:
    """Switch off its signal handlers, its debugger, its coverage and its probe."""
    gc.freeze()
    os.setsid()
    sys.settrace(None)
    threading.settrace(None)
    sys.dont_write_bytecode = True
    faulthandler.disable()
    signal.set_wakeup_fd(-1)
    for number in signal.valid_signals():
        if callable(signal.getsignal(number)) or number == signal.SIGCHLD:
            signal.signal(number, signal.SIG_DFL)
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)  # so that the copies are removed
    for name in ("spanproof.probe.spool", "_spanproof_probe.spool"):
        if spool := sys.modules.get(name):
            vars(spool)["folder"] = ""
