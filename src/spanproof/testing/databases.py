"""Warns of database libraries that are loaded, but of which no test has a span."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache
from typing import Final

from spanproof.probe.files import USER, rank_file
from spanproof.probe.libraries import UNHOOKED
from spanproof.testing.spans import CapturedSpan
from spanproof.vocabulary.calls import DB_SYSTEM

_HOOKED: Final = {  # a module: its `db.system.name`, or "sql"
    "aiosqlite": "sql",
    "asyncpg": "sql",
    "django.db.backends.base.base": "sql",
    "psycopg": "sql",
    "psycopg2": "sql",
    "pymysql": "sql",
    "redis": "redis",
    "sqlalchemy": "sql",
    "sqlite3": "sql",
}
_SYSTEMS: Final = _HOOKED | UNHOOKED


def survey_databases(copy_spans: Callable[[], Sequence[CapturedSpan]]) -> dict[str, bool]:
    """For each database library that is loaded: whether one of the spans may be of its calls."""
    loaded = [module for module in _SYSTEMS if module in sys.modules]
    if "sqlite3" in loaded and not _is_sqlite_used(len(sys.modules)):
        loaded.remove("sqlite3")
    spans = copy_spans() if loaded else ()
    named = (span.attributes.get(key) for span in spans for key in DB_SYSTEM)
    systems = {name if name in _SYSTEMS.values() else "sql" for name in named if name}
    if not systems and any(span.statement for span in spans):
        systems = {"sql"}
    return {module: _SYSTEMS[module] in systems for module in loaded}


@cache
def _is_sqlite_used(_n_modules: int) -> bool:
    """Tools such as coverage.py import it too, so only the user's own modules count."""
    library = sys.modules["sqlite3"]
    for module in tuple(sys.modules.values()):
        names = vars(module) if type(module) is type(sys) else {}
        uses = names.get("sqlite3") is library or names.get("connect") is library.connect
        if uses and rank_file(names.get("__file__") or "<none>") == USER:
            return True
    return False


def list_warnings(surveys: Iterable[Mapping[str, bool]]) -> list[str]:
    """Return a line for the libraries that have a hook, and one for the others."""
    seen: dict[str, bool] = {}
    for survey in surveys:
        seen |= {module: is_seen or seen.get(module, False) for module, is_seen in survey.items()}
    lines = []
    for table, remedy in (
        (_HOOKED, "add --spanproof-instrument"),
        (UNHOOKED, "instrument it with OpenTelemetry"),
    ):
        unseen = (module for module in table if seen.get(module) is False)
        if names := [module.partition(".")[0] for module in unseen]:
            lines.append(
                f"warning: spanproof saw no query of {', '.join(names)}, so it cannot find N+1 "
                f"queries there; {remedy}"
            )
    return lines
