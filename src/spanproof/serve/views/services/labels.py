"""The label of each group of spans, as the analysis of whole traces gives it.

The index has the label of a span alone. Spans that agree in it, in their host and in who answered
them are taken to have one label, which is read from an example. A rare operation without an example
gets the label of one that differs only in an id, or keeps that of the index.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Sequence
from typing import Final, NamedTuple

from spanproof.calls.label_words import words_max_after, write_statement
from spanproof.calls.rare_words import FEW
from spanproof.recording import Recording
from spanproof.serve.views.services.groups import Example, Group
from spanproof.serve.views.services.operations import PLACEHOLDER, Operation
from spanproof.serve.views.services.sample import Trace, find_rows, take_traces
from spanproof.table.texts import MASK

_EXAMPLES_MAX: Final = 400  # traces
_EXAMPLE_SPANS_MAX: Final = 12_000
_LAYOUTS_MAX: Final = 16  # ways to place ids, among labels that are alike
_WORDS_MAX: Final = 100
_WORD: Final = re.compile(r"([/ :])")
_ID: Final = re.compile(r"[{<?*]|/:")


class _Key(NamedTuple):
    """What decides a label."""

    service: str
    kind: int
    host: str
    callee: tuple[str, str | None] | None
    caller: str | None  # if it is a model or a tool
    label: str | None


class Labeller:
    """Choose examples, fetch their traces, and let it learn from them. It then gives labels."""

    def __init__(self, operations: Sequence[Operation]) -> None:
        self._operations = operations
        self._examples: dict[_Key, Example] = {}
        self._masked: set[_Key] = set()
        self._labels: dict[_Key, str] = {}
        # A key without its label, and a number of words → the places of ids → other words → label
        self._layouts: dict[tuple[object, ...], dict[frozenset[int], dict[tuple[str, ...], str]]]
        self._layouts = defaultdict(dict)
        self._rows: dict[_Key, int] = {}

    def choose_examples(self, groups: Sequence[Group], *, of_all: bool) -> list[Trace]:
        """Traces, for the most frequent first. Few labels need one unless `of_all`."""
        n_spans: Counter[_Key] = Counter()
        hosts = Counter(
            label for label, _ in {(o.label, o.host) for o in self._operations if o.host}
        )
        for group in groups:
            own, key = (
                self._operations[group.operation],
                self._find_key(group.operation, group.callee, group.parent),
            )
            if own.label is not None and (of_all or _may_change(own, hosts)):
                n_spans[key] += group.n_spans
                known = self._examples.get(key, group.example)
                self._examples[key] = min(known, group.example, key=lambda one: one.n_spans)
                if own.is_masked:
                    self._masked.add(key)
        examples = (self._examples[key] for key, _n in n_spans.most_common())
        traces = ((one.trace_id, one.n_spans) for one in examples)
        return take_traces(traces, _EXAMPLE_SPANS_MAX)[:_EXAMPLES_MAX]

    def learn(self, recording: Recording) -> None:
        rows = find_rows(recording, list(self._examples.values())).tolist()
        self._rows = {key: row for key, row in zip(self._examples, rows, strict=True) if row >= 0}
        has_statement = recording.call_attributes.statement.present
        for key, row in self._rows.items():
            label, alone = recording.labels.of(row), key.label or ""
            # The examples may be too few to show that a word is an id.
            if key in self._masked and has_statement[row]:
                alone = write_statement(alone.replace(PLACEHOLDER, MASK))
                label = label if label.startswith(alone) else alone
            elif key in self._masked and _count_ids(label) < _count_ids(alone):
                label = alone
            self._labels[key] = label
            if label == alone or not _ID.search(label):
                continue
            if ids := _find_ids(words := _split(alone), label):
                layouts = self._layouts[*key[:-1], len(words)]
                if ids in layouts or len(layouts) < _LAYOUTS_MAX:
                    layouts.setdefault(ids, {}).setdefault(_drop(words, ids), label)

    def label(self, operation: int, callee: int, parent: int) -> str | None:
        """None if the operations were too many to keep it."""
        key = self._find_key(operation, callee, parent)
        if key.label is None or key in self._labels:
            return self._labels.get(key)
        words = _split(key.label) if self._layouts else []
        layouts = self._layouts.get((*key[:-1], len(words)), {})
        fitting = (labels.get(_drop(words, ids)) for ids, labels in layouts.items())
        return self._labels.setdefault(key, next(filter(None, fitting), key.label))

    def find_row(self, group: Group) -> int | None:
        """That of its example in the recording."""
        return self._rows.get(self._find_key(group.operation, group.callee, group.parent))

    def _find_key(self, operation: int, callee: int, parent: int) -> _Key:
        own = self._operations[operation]
        answer = self._operations[callee][:2] if callee >= 0 and own.needs_trace else None
        is_for_ai = parent >= 0 and own.needs_trace and self._operations[parent].is_of_ai
        caller = self._operations[parent].label if is_for_ai else None
        return _Key(own.service, own.kind, own.host, answer, caller, own.label)


def _may_change(operation: Operation, n_hosts: Counter[str | None]) -> bool:
    """By the rest of its trace, by a host that tells it from others, or by an id in a key."""
    if operation.needs_trace or n_hosts[operation.label] > 1:
        return True
    first_word = (operation.label or "").partition(" ")[0]
    return not operation.is_name and words_max_after(first_word) == FEW


def _split(label: str) -> list[str]:
    """Words, and what separates them. The rest of a long label is one word."""
    return _WORD.split(label, _WORDS_MAX)


def _count_ids(label: str) -> int:
    return len(_ID.findall(label))


def _find_ids(words: list[str], label: str) -> frozenset[int]:
    """The places of the words that the label lacks, after the first word and the host."""
    kept, first = set(_split(label)), words.index("/") if "/" in words else 1
    places = range(first, min(len(words), 2 * _WORDS_MAX))
    return frozenset(at for at in places if words[at] not in kept)


def _drop(words: list[str], places: frozenset[int]) -> tuple[str, ...]:
    return tuple(word for at, word in enumerate(words) if at not in places)
