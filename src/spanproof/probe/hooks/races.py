"""The hooks of `dev --races`. Source: Django 4.2 to 6.1, `test/client.py` and `locmem.py`.

Servers and other test clients need none of their own: see `servers.py`.
"""

from __future__ import annotations

from typing import Any

from ..guard import Call, Steps, around
from ..objects import peek, read_text
from ..races import mocks  # noqa: F401 - it remembers what a test may replace
from ..races.obstacles import check_sqlite
from ..races.serving import watching
from ..races.serving.messages import DJANGO_ASGI, DJANGO_WSGI
from ..races.starting import tell_dev
from ..spans import Links


def watch_statements(_module: Any) -> None:
    Links.before_statement, Links.before_commands = watching.note_statement, watching.note_commands


def watch_django_sqlite(module: Any) -> None:
    _watch_sqlite(module.DatabaseWrapper)


def watch_sqlalchemy_sqlite(module: Any) -> None:
    _watch_sqlite(module.SQLiteDialect)


def _watch_sqlite(backend: type) -> None:
    """An application makes one as it starts. Alembic, for one, only imports the class."""
    if obstacles := [*filter(None, [check_sqlite()])]:

        @around(backend, "__init__")
        def begin(_call: Call) -> Steps:
            while obstacles:
                tell_dev(obstacles.pop())
            yield


def watch_local_cache(module: Any) -> None:
    @around(module.LocMemCache, "get", "has_key")
    def read(_call: Call) -> Steps:
        watching.note_cache_read()
        yield

    @around(module.LocMemCache, "add", "set", "incr", "delete")
    def write(call: Call) -> Steps:
        prefix, key = read_text(peek(call.get(0), "key_prefix")), read_text(call.get(1, "key"))
        watching.note_cache_write(f"{prefix}:1:{key}")  # as `make_key` does by default
        yield


def watch_test_client(module: Any) -> None:
    @around(module.ClientHandler, "__call__")
    def send(call: Call) -> Steps:
        return watching.watch(call, call.get(0), DJANGO_WSGI, is_test=True)

    @around(module.AsyncClientHandler, "__call__")
    def send_later(call: Call) -> Steps:
        return watching.watch(call, call.get(0), DJANGO_ASGI, is_test=True)
