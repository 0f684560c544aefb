"""Names of one's own taken for the conventions' names: `spanproof.toml`.

    [map]
    "their.lock" = "lock_name"      # an attribute
    "their lock taken" = "lock_acquire"  # a span, or an event

Decides what may stand in the file and what a name on the right renames. Refuses to know what
the names mean, and where a table came from.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from importlib import import_module
from typing import Any, Final

import numpy as np
import pyarrow as pa

from spanproof.errors import UsageError, suggestion
from spanproof.formats.reading import Reading
from spanproof.recording.settings import settings
from spanproof.table import Table, views
from spanproof.table.schema import ATTRIBUTES_OF
from spanproof.vocabulary.conventions import EVENTS, SPANS

_TABLE: Final = "map"
_SHAPE: Final = f'write [{_TABLE}] and below it "their.name" = "our.name"'
_NAMED: Final = frozenset({*SPANS, *EVENTS})
_VOCABULARIES: Final = (
    "attributes", "calls", "concurrency", "consensus", "consistency", "logs", "parallel",
    "pram", "processes", "turing",
)  # fmt: skip


def read_names(config: str | None = None) -> dict[str, str]:
    """Read the `[map]` table of a settings file, which maps your names to the conventions' names.

    By default the file is `spanproof.toml` in the working directory, or else the nearest
    `pyproject.toml` that has `[tool.spanproof]`. If there is no such file, the result is empty.

    Raises UsageError, with the file and line, if the file is unreadable or invalid.
    """
    found = settings(config)
    names: dict[str, Any] = found.tables.get(_TABLE, {})
    for key, value in names.items():
        if key and value and isinstance(value, str):
            continue
        where = f"{found.at(_TABLE, key)}: {key!r}"
        if isinstance(value, dict):
            raise UsageError(f"{where} holds a table", 'put a name with dots in quotes: "a.b"')
        raise UsageError(f"{where} is mapped to {value!r}, which is not a name", _SHAPE)
    return names


def find_used(tables: Sequence[Table], names: Mapping[str, str]) -> set[str]:
    """The entries that rename something in these tables."""
    named = [table.codes(batch, "name")[1] for table in tables for batch in ("spans", "events")]
    keys = [table.codes(batch, "key")[1] for table in tables for batch in ATTRIBUTES_OF.values()]
    return {
        old
        for old, new in names.items()
        if any(views.code_of(texts, old) >= 0 for texts in (named if new in _NAMED else keys))
    }


def doubts(used: set[str], names: Mapping[str, str]) -> tuple[str, ...]:
    """Remarks on the entries that are not `used`, or lead to no name of the conventions."""
    known, found, idle = _conventional(), [], [old for old in names if old not in used]
    for new in names.values():
        if new not in known:
            hint = suggestion(new, sorted(known), "it is treated as an attribute")
            found.append(f"[{_TABLE}] maps to {new}, which is not a conventional name; {hint}")
    if idle:
        found.append(f"[{_TABLE}] renames nothing for these names: {', '.join(idle)}")
    return tuple(found)


def _conventional() -> set[str]:
    modules = (import_module(f"spanproof.vocabulary.{name}") for name in _VOCABULARIES)
    spelt = (value for module in modules for key, value in vars(module).items() if key.isupper())
    return {*_NAMED, *(value for value in spelt if isinstance(value, str))}


def renamed(table: Table, names: Mapping[str, str]) -> tuple[Table, int]:
    """Replace names in a table, and return the new table and the number of changed rows.

    All names are replaced simultaneously. If the new name is a span or event name of the
    conventions, spans and events are renamed. Otherwise attribute keys are renamed, wherever they
    occur. If nothing changes, the same table is returned. Otherwise the cost is O(rows).
    """
    of_spans = {old: new for old, new in names.items() if new in _NAMED}
    of_attributes = {old: new for old, new in names.items() if new not in _NAMED}
    n_changed = 0
    for batch, column, chosen in (
        ("spans", "name", of_spans),
        ("events", "name", of_spans),
        *((attributes, "key", of_attributes) for attributes in ATTRIBUTES_OF.values()),
    ):
        codes, texts = table.codes(batch, column)
        there = {old: views.code_of(texts, old) for old in chosen}
        there = {old: code for old, code in there.items() if code >= 0 and chosen[old] != old}
        n = int(np.isin(codes, list(there.values())).sum()) if there else 0
        if not n:
            continue
        n_changed += n
        new = texts.to_pylist()
        for old, code in there.items():
            new[code] = chosen[old]
        once = pa.array(new, pa.string()).dictionary_encode()  # a new name may be there already
        array = pa.DictionaryArray.from_arrays(views.values(once.indices)[codes], once.dictionary)
        table = table.with_columns(batch, {column: array})
    return table, n_changed


def rename_reading(reading: Reading, names: Mapping[str, str]) -> Reading:
    """With its spans renamed, and a note of how many rows changed."""
    if not names:
        return reading
    table, n = renamed(reading.table, names)
    return replace(reading, table=table, notes=reading.notes + Counter(renamed=n))
