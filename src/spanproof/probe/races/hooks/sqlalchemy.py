"""SQLAlchemy's connections, sessions and statements. Source: SQLAlchemy 1.4 to 2.1."""

from __future__ import annotations

import sys
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext, suppress
from functools import partial
from typing import Any, Final

from ..copies.base import Route
from ..gate import Gate, replace
from ..heap import Heap
from ..model import SQLALCHEMY
from ..steps import read_stack
from .clocks import shift_statement
from .drivers import connect_to_copy
from .notifications import count_notifications

_unflushed: Final[list[Any]] = []  # the sessions whose changes no copy has
loaded: Final[dict[int, dict[str, Any]]] = {}  # by id, what objects of an AsyncSession had


def detach(heap: Heap) -> None:
    """Fixtures often share a connection or a session with the application, and never commit it.

    Each becomes as new. A session's objects expire, since a request would read them itself.
    """
    for engine in heap.find("sqlalchemy.engine", "Engine"):
        if "pool" in vars(engine):  # else it is another engine with options
            engine.pool = engine.pool.recreate()
    for connection in heap.find("sqlalchemy.engine", "Connection"):
        connection._dbapi_connection = connection._trans_context_manager = None
        connection._transaction = connection._nested_transaction = None
    for session in heap.find("sqlalchemy.ext.asyncio", "AsyncSession"):
        loaded.update((id(one), dict(vars(one))) for one in getattr(session, "sync_session", ()))
    for session in heap.find("sqlalchemy.orm", "Session"):
        if hasattr(session, "_nested_transaction"):  # else its constructor has failed
            if session.new or session.deleted or any(map(session.is_modified, session.dirty)):
                _unflushed.append(session)
            session._transaction = session._nested_transaction = None
            session._trans_context_manager = None
            _expire(session)
    if orm := sys.modules.get("sqlalchemy.orm"):
        with suppress(Exception):  # only to save each worker the time
            orm.configure_mappers()


def end_reading(heap: Heap, gate: Gate) -> None:
    """To build its request, a function may have read the test's objects, as in `item.slug`."""
    asynchronous = heap.find("sqlalchemy.ext.asyncio", "AsyncSession")
    for session in heap.find("sqlalchemy.orm", "Session") if not gate.has_written else ():
        is_reading = getattr(session, "_transaction", None) and not (session.new or session.dirty)
        if is_reading and not any(own.sync_session is session for own in asynchronous):
            session.rollback()
            _expire(session)


def _expire(session: Any) -> None:
    """Primary keys stay, so that `item.id` needs no query."""
    session.expire_all()
    for state in session.identity_map.all_states():
        for column, value in zip(state.mapper.primary_key, state.identity):
            state.dict[state.mapper.get_property_by_column(column).key] = value


def _hook_engines(module: Any, gate: Gate) -> None:
    hooked: set[Any] = set()

    @replace(module.Engine, "raw_connection")
    def check_out(original: Callable[..., Any], engine: Any, *args: Any, **kwargs: Any) -> Any:
        if engine.dialect not in hooked:
            hooked.add(engine.dialect)
            _hook_dialect(engine.dialect, gate)
            is_pooled = type(engine.pool).__name__ == "QueuePool"  # so it is synchronous too
            if engine.name == "postgresql" and is_pooled:
                gate.connections.add(id(engine))
        return original(engine, *args, **kwargs)


def _hook_dialect(dialect: Any, gate: Gate) -> None:
    """Each engine has a dialect of its own."""
    route: Route | None = None

    def run(statement: str, context: Any = None) -> AbstractContextManager[None]:
        if any("/sqlalchemy/pool/" in path for path, _, _ in read_stack()):
            return nullcontext()  # the pool prepares or resets a connection
        is_atomic = context is None or not _is_autocommit(dialect, context)
        return gate.run_statement(
            route, SQLALCHEMY, statement, is_in_transaction=is_atomic, has_begun=_has_begun(context)
        )

    @replace(dialect, "connect")
    def connect(original: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
        nonlocal route
        route, connection = connect_to_copy(gate, dialect.driver, dialect, original, args, kwargs)
        return connection

    @replace(dialect, "do_execute", "do_executemany", "do_execute_no_params")
    def execute(original: Callable[..., Any], cursor: Any, sql: str, *args: Any, **kw: Any) -> Any:
        context = kw.get("context") or args[-1]
        connection, is_atomic = (
            _find_pooled(context) or dialect,
            not _is_autocommit(dialect, context),
        )
        counting = count_notifications(gate, connection, sql, cursor, is_in_transaction=is_atomic)
        with run(sql, context), counting:
            return original(cursor, shift_statement(sql, route, gate.shift_ns), *args, **kw)

    @replace(dialect, "do_commit", "do_rollback")
    def end(original: Callable[..., Any], connection: Any) -> None:
        verb = original.__name__.removeprefix("do_").upper()
        with run(verb), count_notifications(gate, connection, verb, None, is_in_transaction=True):
            original(connection)


def _is_autocommit(dialect: Any, context: Any) -> bool:
    level = getattr(context, "execution_options", {}).get("isolation_level")
    usual = getattr(dialect, "_on_connect_isolation_level", None) or getattr(
        dialect, "isolation_level", None
    )
    return (level or usual) == "AUTOCOMMIT"


def _has_begun(context: Any) -> bool:
    """Whether SQLite's driver is in a transaction, which SQLAlchemy's own does not imply."""
    connection = getattr(_find_pooled(context), "driver_connection", None)
    return getattr(connection, "in_transaction", False) is True


def _find_pooled(context: Any) -> Any:
    """Return the connection that the dialect will get to commit or roll back."""
    return getattr(getattr(context, "root_connection", None), "connection", None)


def _hook_pools(module: Any, gate: Gate) -> None:
    @replace(module._ConnectionFairy, "cursor")
    def make_cursor(original: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
        if not sys._getframe(2).f_globals.get("__name__", "").startswith("sqlalchemy."):
            gate.refuse(
                "uses a cursor of the driver, whose statements cannot be paused",
                "send them with Connection.exec_driver_sql",
            )
        return original(*args, **kwargs)


def _hook_sessions(module: Any, gate: Gate) -> None:
    @replace(module.Session, "_connection_for_bind", "flush")
    def use(original: Callable[..., Any], session: Any, *args: Any, **kwargs: Any) -> Any:
        if session in _unflushed:
            gate.refuse(
                "uses a session in which the test has changes that are not flushed",
                "call session.flush() or session.commit() before assert_no_race",
            )
        return original(session, *args, **kwargs)

    if loaded:
        attribute = module.attributes.InstrumentedAttribute
        replace(attribute, "__get__")(partial(_read_attribute, sys.modules["greenlet"]))


def _read_attribute(
    greenlet: Any, original: Callable[..., Any], attribute: Any, instance: Any, owner: Any = None
) -> Any:
    """A coroutine cannot load what `detach` has expired, such as `user.name`."""
    values, key = loaded.get(id(instance), {}), attribute.key
    if key in values and key not in vars(instance) and greenlet.getcurrent().parent is None:
        return values[key]
    return original(attribute, instance, owner)


HOOKS: Final = {
    "sqlalchemy.engine.base": _hook_engines,
    "sqlalchemy.orm": _hook_sessions,
    "sqlalchemy.pool.base": _hook_pools,
}
