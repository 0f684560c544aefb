"""Answers as JSON: a line a history with the verdicts alone, or one document with everything.

The document is described by schema/consistency.schema.json. Operations are told of by their
numbers in the history; those that a witness names are written out beside it.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from spanproof.drawing.json_text import written
from spanproof.history import History, Transactions, operation, transaction
from spanproof.topics.stores.decision import Answer
from spanproof.topics.stores.report.model import Judged, highest, promise
from spanproof.topics.stores.report.sentences import overall
from spanproof.topics.stores.report.wording import decided, view_name
from spanproof.topics.stores.servers import list_server

SCHEMA: Final = "spanproof.consistency/1"
_VIEWED_MAX: Final = 1_000_000  # operations in the views of one answer


def render(histories: Sequence[Judged]) -> str:
    """One document: every answer with its witness. O(size of the witnesses)."""
    content = {
        "schema": SCHEMA,
        "verdict": overall(histories).value,
        "histories": [_history(judged) for judged in histories],
    }
    return written(content, hides=False)  # a counterexample needs its values


def line(judged: Judged) -> str:
    """A history's answers in one line, without their witnesses."""
    answers = judged.answers.items()
    told = {
        "id": judged.id,
        "levels": {level: answer.verdict.value for level, answer in answers},
        "algorithm": {level: answer.algorithm for level, answer in answers},
        "reasons": {level: a.reason + a.proviso for level, a in answers if a.reason},
        **_provisos(judged),
    }
    return written(told, indent=None, hides=False)


def evidence_of(judged: Judged, level: str) -> dict[str, Any]:
    """What the document says of one level."""
    return _answer(judged, judged.answers[level])


def _history(judged: Judged) -> dict[str, Any]:
    history = judged.history
    transactions = isinstance(history, Transactions)
    return {
        "id": judged.id,
        "path": judged.path,
        "object": history.object,
        "operations": int(history.f.size),
        "transactions": len(history) if transactions else None,
        "verdict": judged.verdict.value,
        "asked": list(judged.asked),
        "strongest": highest(judged),
        "notes": list(judged.notes),
        **_provisos(judged),
        "levels": {level: _answer(judged, answer) for level, answer in judged.answers.items()},
    }


def _provisos(judged: Judged) -> dict[str, Any]:
    told: dict[str, Any] = {"assumptions": [each._asdict() for each in judged.assumptions]}
    return told | ({"untested": judged.untested} if judged.untested else {})


def _answer(judged: Judged, answer: Answer) -> dict[str, Any]:
    """What follows from another answer leaves the evidence to that."""
    history, source = judged.history, decided(answer)
    follows = source != answer.level and source in judged.answers
    views = {} if follows else _views(history, answer)
    return {
        "verdict": answer.verdict.value,
        "promise": promise(answer.level, judged),
        "algorithm": answer.algorithm,
        "implied_by": source if follows else None,
        "reason": answer.reason + answer.proviso,
        "unless": answer.unless._asdict() if answer.unless else None,
        "anomaly": answer.anomaly,
        "rows": list(answer.rows),
        "witness": [_row(history, row) | list_server(history, row) for row in answer.rows],
        "order": None if follows or answer.order is None else answer.order.tolist(),
        "views": views,
        "views_left_out": 0 if follows else len(answer.views) - len(views),
        "evidence": {} if follows else dict(answer.evidence),
    }


def _views(history: History | Transactions, answer: Answer) -> dict[str, list[int]]:
    """The first of them: each may be as long as the history."""
    found: dict[str, list[int]] = {}
    room = _VIEWED_MAX
    for number in answer.views:
        rows = answer.views[number]
        room -= rows.size
        if room < 0 and found:
            break
        found[view_name(history, answer, number)] = rows.tolist()
    return found


def _row(history: History | Transactions, row: int) -> dict[str, Any]:
    """An operation or a transaction, as histories are written in JSON lines."""
    if isinstance(history, Transactions):
        done = transaction(history, row)
        ops = [[f, key, None if value is ... else value] for f, key, value in done.ops]
        told: dict[str, Any] = {"session": done.session, "ops": ops}
        told |= {"begin": done.begin, "commit": done.commit, "outcome": done.outcome}
        return told | ({"span": done.row} if done.row >= 0 else {})
    op = operation(history, row)
    told = {"process": op.process, "key": op.key, "f": op.f, "arg": op.arg, "ret": op.ret}
    told |= {"invoke": op.invoke, "return": op.returned, "outcome": op.outcome}
    return told | ({"span": op.row} if op.row >= 0 else {})
