"""The names under which concurrent programs are recorded: spans, events and their attributes.

Decides the spelling on the wire, once, for those who write it and those who read it. What
conventions already name keeps that name (`thread.id`, `thread.name`); everything else of
ours begins with "spanproof.", but for the framework's names (`lock_name`, `channel_name`).

Time stamps do not order what happens on one object: each object counts its own operations
while its internal lock is held, each task counts its own (`spanproof.seq`), and the counts
are what judges go by.
"""

from __future__ import annotations

from typing import Final

SCHEMA_URL: Final = "https://spanproof.dev/schemas/concurrency/1.0.0"
PREFIX: Final = "spanproof."

# -- spans
LOCK_ACQUIRE: Final = "lock_acquire"
LOCK_RELEASE: Final = "lock_release"
CONDITION_WAIT: Final = "condition_wait"
TASK_RUN: Final = "task_run"
TASK_JOIN: Final = "task_join"
CHANNEL_SEND: Final = "channel_send"
CHANNEL_RECV: Final = "channel_recv"
CHANNEL_SELECT: Final = "channel_select"
ACTOR_HANDLE: Final = "actor_handle"
ACTOR_ASK: Final = "actor_ask"  # [asked … answered or gave up]
ACTOR_SEND: Final = "actor_send"  # only of a message that never got into the mailbox
ACTOR_SIGNAL: Final = "actor_signal"  # what goes past the mailbox
ACTOR_SUPERVISION: Final = "actor_supervision"

WAITING_FOR_LINKS: Final = (CHANNEL_RECV, CHANNEL_SELECT)
"""Spans that begin by waiting for what they will link to, which so may begin after them."""

# -- events on the current span; where none is, a span of no length with the same name
MEMORY_ACCESS: Final = "spanproof.memory.access"
CONDITION_NOTIFY: Final = "spanproof.condition.notify"
CHANNEL_CLOSE: Final = "spanproof.channel.close"
CHANNEL_SUBSCRIBE: Final = "spanproof.channel.subscribe"
CHANNEL_UNSUBSCRIBE: Final = "spanproof.channel.unsubscribe"
CHANNEL_NEW: Final = "spanproof.channel.new"  # of a restricted name: who made it
MESSAGE_DROPPED: Final = "spanproof.message.dropped"
LOCK_ACQUIRED: Final = "lock_acquired"
LOCK_RELEASED: Final = "lock_released"
ACTOR_COMPLETED: Final = "actor_completed"
ACTOR_FAILED: Final = "actor_failed"
RESTARTING_ACTOR: Final = "restarting_actor"
STOPPING_ACTOR: Final = "stopping_actor"
ESCALATING_ERROR: Final = "escalating_error"

# -- log records: what has begun, told at once, so that what never ends is seen
SPAN_START: Final = "spanproof.span.start"
SPAN_START_NAME: Final = "spanproof.span.name"
SPAN_START_PARENT: Final = "spanproof.span.parent_id"
SPAN_START_KIND: Final = "spanproof.span.kind"  # OTLP's number
# Events, links, status and the rest of the span so far: an OTLP Span message, as bytes.
SPAN_START_REST: Final = "spanproof.span.rest"

# -- a span of emit.Recorder, from the first to the last span that it had no room for
SPANS_DROPPED: Final = "spanproof.spans.dropped"
SPANS_DROPPED_COUNT: Final = "spanproof.spans.dropped_count"

# -- every operation: whose it is, and its number there. They stand in `attributes` as well.
PROC: Final = "spanproof.proc"
SEQ: Final = "spanproof.seq"
SEQ_BEFORE: Final = "spanproof.seq_before"  # of a wait: the number of the operation before it
STACK: Final = "code.stacktrace"
CODE_PATH: Final = "code.file.path"  # where in the program it was asked for
CODE_LINE: Final = "code.line.number"
ASKED_AT: Final = "spanproof.asked_at"  # file:line, where that is another place than it was had

# -- locks
LOCK_NAME: Final = "lock_name"
WAIT_TIME_MS: Final = "wait_time_ms"
TIMEOUT_MS: Final = "spanproof.timeout_ms"  # of any wait: when it is given up
LOCK_ID: Final = "spanproof.lock.id"
LOCK_CLASS: Final = "spanproof.lock.class"  # where it was made: file:line
LOCK_KIND: Final = "spanproof.lock.kind"
LOCK_MODE: Final = "spanproof.lock.mode"
LOCK_PERMITS: Final = "spanproof.lock.permits"
LOCK_SEQ: Final = "spanproof.lock.seq"
LOCK_OUTCOME: Final = "spanproof.lock.outcome"
LOCK_HOLDER: Final = "spanproof.lock.holder"
LOCK_COUNT: Final = "spanproof.lock.count"
LOCK_HANDS_ON: Final = "spanproof.lock.hands_on"  # who has it next goes on with what was left
LOCK_KINDS: Final = ("mutex", "rlock", "rwlock", "semaphore", "condition", "barrier", "event")
EXCLUSIVE: Final = "exclusive"
SHARED: Final = "shared"
ACQUIRED: Final = "acquired"
TIMEOUT: Final = "timeout"
CANCELLED: Final = "cancelled"
BUSY: Final = "busy"  # a try, which does not wait, found it taken

CONDITION_ID: Final = "spanproof.condition.id"
CONDITION_GENERATION: Final = "spanproof.condition.generation"
CONDITION_WOKEN: Final = "spanproof.condition.woken"
CONDITION_ALL: Final = "spanproof.condition.all"  # all that waited were notified, if only one did

# -- memory
MEMORY_LOCATION: Final = "spanproof.memory.location"
MEMORY_OP: Final = "spanproof.memory.op"  # read, write, atomic
MEMORY_VALUE: Final = "spanproof.memory.value"
MEMORY_RETURNED: Final = "spanproof.memory.returned"
MEMORY_SEQ: Final = "spanproof.memory.seq"
# In an event loop, which runs one step of one task at a time:
LOOP_ID: Final = "spanproof.loop.id"
LOOP_OF: Final = "event loop of "  # before the name of its thread, it is a loop's id
LOOP_STEP: Final = "spanproof.loop.step"

# -- tasks
TASK_PARENT: Final = "spanproof.task.parent"
TASK_PARENT_SEQ: Final = "spanproof.task.parent_seq"
TASK_ENDED_SEQ: Final = "spanproof.task.ended_seq"  # its end, as an operation: none is missing
PROGRAM: Final = "spanproof.task.program"  # it is the main thread, watched from start to end
STANDSTILL: Final = "spanproof.standstill"  # a span, which standstill.py describes
LAST_FACTS: Final = "spanproof.last_facts"  # a span, which interprocess.py describes
TASK_ERROR: Final = "error.type"  # the class of the exception that ended it
TASK_ERROR_AT: Final = "spanproof.task.error_at"
TASK_UNCAUGHT: Final = "spanproof.task.uncaught"
TASK_JOINED: Final = "spanproof.task.joined"

# -- channels
MESSAGING_SYSTEM: Final = "messaging.system"  # as OpenTelemetry has these three
MESSAGING_DESTINATION: Final = "messaging.destination.name"
MESSAGING_OPERATION: Final = "messaging.operation.type"
MESSAGING_OPERATION_NAME: Final = "messaging.operation.name"
MESSAGING_OPERATION_OLD: Final = "messaging.operation"  # deprecated, and still written
CHANNEL_NAME: Final = "channel_name"
CHANNEL_SIZE: Final = "channel_size"
SEND_TIME_US: Final = "send_time_us"
WAIT_TIME_US: Final = "wait_time_us"
CHANNEL_ID: Final = "spanproof.channel.id"
CHANNEL_KIND: Final = "spanproof.channel.kind"  # rendezvous, buffered, unbounded, broadcast
CHANNEL_CAPACITY: Final = "spanproof.channel.capacity"
CHANNEL_DEPTH: Final = "spanproof.channel.depth"
CHANNEL_OUTCOME: Final = "spanproof.channel.outcome"  # ok, closed, timeout, cancelled
CHANNEL_OFFERED: Final = "spanproof.channel.offered"  # of a select: "send:ID", "recv:ID"
CHANNEL_CHOSEN: Final = "spanproof.channel.chosen"  # and the index that was taken
CHANNEL_READY: Final = "spanproof.channel.ready"  # the indices that could have been taken then
CHANNEL_SUBSCRIBER: Final = "spanproof.channel.subscriber"  # of a broadcast: who received
CHANNEL_MAY_MISS: Final = "spanproof.channel.may_miss"  # of a subscription: unread is not lost
MESSAGE_CHANNELS: Final = "spanproof.message.channels"  # ids of the channels that it brought
MESSAGE_ID: Final = "spanproof.message.id"
MESSAGE_SEQ: Final = "spanproof.message.seq"
MESSAGE_SENDER_SEQ: Final = "spanproof.message.sender_seq"
MESSAGE_RECEIVE_SEQ: Final = "spanproof.message.receive_seq"

# -- actors
ACTOR_TYPE: Final = "actor_type"
MESSAGE_TYPE: Final = "message_type"
RESULT: Final = "result"
ACTOR_ID: Final = "spanproof.actor.id"
ACTOR_INCARNATION: Final = "spanproof.actor.incarnation"
ACTOR_MAILBOX_DEPTH: Final = "spanproof.actor.mailbox_depth"
ACTOR_SENDER: Final = "spanproof.actor.sender"  # of a message: the task that sent it
ACTOR_SENDER_SEQ: Final = "spanproof.actor.sender_seq"  # and the number of that operation there
ACTOR_ANSWERED_SEQ: Final = "spanproof.actor.answered_seq"  # the answering, as an operation
ACTOR_ASKED: Final = "spanproof.actor.asked"  # of an ask: the id of the actor that is to answer
STRATEGY: Final = "strategy"
NOT_STARTED: Final = "not_started"  # the result of a child whose start failed
DEAD_LETTER: Final = "dead_letter"  # the result of a message that no actor was there for
DROPPED: Final = "dropped"  # and of one that a full mailbox lost
REFUSED: Final = "refused"  # and of a sending that a full mailbox turned down
START: Final = "start"  # the message types of signals
STARTED: Final = "started"
STOP: Final = "stop"
SUPERVISOR_CHILD: Final = "spanproof.supervisor.child"
SUPERVISOR_REASON: Final = "spanproof.supervisor.reason"
SUPERVISOR_DECISION: Final = "spanproof.supervisor.decision"
SUPERVISOR_RESTARTS: Final = "spanproof.supervisor.restarts"
SUPERVISOR_PERIOD_S: Final = "spanproof.supervisor.period_s"
SUPERVISOR_INTENSITY: Final = "spanproof.supervisor.intensity"
SUPERVISOR_RESTART: Final = "spanproof.supervisor.restart"  # the child's restart type
# The children as the decision found them, in the order of their starts: "permanent running db".
SUPERVISOR_CHILDREN: Final = "spanproof.supervisor.children"
# Where the decision goes by the error: its classes, the nearest first; rules as "stop ValueError".
SUPERVISOR_ERROR: Final = "spanproof.supervisor.error"
SUPERVISOR_ON_ERROR: Final = "spanproof.supervisor.on_error"
SUPERVISOR_EXIT: Final = "spanproof.supervisor.exit"  # why the supervisor itself ended, if it did
