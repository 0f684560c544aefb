"""A race as text: its kind, its schedule, the outcomes side by side, and the fix."""

from __future__ import annotations

import ast
import linecache
import re
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from itertools import groupby, zip_longest
from operator import attrgetter
from pathlib import Path
from typing import Final

from spanproof.diagnosis.races.fixes import advise
from spanproof.diagnosis.races.kinds import Cause, Kind, add_loading, find_cause
from spanproof.findings.credentials import HIDDEN
from spanproof.findings.printable import printable
from spanproof.probe.files import find_installed
from spanproof.probe.races import model
from spanproof.probe.races.comparing import list_differences
from spanproof.probe.races.masking import VARIES
from spanproof.probe.races.model import (
    NAMES,
    Answer,
    Change,
    Outcome,
    Race,
    Step,
    Value,
    name_other,
)

_SUMMARIES: Final = {
    Kind.DEADLOCK: "A and B each wait for a lock that the other holds",
    Kind.UNHANDLED_CONFLICT: "{one} fails because {other} writes at the same time",
    Kind.FULL_ROW_SAVE: "{one} writes old values back to {table}, and undoes a change of {other}",
    Kind.LOST_UPDATE: "{one} overwrites the change that {other} made to {table}.{column}",
    Kind.CHECK_THEN_UPDATE: "A and B both pass a check of {table} that should stop one of them",
    Kind.CHECK_THEN_INSERT: "A and B both find no row in {table}, and both add one",
    Kind.WRITE_SKEW: "A and B both decide by the rows of {table}, and miss each other's write",
    Kind.STALE_READ: "{one} reads {table}, and {other} changes it before {one} is done",
    Kind.PARTIAL_WRITE: "{one} is refused because of {other}, but has already changed {table}",
    Kind.SKIPPED_WORK: "{one} does nothing while {other} runs, but answers as usual",
    Kind.MIXED_WRITES: "{other} runs while {one} has made only a part of its changes",
}
_HIDDEN_COLUMN: Final = (
    r"(?i)passw|pwd|secret|token|credential|salt|digest|hash|session|otp|(^|_)(api)?key(_|$)"
)
_STEPS_MAX: Final = 24
_FACTS_MAX: Final = 10
_VALUE_MAX: Final = 40  # characters


def describe_race(race: Race) -> str:
    cause = find_cause(race := add_loading(race))
    is_cached = cause.read and cause.read.system == model.CACHE
    summary = _SUMMARIES[cause.kind].format(
        one=cause.write.worker,
        other=name_other(cause.write.worker),
        table="a key of the cache" if is_cached else cause.table,
        column="".join(cause.columns[:1]),
    )
    systems = " and ".join(sorted({step.system for step in race.run.steps} - {model.CACHE}))
    failures = [
        f"{name} raises {answer.details.splitlines()[-1]}"
        for name, answer in sorted(race.run.outcome.answers.items())
        if answer.is_failure and answer.details
    ]
    parts = (
        [f"race ({cause.kind.value}): {summary}"],
        [
            f"This schedule shows it, on a copy of the {systems} database:",
            *_list_steps(race, cause),
        ],
        ["It ends as neither serial order does:", *_compare(race), *failures],
        advise(cause, race.attributes),
    )
    return "\n\n".join("\n".join(printable(line, 400) for line in part) for part in parts)


def shorten_path(path: str) -> str:
    return find_installed(path) or path.removeprefix(f"{Path.cwd()}/")


def _list_steps(race: Race, cause: Cause) -> list[str]:
    """Reads of what neither writes are left out, and so is the middle of a long schedule."""
    steps = [step for step in race.run.steps if step.action != model.NEUTRAL]
    written = {table for step in steps if step.action == model.WRITE for table in step.tables[:1]}
    blamed = {(step.path, step.line, step.verb) for step in (cause.read, cause.write) if step}

    def rank(step: Step) -> int:
        if step.error or step.has_waited or (step.path, step.line, step.verb) in blamed:
            return 0
        if step.action == model.READ and step.tables and step.tables[0] not in written:
            return 4
        if cause.table in step.tables[:1] or step.action in (model.COMMIT, model.LOCK):
            return 1
        return 2 if step.action == model.WRITE and step.system != model.CACHE else 3

    most = max(n for n in range(4) if not n or sum(rank(own) <= n for own in steps) <= _STEPS_MAX)
    shown = [step for step in steps if rank(step) <= most]
    rows = []
    for row, equal in groupby(shown, lambda step: _describe_step(step, cause)):
        count = len(list(equal))
        rows.append([row[0], row[1] + f" ({count} times)" * (count > 1), *row[2:]])
    n_hidden = len(steps) - len(shown)
    rest = f"  ({n_hidden} other {'statement is' if n_hidden == 1 else 'statements are'} not shown)"
    return _align(rows) + [rest] * bool(n_hidden)


def _describe_step(step: Step, cause: Cause) -> list[str]:
    if step.system == model.CACHE:
        what = f"cache {step.verb}"
    elif step.action == model.LOCK and not step.tables:
        what = step.text.partition("(")[0]
    else:
        what = " ".join((step.verb, *step.tables[:1])) + " with a lock" * (
            step.action == model.LOCK
        )
    remarks = [f"waits for {name_other(step.worker)}"] * step.has_waited
    remarks += [step.error] * bool(step.error) + ["stale"] * (step is cause.read)
    what += f" ({'; '.join(remarks)})" * bool(remarks)
    if not step.path or (step.action == model.COMMIT and step.orm == model.DJANGO):
        return [step.worker, what, "", ""]
    source = printable(_read_source(step.path, step.line), 80)
    return [step.worker, what, f"{shorten_path(step.path)}:{step.line}", source]


def _read_source(path: str, number: int) -> str:
    """A query that ends in a line such as `).first()` is shown from its start."""
    lines = [line.strip() for line in linecache.getlines(path)[:number]]
    if lines and lines[-1].startswith((")", ".", "]")):
        with suppress(SyntaxError, ValueError):
            nodes = ast.walk(ast.parse("".join(linecache.getlines(path))))
            starts = (node.lineno for node in nodes if isinstance(node, ast.stmt))
            return "".join(lines[max(start for start in starts if start <= number) - 1 :])
    return "".join(lines[-1:])


def _compare(race: Race) -> list[str]:
    outcomes = [*(race.serial[name].outcome for name in NAMES), race.run.outcome]
    facts = [row for row in _list_facts(outcomes) if len(set(row[2:])) > 1]
    facts.sort(key=lambda row: row[-1] in row[2:-1])  # first what no serial order has
    facts = [row for row in facts if VARIES not in "".join(row)] or facts  # such as `updated_at`
    locations = {answer.location for own in outcomes for answer in own.answers.values()} - {""}
    show = Answer.describe if len(locations) > 1 else attrgetter("text")
    answers = [[name, "", *(show(own.answers[name]) for own in outcomes)] for name in NAMES]
    rows = [["", "before", "A, then B", "B, then A", "this schedule"]]
    rows += [[row[0], *_shorten(row[1:])] for row in facts[:_FACTS_MAX]]
    rows += [row for row in answers if len(set(row[2:])) > 1 or "answers" in row[2]]
    if not any(row[1] for row in rows[1:]):
        rows = [[row[0], *row[2:]] for row in rows]
    n_more = len(facts) - _FACTS_MAX
    lines = _align(rows) + [f"  (and {n_more} more)"] * (n_more > 0)
    if any(VARIES in "".join(row) for row in facts):
        lines.append(f'"{VARIES}" stands for a part that differs in every run.')
    *serial, raced = outcomes
    if any(own.effects == raced.effects and not list_differences(own, raced) for own in serial):
        lines.append("The rows are as after a serial order; only the answers are not.")
    return lines


def _list_facts(outcomes: list[Outcome]) -> Iterator[list[str]]:
    """Yield a label, the value before, and the value in each outcome."""
    differing = [own for serial in outcomes[:-1] for own in list_differences(serial, outcomes[-1])]
    by_key = [{change[:2]: change for change in outcome.changes} for outcome in outcomes]
    rows = {change[:2]: change.old for change in differing if change.old}
    for table, key in sorted(rows, key=str):
        old, changes = rows[table, key], [own.get((table, key)) for own in by_key]
        row = ", ".join(f"{name} {printable(_show(name, [v])[0], 40)}" for name, v in key[:2])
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
        if re.search(_HIDDEN_COLUMN, column) and not is_harmless:
            return HIDDEN + f" (value {distinct.index(value) + 1})" * (len(distinct) > 1)
        return printable(value, len(value) + len(HIDDEN) * 8) or '""'

    return list(map(show, values))


def _shorten(values: list[str]) -> list[str]:
    """Long values are cut around the place where the last one begins to differ."""
    if max(map(len, values)) <= _VALUE_MAX:
        return values
    pairs = (enumerate(zip_longest(own, values[-1])) for own in values[1:-1])
    common = max(next((at for at, (a, b) in pair if a != b), 0) for pair in pairs)
    start = max(0, common - _VALUE_MAX // 2)
    return [
        printable("…" + own[start:] if 0 < start < len(own) else own, _VALUE_MAX) for own in values
    ]


def _align(rows: list[list[str]]) -> list[str]:
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return [("  " + "  ".join(map(str.ljust, row, widths))).rstrip() for row in rows]
