"""Which spans have an operation as their label (calls/labels.py).

Ids, routes and the service behind an address are inferred from many traces, and a search holds
other traces than the view that showed the label. So a span matches if any label that other traces
could give it fits, and a placeholder fits any word. The page has the same patterns in
data/operations.js.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

import numpy as np

from spanproof.arrays import Integers, Mask
from spanproof.calls.attributes import CallAttributes
from spanproof.calls.label_words import Call, is_bare_method, write_labels
from spanproof.calls.labels import find_distinct_calls, read_columns
from spanproof.findings.printable import printable
from spanproof.recording import Recording
from spanproof.serve.api.matching import Shown
from spanproof.table.texts import combine_texts

_LETTER: Final = r'[^/ :?&=,"()]'  # as in calls/rare_words.py
_PLACEHOLDER: Final = re.compile(
    rf"((?<=/)[{{<:*\[][^/ ]*|(?<!{_LETTER})(?:\{{id\}}|\?(?!,? \?))(?!{_LETTER}))"
)
_URL: Final = re.compile(r"(?:[^:/?]*://[^/?#]*)?([^?#]*)")


class Pattern:
    """An operation in which "…" stands for any text, and a placeholder for one word."""

    def __init__(self, operation: str) -> None:
        self._operation = operation
        self._pieces = [self._compile(""), self._compile(r"(?=[^/ ]*[0-9])")]

    def fits(self, label: str, call: Call) -> bool:
        """In a route that a service declares, a word without a digit is no id."""
        route = call.route or call.callee_route
        is_named_route = label == call.name and "{id}" not in self._operation
        is_declared = is_named_route or bool(route and route in label)
        label, at = printable(label, len(label)), 0
        for piece in self._pieces[is_declared]:
            if not (found := piece.search(label, at)):
                return label == self._operation
            at = found.end()
        return True

    def _compile(self, condition: str) -> list[re.Pattern[str]]:
        pieces = []
        for piece in self._operation.split("…"):
            parts = _PLACEHOLDER.split(piece)
            sources = [*map(re.escape, parts)]
            for at in range(1, len(parts), 2):
                if parts[at] == "?":
                    sources[at] = rf"(?:\?|(?<!{_LETTER}){_LETTER}+(?:,? \?)?)"
                else:
                    letter = "[^/ ]" if parts[at - 1].endswith("/") else _LETTER
                    sources[at] = rf"(?<!{letter})(?={sources[at]}|{condition}){letter}+"
            pieces.append("".join(sources))
        pieces[0] = rf"\A{pieces[0]}"
        pieces[-1] += r"\Z"
        return [*map(re.compile, pieces)]


def find_first_word(operation: str) -> str:
    """The beginning of a label always comes from the span itself."""
    return re.split(r"[^\w.-]", operation, maxsplit=1)[0]


def match_labels(operation: str, recording: Recording, rows: Integers) -> Mask:
    """For these rows of the recording. O(spans + bytes of their distinct calls)."""
    pattern, labels = Pattern(operation), recording.labels
    fields = read_columns(recording.requests, rows).fields
    number, calls = find_distinct_calls(fields)
    codes = np.zeros(len(calls), np.int32)
    codes[number] = labels.code[rows]
    callee = operation.partition(" /")[0].rpartition(" ")[2]
    found = [
        any(pattern.fits(label, call) for label in _list_labels(call, labels.texts[code], callee))
        for call, code in zip(calls, codes.tolist(), strict=True)
    ]
    return np.array(found, np.bool_)[number]


def _list_labels(call: Call, label: str, callee: str) -> Iterator[str]:
    """Its label here, then those that it can have elsewhere. `callee` is the one asked for."""
    yield label
    variants = {call, call._replace(name="")}
    if host := call.url.partition("/")[0] or call.peer:
        if call.callee:  # other services may answer at its address too
            variants |= {each._replace(callee="") for each in variants}
        elif host in label:  # nobody answered here
            variants |= {each._replace(callee=callee) for each in variants}
    for variant in variants:
        (alone,) = write_labels([variant])
        yield alone
        if call.peer and not call.url:
            yield f"{alone} @ {call.peer}"


def match_targets(operation: Shown, calls: CallAttributes) -> Mask:
    """By span: whether it is its bare verb with the path or statement as recorded."""
    target = calls.statement.otherwise(calls.route).otherwise(calls.path).otherwise(calls.url)
    return combine_texts(_add_target, calls.name, target).matches(operation.matches)


def _add_target(name: str, target: str) -> str:
    if target and is_bare_method(name) and (url := _URL.match(target)):
        target = url[1] or "/"
    elif not (target and name.isalpha()):
        return name
    words = target.split()
    return " ".join(words if target.upper().split()[:1] == [name.upper()] else [name, *words])
