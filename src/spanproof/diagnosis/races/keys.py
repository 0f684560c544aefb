"""The key of a race: its stale write without its line, which an edit moves.

Races with one key are one finding. Baselines and mutes store it, so it must not change.
"""

from __future__ import annotations

from spanproof.diagnosis.races.kinds import Cause, Kind
from spanproof.diagnosis.races.lines import Lines
from spanproof.diagnosis.races.scopes import list_classes
from spanproof.diagnosis.races.text import shorten_path
from spanproof.probe.races.model import CACHE, SQLALCHEMY, Step


def identify(cause: Cause, route: str, lines: Lines) -> str:
    """A duplicate row has a key of its own, since a constraint does nothing for an update.

    One lock ends the other races of a function on one table.
    """
    key = _name_write(cause, route, lines)
    return f"INSERT {key}" if cause.kind is Kind.CHECK_THEN_INSERT else key


def _name_write(cause: Cause, route: str, lines: Lines) -> str:
    """SQLAlchemy writes at any later flush, so there its place says less than what it writes."""
    write = cause.write
    table = "".join(write.tables[:1]) or cause.table
    if write.system == CACHE:  # a part of its key may be a user's name
        table = CACHE
    if write.orm != SQLALCHEMY:
        return f"{table} in {_name_function(write, lines)}"
    if cause.columns:
        return f"{table}.{cause.columns[0]}"
    return f"{table} in {_name_function(cause.read, lines) if cause.read else route}"


def _name_function(step: Step, lines: Lines) -> str:
    path, line, function = lines.locate(step)
    return f"{shorten_path(path)} {'.'.join((*list_classes(path, line), function))}"
