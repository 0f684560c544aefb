"""The operands of a term that are running, and a walk over them that needs no recursion."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final, TypeVar

from spanproof.topics.processes.csp import terms as t
from spanproof.topics.processes.csp.terms import Term
from spanproof.topics.processes.lts.bounds import BoundError

_Result = TypeVar("_Result")
_PATH_MAX: Final = 100_000
_PREFIX: Final = frozenset([t.Prefix])
_UNARY: Final = frozenset(
    [t.Hide, t.Rename, t.Sequential, t.Timeout, t.Throw, t.Compressed, t.Urgent]
)
_REBUILDERS: Final[dict[type[Term], Callable[[Any, Sequence[Term]], Term]]] = {
    t.Parallel: lambda old, new: t.Parallel(tuple(new), old.sync, old.names),
    t.External: lambda _, new: t.External(tuple(new)),
    t.Interrupt: lambda _, new: t.Interrupt(*new),
    t.Hide: lambda old, new: t.Hide(new[0], old.events),
    t.Rename: lambda old, new: t.Rename(new[0], old.relation),
    t.Sequential: lambda old, new: t.Sequential(new[0], old.then),
    t.Timeout: lambda old, new: t.Timeout(new[0], old.then),
    t.Throw: lambda old, new: t.Throw(new[0], old.events, old.then),
    t.Compressed: lambda old, new: t.Compressed(old.function, new[0]),
    t.Urgent: lambda old, new: t.Urgent(new[0], old.events),
}


def operands(term: Term) -> tuple[Term, ...]:
    """The subterms whose transitions make those of the term."""
    if type(term) is t.Parallel:
        return term.parts
    if type(term) is t.External:
        return term.options
    if type(term) in _UNARY:
        return (term.process,)  # type: ignore[attr-defined] # each of them has this field
    return (term.process, term.by) if type(term) is t.Interrupt else ()


def is_guarded(state: Term) -> bool:
    """Whether it is a prefix, or a choice between prefixes, as most states are."""
    if type(state) is t.External:
        return _PREFIX.issuperset(map(type, state.options))
    return type(state) is t.Prefix


def rebuilt(term: Term, new: Sequence[Term]) -> Term:
    """The same operator on other `operands`."""
    rebuild = _REBUILDERS.get(type(term))
    return rebuild(term, new) if rebuild else term


def bottom_up(
    root: Term,
    below: Callable[[Term], Sequence[Term]],
    combine: Callable[[Term, list[_Result]], _Result],
    done: dict[Term, _Result],
) -> _Result:
    """Combine the results below each term, once for each; `done` keeps the first it is given.

    Raises ModelError if a term is below itself, and BoundError if the descent does not end.
    """
    if root in done:
        return done[root]
    path = {root}
    stack: list[tuple[Term, Sequence[Term], list[_Result]]] = [(root, below(root), [])]
    while True:
        term, children, results = stack[-1]
        if len(results) == len(children):
            result = done.setdefault(term, combine(term, results))
            path.remove(stack.pop()[0])
            if not stack:
                return result
            stack[-1][2].append(result)
        elif (known := done.get(child := children[len(results)])) is not None:
            results.append(known)
        elif child in path:
            above = [entry[0] for entry in stack]
            raise _unguarded(above[above.index(child) :])
        elif len(stack) < _PATH_MAX:
            path.add(child)
            stack.append((child, below(child), []))
        else:
            raise BoundError(f"a process unfolds more than {_PATH_MAX:,} times without an event")


def _unguarded(cycle: list[Term]) -> Exception:
    calls = [term for term in cycle if isinstance(term, t.Call)]
    names = [call.name() for call in calls if call.name] or ["a process"]
    return next((call for call in calls if call.place), calls[0]).error(
        "unguarded recursion: " + " → ".join([*names[:8], *["…"] * bool(names[8:]), names[0]]),
        "put an event before the recursive call, as in P = a -> P",
    )
