"""Django objects that the test has loaded, and that a function uses: `lambda: order.pay()`.

In production, each request would load its own. If they stayed as they are, the second function of
a serial order would use old values too, and the race would pass for a serial outcome.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from ..gate import replace
from ..heap import Heap
from ..model import Change


def list_outdated(heap: Heap, changes: tuple[Change, ...]) -> list[tuple[Any, list[str]]]:
    """Return the objects whose rows were updated, each with the names of those fields."""
    updates = {_identify(one.table, one.key[0][1]): one for one in changes if one.old and one.new}
    outdated = []
    for instance in heap.find("django.db.models.base", "Model") if updates else ():
        values, fields = vars(instance), []
        for field in instance._meta.concrete_fields:
            meta = field.model._meta
            change = updates.get(_identify(meta.db_table, values.get(meta.pk.attname)))
            if change and change.old.get(field.column) != change.new.get(field.column):
                fields.append(field.attname)
        if fields:
            outdated.append((instance, fields))
    return outdated


def reload_outdated(heap: Heap, changes: tuple[Change, ...], *, is_request: bool) -> None:
    """For a request it waits until that is built, so that its URL and its data stay the same."""
    outdated = list_outdated(heap, changes)

    def reload() -> None:
        while outdated:
            instance, fields = outdated.pop()
            with suppress(Exception):  # such as a model of a migration
                sys.modules["django.db.models"].Model.refresh_from_db(instance, fields=fields)

    def build(original: Callable[..., None], *args: Any, **kwargs: Any) -> None:
        reload()
        original(*args, **kwargs)

    if not is_request:
        reload()
    elif wsgi := sys.modules.get("django.core.handlers.wsgi"):
        replace(wsgi.WSGIRequest, "__init__")(build)


def _identify(table: str, key: object) -> tuple[str, str]:
    return table, str(key).replace("-", "")  # SQLite has a UUID without its hyphens
