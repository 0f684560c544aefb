"""`/api/view/suggestions`: keys and values that complete a search, from the newest data."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from functools import cached_property
from itertools import compress, islice
from typing import Any, Final

import numpy as np
from starlette.requests import Request
from starlette.responses import Response

from spanproof.arrays import Int64, Integers
from spanproof.calls.attributes import CallAttributes
from spanproof.errors import UsageError
from spanproof.findings.credentials import HIDDEN, hide_value, is_parameter, is_secret_key
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.formats.otlp.outline import read_outline, select_items
from spanproof.formats.store.records import Record
from spanproof.page.documents.suggestions import Suggestion, Suggestions
from spanproof.page.signals import (
    KINDS,
    LEVELS,
    read_kinds,
    read_levels,
    read_services,
    spell_value,
)
from spanproof.serve.api import parameters
from spanproof.serve.api.schemas import TEXT, one_of
from spanproof.serve.query import language, terms
from spanproof.serve.query.comparing import match_patterns
from spanproof.serve.query.signals import ALL_TIME, SignalReader, read_logs
from spanproof.serve.query.traces import decode_requests
from spanproof.serve.routing import Answer, Parameter, Route, describe_errors
from spanproof.serve.web import json_response
from spanproof.table import Table, views
from spanproof.table.copies import drop_items, find_copies
from spanproof.table.logs import Logs
from spanproof.table.mixed import Mixed
from spanproof.table.values import python_value
from spanproof.vocabulary.attributes import SERVICE_NAME

SAMPLE_BYTES: Final = 4 << 20
SUGGESTIONS_MAX: Final = 20
_RECORD_BYTES: Final = 1024  # a small record counts as this much more, for the time to read it
_LOG_BATCHES_MAX: Final = 32  # they may hold only metrics
_CHARACTERS_MAX: Final = 120
_NOUNS: Final = {"traces": "span", "logs": "log record"}
_ARGUMENTS: Final = "process.command_args"  # a password may be one element of this list


class SuggestionsRoute:
    """Thread-safe. It keeps a sample of each signal until the store changes."""

    def __init__(self, signals: SignalReader) -> None:
        self._signals = signals
        self._samples: dict[str, tuple[tuple[int, int], _Sample]] = {}

    def list_routes(self) -> list[Route]:
        route = Route(
            "/api/view/suggestions",
            self._answer,
            "Keys or values that complete a search",
            Answer("They complete the last term.", Suggestions),
            parameters=[
                Parameter("q", TEXT, "The search, as far as it was typed."),
                Parameter("signal", one_of(*_NOUNS) | {"default": "traces"}, "What is searched."),
            ],
            errors=describe_errors(400, 500),
            pool="search",
        )
        return [route]

    def _answer(self, request: Request) -> Response:
        parameters.refuse_repeats(request.query_params)
        text = parameters.read_text(request.query_params, "q")
        signal = parameters.read_text(request.query_params, "signal") or "traces"
        if signal not in _NOUNS:
            raise UsageError(f"malformed parameter signal: expected {' or '.join(_NOUNS)}")
        language.check_text(text)
        last, sample = language.find_unfinished(text, signal), self._take_sample(signal)
        choices = (
            _suggest_keys(sample, last.typed) if last.key is None else _suggest_values(sample, last)
        )
        suggestions = [
            Suggestion(printable(label), text[: last.start] + ending, count)
            for label, ending, count in islice(choices, SUGGESTIONS_MAX)
        ]
        n, key = len(sample.table), None if last.key is None else printable(last.key)
        notes = [] if sample.is_whole else [f"from the newest {plural(n, _NOUNS[signal])}"]
        return json_response(Suggestions(key, suggestions, n, notes))

    def _take_sample(self, signal: str) -> _Sample:
        usage = self._signals.store.usage()
        extent, sample = self._samples.get(signal, (None, None))
        if sample is None or extent != (usage.first, usage.end):
            records, is_whole = self._read_newest(signal)
            if signal == "logs":
                items = Mixed(logs=read_logs(records))
            else:
                items = Mixed(traces=decode_requests([record.data for record in records]))
            items = drop_items(items, find_copies([items])[0])
            sample = _Sample(items.logs if signal == "logs" else items.traces, is_whole=is_whole)
            self._samples[signal] = (usage.first, usage.end), sample
        return sample

    def _read_newest(self, signal: str) -> tuple[list[Record], bool]:
        """Records of about SAMPLE_BYTES, and whether they are all."""
        records, room = list[Record](), SAMPLE_BYTES
        spans = self._signals.store.newest_spans(0, ALL_TIME[1] - 1)
        for record in self._list_logs() if signal == "logs" else spans:
            if record is None or room <= 0:
                return records, False
            if len(record.data) > SAMPLE_BYTES:
                outline = read_outline(signal, record.data)
                keep = np.arange(outline.count)[::-1] <= outline.count * room // len(record.data)
                last = record._replace(data=select_items(record.data, outline, keep))
                return [*records, last], False
            records.append(record)
            room -= len(record.data) + _RECORD_BYTES
        return records, True

    def _list_logs(self) -> Iterator[Record | None]:
        """None if it gives up."""
        for number, batch in enumerate(self._signals.read_newest("logs")):
            yield from batch.records[::-1] if number < _LOG_BATCHES_MAX else [None]


class _Sample:
    """An attribute of a resource or scope counts once for each span or log record that has it."""

    def __init__(self, table: Table | Logs, *, is_whole: bool) -> None:
        self.table, self.is_whole = table, is_whole

    @cached_property
    def keys(self) -> Counter[str]:
        counts = Counter[str]()
        for batch, weights in self._weights.items():
            codes, texts = self.table.codes(batch, "key")
            totals = np.bincount(codes, weights).astype(np.int64)
            used = np.flatnonzero(totals)
            names = views.taken(texts, used).to_pylist()
            counts.update(dict(zip(names, totals[used].tolist(), strict=True)))
        return counts

    def count_attribute(self, key: str) -> Counter[str]:
        """Of a list, the elements count. A map is left out, since its keys may name secrets."""
        counts, spellings = Counter[str](), {own.lower() for own in language.list_spellings(key)}
        keys = [own for own in self.keys if own.lower() in spellings]
        for batch, weights in self._weights.items():
            codes, texts = self.table.codes(batch, "key")
            rows = np.flatnonzero(np.isin(codes, [views.code_of(texts, own) for own in keys]))
            attributes = views.computed("take", getattr(self.table, batch), views.column(rows))
            for column in ("str", "int", "double", "bool", "ser"):
                values = views.listed(attributes[column])
                for value, weight in zip(values, weights[rows].tolist(), strict=True):
                    for one in _list_elements(value):
                        counts[spell_value(one)] += weight
        return +counts

    def count_field(self, field: str) -> Counter[str]:
        table = self.table
        if field == "service":
            return _count(*read_services(table))
        if isinstance(table, Logs):
            levels = read_levels(table)
            return _count(levels[levels > 0] - 1, LEVELS) if field == "level" else Counter()
        if field == "name":
            return Counter(views.listed(table.spans["name"]))
        if field == "kind":
            return _count(read_kinds(table) - 1, list(KINDS))
        if field == "status":
            return _count(CallAttributes(table).failed.astype(np.int64), ("ok", "error"))
        return Counter()

    @cached_property
    def _weights(self) -> dict[str, Int64]:
        """For each row of each batch of attributes, how often it counts."""
        table, records = self.table, self.table.signal.records
        scopes = table.numbers(records, "scope")
        holders = {"scope": scopes, "resource": table.numbers("scopes", "resource")[scopes]}
        weights = {}
        for owner in terms.OWNERS[records]:
            n = getattr(table, f"{owner}s").num_rows
            counts = np.bincount(holders.get(owner, np.arange(n)), minlength=n)
            weights[f"{owner}_attributes"] = counts[
                table.numbers(f"{owner}_attributes", "parent_id")
            ]
        return weights


def _suggest_keys(sample: _Sample, typed: str) -> Iterator[tuple[str, str, int]]:
    """(label, what to type, count). Those of the runtime are offered only once asked for."""
    signal, n = sample.table.signal.name, len(sample.table)
    for field in language.FIELDS[signal]:
        if typed.lower() in field:
            yield field, f"{field}>" if field == "duration" else f"{field}=", n
    keys = sorted(sample.keys, key=lambda key: (-sample.keys[key], key))
    is_offered = (
        match_patterns([f"*{typed}*"], keys) if typed else ~match_patterns(terms.RUNTIME_KEYS, keys)
    )
    for key in compress(keys, is_offered):
        if key != SERVICE_NAME and printable(key) == key:
            yield key, f"{language.write_key(key, signal)}=", sample.keys[key]


def _suggest_values(sample: _Sample, last: language.Unfinished) -> Iterator[tuple[str, str, int]]:
    """(label, what to type, count). A wildcard stands for what is not shown."""
    key = (last.key or "").lower()
    if is_secret_key(key) or is_parameter(key) or key == _ARGUMENTS:
        return
    counts = sample.count_field(last.field) if last.field else sample.count_attribute(key)
    shown = Counter[str]()
    for value, count in counts.items():  # before the comparison, which would give a secret away
        shown[hide_value(key, value)] += count
    values = sorted(shown, key=lambda value: (-shown[value], value))
    for value in compress(values, match_patterns([f"*{last.typed}*"], values)):
        pattern = value.replace(HIDDEN, "*")
        pattern = f"{pattern[:_CHARACTERS_MAX]}*" if len(pattern) > _CHARACTERS_MAX else pattern
        pattern = re.sub(r"\*+", "*", "".join(c if c.isprintable() else "*" for c in pattern))
        yield value, f"{language.write_value(pattern)} ", shown[value]


def _count(numbers: Integers, names: Sequence[str]) -> Counter[str]:
    counts = Counter[str]()
    for name, count in zip(names, np.bincount(numbers).tolist(), strict=False):
        counts[name] += count
    return +counts


def _list_elements(value: Any) -> list[Any]:
    """Bytes are an encoded list or map."""
    if not isinstance(value, bytes):
        return [] if value is None else [value]
    nested = python_value(value)
    elements = nested if isinstance(nested, list) else []
    return [one for one in elements if isinstance(one, str | int | float)]
