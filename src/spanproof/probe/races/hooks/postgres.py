"""Guards each statement for PostgreSQL at the lowest method of its driver that Python can see.

So the guard also has those that bypass the ORM. A statement that the server has refused ends the
replay too: the application could catch the error, and go on as it never does on the original.
Sources: psycopg 3.1 to 3.3, `pq/`; psycopg2 2.9, `cursor_type.c`; asyncpg 0.27 to 0.31,
`protocol/protocol.pyx`; PostgreSQL, "Error and Notice Message Fields".
"""

from __future__ import annotations

import ctypes
import gc
from collections.abc import Callable
from typing import Any, Final

from ..copies.postgres import DISARMED, GIVE_CREATEROLE
from ..copies.postgres_clients import DISK_FULL, describe_full_server, read_state
from ..copies.postgres_reach import find_in_statements
from ..gate import Gate, replace
from ..model import OwnRoleNeededError

_DENIED: Final = "42501"
# The server's functions that raise this state. The first are the application's own checks.
_RAISE_OR_POLICY: Final = ("exec_stmt_raise", "ExecWithCheckOptions")
_ROLE_OR_SETTING: Final = ("call_string_check_hook", "set_config_")


def _check_statement(gate: Gate, sql: bytes | str) -> None:
    if found := find_in_statements(sql if isinstance(sql, str) else sql.decode(errors="replace")):
        name = found if "_" in found else found.upper()
        gate.refuse(f"sends a statement ({name}) that can change more than rows")


def _check_error(gate: Gate, error: BaseException) -> None:
    fields: Any = getattr(error, "diag", error)  # asyncpg's are attributes of the error
    state, message = read_state(error), str(error).partition("\n")[0]
    if state == DISK_FULL:
        gate.end(describe_full_server())
    if getattr(fields, "constraint_name", "") == DISARMED:
        gate.refuse(f"calls {message}, which could reach beyond the copy", GIVE_CREATEROLE)
    if state != _DENIED:
        return
    source = getattr(fields, "source_function", "") or getattr(fields, "server_source_function", "")
    if gate.has_temporary_role and source.startswith(_ROLE_OR_SETTING):
        gate.end(OwnRoleNeededError(message))
    if source not in _RAISE_OR_POLICY:
        gate.refuse(
            f"sends a statement that PostgreSQL refuses in a replay: {message}",
            "a replay has no right outside its copy, nor on a table that your role cannot read",
        )


def _replace_method(kind: type, name: str, hook: Callable[..., Any]) -> None:
    """Also in a class that is written in C, which refuses `setattr`."""
    original = getattr(kind, name)
    [members] = gc.get_referents(vars(kind))
    members[name] = lambda *args, **kwargs: hook(original, *args, **kwargs)
    ctypes.pythonapi.PyType_Modified(ctypes.py_object(kind))


def _hook_psycopg(module: Any, gate: Gate) -> None:
    def send(original: Callable[..., Any], own: Any, command: bytes, *args: Any, **kw: Any) -> Any:
        _check_statement(gate, command)
        return original(own, command, *args, **kw)

    def prepare(
        original: Callable[..., Any], own: Any, name: bytes, command: bytes, *args: Any, **kw: Any
    ) -> Any:
        _check_statement(gate, command)
        return original(own, name, command, *args, **kw)

    for name in ("exec_", "exec_params", "send_query", "send_query_params"):
        _replace_method(module.pq.PGconn, name, send)
    for name in ("prepare", "send_prepare"):
        _replace_method(module.pq.PGconn, name, prepare)

    @replace(module.errors, "error_from_result")
    def make_error(original: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
        _check_error(gate, error := original(*args, **kwargs))
        return error


def _hook_psycopg2(module: Any, gate: Gate) -> None:
    def guard(kind: type, name: str, read: Callable[..., Any] | None = None) -> None:
        """`read` gets the method's arguments, and returns its statement."""

        def call(original: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
            if read:
                _check_statement(gate, read(*args, **kwargs))
            try:
                return original(*args, **kwargs)
            except Exception as error:
                _check_error(gate, error)
                raise

        _replace_method(kind, name, call)

    mogrify = module.cursor.mogrify  # a query may be composed, and a value may be SQL
    guard(module.cursor, "execute", mogrify)
    guard(module.cursor, "executemany", lambda own, query, *_, **__: mogrify(own, query))
    guard(module.cursor, "copy_expert", lambda own, sql, *_, **__: mogrify(own, sql))
    guard(module.cursor, "callproc", lambda _own, procname, *_, **__: f"CALL {procname}()")
    guard(module.connection, "tpc_prepare", lambda _own: "PREPARE TRANSACTION")
    guard(module.connection, "commit")  # it runs deferred triggers
    for name in ("copy_from", "fetchall", "fetchmany", "fetchone"):
        guard(module.cursor, name)


def _hook_asyncpg(module: Any, gate: Gate) -> None:
    def guard(name: str, position: int | None = None) -> None:
        """`position` is that of the statement among the arguments."""

        async def call(original: Callable[..., Any], own: Any, *args: Any, **kwargs: Any) -> Any:
            if position is not None:
                _check_statement(gate, args[position])
            try:
                return await original(own, *args, **kwargs)
            except Exception as error:
                _check_error(gate, error)
                raise

        _replace_method(module.Protocol, name, call)

    for name, position in {"query": 0, "prepare": 1, "copy_in": 0, "copy_out": 0}.items():
        guard(name, position)
    for name in ("bind", "bind_execute", "bind_execute_many", "execute"):
        guard(name)


HOOKS: Final = {
    "asyncpg.protocol": _hook_asyncpg,
    "psycopg": _hook_psycopg,
    "psycopg2.extensions": _hook_psycopg2,
}
