"""Whether a run ends as a serial order does."""

from __future__ import annotations

import re
from collections import Counter, defaultdict

from .masking import TIME, VARIES, choose_mask
from .model import DEADLOCK, NAMES, Change, Outcome, Row, Run, Value, name_other

Column = tuple[str, str, bool]  # its table, its name, and whether its rows are new


class Oracle:
    """The serial runs, which may repeat each order."""

    def __init__(self, runs: list[Run]) -> None:
        orders = [[run for run in runs if run.schedule.first == name] for name in NAMES]
        # The outcomes within each group should be equal.
        self._groups = [[run.outcome for run in order] for order in orders]
        self._groups += [[run.alone for run in order if run.alone] for order in orders]
        self._has_locations = all(
            len({tuple(one.location for one in outcome.answers.values()) for outcome in group}) == 1
            for group in self._groups
        )
        values = [list(map(_collect_values, group)) for group in self._groups]
        self._masks = {
            column: choose_mask([[outcome[column] for outcome in group] for group in values])
            for column in {own for group in values for outcome in group for own in outcome}
        }
        self.serial = {name: self.mask_run(order[0]) for name, order in zip(NAMES, orders)}

    def find_disagreement(self) -> str:
        """Return what differs between repetitions in spite of the masks, or ""."""
        for group in self._groups:
            first, *others = map(self.mask, group)
            for other in others:
                if tables := sorted(own.table for own in list_differences(first, other)):
                    return f"the rows of {tables[0]}"
                if not is_equal(first, other):
                    return "the answers" if first.effects == other.effects else "the mails or tasks"
        return ""

    def allows(self, run: Run) -> bool:
        outcome = self.mask(run.outcome)
        if any(is_equal(outcome, serial.outcome) for serial in self.serial.values()):
            return True
        if any(step.error == DEADLOCK for step in run.steps):  # whatever a handler made of it
            return False
        return any(list_traces(name, outcome, self.serial) == [] for name in NAMES)

    def mask_run(self, run: Run) -> Run:
        alone = self.mask(run.alone) if run.alone else None
        return run._replace(outcome=self.mask(run.outcome), alone=alone)

    def mask(self, outcome: Outcome) -> Outcome:
        """An update keeps only its changed columns in `new`, and a new row loses its `key`."""
        changes = []
        for change in outcome.changes:
            new: Row = {
                name: value if value is None else mask(value)
                for name, value in _list_cells(change)
                if (mask := self._masks.get((change.table, name, not change.old), str))
            }
            if new or not change.new or not change.old:
                changes.append(change._replace(key=change.key if change.old else (), new=new))
        answers = outcome.answers
        if not self._has_locations:
            answers = {name: answer._replace(location="") for name, answer in answers.items()}
        return Outcome(answers, outcome.effects, tuple(changes))


def list_traces(loser: str, outcome: Outcome, serial: dict[str, Run]) -> list[str] | None:
    """If it has declined, return the tables and effects in which it has still left something.

    Without any, that is optimistic locking. A time such as `last_seen` does not count.
    """
    winner = name_other(loser)
    usual, expected = serial[loser].alone, serial[winner].alone
    assert usual
    assert expected
    if not usual.changes:  # a reader with another answer has seen half a change
        return None
    answer = outcome.answers[loser]
    has_declined = not answer.is_failure and answer[:2] != usual.answers[loser][:2]
    if not has_declined or outcome.answers[winner][:2] != expected.answers[winner][:2]:
        return None
    effects = Counter(outcome.effects)
    effects.subtract(expected.effects)
    tables = {one.table for one in list_differences(outcome, expected) if not _is_touch(one)}
    return sorted(tables) + sorted(effect for effect in effects if effects[effect])


def _is_touch(change: Change) -> bool:
    times = (re.match(TIME + VARIES, value or "") for value in change.new.values())
    return bool(change.old and change.new) and all(times)


def is_equal(one: Outcome, other: Outcome) -> bool:
    """Both are masked."""
    answers = [{name: own[:2] for name, own in each.answers.items()} for each in (one, other)]
    is_same_outside = answers[0] == answers[1] and one.effects == other.effects
    return is_same_outside and not list_differences(one, other)


def list_differences(one: Outcome, other: Outcome) -> list[Change]:
    """Return the changes that one of them has more often than the other."""
    counts = Counter(map(_identify, one.changes))
    counts.subtract(map(_identify, other.changes))
    return [change for change in (*one.changes, *other.changes) if counts[_identify(change)]]


def _identify(change: Change) -> object:
    return change.table, change.key, tuple(change.new.items())


def _list_cells(change: Change) -> list[tuple[str, Value]]:
    return [cell for cell in change.new.items() if not change.old or change.old[cell[0]] != cell[1]]


def _collect_values(outcome: Outcome) -> dict[Column, list[Value]]:
    values: dict[Column, list[Value]] = defaultdict(list)
    for change in outcome.changes:
        for name, value in _list_cells(change):
            values[change.table, name, not change.old].append(value)
    return values
