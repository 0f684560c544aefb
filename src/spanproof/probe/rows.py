"""How long the lists were that a request selected, so that `dev` takes fewer rows for no fix."""

from __future__ import annotations

from functools import lru_cache
from typing import Final

from .objects import get_class_name
from .origins import Origin
from .tables import find_tables

_LISTS_MAX: Final = 200


class RowCounts:
    """Those of one request. A list is named by its model in Django, and else by its table."""

    __slots__ = ("_origins", "_sizes", "last_statement")

    def __init__(self) -> None:
        self._origins: list[Origin] = []
        self._sizes: set[tuple[str, int]] = set()
        self.last_statement = ""

    def watch(self, origin: Origin) -> None:
        """An origin counts its objects while the program reads them."""
        if len(self._origins) < _LISTS_MAX:
            self._origins.append(origin)

    def add(self, n_rows: int) -> None:
        """The last statement has returned so many."""
        if len(self._sizes) < _LISTS_MAX:
            self._sizes.add((_find_table(self.last_statement), n_rows))

    def describe(self) -> str:
        """Return each distinct size, as in "Book=20 Tag=0"."""
        counted = {(get_class_name(one.model), one.n_rows) for one in self._origins}
        return " ".join(f"{name}={n}" for name, n in sorted(counted | self._sizes) if name)


@lru_cache(512)
def _find_table(statement: str) -> str:
    """Return the one that its rows come from. A space would end the name in `describe`."""
    inner = ""
    for table in find_tables(statement):
        if table.clause == "FROM":
            name = table.path.replace(" ", "_")
            if not table.is_inner:
                return name
            inner = inner or name
    return inner
