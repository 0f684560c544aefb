"""What an option needs that names one of SQLAlchemy's backrefs.

Such an attribute is added to its class only when the mappers are configured. `session.query()`
does that, but `select()` does not, so the option would raise AttributeError in a new process.
During an import it is too early to configure them: a model that is still missing would break them.
Source: SQLAlchemy, `configure_mappers` and "Using the legacy 'backref' relationship parameter".
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from spanproof.topics.requests.n_plus_one.demands import Usage

CONFIGURE: Final = "configure_mappers()"
CONFIGURE_IMPORT: Final = ("sqlalchemy.orm", "configure_mappers")
_CONFIGURING: Final = ("query", "__get__")  # `session.query(Book)` and `Book.query`


def list_backrefs(usage: Usage) -> dict[str, str]:
    """Return the declaration of each relationship that may not yet exist at the query."""
    origin = usage.worst.origin
    if origin.orm != "sqlalchemy":
        return {}
    is_configured = any(site.method in _CONFIGURING for site in origin.sites[:1])
    if is_configured and not is_built_early(usage):
        return {}
    return {
        f"{step.owner}.{step.name}": step.declaration
        for demand in sorted(usage.demands)
        for step in demand.path
        if demand.kind != "expired" and step.kind != "column" and step.declaration != "attribute"
    }


def is_built_early(usage: Usage) -> bool:
    """A module may also be imported during a request."""
    return "prebuilt" in usage.traits or usage.worst.place.site.function == "<module>"


def advise_configuring(declarations: Mapping[str, str], *, is_early: bool = False) -> str:
    """Return the step to take before these relationships are named, or "" if none needs one."""
    if sure := [name for name, declaration in declarations.items() if declaration == "backref"]:
        reason = f"since {sure[0]} is a backref"
    elif unknown := [name for name, declaration in declarations.items() if not declaration]:
        reason = f"if {' or '.join(unknown)} is a backref"
    else:
        return ""
    if is_early:
        return f"{reason}, build the query in the request, after a call of {CONFIGURE}"
    return f"{reason}, call {CONFIGURE} before the query is built"
