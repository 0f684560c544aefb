"""Whether a run ends as a serial order does.

Clocks, random values and generated keys differ between any two runs. They are found by experiment:
each column gets the weakest mask under which the repetitions of a serial order agree. So a date
that a request computes is compared exactly, and one that it reads from the clock is not.
"""

from __future__ import annotations

import json
import re
from collections import Counter, defaultdict
from datetime import datetime, timedelta
from typing import Any, Final

from .model import DEADLOCK, NAMES, Change, Outcome, Row, Run, Value, name_other

VARIES: Final = "…"
# The masks, from the weakest. NULL is never masked, unless the whole column is ignored.
_EXACT, _TIMES, _UNSTABLE_VALUES, _ALL_VALUES, _IGNORED = range(5)
_TIME: Final = r"(\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d)?)(?:\.\d+)?"
_NEAR: Final = timedelta(minutes=7)  # longer than a replay, and no usual lifetime of anything

Column = tuple[str, str, bool]  # its table, its name, and whether its rows are new


class Oracle:
    """The serial runs, which may repeat each order."""

    def __init__(self, runs: list[Run]) -> None:
        self._masks: dict[Column, int] = {}
        self._stable: dict[Column, set[Value]] = defaultdict(set)
        self._times: list[datetime] = []
        orders = [[run for run in runs if run.schedule.first == name] for name in NAMES]
        # The outcomes within each group should be equal.
        self._groups = [[run.outcome for run in order] for order in orders]
        self._groups += [[run.alone for run in order if run.alone] for order in orders]
        self._has_locations = all(
            len({tuple(one.location for one in outcome.answers.values()) for outcome in group}) == 1
            for group in self._groups
        )
        values = [list(map(_collect_values, group)) for group in self._groups]
        for column in sorted({own for group in values for outcome in group for own in outcome}):
            self._choose_mask(column, [[outcome[column] for outcome in group] for group in values])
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
        return any(self._is_turned_away(name, outcome) for name in NAMES)

    def _is_turned_away(self, loser: str, outcome: Outcome) -> bool:
        """Optimistic locking: one answers that it did not succeed, and it leaves no trace."""
        winner = name_other(loser)
        usual, expected = self.serial[loser].alone, self.serial[winner].alone
        assert usual
        assert expected
        answer = outcome.answers[loser]
        is_declined = answer.is_refusal or answer[:2] != usual.answers[loser][:2]
        rest = outcome._replace(answers={winner: outcome.answers[winner]})
        return is_declined and not answer.is_failure and is_equal(rest, expected)

    def mask_run(self, run: Run) -> Run:
        alone = self.mask(run.alone) if run.alone else None
        return run._replace(outcome=self.mask(run.outcome), alone=alone)

    def mask(self, outcome: Outcome) -> Outcome:
        """An update keeps only its changed columns in `new`, and a new row loses its `key`."""
        changes = []
        for change in outcome.changes:
            columns = {(change.table, name, not change.old): v for name, v in _list_cells(change)}
            new: Row = {
                column[1]: self._mask_value(column, value)
                for column, value in columns.items()
                if self._masks.get(column) != _IGNORED
            }
            if new or not change.new or not change.old:
                changes.append(change._replace(key=change.key if change.old else (), new=new))
        answers = outcome.answers
        if not self._has_locations:
            answers = {name: answer._replace(location="") for name, answer in answers.items()}
        return Outcome(answers, outcome.effects, tuple(changes))

    def _choose_mask(self, column: Column, groups: list[list[list[Value]]]) -> None:
        for group in groups:
            blurred = (set(map(self._blur_times, values)) for values in group)
            self._stable[column] |= set.intersection(*blurred)
        for mask in (_EXACT, _TIMES, _UNSTABLE_VALUES, _ALL_VALUES, _IGNORED):
            self._masks[column] = mask
            counts = (
                [Counter(self._mask_value(column, value) for value in values) for values in group]
                for group in groups
            )
            if all(own == group[0] for group in counts for own in group):
                return

    def _mask_value(self, column: Column, value: Value) -> Value:
        mask = self._masks.get(column, _EXACT)
        if value is None or mask == _EXACT:
            return value
        if mask >= _ALL_VALUES:
            return VARIES
        blurred = self._blur_times(value)
        return blurred if mask == _TIMES or blurred in self._stable[column] else _outline(value)

    def _blur_times(self, value: Value) -> Value:
        """Times that are near each other become the same text, without seconds."""

        def blur(match: re.Match[str]) -> str:
            try:
                time = datetime.fromisoformat(match[1])
            except ValueError:
                return match[0]
            if not (near := [own for own in self._times if abs(own - time) < _NEAR]):
                self._times.append(time)
            return f"{(near or [time])[0]:%Y-%m-%d %H:%M}{VARIES}"

        return value and re.sub(_TIME, blur, value)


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


def _outline(value: str) -> str:
    """JSON keeps its structure, so that a lost entry shows although each entry has a random id."""

    def outline(part: Any) -> str:
        if isinstance(part, dict):
            return "{" + ", ".join(sorted(map(outline, part.values()))) + "}"
        return "[" + ", ".join(map(outline, part)) + "]" if isinstance(part, list) else VARIES

    try:
        return outline(json.loads(value))
    except (ValueError, RecursionError):
        return VARIES
