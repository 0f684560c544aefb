"""Attributes of spans as columns: numbers, and codes of what identifies.

Decides how a task, a thread or a sequence number is read, whatever type a tracing system
wrote it as. Refuses to know what they mean. No loop over spans.
"""

from __future__ import annotations

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.table import Table, views
from spanproof.vocabulary.attributes import FOLLOWS_FROM, REF_TYPE, VECTOR_CLOCK
from spanproof.vocabulary.otlp import SpanKind, StatusCode

_DIGITS = 18  # of a text that is read as a number: always an int64


def numbers(table: Table, key: str) -> tuple[Int64, Mask]:
    """(int64[n], bool[n]: where the span has the number); texts of digits count as well.

    Zipkin has no attributes but texts. O(attributes + spans).
    """
    found, there = np.zeros(len(table), np.int64), np.zeros(len(table), np.bool_)
    rows = _find_rows(table, key)
    if not rows.size:
        return found, there
    owner = table.numbers("span_attributes", "parent_id")[rows]
    ints = views.taken(table.span_attributes.column("int"), rows)
    value, valid = views.values(ints).copy(), views.valid(ints)
    codes, texts = _texts(table, rows)
    parsed = [_number(text) for text in texts]
    as_text = np.array([0 if p is None else p for p in parsed], np.int64)
    readable = np.array([p is not None for p in parsed], np.bool_)
    mine = np.flatnonzero(codes >= 0)
    mine = mine[readable[codes[mine]]]
    value[mine], valid[mine] = as_text[codes[mine]], True
    found[owner], there[owner] = value, valid
    return found, there


def codes(table: Table, key: str) -> tuple[Int32, list[str]]:
    """(int32[n]: number of the span's value, −1 where it has none; the values as text).

    An integer and the text of its digits are the same value. O(attributes + spans).
    """
    found = np.full(len(table), -1, np.int32)
    rows = _find_rows(table, key)
    if not rows.size:
        return found, []
    owner = table.numbers("span_attributes", "parent_id")[rows]
    code, texts = _texts(table, rows)
    ints = views.taken(table.span_attributes.column("int"), rows)
    valid = views.valid(ints)
    distinct, number = np.unique(views.values(ints), return_inverse=True)
    known: dict[str, int] = {}
    of_text = np.array([known.setdefault(text, len(known)) for text in texts], np.int32)
    of_int = np.array([known.setdefault(str(i), len(known)) for i in distinct.tolist()], np.int32)
    value = np.full(owner.size, -1, np.int32)
    value[code >= 0] = of_text[code[code >= 0]]
    value[valid] = of_int[number.reshape(-1)[valid]]
    found[owner] = value
    return found, list(known)


def texts(table: Table, key: str) -> tuple[Int32, list[str]]:
    """(int32[n]: number of the span's text, −1 where it has none; the texts)."""
    found = np.full(len(table), -1, np.int32)
    rows = _find_rows(table, key)
    if not rows.size:
        return found, []
    code, distinct = _texts(table, rows)
    found[table.numbers("span_attributes", "parent_id")[rows]] = code
    return found, distinct


def followers(table: Table) -> Mask:
    """bool[n]: spans that their parent set off and did not wait for (Jaeger's FOLLOWS_FROM)."""
    codes, said = texts(table, REF_TYPE)
    if FOLLOWS_FROM not in said:
        return np.zeros(len(table), np.bool_)
    return np.asarray(codes == said.index(FOLLOWS_FROM))


def find_doubtful_exceptions(table: Table) -> Mask:
    """By event: the exceptions of CLIENT spans without a status, which may have ended the call."""
    codes, names = table.codes("events", "name")
    if (code := views.code_of(names, "exception")) < 0:
        return np.zeros(codes.size, np.bool_)
    owner = table.numbers("events", "parent_id")
    is_client = table.numbers("spans", "kind")[owner] == SpanKind.CLIENT
    is_unset = table.numbers("spans", "status_code")[owner] == StatusCode.UNSET
    return np.asarray((codes == code) & is_client & is_unset)


def find_waiting_clients(table: Table) -> Mask:
    """bool[n]: CLIENT spans that report no error, and so have waited for their answer."""
    found: Mask = table.numbers("spans", "kind") == SpanKind.CLIENT
    found &= table.numbers("spans", "status_code") != StatusCode.ERROR
    found[table.numbers("events", "parent_id")[find_doubtful_exceptions(table)]] = False
    return found


def has_clocks(table: Table) -> bool:
    """Whether any span or event has the attribute. O(keys)."""
    names = (table.codes(batch, "key")[1] for batch in ("span_attributes", "event_attributes"))
    return any(views.code_of(texts, VECTOR_CLOCK) >= 0 for texts in names)


def _find_rows(table: Table, key: str) -> Int64:
    """The attribute's rows; of a key given twice the last one counts, for it comes last."""
    return views.find_text(*table.codes("span_attributes", "key"), key)


def _texts(table: Table, rows: Int64) -> tuple[Int32, list[str]]:
    """(int32[rows]: the code of each text or −1, the texts that occur)."""
    column = views.taken(table.span_attributes.column("str"), rows)
    code = views.values(column.indices, null=-1)
    used, number = np.unique(code[code >= 0], return_inverse=True)
    dense = np.full(code.size, -1, np.int32)
    dense[code >= 0] = number.reshape(-1)
    return dense, views.taken(column.dictionary, used).to_pylist()


def _number(text: str) -> int | None:
    digits = text.removeprefix("-")
    if digits.isascii() and digits.isdigit() and len(digits) <= _DIGITS:
        return int(text)
    return None
