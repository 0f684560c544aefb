"""What each operation found and left, along the order that explains all answers.

Decides nothing: the order was found by a judge, and is walked again here.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from typing import Any, Final

from spanproof.findings.printable import printable
from spanproof.history import History, operation
from spanproof.history.building import Operation, frozen, value_of
from spanproof.topics.stores.linearizable.objects import STEPS, built_in
from spanproof.topics.stores.linearizable.specification import Spec, spec_of
from spanproof.topics.stores.report.wording import value

OPERATIONS_MAX: Final = 5000  # walked
_STATE_MAX: Final = 80  # characters


def states(history: History, order: Sequence[int]) -> dict[int, tuple[str, str]]:
    """Row → the state of its object before and after it, of the first operations of the order.

    Ends where an answer does not fit: levels that are weaker than sequential have orders in which
    sessions lag behind. Empty where nobody knows what the object does. O(operations walked).
    """
    if history.object in STEPS:
        spec = built_in(history.object, value_of(history.values, history.initial))
    elif ":" in history.object:
        spec = spec_of(history.object)
    else:
        return {}
    held: dict[Hashable, Any] = {}
    found: dict[int, tuple[str, str]] = {}
    for row in order[:OPERATIONS_MAX]:
        op = operation(history, row)
        key, arg = _asked(history, op, spec)
        before = held.get(key, spec.init)
        ways = spec.step(before, op.f, arg)
        after = [state for ret, state in ways if op.ret is None or frozen(ret) == frozen(op.ret)]
        if not after:
            break
        held[key] = after[0]
        found[row] = (_told(before, spec), _told(after[0], spec))
    return found


def _asked(history: History, op: Operation, spec: Spec) -> tuple[Hashable, Any]:
    """(which object, the argument as a specification knows it)."""
    if history.object == "kv":
        key, *written = op.arg if isinstance(op.arg, list | tuple) else [op.arg]
        return frozen(key), frozen(written[0]) if written else None
    arg = frozen(op.arg)
    return (op.key, spec.key(op.f, arg)) if spec.key else op.key, arg


def _told(state: Any, spec: Spec) -> str:
    return printable(spec.describe(state) if spec.describe else value(state), _STATE_MAX)
