"""How a fork can reach the database that the application is using.

The facts come from the open connection, so they hold however the application was configured.
"""

from __future__ import annotations

from typing import Any

from ...connections import Database, find_driver_connection
from ...objects import peek, peek_item, read_text
from ...origins import ORM
from ..copies.postgres_clients import TLS_KEYS
from ..copies.uncommitted import identify_sqlite
from ..model import POSTGRESQL, SQLITE, Store


def list_holders(database: Database, owner: object) -> list[Any]:
    """Return the objects through which `uncommitted` finds its connection, with that one last."""
    if database[ORM] == "django":
        return [owner, peek(owner, "connection")]
    pooled, engine = peek(owner, "_dbapi_connection"), peek(owner, "root_connection", "engine")
    connection = find_driver_connection(peek(pooled, "dbapi_connection"))
    return [engine, peek(pooled, "_connection_record"), connection]


def describe_database(database: Database, holders: list[Any]) -> Store | None:
    """Return None if it cannot be copied."""
    system, name = database["db.system.name"], database.get("db.namespace", "")
    if system == "sqlite" and database[ORM] == "django":
        settings = peek(holders[0], "settings_dict")
        return Store(SQLITE, "", identify_sqlite(peek_item(settings, "NAME"), settings))
    if system == "sqlite":
        url = peek(holders[0], "url")
        name = name if name.startswith("/") else read_text(peek(url, "database"))
        name += "?mode=memory" * (read_text(peek_item(peek(url, "query"), "mode")) == "memory")
        return Store(SQLITE, "", identify_sqlite(name, peek(holders[0], "dialect")))
    logins = {"psycopg": "pgconn", "psycopg2": "info", "asyncpg": "_params"}
    for driver, attribute in logins.items() if system == "postgresql" else ():
        if (login := peek(find_driver_connection(holders[-1]), attribute)) is not None:
            parameters = {
                "host": database.get("server.address"),
                "port": database.get("server.port"),
                "database" if driver == "asyncpg" else "dbname": name,
                **{key: read_text(getattr(login, key)) for key in ("user", "password")},
                **_read_tls(driver, login),
            }
            return Store(POSTGRESQL, driver, {k: v for k, v in parameters.items() if v})
    return None


def _read_tls(driver: str, login: Any) -> dict[str, str]:
    """On the way to another machine, the password must be as safe as the application's is."""
    given = login.dsn_parameters if driver == "psycopg2" else {}
    if driver == "psycopg":
        given = {read_text(option.keyword): read_text(option.val) for option in login.info}
    return {key: given.get(key, "") for key in TLS_KEYS}
