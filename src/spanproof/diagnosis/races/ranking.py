"""How much a proven race hurts, as one of the codes of `replay`.

SQL does not say what a column means: a balance looks like a view counter. So the worst ranks need
a sign of harm that the application itself gives, such as a refusal that the race gets around.
"""

from __future__ import annotations

import re
from typing import Final

from spanproof.diagnosis.races.kinds import Cause, Kind, list_cells
from spanproof.findings import replays
from spanproof.probe.races.comparing import is_equal
from spanproof.probe.races.masking import TIME
from spanproof.probe.races.model import NAMES, Change, Outcome, Race, name_other

_SESSIONS: Final = r"(?i)^(?:(?:django|flask|user|web|auth)_)?sessions?$|^(?:django_)?cache(?:_|$)"
# The last word of the table's name. Those with `_version` are SQLAlchemy-Continuum's.
_LOGS: Final = r"(?i)(?:(?<!cata)(?<!b)(?<!dia)logs?(?:_?entr(?:y|ies))?|history|audit|_version)$"
_OF_CONTINUUM: Final = frozenset({"id", "issued_at", "remote_addr", "user_id"})  # its `transaction`
_BOOKKEEPING: Final = r"(?i)last_(?!name).*|(?:sort_|display_)?order(?:ing)?|sort|position"
_OF_CLIENT: Final = r"(?i)^(?:last|current)_\w*(?:(?<=_)ip|agent)(?:_address)?$"
_OF_LAST_USE: Final = r"(?i)last|updat|modif|chang|edit|seen|access|activ"


def is_incidental(change: Change, column: str) -> bool:
    """Whether this value of an updated row only says when, or from where, that was last used."""
    old, new = change.old[column], change.new.get(column, change.old[column])
    if re.search(_OF_CLIENT, column):
        return True
    if not re.match(TIME, new or old or ""):
        return False
    return (old is not None and new is not None) or bool(re.search(_OF_LAST_USE, column))


def is_session(table: str) -> bool:
    """A table that serves as a cache counts too."""
    return bool(re.search(_SESSIONS, table))


def _is_log(change: Change) -> bool:
    if change.table == "transaction":  # elsewhere it has money
        return _OF_CONTINUUM.issuperset(change.old or change.new)
    return bool(re.search(_LOGS, change.table))


def drop_incidental(race: Race) -> Race:
    """Return it without the changes that nobody would miss: sessions, logs and times of use."""

    def keep(outcome: Outcome) -> Outcome:
        changes = []
        for change in outcome.changes:
            if is_session(change.table) or _is_log(change):
                continue
            if not (change.old and change.new):
                changes.append(change)
            elif new := {k: v for k, v in change.new.items() if not is_incidental(change, k)}:
                changes.append(change._replace(new=new))
        return outcome._replace(changes=tuple(changes))

    run, *serial = (
        own._replace(outcome=keep(own.outcome), alone=own.alone and keep(own.alone))
        for own in (race.run, *race.serial.values())
    )
    return race._replace(run=run, serial=dict(zip(race.serial, serial, strict=True)))


def rank(race: Race, cause: Cause, *, does_last: bool, is_double: bool) -> str:
    """The race has no incidental changes. `is_double`: both requests go to one route."""
    if does_last:
        return replays.LASTING_DAMAGE
    if cause.kind is Kind.DEADLOCK:
        return replays.DEADLOCK
    if has_right_rows(race):
        return replays.SERVER_ERROR if is_double and list_crashes(race) else replays.HARMLESS
    answers = race.run.outcome.answers
    if all(
        answers[name][:2]
        == race.serial[name].outcome.answers[name][:2]
        != race.serial[name_other(name)].outcome.answers[name][:2]
        for name in NAMES
    ):
        return replays.GUARD_PASSED_TWICE
    if cause.kind is Kind.FULL_ROW_SAVE and not _is_only_bookkeeping(race):
        return replays.OVERWRITTEN_COLUMN
    return replays.WRONG_ROWS


def _is_only_bookkeeping(race: Race) -> bool:
    """Whether all that differs from some serial order is a last value, or a place in a list."""
    raced = list_cells(race.run.outcome).items()
    for run in race.serial.values():
        columns = [cell[2] for cell, _value in raced ^ list_cells(run.outcome).items()]
        if columns and all(re.fullmatch(_BOOKKEEPING, column) for column in columns):
            return True
    return False


def list_crashes(race: Race) -> list[str]:
    """Return the requests that fail only in the race."""
    return [
        name
        for name in NAMES
        if race.run.outcome.answers[name].is_failure
        and not any(run.outcome.answers[name].is_failure for run in race.serial.values())
    ]


def has_right_rows(race: Race) -> bool:
    """Rows and effects are as after a serial order, or after one request if the other gave up."""
    raced, right = race.run.outcome, [run.outcome for run in race.serial.values()]
    for name, run in race.serial.items():
        answer = raced.answers[name_other(name)]
        right += [run.alone] if run.alone and (answer.is_failure or answer.is_refusal) else []
    return any(is_equal(raced._replace(answers={}), own._replace(answers={})) for own in right)
