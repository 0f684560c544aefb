"""One span as a finding names it."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from functools import cached_property, partial
from typing import Any, Final

import numpy as np

from spanproof.arrays import Mask
from spanproof.calls.keys import Keys, find_keys
from spanproof.calls.requests import Requests
from spanproof.calls.routes import find_routes, name_requests
from spanproof.calls.statements import mask_statement, summarise_statement
from spanproof.findings.spans import SourceLine
from spanproof.order.names import Names
from spanproof.table.grouping import mask_of
from spanproof.table.texts import MASK, Style, Texts
from spanproof.vocabulary.attributes import SDK_LANGUAGE
from spanproof.vocabulary.calls import DB_SYSTEM, MESSAGING_SYSTEM

SENTENCE_ROOM: Final = 130  # characters of a statement in a finding
_INDEX: Final = re.compile(r"(?<=[A-Za-z_]\.)\d+(?=\.[A-Za-z_])|(?<=\w\[)\d+(?=\])")
_BLOCK: Final = 128  # neighbouring rows that are named at once: most of the cost is for each call
_ANCESTORS_MAX: Final = 50  # in which a source line is looked for


class Operation:
    """Each property is computed when it is asked for. A wrapper is named as its call."""

    def __init__(self, requests: Requests, row: int | np.integer) -> None:
        self._requests, self.row = requests, int(row)
        self._rows = requests.wrapped[self.row : self.row + 1]

    @property
    def service(self) -> str:
        return self._requests.service.at(self.row)

    @cached_property
    def label(self) -> str:
        """What the span does, for people: its label on the page, made to fit a sentence."""
        from spanproof.calls.label_words import shorten
        from spanproof.calls.labels import label_alone

        statement = self._requests.attributes.statement.template_at(self._rows[0], Style.STATEMENT)
        if statement and not self._requests.is_served[self.row]:
            return summarise_statement(mask_statement(statement), SENTENCE_ROOM)
        return shorten(label_alone(self._requests, self._rows)[0])

    @property
    def title(self) -> str:
        """ "service · label"."""
        return " · ".join(filter(None, (self.service, self.label))) or "a span"

    @cached_property
    def key(self) -> str:
        """What the span does, for comparison; for an entry with a route, that route."""
        requests = self._requests
        if requests.is_served[self.row] and requests.remember(find_routes).codes[self.row] >= 0:
            return self.request
        if requests.is_call[self._rows[0]] and not requests.is_served[self.row]:
            return requests.remember(_find_block_keys, self.row // _BLOCK).spell(self.row % _BLOCK)
        return self.name

    @property
    def name(self) -> str:
        """Its name without ids and without the indexes of lists, as in `books.42.author`."""
        return _INDEX.sub(
            "{id}", self._requests.masked_name.at(self._rows[0]).replace(MASK, "{id}")
        )

    @cached_property
    def request(self) -> str:
        """The name of its request: usually the method and the route."""
        return self._requests.remember(_name_block, self.row // _BLOCK).at(self.row % _BLOCK)

    @property
    def entry(self) -> int:
        """The row of the span that begins its request."""
        return int(self._requests.entry[self.row])

    @property
    def in_route(self) -> tuple[str, ...]:
        """Its key within its route. Findings that share this are about the same spans."""
        return "in route", self.service, self.request, self.key

    @property
    def in_request(self) -> tuple[str, ...]:
        """Its route, for what holds up every span of a request."""
        return "in request", self.service, self.request

    @property
    def in_service(self) -> tuple[str, ...]:
        """Its key in any route, for what all routes of a service share."""
        return "in service", self.service, self.key

    @property
    def source(self) -> SourceLine | None:
        """Its own file and line, or else those of the nearest span above it in its request."""
        return next(filter(None, map(self._requests.attributes.read_source, self._climb())), None)

    @property
    def method(self) -> str:
        """The application's function that it names, or else the nearest span above it; or ""."""
        return next(filter(None, map(self._requests.attributes.read_method, self._climb())), "")

    @property
    def trace_id(self) -> str:
        return self._requests.remember(_index_names).id_of(self.row, "trace_id")

    @property
    def language(self) -> str:
        """That of the span's SDK, or ""."""
        resource = self._requests.identity.resource[self.row]
        return str(self._requests.remember(_list_languages)[resource] or "").lower()

    def find_library(self, known: Iterable[str]) -> str:
        """The first of these names that its scope, its system or a key of it has; or ""."""
        attributes, row = self._requests.attributes, int(self._rows[0])
        systems = attributes.texts((*DB_SYSTEM, *MESSAGING_SYSTEM))
        text = f"{attributes.library.at(row)} {systems.at(row)}".lower()
        for name in known:
            keys = attributes.find_keys(partial(re.match, re.escape(name)))
            # A name as short as "rq" must be a word, or it would be found in "arq".
            is_named = name in (text if len(name) > 2 else re.split("[^a-z]", text))
            if is_named or attributes.has(keys)[row]:
                return name
        return ""

    def _climb(self) -> Iterator[int]:
        """Yield its row, and then those above it in its request, if any span there names code."""
        row = int(self._rows[0])
        has_code = self._requests.remember(_find_requests_with_code)[self.entry]
        for _ in range(_ANCESTORS_MAX if has_code else 0):
            yield row
            if (row := int(self._requests.local_parent[row])) < 0:
                return


def _find_block_keys(requests: Requests, nth: int) -> Keys:
    return find_keys(requests, requests.wrapped[nth * _BLOCK :][:_BLOCK])


def _name_block(requests: Requests, nth: int) -> Texts:
    return name_requests(requests, requests.wrapped[nth * _BLOCK :][:_BLOCK])


def _find_requests_with_code(requests: Requests) -> Mask:
    file, _line, function = requests.attributes.sender
    return mask_of(requests.entry[file.present | function.present], len(requests))


def _index_names(requests: Requests) -> Names:
    return Names(requests.identity.table)


def _list_languages(requests: Requests) -> list[Any]:
    return requests.identity.table.attribute("resources", SDK_LANGUAGE)
