"""The labels of spans (calls/labels.py), with ids and routes inferred from all parts.

It takes one round for the names, one for each place with rare words and one more if a field has
many different texts, and one for the distinct calls.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from operator import or_
from typing import TYPE_CHECKING, Final

from spanproof.calls import labels
from spanproof.calls.label_words import Call, write_labels
from spanproof.calls.labels import CallColumns, DistinctCalls, Labels
from spanproof.calls.rare_words import Crowds, Words, condense_words, find_crowds
from spanproof.errors import LimitError
from spanproof.recording.derived import Derived
from spanproof.recording.steps import (
    Columns,
    Sent,
    Steps,
    collect,
    reduce_groups,
    regroup,
    scatter,
    together,
)
from spanproof.table.texts import Texts

if TYPE_CHECKING:
    from spanproof.recording.recording import Recording

CALLS_MAX: Final = 100_000  # different ones, without their ids, that are collected from parts
_Fields = Derived[dict[str, Texts]]
_Distinct = dict[str, frozenset[int]]


def analyse_labels() -> Steps[Derived[Labels]]:
    """A function that labels the spans of a part. Raises LimitError past `CALLS_MAX`."""
    columns = Derived(_read_columns)
    names, distinct = yield from scatter(partial(_survey, columns), _merge_distinct)
    numbered: frozenset[int] = yield from reduce_groups(names, labels.find_numbered, or_)
    fields = Derived(_choose_names, columns, numbered)
    words = {
        field: Derived(_split_words, fields, field)
        for field, texts in distinct.items()
        if labels.may_be_crowded(field, texts)
    }
    crowds = yield from together(map(find_rare_words, words.values()))
    masked = {field: (words[field], of) for field, of in zip(words, crowds, strict=True) if of}
    of_part = Derived(_find_calls, fields, masked)
    calls = yield from collect(partial(_list_calls, of_part), _merge_calls)
    if calls is None:
        raise LimitError(
            f"the spans make more than {CALLS_MAX:,} different calls, even without their ids",
            hint="use --engine memory, on less input if need be",
        )
    return Derived(_label, of_part, dict(zip(calls, write_labels(calls), strict=True)))


def find_rare_words(words: Callable[[Recording], Words]) -> Steps[tuple[Crowds, ...]]:
    """The argument of `Words.mask`. The words stay in their groups, however many they are."""
    settled: tuple[Crowds, ...] = ()
    while True:
        by_word, _ = yield from scatter(partial(_count_words, words, settled))
        by_beginning, _ = yield from regroup(by_word, _condense_words)
        crowds = yield from reduce_groups(by_beginning, find_crowds, Crowds.merged)
        if not crowds.beginnings.size:
            return settled
        settled += (crowds,)


def _read_columns(part: Recording) -> CallColumns:
    return labels.read_columns(part.requests)


def _survey(columns: Derived[CallColumns], part: Recording) -> Sent:
    names = columns(part).hash_names()
    return Sent(names["template"], names, columns(part).hash_distinct())


def _merge_distinct(first: _Distinct, second: _Distinct) -> _Distinct:
    return {
        field: texts if labels.may_be_crowded(field, texts) else texts | second[field]
        for field, texts in first.items()
    }


def _choose_names(
    columns: Derived[CallColumns], numbered: frozenset[int], part: Recording
) -> dict[str, Texts]:
    return columns(part).choose_names(numbered)


def _split_words(fields: _Fields, field: str, part: Recording) -> Words:
    return Words(fields(part)[field], labels.choose_limit(field))


def _count_words(
    words: Callable[[Recording], Words], settled: Sequence[Crowds], part: Recording
) -> Sent:
    rows = words(part).count(settled)
    return Sent(rows["word"], rows)


def _condense_words(rows: Columns) -> Sent:
    rows = condense_words(rows)
    return Sent(rows["beginning"], rows)


def _find_calls(
    fields: _Fields, masked: Mapping[str, tuple[Derived[Words], Sequence[Crowds]]], part: Recording
) -> DistinctCalls:
    without_rare = {field: words(part).mask(crowds) for field, (words, crowds) in masked.items()}
    return labels.find_distinct_calls(fields(part) | without_rare)


def _list_calls(of_part: Derived[DistinctCalls], part: Recording) -> list[Call] | None:
    return of_part(part).calls


def _merge_calls(first: list[Call] | None, second: list[Call] | None) -> list[Call] | None:
    if first is None or second is None:
        return None
    calls = [*dict.fromkeys(first + second)]
    return calls if len(calls) <= CALLS_MAX else None


def _label(of_part: Derived[DistinctCalls], words: Mapping[Call, str], part: Recording) -> Labels:
    return of_part(part).label(words, part.call_attributes)
