"""The names under which waits between processes are recorded.

A wait names the *resources* that could end it. A *census* lists the program's processes, the
resources of each, and the threads that the kernel showed to be asleep at one moment.
"""

from __future__ import annotations

from enum import StrEnum
from typing import Final

from spanproof.vocabulary import concurrency

ROOT_PID: Final = "spanproof.standstill.root_pid"
CENSUS_NS: Final = "spanproof.standstill.census_time_ns"
NEEDS: Final = "spanproof.wait.needs"
SLEEP: Final = "spanproof.wait.sleep"
RETRIES_NS: Final = "spanproof.wait.retries_since_ns"
WAIT_KEYS: Final = (NEEDS, SLEEP, RETRIES_NS)

LAST_FACTS: Final = concurrency.LAST_FACTS  # a span

PROCESS: Final = "spanproof.process"  # an event
PID: Final = "spanproof.process.pid"
PARENT: Final = "spanproof.process.parent_pid"
NAME: Final = "spanproof.process.name"
HAS: Final = "spanproof.process.has"
STREAMS: Final = "spanproof.process.streams"
SLEEPS: Final = "spanproof.process.sleeps"
PROCESS_KEYS: Final = (PID, PARENT, NAME, HAS, STREAMS, SLEEPS)


class Resource(StrEnum):
    """The kinds of resources. A resource is written as `kind:id`."""

    READER = "reader"  # the read end of a pipe, by inode
    WRITER = "writer"
    SOCKET = "socket"
    PEER = "peer"  # the other end of that socket
    FILE = "file"  # any lock on a file
    FILE_WRITE = "file_write"  # an exclusive one
    LOCK = "lock"
    PERMIT = "permit"  # of a semaphore
    EXIT = "exit"  # the end of a process
    WORKER = "worker"  # a process of a pool
    LOCAL = "local"  # any thread of the waiter's process
    PROGRAM = "program"  # any thread of any process

    def of(self, identifier: object) -> str:
        """Return the resource of this kind with that id."""
        return f"{self.value}:{identifier}"


def split_resource(resource: str) -> tuple[str, str]:
    """Return a resource's kind and id."""
    kind, _colon, identifier = resource.partition(":")
    return kind, identifier


class ProcessFact(StrEnum):
    """The kinds of facts about processes. `object` is a resource where nothing else is said."""

    NAMED = "named"  # `detail` is the resource's name
    PAIRED = "paired"  # `detail` is the other socket of a duplex pipe
    HOLDS = "holds"  # `detail` is a `Holding`
    ENDED = "process_ended"  # `detail` is the exit status, or the name of a signal
    RAISED = "process_raised"  # `detail` is the class of the exception, `who` a worker's stage
    STOPPED = "process_stopped"
    WORKER_DIED = "worker_died"  # as ENDED, while a result was outstanding
    POOL_THREAD_DIED = "pool_thread_died"  # `object` is the thread's role
    POOL_TERMINATED = "pool_terminated"
    ITEM_DROPPED = "item_dropped"  # by a queue's feeder; `detail` is the class of the exception
    THREAD_LOST = "thread_lost"  # `place` is the fork
    HELD_OUTSIDE = "held_outside"  # `who` is the id of a process that is not the program's


class Holding(StrEnum):
    """How a resource is held."""

    OWNED = "owned"  # only the holder releases it
    TAKEN = "taken"  # anyone may release it
    TRANSACTION = "transaction"  # of SQLite
    CONNECTED = "connected"  # by an SQLite connection that was opened at `place`, or by another


MEANINGS: Final = {
    ROOT_PID: ("int", "the program's first process", "4710"),
    CENSUS_NS: ("int", "when the processes were listed", "1700000000000000000"),
    NEEDS: (
        "string[]",
        f"resources, any of which can end the wait, as `kind:id`: {', '.join(Resource)}",
        '["writer:8812"]',
    ),
    SLEEP: (
        "string",
        "identifies a sleep without a time-out: the thread's id and its context switches",
        "4711:35",
    ),
    RETRIES_NS: ("int", "since when it has tried to lock a file", "1700000000000000000"),
    PID: ("int", "a living process of the program", "4711"),
    PARENT: ("int", "its parent", "4710"),
    NAME: ("string", "the name of its executable", "sort"),
    HAS: ("string[]", "its pipes, sockets and file locks", '["reader:8812"]'),
    STREAMS: ("string[]", "its stdin, stdout and stderr", '["reader:8812", "", ""]'),
    SLEEPS: ("string[]", "the sleeps of its threads at the time of the list", '["4711:35"]'),
}
