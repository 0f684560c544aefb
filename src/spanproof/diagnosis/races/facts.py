"""What is shown of a race: the steps that matter, and the values that differ, without secrets."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from enum import Enum, IntEnum, auto
from itertools import groupby, zip_longest
from typing import Final, NamedTuple

from spanproof.diagnosis.races.kinds import LOADED, Cause, Kind
from spanproof.findings.credentials import HIDDEN, hide_in_message
from spanproof.findings.printable import printable
from spanproof.probe.races import model
from spanproof.probe.races.comparing import list_differences
from spanproof.probe.races.masking import VARIES
from spanproof.probe.races.model import Change, Outcome, Race, Step, Value, name_other

SENSITIVE_NAME: Final = (  # of a column, or of a field of a request
    r"(?i)passw|pwd|secret|token|credential|salt|digest|hash|session|otp|signature"
    r"|(^|_)((api|access|private)?key|pin|cv[cv]|ssn|iban|card_?number)(_|$)"
)
_ANY_KEY: Final = "secret"  # in place of a column; no name says what a key of a cache holds
_VALUE_MAX: Final = 40  # characters
_NAME_MAX: Final = 80


class _Relevance(IntEnum):
    """Steps are shown in this order of need, for as long as all of one level fit."""

    ESSENTIAL = auto()
    DAMAGE = auto()  # a write to the table of the race, or to one that ends wrong
    SAME_TABLE = auto()  # or a lock, or a commit
    OTHER_WRITE = auto()
    OTHER = auto()  # only in a schedule that is short as a whole
    NONE = auto()


class Subject(Enum):
    """What a fact is about, and so what its values are."""

    ROW = auto()  # "kept", "changed" or "deleted"
    CELL = auto()  # the value of a column in a row that existed before
    NEW_ROWS = auto()  # their number
    NEW_VALUES = auto()  # those of one column in all new rows
    KEY = auto()  # the value of a key of a cache
    EFFECT = auto()  # how often it is sent


class Fact(NamedTuple):
    """Something in which the runs differ, with its values as they are shown.

    name    that of the table, of the column as "table.column", or of the effect
    values  after each serial order, and last after the race
    row     its key, such as "id 1"
    """

    subject: Subject
    name: str
    values: list[str]
    row: str = ""
    before: str = ""

    @property
    def serial(self) -> list[str]:
        return self.values[:-1]

    @property
    def raced(self) -> str:
        return self.values[-1]

    @property
    def is_odd(self) -> bool:
        """Whether no serial order gives the value that the race does."""
        return self.raced not in self.serial

    @property
    def is_masked(self) -> bool:
        """Whether a part of it differs in every run."""
        return any(VARIES in text for text in (self.row, self.before, *self.values))

    @property
    def label(self) -> str:
        if self.subject is Subject.NEW_ROWS:
            return f"new rows of {self.name}"
        if self.subject is Subject.NEW_VALUES:
            return f"{self.name} (new rows)"
        if self.subject is Subject.KEY:
            return f"the cache's key {self.name}"
        return self.name if self.subject is Subject.EFFECT else f"{self.name} ({self.row})"

    def shorten(self) -> Fact:
        """Return it with long values cut around the place where the race's begins to differ."""
        if max(map(len, (self.before, *self.values))) <= _VALUE_MAX:
            return self
        n_common = max(_find_difference(value, self.raced) for value in self.serial)
        start = max(0, n_common - _VALUE_MAX // 2)
        values = [_cut(value, start) for value in self.values]
        return self._replace(before=_cut(self.before, start), values=values)


def _find_difference(value: str, other: str) -> int:
    return next((at for at, (a, b) in enumerate(zip_longest(value, other)) if a != b), 0)


def _cut(value: str, start: int) -> str:
    return printable("…" + value[start:] if 0 < start < len(value) else value, _VALUE_MAX)


def choose_steps(race: Race, cause: Cause, n_max: int) -> tuple[list[tuple[Step, str]], int]:
    """Return the steps to show, each with its words, and the number of the others.

    Reads of what neither writes are left out, and so is the middle of a long schedule.
    """
    steps = [step for step, _words in list_all_steps(race, cause)]
    levels = _rate_steps(steps, cause, _list_wrong_tables(race))
    chosen: tuple[list[tuple[Step, str]], int] = [], 0
    last = _Relevance.OTHER if len(steps) <= n_max else _Relevance.OTHER_WRITE
    for limit in sorted(level for level in {*levels} if level <= last):
        shown = [step for step, level in zip(steps, levels, strict=True) if level <= limit]
        folded = [*_fold_repeats(shown, cause)]
        if len(folded) <= n_max or limit is _Relevance.ESSENTIAL:
            chosen = folded, len(steps) - len(shown)
    return chosen


def list_all_steps(race: Race, cause: Cause) -> list[tuple[Step, str]]:
    """Return each step with its words, in the order of `choose_steps`."""
    ordered = race.run.steps if cause.kind is Kind.DEADLOCK else _order_by_effect(race.run.steps)
    return [(step, _name_step(step, cause)) for step in ordered if step.action != model.NEUTRAL]


def _list_wrong_tables(race: Race) -> set[str]:
    """Return those that end as after neither serial order."""
    a_first, b_first = (
        {change.table for change in list_differences(run.outcome, race.run.outcome)}
        for run in race.serial.values()
    )
    return a_first & b_first


def _rate_steps(steps: list[Step], cause: Cause, wrong: set[str]) -> list[_Relevance]:
    writes = [step for step in steps if step.action == model.WRITE]
    written = {table for step in writes for table in step.tables[:1]}
    blamed = [step for step in (cause.read, cause.lock and cause.lock.step, cause.write) if step]
    theirs = [step for step in steps if step.worker != cause.write.worker]
    missed = (s for s in theirs if s.action == model.WRITE and cause.table in s.tables[:1])
    # Of a loop, one turn shows the race. The other worker may run the same lines.
    twins = (next((s for s in theirs if _is_repetition(s, one)), None) for one in blamed)
    essential = {*map(id, (*blamed, *twins, next(missed, None)))}

    def rate(step: Step) -> _Relevance:
        if id(step) in essential or step.error or step.has_waited:
            return _Relevance.ESSENTIAL
        is_effect = step.system == model.HTTP and step.action == model.WRITE
        if is_effect or any(_is_repetition(step, one) for one in blamed):
            return _Relevance.DAMAGE
        if step.action == model.WRITE and not {cause.table, *wrong}.isdisjoint(step.tables[:1]):
            return _Relevance.DAMAGE
        if step.action == model.READ and not written.issuperset(step.tables[:1]):
            return _Relevance.NONE
        if cause.table in step.tables[:1] or step.action in (model.COMMIT, model.LOCK):
            return _Relevance.SAME_TABLE
        if step.action == model.WRITE and step.is_in_database:
            return _Relevance.OTHER_WRITE
        return _Relevance.OTHER

    return list(map(rate, steps))


def _is_repetition(step: Step, other: Step) -> bool:
    return (step.place, step.callers, step.text) == (other.place, other.callers, other.text)


def _fold_repeats(steps: list[Step], cause: Cause) -> Iterator[tuple[Step, str]]:
    """Yield one step, with its words, for all in a row that would be shown alike."""
    plain = map(_drop_line_of_commit, steps)
    groups = groupby(plain, lambda s: (s.worker, s.place, s.callers, _name_step(s, cause)))
    for (*_place, words), group in groups:
        equal = list(group)
        shown = next((step for step in equal if step is cause.write), equal[0])
        yield shown, f"{words} ({len(equal)} times)" if len(equal) > 1 else words


def _drop_line_of_commit(step: Step) -> Step:
    is_only_with = step.action == model.COMMIT and step.orm == model.DJANGO  # its line is a `with`
    return step._replace(path="", line=0, function="", callers=()) if is_only_with else step


def _order_by_effect(steps: tuple[Step, ...]) -> tuple[Step, ...]:
    """Move a statement that was blocked from where it began to where it went on.

    PostgreSQL lets it go on when the other's transaction ends. On SQLite, and after any other wait,
    it goes on with its worker's next turn.
    """

    def find_place(number: int) -> float:
        step = steps[number]
        if not step.was_blocked:
            return number
        for place, later in enumerate(steps[number + 1 :], number + 1):
            if later.worker == step.worker:
                return place - 0.5
            if step.system == model.POSTGRESQL and later.text.upper() in ("COMMIT", "ROLLBACK"):
                return place + 0.5
        return len(steps)

    return tuple(steps[number] for number in sorted(range(len(steps)), key=find_place))


def _name_step(step: Step, cause: Cause) -> str:
    remarks = []
    if step.has_waited:
        wait = "waits" if cause.kind is Kind.DEADLOCK else "after waiting"
        remarks.append(f"{wait} for {name_other(step.worker)}")
    if step.error:
        remarks.append(step.error)
    if step is cause.read:
        remarks.append("stale, from before the lock" if cause.is_read_before_lock else "stale")
    return f"{_name_action(step)} ({'; '.join(remarks)})" if remarks else _name_action(step)


def _name_action(step: Step) -> str:
    if step.system == model.CACHE:
        return f"cache {step.verb}"
    if step.system == model.HTTP:
        return " ".join(("call", step.verb, *step.tables))
    verb = "has the test's object of" if step.verb == LOADED else step.verb
    what = " ".join((verb, *step.tables[:1]))
    if step.action != model.LOCK:
        return what
    return f"{what} with a lock" if step.tables else step.text.partition("(")[0]


def list_facts(race: Race) -> list[Fact]:
    """Return what differs between the race and the serial orders. What is odd comes first."""
    outcomes = [*(race.serial[name].outcome for name in model.NAMES), race.run.outcome]
    facts = [fact for fact in _list_values(outcomes) if len(set(fact.values)) > 1]
    facts.sort(key=lambda fact: not fact.is_odd)
    return [fact for fact in facts if not fact.is_masked] or facts  # such as `updated_at`


def _list_values(outcomes: list[Outcome]) -> Iterator[Fact]:
    *serial, raced = outcomes
    differing = [change for outcome in serial for change in list_differences(outcome, raced)]
    by_row = [{change.row: change for change in outcome.changes} for outcome in outcomes]
    old_rows = {change.row: change for change in differing if change.old}
    for row in sorted(old_rows, key=str):
        yield from _list_old_row(old_rows[row], [changes.get(row) for changes in by_row])
    for table in sorted({change.table for change in differing if not change.old}):
        yield from _list_new_rows(table, [_list_added(outcome, table) for outcome in outcomes])
    counts = [Counter(outcome.effects) for outcome in outcomes]
    for effect in sorted(set().union(*counts)):
        yield Fact(Subject.EFFECT, effect, [str(count[effect]) for count in counts])


def _list_added(outcome: Outcome, table: str) -> list[model.Row]:
    return [change.new for change in outcome.changes if change.table == table and not change.old]


def _list_old_row(sample: Change, changes: list[Change | None]) -> Iterator[Fact]:
    """Yield the facts of the row of `sample`. `changes` has what each run does to it."""
    if sample.is_in_cache:
        states = [sample.old, *(change.new if change else sample.old for change in changes)]
        before, *after = _show(_ANY_KEY, [state[model.CACHE_VALUE] for state in states], "not set")
        yield Fact(Subject.KEY, printable(sample.table, _NAME_MAX), after, "", before)
        return
    row = _name_key(sample.key)
    if any(change and not change.new for change in changes):
        yield Fact(Subject.ROW, sample.table, [*map(_name_fate, changes)], row)
        return
    for column, old in sample.old.items():
        values = [change.new.get(column, old) if change else old for change in changes]
        before, *after = _show(column, [old, *values])
        yield Fact(Subject.CELL, f"{sample.table}.{column}", after, row, before)


def _name_fate(change: Change | None) -> str:
    if not change:
        return "kept"
    return "changed" if change.new else "deleted"


def name_row(change: Change) -> str:
    return f"{change.table} ({_name_key(change.key)})"


def _name_key(key: tuple[tuple[str, Value], ...]) -> str:
    return ", ".join(f"{name} {printable(_show(name, [v])[0], _VALUE_MAX)}" for name, v in key[:2])


def _list_new_rows(table: str, added: list[list[model.Row]]) -> Iterator[Fact]:
    """Yield the facts of a table's new rows. `added` has those of each run, the race last."""
    ordered = [sorted(rows, key=str) for rows in added]
    *serial, raced = ordered
    yield Fact(Subject.NEW_ROWS, table, [str(len(rows)) for rows in ordered])
    if not raced or len(raced) not in map(len, serial):  # their number says it all
        return
    columns = {}
    for column in raced[0]:
        shown = iter(_show(column, [row[column] for rows in ordered for row in rows]))
        columns[column] = [[next(shown) for _ in rows] for rows in ordered]
    odd = [name for name, runs in columns.items() if sorted(runs[-1]) not in map(sorted, runs[:-1])]
    if not odd and raced not in serial:  # the rows combine the usual values in a new way
        odd = list(columns)
    for column in odd:
        yield Fact(Subject.NEW_VALUES, f"{table}.{column}", [*map(", ".join, columns[column])])


def _show(column: str, values: list[Value], null: str = "NULL") -> list[str]:
    """Return the values as text. Secret ones are numbered, to show which of them are equal."""
    distinct = list(dict.fromkeys(values))

    def show(value: Value) -> str:
        if value is None:
            return null
        is_harmless = re.fullmatch(rf"-?\d{{0,3}}|-?\d+\.\d+|true|false|{VARIES}", value)
        if re.search(SENSITIVE_NAME, column) and not is_harmless:
            return f"{HIDDEN} (value {distinct.index(value) + 1})" if len(distinct) > 1 else HIDDEN
        if (hidden := hide_in_message(value)) != value and len(distinct) > 1:
            return f"{printable(hidden)} (value {distinct.index(value) + 1})"
        return printable(hidden, len(hidden)) or '""'

    return list(map(show, values))
