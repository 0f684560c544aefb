"""What actors and supervisors write into the trace.

Decides which spans there are, who their parent is, and what each one carries. An incarnation
has a span as long as its life; what it handles are that span's children, and link to the span
in which the message was sent. Refuses to know how actors run.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from opentelemetry import trace
from opentelemetry.context import Context, attach, detach, get_current
from opentelemetry.trace import Link, Span, Status, StatusCode, Tracer
from opentelemetry.util.types import AttributeValue

from spanproof.runtime import tasks
from spanproof.runtime.actors.mailbox import Sent
from spanproof.runtime.recording import SpanWriter
from spanproof.vocabulary import concurrency as names

if TYPE_CHECKING:
    from spanproof.runtime.actors.cell import Cell
    from spanproof.runtime.actors.mailbox import Letter
    from spanproof.runtime.actors.ref import Ref

Facts = dict[str, AttributeValue]
Fork = tuple[str, int]
"""The task that began another, and the number of that operation there."""

OK: Final = "ok"
FAILED: Final = "failed"
CANCELLED: Final = "cancelled"
TIMEOUT: Final = "timeout"

PATIENCE_S: Final = 5.0
"""A question that may wait longer is told when it is asked."""


class Asking(NamedTuple):
    """A question that waits for its answer; `span` is its own, if it may wait long."""

    path: str
    message: object
    sent: Sent
    span: Span | None


class Spans:
    """Writes through one tracer; `clock_ns` gives the Unix time of everything that is written."""

    def __init__(self, tracer: Tracer, clock_ns: Callable[[], int]) -> None:
        self.tracer, self.clock_ns = tracer, clock_ns
        self.writer = SpanWriter(tracer)
        self._home = get_current()

    # -- an incarnation

    def begin_life(self, ref: Ref[Any], kind: str, proc: tasks.Proc, forked: Fork) -> Span:
        """The span of an incarnation, told at once; what it does from now on is below it."""
        token = attach(self._home)
        try:
            span = self.writer.start(
                names.TASK_RUN,
                {
                    names.ACTOR_ID: ref.path,
                    names.ACTOR_TYPE: kind,
                    names.ACTOR_INCARNATION: ref.n_lives,
                    names.PROC: proc.name,
                    names.TASK_PARENT: forked[0],
                    names.TASK_PARENT_SEQ: forked[1],
                    "thread.id": threading.get_ident(),
                    "thread.name": threading.current_thread().name,
                },
                start_ns=self.clock_ns(),
            )
        finally:
            detach(token)
        proc.home = trace.set_span_in_context(span, self._home)
        return span

    def end_life(
        self, span: Span, proc: tasks.Proc, reason: str, error: Exception | None = None
    ) -> None:
        if error is not None:
            self._fail(span, error)
        attributes: Facts = {names.SEQ: proc.step(), names.RESULT: reason}
        self.writer.end(span, attributes, end_ns=self.clock_ns())

    def join(self, waited: tasks.Proc, ended: tasks.Proc) -> None:
        """One task has seen the end of another, and so follows all that it did."""
        now_ns = self.clock_ns()
        attributes: Facts = {
            names.TASK_JOINED: ended.name,
            names.PROC: waited.name,
            names.SEQ: waited.step(),
        }
        self.tracer.start_span(
            names.TASK_JOIN, waited.home, attributes=attributes, start_time=now_ns
        ).end(now_ns)

    # -- messages

    def handle(self, cell: Cell, letter: Letter) -> Span:
        """The span of one message being handled."""
        message, _answer, sent = letter
        proc, now_ns = cell.proc, self.clock_ns()
        attributes: Facts = {
            names.ACTOR_TYPE: cell.actor_type,
            names.MESSAGE_TYPE: type(message).__name__,
            names.ACTOR_ID: cell.ref.path,
            names.ACTOR_INCARNATION: cell.incarnation,
            names.ACTOR_MAILBOX_DEPTH: len(cell.mailbox.letters),
            names.PROC: proc.name,
            names.SEQ: proc.step(),
        }
        return self.tracer.start_span(
            names.ACTOR_HANDLE,
            proc.home,
            attributes=attributes,
            links=_sending(sent, now_ns, attributes),
            start_time=now_ns,
        )

    def end_handle(
        self, span: Span, error: BaseException | None, answering: tasks.Proc | None
    ) -> None:
        """`answering`: the actor's task, where somebody waits for the answer: an operation."""
        attributes: Facts = {names.RESULT: OK if error is None else _failure(error)}
        if isinstance(error, Exception):
            self._fail(span, error)
        if answering is not None:
            attributes[names.ACTOR_ANSWERED_SEQ] = answering.step()
        span.set_attributes(attributes)
        span.end(self.clock_ns())

    def unhandled(self, path: str, letter: Letter, result: str, home: Context | None) -> None:
        """A message that nobody handles: a span of no length, in error, in the actor's life or
        where it was sent."""
        message, _answer, sent = letter
        now_ns = self.clock_ns()
        attributes: Facts = {
            names.MESSAGE_TYPE: type(message).__name__,
            names.ACTOR_ID: path,
            names.RESULT: result,
        }
        span = self.tracer.start_span(
            names.ACTOR_HANDLE,
            home,
            attributes=attributes,
            links=_sending(sent, now_ns, attributes),
            start_time=now_ns,
        )
        span.set_status(Status(StatusCode.ERROR, result.replace("_", " ")))
        span.end(now_ns)

    def withdrawn(self, path: str, letter: Letter, result: str) -> None:
        """A sending whose message ended up nowhere, and so needs a span of its own."""
        message, _answer, sent = letter
        if sent is not None:
            attributes = _question(path, message, sent) | {names.RESULT: result}
            attributes[names.ACTOR_ID] = attributes.pop(names.ACTOR_ASKED)
            self.writer.write(
                names.ACTOR_SEND, attributes, start_ns=sent[2], end_ns=self.clock_ns()
            )

    def signal(self, word: str, sent: Sent, path: str, hearer: tasks.Proc) -> None:
        """What goes past the mailbox, such as "stop": the hearer follows what its sender did."""
        now_ns = self.clock_ns()
        attributes: Facts = {
            names.MESSAGE_TYPE: word,
            names.ACTOR_ID: path,
            names.PROC: hearer.name,
            names.SEQ: hearer.step(),
        }
        _sending(sent, now_ns, attributes)
        self.tracer.start_span(
            names.ACTOR_SIGNAL, hearer.home, attributes=attributes, start_time=now_ns
        ).end(now_ns)

    def tell(self, by: tasks.Proc | None = None) -> Sent:
        """A sending, which has no span of its own: it is told where the message ends up."""
        proc, context = by or tasks.current(), trace.get_current_span().get_span_context()
        sender = context if context.is_valid else None
        return proc.name, proc.step(), self.clock_ns(), sender

    def ask(self, path: str, message: object, timeout_s: float | None) -> Asking:
        """A question. One that is soon answered is told by the span of its handling; one that may
        wait longer has a span from its beginning, in case it never ends."""
        sent = self.tell()
        if timeout_s is not None and timeout_s <= PATIENCE_S:
            return Asking(path, message, sent, None)
        span = self.writer.start(names.ACTOR_ASK, _question(path, message, sent), start_ns=sent[2])
        return Asking(path, message, (*sent[:3], span.get_span_context()), span)

    def end_ask(self, asking: Asking, error: BaseException | None = None) -> None:
        """It was answered, or ended in vain: then it has a span in any case."""
        path, message, sent, span = asking
        if error is None:
            if span is not None:
                self.writer.end(span, end_ns=self.clock_ns())
            return
        failure: Facts = {names.RESULT: _failure(error)}
        if span is not None:
            self.writer.end(span, failure, end_ns=self.clock_ns())
            return
        attributes = _question(path, message, sent) | failure
        self.writer.write(names.ACTOR_ASK, attributes, start_ns=sent[2], end_ns=self.clock_ns())

    # -- supervision

    def supervise(self, proc: tasks.Proc, attributes: Facts, start_ns: int) -> Span:
        """A decision's span, from the child's end on."""
        attributes |= {names.PROC: proc.name, names.SEQ: proc.step()}
        return self.tracer.start_span(
            names.ACTOR_SUPERVISION, proc.home, attributes=attributes, start_time=start_ns
        )

    def _fail(self, span: Span, error: BaseException) -> None:
        span.record_exception(error, timestamp=self.clock_ns())
        span.set_status(Status(StatusCode.ERROR, f"{type(error).__name__}: {error}"[:1000]))


def _failure(error: BaseException) -> str:
    """In a word: the answer did not come in time, whoever waited was stopped, or it failed."""
    if isinstance(error, asyncio.CancelledError):
        return CANCELLED
    return TIMEOUT if isinstance(error, TimeoutError) else FAILED


def _question(path: str, message: object, sent: Sent) -> Facts:
    return {
        names.ACTOR_ASKED: path,
        names.MESSAGE_TYPE: type(message).__name__,
        names.PROC: sent[0],
        names.SEQ: sent[1],
    }


def _sending(sent: Sent | None, now_ns: int, attributes: Facts) -> tuple[Link, ...]:
    """The link to the sending, whose other facts go to the attributes; timers send nothing."""
    if sent is None:
        return ()
    sender, seq, sent_ns, context = sent
    attributes[names.WAIT_TIME_US] = (now_ns - sent_ns) // 1000
    attributes[names.ACTOR_SENDER], attributes[names.ACTOR_SENDER_SEQ] = sender, seq
    return () if context is None else (Link(context),)
