"""Plume's text: r(key,value,session,transaction) or w(…), a line each; −1 marks an aborted write.

The format knows committed and aborted transactions of integers on keys that are 0 at first.
"""

from __future__ import annotations

from typing import Any

from spanproof.errors import UsageError
from spanproof.formats.histories.written_values import plain_name
from spanproof.history import NOTHING, Access, History, Outcome, Transactions
from spanproof.history.building import value_of


def text(history: History | Transactions) -> str:
    """Raises UsageError for what the format cannot say."""
    if isinstance(history, History) or (history.f == Access.READ_LIST).any():
        raise UsageError(
            "Plume's format holds only transactions of reads and writes", "try ndjson or edn"
        )
    if (history.outcome == Outcome.INFO).any():
        raise UsageError("Plume's format cannot express an unknown outcome", "try ndjson or edn")
    values = [value_of(history.values, code) for code in range(len(history.values))]
    first = value_of(history.values, history.initial)
    if history.initial != NOTHING and first != 0:
        raise UsageError(
            f"in Plume's format the initial value is 0, not {first!r}", "try ndjson or edn"
        )
    if history.initial == NOTHING and 0 in values:
        raise UsageError("Plume's format reserves 0 for the initial value", "try ndjson or edn")
    keys, sessions = _numbers(history.keys.to_pylist()), _numbers(history.sessions.to_pylist())
    found = []
    for row in range(len(history)):
        session = int(history.session[row])
        client = sessions[session] if session >= 0 else _unused(sessions) + row
        aborted = history.outcome[row] == Outcome.FAIL
        for i in range(int(history.first[row]), int(history.first[row + 1])):
            reads, code = history.f[i] == Access.READ, int(history.value[i])
            if reads and aborted:
                continue
            value = first if code == history.initial else values[code] if code >= 0 else None
            if type(value) is not int:
                raise UsageError(
                    f"Plume's format cannot express {value!r:.40}",
                    "it holds only integers; try ndjson or edn",
                )
            name = -1 if aborted else row
            found.append(
                f"{'r' if reads else 'w'}({keys[history.key[i]]},{value},{client},{name})\n"
            )
    return "".join(found)


def _numbers(names: list[Any]) -> list[int]:
    """The names, if all are numbers, else their rows."""
    plain = [plain_name(name) for name in names]
    numbers = [name for name in plain if isinstance(name, int)]
    return numbers if len(numbers) == len(names) else list(range(len(names)))


def _unused(numbers: list[int]) -> int:
    return max(numbers, default=-1) + 1
