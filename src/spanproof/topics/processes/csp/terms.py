r"""The terms of CSP: immutable, equal by structure, hashed once (Roscoe 2010, chapters 1 to 7).

Data is gone by now: a guard is its process or STOP, an input is a `Prefix` with a branch for
each value, `P |\ A` is `Hide(P, Outside(A))`. Recursion and laziness are `Call`s.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from dataclasses import dataclass
from functools import partial
from operator import attrgetter
from typing import Any, ClassVar, Final, NamedTuple, Protocol, TypeVar, cast, dataclass_transform

from spanproof.topics.processes.csp.events import EventSet, Relation
from spanproof.topics.processes.lts.sources import ModelError, Source

_Kind = TypeVar("_Kind")


class Place(NamedTuple):
    """Where something is written."""

    source: Source
    offset: int


class Term:
    """A process, and a state of one. Its fields never change."""

    __slots__ = ("depth", "hashed")
    __match_args__: ClassVar[tuple[str, ...]] = ()
    depth: int  # of the running operators in a state; `States.made` fills it in
    hashed: int
    identity: ClassVar[attrgetter[object]]
    compared: ClassVar[slice] = slice(None)  # the fields that tell two terms apart

    def __post_init__(self) -> None:
        self.hashed = hash(self.identity(self))
        self.depth = 0

    def __hash__(self) -> int:
        return self.hashed

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Term) and self.identity(self) == other.identity(other)


@dataclass_transform(eq_default=False)
def term(kind: type[_Kind]) -> type[_Kind]:
    """Declare a kind of `Term` by its fields. A frozen class would be twice as slow to build."""
    made: Any = dataclass(eq=False, slots=True)(kind)
    made.identity = attrgetter("__class__", *made.__match_args__[made.compared])
    return cast("type[_Kind]", made)


@term
class Call(Term):
    """A process that is evaluated when it is reached: a name, a call, or what follows a prefix.

    Calls with equal keys are one process, and a semantics asks only one of them for its body.
    `name` gives "FORK(2)" if a report needs it; an expression that has no name has None.
    """

    key: Hashable
    body: Callable[[], Term]
    name: Callable[[], str] | None = None
    place: Place | None = None
    compared = slice(1)

    def error(self, found: str, hint: str = "") -> ModelError:
        """A mistake in this process."""
        if self.place is None:
            return ModelError(found, hint=hint)
        return self.place.source.error(self.place.offset, found, hint)


@term
class Constant(Term):
    """One of the four below."""

    name: str


STOP: Final = Constant("STOP")
SKIP: Final = Constant("SKIP")
DIV: Final = Constant("DIV")
OMEGA: Final = Constant("Ω")  # what is left after ✓


@term
class Run(Term):
    """`RUN(A)`; the events come in a fixed order."""

    events: tuple[str, ...]


@term
class Chaos(Term):
    """`CHAOS(A)`; the events come in a fixed order."""

    events: tuple[str, ...]


class Continuations(Protocol):
    """Makes the processes that follow the events of a prefix, from the prefix's key."""

    def written(self, key: Any, index: int, /) -> Term:
        """What follows an event, as it is written."""

    def after(self, key: Any, index: int, /) -> Term:
        """The same process, which may be further evaluated."""


class Prefix(Term):
    """`c?x -> P(x)`: the `events` on offer, and `after(i)`, the process that follows the i-th.

    Prefixes with equal events and equal keys are one process. Without a `source` of
    continuations, the key is the process that follows every event, or else a tuple of them.
    """

    __slots__ = ("events", "key", "source")
    __match_args__ = ("branches",)
    identity = attrgetter("__class__", "events", "key")
    events: tuple[str, ...]
    key: Any
    source: Continuations | None

    def __init__(self, branches: tuple[tuple[str, Term], ...]) -> None:
        self.events, self.source = tuple([event for event, _ in branches]), None
        targets = tuple([target for _, target in branches])
        self.key = targets[0] if len(set(targets)) == 1 else targets
        self.hashed, self.depth = hash((self.events, self.key)), 0

    @staticmethod
    def of(events: tuple[str, ...], key: Hashable, source: Continuations | None = None) -> Prefix:
        """A prefix with at least one event, whose branches are not listed."""
        made = object.__new__(Prefix)
        made.events, made.key, made.source = events, key, source
        made.hashed, made.depth = hash((events, key)), 0
        return made

    def after(self, index: int) -> Term:
        """The continuation of one branch. This raises no error: starting it may."""
        if self.source:
            return self.source.after(self.key, index)
        target: Term = self.key[index] if type(self.key) is tuple else self.key
        return target

    @property
    def branches(self) -> tuple[tuple[str, Term], ...]:
        then = partial(self.source.written, self.key) if self.source else self.after
        return tuple([(event, then(index)) for index, event in enumerate(self.events)])


@term
class External(Term):
    """`P [] Q [] …`; STOP if there are none."""

    options: tuple[Term, ...]


@term
class Internal(Term):
    """`P |~| Q |~| …`, of at least one."""

    options: tuple[Term, ...]


@term
class Timeout(Term):
    """`P [> Q`."""

    process: Term
    then: Term


@term
class Sequential(Term):
    """`P ; Q`."""

    process: Term
    then: Term


@term
class Interrupt(Term):
    r"""`P /\ Q`."""

    process: Term
    by: Term


@term
class Throw(Term):
    """`P [| A |> Q`."""

    process: Term
    events: EventSet
    then: Term


@term
class Hide(Term):
    r"""`P \ A`."""

    process: Term
    events: EventSet


@term
class Rename(Term):
    """`P [[ old <- new ]]`."""

    process: Term
    relation: Relation


class Shared(NamedTuple):
    """`[| A |]`: all parts do these events together, and any other alone."""

    events: EventSet


class Alphabets(NamedTuple):
    """`[A || B]`, a set for each part: an event needs exactly the parts that have it."""

    sets: tuple[EventSet, ...]


class Links(NamedTuple):
    """`[a <-> b]`: a part's a and the next part's b happen together, as τ."""

    relation: Relation


INTERLEAVED: Final = Shared(frozenset())


@term
class Parallel(Term):
    """Any parallel operator, binary or replicated; SKIP if there are no parts.

    The semantics fills in `names`, which says what each part was called when it started.
    """

    parts: tuple[Term, ...]
    sync: Shared | Alphabets | Links = INTERLEAVED
    names: tuple[Call | None, ...] = ()
    compared = slice(2)


@term
class Compressed(Term):
    """`normal(P)`: a function from processes to processes, by its name in CSPm.

    The names: normal, lazynorm, sbisim, wbisim, dbisim, diamond, sbdia, explicate,
    lazyenumerate, model_compress, tau_loop_factor, chase, chase_nocache, deter.
    """

    function: str
    process: Term


@term
class Watchdog(Term):
    """`trace_watchdog(P, A, alarm)`, or `failure_watchdog`."""

    process: Term
    events: tuple[str, ...]
    alarm: str
    failures: bool = False


@term
class Urgent(Term):
    """A process under `:[tau priority]`: these events wait while τ is possible."""

    process: Term
    events: EventSet
