"""The meaning of each attribute of concurrent programs, with its type and an example.

Source: docs/reference/semantic-conventions.md is made from this and conventions.py; attributes
without the prefix `spanproof.` are OpenTelemetry's, or the framework's.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from spanproof.vocabulary import concurrency as n
from spanproof.vocabulary.attributes import THREAD_ID


class Meaning(NamedTuple):
    type: str
    says: str
    example: str


_S, _I, _D, _B, _SS, _IS = "string", "int", "double", "boolean", "string[]", "int[]"

ATTRIBUTES: Final = {
    key: Meaning(*row)
    for key, row in {
        n.PROC: (_S, ("the thread, coroutine or actor that performed the operation; the name is "
            "never reused in its process"), "worker#3"),
        n.SEQ: (_I, ("the operation's number in its task, counting from 1. It is assigned when the "
            "operation takes effect: a lock is acquired, a release begins, a wait gives up its "
            "lock, or a message is transferred"), "17"),
        n.SEQ_BEFORE: (_I, ("for a wait, which has no number until it ends, the number of the "
            "task's previous operation, or 0"), "16"),
        n.CODE_PATH: (_S, "the source file that requested the operation", "shop/stock.py"),
        n.CODE_LINE: (_I, "the line in that file", "42"),
        n.ASKED_AT: (_S, ("where the operation was requested, if the file and line show where it "
            "completed"),
                     "stock.py:41"),
        n.STACK: (_S, "the call stack, innermost first", "stock.py:42 in reserve"),
        THREAD_ID: (_I, ("the thread, which identifies the task if no other attribute "
            "does"), "140213"),
        # -- locks
        n.LOCK_ID: (_S, "identifies the lock within its process", "accounts#7"),
        n.LOCK_NAME: (_S, "the lock's name", "accounts"),
        n.LOCK_CLASS: (_S, ("where the lock was created; locks from one place have the same "
            "role"), "bank.py:12"),
        n.LOCK_KIND: (_S, ", ".join(n.LOCK_KINDS), "mutex"),
        n.LOCK_MODE: (_S, f"{n.EXCLUSIVE}, {n.SHARED}", n.SHARED),
        n.LOCK_PERMITS: (_I, ("a semaphore's initial value, or the number of parties of a "
            "barrier"), "4"),
        n.LOCK_SEQ: (_I, ("the number of this acquisition among all acquisitions of the lock, "
            "assigned while it is held. A release has the number of its acquisition, but a "
            "semaphore's releases are counted separately. For an event, it is the number of the "
            "`set` that ended the wait. For a barrier, it is the generation"), "1234"),
        n.LOCK_COUNT: (_I, "how many times the holder holds the lock after this operation", "1"),
        n.LOCK_OUTCOME: (_S, f"{n.ACQUIRED}, {n.TIMEOUT}, {n.CANCELLED}, {n.BUSY} (not blocking)",
                         n.ACQUIRED),
        n.LOCK_HANDS_ON: (_B, ("the next holder depends on the previous holder's work, because the "
            "lock protects state that is not recorded, such as that of a future"), "true"),
        n.LOCK_HOLDER: (_S, "the task that held the lock when it was requested", "worker#2"),
        n.WAIT_TIME_MS: (_D, "the time from request to acquisition", "0.25"),
        n.TIMEOUT_MS: (_I, "the timeout of the wait", "5000"),
        n.CONDITION_ID: (_S, "identifies the condition within its process", "not_empty#8"),
        n.CONDITION_GENERATION: (_I, ("the notification's number, counting from 1. For a wait, the "
            "number of the notification that woke it, or 0"), "3"),
        n.CONDITION_WOKEN: (_I, "the number of tasks that the notification woke", "1"),
        n.CONDITION_ALL: (_B, ("all waiting tasks were notified, even if there was only "
            "one"), "true"),
        # -- memory
        n.MEMORY_LOCATION: (_S, "identifies the memory location", "balance"),
        n.MEMORY_OP: (_S, "read, write, atomic", "write"),
        n.MEMORY_SEQ: (_I, "the number of this access among all accesses of the location", "99"),
        n.MEMORY_VALUE: (_S, ("the value that was read or written: a number itself, the hash of a "
            "string, or the identity of any other object"), "42"),
        n.MEMORY_RETURNED: (_B, "the line only returns what it reads", "true"),
        n.LOOP_ID: (_S, "the event loop that the task runs in", "event loop of MainThread#1"),
        n.LOOP_STEP: (_I, ("changes whenever the task awaits; no other task runs in the loop "
            "between two awaits"), "17"),
        # -- tasks
        n.TASK_PARENT: (_S, "the task that started this one", "MainThread#1"),
        n.TASK_PARENT_SEQ: (_I, "the number of the parent's operation that started this task", "5"),
        n.TASK_ENDED_SEQ: (_I, ("the number of the task's end, its last operation; it reveals "
            "missing operations"),
                           "9"),
        n.PROGRAM: (_B, "the task is the main thread of a program run by `record`", "true"),
        n.TASK_ERROR: (_S, "the class of the exception that ended the task", "KeyError"),
        n.TASK_ERROR_AT: (_S, "where that exception was raised", "stock.py:42"),
        n.TASK_UNCAUGHT: ("boolean", "no other task can receive that exception", "true"),
        n.TASK_JOINED: (_S, "the task that was joined", "worker#3"),
        # -- channels
        n.CHANNEL_ID: (_S, "identifies the channel within its process", "orders#9"),
        n.MESSAGING_SYSTEM: (_S, "the messaging system, for other tools", "spanproof"),
        n.MESSAGING_DESTINATION: (_S, "the channel's name, for other tools", "orders"),
        n.MESSAGING_OPERATION: (_S, "send or receive, for other tools", "send"),
        n.CHANNEL_NAME: (_S, "the channel's name", "orders"),
        n.CHANNEL_KIND: (_S, "rendezvous, buffered, unbounded, broadcast", "buffered"),
        n.CHANNEL_CAPACITY: (_I, "the number of messages that the channel can buffer", "8"),
        n.CHANNEL_SIZE: (_I, "another name for the capacity", "8"),
        n.CHANNEL_DEPTH: (_I, "the number of buffered messages after this operation", "3"),
        n.CHANNEL_OUTCOME: (_S, f"ok, closed, {n.TIMEOUT}, {n.CANCELLED}", "ok"),
        n.CHANNEL_OFFERED: (_SS, "the cases of a select, each `send:` or `recv:` and a channel id",
                            '["recv:orders#9"]'),
        n.CHANNEL_CHOSEN: (_I, "the index of the chosen case, from 0", "0"),
        n.CHANNEL_READY: (_IS, "the indexes of the cases that were ready", "[0]"),
        n.CHANNEL_SUBSCRIBER: (_S, "identifies a subscription to a broadcast", "billing#4"),
        n.CHANNEL_MAY_MISS: (_B, ("messages that the subscriber misses do not count as "
            "lost"), "true"),
        n.SEND_TIME_US: (_D, "how long the send took", "12.5"),
        n.WAIT_TIME_US: (_D, ("how long the receive waited, or how long a message waited for an "
            "actor"), "80.0"),
        n.MESSAGE_ID: (_S, "identifies the message", "orders#9/7"),
        n.MESSAGE_SEQ: (_I, "the message's number in the channel", "7"),
        n.MESSAGE_SENDER_SEQ: (_I, ("the message's number among its sender's messages in the "
            "channel"), "2"),
        n.MESSAGE_RECEIVE_SEQ: (_I, ("the number of messages that the channel or subscription has "
            "delivered, including this one"), "5"),
        n.MESSAGE_CHANNELS: (_SS, "the channels that the message contains", '["reply#10"]'),
        # -- actors
        n.ACTOR_ID: (_S, "the actor's path", "shop/db"),
        n.ACTOR_TYPE: (_S, "the actor's class", "Database"),
        n.ACTOR_INCARNATION: (_I, ("how many times the actor has been started, including this "
            "time"), "2"),
        n.ACTOR_MAILBOX_DEPTH: (_I, "how many messages wait behind this one", "0"),
        n.ACTOR_SENDER: (_S, "the task that sent the message", "Task-1#1"),
        n.ACTOR_SENDER_SEQ: (_I, "the number of the send among that task's operations", "4"),
        n.ACTOR_ANSWERED_SEQ: (_I, "the number of the reply among the actor's operations", "6"),
        n.ACTOR_ASKED: (_S, "the actor that is expected to reply", "shop/db"),
        n.MESSAGE_TYPE: (_S, "the message's class", "Query"),
        n.RESULT: (_S, (f"ok, failed, {n.CANCELLED}, {n.TIMEOUT}, {n.DEAD_LETTER}, {n.DROPPED}, "
                   f"{n.REFUSED}, {n.NOT_STARTED}"), "ok"),
        n.STRATEGY: (_S, "one_for_one, one_for_all, rest_for_one", "one_for_one"),
        n.SUPERVISOR_CHILD: (_S, "the child concerned", "db"),
        n.SUPERVISOR_REASON: (_S, "why the child ended", "ConnectionError: refused"),
        n.SUPERVISOR_DECISION: (_S, "restart, stop, escalate", "restart"),
        n.SUPERVISOR_RESTART: (_S, "permanent, transient, temporary", "permanent"),
        n.SUPERVISOR_RESTARTS: (_I, ("the number of restarts in the period, including this "
            "one"), "1"),
        n.SUPERVISOR_INTENSITY: (_I, "the number of restarts allowed in the period", "3"),
        n.SUPERVISOR_PERIOD_S: (_D, "the length of the period, in seconds", "5.0"),
        n.SUPERVISOR_CHILDREN: (_SS, ("the restart type, state and name of each child at the time "
            "of the decision"), '["permanent running db"]'),
        n.SUPERVISOR_ERROR: (_SS, "the class of the child's error and its bases, the nearest first",
                             '["KeyError", "LookupError", "Exception"]'),
        n.SUPERVISOR_ON_ERROR: (_SS, "the configured decision for each class of error",
                                '["stop LookupError"]'),
        n.SUPERVISOR_EXIT: (_S, "why the supervisor itself ended", "shutdown"),
        n.SPANS_DROPPED_COUNT: (_I, "the number of spans that the recorder dropped", "512"),
    }.items()
}  # fmt: skip
