"""The keys of one table of a mapping file: places, conditions and choices, each checked."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any, Final

from spanproof.errors import UsageError, suggestion
from spanproof.history.recorded.mapping import Condition, Part, Predicate, Source, source
from spanproof.recording.settings import Settings

_FIELDS: Final = ("kind", "name", "status")


class KeyReader:
    """Reads the table at `path`; every mistake is reported with its line."""

    def __init__(self, found: Settings, *path: str) -> None:
        self._settings, self._path = found, path

    def _wrong(self, what: str, hint: str, *keys: str) -> UsageError:
        place = self._settings.at(*self._path, *keys)
        of = ".".join((*self._path, *keys))
        return UsageError(f"{place}: {of}: {what}", hint)

    def _table(self, told: Any, known: Collection[str], *keys: str) -> dict[str, Any]:
        if not isinstance(told, dict):
            raise self._wrong(f"{told!r} is not a table", f"it has {', '.join(known)}", *keys)
        for key in told:
            if key not in known:
                raise self._wrong(f"{key!r} is not known here", near(key, known), *keys, key)
        return told

    def _one_of(self, value: Any, known: Collection[str], *keys: str) -> str:
        if value not in known or not isinstance(value, str):
            raise self._wrong(f"unknown value {value!r}", near(value, known), *keys)
        return value

    def _flag(self, value: Any, *keys: str) -> bool:
        if not isinstance(value, bool):
            raise self._wrong(f"{value!r} is neither true nor false", "", *keys)
        return value

    def _source(self, value: Any, *keys: str) -> Source:
        if not isinstance(value, str):
            raise self._wrong(f"{value!r} is not text", 'such as "attr:app.key"', *keys)
        try:
            return source(value)
        except UsageError as error:
            raise self._wrong(error.message, error.hint, *keys) from None

    def _predicate(self, told: Any, *keys: str) -> Predicate:
        if not isinstance(told, dict):
            raise self._wrong(f"{told!r} is not a table", '{ kind = "client" }', *keys)
        return tuple(self._condition(key, value, *keys) for key, value in told.items())

    def _condition(self, key: str, value: Any, *keys: str) -> Condition:
        values = value if isinstance(value, list) else [value]
        if not values or any(isinstance(each, dict | list) for each in values):
            raise self._wrong(f"{value!r} is not a valid value of {key}", "", *keys, key)
        if key in _FIELDS:
            return Condition(Part("span", key), tuple(values))
        if ":" in key:
            return Condition(self._source(key, *keys, key)[0], tuple(values))
        return Condition(Part("attr", key), tuple(values))


def near(value: Any, known: Collection[str]) -> str:
    return suggestion(str(value), known, f"known: {', '.join(filter(None, known))}")
