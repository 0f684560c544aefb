"""Starts the supervisor of a replay, and waits for its result.

The supervisor has a session of its own, so Ctrl-C does not reach it. It stops and removes the
copies when its channel closes, however the program has ended.
"""

from __future__ import annotations

import _socket
import faulthandler
import gc
import os
import re
import signal
import sqlite3
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from typing import Any, NamedTuple

from .comparing import Oracle
from .copies.collection import Copies
from .copies.folder import describe_full_disk
from .copies.postgres_clients import ServerError
from .copies.snapshots import Snapshots
from .copies.uncommitted import read_uncommitted
from .curing import note_cure
from .heap import Heap, Remember
from .hooks import caches, django, files, instances, sqlalchemy, threads
from .indexes import Trial
from .lazy_locks import note_lazy_lock
from .mocks import Attributes, remove_mocks
from .model import NAMES, NotReplayedError, Race, Setup
from .processes import Channel, fork
from .sandbox.inheritance import SharedMemory, replace_descriptors
from .searching import find_race
from .staging import Stage
from .timeline import Timeline
from .worker import Setting, describe_own_failure

Function = Callable[[], object]
Plan = Callable[[Race], "Trial | None"]


def replay(first: Function, second: Function, plan: Plan = lambda _race: None) -> Race | None:
    """Return a race between the two, or None if there is none. Raise NotReplayedError otherwise.

    `plan` says which cures to try on a race.
    """
    django.warm_up()
    heap, (ours, theirs), supervisor = Heap(), Channel.make_pair(), 0
    try:
        supervisor = fork(lambda: _supervise(first, second, plan, heap, theirs))
        theirs.close()
        while (message := ours.receive())[0] != "result":
            ours.send(read_uncommitted(heap, *message))
    except EOFError:
        hint = "if it has left a copy of a PostgreSQL database, the next replay removes that"
        raise NotReplayedError("the process that runs the replay was killed", hint) from None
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


def _supervise(first: Function, second: Function, plan: Plan, heap: Heap, program: Channel) -> None:
    result: Race | NotReplayedError | None
    is_symmetric = first is second

    def complete(race: Race, oracle: Oracle) -> Race:
        race = note_lazy_lock(stage, add_setup(stage, race), is_symmetric=is_symmetric)
        return note_cure(stage, oracle, race, plan(race))

    try:
        gc.freeze()
        os.setsid()
        with open_stage(heap, leave_program(program), program.descriptor, program.ask) as stage:
            stage.functions.update(zip(NAMES, (first, second)))
            result = stage.attempt(
                lambda: find_race(stage.play, is_symmetric=is_symmetric, complete=complete)
            )
    except Exception as error:  # noqa: BLE001 - the program shows it, if it still listens
        result = explain_failure(error)
    program.send(("result", result))


class Isolation(NamedTuple):
    """What a fork has put aside, or put in the place of what it shared with the program."""

    mocks: Attributes
    trap: Channel  # takes the place of every inherited socket
    trapped: Channel
    memory: SharedMemory


def leave_program(*kept: Channel) -> Isolation:
    """Switch off its signal handlers, its debugger, its coverage and its probe, and cut it off."""
    mocks = remove_mocks()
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
    trap, trapped = Channel.make_pair()
    trapped.socket.shutdown(_socket.SHUT_WR)  # so an inherited connection seems to be closed
    replace_descriptors({one.descriptor for one in (*kept, trap, trapped)}, trap.descriptor)
    return Isolation(mocks, trap, trapped, SharedMemory())


@contextmanager
def open_stage(
    heap: Heap,
    isolation: Isolation,
    owner: int,
    ask_program: Callable[..., Any],
    snapshots: Snapshots | None = None,
    remember: Remember | None = None,
) -> Iterator[Stage]:
    """It has no functions yet. Input on the descriptor `owner` ends any run with EOFError."""
    for hooks in (threads, caches, django, sqlalchemy):
        hooks.detach(heap)
    mocks, trap, trapped, memory = isolation
    with ExitStack() as cleanup:
        copies, locks = Copies(cleanup, ask_program, snapshots), threads.list_free_locks(heap)
        aliases, folders = files.find_aliases(heap, remember), (copies.folder, copies.scratch)
        setting = Setting(heap, locks, mocks, aliases, *folders, trap.descriptor, set())
        stage = Stage({}, setting, copies, memory, owner, trapped.descriptor, [], Timeline())
        try:
            yield stage
        finally:
            stage.stop_spares()  # before their database is dropped


def add_setup(stage: Stage, race: Race) -> Race:
    """Return it with what its advice needs: the code's names for columns, and its `Setup`."""
    tables = {table for step in race.run.steps for table in step.tables}
    fields = instances.list_fields(stage.setting.heap, tables)
    release = getattr(sys.modules.get("sqlalchemy"), "__version__", "")
    setup = Setup(
        django_version=getattr(sys.modules.get("django"), "VERSION", ())[:2],
        sqlalchemy_version=tuple(map(int, re.findall(r"\d+", release)[:3])),
        nullable=tuple(column for column, field in fields.items() if field.is_nullable),
    )
    names = {column: field.name for column, field in fields.items()}
    return race._replace(attributes=names, setup=setup)


def explain_failure(error: Exception) -> NotReplayedError:
    """Call it while the error is being handled."""
    if isinstance(error, NotReplayedError):
        return error
    if full := describe_full_disk(error):
        return full
    if isinstance(error, ServerError):
        return NotReplayedError(f"the PostgreSQL database cannot be copied: {error}")
    if isinstance(error, sqlite3.DatabaseError):
        return NotReplayedError(f"the SQLite database cannot be copied: {error}")
    return describe_own_failure()
