"""A request of spans as OTLP/JSON without a table, in documents of any groups of its spans."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from itertools import chain, islice, pairwise
from typing import Final

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Bytes, Int64, mark_changes
from spanproof.formats.otlp.json_texts import Speller
from spanproof.kernels import protobuf_json as k
from spanproof.vocabulary.otlp import FIELDS, Message

_OPENING: Final = b'{"resourceSpans":['
_CLOSING: Final = b"]}"
# What stands before the next span of a scope, and the first of a scope, a resource or a document.
_SEPARATORS: Final = np.array([b",", b"]},", b"]}]},", _OPENING], object)
_KINDS: Final = (Message.RESOURCE_SPANS, Message.SCOPE_SPANS, Message.SPAN)  # by level


class SpanTexts:
    """The spans of a request that `read_outline` has accepted.

    `span_ids` has a number for each span, which is the same for equal ids of 8 bytes.
    """

    def __init__(self, request: bytes | bytearray) -> None:
        self._data = np.frombuffer(request, np.uint8)
        self._parts = parts = _list_parts(self._data)
        self._levels = [np.flatnonzero(parts[:, k.LEVEL] == level) for level in range(3)]
        spans = self._levels[2]
        self.span_ids: Int64 = parts[spans, k.ID_HIGH] << 32 | parts[spans, k.ID_LOW]

    def write_documents(self, rows: Int64, groups: Int64) -> Iterator[bytes]:
        """One line for each run of equal `groups`: the spans at these rows, in their scopes.

        Memory: the resources and scopes, and one document, since these are written as they are
        asked for. O(their bytes).
        """
        spans = self._levels[2][rows]
        resources, scopes = (np.searchsorted(own, spans) - 1 for own in self._levels[:2])
        opens_document = mark_changes(groups)
        opens_resource = opens_document | mark_changes(resources)
        opens_scope = opens_document | mark_changes(scopes)
        of_spans = zip(
            _SEPARATORS[np.sum([opens_scope, opens_resource, opens_document], axis=0)],
            self._open_lists(0, b'"scopeSpans":[')[np.where(opens_resource, resources, -1)],
            self._open_lists(1, b'"spans":[')[np.where(opens_scope, scopes, -1)],
            self._write_parts(spans, 2),
            strict=True,
        )
        for first, stop in pairwise([*np.flatnonzero(opens_document).tolist(), spans.size]):
            yield b"".join(chain(*islice(of_spans, stop - first), [3 * _CLOSING]))

    def _open_lists(self, level: int, key: bytes) -> npt.NDArray[np.object_]:
        """Each ResourceSpans or ScopeSpans up to the start of its list; then an empty text."""
        heads = self._write_parts(self._levels[level], level)
        texts = [b"{" + key if head == b"{}" else b"%b,%b" % (head[:-1], key) for head in heads]
        return np.array([*texts, b""], object)

    def _write_parts(self, rows: Int64, level: int) -> Iterator[bytes]:
        begins, ends = self._parts[rows, k.BEGIN], self._parts[rows, k.END]
        return _make_speller().write_lines(self._data, begins, ends, _KINDS[level])


def join_documents(documents: list[bytes]) -> bytes:
    """One document with the spans of several from `SpanTexts.write_documents`."""
    if len(documents) == 1:
        return documents[0]
    texts: list[bytes | memoryview] = []
    for document in documents:
        texts += (b",", memoryview(document)[len(_OPENING) : -len(_CLOSING)])
    return b"".join([_OPENING, *texts[1:], _CLOSING])


def _list_parts(data: Bytes) -> Int64:
    n, capacity = data.size // 64 + 3, 0  # a guess: a request of smaller parts is walked twice
    while n > capacity:
        capacity = n
        parts = np.empty(n * k.PART_WIDTH, np.int64)
        n = k.list_parts(data, parts)
    return parts[: n * k.PART_WIDTH].reshape(n, k.PART_WIDTH)


@cache
def _make_speller() -> Speller:
    """It leaves out the lists of ScopeSpans and of spans."""
    heads = {kind: tuple(f for f in FIELDS[kind] if not f.repeated) for kind in _KINDS[:2]}
    return Speller(FIELDS | heads)
