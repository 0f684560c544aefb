"""A race as text: its kind, its schedule, the outcomes side by side, and the fix."""

from __future__ import annotations

import ast
import linecache
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from spanproof.diagnosis.races.blaming import blame
from spanproof.diagnosis.races.facts import choose_steps, list_facts
from spanproof.diagnosis.races.fixes import advise, plan_trial
from spanproof.diagnosis.races.funnels import skip_wrappers
from spanproof.diagnosis.races.kinds import Cause, Kind, add_loading, has_same_rows
from spanproof.diagnosis.races.lines import Lines, is_call_of_helper
from spanproof.drawing.tables import table
from spanproof.findings.printable import printable
from spanproof.findings.races import count_hidden, name_copy
from spanproof.probe.files import find_installed
from spanproof.probe.races import model
from spanproof.probe.races.indexes import Trial
from spanproof.probe.races.masking import VARIES
from spanproof.probe.races.model import NAMES, Frame, Outcome, Race, name_other

_SUMMARIES: Final = {
    Kind.DEADLOCK: "A and B each wait for a lock that the other holds",
    Kind.UNHANDLED_CONFLICT: "{actor} fails because {other} writes at the same time",
    Kind.FULL_ROW_SAVE: (
        "{actor} writes old values back to {table}, and undoes a change of {other}"
    ),
    Kind.LOST_UPDATE: "{actor} overwrites the change that {other} made to {table}{column}",
    Kind.CHECK_THEN_UPDATE: "A and B both pass a check of {table} that should stop one of them",
    Kind.CHECK_THEN_INSERT: "A and B both find no row in {table}, and both add one",
    Kind.WRITE_SKEW: "A and B both decide by the rows of {table}, and miss each other's write",
    Kind.STALE_READ: "{actor} reads {table}, and {other} changes it before {actor} is done",
    Kind.PARTIAL_WRITE: "{actor} is refused because of {other}, but has already changed {table}",
    Kind.SKIPPED_WORK: "{actor} does nothing while {other} runs, but answers as usual",
    Kind.MIXED_WRITES: "{other} runs while {actor} has made only a part of its changes",
}
_CAUGHT: Final = "{other} adds the row to {table} first, but {actor} goes on as if it had added it"
_BEFORE_LOCK: Final = (
    "{actor} reads {table} before it takes its lock, and misses a change of {other}"
)
_STEPS_MAX: Final = 24
_FACTS_MAX: Final = 10


def plan_trial_in_test(race: Race) -> Trial | None:
    """Return the constraints that `describe_race` could advise."""
    race = skip_wrappers(add_loading(race))
    return plan_trial(blame(race), race)


def describe_race(race: Race) -> str:
    """Return the message with which `assert_no_race` fails."""
    cause = blame(race := skip_wrappers(add_loading(race)))
    advice = advise(cause, race)
    failures = [
        f"{name} raises {answer.error.describe()}"
        for name, answer in sorted(race.run.outcome.answers.items())
        if answer.is_failure and answer.error
    ]
    parts = (
        [f"race ({cause.kind.value}): {summarise_cause(cause)}"],
        [
            f"This schedule shows it, on {name_copy(name_databases(race))}:",
            *_list_steps(race, cause),
        ],
        ["It ends as neither serial order does:", *_compare(race), *failures],
        [f"help: {line}" for line in advice.helps] + [f"note: {line}" for line in advice.notes],
    )
    return "\n\n".join("\n".join(printable(line, 400) for line in part) for part in parts)


def summarise_cause(cause: Cause) -> str:
    is_cached = cause.read and cause.read.system == model.CACHE
    summary = _BEFORE_LOCK if cause.is_read_before_lock else _SUMMARIES[cause.kind]
    return (_CAUGHT if cause.is_caught else summary).format(
        actor=cause.write.worker,
        other=name_other(cause.write.worker),
        table="a key of the cache" if is_cached else cause.table,
        column="".join(f".{column}" for column in cause.columns[:1]),
    )


def name_databases(race: Race) -> str:
    return " and ".join(sorted({step.system for step in race.run.steps if step.is_in_database}))


def shorten_path(path: str) -> str:
    return find_installed(path) or path.removeprefix(f"{Path.cwd()}/")


def _list_steps(race: Race, cause: Cause) -> list[str]:
    shown, n_hidden = choose_steps(race, cause, _STEPS_MAX)
    lines, rows = Lines(race, cause), []
    for step, what in shown:
        place = lines.locate(step)
        rows.append([step.worker, what, *_quote(place)])
        if is_call_of_helper(place, step) and (step is cause.read or step is cause.write):
            rows.append(["", "  sent by", *_quote(step.place)])
    listed = table(rows, "<")
    return [*listed, f"  ({count_hidden(n_hidden)})"] if n_hidden else listed


def _quote(frame: Frame) -> tuple[str, str]:
    """Return its place and its source."""
    path, line, _function = frame
    if not path:
        return "", ""
    return f"{shorten_path(path)}:{line}", printable(_read_source(path, line), 80)


def _read_source(path: str, number: int) -> str:
    """Return that line. A query that ends in one such as `).first()` is shown from its start."""
    lines = [line.strip() for line in linecache.getlines(path)[:number]]
    if lines and lines[-1].startswith((")", ".", "]")):
        with suppress(SyntaxError, ValueError):
            nodes = ast.walk(ast.parse("".join(linecache.getlines(path))))
            starts = (node.lineno for node in nodes if isinstance(node, ast.stmt))
            return "".join(lines[max(start for start in starts if start <= number) - 1 :])
    return "".join(lines[-1:])


def _compare(race: Race) -> list[str]:
    """Return a table of how the serial orders and the race end, and remarks on it."""
    *serial, raced = outcomes = [*(race.serial[name].outcome for name in NAMES), race.run.outcome]
    facts = list_facts(race)
    shown = [fact.shorten() for fact in facts[:_FACTS_MAX]]
    rows = [["", "before", "A, then B", "B, then A", "this schedule"]]
    rows += [[fact.label, fact.before, *fact.values] for fact in shown]
    rows += _list_answers(outcomes)
    if not any(fact.before for fact in shown):
        rows = [[label, *after] for label, _before, *after in rows]
    lines = table(rows, "<")
    if n_more := len(facts) - len(shown):
        lines.append(f"  (and {n_more} more)")
    if any(fact.is_masked for fact in facts):
        lines.append(f'"{VARIES}" stands for a part that differs in every run.')
    if any(has_same_rows(outcome, raced) for outcome in serial):
        lines.append("The rows are as after a serial order; only the answers are not.")
    return lines


def _list_answers(outcomes: list[Outcome]) -> Iterator[list[str]]:
    """Yield a row for each function that returns a response, or whose answers differ."""
    locations = {answer.location for outcome in outcomes for answer in outcome.answers.values()}
    do_redirects_differ = len(locations - {""}) > 1
    for name in NAMES:
        answers = [outcome.answers[name] for outcome in outcomes]
        if not do_redirects_differ:
            answers = [answer._replace(location="") for answer in answers]
        is_request = any(ending.kind == model.RESPONSE for ending in answers[0].endings)
        if is_request or len({answer.visible for answer in answers}) > 1:
            yield [name, "", *(answer.describe() for answer in answers)]
