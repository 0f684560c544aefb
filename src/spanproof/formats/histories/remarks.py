"""What a reader leaves out or guesses, counted and named, on its way into the history."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from difflib import get_close_matches
from typing import Final, TypeVar

from spanproof.findings.durations import plural
from spanproof.history import History, Transactions
from spanproof.history.operations import Remarks

H = TypeVar("H", bound=History | Transactions)

UNCHECKED_RESULT: Final = "of an increment or decrement, which may be the old value or the new one"
COMPARED_MAX: Final = 1000  # unknown fields that are compared with the known ones
_NAMED_MAX: Final = 5
_ALIKE: Final = 0.7


@dataclass(slots=True)
class Remarker:
    """Collects the `Remarks` of one history."""

    notes: list[str] = field(default_factory=list)
    lacking: list[str] = field(default_factory=list)

    def add(self, n: int, noun: str, what: str, first: str = "", *, lacking: bool = False) -> None:
        """Remark on `n` things, if there are any. `first`: the place of the first one."""
        if n:
            where = f" ({'first: ' * (n > 1)}{first})" if first else ""
            (self.lacking if lacking else self.notes).append(f"{plural(n, noun)} {what}{where}")

    def add_uncompared(self, n_unknown: int) -> None:
        """Remark on so many different unknown fields, if one of them may be misspelt unnoticed."""
        if n_unknown > COMPARED_MAX:
            what = f"with unknown names: only {COMPARED_MAX:,} are searched for misspellings"
            self.add(n_unknown, "field", what, lacking=True)

    def onto(self, history: H) -> H:
        """The history with these remarks, before those that it has."""
        notes, lacking = history.remarks
        return replace(history, remarks=Remarks((*self.notes, *notes), (*self.lacking, *lacking)))


def some(names: Iterable[object]) -> str:
    """The first few distinct names, quoted."""
    distinct = list(dict.fromkeys(f"{name!r:.40}" for name in names))
    return ", ".join([*distinct[:_NAMED_MAX], *["…"] * (len(distinct) > _NAMED_MAX)])


def meant(name: str, known: Iterable[str]) -> str | None:
    """The known name of which this one may be a misspelling."""
    names, name = list(known), name[:40].lower()
    shuffled = [other for other in names if sorted(other) == sorted(name)]
    return next(iter(shuffled or get_close_matches(name, names, 1, _ALIKE)), None)
