"""A supervisor without I/O: what happened goes in, what to do comes out, time is an argument.

Decides who is stopped and started, in which order, and when the supervisor itself must end.
Refuses to know what children are and how they run. As OTP's, it does one thing at a time:
while it waits for a child to stop or start, other ends queue up.

Source: Erlang/OTP 25, stdlib, supervisor. Its word for a child that has no process but keeps
its place is "undefined". Beyond OTP, an end may come with what was `chosen` for its error.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Generator, Iterable, Iterator
from dataclasses import dataclass
from enum import StrEnum
from typing import Final, TypeAlias

from spanproof.errors import UsageError
from spanproof.runtime.actors.children import (
    SHUTDOWN,
    AutoShutdown,
    ChildSpec,
    Policy,
    Reason,
    Restart,
    Strategy,
    is_calm,
    told,
)
from spanproof.runtime.actors.decisions import (
    Decided,
    Decision,
    End,
    Forget,
    Kill,
    Ready,
    Settled,
    Start,
    Stop,
    Verb,
)

_SECOND_NS: Final = 10**9

Work: TypeAlias = Generator[None, None, None]
"""One thing done to its end; it yields while it waits for something to be told."""


class State(StrEnum):
    """What a child is doing, as far as its supervisor knows."""

    STARTING = "starting"
    RUNNING = "running"
    RESTARTING = "restarting"  # its start failed, and is tried again
    UNDEFINED = "undefined"


@dataclass(slots=True, eq=False)
class Record:
    """What the supervisor knows of a child."""

    spec: ChildSpec
    state: State = State.UNDEFINED
    incarnation: int = 0
    exit: Reason | None = None  # it ended, and that has not been dealt with
    chosen: Verb | None = None  # for the error that it last ended with


class Supervision:
    """Call `begin`, then tell it what happens; each call returns what is to be done, in order.

    Between the calls `wakes_ns` says until when it waits: call `passed` then. Clock readings
    are nanoseconds of any steady clock. A restart costs O(children that it concerns).
    """

    def __init__(self, policy: Policy, children: Iterable[ChildSpec] = ()) -> None:
        """Raises UsageError for two children of one name, or a significant one in vain."""
        self.policy = policy
        self.ended: Reason | None = None
        self.wakes_ns: int | None = None
        self._records: dict[str, Record] = {}  # in the order of their starts
        self._restarts_s: deque[int] = deque()
        self._works: deque[Work] = deque()
        self._told: list[Decision] = []
        self._now_ns = 0
        self._told_to_stop = False
        for spec in children:
            self._enrol(spec)

    # -- what happens

    def begin(self, now_ns: int) -> list[Decision]:
        """Start every child from first to last; if one fails, none stays."""
        return self._do(now_ns, self._begin())

    def started(self, child: str, now_ns: int) -> list[Decision]:
        """The answer to `Start`."""
        self._records[child].state = State.RUNNING
        return self._do(now_ns)

    def not_started(
        self, child: str, reason: Reason, now_ns: int, chosen: Verb | None = None
    ) -> list[Decision]:
        """The other answer to `Start`."""
        record = self._records[child]
        record.state, record.exit, record.chosen = State.RESTARTING, reason, chosen
        return self._do(now_ns)

    def exited(
        self, child: str, reason: Reason, now_ns: int, chosen: Verb | None = None
    ) -> list[Decision]:
        """A child that had started has ended, by itself or because it was told to."""
        record = self._records[child]
        record.exit, record.chosen = reason, chosen
        return self._do(now_ns, self._exited(record, record.incarnation))

    def passed(self, now_ns: int) -> list[Decision]:
        """Time has passed."""
        return self._do(now_ns)

    def stop(self, reason: Reason, now_ns: int) -> list[Decision]:
        """The supervisor is told to end, with all its children, also one that is starting."""
        self._told_to_stop = True
        return self._do(now_ns, self._stop_all(Verb.STOP, "", reason, reason))

    def add(self, spec: ChildSpec, now_ns: int) -> list[Decision]:
        """One more child, behind the others; if its start fails, it is forgotten."""
        return self._do(now_ns, self._add(self._enrol(spec)))

    def remove(self, child: str, now_ns: int) -> list[Decision]:
        """Stop a child and forget it."""
        return self._do(now_ns, self._remove(self._records[child]))

    # -- what can be asked

    def children(self) -> Iterator[tuple[ChildSpec, State]]:
        """Every child that is kept in mind, in the order of their starts."""
        return ((record.spec, record.state) for record in self._records.values())

    # -- one thing at a time

    def _do(self, now_ns: int, *works: Work) -> list[Decision]:
        self._now_ns, self._told = now_ns, []
        self._works.extend(works)
        while self._works and self.ended is None:
            for _waits in self._works[0]:
                return self._told
            self._works.popleft()
        return self._told

    def _begin(self) -> Work:
        for record in list(self._records.values()):
            if not (yield from self._start(record)):
                if record.exit is None:
                    return  # told to stop meanwhile
                reason = (SHUTDOWN, f"{record.spec.id} did not start: {told(record.exit or '')}")
                yield from self._stop_all(Verb.STOP, "", reason, reason)
                return
        self._told.append(Ready())

    def _exited(self, record: Record, incarnation: int) -> Work:
        reason = record.exit
        if reason is None or record.incarnation != incarnation:
            return  # it was to be stopped meanwhile, and is
        record.state, record.exit = State.UNDEFINED, None
        restart = record.spec.restart
        if record.chosen is Verb.ESCALATE:
            yield from self._stop_all(Verb.ESCALATE, record.spec.id, reason, reason)
        elif record.chosen is not Verb.STOP and (
            restart is Restart.PERMANENT or (restart is Restart.TRANSIENT and not is_calm(reason))
        ):
            yield from self._restart(record, reason)
        else:
            yield from self._leave(record, reason)

    def _leave(self, record: Record, reason: Reason, waiting: Iterable[Record] = ()) -> Work:
        """A child stays ended; the siblings that were `waiting` for its start go on without it."""
        if self._ends_with(record):
            yield from self._stop_all(Verb.STOP, record.spec.id, reason, SHUTDOWN)
            return
        self._told.append(Decided(Verb.STOP, record.spec.id, reason, self._n_restarts()))
        yield from self._start_again(waiting)
        alike = self.policy.strategy is Strategy.SIMPLE_ONE_FOR_ONE  # none has a place to keep
        if alike or record.spec.restart is Restart.TEMPORARY or record.chosen is Verb.STOP:
            self._forget(record)

    def _restart(self, victim: Record, reason: Reason) -> Work:
        self._restarts_s.append(self._now_ns // _SECOND_NS)
        count = self._n_restarts()
        if count > self.policy.intensity:
            yield from self._stop_all(Verb.ESCALATE, victim.spec.id, reason, SHUTDOWN)
            return
        self._told.append(Decided(Verb.RESTART, victim.spec.id, reason, count))
        group = self._group(victim)
        for record in reversed(group):
            yield from self._stop(record)
            self._forget_temporary(record)
        yield from self._start_again(group)

    def _start_again(self, records: Iterable[Record]) -> Work:
        """The last part of a decision: up to the first start that fails."""
        for record in records:
            if record.spec.restart is Restart.TEMPORARY:
                continue
            if not (yield from self._start(record)):
                self._works.append(self._try_again(record))
                break
        self._told.append(Settled())

    def _try_again(self, record: Record) -> Work:
        """A start that failed is one more restart, behind whatever came before it."""
        if record.state is not State.RESTARTING:
            return
        reason, record.exit = record.exit or "", None
        if record.chosen is Verb.ESCALATE:
            yield from self._stop_all(Verb.ESCALATE, record.spec.id, reason, reason)
        elif record.chosen is Verb.STOP:
            record.state, group = State.UNDEFINED, self._group(record)
            behind = group[group.index(record) + 1 :]
            yield from self._leave(
                record, reason, (r for r in behind if r.state is not State.RUNNING)
            )
        else:
            yield from self._restart(record, reason)

    def _add(self, record: Record) -> Work:
        if record.state is not State.UNDEFINED:
            return  # a restart of all children was before it
        if not (yield from self._start(record)):
            self._forget(record)

    def _remove(self, record: Record) -> Work:
        yield from self._stop(record)
        self._forget(record)

    # -- one child

    def _start(self, record: Record) -> Generator[None, None, bool]:
        """Whether it did."""
        record.state, record.exit = State.STARTING, None
        record.incarnation += 1
        self._told.append(Start(record.spec.id, record.incarnation))
        while record.state is State.STARTING:
            if self._told_to_stop:  # it may never be ready
                yield from self._stop(record)
                break
            yield
        return record.state is State.RUNNING

    def _stop(self, *records: Record) -> Work:
        """Stop children at once, and wait until all of them have."""
        running = [r for r in records if r.state in (State.RUNNING, State.STARTING)]
        due: dict[int, list[Record]] = {}
        for record in running:
            limit_s = record.spec.shutdown_s
            if record.exit is None and limit_s != 0:
                self._told.append(Stop(record.spec.id))
            if limit_s is not None:
                due.setdefault(self._now_ns + int(limit_s * _SECOND_NS), []).append(record)
        for record in running:
            while record.exit is None:
                for until_ns in [until_ns for until_ns in due if until_ns <= self._now_ns]:
                    late = (r for r in due.pop(until_ns) if r.exit is None)
                    self._told.extend(Kill(r.spec.id) for r in late)
                self.wakes_ns = min(due, default=None)
                yield
        self.wakes_ns = None
        for record in records:
            record.state, record.exit = State.UNDEFINED, None

    def _stop_all(self, verb: Verb, child: str, reason: Reason, exit_reason: Reason) -> Work:
        """The supervisor's end: its children from last to first, or at once where all are alike."""
        self._told.append(Decided(verb, child, reason, self._n_restarts(), exit_reason))
        records = list(reversed(self._records.values()))
        if self.policy.strategy is Strategy.SIMPLE_ONE_FOR_ONE:
            yield from self._stop(*records)
        else:
            for record in records:
                yield from self._stop(record)
        self._records.clear()
        self.ended = exit_reason
        self._told += Settled(), End(exit_reason)

    # -- rules

    def _enrol(self, spec: ChildSpec) -> Record:
        if spec.id in self._records:
            raise UsageError(
                f"there is a child {spec.id!r} already", "give each child its own name"
            )
        if spec.significant and self.policy.auto_shutdown is AutoShutdown.NEVER:
            raise UsageError(
                f"{spec.id}: significant, but its supervisor never stops for that",
                "set auto_shutdown, or leave significant out",
            )
        record = self._records[spec.id] = Record(spec)
        return record

    def _group(self, victim: Record) -> list[Record]:
        """Those restarted together, in the order of their starts."""
        strategy = self.policy.strategy
        if strategy not in (Strategy.ONE_FOR_ALL, Strategy.REST_FOR_ONE):
            return [victim]
        records = list(self._records.values())
        return records if strategy is Strategy.ONE_FOR_ALL else records[records.index(victim) :]

    def _n_restarts(self) -> int:
        """How many restarts count now. OTP counts whole seconds, both ends of the period."""
        oldest_s = self._now_ns // _SECOND_NS - self.policy.period_s
        while self._restarts_s and self._restarts_s[0] < oldest_s:
            self._restarts_s.popleft()
        return len(self._restarts_s)

    def _forget_temporary(self, record: Record) -> None:
        if record.spec.restart is Restart.TEMPORARY:
            self._forget(record)

    def _forget(self, record: Record) -> None:
        if self._records.pop(record.spec.id, None) is not None:
            self._told.append(Forget(record.spec.id))

    def _ends_with(self, record: Record) -> bool:
        """Whether the supervisor ends because this child did, and was not restarted."""
        if not record.spec.significant:
            return False
        return self.policy.auto_shutdown is AutoShutdown.ANY_SIGNIFICANT or not any(
            other.spec.significant and other.state is not State.UNDEFINED
            for other in self._records.values()
        )
