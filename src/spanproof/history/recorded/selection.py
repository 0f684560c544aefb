"""Which spans say that something was asked of an object, and what."""

from __future__ import annotations

from collections import Counter
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int64, Integers, Mask
from spanproof.history.recorded.cells import Pool
from spanproof.history.recorded.mapping import FIELD, Mapping
from spanproof.history.recorded.places import Places
from spanproof.vocabulary.consistency import OBJECTS
from spanproof.vocabulary.otlp import SpanKind

LeftOut = dict[str, Integers]

NOT_SELECTED: Final = "not selected"
OTHER_SIDE: Final = "not on the client side (server, internal)"
COPY: Final = "a copy of another span"
_ROUNDED_NS: Final = 1000  # Jaeger and Zipkin keep microseconds
_ASKING: Final = (SpanKind.CLIENT, SpanKind.PRODUCER, SpanKind.CONSUMER)
_SHOWN: Final = 10
_ALSO: Final = {"read": "r", "write": "w"}  # of transactions, as registers call them


def returns(kind: str, function: str) -> str:
    """What it gives back: "value", "flag", or "" for nothing."""
    known = OBJECTS.get(kind)
    if known is None:
        return "value"
    return known.functions.get(function, "value" if function == "r" else "")


def functions_of(kind: str) -> tuple[str, ...]:
    """The functions of an object, in the order of their numbers; none of an unknown one."""
    known = OBJECTS.get(kind)
    if known is None:
        return ()
    return tuple(known.functions) or ("r", "w", "append")


class Selected(NamedTuple):
    """Candidates for operations.

    rows       bool[n]   spans that take part
    f          int16[n]  place among `functions`; −1 for none
    strange    bool[n]   spans that may have changed their object in an unknown way
    left_out             spans by the rule that left them out
    notes                functions that nothing was known of
    """

    rows: Mask
    f: npt.NDArray[np.int16]
    functions: tuple[str, ...]
    strange: Mask
    left_out: LeftOut
    notes: dict[str, int]


def asking(places: Places, mapping: Mapping) -> tuple[Mask, LeftOut]:
    """(the spans that the mapping selects, those that each rule left out)."""
    rows = places.holds(mapping.select)
    left_out: LeftOut = {NOT_SELECTED: np.flatnonzero(~rows)}
    if not any(c.part.of == FIELD and c.part.key == "kind" for c in mapping.select):
        asks = np.isin(places.table.numbers("spans", "kind"), _ASKING)
        left_out[OTHER_SIDE] = np.flatnonzero(rows & ~asks)
        rows &= asks
    if (copies := _find_copies(places, rows)).size:
        left_out[COPY] = copies
        rows[copies] = False
    return rows, left_out


def _find_copies(places: Places, chosen: Mask) -> Int64:
    """Spans with the ids, the name and the start of another: one run in two formats."""
    if not places.identity.duplicate[chosen].any():
        return np.zeros(0, np.int64)
    key, name = places.identity.key, places.table.codes("spans", "name")[0]
    rows = np.flatnonzero(chosen & (key >= 0))
    rows = rows[np.lexsort((places.start[rows], name[rows], key[rows]))]
    same = (np.diff(key[rows]) == 0) & (np.diff(name[rows]) == 0)
    same &= (np.diff(places.start[rows]) < _ROUNDED_NS) & (places.start[rows[1:]] > 0)
    return np.sort(rows[1:][same])


def selected(places: Places, mapping: Mapping) -> Selected:
    """The spans that ask for something the object does. O(spans), and a sort of the functions."""
    rows, left_out = asking(places, mapping)
    pool = Pool("exact")
    codes, texts = pool.distinct(places.first(mapping.f, pool))
    named = [str(mapping.names.get(str(text), "?" if mapping.names else text)) for text in texts]
    functions = functions_of(mapping.object) or tuple(sorted({*named} - {"", "?"}))
    number = {name: i for i, name in enumerate(functions)}
    number |= {other: number[name] for other, name in _ALSO.items() if name in functions}
    f = np.array([number.get(name, -1) for name in named] + [-1], np.int16)[codes]
    strange = rows & (f < 0) & ~_bounds(places, mapping)
    left_out["not mapped to a function of the object"] = np.flatnonzero(strange)
    harmless = np.array([name == "" for name in named] + [not mapping.strict], np.bool_)[codes]
    strange &= ~harmless
    told = Counter(codes[strange].tolist())
    notes = {
        f"{texts[code]!r} is not a function in the mapping": n
        for code, n in sorted(told.items(), key=lambda item: (-item[1], item[0]))[:_SHOWN]
        if code >= 0
    }
    if not mapping.strict:
        strange = np.zeros_like(strange)
    return Selected(rows & (f >= 0), f, functions, strange, left_out, notes)


def _bounds(places: Places, mapping: Mapping) -> Mask:
    """Spans that say where a transaction begins or ends."""
    found = np.zeros(len(places), np.bool_)
    for key in ("begin", "commit", "abort") if mapping.transaction else ():
        if predicate := getattr(mapping.transaction, key):
            found |= places.holds(predicate)
    return found
