"""`Spec`: what an object does, one operation at a time, as its user writes it down.

Decides the shape of a specification and how one is found by name. Refuses to know how histories
are searched.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable
from dataclasses import dataclass
from importlib import import_module
from typing import Any

from spanproof.errors import UsageError


@dataclass(frozen=True, slots=True, kw_only=True)
class Spec:
    """A sequential object; a history of it is linearizable if some order of its operations is one.

        def step(state, f, arg):
            if f == "write":
                return [(None, arg)]
            return [(state, state)]  # a read

        cell = Spec(init=0, step=step)

    init      the first state; states hash
    step      (state, function, argument) → what may happen, as (answer, next state). None of them:
              it is not allowed in this state. Several: any one of them. It must depend on nothing
              else, since it is asked once for each state and operation that differ
    key       (function, argument) → which object is meant, of several that do not know each other;
              then `step` sees the operations of one. Histories are judged key by key
    describe  state → text, for reports

    Lists and maps in a history reach `step` as tuples, of a map the sorted pairs. Answers are
    compared in the same form, a set with whatever lists its elements.
    """

    init: Hashable
    step: Callable[[Any, str, Any], Iterable[tuple[Any, Hashable]]]
    key: Callable[[str, Any], Hashable] | None = None
    describe: Callable[[Any], str] | None = None

    def __post_init__(self) -> None:
        try:
            hash(self.init)
        except TypeError as error:
            raise UsageError(
                f"invalid initial state: {error}", "use a tuple or a frozenset"
            ) from None


def spec_of(name: str) -> Spec:
    """The specification at "module:attribute", which is imported.

    Raises UsageError if there is none. Importing runs the module, as `python -m` would.
    """
    module, colon, attribute = name.partition(":")
    if not colon or not module or not attribute:
        raise UsageError(
            f"{name!r} is not a known object",
            "write module:attribute, or the name of a built-in object",
        )
    try:
        found: Any = import_module(module)
    except ImportError as error:
        raise UsageError(
            f"{name}: {error}", "add the module's folder to the path, for example with PYTHONPATH=."
        ) from error
    except UsageError:
        raise
    except Exception as error:
        raise UsageError(f"{name}: {type(error).__name__}: {error}", "fix the module") from error
    for part in attribute.split("."):
        if not hasattr(found, part):
            raise UsageError(
                f"{name}: {module} has no {attribute!r}", "name a Spec that the module defines"
            )
        found = getattr(found, part)
    if not isinstance(found, Spec):
        raise UsageError(f"{name} is a {type(found).__name__}", "it must be a spanproof.Spec")
    return found
