"""An outline says what the official classes say, and whatever passes it decodes."""

from __future__ import annotations

import random
from collections import Counter

import numpy as np
import pytest
from google.protobuf.message import DecodeError
from tests.oracles import outline as plain
from tests.support import fuzz_otlp_protobuf as fuzz
from tests.support.steady import INTERPRETED

from spanproof.errors import LimitError, TraceError
from spanproof.formats.otlp import outline as outlining
from spanproof.formats.otlp import protobuf_reader
from spanproof.formats.otlp.outline import Outline, read_outline, select_items
from spanproof.formats.otlp.signals import SIGNALS
from spanproof.formats.otlp.wire import Wire, block, fixed64, number, text

pytestmark = pytest.mark.kernels

TRACE, SPAN = b"trace id ends \0\0", b"span id."
IDS = block(1, TRACE) + block(2, SPAN)


def request_of(*items: bytes) -> bytes:
    return block(1, block(2, b"".join(block(2, item) for item in items)))


def rows(outline: Outline) -> list[tuple]:
    ids = [each.ljust(16, b"\0") for each in outline.trace_ids.tolist()]
    columns = outline.is_root, outline.starts, outline.ends, outline.invalid
    return list(zip(ids, *(column.tolist() for column in columns), strict=True))


def decode(signal: str, data: bytes) -> None:
    wire = Wire.of([data])
    wire.ours = False
    protobuf_reader.collect(wire, signal)


def compare(signal: str, data: bytes, chance: random.Random) -> Outline | None:
    """Assert that the official classes refuse it too, or read and select the same."""
    try:
        request = fuzz.REQUESTS[signal].FromString(data)
    except DecodeError:
        with pytest.raises(TraceError):
            read_outline(signal, data)
        return None
    outline = read_outline(signal, data)
    assert rows(outline) == [plain.row(signal, item) for item in plain.items(request)]
    assert outline.count == plain.count(signal, request)
    share = chance.choice((0, 0.3, 0.7, 1))
    keep = [chance.random() < share for _ in outline.invalid]
    selected = type(request).FromString(select_items(data, outline, np.array(keep, np.bool_)))
    plain.select(request, keep)
    assert selected.SerializeToString() == request.SerializeToString()
    return outline


@pytest.mark.integration
@pytest.mark.parametrize("signal", SIGNALS)
@pytest.mark.parametrize(
    "n_cases",
    [
        60 if INTERPRETED else 600,
        pytest.param(30_000, marks=pytest.mark.extended),
    ],
)
def test_mutated_requests_are_outlined_as_by_the_official_classes_and_decode(signal, n_cases):
    chance, seen = random.Random(n_cases), Counter()
    messages = fuzz.corpus(chance, 20, signal=signal)
    for data in (*messages, *(fuzz.mutated(chance, messages) for _ in range(n_cases))):
        accepted = compare(signal, data, chance) is not None
        seen[accepted] += 1
        if accepted:
            decode(signal, data)
    assert min(seen[True], seen[False]) > n_cases // 10


@pytest.mark.parametrize(
    ("span", "trace_id", "is_root", "invalid"),
    [
        (IDS, TRACE, True, False),
        (IDS + block(4, SPAN), TRACE, False, False),
        (IDS + block(4, bytes(8)), TRACE, True, False),
        (IDS + block(4, b"odd"), TRACE, False, False),
        (IDS + block(4, SPAN) + block(4, b""), TRACE, True, False),
        (IDS + block(13, block(1, b"odd link")), TRACE, True, False),
        (IDS + block(1, b"four"), bytes(16), True, True),
        (IDS + block(1, TRACE + b"!"), bytes(16), True, True),
        (IDS + block(1, bytes(16)), bytes(16), True, True),
        (IDS + block(2, bytes(8)), TRACE, True, True),
        (IDS + block(2, SPAN[1:]), TRACE, True, True),
        (block(1, b"four") + IDS, TRACE, True, False),
        (block(1, TRACE), TRACE, True, True),
        (b"", bytes(16), True, True),
    ],
)
def test_a_span_is_invalid_by_the_last_of_its_own_ids(span, trace_id, is_root, invalid):
    timed = span + fixed64(7, 5) + fixed64(8, 2**64 - 1)
    outline = compare("traces", request_of(timed), random.Random(1))
    assert rows(outline) == [(trace_id, is_root, 5, 2**64 - 1, invalid)]


def test_a_log_record_with_an_odd_id_belongs_to_no_trace_and_may_have_only_an_observed_time():
    records = block(9, b"odd") + fixed64(11, 7), block(9, TRACE) + fixed64(1, 3) + fixed64(11, 7)
    assert rows(read_outline("logs", request_of(*records))) == [
        (bytes(16), False, 7, 7, False),
        (TRACE, False, 3, 3, False),
    ]


def test_points_of_a_replaced_member_do_not_count():
    gauge, total = block(5, block(1, b"") * 3), block(7, block(1, b"") * 2)
    data = request_of(gauge + total + total, total, gauge)
    assert compare("metrics", data, random.Random(1)).count == 4 + 2 + 3


@pytest.mark.parametrize("signal", SIGNALS)
def test_an_empty_request_has_no_items(signal):
    assert compare(signal, b"", random.Random(1)).count == 0


def test_a_refusal_names_the_cause_and_the_byte():
    data = request_of(IDS + block(5, b"caf\xe9"))
    with pytest.raises(TraceError, match=f"byte {len(data) - 1}: text that is not UTF-8"):
        read_outline("traces", data)


@pytest.mark.parametrize("depth", range(97, 104))
def test_values_nest_as_deeply_as_the_official_classes_allow(depth):
    """The span's value is at depth 5; a map adds three messages, and an array two."""
    n_maps = 2 - (depth - 5) % 2
    value = text(1, "x")
    for _ in range(n_maps):
        value = block(6, block(1, text(1, "key") + block(2, value)))
    for _ in range((depth - 5 - 3 * n_maps) // 2):
        value = block(5, block(1, value))
    data = request_of(IDS + block(9, text(1, "key") + block(2, value)))
    assert (compare("traces", data, random.Random(1)) is not None) == (depth <= 100)


@pytest.mark.parametrize("value", [text(1, "text"), number(3, 300), number(2, 1)])
def test_any_byte_of_a_usual_attribute_may_be_wrong(value):
    pair = text(1, "key") + block(2, value)
    for at, byte in enumerate(pair):
        for other in (byte ^ 0x80, byte ^ 1, byte + 2, 0):
            changed = pair[:at] + bytes([other]) + pair[at + 1 :]
            compare("traces", request_of(IDS + block(9, changed)), random.Random(1))


DENSE = {
    "resources": ("traces", lambda n: block(1, b"") * n),
    "spans": ("traces", lambda n: request_of(*[b""] * n)),
    "attributes": ("traces", lambda n: request_of(block(9, b"") * n)),
    "events": ("traces", lambda n: request_of(block(11, b"") * n)),
    "unknown fields": ("traces", lambda n: request_of(number(1, 0) * n)),
    "entity keys": ("traces", lambda n: block(1, block(1, block(3, block(3, b"") * n)))),
    "bodies": ("logs", lambda n: request_of(*[block(5, b"")] * n)),
    "points": ("metrics", lambda n: request_of(block(9, block(1, block(7, bytes(8))) * n))),
    "empty points": ("metrics", lambda n: request_of(block(10, block(1, b"") * n))),
    "buckets": ("metrics", lambda n: request_of(block(10, block(1, block(8, block(2, bytes(n))))))),
}


@pytest.mark.parametrize("rows_of", DENSE)
def test_the_bound_on_rows_is_that_of_the_decoder(rows_of, monkeypatch):
    signal, make = DENSE[rows_of]
    for module in (outlining, protobuf_reader):
        monkeypatch.setattr(module, "ROOM_BYTES", 1000)
    monkeypatch.setitem(protobuf_reader.ROOM_A_BYTE, signal, 2)
    for n in range(1, 200):
        try:
            read_outline(signal, make(n))
        except LimitError:
            break
    decode(signal, make(n - 1))
    with pytest.raises(LimitError):
        decode(signal, make(n))


def test_a_selection_keeps_bytes_and_drops_what_is_left_empty():
    odd, long = IDS + number(99, 1) + b"\xaa\x80\x00\x01x", IDS + text(5, "x" * 20_000)
    resource, url = block(1, block(1, text(1, "key"))), text(3, "url")

    def group(*scopes: list[bytes]) -> bytes:
        inner = (block(2, b"".join(block(2, span) for span in spans) + url) for spans in scopes)
        return block(1, b"".join(inner) + resource)

    data = group([long], []) + group([long, odd, IDS], [IDS]) + group([long])
    outline = read_outline("traces", data)
    keep = np.array([0, 0, 1, 0, 0, 1], np.bool_)
    assert select_items(data, outline, keep) == group([odd]) + group([long])
    assert select_items(data, outline, keep & False) == b""


def test_a_selection_needs_the_requests_own_outline():
    one, two = request_of(IDS), request_of(IDS, IDS)
    with pytest.raises(ValueError, match="2 marks for 1 items"):
        select_items(one, read_outline("traces", one), np.ones(2, np.bool_))
    with pytest.raises(ValueError, match="another request"):
        select_items(two, read_outline("traces", one), np.ones(1, np.bool_))
