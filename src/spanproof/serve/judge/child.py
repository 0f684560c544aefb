"""The judge's process. It reads its task from standard input, and ends when that is closed.

Any byte after the task says that the command has ended, so that no more tests are to come.
"""

from __future__ import annotations

import os
import pickle
import sqlite3
import sys
import threading
import time
from contextlib import closing, suppress
from pathlib import Path
from typing import IO, TYPE_CHECKING, Final

from spanproof.guards.workers import ignore_keyboard

if TYPE_CHECKING:
    from spanproof.serve.judge.messages import Message

_NICENESS: Final = 10
_PAUSE_S: Final = 0.2
_WATCHED_PAUSE_S: Final = 0.1
_TESTS_PAUSE_S: Final = 0.5


def main() -> int:
    """Run until the server closes the pipe. Return 1 if the store cannot be read or written."""
    ignore_keyboard()  # the server ends it, after its last requests
    output = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)  # whatever a check prints must not get between the messages
    try:
        directory, options, fatal_window = pickle.load(sys.stdin.buffer)  # noqa: S301 - the parent's
    except (EOFError, pickle.UnpicklingError):
        return 0
    if hasattr(os, "nice") and not options.is_watched:
        with suppress(OSError):
            os.nice(_NICENESS)
    command_ended = threading.Event()
    threading.Thread(target=_end_with_parent, args=(command_ended,), daemon=True).start()

    from spanproof.errors import SpanproofError
    from spanproof.formats.store.directory import damage_listeners
    from spanproof.serve.judge.core import Judge
    from spanproof.serve.judge.messages import Damage, Notice

    def send(message: Message) -> None:
        _write(output, message)

    damage_listeners.append(lambda _directory, line: send(Damage(line)))
    try:
        with (
            closing(_wait_for_turn(directory)),
            closing(Judge(directory, options, send, time.time_ns, fatal_window)) as judge,
        ):
            while True:
                if command_ended.is_set():
                    judge.stop_awaiting_tests()
                if judge.step():
                    continue
                if judge.is_awaiting_tests():
                    command_ended.wait(_TESTS_PAUSE_S)
                else:
                    time.sleep(_WATCHED_PAUSE_S if options.is_watched else _PAUSE_S)
    except (SpanproofError, OSError, sqlite3.Error) as error:
        send(Notice(f"cannot check the stored spans: {error}"))
        return 1


def _end_with_parent(command_ended: threading.Event) -> None:
    with suppress(OSError):
        while os.read(0, 1):
            command_ended.set()
    os._exit(0)  # even within a check; what is not committed is done again


def _write(output: IO[bytes], message: Message) -> None:
    import msgspec

    try:
        output.write(msgspec.json.encode(message) + b"\n")
        output.flush()
    except OSError:  # the server is gone
        os._exit(0)


def _wait_for_turn(directory: Path) -> sqlite3.Connection:
    """Wait until the judge of a killed server has ended too, and hold its lock.

    An open transaction on an empty SQLite file is a lock that every system drops with its process.
    """
    from spanproof.serve.faults.tables import connect_privately, locate_database

    lock = connect_privately(locate_database(directory).with_name("lock"))
    lock.isolation_level = None
    while True:
        try:
            lock.execute("BEGIN EXCLUSIVE")
        except sqlite3.OperationalError as error:
            if error.sqlite_errorcode != sqlite3.SQLITE_BUSY:
                raise
        else:
            return lock


if __name__ == "__main__":
    sys.exit(main())
