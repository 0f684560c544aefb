"""Lean spans of any number, with planted faults, as frames of OTLP protobuf in several files.

A booking is eight spans in two traces: the gateway calls `seats`, which queries its database and
publishes an event, and `mailer` consumes it in a trace that links to the first. Each service has
three hosts. The faults:

- the clock of `seats-2` is 3 s behind;
- one query in 50 is refused;
- one server span of `seats` in 100 is lost;
- three retries of `mailer` link to each other in a cycle (only with `cycle`).
"""

from __future__ import annotations

import struct
from collections import Counter
from contextlib import ExitStack
from pathlib import Path
from typing import BinaryIO, NamedTuple

import numpy as np

from spanproof.formats.otlp.wire import block, fixed64, key_value, number, text

SPANS_PER_BOOKING = 8
_AT_ONCE = 20_000  # bookings
_REQUEST_SPANS = 512
_EPOCH_NS, _APART_NS, _BEHIND_NS = 1_800_000_000 * 10**9, 2 * 10**6, 3 * 10**9
_INTERNAL, _SERVER, _CLIENT, _PRODUCER, _CONSUMER = range(1, 6)
_WORDS = ("high", "low", "id", "parent", "start", "end", "link high", "link low", "link id")
_MARKS = {word: bytes([0xF0 + k]) * 8 for k, word in enumerate(_WORDS)}  # where the words go


class _Role(NamedTuple):
    """`parent` is the place of a role; `start` and `end` are places among a booking's moments."""

    service: str
    name: str
    kind: int
    parent: int | None
    start: int
    end: int


_ROLES = (
    _Role("gateway", "POST /bookings", _SERVER, None, 0, 13),
    _Role("gateway", "POST", _CLIENT, 0, 1, 12),
    _Role("seats", "POST /seats", _SERVER, 1, 2, 11),
    _Role("seats", "choose a seat", _INTERNAL, 2, 3, 10),
    _Role("seats", "UPDATE seats", _CLIENT, 3, 4, 7),
    _Role("postgres", "UPDATE", _SERVER, 4, 5, 6),
    _Role("seats", "send booked", _PRODUCER, 3, 8, 9),
    _Role("mailer", "process booked", _CONSUMER, None, 14, 15),
)
_SEATS, _QUERY, _DATABASE, _SEND, _MAIL = 2, 4, 5, 6, 7
_REFUSED = key_value(9, "server.address", "postgres") + block(
    15, text(2, "connection refused") + number(3, 2)
)
_LINK = block(13, block(1, _MARKS["link high"] + _MARKS["link low"]) + block(2, _MARKS["link id"]))


def write(
    folder: Path, n_spans: int, *, n_files: int = 4, links: bool = True, cycle: bool = False
) -> dict[str, int]:
    """Write about so many spans, and return how many findings of each code were planted."""
    folder.mkdir(parents=True, exist_ok=True)
    rng, planted = np.random.default_rng(n_spans), Counter[str]()
    n_bookings = n_spans // SPANS_PER_BOOKING
    with ExitStack() as stack:
        files = [stack.enter_context((folder / f"{k}.pb").open("wb")) for k in range(n_files)]
        for first in range(0, n_bookings, _AT_ONCE):
            numbers = np.arange(first, min(first + _AT_ONCE, n_bookings))
            planted += _write_bookings(files, rng, numbers, links=links)
        if cycle:
            ids, at = rng.integers(1, 2**63, (3, 3)), np.full(3, _EPOCH_NS + 12_345)
            words = dict(
                zip(_WORDS[:3] + _WORDS[6:], [*ids, *np.roll(ids, 1, axis=1)], strict=True)
            )
            spans = _fill(
                _ROLES[_MAIL]._replace(name="retry"), _LINK, words | {"start": at, "end": at + 7}
            )
            files[0].write(_frame("mailer", 0, spans))
            planted["causality.cycle"] = 1
    return dict(planted) | {"skew.explained": 1, "status.origin": 1}


def _write_bookings(
    files: list[BinaryIO], rng: np.random.Generator, numbers: np.ndarray, *, links: bool
) -> Counter[str]:
    n = numbers.size
    host = {role.service: rng.integers(0, 3, n) for role in _ROLES}
    moments = _EPOCH_NS + numbers * _APART_NS + rng.integers(10**5, 10**6, (16, n)).cumsum(axis=0)
    ids, trace, mail = (rng.integers(1, 2**63, (k, n)) for k in (len(_ROLES), 2, 2))
    refused, lost, behind = numbers % 50 == 7, numbers % 100 == 3, host["seats"] == 2
    for place, role in enumerate(_ROLES):
        times = moments[[role.start, role.end]] - _BEHIND_NS * (behind & (role.service == "seats"))
        own = (*(mail if place == _MAIL else trace), ids[place], ids[role.parent or 0], *times)
        words = dict(zip(_WORDS, (*own, *trace, ids[_SEND]), strict=True))
        variants = {
            _SEATS: [(~lost, b"")],
            _QUERY: [(~refused, b""), (refused, _REFUSED)],
            _DATABASE: [(~refused, b"")],
            _MAIL: [(numbers >= 0, _LINK if links else b"")],
        }
        for there, more in variants.get(place, [(numbers >= 0, b"")]):
            spans = _fill(role, more, words)
            for replica in range(3):
                chosen = spans[there & (host[role.service] == replica)]
                for at in range(0, len(chosen), _REQUEST_SPANS):
                    frame = _frame(role.service, replica, chosen[at : at + _REQUEST_SPANS])
                    files[rng.integers(len(files))].write(frame)
    counts = {"causality.reversed_edge": behind & ~lost, "structure.missing_parent": lost}
    return Counter({code: int(chosen.sum()) for code, chosen in counts.items()})


def _fill(role: _Role, more: bytes, words: dict[str, np.ndarray]) -> np.ndarray:
    """uint8[n, bytes]: the role's span for each value of the words."""
    fields = [block(1, _MARKS["high"] + _MARKS["low"]), block(2, _MARKS["id"])]
    fields += [block(4, _MARKS["parent"])] if role.parent is not None else []
    fields += [text(5, role.name), number(6, role.kind)]
    fields += [fixed64(k, *struct.unpack("<Q", _MARKS[w])) for k, w in ((7, "start"), (8, "end"))]
    template = block(2, b"".join(fields) + more)
    spans = np.tile(np.frombuffer(template, np.uint8), (words["id"].size, 1))
    for word, values in words.items():
        if (at := template.find(_MARKS[word])) >= 0:
            spans[:, at : at + 8] = values.astype("<i8")[:, None].view(np.uint8)
    return spans


def _frame(service: str, replica: int, spans: np.ndarray) -> bytes:
    host = key_value(1, "host.name", f"{service}-{replica}")
    resource = block(1, key_value(1, "service.name", service) + host)
    request = block(1, resource + block(2, spans.tobytes()))
    return struct.pack(">I", len(request)) + request
