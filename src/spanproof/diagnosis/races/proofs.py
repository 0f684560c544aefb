"""A race between two requests of a running application, as the `Proof` that `dev` stores."""

from __future__ import annotations

import re
from collections.abc import Iterator
from collections.abc import Set as AbstractSet
from itertools import takewhile
from pathlib import Path
from typing import Final, Literal, NamedTuple, cast

from spanproof.diagnosis.races.blaming import blame
from spanproof.diagnosis.races.callers import is_in_middleware
from spanproof.diagnosis.races.facts import (
    Fact,
    Subject,
    choose_steps,
    list_all_steps,
    list_facts,
    name_row,
)
from spanproof.diagnosis.races.fixes import advise, advise_briefly_on_save
from spanproof.diagnosis.races.funnels import skip_wrappers
from spanproof.diagnosis.races.keys import identify, identify_as_released
from spanproof.diagnosis.races.kinds import Cause, Kind, add_loading, find_cause, list_cells
from spanproof.diagnosis.races.lines import Lines, is_call_of_helper
from spanproof.diagnosis.races.ranking import (
    drop_incidental,
    has_right_rows,
    is_session,
    list_crashes,
    rank,
)
from spanproof.diagnosis.races.regression import write_test
from spanproof.diagnosis.races.text import name_databases, shorten_path, summarise_cause
from spanproof.findings import races
from spanproof.findings.credentials import HIDDEN
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.findings.replays import Proof, Row
from spanproof.probe.races.masking import VARIES
from spanproof.probe.races.model import (
    CACHE,
    DJANGO,
    NAMES,
    Frame,
    Outcome,
    Race,
    Raised,
    Step,
    name_other,
)
from spanproof.probe.races.serving.messages import Failure, Request, Visit

_ADDING: Final = r'(?i)\bSET "?(\w+)"? ?= ?[^,]*\b\1"? [+-] '  # the database computes the new value
_UNWATCHED: Final = (
    "Note: dev notices edits only in the folder where you started it. To confirm a fix of this "
    "file, also save one in that folder."
)
_STEPS_MAX: Final = 12
_ALL_STEPS_MAX: Final = 1000
_FACTS_MAX: Final = 3
_ROWS_MAX: Final = 4
_NAME_MAX: Final = 120
_ANSWER_MAX: Final = 112


class _Diagnosis(NamedTuple):
    """What is decided of a race before it is worded. `race` has only the changes to show.

    `former_cause` is the one that release 0.3.0 found.
    """

    race: Race
    cause: Cause
    code: str
    lasting: Failure | None
    former_cause: Cause


def write_proof(
    race: Race,
    lasting: Failure | None,
    visits: tuple[Visit, Visit],
    n_before: int = 0,
    changed_elsewhere: AbstractSet[str] = frozenset(),
) -> Proof:
    """Return all that is stored and shown of a race.

    `visits` are A and B. A was sent `n_before` times before they raced.
    `changed_elsewhere` is as for `advise`.
    """
    diagnosis = _diagnose(race, lasting, visits)
    shown, cause = diagnosis.race, diagnosis.cause
    writer, partner = _put_writer_first(visits, cause)
    advice = advise(cause, shown, changed_elsewhere)
    is_django, is_of_b = cause.write.orm == DJANGO, cause.write.worker == NAMES[1]
    rows = _list_needed_rows(shown, cause)
    lines = Lines(shown, cause)
    key = identify(cause, writer.route, lines)
    former = diagnosis.former_cause
    former_key = identify_as_released(former, _put_writer_first(visits, former)[0].route)
    steps, n_hidden = choose_steps(shown, cause, _STEPS_MAX)
    all_steps = list_all_steps(shown, cause)[:_ALL_STEPS_MAX] if n_hidden else []
    places = [lines.locate(step) for step in (cause.read, cause.write) if step]
    return Proof(
        code=diagnosis.code,
        key=key,
        kind=cause.kind.value,
        message=_write_message(diagnosis, visits),
        gist=printable(_write_gist(diagnosis), 300),
        summary=printable(summarise_cause(cause), 300),
        requests=(name_request(visits[0].request), name_request(visits[1].request)),
        routes=(writer.route, partner.route),
        database=name_databases(shown),
        table=cause.table or "".join(cause.write.tables[:1]),
        schedule=_list_rows(steps, cause, lines),
        outcomes=[*_list_outcomes(shown, lasting)],
        advice="; ".join(advice.helps),
        notes=[*_list_notes(places[-1], advice.notes, n_before)],
        test=write_test(visits, rows, n_before, is_django=is_django, is_of_second=is_of_b),
        trace_id=writer.trace_id,
        span_id=writer.span_id,
        handler=writer.handler if _is_view_apart(writer, cause, places) else None,
        is_at_read=_is_at_read(cause),
        is_before_lock=cause.is_read_before_lock,
        former_key=former_key if former_key != key else "",
        n_hidden=n_hidden,
        steps=_list_rows(all_steps, cause, lines),
    )


def describe_overwrite(race: Race, lasting: Failure | None, visits: tuple[Visit, Visit]) -> str:
    """Return the note that an overwritten column adds to a worse proof of the same write.

    Return "" if the race has another rank. The note calls no request A or B, since in the other
    proof those are other requests.
    """
    diagnosis = _diagnose(race, lasting, visits)
    if diagnosis.code != races.OVERWRITTEN_COLUMN:
        return ""
    message = _write_message(diagnosis, visits)
    fix = advise_briefly_on_save(diagnosis.cause, diagnosis.race)
    return f"This write is a full-row save too: {message}. So also {fix}."


def _diagnose(race: Race, lasting: Failure | None, visits: tuple[Visit, Visit]) -> _Diagnosis:
    whole = add_loading(race)
    essential = drop_incidental(whole)
    # A harmless race is about what was dropped.
    shown = whole if has_right_rows(essential) else essential
    former_cause = find_cause(shown)
    cause = blame(shown := skip_wrappers(shown))
    if cause.kind is Kind.FULL_ROW_SAVE and cause.columns:  # the fix keeps `updated_at` too
        cells = list_cells(whole.serial[cause.write.worker].alone)
        columns = dict.fromkeys(column for table, _key, column in cells if table == cause.table)
        cause = cause._replace(columns=tuple(columns))
    is_double = visits[0].route == visits[1].route
    code = rank(essential, cause, does_last=bool(lasting), is_double=is_double)
    return _Diagnosis(shown, cause, code, lasting, former_cause)


def _put_writer_first(visits: tuple[Visit, Visit], cause: Cause) -> tuple[Visit, Visit]:
    a, b = visits
    return (a, b) if cause.write.worker == NAMES[0] else (b, a)


def _list_needed_rows(race: Race, cause: Cause) -> list[str]:
    """Return the rows that the race changes, or else the last tables that are read before it."""
    if changed := sorted(name_row(change) for change in race.run.outcome.changes if change.old):
        return changed[:_ROWS_MAX]
    steps = race.run.list_steps(cause.write.worker)
    earlier = takewhile(lambda step: step is not cause.write, steps)
    read = (table for step in earlier if step.system != CACHE for table in step.tables[:1])
    return [*dict.fromkeys(t for t in read if t != cause.table and not is_session(t))][-_ROWS_MAX:]


def _is_at_read(cause: Cause) -> bool:
    if cause.kind is Kind.STALE_READ or cause.is_read_before_lock:
        return True
    return bool(re.search(_ADDING, cause.write.text))


def _is_view_apart(writer: Visit, cause: Cause, places: list[Frame]) -> bool:
    """Return whether the view leads to the race, but is in none of the files that are shown."""
    path, _line = writer.handler
    if not path:
        return False
    if cause.write.orm == DJANGO and is_in_middleware(cause.write):  # any view would race there
        return False
    return all(shown != path for shown, _line, _function in places)


def _list_notes(write: Frame, of_advice: list[str], n_before: int) -> Iterator[str]:
    if n_before:
        yield f"A was first sent {plural(n_before, 'time')}, so that one place was left."
    yield from (f"Note: {note}." for note in of_advice)
    if Path(shorten_path(write[0])).is_absolute():
        yield _UNWATCHED


def name_request(request: Request) -> str:
    return printable(f"{request.method} {request.path}", _NAME_MAX)


def _write_message(diagnosis: _Diagnosis, visits: tuple[Visit, Visit]) -> str:
    route, other = (visit.route for visit in _put_writer_first(visits, diagnosis.cause))
    pair = f"{route} twice at once" if route == other else f"{route} during {other}"
    return printable(f"{pair}: {_write_gist(diagnosis)}", 400)


def _write_gist(diagnosis: _Diagnosis) -> str:
    race, cause, code, lasting, _former_cause = diagnosis
    wrong = next(_describe_wrong_rows(race), "")
    if lasting:
        return f"afterwards {_describe_failure(lasting)}"
    if code == races.DEADLOCK:
        return "they deadlock, and the database aborts one"
    if code == races.GUARD_PASSED_TWICE:
        passing = f"both get past {_describe_guard(race, cause.write.worker)}"
        return f"{passing}; {wrong}" if wrong else passing
    if code == races.OVERWRITTEN_COLUMN:
        return f"it writes an old value back; {wrong}"
    if code == races.HARMLESS and wrong:
        return f"only a log, a session or a record of use differs; {wrong}"
    if crashes := list_crashes(race):
        crash = _describe_crash(race.run.outcome.answers[crashes[0]].error, cause.write.error)
        return f"{crash}, and leaves a part of its changes: {wrong}" if wrong else crash
    return wrong or "the rows are right, but an answer is not that of a serial order"


def _describe_guard(race: Race, name: str) -> str:
    as_second = race.serial[name_other(name)].outcome
    check = "the check that stops the second"
    if 200 <= as_second.answers[name].status < 300:  # a form with errors; it would read as success
        return check
    return f"{check} with {_describe_status(race, as_second, name)}"


def _describe_crash(error: Raised | None, of_database: str) -> str:
    """Name the exception, or else the database's error, as when a handler has caught the former."""
    reason = error.name if error else of_database
    return f"one answers 500 with {reason}" if reason else "one answers 500"


def _describe_failure(lasting: Failure) -> str:
    return f"{name_request(lasting.request)} fails{_name_error(lasting.error)}"


def _name_error(error: Raised | None) -> str:
    """Name only its class, since its message can quote a row."""
    return f" with {error.name}" if error else ""


def _describe_status(race: Race, outcome: Outcome, name: str) -> str:
    """Return what the request answers in that outcome, such as "500 with KeyError".

    A redirect is named only if the status does not tell this request's answers apart.
    """
    answer = outcome.answers[name]
    every = (run.outcome.answers[name] for run in (race.run, *race.serial.values()))
    locations = {other.location for other in every if other.status == answer.status}
    target = f" to {answer.location}" if answer.location and len(locations) > 1 else ""
    return printable(f"{answer.status}{target}{_name_error(answer.error)}", _ANSWER_MAX)


def _list_outcomes(race: Race, lasting: Failure | None) -> Iterator[str]:
    yield _compare_answers(race)
    for clause in _describe_wrong_rows(race):
        yield printable(f"Afterwards, {clause}.", 400)
    if lasting:
        yield f"From then on, {_describe_failure(lasting)}. After either serial order it does not."


def _compare_answers(race: Race) -> str:
    a_first, b_first, raced = (
        [_describe_status(race, run.outcome, name) for name in NAMES]
        for run in (*(race.serial[name] for name in NAMES), race.run)
    )
    if a_first == b_first == raced:
        return f"As in a serial order, {_describe_pair(*raced)}."
    serial = _describe_pair(*a_first)
    if sorted(a_first) != sorted(b_first):  # more changes than who gets which answer
        serial += f" (with B first, {_describe_pair(*b_first)})"
    return f"One after the other, {serial}. In this schedule, {_describe_pair(*raced)}."


def _describe_pair(a: str, b: str) -> str:
    return f"both answer {a}" if a == b else f"A answers {a} and B answers {b}"


def _describe_wrong_rows(race: Race) -> Iterator[str]:
    """Yield clauses on the rows and effects that are as after no serial order."""
    if has_right_rows(race):
        return
    facts = [_restate(fact.shorten(), race) for fact in list_facts(race)]
    if odd := [fact for fact in facts if fact.is_odd]:
        yield from map(_describe_odd, odd[:_FACTS_MAX])
    elif facts:
        yield _describe_combination(facts)


def _restate(fact: Fact, race: Race) -> Fact:
    """Return it for a sentence: with the code's name for its column, and words for a mask."""
    names = {f"{table}.{column}": name for (table, column), name in race.attributes.items()}
    values = ["a new value" if value == VARIES else value for value in fact.values]
    return fact._replace(name=names.get(fact.name, fact.name), values=values)


def _describe_odd(fact: Fact) -> str:
    if HIDDEN in fact.raced:
        return f"{fact.label} has a wrong value, which is not shown"
    right = " or ".join(value or "none" for value in dict.fromkeys(fact.serial))
    return f"{_state(fact)} instead of {right}"


def _describe_combination(facts: list[Fact]) -> str:
    """Name a value that contradicts each order, for a race whose values all occur in some order."""
    against = (
        next((fact for fact in facts if fact.raced != fact.serial[order]), facts[0])
        for order in range(len(NAMES))
    )
    return f"{' and '.join(dict.fromkeys(map(_state, against)))}, which no serial order gives"


def _state(fact: Fact) -> str:
    plural = "" if fact.raced == "1" else "s"
    if fact.subject is Subject.NEW_ROWS:
        return f"{fact.name} gets {fact.raced} new row{plural}"
    if fact.subject is Subject.NEW_VALUES:
        return f"the new rows have {fact.name} {fact.raced}"
    if fact.subject is Subject.EFFECT:
        return f"{fact.name} is sent {fact.raced} time{plural}"
    return f"{fact.label} is {fact.raced}"


def _list_rows(steps: list[tuple[Step, str]], cause: Cause, lines: Lines) -> list[Row]:
    rows = []
    for step, text in steps:
        worker = cast("Literal['A', 'B']", step.worker)
        role: Literal["", "read", "write"] = "read" if step is cause.read else ""
        role = "write" if step is cause.write else role
        place = lines.locate(step)
        inner = step.place if is_call_of_helper(place, step) else None
        rows.append(Row(worker, printable(text, _NAME_MAX), *place, role, inner))
    return rows
