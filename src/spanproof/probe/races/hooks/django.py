"""Django's statements and objects. Source: Django 4.2 to 6.1, `db/backends/` and `db/models/`."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from importlib import import_module
from typing import Any, Final
from weakref import WeakKeyDictionary

from ..copies.base import Route
from ..gate import Gate, replace
from ..heap import Heap
from ..model import DJANGO
from .clocks import shift_statement
from .drivers import connect_to_copy
from .notifications import count_notifications

_BASE: Final = "django.db.backends.base.base"


def warm_up(*, has_many_workers: bool = True) -> None:
    """Import what the first request would, so that not every worker has to.

    To prepare `reverse` and the templates takes long, and few requests need them.
    """
    if _BASE in sys.modules:
        with suppress(Exception):  # the request will raise it again, if it matters
            resolver = import_module("django.urls").get_resolver()
            _ = resolver.url_patterns
            for middleware in import_module("django.conf").settings.MIDDLEWARE:
                import_module(middleware.rpartition(".")[0])
            if has_many_workers:
                _ = resolver.reverse_dict, import_module("django.template").engines.all()


def detach(heap: Heap) -> None:
    """It also leaves the transactions of a `TestCase`, so that a request really commits."""
    for wrapper in heap.find(_BASE, "BaseDatabaseWrapper"):
        wrapper.connection = None
        if hasattr(vars(wrapper).get("connect"), "__self__"):  # left by a `SimpleTestCase`
            del wrapper.connect
        wrapper.in_atomic_block = wrapper.needs_rollback = wrapper.closed_in_transaction = False
        wrapper.savepoint_ids, wrapper.atomic_blocks, wrapper.run_on_commit = [], [], []
    for instance in heap.find("django.db.models.base", "Model"):
        vars(instance).pop("_prefetched_objects_cache", None)  # a request would read them itself


def _hook_databases(module: Any, gate: Gate) -> None:
    routes: dict[Any, Route] = {}  # by Django's connection

    @contextmanager
    def run(wrapper: Any, statement: Any, cursor: Any, *, is_atomic: bool) -> Iterator[None]:
        if hasattr(statement, "as_string"):  # composed with psycopg's `sql`
            statement = statement.as_string(wrapper.connection)
        route, sql = routes.get(wrapper), str(statement)
        step = gate.run_statement(route, DJANGO, sql, is_in_transaction=is_atomic)
        with step, count_notifications(gate, wrapper, sql, cursor, is_in_transaction=is_atomic):
            yield

    @replace(module.BaseDatabaseWrapper, "connect")
    def connect(original: Callable[..., Any], wrapper: Any) -> None:
        settings, driver = wrapper.settings_dict, wrapper.Database.__name__.partition(".")[0]
        settings["OPTIONS"].pop("pool", None)

        def open_plainly(**parameters: Any) -> Any:
            return type(wrapper).get_new_connection(wrapper, parameters)

        def open_copy(parameters: dict[str, Any]) -> Any:
            opened = connect_to_copy(gate, driver, settings, open_plainly, (), parameters)
            routes[wrapper], connection = opened
            return connection

        wrapper.get_new_connection = open_copy
        n_steps = gate.n_steps
        original(wrapper)
        if wrapper.vendor == "postgresql" and gate.n_steps == n_steps:
            gate.connections.add(id(wrapper))

    @replace(module.utils.CursorWrapper, "_execute", "_executemany", "callproc")
    def execute(original: Callable[..., Any], cursor: Any, sql: Any, *args: Any, **kw: Any) -> Any:
        with run(cursor.db, sql, cursor, is_atomic=not cursor.db.autocommit):
            shifted = shift_statement(sql, routes.get(cursor.db), gate.shift_ns)
            return original(cursor, shifted, *args, **kw)

    @replace(module.BaseDatabaseWrapper, "_commit", "_rollback")
    def end(original: Callable[..., Any], wrapper: Any) -> None:
        if wrapper.connection is not None:
            with run(wrapper, original.__name__.strip("_").upper(), None, is_atomic=True):
                original(wrapper)


def _hook_models(module: Any, gate: Gate) -> None:
    """A request may read a row several times. A lock helps only at the read that is then saved."""
    loadings: WeakKeyDictionary[object, int | None] = WeakKeyDictionary()  # by an object's `_state`
    gate.before_run.append(loadings.clear)

    @replace(module.ModelState, "__init__")
    def load(original: Callable[..., Any], state: object) -> None:
        original(state)
        loadings[state] = gate.last_step

    @replace(module.Model, "refresh_from_db")
    def reload(original: Callable[..., Any], instance: Any, *args: Any, **kw: Any) -> None:
        original(instance, *args, **kw)
        if not (any(args[1:2]) or kw.get("fields")):
            loadings[instance._state] = gate.last_step

    @replace(module.Model, "_save_table")
    def save(original: Callable[..., Any], instance: Any, *args: Any, **kw: Any) -> Any:
        gate.loading_step = loadings.get(instance._state)
        try:
            return original(instance, *args, **kw)
        finally:
            gate.loading_step = None


HOOKS: Final = {_BASE: _hook_databases, "django.db.models.base": _hook_models}
