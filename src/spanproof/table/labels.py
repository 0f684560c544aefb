"""A label for each span: what it does, in words that equal calls share.

A span's name is often just `GET` or `SELECT`. Its label adds the peer, route, statement, model or
tool, without ids and literals. This module finds the distinct calls by columns;
label_words.py writes a label for each. What is an id is inferred from all spans, in the steps of
recording/labelling.py. O(spans + bytes of the distinct values).
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.table import views
from spanproof.table.calls import CallAttributes
from spanproof.table.gen_ai import GenAi
from spanproof.table.hashes import hash_texts
from spanproof.table.identity import Identity
from spanproof.table.interning import Interner
from spanproof.table.label_words import Call, is_bare_method, words_max_after
from spanproof.table.rare_words import FEW, MANY
from spanproof.table.texts import Style, Texts, no_codes
from spanproof.vocabulary import calls as names
from spanproof.vocabulary.attributes import SERVICE_NAME
from spanproof.vocabulary.otlp import SpanKind

_NAMES_MIN: Final = 5  # that differ in a number only, before it counts as an id
_ROWS_AT_ONCE: Final = 1 << 14
_WITH_RARE_WORDS: Final = (
    *("statement", "url", "name", "masked_name", "route", "peer", "subject"),
    *("callee_route", "callee_name"),
)


class Labels(NamedTuple):
    """By row of the spans; equal labels have equal codes."""

    code: Int32
    texts: list[str]
    attributes: CallAttributes

    def of(self, row: int) -> str:
        return self.texts[self.code[row]]


class DistinctCalls(NamedTuple):
    """`number` is by span, and refers to `calls`."""

    number: Int32
    calls: list[Call]

    def label(self, labels: Mapping[Call, str], attributes: CallAttributes) -> Labels:
        codes: dict[str, int] = {}
        of_call = [codes.setdefault(labels[call], len(codes)) for call in self.calls]
        return Labels(np.array(of_call, np.int32)[self.number], list(codes), attributes)


class CallColumns(NamedTuple):
    """The fields of `Call`, with their rare words. Every span has both `name` and `masked_name`."""

    fields: dict[str, Texts]
    is_client: Mask
    is_of_ai: Mask

    def hash_distinct(self) -> dict[str, frozenset[int]]:
        """For each field that may have rare words, enough of its texts for `may_be_crowded`."""
        found = {}
        for field in _WITH_RARE_WORDS:
            texts = self.fields[field]
            used = texts.used()[: _lowest_limit(field) + 1]
            found[field] = frozenset(_hash_codes(texts, used).tolist())
        return found

    def hash_names(self) -> dict[str, Int64]:
        """Columns `template` and `name`: enough names of each template for `find_numbered`."""
        name, masked = self.fields["name"], self.fields["masked_name"]
        of_name = np.full(len(name.dictionary), -1, np.int32)
        of_name[name.codes] = masked.codes
        used = np.flatnonzero(of_name >= 0)
        used = used[np.argsort(of_name[used], kind="stable")]
        nth = np.arange(used.size) - np.searchsorted(of_name[used], of_name[used])
        used = used[nth < _NAMES_MIN]
        return {"template": _hash_codes(masked, of_name[used]), "name": _hash_codes(name, used)}

    def choose_names(self, numbered: frozenset[int]) -> dict[str, Texts]:
        """The fields, with one of its two names for each span; `numbered`: of `find_numbered`."""
        name, masked = self.fields["name"], self.fields["masked_name"]
        has_id = np.zeros(len(masked.dictionary) + 1, np.bool_)
        if numbered:
            used = masked.used()
            has_id[used] = [each in numbered for each in _hash_codes(masked, used).tolist()]
        chosen = (self.is_client | has_id[masked.codes]) & ~self.is_of_ai
        return self.fields | {"name": _only(name, ~chosen), "masked_name": _only(masked, chosen)}


def find_numbered(rows: Mapping[str, Int64]) -> frozenset[int]:
    """Given all rows of `hash_names` for some templates: those that several names have."""
    first = np.unique(rows["name"], return_index=True)[1]
    templates, n_names = np.unique(rows["template"][first], return_counts=True)
    return frozenset(templates[n_names >= _NAMES_MIN].tolist())


def may_be_crowded(field: str, texts: frozenset[int]) -> bool:
    """Whether a field with these different texts can have rare words."""
    return len(texts) > _lowest_limit(field)


def choose_limit(field: str) -> Callable[[str], int]:
    """How many different words may stand in one place of a field, by the first word of the text."""
    return words_max_after if field == "statement" else lambda _first: _lowest_limit(field)


def find_distinct_calls(fields: Mapping[str, Texts]) -> DistinctCalls:
    number, example = _number_rows([column.codes for column in fields.values()])
    values = [_listed(fields[field].take(example)) for field in Call._fields]
    return DistinctCalls(number, [Call(*row) for row in zip(*values, strict=True)])


def read_columns(identity: Identity, attributes: CallAttributes) -> CallColumns:
    """The fields of `Call`, each only for the spans whose label it belongs in."""
    kind, parent = identity.table.numbers("spans", "kind"), np.maximum(identity.parent, -1)
    client, server = kind == SpanKind.CLIENT, kind == SpanKind.SERVER
    gen_ai = GenAi(attributes)
    of_ai = gen_ai.model.present | gen_ai.tool.present
    bare = attributes.name.matches(is_bare_method)
    http = attributes.method.present & ~of_ai & (client | bare)
    calls = (client | http) & ~server & ~of_ai
    route = _only(attributes.route.otherwise(attributes.texts(names.URL_TEMPLATE)), http)
    url = _only(attributes.path, server).otherwise(attributes.url).otherwise(attributes.path)
    services = _services(identity)
    answers = server | ((kind == SpanKind.UNSPECIFIED) & (services.codes != services.codes[parent]))
    served = _only_answer(parent, answers, (http | bare) & ~server)
    caller = np.where(http & calls & (parent >= 0), parent, -1)
    statement = _only(attributes.statement, ~server & ~of_ai).templates(Style.STATEMENT)
    url = _only(url, http & ~(server & route.present)).templates(Style.URL)
    subject = _only(attributes.texts((*names.COLLECTION, *names.DESTINATION)), calls)
    fields = {
        "name": attributes.name,
        "masked_name": attributes.name.templates(Style.NAME),
        "statement": statement,
        "method": _only(attributes.method, http),
        "url": url,
        "route": route,
        "peer": _only(attributes.peer, calls),
        "rpc_service": _only(attributes.rpc_service, calls),
        "rpc_method": _only(attributes.rpc_method, calls),
        "subject": subject.templates(Style.NAME),
        "callee": _at(services, served),
        "callee_route": _at(attributes.route, served),
        "callee_name": _at(attributes.name, served).templates(Style.NAME),
        "model": _only(gen_ai.model, of_ai),
        "tool": _only(gen_ai.tool, of_ai),
        "caller_ai": _at(gen_ai.tool.otherwise(gen_ai.model), caller),
    }
    return CallColumns(fields, client, of_ai)


def _lowest_limit(field: str) -> int:
    return FEW if field in ("statement", "url") else MANY


def _hash_codes(texts: Texts, codes: Int32 | Int64) -> Int64:
    return hash_texts(views.taken(texts.dictionary, codes).to_pylist() if codes.size else ())


def _only(texts: Texts, chosen: Mask) -> Texts:
    """The texts of the chosen spans; a column without any costs no memory."""
    if not (chosen & texts.present).any():
        return Texts(no_codes(chosen.size), texts.dictionary)
    return Texts(np.where(chosen, texts.codes, np.int32(-1)), texts.dictionary)


def _at(texts: Texts, rows: Int32) -> Texts:
    """For each span the text of another row; none for −1."""
    return _only(texts.take(rows), rows >= 0)


def _only_answer(parent: Int32, answers: Mask, chosen: Mask) -> Int32:
    """int32[n]: for each chosen span the child that answers it, if exactly one does; else −1."""
    rows = np.flatnonzero(answers & (parent >= 0))
    child = np.full(parent.size, -1, np.int32)
    child[parent[rows]] = rows
    child[~chosen | (np.bincount(parent[rows], minlength=parent.size) != 1)] = -1
    return child


def _services(identity: Identity) -> Texts:
    values = identity.table.attribute("resources", SERVICE_NAME)
    spelt = [value.encode() if isinstance(value, str) else b"" for value in values]
    sizes = np.array([*map(len, spelt)], np.int32)
    interner, data = Interner(), np.frombuffer(b"".join(spelt), np.uint8)
    codes = interner.codes(data, (np.cumsum(sizes) - sizes).astype(np.int32), sizes)
    return Texts(codes[identity.resource], interner.dictionary())


def _number_rows(columns: list[Int32]) -> tuple[Int32, Int32]:
    """(int32[n]: a number that is equal where all columns are; a row for each number)."""
    n = columns[0].size
    used = [column for column in columns if column.strides != (0,)] or columns[:1]
    interner, number = Interner(text=False), np.empty(n, np.int32)
    for at in range(0, n, _ROWS_AT_ONCE):
        part = np.stack([column[at : at + _ROWS_AT_ONCE] for column in used], axis=1)
        sizes = np.full(len(part), part[0].nbytes, np.int32)
        starts = np.arange(0, part.nbytes, part[0].nbytes, dtype=np.int32)
        number[at : at + len(part)] = interner.codes(part.view(np.uint8).ravel(), starts, sizes)
    example = np.zeros(number.max(initial=-1) + 1, np.int32)
    example[number] = np.arange(n)
    return number, example


def _listed(texts: Texts) -> list[str]:
    """A string for each row, "" for none; equal ones are one object."""
    used, code = np.unique(texts.codes, return_inverse=True)
    strings = views.taken(texts.dictionary, used[used >= 0]).to_pylist()
    strings = [""] * (used.size - len(strings)) + strings
    return [strings[i] for i in code.tolist()]
