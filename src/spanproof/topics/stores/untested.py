"""Histories that test nothing: without an answer no store can be wrong, so none has passed."""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.findings.durations import plural
from spanproof.history import NOTHING, Access, History, Outcome, Transactions
from spanproof.vocabulary.consistency import OBJECTS

_SUCCESS_TELLS: Final = ("mutex", "multi-register")
"""Objects whose operations return nothing, and can be wrong all the same."""
_NAMED: Final = 5


class Untested(NamedTuple):
    """Why nothing in a history could contradict a level, and what to do about it."""

    why: str = ""
    hint: str = ""


def untested(history: History | Transactions) -> str:
    """Why nothing in this history could contradict a level; "" if something could. O(n)."""
    why, hint = explain_untested(history)
    return f"{why}; help: {hint}" if hint else why


def explain_untested(history: History | Transactions) -> Untested:
    """Return the parts of what `untested` says."""
    noun = "operation" if isinstance(history, History) else "transaction"
    if isinstance(history, History) and history.strange:
        names = ", ".join(f"{name!r:.40}" for name in history.strange[:_NAMED])
        return Untested(
            f"cannot infer the object from the functions {names}", "name it with --object"
        )
    if not len(history):
        return Untested("the history has no operations")
    if not (history.outcome == Outcome.OK).any():
        n_failed = int((history.outcome == Outcome.FAIL).sum())
        counts = ((n_failed, "failed"), (len(history) - n_failed, "got no answer"))
        told = " and ".join(f"{plural(n, noun)} {how}" for n, how in counts if n)
        return Untested(f"nothing succeeded: {told}", "check that the store was up")
    if not _observed(history):
        return Untested(f"no {noun} returned a value to check", "add reads to the workload")
    return Untested()


def is_open(history: History | Transactions) -> bool:
    """Whether nothing is known to have happened, and something may have."""
    outcome = history.outcome
    return not (outcome == Outcome.OK).any() and not (
        len(history) and (outcome == Outcome.FAIL).all()
    )


def _observed(history: History | Transactions) -> bool:
    if isinstance(history, Transactions):
        done = np.repeat(history.outcome == Outcome.OK, np.diff(history.first))
        reads = np.isin(history.f, (Access.READ, Access.READ_LIST))
        return bool((done & reads & (history.value != NOTHING)).any())
    if history.object in _SUCCESS_TELLS or history.object not in OBJECTS:
        return True
    return bool(((history.outcome == Outcome.OK) & (history.ret != NOTHING)).any())
