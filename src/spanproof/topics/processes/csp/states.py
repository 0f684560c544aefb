r"""Which terms are one state.

A call is the same state as its body. Nested hidings are one hiding, and so are renamings and
external choices: otherwise `P = (a -> P) \ {a}` would gain a layer with every step.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from operator import attrgetter
from typing import Final

from spanproof.topics.processes.csp import terms as t
from spanproof.topics.processes.csp.events import union
from spanproof.topics.processes.csp.structure import bottom_up, operands, rebuilt
from spanproof.topics.processes.csp.terms import Term
from spanproof.topics.processes.lts.bounds import BoundError, Bounds

_DEPTH_MAX: Final = 400
WIDTH_MAX: Final = 200_000  # operands, transitions or rules of one operator
_CHECK_EVERY: Final = 1 << 16  # operands of new states
_RECURSION_MAX: Final = 24  # calls and operators that `start` descends on Python's stack
_MERGING: Final = frozenset([t.External, t.Hide, t.Rename])
_APPLIED: Final = frozenset([t.Compressed, t.Watchdog])
_DEPTH: Final = attrgetter("depth")


class _TooDeepError(Exception):
    """Recursion will not do for this term: it may be deep, cyclic, or start a search."""


class States:
    """Makes each state once. `apply` gives the meaning of a compression or a watchdog."""

    def __init__(self, apply: Callable[[t.Compressed | t.Watchdog], Term], bounds: Bounds) -> None:
        self._apply, self._bounds = apply, bounds
        self._bodies: dict[Term, Term] = {}
        self._started: dict[Term, Term] = {}
        self._made: dict[Term, Term] = {}
        self._unchecked = 0

    def start(self, term: Term) -> Term:
        """The first state of a process: no running operand of it is a call."""
        try:
            return self._started.get(term) or self._start(term, _RECURSION_MAX)
        except _TooDeepError:
            pass
        return bottom_up(term, self._below, self._begun, self._started)

    def made(self, term: Term) -> Term:
        """The state for an operator whose operands are states."""
        if type(term) in _MERGING:
            term = _merged(term)
        state = self._made.setdefault(term, term)
        if state is term and (below := operands(term)):
            term.depth = 1 + max(map(_DEPTH, below))
            self._count(len(below))
        return state

    @property
    def n_started(self) -> int:
        """How many terms were evaluated and started: a measure of work."""
        return len(self._started)

    def check_depth(self, state: Term) -> None:
        """Raises BoundError for a state that recursion through an operator has piled up."""
        if state.depth > _DEPTH_MAX:
            raise BoundError(f"a state has operators nested more than {_DEPTH_MAX} deep")

    def _count(self, n_operands: int) -> None:
        self._unchecked += n_operands
        if self._unchecked > _CHECK_EVERY:
            self._unchecked = 0
            check_width(n_operands, "operands")
            Bounds(memory=self._bounds.memory).check("unfolding a process", 0)

    def _start(self, term: Term, room: int) -> Term:
        """What `bottom_up` gives for a term that is not started yet, at a fraction of its cost."""
        if not room or type(term) in _APPLIED:
            raise _TooDeepError
        started = self._started
        if isinstance(term, t.Call):
            body = term.body()
            try:
                if type(body) is t.Prefix:
                    state = self._made.setdefault(body, body)
                elif type(body) is t.External and (choice := self._of_prefixes(body)):
                    state = choice
                else:
                    state = started.get(body) or self._start(body, room - 1)
            except _TooDeepError:
                self._bodies.setdefault(term, body)
                raise
        else:
            below = [started.get(part) or self._start(part, room - 1) for part in operands(term)]
            state = self._begun(term, below)
        started[term] = state
        return state

    def _of_prefixes(self, choice: t.External) -> Term | None:
        """The state for the most common body: a choice between guarded prefixes."""
        distinct: dict[Term, None] = {}
        if not _gather_prefixes(choice, distinct) or not distinct:
            return None
        if len(options := tuple(distinct)) == 1:
            return self._made.setdefault(options[0], options[0])
        if options != choice.options:
            choice = t.External(options)
        if (state := self._made.setdefault(choice, choice)) is choice:
            choice.depth = 1
            self._count(len(distinct))
        return state

    def _below(self, term: Term) -> Sequence[Term]:
        if not isinstance(term, t.Call):
            return operands(term)
        return (self._bodies.get(term) or self._bodies.setdefault(term, term.body()),)

    def _begun(self, term: Term, started: list[Term]) -> Term:
        if isinstance(term, t.Call):
            return started[0]
        if type(term) is t.Parallel:
            names = term.names or tuple(map(self._name, term.parts))
            return self.made(t.Parallel(tuple(started), term.sync, names)) if started else t.SKIP
        if type(term) is t.Compressed:
            return self.made(self._apply(t.Compressed(term.function, started[0])))
        if type(term) is t.Watchdog:
            return self.start(self._apply(term))
        return self.made(rebuilt(term, started))

    def _name(self, term: Term) -> t.Call | None:
        """The outermost named call, seen through operators that have one running operand."""
        while not (isinstance(term, t.Call) and term.name):
            if len(below := self._below(term)) != 1:
                return None
            term = below[0]
        return term


def check_width(n: int, what: str) -> None:
    """Raises BoundError if one operator has too many of something."""
    if n > WIDTH_MAX:
        raise BoundError(f"an operator has more than {WIDTH_MAX:,} {what}")


def _gather_prefixes(
    choice: t.External, found: dict[Term, None], *, is_inner: bool = False
) -> bool:
    """Add the options to `found`. False unless each is a prefix, STOP, or a choice of those."""
    for option in choice.options:
        if type(option) is t.Prefix:
            found[option] = None
        elif option is not t.STOP and (
            is_inner
            or type(option) is not t.External
            or not _gather_prefixes(option, found, is_inner=True)
        ):
            return False
    return True


def _merged(term: Term) -> Term:
    if type(term) is t.External:
        return _choice(term.options)
    if type(term) is t.Hide and type(inner := term.process) is t.Hide:
        return t.Hide(inner.process, union(inner.events, term.events))
    if type(term) is t.Rename:
        if not term.relation.pairs:
            return term.process
        if type(inner := term.process) is t.Rename:
            return t.Rename(inner.process, inner.relation.then(term.relation))
    return term


def _choice(options: Sequence[Term]) -> Term:
    """One flat choice without STOP, and with each prefix once. Strongly bisimilar."""
    flat = [o for p in options for o in (p.options if isinstance(p, t.External) else [p])]
    kept = {o if isinstance(o, t.Prefix) else i: o for i, o in enumerate(flat) if o is not t.STOP}
    return t.External(tuple(kept.values())) if len(kept) > 1 else next(iter(kept.values()), t.STOP)
