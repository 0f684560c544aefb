"""What each attribute of concurrent programs says, with its type and an example.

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
        n.PROC: (_S, ("the task that did it: a thread, a coroutine, an actor; a name that is never "
                 "used again in its process"), "worker#3"),
        n.SEQ: (_I, ("the operation's number in its task, from 1, rising by 1, taken when it takes "
                "effect: acquired, release begun, lock given up, message through"), "17"),
        n.SEQ_BEFORE: (_I, ("of a wait, which has no number until it ends: that of its task's "
                       "operation before it, 0 for none"), "16"),
        n.CODE_PATH: (_S, "the file in which it was asked for", "shop/stock.py"),
        n.CODE_LINE: (_I, "and the line", "42"),
        n.ASKED_AT: (_S, "where it was asked for, if the two before say where it was had",
                     "stock.py:41"),
        n.STACK: (_S, "the call stack, innermost first", "stock.py:42 in reserve"),
        THREAD_ID: (_I, "the thread; names the task where nothing else does", "140213"),
        # -- locks
        n.LOCK_ID: (_S, "one lock object of a process", "accounts#7"),
        n.LOCK_NAME: (_S, "what it is called", "accounts"),
        n.LOCK_CLASS: (_S, "where it was made: locks of one place play one part", "bank.py:12"),
        n.LOCK_KIND: (_S, ", ".join(n.LOCK_KINDS), "mutex"),
        n.LOCK_MODE: (_S, f"{n.EXCLUSIVE}, {n.SHARED}", n.SHARED),
        n.LOCK_PERMITS: (_I, "how many a semaphore had at first; parties of a barrier", "4"),
        n.LOCK_SEQ: (_I, ("this acquisition's number at this lock, by any task, counted while it "
                     "is held; a release has that of its acquisition. Of a semaphore, releases "
                     "are counted for themselves; of an event, the `set` that freed the wait; of "
                     "a barrier, its generation"), "1234"),
        n.LOCK_COUNT: (_I, "how often its holder has it, after this", "1"),
        n.LOCK_OUTCOME: (_S, f"{n.ACQUIRED}, {n.TIMEOUT}, {n.CANCELLED}, {n.BUSY} (a try)",
                         n.ACQUIRED),
        n.LOCK_HANDS_ON: (_B, ("the next holder continues because of what was done before: what "
                          "it protects is not recorded, as a future's state"), "true"),
        n.LOCK_HOLDER: (_S, "the task that had it when it was asked for", "worker#2"),
        n.WAIT_TIME_MS: (_D, "from asked to had", "0.25"),
        n.TIMEOUT_MS: (_I, "after so long the wait is given up", "5000"),
        n.CONDITION_ID: (_S, "one condition object of a process", "not_empty#8"),
        n.CONDITION_GENERATION: (_I, ("the notification's number, from 1; of a wait, that of the "
                                 "one that woke it, 0 for none"), "3"),
        n.CONDITION_WOKEN: (_I, "how many it woke", "1"),
        n.CONDITION_ALL: (_B, "all that waited were notified, if only one did", "true"),
        # -- memory
        n.MEMORY_LOCATION: (_S, "one place in memory", "balance"),
        n.MEMORY_OP: (_S, "read, write, atomic", "write"),
        n.MEMORY_SEQ: (_I, "the number of this access of that place, by anybody", "99"),
        n.MEMORY_VALUE: (_S, ("what was read or written: a number as it is, a text by its hash, "
                         "any other object by which one it is"), "42"),
        n.LOOP_ID: (_S, "the event loop that the task runs in", "event loop of MainThread#1"),
        n.LOOP_STEP: (_I, ("changes when the task awaits: from one `await` to the next nothing "
                      "else runs there"), "17"),
        # -- tasks
        n.TASK_PARENT: (_S, "the task that started this one", "MainThread#1"),
        n.TASK_PARENT_SEQ: (_I, "and the number of that operation there", "5"),
        n.TASK_ENDED_SEQ: (_I, "its end, as its last operation: shows if one before is missing",
                           "9"),
        n.PROGRAM: (_B, "it is the main thread of a program that `record` watches", "true"),
        n.TASK_ERROR: (_S, "the class of the exception that ended the task", "KeyError"),
        n.TASK_ERROR_AT: (_S, "and where it was raised", "stock.py:42"),
        n.TASK_JOINED: (_S, "the task whose end was waited for", "worker#3"),
        # -- channels
        n.CHANNEL_ID: (_S, "one channel of a process", "orders#9"),
        n.MESSAGING_SYSTEM: (_S, "what carries it, for tools that know no channels", "spanproof"),
        n.MESSAGING_DESTINATION: (_S, "the channel's name, for the same", "orders"),
        n.MESSAGING_OPERATION: (_S, "send or receive, for the same", "send"),
        n.CHANNEL_NAME: (_S, "what it is called", "orders"),
        n.CHANNEL_KIND: (_S, "rendezvous, buffered, unbounded, broadcast", "buffered"),
        n.CHANNEL_CAPACITY: (_I, "how many messages may wait in it", "8"),
        n.CHANNEL_SIZE: (_I, "the same", "8"),
        n.CHANNEL_DEPTH: (_I, "how many waited in it, after this", "3"),
        n.CHANNEL_OUTCOME: (_S, f"ok, closed, {n.TIMEOUT}, {n.CANCELLED}", "ok"),
        n.CHANNEL_OFFERED: (_SS, "the ends that were offered: `send:` or `recv:`, and the id",
                            '["recv:orders#9"]'),
        n.CHANNEL_CHOSEN: (_I, "which of them was taken, from 0", "0"),
        n.CHANNEL_READY: (_IS, "which of them could have been taken then", "[0]"),
        n.CHANNEL_SUBSCRIBER: (_S, "one subscription of a broadcast", "billing#4"),
        n.CHANNEL_MAY_MISS: (_B, "what it does not receive is not lost", "true"),
        n.SEND_TIME_US: (_D, "from offered to sent", "12.5"),
        n.WAIT_TIME_US: (_D, "from asked for, or from sent to an actor, to received", "80.0"),
        n.MESSAGE_ID: (_S, "one message", "orders#9/7"),
        n.MESSAGE_SEQ: (_I, "the message's number in the channel", "7"),
        n.MESSAGE_SENDER_SEQ: (_I, "its number among its sender's messages there", "2"),
        n.MESSAGE_RECEIVE_SEQ: (_I, ("how many messages the channel, or the subscription, has "
                                "given out, this one included"), "5"),
        n.MESSAGE_CHANNELS: (_SS, "the channels that were sent in it", '["reply#10"]'),
        # -- actors
        n.ACTOR_ID: (_S, "its path", "shop/db"),
        n.ACTOR_TYPE: (_S, "its class", "Database"),
        n.ACTOR_INCARNATION: (_I, "how often it was started, with this time", "2"),
        n.ACTOR_MAILBOX_DEPTH: (_I, "how many messages wait behind this one", "0"),
        n.ACTOR_SENDER: (_S, "the task that sent the message", "Task-1#1"),
        n.ACTOR_SENDER_SEQ: (_I, "and the number of that operation there", "4"),
        n.ACTOR_ANSWERED_SEQ: (_I, "the answering, as an operation of the actor", "6"),
        n.ACTOR_ASKED: (_S, "the actor that is to answer", "shop/db"),
        n.MESSAGE_TYPE: (_S, "the message's class", "Query"),
        n.RESULT: (_S, (f"ok, failed, {n.CANCELLED}, {n.TIMEOUT}, {n.DEAD_LETTER}, {n.DROPPED}, "
                   f"{n.REFUSED}, {n.NOT_STARTED}"), "ok"),
        n.STRATEGY: (_S, "one_for_one, one_for_all, rest_for_one", "one_for_one"),
        n.SUPERVISOR_CHILD: (_S, "the child that it is about", "db"),
        n.SUPERVISOR_REASON: (_S, "why it ended", "ConnectionError: refused"),
        n.SUPERVISOR_DECISION: (_S, "restart, stop, escalate", "restart"),
        n.SUPERVISOR_RESTART: (_S, "permanent, transient, temporary", "permanent"),
        n.SUPERVISOR_RESTARTS: (_I, "restarts within the period, with this one", "1"),
        n.SUPERVISOR_INTENSITY: (_I, "how many are allowed", "3"),
        n.SUPERVISOR_PERIOD_S: (_D, "within how many seconds", "5.0"),
        n.SUPERVISOR_CHILDREN: (_SS, ("restart type, state and name of each, as the decision found "
                                "them"), '["permanent running db"]'),
        n.SUPERVISOR_ERROR: (_SS, "the class of the child's error and its bases, the nearest first",
                             '["KeyError", "LookupError", "Exception"]'),
        n.SUPERVISOR_ON_ERROR: (_SS, "the decision for each class of errors that has one",
                                '["stop LookupError"]'),
        n.SUPERVISOR_EXIT: (_S, "why the supervisor itself ended", "shutdown"),
        n.SPANS_DROPPED_COUNT: (_I, "how many spans there was no room for", "512"),
    }.items()
}  # fmt: skip
