"""The real recordings of ../shared, mixed and repeated without end, as requests of OTLP protobuf.

One round plays every recording once, at its own speed. They overlap, so that spans end at
SPANS_PER_SECOND on average, and a long one goes on into the next rounds. Each playing has its own
trace ids and span ids. Parents, links, durations and all attributes are those that were recorded.
"""

from __future__ import annotations

import gzip
import random
import time
from collections.abc import Iterator
from functools import cache
from itertools import count, groupby, takewhile
from pathlib import Path
from typing import NamedTuple

import numpy as np
from measuring import SHARED, missing

from spanproof.formats.otlp.json_reader import to_wire
from spanproof.formats.otlp.outline import read_outline, select_items
from spanproof.vocabulary.protobuf import block

FOLDERS = [SHARED / "field" / name for name in ("real-python", "real-systems", "incidents-real")]
SPANS_PER_SECOND = 200
SDK_PERIOD_NS = 5 * 10**9  # the default of OTEL_BSP_SCHEDULE_DELAY
OFTEN_FAILING, RARELY_FAILING = "shop", "bakery"  # 2,236 and 5 failed spans in a round
_START_NS = 1_767_225_600 * 10**9
_TRACE_NS = 120 * 10**9  # a longer pause within a trace is not noticed where traces are cut
_ID_STEP = np.uint64(0x9E3779B97F4A7C15)  # odd, so that an id never repeats
_VARINT, _FIXED64, _BYTES = 0, 1, 2  # protobuf's wire types; the only other one is fixed32
# Field numbers of trace.proto that lead to ids and times: a dictionary stands for a message.
_ID, _TIME = "id", "time"
_SPAN = {1: _ID, 2: _ID, 4: _ID, 7: _TIME, 8: _TIME, 11: {1: _TIME}, 13: {1: _ID, 2: _ID}}
_REQUEST = {1: {2: {2: _SPAN}}}


class Batch(NamedTuple):
    """The spans of one process that ended within one period."""

    due_ns: int
    data: bytes
    n_spans: int


class _Template(NamedTuple):
    """A batch as it was recorded, and the places of the words that change."""

    batch: Batch
    recording: int
    shift_ns: int  # from the recorded times to those since the start of the recording's round
    ids: np.ndarray
    times: np.ndarray

    def play(self, playing: int, round_start_ns: int) -> Batch:
        data = bytearray(self.batch.data)
        words = np.ndarray(len(data) - 7, "<u8", data, strides=(1,))
        words[self.ids] += np.multiply(_ID_STEP, np.array([playing], np.uint64))
        words[self.times] += np.uint64((round_start_ns + self.shift_ns) % 2**64)
        return Batch(round_start_ns + self.batch.due_ns, bytes(data), self.batch.n_spans)


def are_missing() -> bool:
    return any(map(missing, FOLDERS))


def _schedule(period_ns: int) -> Iterator[tuple[int, _Template, int]]:
    """When each batch is due, its template, and the round in which its recording began."""
    templates, round_ns = _make_round(period_ns)
    for number in count():
        for template in templates:
            if (begun := number - template.batch.due_ns // round_ns) >= 0:
                yield begun * round_ns + template.batch.due_ns, template, begun


def play_batches(
    start_ns: int, period_ns: int = SDK_PERIOD_NS, skip_ns: int = 0
) -> Iterator[Batch]:
    """The batches in the order in which they are due. Those of the first `skip_ns` are left out."""
    for due_ns, template, begun in _schedule(period_ns):
        if due_ns >= skip_ns:
            playing = begun * len(_read_recordings()) + template.recording + 1
            yield template.play(playing, start_ns + due_ns - template.batch.due_ns)


def list_requests(n_spans: int) -> list[bytes]:
    """The first requests, up to the one that reaches this many spans. Always the same bytes."""
    requests = []
    for batch in play_batches(_START_NS):
        requests.append(batch.data)
        if (n_spans := n_spans - batch.n_spans) <= 0:
            break
    return requests


def play_until_now(n_spans: int) -> Iterator[Batch]:
    """Without end; the first `n_spans` end at about this moment, and none of them later."""
    schedule, n_played, due_ns = _schedule(SDK_PERIOD_NS), 0, 0
    while n_played < n_spans:
        due_ns, template, _begun = next(schedule)
        n_played += template.batch.n_spans
    return play_batches(time.time_ns() - due_ns)


def prepare(period_ns: int) -> None:
    """Do the work of some seconds that would delay the first batch of `play_whole_traces`."""
    _make_round(period_ns)
    _make_round(SDK_PERIOD_NS)


def _find_typical_stretch(seconds: int) -> int:
    """The start of the stretch within the first hour whose rate is nearest to the average."""
    counts = np.zeros(3600 + seconds, np.int64)
    for due_ns, template, _begun in _schedule(SDK_PERIOD_NS):
        if due_ns // 10**9 >= counts.size:
            break
        counts[due_ns // 10**9] += template.batch.n_spans
    totals = np.convolve(counts, np.ones(seconds, np.int64), "valid")
    return int(np.abs(totals - SPANS_PER_SECOND * seconds).argmin()) * 10**9


def play_whole_traces(start_ns: int, seconds: int, period_ns: int) -> list[Batch]:
    """The batches of that long a stretch, without the traces that reach beyond it."""
    skip_ns, end_ns = _find_typical_stretch(seconds), start_ns + seconds * 10**9
    played = play_batches(start_ns - skip_ns, period_ns, skip_ns - _TRACE_NS)
    batches = list(takewhile(lambda batch: batch.due_ns <= end_ns + _TRACE_NS, played))
    outlines = [read_outline("traces", batch.data) for batch in batches]
    beyond = (o.trace_ids[(o.ends < start_ns) | (o.ends > end_ns)].tolist() for o in outlines)
    cut = set().union(*beyond)
    marks = (np.array([each not in cut for each in o.trace_ids.tolist()]) for o in outlines)
    return [
        Batch(batch.due_ns, select_items(batch.data, outline, keep), int(keep.sum()))
        for batch, outline, keep in zip(batches, outlines, marks, strict=True)
        if keep.any()
    ]


def join_batches(batches: list[Batch], period_ns: int) -> list[Batch]:
    """One request in each period, as a collector would forward them."""
    first_ns, joined = batches[0].due_ns, []
    for number, group in groupby(batches, lambda batch: (batch.due_ns - first_ns) // period_ns):
        _due, data, n_spans = zip(*group, strict=True)
        joined.append(Batch(first_ns + (number + 1) * period_ns, b"".join(data), sum(n_spans)))
    return joined


@cache
def _read_recordings() -> list[bytes]:
    paths = [path for folder in FOLDERS for path in sorted(folder.glob("*.gz"))]
    random.Random(1).shuffle(paths)
    return [_read_request(path) for path in paths]


def _read_request(path: Path) -> bytes:
    data = gzip.decompress(path.read_bytes())
    if path.name.endswith(".pb.gz"):
        return data
    wire = to_wire(np.frombuffer(data, np.uint8), lines=True)
    return b"".join(wire.data[s:e].tobytes() for s, e in zip(wire.starts, wire.ends, strict=True))


@cache
def _make_round(period_ns: int) -> tuple[list[_Template], int]:
    """The templates in the order in which they are due within a round, and its length."""
    recordings = [(data, read_outline("traces", data)) for data in _read_recordings()]
    round_ns = sum(outline.count for _data, outline in recordings) * 10**9 // SPANS_PER_SECOND
    # A recording that is longer than a round adds its spans evenly, so the next does not wait.
    shares = np.array([o.count * (np.ptp(o.ends) < round_ns) for _data, o in recordings])
    offsets_ns = ((np.cumsum(shares) - shares) / shares.sum() * round_ns).astype(np.int64)
    chance, templates = random.Random(1), []
    for number, (data, outline) in enumerate(recordings):
        shift_ns = int(offsets_ns[number]) - int(outline.ends.min())
        for request in _split_by_process(data):
            for batch in _split_by_time(request, shift_ns, period_ns, chance.randrange(period_ns)):
                places: dict[str, list[int]] = {_ID: [], _TIME: []}
                _find_words(batch.data, 0, len(batch.data), _REQUEST, places)
                ids, times = (np.array(places[kind], np.int64) for kind in (_ID, _TIME))
                templates.append(_Template(batch, number, shift_ns, ids, times))
    return sorted(templates, key=lambda template: template.batch.due_ns % round_ns), round_ns


def _split_by_process(data: bytes) -> list[bytes]:
    """One request for each resource, with the resource once."""
    scopes: dict[bytes, list[bytes]] = {}
    for _number, start, end in _list_fields(data, 0, len(data)):
        fields = [(number, data[s:e]) for number, s, e in _list_fields(data, start, end)]
        resource = b"".join(block(*field) for field in fields if field[0] != 2)
        scopes.setdefault(resource, []).extend(block(*field) for field in fields if field[0] == 2)
    return [block(1, resource + b"".join(members)) for resource, members in scopes.items()]


def _split_by_time(data: bytes, shift_ns: int, period_ns: int, phase_ns: int) -> Iterator[Batch]:
    outline = read_outline("traces", data)
    ends_ns = outline.ends.astype(np.int64) + shift_ns
    due_ns = ends_ns + (phase_ns - ends_ns) % period_ns
    for due, n_spans in zip(*np.unique(due_ns, return_counts=True), strict=True):
        yield Batch(int(due), select_items(data, outline, due_ns == due), int(n_spans))


def _find_words(data: bytes, start: int, end: int, message: dict, places: dict) -> None:
    """Add the places of ids and times to `places`, eight bytes each. Zero stays zero."""
    for number, first, last in _list_fields(data, start, end):
        if isinstance(kind := message.get(number), dict):
            _find_words(data, first, last, kind, places)
        elif kind and any(data[first:last]):
            places[kind] += range(first, last - 7, 8)


def _list_fields(data: bytes, at: int, end: int) -> Iterator[tuple[int, int, int]]:
    """The number of each field of a message, and where its value starts and ends."""
    while at < end:
        tag, start = _read_varint(data, at)
        if tag & 7 == _BYTES:
            size, start = _read_varint(data, start)
            at = start + size
        elif tag & 7 == _VARINT:
            at = _read_varint(data, start)[1]
        else:
            at = start + (8 if tag & 7 == _FIXED64 else 4)
        yield tag >> 3, start, at


def _read_varint(data: bytes, at: int) -> tuple[int, int]:
    value, shift = 0, 0
    while (byte := data[at]) > 127:
        value, shift, at = value | (byte & 127) << shift, shift + 7, at + 1
    return value | byte << shift, at + 1
