"""The semantic conventions for concurrent programs, as literal tables.

Decides which attributes a span or event carries and what each one says. The reference page is
made from these tables, and a mapping file may lead to any of these names. The spelling stands
in concurrency.py, which writers and readers use.

Levels are OpenTelemetry's: "required" to be judged at all; "if …" where that is so;
"recommended", for without it an answer is weaker or harder to read.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from spanproof.vocabulary import concurrency as n
from spanproof.vocabulary.attributes import THREAD_ID


class Record(NamedTuple):
    """A span or an event."""

    says: str  # of a span: from when to when
    attributes: dict[str, str]  # attribute: its level
    kind: str = "INTERNAL"


REQUIRED: Final = "required"
RECOMMENDED: Final = "recommended"
_WAITED: Final = "if it waited"
_ENDED: Final = "if it has ended"
_STARTED: Final = "if another task started it"

COMMON: Final = {
    n.PROC: REQUIRED,
    n.SEQ: _ENDED,
    n.CODE_PATH: RECOMMENDED,
    n.CODE_LINE: RECOMMENDED,
    THREAD_ID: "if no other attribute identifies the task",
}
"""What every operation carries, spans and events alike."""

_LOCK: Final = {
    n.LOCK_ID: REQUIRED,
    n.LOCK_NAME: RECOMMENDED,
    n.LOCK_KIND: REQUIRED,
    n.LOCK_CLASS: RECOMMENDED,
    n.LOCK_MODE: "if read-write",
    n.LOCK_PERMITS: "if a semaphore",
    n.LOCK_SEQ: "if acquired",
    n.LOCK_COUNT: "if re-entrant",
    n.LOCK_HANDS_ON: "if true",
}
_WAIT: Final = {
    n.STACK: _WAITED,
    n.TIMEOUT_MS: "if it has a timeout",
    n.ASKED_AT: "if requested elsewhere",
}
_CHANNEL: Final = {
    n.CHANNEL_ID: REQUIRED,
    n.CHANNEL_NAME: RECOMMENDED,
    n.CHANNEL_KIND: REQUIRED,
    n.CHANNEL_CAPACITY: "if bounded",
    n.CHANNEL_SIZE: "if bounded",
}
_MESSAGE: Final = _CHANNEL | {
    n.MESSAGING_SYSTEM: RECOMMENDED,
    n.MESSAGING_DESTINATION: RECOMMENDED,
    n.MESSAGING_OPERATION: RECOMMENDED,
    n.CHANNEL_OUTCOME: _ENDED,
    n.CHANNEL_DEPTH: RECOMMENDED,
    n.MESSAGE_SEQ: "if the message was transferred",
    n.MESSAGE_SENDER_SEQ: "if the message was transferred",
    n.MESSAGE_ID: RECOMMENDED,
    n.MESSAGE_CHANNELS: "if channels were sent",
    n.SEQ_BEFORE: _WAITED,
    n.STACK: _WAITED,
}
_SUBSCRIPTION: Final = _CHANNEL | {
    n.CHANNEL_SUBSCRIBER: REQUIRED,
    n.CHANNEL_MAY_MISS: "if true",
    n.MESSAGE_SEQ: REQUIRED,
}
_ACTOR: Final = {n.ACTOR_ID: REQUIRED, n.ACTOR_INCARNATION: REQUIRED}
_CHILD: Final = {n.SUPERVISOR_CHILD: REQUIRED}
_ENDING: Final = _CHILD | {n.SUPERVISOR_REASON: REQUIRED}

SPANS: Final = {
    n.LOCK_ACQUIRE: Record(
        "lasts from the request for a lock until it is acquired or the wait is abandoned. It is "
        "also used for waits on an event or a barrier",
        _LOCK
        | {n.LOCK_OUTCOME: _ENDED, n.LOCK_HOLDER: _WAITED, n.WAIT_TIME_MS: RECOMMENDED}
        | {n.SEQ_BEFORE: _WAITED}
        | _WAIT,
    ),
    n.LOCK_RELEASE: Record(
        "covers the release of a lock, or the setting of an event. It links to the acquisition",
        _LOCK,
    ),
    n.CONDITION_WAIT: Record(
        "lasts from releasing the condition's lock until reacquiring it",
        {
            n.CONDITION_ID: REQUIRED,
            n.CONDITION_GENERATION: _ENDED,
            n.LOCK_ID: REQUIRED,
            n.LOCK_NAME: RECOMMENDED,
            n.LOCK_HANDS_ON: "if true",
            n.LOCK_SEQ: _ENDED,
            n.LOCK_OUTCOME: _ENDED,
            **_WAIT,
        },
    ),
    n.TASK_RUN: Record(
        "covers a task or thread from its start to its end",
        {
            n.TASK_PARENT: _STARTED,
            n.TASK_PARENT_SEQ: _STARTED,
            n.TASK_ENDED_SEQ: RECOMMENDED,
            n.PROGRAM: "if true",
            n.TASK_ERROR: "if an exception ended it",
            n.TASK_ERROR_AT: "if an exception ended it",
            n.TASK_UNCAUGHT: "if a thread died of it",
            **dict.fromkeys([*_ACTOR, n.ACTOR_TYPE, n.RESULT], "if an actor"),
        },
    ),
    n.TASK_JOIN: Record(
        "lasts until the other task ends or the wait is abandoned",
        {
            n.TASK_JOINED: REQUIRED,
            n.LOCK_OUTCOME: "if the wait was abandoned",
            n.SEQ_BEFORE: _WAITED,
            **_WAIT,
        },
    ),
    n.CHANNEL_SEND: Record(
        "lasts until the channel buffers the message or, if the buffer has no room, a receiver "
        "takes it",
        _MESSAGE | {n.SEND_TIME_US: RECOMMENDED},
        "PRODUCER",
    ),
    n.CHANNEL_RECV: Record(
        "lasts until a message is received. It links to the send",
        _MESSAGE
        | {
            n.MESSAGE_RECEIVE_SEQ: RECOMMENDED,
            n.CHANNEL_SUBSCRIBER: "if a broadcast",
            n.CHANNEL_MAY_MISS: "if true",
            n.WAIT_TIME_US: RECOMMENDED,
        },
        "CONSUMER",
    ),
    n.CHANNEL_SELECT: Record(
        "lasts until one case is chosen. The chosen send or receive is a span within it",
        {
            n.CHANNEL_OFFERED: REQUIRED,
            n.CHANNEL_CHOSEN: "if a case was chosen",
            n.CHANNEL_READY: RECOMMENDED,
            n.CHANNEL_OUTCOME: _ENDED,
            n.SEQ_BEFORE: _WAITED,
            n.STACK: _WAITED,
        },
    ),
    n.ACTOR_HANDLE: Record(
        "covers the handling of one message, and has an error status if no actor was there to "
        "handle it. It links to the span that sent the message",
        _ACTOR
        | {
            n.ACTOR_TYPE: RECOMMENDED,
            n.MESSAGE_TYPE: RECOMMENDED,
            n.RESULT: _ENDED,
            n.ACTOR_MAILBOX_DEPTH: RECOMMENDED,
            n.ACTOR_SENDER: "if a task sent it",
            n.ACTOR_SENDER_SEQ: "if a task sent it",
            n.ACTOR_ANSWERED_SEQ: "if it was answered",
            n.WAIT_TIME_US: RECOMMENDED,
        },
    ),
    n.ACTOR_ASK: Record(
        "lasts from a request until the reply arrives or the wait is abandoned",
        {n.ACTOR_ASKED: REQUIRED, n.MESSAGE_TYPE: RECOMMENDED, n.RESULT: _ENDED},
    ),
    n.ACTOR_SEND: Record(
        "is recorded only for a send that a full mailbox refused or that the sender abandoned",
        {n.ACTOR_ID: REQUIRED, n.MESSAGE_TYPE: RECOMMENDED, n.RESULT: REQUIRED},
    ),
    n.ACTOR_SIGNAL: Record(
        f"records that a task received `{n.START}`, `{n.STARTED}` or `{n.STOP}`, which orders it "
        "after the sender",
        dict.fromkeys([n.ACTOR_ID, n.MESSAGE_TYPE, n.ACTOR_SENDER, n.ACTOR_SENDER_SEQ], REQUIRED)
        | {n.WAIT_TIME_US: RECOMMENDED},
    ),
    n.ACTOR_SUPERVISION: Record(
        "lasts from the end of a child until the supervisor's decision has been carried out",
        _ACTOR
        | {
            n.STRATEGY: REQUIRED,
            n.SUPERVISOR_DECISION: REQUIRED,
            n.SUPERVISOR_CHILD: "if a child ended",
            n.SUPERVISOR_RESTART: "if a child ended",
            n.SUPERVISOR_REASON: REQUIRED,
            n.SUPERVISOR_CHILDREN: REQUIRED,
            n.SUPERVISOR_RESTARTS: REQUIRED,
            n.SUPERVISOR_INTENSITY: REQUIRED,
            n.SUPERVISOR_PERIOD_S: REQUIRED,
            n.SUPERVISOR_ERROR: "if the decision depends on the error",
            n.SUPERVISOR_ON_ERROR: "if the decision depends on the error",
            n.SUPERVISOR_EXIT: "if the supervisor itself ended",
        },
    ),
    n.SPANS_DROPPED: Record(
        "covers the period in which the recorder dropped spans because its buffer was full",
        {n.SPANS_DROPPED_COUNT: REQUIRED},
    ),
}

EVENTS: Final = {
    n.MEMORY_ACCESS: Record(
        "a shared variable was read or written",
        {
            n.MEMORY_LOCATION: REQUIRED,
            n.MEMORY_OP: REQUIRED,
            n.MEMORY_SEQ: RECOMMENDED,
            n.MEMORY_VALUE: "if it is one value",
            n.MEMORY_RETURNED: "if true",
            n.LOOP_ID: "if in an event loop",
            n.LOOP_STEP: "if in an event loop",
        },
    ),
    n.CONDITION_NOTIFY: Record(
        "tasks that wait on a condition were notified",
        {
            n.CONDITION_ID: REQUIRED,
            n.CONDITION_GENERATION: REQUIRED,
            n.CONDITION_WOKEN: RECOMMENDED,
            n.CONDITION_ALL: "if all were notified",
        },
    ),
    n.CHANNEL_NEW: Record("a channel was created, and only its creator knows its name", _CHANNEL),
    n.CHANNEL_SUBSCRIBE: Record(
        "a subscription to a broadcast began after the message with the given number",
        _SUBSCRIPTION,
    ),
    n.CHANNEL_UNSUBSCRIBE: Record(
        "a subscription ended after the message with the given number, and its unread messages "
        "were discarded",
        _SUBSCRIPTION | {n.CHANNEL_DEPTH: RECOMMENDED},
    ),
    n.CHANNEL_CLOSE: Record(
        "a channel was closed after the message with the given number",
        _CHANNEL | {n.MESSAGE_SEQ: RECOMMENDED, n.CHANNEL_DEPTH: RECOMMENDED},
    ),
}
"""On whatever span is current; where none records, a span of no length has the event's name."""

WITHIN: Final = {
    n.LOCK_ACQUIRED: (n.LOCK_ACQUIRE, {}),
    n.LOCK_RELEASED: (n.LOCK_RELEASE, {}),
    n.MESSAGE_DROPPED: (n.CHANNEL_SEND, {}),
    n.ACTOR_COMPLETED: (n.ACTOR_SUPERVISION, _ENDING),
    n.ACTOR_FAILED: (n.ACTOR_SUPERVISION, _ENDING | {n.RESULT: "if it never started"}),
    n.RESTARTING_ACTOR: (n.ACTOR_SUPERVISION, _CHILD),
    n.STOPPING_ACTOR: (n.ACTOR_SUPERVISION, _ENDING),
    n.ESCALATING_ERROR: (n.ACTOR_SUPERVISION, _ENDING),
}
"""Events that belong to one span: (its name, their attributes). None is an operation of its own."""
