"""The terms of the parameter `q` as conditions on the index."""

from __future__ import annotations

import re
from collections.abc import Sequence
from functools import partial
from typing import Final

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.page.signals import UNKNOWN_SERVICE
from spanproof.serve.query.comparing import (
    match_ids,
    match_numbers,
    match_texts,
    may_match,
    read_id_digits,
)
from spanproof.serve.query.language import Term
from spanproof.serve.query.selection import (
    Condition,
    Selection,
    Test,
    by_operation,
    choose_all,
    choose_none,
)
from spanproof.serve.query.spans import UNKNOWN, FileSpans, StoredSpans
from spanproof.serve.query.terms import match_terms

DESCRIPTION: Final = (
    "Words and comparisons, separated by spaces. A word is any part of a span's service, name,"
    " label, status message, events or attribute values, or the first digits of its trace's id or"
    " its own. A comparison is a key, one of = != > >= < <=, and a value; its key is service,"
    " name, kind, status, duration, trace, span or an attribute. Case is ignored, * stands for any"
    " text, and double quotes keep spaces. One span must meet every comparison and have the longest"
    " word; the other words may be in any span of its trace. A word of 8 or more hex digits that"
    " begins a stored id stands only for that id."
)
_ID_DIGITS: Final = re.compile(r"[0-9a-f]{8,}")


def add_terms(stored: StoredSpans, selection: Selection, terms: Sequence[Term]) -> Selection:
    """The conditions that the index decides come first, and those of `selection` last."""
    words = sorted((t for t in terms if not t.operator), key=lambda term: -len(term.value))
    words = [_resolve_id(stored, word) for word in words]
    own = sorted([*(t for t in terms if t.operator), *words[:1]], key=lambda t: not t.is_indexed)
    return selection._replace(
        conditions=[*map(_make_condition, own), *selection.conditions],
        in_trace=[*map(_make_condition, words[1:])],
    )


def _resolve_id(stored: StoredSpans, word: Term) -> Term:
    """Looking for an id among all attributes too would read the whole store."""
    if _ID_DIGITS.fullmatch(digits := read_id_digits(word)):
        for field in ("trace", "span"):
            term = Term(digits, "=", field)
            if any(_match_stored_ids(term, field, file).any() for file in stored.read_files()):
                return term
    return word


def _make_condition(term: Term) -> Condition:
    if term.field in ("trace", "span"):
        return Condition(partial(_match_ids, term, term.field))
    if term.field == "duration":
        return Condition(partial(_match_durations, term))
    if term.is_indexed:
        return Condition(by_operation(partial(_match_operations, term)))
    test = Test(choose_all, partial(may_match, [term]), partial(match_terms, [term]))
    return Condition(choose_none if term.keys else partial(_match_word, term), test)


def _match_operations(term: Term, file: FileSpans) -> Mask:
    """A name is that of the span, or its label. A word may also be in its service."""
    if term.field in ("kind", "status"):
        return match_numbers(term, file.operations["kind" if term.field == "kind" else "failed"])
    fields = {"service": ["service"], "name": ["name", "label"]}
    masks = []
    for field in fields.get(term.field, ["service", "name", "label"]):
        texts = file.read_texts(field)
        if term.field == "service":
            texts = [text or UNKNOWN_SERVICE for text in texts]
        masks.append(match_texts(term, texts)[file.operations[field]])
    return np.asarray(np.all(masks, axis=0) if term.operator == "!=" else np.any(masks, axis=0))


def _match_word(word: Term, file: FileSpans, places: Int64) -> Mask:
    matches = by_operation(partial(_match_operations, word))(file, places)
    if read_id_digits(word):
        matches |= _match_ids(word, "trace", file, places) | _match_ids(word, "span", file, places)
    return matches


def _match_durations(term: Term, file: FileSpans, places: Int64) -> Mask:
    durations = file.measure(places)[1]
    return np.asarray((durations != UNKNOWN) & match_numbers(term, durations))


def _match_ids(term: Term, field: str, file: FileSpans, places: Int64) -> Mask:
    if not (matches := _match_stored_ids(term, field, file)).any():
        return choose_none(file, places)
    return matches[file.trace[places] if field == "trace" else places]


def _match_stored_ids(term: Term, field: str, file: FileSpans) -> Mask:
    """By trace of the file, or by span."""
    ids = file.trace_ids if field == "trace" else file.span_id
    return match_ids(term, ids.view(np.uint8).reshape(-1, ids.itemsize))
