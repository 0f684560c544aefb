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
    """The sequential specification of an object, against which histories are checked.

    A history is linearizable if the specification allows some order of its operations that respects
    real time. This example specifies a register:

        def step(state, f, arg):
            if f == "write":
                return [(None, arg)]
            return [(state, state)]  # a read

        cell = Spec(init=0, step=step)

    The fields are:

    - `init`: the initial state. States must be hashable.
    - `step`: `step(state, function, argument)` returns the possible outcomes, as `(result,
      next_state)` pairs. If it returns none, the operation is not allowed in this state. If it
      returns several, any of them may happen. It must be a pure function, because it is called only
      once for each distinct state and operation.
    - `key`: for a history of several independent objects, `key(function, argument)` returns the
      object that an operation acts on. Each key is then checked separately, and `step` sees the
      operations of one key.
    - `describe`: `describe(state)` returns the text that reports show for a state.

    Lists in a history are passed to `step` as tuples, and maps as tuples of sorted pairs. Results
    are compared in the same form. A set matches any list of its elements.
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
