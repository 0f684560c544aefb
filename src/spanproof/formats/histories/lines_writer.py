"""Our own JSON lines (lines.py): an operation or a transaction each, or, where a
file holds several histories, one of them each."""

from __future__ import annotations

from typing import Any

from spanproof.formats.histories.written_values import as_json, plain_name
from spanproof.history import NOTHING, History, Transactions, operation, transaction
from spanproof.history.building import value_of
from spanproof.vocabulary.consistency import OBJECTS


def text(history: History | Transactions, *, spans: bool) -> str:
    """All of them, in their order."""
    return "".join(as_json(line) + "\n" for line in _lines(history, spans=spans))


def whole(history: History | Transactions, id_: str, *, spans: bool) -> str:
    """The history in one line, with its object and what that held at first."""
    told: dict[str, Any] = {"id": id_, "object": history.object}
    if history.initial != NOTHING:
        told["initial"] = value_of(history.values, history.initial)
    lines = _lines(history, spans=spans)
    if isinstance(history, History):
        told["ops"] = lines
    else:
        told["sessions"] = [[line] for line in lines]
    return as_json(told) + "\n"


def _lines(history: History | Transactions, *, spans: bool) -> list[dict[str, Any]]:
    known = spans and history.row.size
    tell = _operation if isinstance(history, History) else _transaction
    found = []
    for row in range(len(history)):
        line = tell(history, row)  # type: ignore[arg-type] # the one that fits
        if known:
            line["span"] = int(history.row[row])
        found.append(line)
    if isinstance(history, History):
        for row, update in history.heard.tolist():
            found[row].setdefault("heard", []).append(update)
    return found


def _operation(history: History, row: int) -> dict[str, Any]:
    op = operation(history, row)
    line: dict[str, Any] = {
        "process": None if op.process is None else plain_name(str(op.process)),
        "key": None if op.key is None else plain_name(str(op.key)),
        "f": op.f,
        "arg": op.arg,
        "ret": op.ret,
        "invoke": op.invoke,
        "return": op.returned,
        "outcome": op.outcome,
    }
    known = OBJECTS.get(history.object)
    answers = known is None or known.functions[op.f]
    if history.ret[row] == NOTHING and op.outcome == "ok" and answers:
        del line["ret"]  # nobody knows it
    return line


def _transaction(history: Transactions, row: int) -> dict[str, Any]:
    t = transaction(history, row)
    return {
        "session": None if t.session is None else plain_name(str(t.session)),
        "begin": t.begin,
        "commit": t.commit,
        "outcome": t.outcome,
        "ops": [
            [f, plain_name(str(key))] if value is ... else [f, plain_name(str(key)), value]
            for f, key, value in t.ops
        ],
    }
