"""Opens a connection to the copy, where an ORM asks its driver for one to the original."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from importlib import import_module
from typing import Any, Final

from ..copies.base import Route
from ..copies.postgres import label_session
from ..copies.postgres_clients import TLS_KEYS, ServerError, aim, amend
from ..copies.uncommitted import identify_sqlite
from ..gate import Gate
from ..model import POSTGRESQL, SQLITE, OwnRoleNeededError
from ..obstacles import check_sqlite

_PARSERS: Final = {
    "psycopg": ("psycopg.conninfo", "conninfo_to_dict"),
    "psycopg2": ("psycopg2.extensions", "parse_dsn"),
}
_FOR_LOGIN: Final = (  # the other parameters shape a connection, and the supervisor needs none
    *("host", "hostaddr", "port", "dbname", "database", "dsn", "service"),
    *("user", "password", "passfile", "ssl", *TLS_KEYS),
)


def connect_to_copy(
    gate: Gate,
    driver: str,
    owner: object,
    connect: Callable[..., Any],
    args: Sequence[Any],
    kwargs: dict[str, Any],
) -> tuple[Route, Any]:
    """`connect` takes the driver's arguments. `owner` is as for `identify_sqlite`."""
    if driver in ("sqlite3", "pysqlite", "aiosqlite"):
        if obstacle := check_sqlite():
            gate.end(obstacle)
        identity = identify_sqlite(args[0] if args else kwargs["database"], owner)
        with gate.connect(SQLITE, "", identity) as route:
            if args:
                return route, connect(route.name, *args[1:], **kwargs)
            return route, connect(**{**kwargs, "database": route.name})
    if driver not in ("asyncpg", *_PARSERS):
        gate.refuse(
            f"uses the database driver {driver}",
            "a replay works with SQLite, and with PostgreSQL through psycopg, psycopg2 or asyncpg",
        )
    parameters = _merge(driver, args, kwargs)
    login = {key: parameters[key] for key in _FOR_LOGIN if _is_plain(parameters.get(key))}
    with gate.connect(POSTGRESQL, driver, login) as route:
        assert route.address
        parameters = amend(driver, parameters, label_session(os.getpid()), route.name)
        parameters = aim(driver, parameters, route.address)
        if driver != "asyncpg":
            parameters["gssencmode"] = "disable"  # it would ask Kerberos for a ticket
        if not route.login:
            return route, connect(**parameters)
        try:
            return route, connect(**{**parameters, **route.login._asdict()})
        except Exception as error:  # noqa: BLE001 - its `options` may set a role
            gate.end(OwnRoleNeededError(str(ServerError(error))))


def _merge(driver: str, args: Sequence[Any], kwargs: dict[str, Any]) -> dict[str, Any]:
    if driver == "asyncpg":
        return {**dict(zip(["dsn"], args)), **kwargs}
    rest, (module, parser) = dict(kwargs), _PARSERS[driver]
    text = args[0] if args else rest.pop("dsn", "") or rest.pop("conninfo", "")
    return {**getattr(import_module(module), parser)(text), **rest}


def _is_plain(value: object) -> bool:
    return isinstance(value, (str, int, list, tuple))
