"""What each kind of component does with one unit of data, as a term.

A component is a call that takes one unit, returns ok or an error, and may leave work in a buffer.
Calls and returns are hidden. Time, size, content and memory pressure are internal choices; metrics
made from a unit count as that unit. A fan-out calls all its consumers in order and returns the
first error (core `internal/fanoutconsumer`). docs/reference/collector-model.md describes the
behaviours, and catalogue.toml names the source for each type.

Each step that needs a fault names it. The findings and fates assume patient clients, whole answers
and room on disk; the steps without those assumptions exist only with `every_fault`.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from spanproof.topics.processes.collector.catalogue import OTLP
from spanproof.topics.processes.collector.configuration import Component, Queue
from spanproof.topics.processes.collector.hazards.hazard import Hazard
from spanproof.topics.processes.collector.readers import partition
from spanproof.topics.processes.collector.terms import (
    AGAIN,
    DONE,
    PERMANENT,
    Action,
    Bind,
    Branch,
    Choice,
    Event,
    Fault,
    FaultKind,
    Loop,
    Offer,
    Result,
    Return,
    Shielded,
    Term,
    Thread,
    ThreadKind,
    do,
    fan_out,
    on_error,
)
from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.lts.runs import Party, Step

_TRANSIENT: Final = Result("transient")
_DROPPING: Final[dict[str, tuple[str, FaultKind]]] = {
    "filtered": ("matches a condition", "selection"),
    "sampled": ("is not sampled", "selection"),
    "evicted": ("is evicted by newer traces", "eviction"),
    "unrouted": ("matches no route", "selection"),
}
_STAYS_SINCE: Final = 165  # before that release, a caller of wait_for_result could always leave
# Neither their callers nor their Shutdown wait for an export (contrib, with default settings).
FAILS_OVER: Final = "fail over"
DETACHED: Final = ("groupbytrace", "service_graph")


class Callee(NamedTuple):
    """An instance, and what a call to it does."""

    instance: Instance
    term: Term


def _hidden(what: str, *parties: str) -> Action:
    """A hidden action of one party, or a message from one to another."""
    named = tuple(Party(party, what) for party in parties)
    return Action(Step(TAU, named, what))


@dataclass(frozen=True)
class Instance:
    """A component at work: a processor has one for each pipeline, the others for each signal."""

    component: Component
    scope: str
    hazards: Sequence[Hazard] = ()
    every_fault: bool = False

    def __str__(self) -> str:
        return f"{self.component} ({self.scope})"

    def calls(self, callees: Sequence[Callee]) -> Term:
        calls = [self._call(*callee) for callee in callees]
        if not (self.every_fault and calls[1:]):
            return fan_out([Choice(call) for call in calls])
        # A real fan-out has no fixed order, so a crash can come before any of its calls.
        missed = self._meets("crash", "crash before the call"), self._fails("crash")
        return fan_out([Choice(call, missed) for call in calls])

    def receives(self, onward: Term) -> Thread:
        if self.component.behaviour == "push":
            return self._thread(self._answers(onward), "client")
        return self._thread(self._reads(onward), "source")

    def processes(self, onward: Term) -> Term:
        passes = self._does("pass"), onward
        match self.component.behaviour:
            case "limit":
                above = self._meets("memory", "memory is above the limit")
                return Choice(passes, (above, self._fails("limiter")))
            case "filter":
                return Choice(passes, self._drops("filtered"))
            case "sample":
                return Choice(passes, self._drops("sampled"))
            case "hold" | "aggregate":
                return self._holds(onward)
        return onward

    def routes(self, rows: Sequence[Term], *, total: bool) -> Term:
        """One of the rows; if they are not `total`, perhaps none."""
        branches = [(self._does(f"take route {n}"), row) for n, row in enumerate(rows, 1)]
        return Choice(*branches) if total else Choice(*branches, self._drops("unrouted"))

    def fails_over(self, level: Term, rest: Term) -> Term:
        fallback = do(self._does(FAILS_OVER), rest)
        return on_error(level, lambda _: fallback)

    def sends(self, gateway: Sequence[Callee] | None) -> Term:
        """An export with its retries: to a backend, or to the next tier's receiver if any."""
        if self.component.behaviour == "sink":
            out = self._shows("out")
            holds = self.component.holds
            return Choice((self._does("flush"), out), self._crash()) if holds else out
        attempt = self._attempt(gateway)

        def unless_transient(then: Term) -> Term:
            return Bind(attempt, lambda result: then if result == _TRANSIENT else Return(result))

        if self.component.retry == "off":
            return unless_transient(self._fails("not_retried"))
        if self.component.retry == "endless":
            return Loop(unless_transient(self._retries(Return(AGAIN))))
        expires = self._does("max_elapsed_time expires"), self._fails("retry_exhausted")
        return unless_transient(self._retries(unless_transient(Choice(expires)), expires))

    def limits_size(self, call: Term) -> Term:
        """A call to a queue that rejects a request larger than itself, although it blocks."""
        too_large = self._does("the request is larger than the queue"), self._fails("too_large")
        return Choice((self._does("the request fits"), call), too_large)

    def queues(self, send: Term) -> Term:
        """`send` with the component's hazards, behind its queues if it has any."""
        one, send = self.component, self._risks(send)
        if one.nested and one.queue:
            send = self._queue(self._as_seen_from_top(one.queue), send)
        send, outer = self._splits(send), one.front if one.nested else one.queue
        return self._queue(outer, send) if outer else send

    def _answers(self, onward: Term) -> Term:
        start = _hidden(f"send {self.scope}", "client", str(self))
        acknowledges = self._shows("ack", to="client")
        work = self._risks(onward)
        if self.every_fault:  # the work may be done although the client never hears of it
            work = on_error(work, Return, Choice((self._does("answer"), DONE), *self._escapes()))
        return do(start, on_error(work, self._refuses, acknowledges))

    def _reads(self, onward: Term) -> Term:
        receiver, done = self.component, self._shows("ack")
        if receiver.rereads:
            restart = self._meets("crash", "restart and read from the beginning")
            again = Choice((self._does("keep running"), DONE), (restart, self._shows("dup")))
            done = Bind(done, lambda _: again)
        work = on_error(onward, self._keeps, done)
        if receiver.holds:
            work = Choice((self._does("pass"), work), self._crash())
        if receiver.skips_downtime:
            restart = self._meets("shutdown", "restart at the end")
            skipped = restart, self._shows("lost", Result("shutdown"))
            work = Choice((self._does("keep running"), work), skipped)
        return do(self._does(f"read {self.scope}"), self._risks(work))

    def _holds(self, onward: Term) -> Term:
        """Unlike a queue, `batch` takes a call whose client has gone (core, batch_processor.go)."""
        drops = map(self._drops, self.component.drops)
        work = Choice((self._does("flush"), self._unheard(onward)), self._crash(), *drops)
        taken = self._does("hold in memory")
        if self.every_fault and self.component.facts.type in DETACHED:
            return Offer(self._thread(work, "detached"), taken, self._drops("evicted"))
        offer = Offer(self._thread(work, "memory"), taken, None)
        if not (self.every_fault and offer.waits_for and self.component.behaviour == "hold"):
            return offer
        return self._ignores_deadline(offer)

    def _ignores_deadline(self, work: Term) -> Term:
        too_late = self._meets("deadline", "the client has given up"), self._fails("deadline")
        return on_error(work, Return, Choice((self._does("return"), DONE), too_late))

    def _awaits_result(self, send: Term) -> Term:
        """A batch has no caller's deadline, and a caller stays once its request has been read.

        Core, exporterhelper's partition_batcher.go and memory_queue.go.
        """
        stays = (self.component.release or _STAYS_SINCE) >= _STAYS_SINCE
        if not (self.every_fault and stays and partition(self.component)[0]):
            return send
        merged = self._does("join a batch"), self._ignores_deadline(Shielded(send))
        return Choice(merged, *self._escapes())

    def _retries(self, again: Term, *limits: Branch) -> Term:
        """A limit can end the retries after one slow attempt, and so can the exporter's stop.

        Core, exporterhelper's retry_sender.go and base_exporter.go.
        """
        retry = self._does("back off and retry"), again
        if not self.every_fault:
            return Choice(retry)
        stops = self._meets("stop", "stop retrying"), self._fails("shutdown")
        return Choice(retry, *limits, stops)

    def _escapes(self) -> list[Branch]:
        """What ends a wait that respects its caller's deadline."""
        if not self.every_fault:
            return []
        return [
            (self._meets("deadline", "the client gives up"), self._fails("deadline")),
            (self._meets("crash", "crash during the call"), self._fails("crash")),
        ]

    def _as_seen_from_top(self, queue: Queue) -> Queue:
        """A load balancer's timeout ends the wait for a backend's queue, unless it is retried."""
        levels = self.component.levels
        gives_up = levels and levels.can_fail and levels.retry != "endless"
        return queue._replace(blocks=False) if self.every_fault and gives_up else queue

    def _risks(self, work: Term) -> Term:
        """`work`, unless a hazard makes the component discard the unit or fail."""
        branches = []
        for hazard in self.hazards:
            if hazard.effect == "fail":
                branches.append((self._does(hazard.message), self._fails(hazard.cause)))
            elif hazard.effect == "discard":
                lost = self._shows("lost", Result(hazard.cause))
                branches.append((self._does(hazard.message), lost))
        return Choice((self._does("proceed"), work), *branches) if branches else work

    def _splits(self, send: Term) -> Term:
        """`send`, unless one part of the unit is delivered and another fails."""
        if not (hazard := next((one for one in self.hazards if one.repeats_part), None)):
            return send
        if hazard.effect == "resend":
            again = Bind(self._shows("dup", Result(hazard.cause)), lambda _: send)
            rest = do(self._does("retry the whole request"), again)
        else:
            rest = self._fails("queue_full" if self.component.nested else "not_retried")
        partly = Bind(self._shows("out", Result(hazard.cause)), lambda _: rest)
        return Choice((self._does("send all parts"), send), (self._does(hazard.message), partly))

    def _refuses(self, error: Result) -> Term:
        refusal = self._shows("refuse", error, to="client")
        if not self.component.datagrams:
            return refusal
        unanswered = self._does("the client used UDP"), self._shows("lost", error)
        return Choice((self._does("answer"), refusal), unanswered)

    def _keeps(self, error: Result) -> Term:
        """What a receiver that has no client to answer does with an error."""
        retry, kept = self.component.retry, self._shows("retry", error)
        if error.cause in PERMANENT:
            retry = "endless" if self.component.keeps_rejected else "off"
        if retry == "finite":
            give_up = self._does("max_elapsed_time expires"), self._shows("lost", error)
            return Choice((self._does("back off"), kept), give_up)
        return kept if retry == "endless" else self._shows("lost", error)

    def _queue(self, queue: Queue, send: Term) -> Term:
        enqueue = self._does("enqueue")
        overflow = self._meets("overflow", "queue is full"), self._fails("queue_full")
        if queue.waits:  # other callers may have filled it
            send = self._awaits_result(send)
            return do(enqueue, send) if queue.blocks else Choice((enqueue, send), overflow)
        if queue.storage:
            consumer = self._thread(self._consumes_from_disk(send), "stored")
        else:
            consumer = self._thread(self._consumes(send), "memory")
        offer = Offer(consumer, enqueue, None if queue.blocks else overflow, self._escapes())
        if not (queue.storage and self.every_fault):
            return offer
        no_space = self._meets("disk", "the disk is full"), self._fails("disk_full")
        return Choice((self._does("the disk has room"), offer), no_space)

    def _consumes(self, send: Term) -> Term:
        branches = [(self._does("dequeue"), self._unheard(send)), self._crash()]
        if send.backends:
            stops = self._meets("shutdown", "shut down while the backend is down")
            branches.append((stops, self._shows("lost", Result("shutdown"))))
        return Choice(*branches)

    def _consumes_from_disk(self, send: Term) -> Term:
        """A unit is deleted only after it was sent (core, exporterhelper's persistent_queue.go)."""
        dequeue, delete = self._does("dequeue"), (self._does("delete"), DONE)
        restart = self._meets("crash", "crash, restart and send again")
        if not self.every_fault:
            return do(dequeue, self._unheard(send, Choice(delete, (restart, self._shows("dup")))))

        undeleted = self._meets("disk", "the disk is too full to delete; send at the next start")
        sent = Choice(delete, (restart, Return(AGAIN)), (undeleted, Return(AGAIN)))

        def settles(result: Result) -> Term:
            if result.cause == "shutdown":
                return do(self._does("keep on disk"))
            if result.cause == "crash":
                return do(restart, Return(AGAIN))
            return self._unheard(Return(result), sent)

        # To take a unit out, the queue writes to the disk; if that fails, it skips the unit.
        unwritable = self._meets("disk", "the disk is too full to dequeue")
        skipped = unwritable, self._shows("lost", Result("disk_full"))
        return Loop(Choice((dequeue, Bind(send, settles)), skipped))

    def _attempt(self, gateway: Sequence[Callee] | None) -> Term:
        me, peer = str(self), f"{'backend' if gateway is None else 'link'} of {self.component.name}"

        def answer(kind: FaultKind, what: str) -> Action:
            return _hidden(what, peer, me)._replace(fault=Fault(kind, self.component))

        rejection = answer("rejection", "permanent error")
        answers = [
            (rejection, self._fails("permanent")),
            (answer("outage", "unavailable"), Return(_TRANSIENT)),
        ]
        if gateway is None:
            answers.insert(0, (_hidden("accepted", peer, me), self._shows("out")))
        elif gateway:
            passed = on_error(self.calls(gateway), lambda _: Return(_TRANSIENT))
            answers.insert(0, (_hidden("connected", peer, me), passed))
        if self.every_fault and gateway is None:
            partial = answer("partial", "partial success")
            is_otlp = self.component.facts.type in OTLP
            late = answer("late", "answer after the timeout")
            answers += self._abandons(late, [rejection, partial] if is_otlp else [rejection])
            if is_otlp:
                answers.append((partial, self._shows("lost", Result("partial"))))
        return do(_hidden("export", me, peer), Choice(*answers, backend=self.component))

    def _abandons(self, late: Action, discards: Sequence[Action]) -> list[Branch]:
        """An export is abandoned, and whatever the backend did with the unit goes unheard."""
        stored = self._shows("out")
        unheard = Choice(
            (self._does("the backend has stored it"), stored), *((one, DONE) for one in discards)
        )
        branches: list[Branch] = [(late, Bind(unheard, lambda _: Return(_TRANSIENT)))]
        for action, fails in self._escapes():
            kept = self._does("the backend has stored it"), on_error(stored, Return, fails)
            branches.append((action, Choice((self._does("the backend has nothing"), fails), kept)))
        return branches

    def _call(self, callee: Instance, term: Term) -> Branch:
        name, signal = callee.component.name, callee.scope.partition("/")[0]

        def back(result: Result) -> Term:
            return do(_hidden(f"ret.{name}.{result.cause}", str(callee), str(self)), Return(result))

        return _hidden(f"call.{name}.{signal}", str(self), str(callee)), Bind(term, back)

    def _unheard(self, work: Term, then: Term = DONE) -> Term:
        """Work whose caller has gone: an error is only logged."""
        return on_error(work, lambda error: self._shows("lost", error), then)

    def _crash(self) -> Branch:
        return self._meets("crash", "crash"), self._shows("lost", Result("crash"))

    def _drops(self, cause: str) -> Branch:
        what, kind = _DROPPING[cause]
        return self._meets(kind, f"the data {what}"), self._shows("drop", Result(cause))

    def _thread(self, work: Term, kind: ThreadKind) -> Thread:
        return Thread(str(self), work, self.component, kind)

    def _fails(self, cause: str) -> Term:
        return Return(Result(cause, frozenset({self.component})))

    def _does(self, what: str) -> Action:
        return _hidden(what, str(self))

    def _meets(self, kind: FaultKind, what: str) -> Action:
        return self._does(what)._replace(fault=Fault(kind, self.component))

    def _shows(self, kind: str, why: Result | None = None, to: str = "") -> Term:
        event = Event(kind, self.component, *(why or ()))
        parties = tuple(Party(party, str(event)) for party in (str(self), to) if party)
        return do(Action(Step(str(event), parties), event))
