"""A race between two requests of a running application, as the `Proof` that `dev` stores."""

from __future__ import annotations

import re
from collections.abc import Iterator
from collections.abc import Set as AbstractSet
from pathlib import Path
from typing import Final, Literal, cast

from spanproof.diagnosis.races.callers import is_in_middleware
from spanproof.diagnosis.races.facts import choose_steps, list_facts, name_row, shorten_values
from spanproof.diagnosis.races.fixes import advise
from spanproof.diagnosis.races.kinds import Cause, Kind, add_loading, find_cause, list_cells
from spanproof.diagnosis.races.ranking import drop_incidental, has_right_rows, list_crashes, rank
from spanproof.diagnosis.races.regression import write_test
from spanproof.diagnosis.races.text import name_databases, shorten_path, summarise_cause
from spanproof.findings import replays
from spanproof.findings.credentials import HIDDEN
from spanproof.findings.printable import printable
from spanproof.findings.replays import Proof, Row
from spanproof.probe.races.masking import VARIES
from spanproof.probe.races.model import DJANGO, NAMES, SQLALCHEMY, Answer, Race, name_other
from spanproof.probe.races.serving.messages import Failure, Request, Visit

_ADDING: Final = r'(?i)\bSET "?(\w+)"? ?= ?[^,]*\b\1"? [+-] '  # the database computes the new value
_UNWATCHED: Final = (
    "Note: dev notices edits only in the folder where you started it. To confirm a fix of this "
    "file, also save one in that folder."
)
_STEPS_MAX: Final = 12
_FACTS_MAX: Final = 3
_ROWS_MAX: Final = 4
_NAME_MAX: Final = 120


def write_proof(
    race: Race,
    lasting: Failure | None,
    visits: tuple[Visit, Visit],
    n_before: int = 0,
    changed_elsewhere: AbstractSet[str] = frozenset(),
) -> Proof:
    """`visits` are A and B. A was sent `n_before` times before they raced.

    `changed_elsewhere` is as for `advise`.
    """
    whole = add_loading(race)
    race = drop_incidental(whole)
    shown = whole if has_right_rows(race) else race  # a harmless race is about what was dropped
    cause, routes = find_cause(shown), (visits[0].route, visits[1].route)
    if cause.kind is Kind.FULL_ROW_SAVE and cause.columns:  # the fix keeps `updated_at` too
        cells = list_cells(whole.serial[cause.write.worker].alone)
        cause = cause._replace(columns=(*{c: None for t, _, c in cells if t == cause.table},))
    code = rank(race, cause, does_last=bool(lasting), is_double=routes[0] == routes[1])
    own = visits[NAMES.index(cause.write.worker)]
    other = visits[NAMES.index(name_other(cause.write.worker))]
    facts = _list_facts(shown)
    gist = _write_gist(code, shown, cause, facts, lasting)
    advice = [line.partition(": ") for line in advise(cause, shown, changed_elsewhere)]
    repeats = [f"A was first sent {n_before:,} times, so that one place was left."] * bool(n_before)
    rows = sorted(name_row(one) for one in shown.run.outcome.changes if one.old)
    is_view_apart = own.handler[0] not in (
        "",
        *(one.path for one in (cause.read, cause.write) if one),
    )
    is_view_apart &= not (cause.write.orm == DJANGO and is_in_middleware(cause.write))
    notes = [f"Note: {text}." for label, _, text in advice if label == "note"]
    if Path(shorten_path(cause.write.path)).is_absolute():
        notes.append(_UNWATCHED)
    return Proof(
        code=code,
        key=_identify(cause, own.route),
        kind=cause.kind.value,
        message=printable(f"{_name_pair(own.route, other.route)}: {gist}", 400),
        gist=printable(gist, 300),
        summary=printable(summarise_cause(cause), 300),
        requests=(name_request(visits[0].request), name_request(visits[1].request)),
        routes=(own.route, other.route),
        database=name_databases(race),
        table=cause.table or "".join(cause.write.tables[:1]),
        schedule=_list_rows(shown, cause),
        outcomes=[*_list_outcomes(shown, facts, lasting)],
        advice="; ".join(text for label, _, text in advice if label == "help"),
        notes=repeats + notes,
        test=write_test(visits, rows[:_ROWS_MAX], n_before, is_django=cause.write.orm == DJANGO),
        trace_id=own.trace_id,
        span_id=own.span_id,
        handler=own.handler if is_view_apart else None,
        is_at_read=cause.kind is Kind.STALE_READ or bool(re.search(_ADDING, cause.write.text)),
    )


def name_request(request: Request) -> str:
    return printable(f"{request.method} {request.path}", _NAME_MAX)


def _name_pair(route: str, other: str) -> str:
    return f"{route} twice at once" if route == other else f"{route} during {other}"


def _identify(cause: Cause, route: str) -> str:
    """Return the stale write without its line, which an edit moves.

    SQLAlchemy writes at any later flush, so there its place says less than what it writes.
    """
    write = cause.write
    table = "".join(write.tables[:1]) or cause.table
    if write.orm == SQLALCHEMY and cause.columns:
        return f"{table}.{cause.columns[0]}"
    if write.orm == SQLALCHEMY and cause.read:
        write = cause.read
    elif write.orm == SQLALCHEMY:
        return f"{table} in {route}"
    return f"{table} in {shorten_path(write.path)} {write.function}"


def _list_facts(race: Race) -> list[list[str]]:
    """Each has a label, the value after each serial order, and the value after the race."""
    outcomes = [*(race.serial[name].outcome for name in NAMES), race.run.outcome]
    names = {f"{table}.{column}": name for (table, column), name in race.attributes.items()}
    facts = []
    for label, *values in list_facts(outcomes):
        column, space, row = label.partition(" ")
        shown = ("a new value" if own == VARIES else own for own in shorten_values(values)[1:])
        facts.append([names.get(column, column) + space + row, *shown])
    return facts


def _compare_all(facts: list[list[str]]) -> Iterator[str]:
    """If each value occurs in some serial order, it is their combination that is wrong."""
    if odd := [fact for fact in facts if fact[-1] not in fact[1:-1]]:
        for label, *serial, raced in odd[:_FACTS_MAX]:
            right = " or ".join(own or "none" for own in dict.fromkeys(serial))
            if HIDDEN in raced:
                yield f"{label} has a wrong value, which is not shown"
            else:
                yield f"{_state(label, raced)} instead of {right}"
    elif facts:
        # One value that only the first order gives, and one that only the second does.
        pair = [next((own for own in facts if own[-1] != own[n]), facts[0]) for n in (1, 2)]
        both = dict.fromkeys(_state(label, raced) for label, *_, raced in pair)
        yield f"{' and '.join(both)}, which no serial order gives"


def _state(label: str, value: str) -> str:
    if label.startswith("new rows of "):
        return f"{label.removeprefix('new rows of ')} gets {value} new row{'s' * (value != '1')}"
    if label.endswith(" (new rows)"):
        return f"the new rows have {label.partition(' ')[0]} {value}"
    if not label.endswith(")"):
        return f"{label} is sent {value} time{'s' * (value != '1')}"
    return f"{label} is {value}"


def _write_gist(
    code: str, race: Race, cause: Cause, facts: list[list[str]], lasting: Failure | None
) -> str:
    name, answers = cause.write.worker, race.run.outcome.answers
    wrong = "" if has_right_rows(race) else next(_compare_all(facts), "")
    if lasting:
        return f"afterwards {name_request(lasting.request)} fails{_name_error(lasting.details)}"
    if code == replays.DEADLOCK:
        return "they deadlock, and the database aborts one"
    if code == replays.GUARD_PASSED_TWICE:
        refusal = _describe(race.serial[name_other(name)].outcome.answers, name, race)
        check = "the check that stops the second"
        if not refusal.startswith("answers 2"):  # as a form with errors does; it reads as success
            check += f" with {refusal.removeprefix('answers ')}"
        return f"both get past {check}" + f"; {wrong}" * bool(wrong)
    if code == replays.OVERWRITTEN_COLUMN:
        return f"it writes an old value back; {wrong}"
    if code == replays.HARMLESS and wrong:
        return f"only a log, a session or a record of use differs; {wrong}"
    if crashes := list_crashes(race):
        error = _name_error(answers[crashes[0]].details or cause.write.error)
        return f"one answers 500{error}" + f", and leaves a part of its changes: {wrong}" * bool(
            wrong
        )
    return wrong or "the rows are right, but an answer is not that of a serial order"


def _name_error(details: str) -> str:
    """Its message is left out, since that can quote a row."""
    return "".join(f" with {line.partition(':')[0]}" for line in details.splitlines()[-1:])


def _describe(answers: dict[str, Answer], name: str, race: Race) -> str:
    """A redirect is named only if the status does not tell this request's answers apart."""
    answer = answers[name]
    every = (run.outcome.answers[name] for run in (race.run, *race.serial.values()))
    is_ambiguous = any(own.text == answer.text and own.location != answer.location for own in every)
    text = answer.describe() if is_ambiguous else answer.text
    return printable(text + _name_error(answer.details) * answer.is_failure, _NAME_MAX)


def _list_outcomes(race: Race, facts: list[list[str]], lasting: Failure | None) -> Iterator[str]:
    runs = *(race.serial[name] for name in NAMES), race.run
    pairs = [[_describe(run.outcome.answers, name, race) for name in NAMES] for run in runs]
    first, second, raced = (
        f"both answer {a.removeprefix('answers ')}" if a == b else f"A {a} and B {b}"
        for a, b in pairs
    )
    if first == second == raced:
        yield f"As in a serial order, {raced}."
    else:
        serial = (
            first if pairs[1] in (pairs[0], pairs[0][::-1]) else f"{first} (with B first, {second})"
        )
        yield f"One after the other, {serial}. In this schedule, {raced}."
    for clause in () if has_right_rows(race) else _compare_all(facts):
        yield printable(f"Afterwards, {clause}.", 400)
    if lasting:
        failure = f"{name_request(lasting.request)} fails{_name_error(lasting.details)}"
        yield f"From then on, {failure}. After either serial order it does not."


def _list_rows(race: Race, cause: Cause) -> list[Row]:
    steps, _n_hidden = choose_steps(race, cause, _STEPS_MAX)
    rows = []
    for step, text in steps[: 3 * _STEPS_MAX]:
        worker = cast("Literal['A', 'B']", step.worker)
        role: Literal["", "read", "write"] = "read" if step is cause.read else ""
        role = "write" if step is cause.write else role
        rows.append(
            Row(worker, printable(text, _NAME_MAX), step.path, step.line, step.function, role)
        )
    return rows
