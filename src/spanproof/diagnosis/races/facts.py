"""What is shown of a race: the steps that matter, and the values that differ, without secrets."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from itertools import groupby, zip_longest
from typing import Final

from spanproof.diagnosis.races.kinds import Cause, Kind
from spanproof.findings.credentials import HIDDEN
from spanproof.findings.printable import printable
from spanproof.probe.races import model
from spanproof.probe.races.comparing import list_differences
from spanproof.probe.races.masking import VARIES
from spanproof.probe.races.model import Change, Outcome, Race, Step, Value, name_other

SENSITIVE_NAME: Final = (  # of a column, or of a field of a request
    r"(?i)passw|pwd|secret|token|credential|salt|digest|hash|session|otp|signature"
    r"|(^|_)((api|access|private)?key|pin|cv[cv]|ssn|iban|card_?number)(_|$)"
)
_VALUE_MAX: Final = 40  # characters


def choose_steps(race: Race, cause: Cause, n_max: int) -> tuple[list[tuple[Step, str]], int]:
    """Return those to show, each with its words, and the number of the others.

    Reads of what neither writes are left out, and so is the middle of a long schedule.
    """
    ordered = race.run.steps if cause.kind is Kind.DEADLOCK else _order_by_effect(race.run.steps)
    steps = [step for step in ordered if step.action != model.NEUTRAL]
    written = {table for step in steps if step.action == model.WRITE for table in step.tables[:1]}
    blamed = {(step.path, step.line, step.verb) for step in (cause.read, cause.write) if step}

    theirs = (
        own for own in steps if own.worker != cause.write.worker and own.action == model.WRITE
    )
    missed = next((own for own in theirs if cause.table in own.tables[:1]), None)

    def rank(step: Step) -> int:
        if (
            step is missed
            or step.error
            or step.has_waited
            or (step.path, step.line, step.verb) in blamed
        ):
            return 0
        if step.action == model.READ and step.tables and step.tables[0] not in written:
            return 4
        if cause.table in step.tables[:1] or step.action in (model.COMMIT, model.LOCK):
            return 1
        return 2 if step.action == model.WRITE and step.system != model.CACHE else 3

    most = max(n for n in range(4) if not n or sum(rank(own) <= n for own in steps) <= n_max)
    shown = [step for step in steps if rank(step) <= most]
    rows = []
    for key, group in groupby(shown, lambda s: (s.worker, s.path, s.line, _name_step(s, cause))):
        equal = list(group)
        step = cause.write if any(own is cause.write for own in equal) else equal[0]
        if step.action == model.COMMIT and step.orm == model.DJANGO:  # its line is only a `with`
            step = step._replace(path="", line=0)
        rows.append((step, key[-1] + f" ({len(equal)} times)" * (len(equal) > 1)))
    return rows, len(steps) - len(shown)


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
    if step.system == model.CACHE:
        what = f"cache {step.verb}"
    elif step.action == model.LOCK and not step.tables:
        what = step.text.partition("(")[0]
    else:
        lock = " with a lock" * (step.action == model.LOCK)
        what = " ".join((step.verb, *step.tables[:1])) + lock
    wait = "waits" if cause.kind is Kind.DEADLOCK else "after waiting"
    remarks = [f"{wait} for {name_other(step.worker)}"] if step.has_waited else []
    remarks += [step.error] * bool(step.error) + ["stale"] * (step is cause.read)
    return what + f" ({'; '.join(remarks)})" * bool(remarks)


def list_facts(outcomes: list[Outcome]) -> list[list[str]]:
    """Return what differs, each as a label, the value before, and the value in each outcome.

    The last outcome is the race's. What no serial order has comes first.
    """
    facts = [row for row in _list_values(outcomes) if len(set(row[2:])) > 1]
    facts.sort(key=lambda row: row[-1] in row[2:-1])
    return [row for row in facts if VARIES not in "".join(row)] or facts  # such as `updated_at`


def _list_values(outcomes: list[Outcome]) -> Iterator[list[str]]:
    differing = [own for serial in outcomes[:-1] for own in list_differences(serial, outcomes[-1])]
    by_key = [{change[:2]: change for change in outcome.changes} for outcome in outcomes]
    rows = {change[:2]: change.old for change in differing if change.old}
    for table, key in sorted(rows, key=str):
        old, changes = rows[table, key], [own.get((table, key)) for own in by_key]
        row = _name_key(key)
        if any(change and not change.new for change in changes):
            states = ("kept" if not c else "changed" if c.new else "deleted" for c in changes)
            yield [f"{table} ({row})", "", *states]
            continue
        for column, before in old.items():
            values = [change.new.get(column, before) if change else before for change in changes]
            yield [f"{table}.{column} ({row})", *_show(column, [before, *values])]
    for table in sorted({change.table for change in differing if not change.old}):
        new = [[c for c in own.changes if c.table == table and not c.old] for own in outcomes]
        yield from _list_new_rows(table, new)
    counts = [Counter(outcome.effects) for outcome in outcomes]
    for effect in sorted(set().union(*counts)):
        yield [effect, "", *(str(own[effect]) for own in counts)]


def name_row(change: Change) -> str:
    return f"{change.table} ({_name_key(change.key)})"


def _name_key(key: tuple[tuple[str, Value], ...]) -> str:
    return ", ".join(f"{name} {printable(_show(name, [v])[0], _VALUE_MAX)}" for name, v in key[:2])


def _list_new_rows(table: str, new: list[list[Change]]) -> Iterator[list[str]]:
    yield [f"new rows of {table}", "", *(str(len(rows)) for rows in new)]
    if new[-1] and len(new[-1]) in map(len, new[:-1]):
        ordered = [sorted((change.new for change in rows), key=str) for rows in new]
        columns = {}
        for column in ordered[-1][0]:
            shown = iter(_show(column, [row[column] for rows in ordered for row in rows]))
            columns[column] = [[next(shown) for _ in rows] for rows in ordered]
        # If no column has new values, the rows may still combine the usual ones in a new way.
        odd = [
            name for name, own in columns.items() if sorted(own[-1]) not in map(sorted, own[:-1])
        ]
        for column in odd or (() if ordered[-1] in ordered[:-1] else columns):
            yield [f"{table}.{column} (new rows)", "", *map(", ".join, columns[column])]


def _show(column: str, values: list[Value]) -> list[str]:
    """Secret values are numbered, so that one can still see which of them are equal."""
    distinct = list(dict.fromkeys(values))

    def show(value: Value) -> str:
        if value is None:
            return "NULL"
        is_harmless = re.fullmatch(rf"-?\d{{0,3}}|-?\d+\.\d+|true|false|{VARIES}", value)
        if re.search(SENSITIVE_NAME, column) and not is_harmless:
            return HIDDEN + f" (value {distinct.index(value) + 1})" * (len(distinct) > 1)
        return printable(value, len(value) + len(HIDDEN) * 8) or '""'

    return list(map(show, values))


def shorten_values(values: list[str]) -> list[str]:
    """Long values are cut around the place where the last one begins to differ."""
    if max(map(len, values)) <= _VALUE_MAX:
        return values
    pairs = (enumerate(zip_longest(own, values[-1])) for own in values[1:-1])
    common = max(next((at for at, (a, b) in pair if a != b), 0) for pair in pairs)
    start = max(0, common - _VALUE_MAX // 2)
    return [
        printable("…" + own[start:] if 0 < start < len(own) else own, _VALUE_MAX) for own in values
    ]
