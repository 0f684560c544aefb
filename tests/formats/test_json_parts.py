"""The kernel that writes OTLP/JSON from protobuf, beside the oracle."""

import json
import math
import random
import re

import numpy as np
import pytest
from tests.oracles.otlp_json import read_objects
from tests.support import fuzz_otlp_protobuf as fuzz

from spanproof.errors import TraceError
from spanproof.formats.otlp import json_texts
from spanproof.formats.otlp.json_parts import SpanTexts, join_documents
from spanproof.formats.otlp.outline import read_outline, select_items
from spanproof.formats.otlp.wire import block, double, fixed32, fixed64, key_value, number, text
from spanproof.vocabulary.metrics import METRIC_FIELDS
from spanproof.vocabulary.otlp import Message
from spanproof.vocabulary.protobuf import varint

pytestmark = pytest.mark.kernels


def spell(value):
    """As text, since 0.0 equals -0.0 and 1 equals True."""
    return json.dumps(value, sort_keys=True)


def compare(data, chance=None):
    """With chance, the spans fall into two documents or are left out."""
    outline = read_outline("traces", data)
    groups = np.array([chance.randrange(3) if chance else 1 for _ in range(outline.count)], int)
    rows = np.argsort(groups, kind="stable")[np.count_nonzero(groups == 0) :]
    documents = list(SpanTexts(data).write_documents(rows, groups[rows]))
    cuts = [select_items(data, outline, groups == group) for group in np.unique(groups[rows])]
    assert [spell(json.loads(each)) for each in documents] == [
        spell(read_objects(each)) for each in cuts
    ], data.hex()
    assert spell(json.loads(join_documents(documents))) == spell(read_objects(b"".join(cuts)))


def wrap(span, scope=b"", resource=b""):
    return block(1, block(2, block(2, span) + scope) + resource)


def compare_mutated(seed, n_cases):
    chance = random.Random(seed)
    messages = fuzz.corpus(chance, n_cases // 20)
    for _ in range(n_cases):
        data = fuzz.mutated(chance, messages)
        try:
            read_outline("traces", data)
        except TraceError:
            continue
        compare(data, chance)


@pytest.mark.parametrize("chunk_bytes", [1, 2**18])
def test_mutated_messages(monkeypatch, chunk_bytes):
    monkeypatch.setattr(json_texts, "_CHUNK_BYTES", chunk_bytes)
    compare_mutated(chunk_bytes, 100)


@pytest.mark.extended
def test_many_mutated_messages():
    compare_mutated(3, 20_000)


def test_numbers_at_their_limits():
    for n in (0, 1, 10**9 - 1, 10**9, 10**18, 2**31, 2**32, 2**63, 2**64 - 2**32, 2**64 - 1):
        values = (block(9, block(2, number(member, n))) for member in (2, 3))
        span = number(6, n) + fixed64(7, n) + b"".join(values) + number(10, n) + fixed32(16, n)
        compare(wrap(span))


def test_a_double_is_its_shortest_digits():
    numbers = (1.0, -0.0, 5e-324, math.inf, -math.inf, math.nan)
    request = wrap(b"".join(key_value(9, "x", x) for x in numbers))
    (document,) = SpanTexts(request).write_documents(np.zeros(1, int), np.zeros(1, int))
    spelt = re.findall(rb'"doubleValue":(.*?)}', document)
    assert spelt == [b"1.0", b"-0.0", b"5e-324", b'"Infinity"', b'"-Infinity"', b'"NaN"']


@pytest.mark.parametrize("chunk_bytes", [1, 100, 2**18])
def test_lists_of_numbers_go_on_in_the_next_chunk(monkeypatch, chunk_bytes):
    monkeypatch.setattr(json_texts, "_CHUNK_BYTES", chunk_bytes)
    speller, counts = json_texts.Speller(METRIC_FIELDS), [0, 2**64 - 1, *range(120, 160)]
    buckets = number(1, 5) + block(2, b"".join(map(varint, counts)))  # −3 is 5 in zig-zag
    assert json.loads(speller.write(buckets, Message.POSITIVE)) == {
        "offset": -3,
        "bucketCounts": [*map(str, counts)],
    }
    bounds = np.arange(40.0)
    point = double(5, 0.0) + block(6, bytes(8 * 41)) + block(7, bounds.astype("<f8").tobytes())
    assert json.loads(speller.write(point, Message.HISTOGRAM_POINT)) == {
        "sum": 0.0,
        "bucketCounts": ["0"] * 41,
        "explicitBounds": bounds.tolist(),
    }


def test_texts_that_grow_when_they_are_escaped():
    compare(wrap(text(5, "".join(map(chr, range(300)))) + key_value(9, "\0" * 3000, '"\\')))


def test_what_the_kernel_leaves_keeps_its_place():
    ratio, name = key_value(9, "ratio", 0.1), text(5, "work")
    twice = text(3, "old") + text(3, "new")
    spans = ratio * 400, ratio + name + ratio, block(15, number(3, 2)) + block(15, text(2, "no"))
    requests = [wrap(span, scope, scope) for span in spans for scope in (twice, b"")]
    compare(b"".join(requests))
    compare(b"".join(requests), random.Random(1))


def test_a_span_id_is_the_last_one_of_its_span():
    first, second = block(2, b"12345678"), block(2, b"12345679")
    ids = SpanTexts(wrap(first) + wrap(second) + wrap(first + second)).span_ids
    assert ids[0] != ids[1] == ids[2]
