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
    choose_steps,
    list_all_steps,
    name_row,
)
from spanproof.diagnosis.races.fixes import advise, advise_briefly_on_save, plan_trial
from spanproof.diagnosis.races.funnels import skip_wrappers
from spanproof.diagnosis.races.keys import identify
from spanproof.diagnosis.races.kinds import Cause, Kind, add_loading, list_cells
from spanproof.diagnosis.races.lines import Lines, is_call_of_helper
from spanproof.diagnosis.races.outcomes import list_outcomes, name_request, write_gist
from spanproof.diagnosis.races.ranking import (
    drop_incidental,
    has_right_rows,
    is_session,
    rank,
)
from spanproof.diagnosis.races.regression import write_test
from spanproof.diagnosis.races.text import name_databases, shorten_path, summarise_cause
from spanproof.findings import races
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.findings.replays import REVISION, Proof, Row
from spanproof.probe.races.indexes import Trial
from spanproof.probe.races.model import (
    CACHE,
    DJANGO,
    HTTP,
    NAMES,
    NOTIFICATION,
    Frame,
    Race,
    Step,
)
from spanproof.probe.races.serving.messages import Failure, Visit

_WITH_HIDDEN_KEYS: Final = r"\+|MSET|EVAL|FCALL|ENQUEUE|FETCH"  # a pipeline, a script, RQ's job
_ADDING: Final = r'(?i)\bSET "?(\w+)"? ?= ?[^,]*\b\1"? [+-] '  # the database computes the new value
_UNWATCHED: Final = (
    "Note: dev notices edits only in the folder where you started it. To confirm a fix of this "
    "file, also save one in that folder."
)
_STEPS_MAX: Final = 12
_ALL_STEPS_MAX: Final = 1000
_ROWS_MAX: Final = 4
_NAME_MAX: Final = 120


class _Diagnosis(NamedTuple):
    """What is decided of a race before it is worded. `race` has only the changes to show."""

    race: Race
    cause: Cause
    code: str
    lasting: Failure | None

    @property
    def gist(self) -> str:
        return write_gist(self.race, self.cause, self.code, self.lasting)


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
    lines = Lines(shown, cause)
    steps, n_hidden = choose_steps(shown, cause, _STEPS_MAX)
    all_steps = list_all_steps(shown, cause)[:_ALL_STEPS_MAX] if n_hidden else []
    places = [lines.locate(step) for step in (cause.read, cause.write) if step]
    return Proof(
        code=diagnosis.code,
        key=identify(cause, writer.route, lines),
        kind=cause.kind.value,
        message=_write_message(diagnosis, visits),
        gist=printable(diagnosis.gist, 300),
        summary=printable(summarise_cause(cause), 300),
        requests=(name_request(visits[0].request), name_request(visits[1].request)),
        routes=(writer.route, partner.route),
        database=name_databases(shown),
        table=cause.table or "".join(cause.write.tables[:1]),
        schedule=_list_rows(steps, cause, lines),
        outcomes=[*list_outcomes(shown, lasting)],
        advice="; ".join(advice.helps),
        notes=[*_list_notes(places[-1], advice.notes, n_before)],
        test=_write_test(diagnosis, visits, n_before),
        trace_id=writer.trace_id,
        span_id=writer.span_id,
        handler=writer.handler if _is_view_apart(writer, cause, places) else None,
        is_at_read=_is_at_read(cause),
        is_before_lock=cause.is_read_before_lock,
        n_hidden=n_hidden,
        steps=_list_rows(all_steps, cause, lines),
        revision=_find_revision(shown, cause),
    )


def plan_trial_for_proof(
    race: Race, lasting: Failure | None, visits: tuple[Visit, Visit]
) -> Trial | None:
    """Return the constraints that `write_proof` could advise."""
    diagnosis = _diagnose(race, lasting, visits)
    return plan_trial(diagnosis.cause, diagnosis.race)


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
    cause = blame(shown := skip_wrappers(shown))
    if cause.kind is Kind.FULL_ROW_SAVE and cause.columns:  # the fix keeps `updated_at` too
        cells = list_cells(whole.serial[cause.write.worker].alone)
        columns = dict.fromkeys(column for table, _key, column in cells if table == cause.table)
        cause = cause._replace(columns=tuple(columns))
    code = rank(whole, cause, visits, does_last=bool(lasting))
    return _Diagnosis(shown, cause, code, lasting)


def _find_revision(race: Race, cause: Cause) -> int:
    """Mark the races that the last release could miss (report/revisions.py)."""
    run = race.run
    resumed = run.list_steps(run.schedule.first)[run.schedule.pause or 0 :]
    if resumed and resumed[0].takes_lock:  # the pause has kept that lock
        return REVISION
    n_notified = {one.outcome.effects.count(NOTIFICATION) for one in (run, *race.serial.values())}
    if len(n_notified) > 1:  # it did not compare notifications
        return REVISION
    commands = (step for step in (cause.read, cause.write) if step and step.system == CACHE)
    if any(len(step.tables) > 1 or re.search(_WITH_HIDDEN_KEYS, step.verb) for step in commands):
        return REVISION  # it read at most one key of these
    return 1


def _write_test(diagnosis: _Diagnosis, visits: tuple[Visit, Visit], n_before: int) -> str:
    race, write = diagnosis.race, diagnosis.cause.write
    calls = (step for step in race.run.steps if step.system == HTTP)
    orms = (step.orm for step in (write, *race.run.steps) if step.is_in_database)
    return write_test(
        visits,
        _list_needed_rows(race, diagnosis.cause),
        n_before,
        is_django=next(orms, DJANGO if race.setup.django_version else "") == DJANGO,
        is_of_second=write.worker == NAMES[1],
        outside=[*dict.fromkeys(" ".join((step.verb, *step.tables)) for step in calls)],
    )


def _put_writer_first(visits: tuple[Visit, Visit], cause: Cause) -> tuple[Visit, Visit]:
    a, b = visits
    return (a, b) if cause.write.worker == NAMES[0] else (b, a)


def _list_needed_rows(race: Race, cause: Cause) -> list[str]:
    """Return the rows that the race changes, or else the last tables that are read before it."""
    old = (change for change in race.run.outcome.changes if change.old and not change.is_in_cache)
    if changed := sorted(map(name_row, old)):
        return changed[:_ROWS_MAX]
    steps = race.run.list_steps(cause.write.worker)
    earlier = takewhile(lambda step: step is not cause.write, steps)
    read = (table for step in earlier if step.is_in_database for table in step.tables[:1])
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


def _write_message(diagnosis: _Diagnosis, visits: tuple[Visit, Visit]) -> str:
    route, other = (visit.route for visit in _put_writer_first(visits, diagnosis.cause))
    pair = f"{route} twice at once" if route == other else f"{route} during {other}"
    return printable(f"{pair}: {diagnosis.gist}", 400)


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
