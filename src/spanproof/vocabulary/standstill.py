"""The names under which a program that stands still is recorded.

A span `spanproof.standstill` has an event for each thread and task: where it is, what it waits
for, and who could end that. The span ends when the program goes on by itself, so one that is open
says that the program hung when it was last seen.
"""

from __future__ import annotations

from collections.abc import Sequence
from enum import StrEnum
from typing import Final, NamedTuple

from spanproof.vocabulary import concurrency, interprocess
from spanproof.vocabulary.concurrency import CODE_LINE, CODE_PATH, PROC, STACK

STANDSTILL: Final = concurrency.STANDSTILL
STILL_MS: Final = "spanproof.standstill.still_ms"
WHOLE: Final = "spanproof.standstill.whole"
INTERRUPTED: Final = "spanproof.standstill.interrupted"
HANDLED: Final = "spanproof.standstill.handled"
FORKED: Final = "spanproof.standstill.forked"
ATTACHED: Final = "spanproof.standstill.attached"
OMITTED: Final = "spanproof.standstill.omitted"

STANDING: Final = "spanproof.standing"  # the event; it has the task's name, place and stack too
FUNCTION: Final = "code.function.name"
DOING: Final = "spanproof.wait.kind"
OBJECT: Final = "spanproof.wait.object"
ENDS_BY: Final = "spanproof.wait.ends_by"
WAITS_FOR: Final = "spanproof.wait.for"
HELD_AT: Final = "spanproof.wait.held_at"
CHILD_PID: Final = "spanproof.wait.pid"
POLLS: Final = "spanproof.wait.polls"
BEHIND: Final = "spanproof.wait.behind"
BLOCKS_LOOP: Final = "spanproof.wait.blocks_loop"
DAEMON: Final = "spanproof.task.daemon"
IS_TASK: Final = "spanproof.task.async"
HOLDERS: Final = "spanproof.wait.holders"
TAKEN_AT: Final = "spanproof.wait.taken_at"

FACT: Final = "spanproof.fact"  # an event
FACT_KIND: Final = "spanproof.fact.kind"
FACT_WHO: Final = "spanproof.fact.who"
FACT_DETAIL: Final = "spanproof.fact.detail"
FACT_PLACE: Final = "spanproof.fact.place"
FACT_OBJECT: Final = "spanproof.fact.object"
FACT_CONCERNS: Final = "spanproof.fact.concerns"
FACT_KEYS: Final = (FACT_KIND, FACT_WHO, FACT_DETAIL, FACT_PLACE, FACT_OBJECT, FACT_CONCERNS)


class Fact(NamedTuple):
    """Something that has happened and may explain a wait. The fields match `FACT_KEYS`."""

    kind: str
    who: str = ""
    detail: str = ""
    place: str = ""
    object: str = ""
    concerns: tuple[str, ...] = ()

    def to_attributes(self) -> dict[str, Sequence[str]]:
        """Return the attributes of its event."""
        return {key: value for key, value in zip(FACT_KEYS, self, strict=True) if value}


class LocalFact(StrEnum):
    """The kinds of facts that involve only one process."""

    JOB_FAILED = "job_failed"  # and nobody has read its future
    TASK_FAILED = "task_failed"  # and nobody has awaited it
    THREAD_FAILED = "thread_failed"
    CALLBACK_FAILED = "callback_failed"  # in an event loop
    ERROR_REFUSED = "error_refused"  # by the future of asyncio that should have passed it on
    HELD_BY_GROUP = "held_by_group"  # a task failed, and its group waits for the others
    HANDLES_ERROR = "handles_error"  # it waits in an `except`, a `finally` or an `__exit__`
    LOCK_FILE_LEFT = "lock_file_left"
    SWALLOWED_CANCELLATION = "swallowed_cancellation"  # the detail is who cancelled
    CATCHES_CANCELLATION = "catches_cancellation"  # a handler on the stack of such a task
    STUCK_IN_CLEANUP = "stuck_in_cleanup"  # while it handles its cancellation
    OUTLIVES_SCOPE = "outlives_scope"  # which is cancelled, and no handler was found
    SHIELDED = "shielded"  # from a scope that is cancelled
    CANCELLED_IN_THREAD = "cancelled_in_thread"
    JOB_AT_SHUTDOWN = "job_at_shutdown"
    JOBS_CANCELLED = "jobs_cancelled"
    CONSUMER_ENDED = "consumer_ended"
    WORKERS_RETIRED = "workers_retired"
    ENTERED_TWICE = "entered_twice"  # a lock or pool of the program's own making
    ENDLESS_LOOP = "endless_loop"
    NOT_RELEASED = "not_released"
    SUSPENDED_GENERATOR = "suspended_generator"  # it holds a lock across a yield
    SIGNALLER = "signaller"  # the line that should end the wait
    EVENT_CLEARED = "event_cleared"
    NO_CONSUMER = "no_consumer"
    CHANNEL_UNREAD = "channel_unread"
    CONSUMER_PUTS = "consumer_puts"
    WORKERS_BLOCKED = "workers_blocked"
    THREAD_SENSITIVE = "thread_sensitive"  # calls of asgiref's `sync_to_async` share a thread
    OWN_PRODUCER = "own_producer"
    SIGNALLER_WAITS = "signaller_waits"
    READER_WAITS = "reader_waits"
    SETTER_WAITS = "setter_waits"
    LOOP_STOPPED = "loop_stopped"
    LOOP_CLOSED = "loop_closed"
    FOREIGN_LOOP = "foreign_loop"
    SIGNAL_REENTRY = "signal_reentry"
    SIGNAL_NOTIFIES = "signal_notifies"  # a handler wakes the very wait that it interrupted
    SIGNAL_WAITS = "signal_waits"  # for a thread that needs a lock of the interrupted code
    FINALISER_REENTRY = "finaliser_reentry"
    NOT_RETURNED = "not_returned"  # the taker of a connection or permit has ended
    HOLDS_ALL = "holds_all"  # the waiter has all connections or permits itself
    NOT_STARTED = "not_started"  # it has not called `task_status.started()`
    SEND_END_OPEN = "send_end_open"


class Doing(StrEnum):
    """What a thread or task is at."""

    MOVES = "moves"  # it does recorded operations
    RUNS = "runs"  # it does none, but is seen at different lines
    CALL = "call"  # a function written in C does not return
    SLEEP = "sleep"
    SOCKET = "socket"
    PIPE_READ = "pipe_read"
    PIPE_WRITE = "pipe_write"
    PROCESS = "process"  # the end of a child
    IMPORT = "import"
    LOCK = "lock"
    OTHER_LOCK = "other_lock"  # that is not recorded
    SHARED_LOCK = "shared_lock"  # of `multiprocessing`
    FILE_LOCK = "file_lock"
    DATABASE = "database"  # a lock of SQLite
    NOTIFY = "notify"  # for the waiters of a `multiprocessing.Condition` to wake up
    UNSEEN = "unseen"  # a process without stacks, in no wait that is understood
    FORKED_LOCK = "forked_lock"  # held by a thread that stayed in the parent
    JOIN = "join"  # the end of threads or tasks
    EXIT = "exit"  # the main thread has finished, and waits for the others
    JOB = "job"  # the result of a job or coroutine that has begun
    QUEUED_JOB = "queued_job"  # or that is in an executor's queue
    LOOP_JOB = "loop_job"  # or that an event loop is to begin
    POOL_RESULT = "pool_result"  # of `multiprocessing.Pool`
    CONNECTION = "connection"  # from a library's pool
    FUTURE = "future"  # of which nothing more is known
    EVENT = "event"
    CONDITION = "condition"
    SEMAPHORE = "semaphore"
    BARRIER = "barrier"
    ITEM = "item"  # of a queue
    WORK = "work"  # of a queue whose consumers say when one is done
    ROOM = "room"  # in a queue
    QUEUE_DONE = "queue_done"
    CHANNEL = "channel"  # to send or receive
    ACTOR = "actor"  # its answer
    IDLE = "idle"  # an executor's worker without a job, an actor without a message
    LOOP = "loop"  # a thread whose event loop has nothing to do, or runs a task
    WAKEUP = "wakeup"  # it could go on, but its event loop was not woken


class EndsBy(StrEnum):
    """What a wait needs."""

    ALL = "all"  # of the tasks that it names
    ANY = "any"  # one of them
    ANYONE = "anyone"  # whoever in its process can go on
    SHARED = "shared"  # whoever has a resource that it needs, in any process
    TIME = "time"  # nothing: it has a time-out
    OUTSIDE = "outside"  # what is not recorded


_ALWAYS, _IF_SO, _KNOWN = "required", "if it applies", "if known"
SPANS: Final = {
    STANDSTILL: (
        (
            "lasts from the program's last progress until it continues. It is the root of its own "
            "trace"
        ),
        {
            STILL_MS: _ALWAYS,
            WHOLE: _ALWAYS,
            INTERRUPTED: _IF_SO,
            ATTACHED: _IF_SO,
            **dict.fromkeys((HANDLED, FORKED, OMITTED), "recommended"),
            **dict.fromkeys((interprocess.ROOT_PID, interprocess.CENSUS_NS), _KNOWN),
        },
    ),
    STANDING: (
        "an event of that span for each thread and task",
        {
            **dict.fromkeys((PROC, DOING, ENDS_BY), _ALWAYS),
            **dict.fromkeys((OBJECT, WAITS_FOR, HELD_AT, HOLDERS, TAKEN_AT, CHILD_PID), _KNOWN),
            **dict.fromkeys((POLLS, BEHIND, BLOCKS_LOOP, DAEMON, IS_TASK), _IF_SO),
            **dict.fromkeys((CODE_PATH, CODE_LINE, FUNCTION, STACK), _KNOWN),
            **dict.fromkeys(interprocess.WAIT_KEYS, _KNOWN),
        },
    ),
    FACT: (
        "an event of that span for something that has happened and may explain a wait",
        {**dict.fromkeys(FACT_KEYS, _KNOWN), FACT_KIND: _ALWAYS},
    ),
    interprocess.PROCESS: (
        "an event of that span for each living process of the program",
        dict.fromkeys(
            (*interprocess.PROCESS_KEYS, DOING, ENDS_BY, OBJECT, interprocess.NEEDS), _KNOWN
        ),
    ),
    interprocess.LAST_FACTS: (
        "a child process ends with an exception or with a lock; the span's events are facts",
        {interprocess.ROOT_PID: _ALWAYS},
    ),
}
MEANINGS: Final = {
    **interprocess.MEANINGS,
    STILL_MS: ("int", "how long the program had made no progress", "2000"),
    WHOLE: (
        "boolean",
        ("true if nothing makes progress; false if only some threads or tasks are stuck"),
        "true",
    ),
    INTERRUPTED: ("string", "the signal that arrived during the standstill", "SIGINT"),
    HANDLED: (
        "string[]",
        ("the signals that the program handles, each of which could end a wait"),
        '["SIGHUP"]',
    ),
    FORKED: ("boolean", "the process is a forked child", "false"),
    ATTACHED: ("boolean", "only the stacks of a running process were read", "true"),
    OMITTED: ("int", "the number of threads and tasks that were not recorded", "0"),
    PROC: ("string", "the thread or task", "worker#3"),
    DOING: ("string", ", ".join(Doing), Doing.SOCKET.value),
    ENDS_BY: (
        "string",
        (
            "it needs `all` or `any` of those that it names, `anyone`, a `shared` resource, "
            "`time`, or something `outside`"
        ),
        EndsBy.ALL.value,
    ),
    OBJECT: ("string", "the lock, signal, function, module or child's program", "recv"),
    WAITS_FOR: ("string[]", "the threads and tasks that it waits for", '["worker#4"]'),
    HELD_AT: ("string", "where the holder took the lock", "stock.py:41"),
    CHILD_PID: ("int", "the child process that it waits for", "4711"),
    POLLS: ("boolean", "the task wakes up, but is always found waiting at this line", "true"),
    BEHIND: ("string", "the thread of its event loop, which is blocked", "MainThread#1"),
    BLOCKS_LOOP: (
        "boolean",
        ("the task prevents an event loop from running its other tasks"),
        "true",
    ),
    DAEMON: ("boolean", "the program can exit while this task runs", "true"),
    IS_TASK: ("boolean", "it is a task of an event loop, not a thread", "true"),
    HOLDERS: (
        "string[]",
        "who holds each connection or permit; one waiter has this",
        '["worker#4"]',
    ),
    TAKEN_AT: ("string[]", "where each of those connections was taken", '["stock.py:41"]'),
    FACT_KIND: ("string", "what has happened", "worker_died"),
    FACT_WHO: ("string", "the thread, task, job or process that it happened to", "worker#4"),
    FACT_DETAIL: ("string", "a detail, such as the class of an exception", "ValueError"),
    FACT_PLACE: ("string", "where it happened", "stock.py:41"),
    FACT_OBJECT: ("string", "the lock, queue, pool or function involved", "resize"),
    FACT_CONCERNS: ("string[]", "the threads and tasks whose waits it explains", '["main#2"]'),
    CODE_PATH: ("string", "the file of its innermost frame outside of libraries", "shop/stock.py"),
    CODE_LINE: ("int", "the line of that frame", "42"),
    FUNCTION: ("string", "the function of that frame", "Stock.reserve"),
    STACK: ("string", "its frames, innermost first", "stock.py:42 in Stock.reserve"),
}
