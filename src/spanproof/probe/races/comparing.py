"""Decides whether a run ends as a serial order does.

The *outcome* of a run is the rows and the keys of a cache that it has changed, its effects (mails,
tasks and the like), and the answers of its two functions. Two outcomes are compared only after they
have been *masked*: what differs between two runs of the same serial order, such as a time or a new
key, is hidden. So are the keys that `cache_keys` does not choose.

`Oracle.allows` is the decision. It accepts a run in two cases:

1. Its outcome is that of one of the two serial orders.
2. One function has *declined*, as with a 409 for a stale version, and has left nothing behind.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from typing import Final, NamedTuple, Optional

from .cache_keys import choose_keys
from .masking import TIME, VARIES, Mask, choose_mask
from .model import DEADLOCK, NAMES, Change, Outcome, Row, Run, Value, name_other

ROWS, EFFECTS, ANSWERS = "rows", "effects", "answers"  # the parts of an outcome
_MASKED_TIME: Final = TIME + VARIES


class Column(NamedTuple):
    """What gets one mask. A column may vary in new rows, and yet be exact in updated ones."""

    table: str
    name: str
    is_of_new_rows: bool


Masks = dict[Column, Optional[Mask]]


class Disagreement(NamedTuple):
    """What differs between two runs of the same serial order, in spite of the masks."""

    part: str  # of their outcomes
    table: str = ""


class Oracle:
    """Knows how the serial orders end, and what varies in them anyway.

    It gets at least one run of each order. With only one, nothing is known to vary, and so nothing
    is masked. `serial` has the first run of each order, masked, by the function that begins.
    """

    def __init__(self, runs: list[Run]) -> None:
        orders = [[run for run in runs if run.schedule.first == name] for name in NAMES]
        self._keys = choose_keys(orders)
        # The outcomes in one group should be equal: those of A then B, of B then A, of A, and of B.
        self._groups = [[run.outcome for run in order] for order in orders]
        self._groups += [[run.alone for run in order if run.alone] for order in orders]
        self._groups = [[*map(self._drop_other_keys, group)] for group in self._groups]
        self._masks = _choose_masks(self._groups)
        self._do_locations_vary = any(map(_do_locations_vary, self._groups))
        self.serial = {name: self.mask_run(order[0]) for name, order in zip(NAMES, orders)}

    def allows(self, run: Run) -> bool:
        """Return whether this run shows no race."""
        outcome = self.mask(run.outcome)
        if any(is_equal(outcome, serial.outcome) for serial in self.serial.values()):
            return True
        # A deadlock is a fault even if a handler turns it into a polite refusal.
        if any(step.error == DEADLOCK for step in run.steps):
            return False
        # To notice the conflict and to give up cleanly is optimistic locking, which is right.
        return any(
            has_declined(name, outcome, self.serial)
            and not list_leftovers(name, outcome, self.serial)
            for name in NAMES
        )

    def find_disagreement(self) -> Disagreement | None:
        """Return what differs between the repetitions of a serial order, or None if they agree."""
        for group in self._groups:
            first, *repetitions = map(self.mask, group)
            for repetition in repetitions:
                if changes := list_differences(first, repetition):
                    return Disagreement(ROWS, min(change.table for change in changes))
                if first.effects != repetition.effects:
                    return Disagreement(EFFECTS)
                if not _have_same_answers(first, repetition):
                    return Disagreement(ANSWERS)
        return None

    def mask_run(self, run: Run) -> Run:
        alone = self.mask(run.alone) if run.alone else None
        return run._replace(outcome=self.mask(run.outcome), alone=alone)

    def mask(self, outcome: Outcome) -> Outcome:
        """Return the outcome without what varies anyway."""
        answers = outcome.answers
        if self._do_locations_vary:  # as after a redirect to a random slug
            answers = {name: answer._replace(location="") for name, answer in answers.items()}
        return _mask_rows(self._masks, self._drop_other_keys(outcome)._replace(answers=answers))

    def _drop_other_keys(self, outcome: Outcome) -> Outcome:
        changes = (one for one in outcome.changes if not one.is_in_cache or one.row in self._keys)
        return outcome._replace(changes=tuple(changes))


def _mask_rows(masks: Masks, outcome: Outcome) -> Outcome:
    changes = (_mask_change(masks, change) for change in outcome.changes)
    return outcome._replace(changes=tuple(filter(None, changes)))


def _mask_change(masks: Masks, change: Change) -> Change | None:
    """Return it with only the masked values that it sets in `new`, or None if none is left."""
    values: Row = {}
    for column, value in _list_set_values(change):
        if column not in masks:  # no serial run sets it, so it is compared exactly
            values[column.name] = value
        elif mask := masks[column]:  # without one, they disagree on whether it is set
            values[column.name] = None if value is None else mask(value)  # NULL stays
    if not change.old:  # the key of a new row depends on who comes first
        return change._replace(key=(), new=values)
    if _is_update(change) and not values:
        return None
    return change._replace(new=values)


def is_same_race(outcome: Outcome, proof: list[Outcome]) -> bool:
    """Return whether it is that of a race which has ended in these ways. All are masked.

    A race can set a time or a key that no serial order sets, and so the oracle has no mask for it.
    """
    masks = _choose_masks([proof])
    return is_equal(_mask_rows(masks, outcome), _mask_rows(masks, proof[0]))


def has_declined(loser: str, outcome: Outcome, serial: dict[str, Run]) -> bool:
    """Return whether the function `loser` has given up and said so, while the other succeeded.

    The outcome and the serial runs are masked.
    """
    winner = name_other(loser)
    loser_alone, winner_alone = _get_alone(serial, loser), _get_alone(serial, winner)
    # A function that only reads has nothing to give up. With another answer, it saw half a change.
    if not loser_alone.changes:
        return False
    # A crash is no way to decline.
    if outcome.answers[loser].is_failure:
        return False
    # With its usual answer, its user believes that the work was done.
    if outcome.answers[loser].visible == loser_alone.answers[loser].visible:
        return False
    # If both give up, nobody's work is done.
    return outcome.answers[winner].visible == winner_alone.answers[winner].visible


def list_leftovers(loser: str, outcome: Outcome, serial: dict[str, Run]) -> list[str]:
    """Return the tables, and then the effects, that are not as if the other had run alone.

    The list is empty if the function `loser` has not declined. All outcomes are masked.
    """
    if not has_declined(loser, outcome, serial):
        return []
    expected = _get_alone(serial, name_other(loser))
    # Middleware may note a time such as `last_seen` even for a request that is refused.
    changes = [change for change in list_differences(outcome, expected) if not _is_touch(change)]
    n_more = Counter(outcome.effects)
    n_more.subtract(expected.effects)
    effects = [effect for effect in n_more if n_more[effect]]
    return sorted({change.table for change in changes}) + sorted(effects)


def is_equal(first: Outcome, second: Outcome) -> bool:
    """Return whether two masked outcomes have the same answers, effects and rows."""
    return (
        _have_same_answers(first, second)
        and first.effects == second.effects
        and not list_differences(first, second)
    )


def list_differences(first: Outcome, second: Outcome) -> list[Change]:
    """Return the changes that one masked outcome has more often than the other, from both."""
    n_more = Counter(map(_identify, first.changes))
    n_more.subtract(map(_identify, second.changes))
    return [change for change in (*first.changes, *second.changes) if n_more[_identify(change)]]


def _get_alone(serial: dict[str, Run], name: str) -> Outcome:
    """Return the outcome of this function when nothing else has run."""
    outcome = serial[name].alone
    assert outcome
    return outcome


def _have_same_answers(first: Outcome, second: Outcome) -> bool:
    names = first.answers.keys()
    return all(first.answers[name].visible == second.answers[name].visible for name in names)


def _identify(change: Change) -> object:
    """Return what equal changes share. The old values are the same in every run."""
    return change.row, tuple(change.new.items())


def _is_update(change: Change) -> bool:
    return bool(change.old and change.new)


def _is_touch(change: Change) -> bool:
    """Return whether this masked change only sets times from the clock in an existing row."""
    values = (value or "" for value in change.new.values())
    return _is_update(change) and all(re.match(_MASKED_TIME, value) for value in values)


def _list_set_values(change: Change) -> list[tuple[Column, Value]]:
    """Return all values of a new row, those of an update that differ, and none of a deletion."""
    is_new = not change.old
    return [
        (Column(change.table, name, is_new), value)
        for name, value in change.new.items()
        if is_new or value != change.old[name]
    ]


def _do_locations_vary(group: list[Outcome]) -> bool:
    """Return whether these outcomes, which should be equal, redirect to different paths."""
    locations = {tuple(answer.location for answer in outcome.answers.values()) for outcome in group}
    return len(locations) > 1


def _choose_masks(groups: list[list[Outcome]]) -> Masks:
    """Return the weakest mask of each column under which the outcomes of every group agree."""
    values = [[_collect_values(outcome) for outcome in group] for group in groups]
    columns = {column for group in values for by_column in group for column in by_column}
    return {
        column: choose_mask([[by_column[column] for by_column in group] for group in values])
        for column in columns
    }


def _collect_values(outcome: Outcome) -> dict[Column, list[Value]]:
    values: dict[Column, list[Value]] = defaultdict(list)
    for change in outcome.changes:
        for column, value in _list_set_values(change):
            values[column].append(value)
    return values
