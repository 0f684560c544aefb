"""What objects and places of an execution are called: each by its own name, if it has one.

Decides how namesakes are told apart. Refuses to know what was done to them.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Final

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int32, Int64, is_in
from spanproof.execution.attributes import NONE
from spanproof.execution.numbering import dense, distinct
from spanproof.execution.records import Records
from spanproof.execution.steps import Objects, Space
from spanproof.table import views
from spanproof.vocabulary import concurrency as names

_CALLED: Final = {  # space: (attribute of the id, that of the name)
    Space.LOCK: (names.LOCK_ID, names.LOCK_NAME),
    Space.SIGNAL: (names.LOCK_ID, names.LOCK_NAME),
    Space.CHANNEL: (names.CHANNEL_ID, names.CHANNEL_NAME),
    Space.ROOM: (names.CHANNEL_ID, names.CHANNEL_NAME),
}
_WORDED: Final = {
    Space.THREAD: "thread {}",
    Space.ROOM: "room in {}",
    Space.ANSWER: "answer of {}",
}


def labels(records: Records, objects: Objects, keys: Int64) -> pa.StringArray:
    """A text for each of these different keys, all different: the name, where only one has it,
    else the id, else more. O(objects + records)."""
    space, process, id_ = objects.told(keys)
    name = id_.copy()
    for named in sorted(_CALLED.keys() & distinct(space)[0].tolist()):
        key, code = objects.key(named, *_CALLED[named]), records.codes(_CALLED[named][1])
        known, first = np.unique(key[code >= 0], return_index=True)
        mine = np.flatnonzero((space == named) & is_in(keys, known))
        name[mine] = code[code >= 0][first[np.searchsorted(known, keys[mine])]]
    called = views.taken(records.texts, name)
    if not np.isin(space, list(_WORDED)).any() and distinct(name)[0].size == name.size:
        return called
    ids = views.taken(records.texts, id_).to_pylist()
    return views.strings(_apart(called.to_pylist(), ids, space, process, records.instances))


def _apart(
    called: list[str], ids: list[str], space: Int32, process: Int32, instances: list[str]
) -> list[str]:
    """Each name, made longer while another object has the same."""
    kind = [Space(number) for number in space.tolist()]
    called = [_WORDED.get(of, "{}").format(name) for of, name in zip(kind, called, strict=True)]
    longer: tuple[Callable[[int], str], ...] = (
        lambda i: ids[i],
        lambda i: f"{ids[i]} of {instances[process[i]]}",
        lambda i: f"{ids[i]} ({kind[i].name.lower()}) of {instances[process[i]]}",
        lambda i: f"{ids[i]} ({kind[i].name.lower()}) of process {process[i]}",
    )
    for name in longer:
        times = Counter(called)
        if len(times) == len(called):
            break
        called = [name(i) if times[old] > 1 else old for i, old in enumerate(called)]
    return called


def places(records: Records) -> tuple[Int32, Int32, pa.StringArray]:
    """Where each record was asked for, and where it took effect: rows of the texts, −1 unknown.

    `file:line`, as far as it is known. O(records + places).
    """
    path, line = records.codes(names.CODE_PATH), records.numbers(names.CODE_LINE)
    pair = dense(path, line)
    _pairs, first = np.unique(pair, return_index=True)
    files = [records.texts[code].as_py() if code >= 0 else None for code in path[first].tolist()]
    numbers: dict[str, int] = {"": NONE}

    def number(place: str) -> int:
        return numbers.setdefault(place, len(numbers) - 1)

    had = np.array(
        [number(_place(*at)) for at in zip(files, line[first].tolist(), strict=True)], np.int32
    )[pair]
    asked = records.codes(names.ASKED_AT)
    elsewhere, code = distinct(asked[asked >= 0])
    texts = views.taken(records.texts, elsewhere).to_pylist()
    at = had.copy()
    at[asked >= 0] = np.array([number(text) for text in texts], np.int32)[code]
    return at, had, views.strings(list(numbers)[1:])


def _place(file: str | None, line: int) -> str:
    """As it is shown; nothing for an empty file name, which a tracer writes for no place."""
    if file is None:
        return str(line) if line >= 0 else ""
    return f"{file}:{line}" if file and line >= 0 else file


__all__ = ["labels", "places"]
