"""Which signal a protobuf request carries, by sets of fields."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice

from spanproof.arrays import Bytes
from spanproof.formats.otlp.frames import fields, is_message

_SIGNAL_OF_FIELD = {  # (field, wire type): whose it is
    (7, 1): "traces",  # start
    (8, 1): "traces",  # end
    (1, 1): "logs",  # time
    (11, 1): "logs",  # time observed
    (2, 0): "logs",  # severity
    (7, 0): "logs",  # dropped attributes
    (8, 5): "logs",  # flags
    (7, 2): "metrics",  # sum
}
_OF_SPANS = {  # what spans have, rightly or not, and a log record or a sum does not
    "logs": {(1, 2), (2, 2), (4, 2), (6, 0), (8, 0)},  # ids, kind, an end as a varint
    "metrics": {(4, 2), (5, 2), (6, 0), (8, 0), (8, 2)},  # parent, name, kind, a wrong end
}
_DATA = (5, 7, 9, 10, 11)
_TIMES = ((2, 1), (3, 1))  # of data points: start and time
_SAMPLE = 20


def _records(data: Bytes, start: int, stop: int) -> Iterator[tuple[int, int]]:
    """Where each span, log record or metric of a request begins and ends."""
    for begin, end in _blocks(data, start, stop, 1):
        for low, high in _blocks(data, begin, end, 2):
            yield from _blocks(data, low, high, 2)


def _blocks(data: Bytes, start: int, stop: int, number: int) -> Iterator[tuple[int, int]]:
    return ((b, e) for n, kind, b, e in fields(data, start, stop) if (n, kind) == (number, 2))


def _points(data: Bytes, begin: int, end: int) -> Iterator[tuple[int, int]]:
    for number in _DATA:
        for at, after in _blocks(data, begin, end, number):
            yield from _blocks(data, at, after, 1)


def signal_of(data: Bytes, start: int, stop: int) -> str:
    """By the first two fields that tell, since one may have a wrong wire type, or by a point."""
    votes: list[str] = []
    for begin, end in islice(_records(data, start, stop), _SAMPLE):
        shape = {(number, kind) for number, kind, _b, _e in fields(data, begin, end)}
        signals = [signal for field, signal in _SIGNAL_OF_FIELD.items() if field in shape]
        if signals and _outweighs(signals, shape):
            if signals[0] in votes + signals[1:] or signals == ["metrics"]:
                return signals[0]
            votes.append(signals[0])
            continue
        if any(
            (number, kind) in _TIMES
            for at, after in islice(_points(data, begin, end), 1)
            for number, kind, _b, _e in fields(data, at, after)
        ):
            return "metrics"
        if not shape & _OF_SPANS["logs"] and not signals and _has_text_body(data, begin, end):
            return "logs"
    return votes[0] if votes else "traces"


def _has_text_body(data: Bytes, begin: int, end: int) -> bool:
    """Whether field 5 is a value that holds text, and not the name of a span."""
    return any(b < e and is_message(data, b, e) for b, e in _blocks(data, begin, end, 5))


def _outweighs(signals: list[str], shape: set[tuple[int, int]]) -> bool:
    """Whether more fields speak for the first of these signals than for a span."""
    if shape & {(1, 1), (11, 1)}:  # the times of a log record
        return True
    return signals.count(signals[0]) > len(shape & _OF_SPANS.get(signals[0], set()))
