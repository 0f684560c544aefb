"""The operands of a term that are running, and a walk over them that needs no recursion."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, TypeVar

from spanproof.topics.processes.csp import terms as t
from spanproof.topics.processes.csp.terms import Term
from spanproof.topics.processes.lts.bounds import BoundError

_Result = TypeVar("_Result")
_UNARY: Final = (t.Hide, t.Rename, t.Sequential, t.Timeout, t.Throw, t.Compressed, t.Urgent)
_PATH_MAX: Final = 100_000


def operands(term: Term) -> tuple[Term, ...]:
    """The subterms whose transitions make those of the term."""
    if isinstance(term, t.Parallel):
        return term.parts
    if isinstance(term, t.External):
        return term.options
    if isinstance(term, _UNARY):
        return (term.process,)
    return (term.process, term.by) if isinstance(term, t.Interrupt) else ()


def rebuilt(term: Term, new: Sequence[Term]) -> Term:
    """The same operator on other `operands`."""
    match term:
        case t.Parallel():
            return t.Parallel(tuple(new), term.sync, term.names)
        case t.External():
            return t.External(tuple(new))
        case t.Interrupt():
            return t.Interrupt(*new)
        case t.Compressed():
            return t.Compressed(term.function, *new)
        case _ if new:  # its first field runs
            others = [getattr(term, field) for field in term.__match_args__[1:]]
            operator: Callable[..., Term] = type(term)
            return operator(new[0], *others)
        case _:
            return term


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
