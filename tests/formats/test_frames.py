"""Streams of protobuf requests: their frames, their signals, and reading them window by window."""

import random
import struct

import numpy as np
import pytest
from tests.oracles.request_signals import signal_of
from tests.support import fuzz_otlp_protobuf as fuzz
from tests.support.properties import count_examples
from tests.support.steady import INTERPRETED

from spanproof.errors import TraceError
from spanproof.formats import source
from spanproof.formats.how import How
from spanproof.formats.otlp import frames, protobuf_reader, streams
from spanproof.formats.otlp.signals import SIGNALS, apart
from spanproof.formats.otlp.wire import Wire, block, fixed64, text, varint
from spanproof.formats.readers import read_bytes, read_file

pytestmark = pytest.mark.kernels

MESSAGES = {signal: fuzz.corpus(random.Random(3), 8, signal) for signal in SIGNALS}
LENGTHS = {frames.BE32: struct.Struct(">I").pack, frames.VARINT: varint}
TIMES = fixed64(7, 1) + fixed64(8, 2)
FIRST = block(1, block(2, block(2, text(5, "a name of a span") + TIMES)))


def framed(messages, framing):
    return b"".join(LENGTHS[framing](len(message)) + message for message in messages)


@pytest.mark.integration
def test_each_request_has_the_signal_that_its_fields_speak_for():
    chance, seen = random.Random(1), set()
    for _ in range(10 if INTERPRETED else 200):
        own = MESSAGES[chance.choice(SIGNALS)]
        wire = Wire.of([chance.choice(own), *(fuzz.mutated(chance, own) for _ in range(9))])
        for signal, found in apart(wire).items():
            for start, end in zip(found.starts.tolist(), found.ends.tolist(), strict=True):
                assert signal_of(wire.data, start, end) == signal
                seen.add(signal)
    assert seen == set(SIGNALS)


@pytest.mark.parametrize("framing", LENGTHS)
def test_every_beginning_of_a_stream_has_the_messages_that_end_in_it(framing):
    messages = [b"\n\0", b"", b"x" * 130, b"y"]
    data = framed(messages, framing)
    for size in range(len(data) + 1):
        wire = frames.cut_whole_frames(np.frombuffer(data[:size], np.uint8), framing)
        whole = [
            m for n, m in enumerate(messages) if len(framed(messages[: n + 1], framing)) <= size
        ]
        assert [data[a:b] for a, b in zip(wire.starts, wire.ends, strict=True)] == whole


@pytest.fixture
def streamed(monkeypatch):
    """Whether each file was read window by window, which small ones then are too."""
    monkeypatch.setattr(source, "LONG_BYTES", 0)
    monkeypatch.setattr(protobuf_reader, "STRETCH_BYTES", 700)
    results, read = [], streams.read_stream

    def watch(*arguments):
        results.append((stream := read(*arguments)) is not None)
        return stream

    monkeypatch.setattr(streams, "read_stream", watch)
    return results


def answer(read, *arguments):
    try:
        reading = read(*arguments)
    except TraceError as error:
        return str(error), ()
    facts = reading.format, reading.stored_bytes, reading.notes, reading.signals
    tables = map(fuzz.settled, (reading.table, reading.metrics, reading.logs))
    return (*facts, [*map(str, reading.left_out)]), [*tables]


def is_readable(message):
    return bool(answer(read_bytes, "stream", framed([FIRST, message], frames.BE32))[1])


@pytest.mark.integration
@pytest.mark.parametrize("framing", LENGTHS)
@pytest.mark.parametrize("keep_going", [False, True])
def test_a_file_read_by_windows_is_the_file_read_whole(tmp_path, streamed, framing, keep_going):
    chance, path, how = random.Random(2), tmp_path / "stream", How(keep_going=keep_going)
    small = [m for own in MESSAGES.values() for m in own if len(m) < 3000 and is_readable(m)]
    for case in range(len(range(count_examples(40)))):  # each kind in turn
        messages = [FIRST, *chance.choices(small, k=chance.randrange(1, 12))]
        if case % 4 == 1:
            messages.insert(chance.randrange(1, len(messages)), fuzz.mutated(chance, small))
        data = framed(messages, framing)
        path.write_bytes(data[: -chance.randrange(1, 9)] if case % 4 == 2 else data)
        facts, tables = answer(read_file, str(path), how)
        wanted, whole = answer(read_bytes, str(path), path.read_bytes(), how)
        assert facts == wanted
        assert all(one.equals(other) for one, other in zip(tables, whole, strict=True))
    assert sum(streamed) > len(streamed) / 2


def test_a_stretch_with_far_more_rows_than_those_before_is_read_whole(monkeypatch):
    monkeypatch.setattr(protobuf_reader, "STRETCH_BYTES", 1)
    nested = block(9, text(1, "list") + block(2, block(5, block(1, text(1, "x" * 900)))))
    many = [block(9, text(1, "k")) * 700, nested, b"\xc0\x3e\x05" * 700]  # the last is unknown
    messages = [FIRST, *(block(1, block(2, block(2, TIMES + fields))) for fields in many)]
    table = protobuf_reader.decode(Wire.of(messages))
    table.validate()
    assert (table.span_attributes.num_rows, table.residue.num_rows) == (701, 700)
    assert b"x" * 900 in table.span_attributes.column("ser")[700].as_py()
