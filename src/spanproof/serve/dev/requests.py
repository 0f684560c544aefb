"""Keeps the spans of running requests, and closes the requests that will never end.

A process can be killed at any time, so a probe writes each span of a request at once, in a state:

    running   It has begun. If it has an end all the same, its answer has gone out.
    ended     This is its last version.
    stopped   Likewise, but an exit, a cancellation or Ctrl-C has cut it short.
    withdrawn It is a root whose work has not run after all, as when a scheduler skips a job.

A request is stored in one piece when its root has ended. If its process ends first, the running
spans end at the time when that was last seen. They and the stopped ones are marked as unfinished.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

import msgspec

from spanproof.serve.dev.catalogs.attaching import Catalogs
from spanproof.serve.dev.marks import Marker, add_attribute
from spanproof.vocabulary.calls import CONNECTION, RETURNED_ROWS, UNFINISHED
from spanproof.vocabulary.otlp import SpanKind

_PART_SPANS: Final = 200
_HELD_SPANS_MAX: Final = 60_000  # a larger request is stored in several pieces
_MARK: Final = {"key": UNFINISHED[0], "value": {"boolValue": True}}


class _Scope(msgspec.Struct):
    scope: msgspec.Raw
    spans: list[msgspec.Raw]


class _Resource(msgspec.Struct, rename="camel"):
    resource: msgspec.Raw
    scope_spans: list[_Scope]


class _Span(NamedTuple):
    """Its parts are JSON."""

    state: str
    resource: bytes
    scope: bytes
    text: bytes


@dataclass
class _Request:
    writer: str
    spans: dict[str, _Span] = field(default_factory=dict)  # by id, with the root
    statements: set[int] = field(default_factory=set)  # that have got their catalog


class RunningRequests:
    """The methods return what is ready to be stored, as items of `resourceSpans`.

    `warn` gets a sentence for the first unfinished request of each name. `marker` gets the others.
    """

    def __init__(
        self,
        warn: Callable[[str], None],
        marker: Marker | None = None,
        catalogs: Catalogs | None = None,
    ) -> None:
        self.unfinished: Counter[str] = Counter()  # by name
        self._warn, self._marker, self._catalogs = warn, marker, catalogs
        self._requests: dict[str, _Request] = {}  # by the id of the root

    def list_writers(self) -> set[str]:
        return {request.writer for request in self._requests.values()}

    def add(
        self, writer: str, root_id: str, span_id: str, state: str, part: msgspec.Raw
    ) -> list[msgspec.Raw]:
        """`part` has the one span."""
        if state == "withdrawn":
            self._requests.pop(root_id, None)
            return []
        is_root = span_id == root_id
        if not is_root and root_id not in self._requests:  # it has outlived its request
            return [] if state == "running" else [self.attach_catalog(writer, part)]
        request = self._requests.setdefault(root_id, _Request(writer))
        decoded = msgspec.json.decode(part, type=_Resource)
        scope = decoded.scope_spans[0]
        text = bytes(scope.spans[0])
        if self._catalogs and state == "ended" and not is_root and _has_catalog(decoded):
            text = self._catalogs.attach(
                writer, text, request.statements, request.spans[root_id].text
            )
        request.spans[span_id] = _Span(state, bytes(decoded.resource), bytes(scope.scope), text)
        if not is_root or state == "running":
            is_full = len(request.spans) % _HELD_SPANS_MAX == 0
            return _take_ended(request) if is_full else []
        if state == "stopped":
            request.spans[root_id] = self._mark_unfinished(request.spans[root_id], 0)
        elif self._marker:
            root, every = request.spans[root_id], [span.text for span in request.spans.values()]
            request.spans[root_id] = root._replace(text=self._marker.mark(writer, root.text, every))
        return _take_ended(self._requests.pop(root_id))

    def add_row_counts(self, root_id: str, counts: dict[str, int]) -> None:
        """SQLite's rows are fetched after the span of their query has been written."""
        spans, [key] = self._requests.get(root_id, _Request("")).spans, RETURNED_ROWS
        for span_id, n_rows in counts.items():
            if (span := spans.get(span_id)) and f'"{key}"'.encode() not in span.text:
                text = add_attribute(span.text, key, {"intValue": str(n_rows)})
                spans[span_id] = span._replace(text=text)

    def attach_catalog(self, writer: str, part: msgspec.Raw) -> msgspec.Raw:
        """For a span that belongs to no running request, such as that of a script."""
        if not self._catalogs or CONNECTION[0].encode() not in bytes(part):
            return part
        decoded = msgspec.json.decode(part, type=_Resource)
        if not _has_catalog(decoded):
            return part
        spans = decoded.scope_spans[0].spans
        spans[0] = msgspec.Raw(self._catalogs.attach(writer, bytes(spans[0]), set()))
        return msgspec.Raw(msgspec.json.encode(decoded))

    def close(self, writer: str, last_seen_ns: int) -> Iterator[msgspec.Raw]:
        """End the requests of a process that is gone."""
        for root_id in [key for key, one in self._requests.items() if one.writer == writer]:
            spans = [*self._requests.pop(root_id).spans.values()]
            times = [_read_times(span) for span in spans]
            end_ns = max(last_seen_ns, *map(max, times))
            yield from _join_spans(
                [
                    span if own_end else self._mark_unfinished(span, end_ns)
                    for span, (_start, own_end) in zip(spans, times, strict=True)
                ]
            )

    def _mark_unfinished(self, span: _Span, end_ns: int) -> _Span:
        """With 0, it keeps its end."""
        fields: dict[str, Any] = msgspec.json.decode(span.text)
        fields["attributes"].append(_MARK)
        if end_ns:
            fields["endTimeUnixNano"] = str(end_ns)
        if fields["kind"] in (SpanKind.SERVER, SpanKind.CONSUMER):
            self.unfinished[name := _name_request(fields)] += 1
            if self.unfinished[name] == 1:
                self._warn(f"{name} is unfinished, and is checked as far as it got")
        return span._replace(text=msgspec.json.encode(fields))


def _has_catalog(part: _Resource) -> bool:
    """The probe for Node hands over no login, so its indexes are never checked."""
    return b'language","value":{"stringValue":"nodejs"' not in bytes(part.resource)


def _take_ended(request: _Request) -> list[msgspec.Raw]:
    ended = [key for key, span in request.spans.items() if span.state != "running"]
    return [*_join_spans([*map(request.spans.pop, ended)])] if ended else []


def _read_times(span: _Span) -> tuple[int, int]:
    fields = msgspec.json.decode(span.text)
    return int(fields["startTimeUnixNano"]), int(fields["endTimeUnixNano"])


def _name_request(fields: dict[str, Any]) -> str:
    """Until a request has a route, its name may be only its method."""
    values = {one["key"]: one["value"].get("stringValue") for one in fields["attributes"]}
    is_method = fields["name"] == values.get("http.request.method") and values.get("url.path")
    return f"{fields['name']} {values['url.path']}" if is_method else str(fields["name"])


def _join_spans(spans: list[_Span]) -> Iterator[msgspec.Raw]:
    """The root came first. It goes last, since the server takes a trace with one for complete."""
    resource, spans = msgspec.Raw(spans[0].resource), [*spans[1:], spans[0]]
    for at in range(0, len(spans), _PART_SPANS):
        scopes: dict[bytes, list[msgspec.Raw]] = {}
        for span in spans[at : at + _PART_SPANS]:
            scopes.setdefault(span.scope, []).append(msgspec.Raw(span.text))
        joined = _Resource(resource, [_Scope(msgspec.Raw(key), own) for key, own in scopes.items()])
        yield msgspec.Raw(msgspec.json.encode(joined))
