"""Keys that a format does not have: counted by name, and told from misspelt ones.

Formats grow, so an unknown key is only noted. One that is nearly a key of the format stands for a
field that was not read, and the input is then not whole. Refuses to know any format.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Any, Final

from spanproof.errors import TraceError
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.findings.skipped import UNKNOWN_KEY
from spanproof.formats.otlp.wire import Wire

Shape = Mapping[str, "Shape | None"]
"""The keys of an object; under each, those of the object or list of objects that it holds."""

OTHERS: Final = "…"  # stands for all names beyond `NAMES_MAX`
NAMES_MAX: Final = 32
_LENGTH_MAX: Final = 40
_LIKENESS_MIN: Final = 0.8


def shape(plain: Iterable[str], **nested: Shape) -> Shape:
    """Keys that are not looked into (a text is split at spaces), and those that are."""
    return {**dict.fromkeys(plain.split() if isinstance(plain, str) else plain), **nested}


@lru_cache(maxsize=1024)
def meant_by(name: str, known: tuple[str, ...]) -> str:
    """The known key of which the name is a misspelling; "" if there is none."""
    from difflib import SequenceMatcher

    def likeness(key: str) -> float:
        a, b = (text.lower().replace("_", "") for text in (name, key))
        if abs(len(a) - len(b)) > 2:
            return 0.0
        n_changed = sum(x != y for x, y in zip(a, b, strict=False))
        slip = len(a) == len(b) > 3 and (n_changed == 1 or (n_changed, sorted(a)) == (2, sorted(b)))
        return max(SequenceMatcher(None, a, b).ratio(), slip * _LIKENESS_MIN)

    best = max(known, key=likeness, default="")
    return best if likeness(best) >= _LIKENESS_MIN else ""


class UnknownKeys:
    """Those of one file. In an `open_format`, whose keys we do not all know, only misspelt ones."""

    def __init__(self, *, open_format: bool = False) -> None:
        self._counts: Counter[tuple[str, str]] = Counter()
        self._open_format = open_format

    def add(self, name: str, meant: str = "", n: int = 1) -> None:
        """Count a key; `meant` is the one that it is a misspelling of."""
        if meant or not self._open_format:
            entry = name[:_LENGTH_MAX], meant
            has_room = entry in self._counts or len(self._counts) < NAMES_MAX
            self._counts[entry if has_room else (OTHERS, meant)] += n

    def find(self, fields: Mapping[str, Any], known: Shape) -> None:
        """Count those of an object and of the objects within it."""
        for key, value in fields.items():
            if key not in known:
                meant = meant_by(key[:_LENGTH_MAX], tuple(known))
                self.add(key, "" if meant in fields else meant)
            elif value and (inner := known[key]):
                for item in value if type(value) is list else [value]:
                    if type(item) is dict:
                        self.find(item, inner)

    def add_to(self, wire: Wire) -> Wire:
        """The messages, with a note for each unknown key, and each misspelt one as left out."""
        for (name, meant), n in self._counts.items():
            if meant:
                wire.left_out.append(report_misspelt(printable(name), meant, n))
            else:
                wire.notes[UNKNOWN_KEY + name] += n
        return wire


class MisspeltKeyError(TraceError):
    """The key `name` stands `n` times where `meant` should."""

    name: str
    meant: str
    n: int


def report_misspelt(name: str, meant: str, n: int) -> TraceError:
    """What is left out for a key that was misspelt n times."""
    error = MisspeltKeyError(f"unknown key '{name}' ({plural(n, 'time')}): did you mean '{meant}'?")
    error.name, error.meant, error.n = name, meant, n
    return error


def count_misspelt(
    errors: Iterable[TraceError],
) -> tuple[Counter[tuple[str, str]], list[TraceError]]:
    """(what `report_misspelt` reported, added up by name and meant key; the other errors)."""
    counts, others = Counter[tuple[str, str]](), []
    for error in errors:
        if isinstance(error, MisspeltKeyError) and not error.place:
            counts[error.name, error.meant] += error.n
        else:
            others.append(error)
    return counts, others
