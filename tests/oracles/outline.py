"""The outline of a request and a selection of its items, by the official classes."""

from __future__ import annotations

from collections.abc import Iterable

from google.protobuf.message import Message


def _children(message: Message, number: int):
    return getattr(message, message.DESCRIPTOR.fields_by_number[number].name)


def items(request: Message) -> list[Message]:
    """Its spans, log records or metrics."""
    resources = _children(request, 1)
    return [item for r in resources for scope in _children(r, 2) for item in _children(scope, 2)]


def _is_valid(identifier: bytes, length: int) -> bool:
    return len(identifier) == length and any(identifier)


def row(signal: str, item: Message) -> tuple[bytes, bool, int, int, bool]:
    """Trace id, whether it is a root, start, end, whether it is invalid."""
    if signal == "metrics":
        return bytes(16), False, 0, 0, False
    trace_id = item.trace_id if _is_valid(item.trace_id, 16) else bytes(16)
    if signal == "logs":
        time = item.time_unix_nano or item.observed_time_unix_nano
        return trace_id, False, time, time, False
    invalid = not (_is_valid(item.trace_id, 16) and _is_valid(item.span_id, 8))
    times = item.start_time_unix_nano, item.end_time_unix_nano
    return trace_id, not any(item.parent_span_id), *times, invalid


def count(signal: str, request: Message) -> int:
    """Spans, log records, or data points."""
    if signal != "metrics":
        return len(items(request))
    members = [(metric, metric.WhichOneof("data")) for metric in items(request)]
    return sum(len(getattr(metric, name).data_points) for metric, name in members if name)


def select(request: Message, keep: Iterable[bool]) -> None:
    """Remove the other items, and every scope and resource that has none left."""
    marks = iter(keep)
    for resource in _children(request, 1):
        for scope in _children(resource, 2):
            _remove(_children(scope, 2), lambda _item: next(marks))
        _remove(_children(resource, 2), lambda scope: _children(scope, 2))
    _remove(_children(request, 1), lambda resource: _children(resource, 2))


def _remove(messages, stays) -> None:
    for i in reversed([i for i, message in enumerate(messages) if not stays(message)]):
        del messages[i]
