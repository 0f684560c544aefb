"""Clients of stores, as programs have them: their operations are traced, and answers with them.

Decides which stores there are and what each promises. Refuses to know whether it keeps it.
"""

from __future__ import annotations

from importlib import import_module
from typing import Final, NamedTuple

from spanproof.errors import UsageError
from spanproof.guards.installing import advise_installing
from spanproof.runtime.stores.connection import Store

__all__ = ["STORES", "Offer", "store_of"]


class Offer(NamedTuple):
    """A store: `at` is module:class here; `isolation`: what can be asked for, the default first,
    with the level that its documentation promises for it."""

    at: str
    says: str
    objects: tuple[str, ...]
    isolation: dict[str, str]
    faults: tuple[str, ...]
    needs: str = ""  # a package


_SQL: Final = ("list-append", "transactions", "register")
STORES: Final = {
    "sqlite": Offer(
        "sqlite:Sqlite",
        "SQLite, in a temporary file",
        _SQL,
        {"serializable": "serializable"},
        ("kill",),
    ),
    "postgresql": Offer(
        "postgresql:Postgresql",
        "PostgreSQL, at --url",
        _SQL,
        {
            # PostgreSQL's documentation, 13.2: "repeatable read" is snapshot isolation.
            "read-committed": "read-committed",
            "repeatable-read": "snapshot-isolation",
            "serializable": "serializable",
        },
        ("kill",),
        "psycopg",
    ),
    "redis": Offer(
        "redis:Redis",
        "Redis, at --url; --replica URL sends reads to a replica",
        ("register", "list-append"),
        {"serializable": "strict-serializable"},
        ("kill",),
        "redis",
    ),
    "replicas": Offer(
        "replicas:Replicas",
        "an in-process leader and two followers that serve reads, for trying out faults",
        ("register",),
        {"linearizable": "linearizable"},
        ("lag", "split"),
    ),
}


def store_of(name: str, url: str, replica: str = "") -> Store:
    """The store of that name. Raises UsageError where its package is missing."""
    offer = STORES[name]
    module, _colon, kind = offer.at.partition(":")
    try:
        made: Store = getattr(import_module(f"{__name__}.{module}"), kind)(url, replica)
    except ModuleNotFoundError as error:
        if error.name != offer.needs:
            raise
        raise UsageError(
            f"{name} needs the package {offer.needs}", advise_installing(extra="stores")
        ) from None
    return made
