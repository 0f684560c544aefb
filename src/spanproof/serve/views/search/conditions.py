"""The parameters of the page's search as conditions on the index."""

from __future__ import annotations

from functools import partial
from typing import Final

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.calls.attributes import CallAttributes
from spanproof.calls.label_words import is_bare_method
from spanproof.page.signals import UNKNOWN_SERVICE
from spanproof.serve.api.matching import (
    Query,
    Shown,
    list_time_conditions,
    make_tag_condition,
    match_times,
)
from spanproof.serve.api.parameters import Search
from spanproof.serve.query.selection import (
    Condition,
    Test,
    by_operation,
    by_text,
    match_operations,
    put_newest_first,
)
from spanproof.serve.query.spans import (
    UNKNOWN,
    FileSpans,
    StoredSpans,
    choose_best,
    measure_spans,
)
from spanproof.serve.views.search.examples import classify_spans, list_matches, read_examples
from spanproof.serve.views.search.hits import NO_NAME, NO_SERVICE
from spanproof.serve.views.search.labels import find_first_word, match_labels, match_targets

_TRACES_NOT_READ: Final = "some traces are too large to read whole, so matches may be missing"
_FAILED: Final = by_operation(lambda file: file.operations["failed"])
_NOT_FAILED: Final = by_operation(lambda file: ~file.operations["failed"])


def list_conditions(stored: StoredSpans, search: Search, notes: list[str]) -> list[Condition]:
    """The cheapest first. They may add to the notes.

    With `shows_roots`, other files still have a say, and an error may be in any span.
    """
    conditions = []
    if search.shows_roots:
        conditions.append(Condition(partial(_find_tops, search.period)))
    if search.service:
        conditions.append(Condition(by_text("service", partial(_is_service, search.service))))
    if search.status == "ok" or (search.status and not search.shows_roots):
        conditions.append(Condition(_FAILED if search.status == "error" else _NOT_FAILED))
    conditions += list_time_conditions(search.times)
    if search.limits_duration or search.status == "ok":  # an unfinished span may still fail
        conditions.append(Condition(lambda file, places: file.measure(places)[1] != UNKNOWN))
    conditions += [_make_attribute_condition(*pair) for pair in search.attributes]
    if search.operation:
        conditions.append(_OperationMatcher(stored, search, notes).make_condition())
    return conditions


def _is_service(wanted: Shown, name: str) -> bool:
    return wanted.matches(name) if name else wanted in (NO_SERVICE, UNKNOWN_SERVICE)


def _find_tops(period: Query, file: FileSpans, places: Int64) -> Mask:
    """The roots, and of each trace without one in this file its longest span in the period."""
    is_top, has_root = file.is_root.copy(), np.zeros(file.trace_ids.size, np.bool_)
    has_root[file.trace[is_top]] = True
    rows = put_newest_first(file, np.flatnonzero(~has_root.take(file.trace)))
    rows = rows[match_times(period, file.start[rows], file.end[rows])]
    durations = measure_spans(file.start[rows], file.end[rows])[1]
    is_top[rows[choose_best(file.trace[rows], durations)]] = True
    return is_top[places]


def _make_attribute_condition(key: str, value: str | None) -> Condition:
    """The page counts an HTTP status of 500 or more as an error too."""
    if key == "error" and value == "false":
        return Condition(_NOT_FAILED)
    condition = make_tag_condition(key, value)
    is_error = key == "error" and value in (None, "true")
    return condition._replace(proves=_FAILED) if is_error else condition


class _OperationMatcher:
    """The spans that have the operation as their name, label or target."""

    def __init__(self, stored: StoredSpans, search: Search, notes: list[str]) -> None:
        self._stored, self._is_by_label, self._notes = stored, search.is_by_label, notes
        self._operation = Shown("") if search.operation == NO_NAME else search.operation
        self._word = find_first_word(self._operation).upper()
        self._fitting: dict[int, bool] = {}  # by class of spans

    def make_condition(self) -> Condition:
        if self._is_by_label:
            return Condition(self._match)
        # Of a target, only a lone slash may not have been recorded.
        words = [word for word in self._operation.prefix.split() if word != "/"]
        required = max(words, key=len, default="").encode()
        test = Test(
            by_text("name", self._may_have_target),
            lambda data: required in data,
            lambda table: match_targets(self._operation, CallAttributes(table)),
        )
        return Condition(self._match, test)

    def _may_have_target(self, name: str) -> bool:
        return self._word in name.upper() and (name.isalpha() or is_bare_method(name))

    def _match(self, file: FileSpans, places: Int64) -> Mask:
        matches = np.zeros(places.size, np.bool_)
        if not self._is_by_label:
            matches = by_text("name", self._operation.matches_exactly)(file, places)
        at = np.flatnonzero(~matches & by_operation(self._find_candidates)(file, places))
        if at.size:
            matches[at] = self._match_labels(file, places[at])
        return matches

    def _find_candidates(self, file: FileSpans) -> Mask:
        """False only for operations that cannot have this label."""

        def may_begin(name: str) -> bool:
            return self._word in name.upper() or not name.strip() or name.upper() == "HTTP"

        by_label = match_operations(file, "label", lambda label: self._word in label.upper())
        return by_label | match_operations(file, "name", may_begin)

    def _match_labels(self, file: FileSpans, places: Int64) -> Mask:
        spans = list_matches(file, places)
        classes = classify_spans(self._stored, {file.columns.source.number: file.columns}, spans)
        classes, firsts, number = np.unique(classes, return_index=True, return_inverse=True)
        new = np.flatnonzero([one not in self._fitting for one in classes.tolist()])
        new = new[np.argsort(firsts[new])]  # neighbours share records
        self._fitting |= dict.fromkeys(classes[new].tolist(), False)
        for recording, own, rows, is_whole in read_examples(self._stored, spans[firsts[new]]):
            if rows.size:
                fitting = new[own[match_labels(self._operation, recording, rows)]]
                self._fitting |= dict.fromkeys(classes[fitting].tolist(), True)
            if not is_whole and _TRACES_NOT_READ not in self._notes:
                self._notes.append(_TRACES_NOT_READ)
        return np.array([self._fitting[one] for one in classes.tolist()], np.bool_)[number]
