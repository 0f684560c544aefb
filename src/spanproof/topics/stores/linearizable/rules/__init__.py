"""Linearizability in polynomial time, where values are unique.

Short histories are searched instead, so a rule is imported when it is first applied.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from importlib import import_module
from typing import Final

from spanproof.history.operations import History
from spanproof.topics.stores.linearizable.rules.ruled import Ruled


def _apply(module: str, function: str, history: History) -> Ruled:
    ruled: Ruled = getattr(import_module(f"{__name__}.{module}"), function)(history)
    return ruled


RULES: Final[dict[str, Callable[[History], Ruled]]] = {
    "register": partial(_apply, "registers", "registers"),
    "cas-register": partial(_apply, "registers", "registers"),
    "kv": partial(_apply, "registers", "registers"),
    "counter": partial(_apply, "counters", "counter"),
    "fetch-add": partial(_apply, "sums", "sums"),
    "mutex": partial(_apply, "mutexes", "holds"),
    "set": partial(_apply, "sets", "elements"),
    "queue": partial(_apply, "containers", "queue"),
    "priority-queue": partial(_apply, "containers", "priority_queue"),
    "stack": partial(_apply, "containers", "stack"),
}

__all__ = ["RULES", "Ruled"]
