"""`Supervisor` as it is written down, and `Branch`: one that runs.

Decides how the decisions of a `Supervision` are carried out by asyncio, and what the trace says
of them. Refuses to know the rules: those are `supervision.py`'s.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from spanproof.runtime import tasks
from spanproof.runtime.actors.cell import Cell, Keeper
from spanproof.runtime.actors.children import (
    KILLED,
    SHUTDOWN,
    ChildSpec,
    Default,
    Policy,
    Reason,
    Restart,
    told,
)
from spanproof.runtime.actors.choices import Choice, OnError, choose, require_valid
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
from spanproof.runtime.actors.mailbox import Mailbox, Overflow
from spanproof.runtime.actors.ref import Ref
from spanproof.runtime.actors.supervision import Supervision
from spanproof.runtime.own_futures import own_future
from spanproof.vocabulary import concurrency as names

if TYPE_CHECKING:
    from opentelemetry.trace import Span

    from spanproof.runtime.actors.actor import Actor
    from spanproof.runtime.actors.supervision_span import SupervisionSpan

_SECOND_NS: Final = 10**9


@dataclass(frozen=True, slots=True, kw_only=True)
class Child(ChildSpec):
    """A child of a supervisor: an actor, or another supervisor.

    - `id`: the child's name.
    - `make`: a `Supervisor`, or a function that creates a new actor object at each start.
    - `restart`: when the child is restarted.
    - `significant`: whether the child counts for the supervisor's `auto_shutdown`.
    - `capacity`, `overflow`: the settings of the actor's mailbox.
    - `shutdown_s`: how many seconds the child may take to stop before it is killed, or None for no
      limit. By default an actor has 5 seconds, and a supervisor has as long as its children need.
    """

    make: Callable[[], Actor[Any]] | Supervisor
    capacity: int | None = None
    overflow: Overflow = Overflow.BLOCK

    def __post_init__(self) -> None:
        """Raises UsageError for what OTP refuses as well."""
        ChildSpec.__post_init__(self)
        if isinstance(self.make, Supervisor) and isinstance(self.shutdown_s, Default):
            object.__setattr__(self, "shutdown_s", None)


@dataclass(frozen=True, slots=True, kw_only=True)
class Supervisor(Policy):
    """The definition of a supervisor: its children, and what happens when one of them ends.

    - `children`: the children, in the order in which they start.
    - `strategy`: which other children are restarted together with one that has ended.
    - `intensity`, `period_s`: the supervisor ends if there are more than `intensity` restarts
      within `period_s` seconds.
    - `on_error`: chooses an action by the exception that ended a child. It is a mapping from
      exception classes to a `Verb`, or a function that returns a `Verb`. If it gives none, the
      child's `restart` setting applies.
    """

    children: tuple[Child, ...] = ()
    on_error: OnError | None = None

    def __post_init__(self) -> None:
        """Raises UsageError for numbers or rules that no supervisor can keep to."""
        Policy.__post_init__(self)
        if self.on_error is not None:
            require_valid(self.on_error)


class Branch:
    """A running supervisor; for its own one it is a child like any other.

    `error` is the exception that it ended with, if `on_error` chose to escalate one.
    """

    def __init__(self, ref: Ref[Any], spec: Supervisor, keeper: Keeper) -> None:
        self.ref, self.spec = ref, spec
        self.proc = tasks.Proc(ref.path)
        self.nodes: dict[str, Cell | Branch] = {}  # that live, by name
        self.core = Supervision(spec, spec.children)
        self.error: Exception | None = None
        self._choices: dict[str, Choice] = {}  # until the end is dealt with
        self._children = {child.id: child for child in spec.children}
        self._keeper, self._world = keeper, ref.world
        self._agenda: deque[Decision] = deque()
        self._busy = False
        self._timer: asyncio.TimerHandle | None = None
        self._life: Span | None = None
        self._span: SupervisionSpan | None = None
        self._ended_ns: dict[str, int] = {}  # Unix time, until the end is dealt with
        for child in spec.children:
            self._world.address(ref.path, child.id)

    def start(self) -> None:
        """Begin with the first child; `begun` says how it went."""
        self._loop = asyncio.get_running_loop()
        self.ended: asyncio.Future[Reason] = own_future()
        self.begun: asyncio.Future[bool] = own_future()  # false: a start failed
        self.ref.n_lives += 1
        self.incarnation = self.ref.n_lives
        if self._world.spans is not None:
            parent = self._keeper.proc
            forked = parent.name, parent.step()
            self._life = self._world.spans.begin_life(self.ref, "Supervisor", self.proc, forked)
        self._carry_out(self.core.begin(self._now_ns()))

    def stop(self, reason: Reason = SHUTDOWN, *, by: tasks.Proc | None = None) -> None:
        """End, the latest child first. `by` is who says so, if not the running task."""
        self._note_end("")
        if self.core.ended is None:
            self._hear(names.STOP, by or tasks.current())
        self._carry_out(self.core.stop(reason, self._now_ns()))

    def kill(self) -> None:
        """End with all children at once."""
        for node in list(self.nodes.values()):
            node.kill()
        self.stop(KILLED, by=self._keeper.proc)

    def add(self, child: Child) -> Ref[Any]:
        """One more child, behind the others. Raises UsageError for a name that is taken."""
        decisions = self.core.add(child, self._now_ns())
        self._children[child.id] = child
        ref = self._world.address(self.ref.path, child.id)
        self._hear(names.START, tasks.current())
        self._carry_out(decisions)
        return ref

    def remove(self, child: str) -> None:
        """Stop a child for good."""
        decisions = self.core.remove(child, self._now_ns())
        self._hear(names.STOP, tasks.current())
        self._carry_out(decisions)

    def _hear(self, word: str, sender: tasks.Proc) -> None:
        """What it does from now on follows what the sender has done."""
        self._world.signal(word, sender, self.ref.path, self.proc)

    @property
    def has_started(self) -> bool:
        """Whether every child had started."""
        return self.begun.done() and self.begun.result()

    def restart_type(self, child: str) -> Restart:
        """That of a child, by its name."""
        return self._children[child].restart

    # -- what children tell

    def child_started(self, node: Cell | Branch) -> None:
        """A child is ready for messages, or a supervisor below with all its own."""
        self._hear(names.STARTED, node.proc)
        self._carry_out(self.core.started(node.ref.name, self._now_ns()))

    def child_ended(self, node: Cell | Branch, reason: Reason) -> None:
        """A child is over, or never started."""
        name = node.ref.name
        self.nodes.pop(name, None)
        self._note_end(name)
        self._world.join(self.proc, node.proc)
        if self._span is not None:
            self._span.ended(name, reason, had_started=node.has_started)
        tell = self.core.exited if node.has_started else self.core.not_started
        self._carry_out(tell(name, reason, self._now_ns(), self._choose(node, reason)))

    def _choose(self, node: Cell | Branch, reason: Reason) -> Verb | None:
        """What `on_error` says about that end, if it was by an error."""
        self._choices.pop(node.ref.name, None)
        if self.spec.on_error is None or node.error is None or reason == KILLED:
            return None
        choice = self._choices[node.ref.name] = choose(self.spec.on_error, node.error)
        return choice.verb

    # -- decisions

    def _carry_out(self, decisions: Iterable[Decision]) -> None:
        """Do them in order; what they bring about at once comes behind them."""
        self._agenda.extend(decisions)
        if self._busy:
            return
        self._busy = True
        try:
            while self._agenda:
                self._do(self._agenda.popleft())
        finally:
            self._busy = False
        self._set_timer()

    def _do(self, decision: Decision) -> None:
        if self._span is not None:
            self._span.note(decision)
        match decision:
            case Start(name, _incarnation):
                self._start(name)
            case Stop(name):
                self.nodes[name].stop(SHUTDOWN, by=self.proc)
            case Kill(name):
                self.nodes[name].kill()
            case Decided():
                self._decided(decision)
            case Settled():
                self._span = None
            case Forget(name):
                below = isinstance(self._children[name].make, Supervisor)
                self._world.forget(f"{self.ref.path}/{name}", below=below)
            case Ready():
                self.begun.set_result(True)
                self._keeper.child_started(self)
            case End(reason):
                if not self.begun.done():
                    self.begun.set_result(False)
                if self._world.spans is not None and self._life is not None:
                    self._world.spans.end_life(self._life, self.proc, told(reason))
                self.ended.set_result(reason)
                self._keeper.child_ended(self, reason)

    def _start(self, name: str) -> None:
        child, ref = self._children[name], self._world.address(self.ref.path, name)
        node: Cell | Branch
        if isinstance(child.make, Supervisor):
            node = Branch(ref, child.make, self)
        else:
            mailbox = Mailbox(child.capacity, child.overflow)
            node = Cell(ref, child.make, mailbox, self)
        self.nodes[name] = node
        node.start()

    def _decided(self, decided: Decided) -> None:
        choice = self._choices.pop(decided.child, None)
        if choice is not None and choice.verb is Verb.ESCALATE:
            self.error = choice.error
        if self._world.spans is not None:
            from spanproof.runtime.actors.supervision_span import SupervisionSpan

            ended_ns = self._ended_ns.pop(decided.child, self._world.spans.clock_ns())
            self._span = SupervisionSpan(self._world.spans, self, decided, choice, ended_ns)

    # -- time

    def _now_ns(self) -> int:
        return int(self._loop.time() * _SECOND_NS)

    def _note_end(self, name: str) -> None:
        if self._world.spans is not None:
            self._ended_ns[name] = self._world.spans.clock_ns()

    def _set_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if self.core.wakes_ns is not None:
            self._timer = self._loop.call_at(self.core.wakes_ns / _SECOND_NS, self._passed)

    def _passed(self) -> None:
        self._carry_out(self.core.passed(self._now_ns()))
