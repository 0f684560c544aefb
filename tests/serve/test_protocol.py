"""OTLP without I/O: what is stored, what is answered, and when."""

import gzip
import json
import zlib

import pyarrow as pa
import pytest
from google.protobuf import json_format
from google.rpc.error_details_pb2 import RetryInfo
from google.rpc.status_pb2 import Status
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceResponse
from tests.support.doors import REQUESTS, ListStore, as_json, make_body, make_request, spans_of

from spanproof.serve.protocol import Limits, Receiver
from spanproof.serve.replies import JSON, NDJSON, PROTOBUF, Reason, RefusalError, Success


def pack_snappy_frames(data):
    """Packed and plain chunks in turn, with padding between them. The checksums are zero."""
    chunks = [(0xFF, b"sNaPpY")]
    for n, at in enumerate(range(0, len(data), size := min(len(data) // 2 + 1, 1 << 16))):
        piece = data[at : at + size]
        content = piece if n == 1 else pa.compress(piece, "snappy", asbytes=True)
        chunks += [(0xFE, b"\0"), (int(n == 1), bytes(4) + content)]
    return b"".join(bytes([kind]) + len(c).to_bytes(3, "little") + c for kind, c in chunks)


PACK = {
    "identity": bytes,
    "gzip": lambda data: gzip.compress(data, mtime=0),
    "zstd": lambda data: pa.compress(data, "zstd", asbytes=True),
    "deflate": zlib.compress,
    "zlib": zlib.compress,
    "lz4": lambda data: pa.compress(data, "lz4_frame", asbytes=True),
    "snappy": lambda data: pa.compress(data, "snappy", asbytes=True),
    "x-snappy-framed": pack_snappy_frames,
}


def send(body, *how, signal="traces", store=None, **limits):
    store = store or ListStore()
    receiver = Receiver(store.append, Limits(**limits))
    with receiver.reserve() as reservation:
        reply = receiver.receive(signal, body, reservation, *how).result(0)
    assert receiver.memory.used == 0
    return reply, store, receiver.counts


def parse(reply, media_type, kind):
    data = reply.encode(media_type)
    return json_format.Parse(data, kind()) if media_type != PROTOBUF else kind.FromString(data)


@pytest.mark.integration
@pytest.mark.parametrize("compression", PACK)
@pytest.mark.parametrize("media_type", [PROTOBUF, JSON])
@pytest.mark.parametrize("signal", REQUESTS)
def test_every_signal_is_stored_in_every_encoding(signal, media_type, compression):
    request = make_request(signal)
    body = as_json(request) if media_type == JSON else request.SerializeToString()
    reply, store, counts = send(PACK[compression](body), media_type, compression, signal=signal)
    assert store.requests(signal) == [request]
    assert not parse(reply, media_type, ExportTraceServiceResponse).HasField("partial_success")
    assert counts.received == {signal: 3}


def test_older_collectors_send_snappy_in_frames():
    assert send(pack_snappy_frames(make_body()), PROTOBUF, "snappy")[1].requests() == [
        make_request()
    ]


@pytest.mark.parametrize("n_lines", [1, 2])
def test_each_line_of_ndjson_is_a_request(n_lines):
    reply, store, _ = send((as_json(make_request()) + b"\n") * n_lines, NDJSON)
    assert (reply.encode(NDJSON), store.spans()) == (b"{}", spans_of(make_request()) * n_lines)


@pytest.mark.parametrize("signal", REQUESTS)
@pytest.mark.parametrize("request_", [(b"",), (b"", PROTOBUF, "gzip"), (b"{}", JSON), (b"", JSON)])
def test_an_empty_request_succeeds_without_a_record(signal, request_):
    reply, store, _ = send(*request_, signal=signal)
    assert (reply, store.records) == (Success(), [])


@pytest.mark.parametrize("signal", ["traces", "logs"])
def test_the_spelling_of_json_leaves_no_mark(signal):
    request = make_request(signal)
    for body in (as_json(request, str.upper), json_format.MessageToJson(request).encode()):
        assert send(body, JSON, signal=signal)[1].requests(signal) == [request]


def test_bytes_that_look_like_the_mark_are_kept():
    request = make_request()
    spans_of(request)[0].attributes.add(key="k").value.bytes_value = b"\xf8\xff\xff\xff\x0f\x08"
    assert send(as_json(request), JSON)[1].requests() == [request]


@pytest.mark.parametrize(
    ("sent", "stored"),
    [
        (r"a\ud83d", "a\ufffd"),
        (r"\uDE00\ud83d\ude00", "\ufffd😀"),
        (r"\\ud83d\\\ud83d", "\\ud83d\\\ufffd"),
    ],
)
def test_a_text_that_was_cut_within_a_character_loses_no_span(sent, stored):
    request = make_request()
    spans_of(request)[0].name = "NAME"
    _, store, _ = send(as_json(request).replace(b"NAME", sent.encode()), JSON)
    spans_of(request)[0].name = stored
    assert store.requests() == [request]


@pytest.mark.parametrize("body", [b' {"notYetInvented": 1}', b'{"resourceLogs": [{}]}'])
def test_json_of_only_unknown_keys_gets_a_warning(body):
    reply, store, _ = send(body, JSON)
    partial = parse(reply, JSON, ExportTraceServiceResponse).partial_success
    assert (partial.rejected_spans, store.records) == (0, [])
    assert "nothing was stored" in partial.error_message


@pytest.mark.parametrize("media_type", [PROTOBUF, JSON])
@pytest.mark.parametrize("field", ["trace_id", "span_id"])
@pytest.mark.parametrize("value", [b"", b"four", bytes(8), bytes(16)])
def test_a_span_with_a_bad_id_is_rejected_alone(media_type, field, value):
    request = make_request()
    first, bad, last = spans_of(request)
    setattr(bad, field, value)
    body = as_json(request) if media_type == JSON else request.SerializeToString()
    reply, store, counts = send(body, media_type)
    partial = parse(reply, media_type, ExportTraceServiceResponse).partial_success
    assert (partial.rejected_spans, store.spans()) == (1, [first, last])
    assert "invalid id" in partial.error_message
    assert (counts.received, counts.rejected) == ({"traces": 2}, {"traces": 1})


@pytest.mark.parametrize("text", ["not hex!", "0000000000000g02", "002"])
def test_an_id_that_is_not_hex_is_rejected_alone(text):
    """The first has as many characters as an id has bytes."""
    request = make_request()
    reply, store, _ = send(as_json(request).replace(b"0000000000000002", text.encode()), JSON)
    assert (reply.rejected, store.spans()) == (1, spans_of(request)[::2])


def test_nothing_is_stored_if_every_span_is_rejected():
    reply, store, _ = send(make_body().replace(b"\xab", b"\0"))
    assert (reply.rejected, store.records) == (3, [])


MALFORMED = {
    "cut protobuf": (make_body()[:-1], PROTOBUF),
    "cut JSON": (as_json(make_request())[:-3], JSON),
    "wrong type": (b'{"resourceSpans": 1}', JSON),
    "not JSON": (make_body(), JSON),
    "Zipkin": (json.dumps([{"traceId": "ab"}]).encode(), JSON),
    "cut after an unknown key": (b'{"a": 1} {', JSON),
    "cut NDJSON": (as_json(make_request()) + b"\n" + as_json(make_request())[:-3], NDJSON),
}
for name in sorted(PACK.keys() - {"identity"}):
    MALFORMED[f"cut {name}"] = PACK[name](make_body())[:-2], PROTOBUF, name
    MALFORMED[f"more than {name}"] = PACK[name](make_body()) + b"more", PROTOBUF, name
    MALFORMED[f"not {name}"] = make_body(), PROTOBUF, name


@pytest.mark.integration
@pytest.mark.parametrize("name", MALFORMED)
def test_bad_data_is_refused_for_good(name):
    reply, store, counts = send(*MALFORMED[name])
    status = parse(reply, MALFORMED[name][1], Status)
    assert (reply.reason.http_status, status.code, list(status.details)) == (400, 3, [])
    assert status.message
    assert "--" not in status.message  # the options of `check` do not help a sender
    assert (store.records, counts.refused) == ([], {"malformed": 1})


@pytest.mark.parametrize("compression", PACK)
def test_the_limit_on_size_is_exact(compression):
    body = make_body(padding=1000)
    packed = PACK[compression](body), PROTOBUF, compression
    assert send(*packed, max_request_bytes=len(body))[0] == Success()
    assert send(*packed, max_request_bytes=len(body) - 1)[0].reason is Reason.TOO_LARGE


@pytest.mark.integration
@pytest.mark.parametrize("compression", sorted(PACK.keys() - {"identity"}))
def test_unpacking_stops_at_the_limit(compression):
    """It never reaches the damage at the end."""
    body = PACK[compression](bytes(5 << 20))[:-2] + b"damage"
    reply, _, _ = send(body, PROTOBUF, compression, max_request_bytes=2 << 20)
    assert reply.reason is Reason.TOO_LARGE


def test_unpacked_bytes_count_against_the_memory_of_all_requests():
    receiver = Receiver(ListStore().append, Limits(max_memory_bytes=100_000))
    body = PACK["gzip"](make_body(padding=100_000))

    def attempt():
        with receiver.reserve() as reservation:
            return receiver.receive("traces", body, reservation, PROTOBUF, "gzip").result(0)

    with receiver.reserve() as other:
        other.grow(1)
        assert attempt().reason is Reason.OVERLOADED
    assert attempt() == Success()  # alone, or it could never succeed


def test_no_answer_comes_before_the_store_has_the_request():
    store = ListStore()
    store.is_holding = True
    receiver = Receiver(store.append, Limits())
    with receiver.reserve() as reservation:
        kept, lost = (receiver.receive("traces", make_body(), reservation) for _ in range(2))
    assert (kept.done(), lost.done(), receiver.counts.received) == (False, False, {})
    store.held.get().set_result(None)
    store.held.get().set_exception(OSError("fsync failed"))
    assert (kept.result(0), lost.result(0).reason) == (Success(), Reason.NOT_STORED)
    assert receiver.counts.received == {"traces": 3}


@pytest.mark.parametrize("media_type", [PROTOBUF, JSON])
def test_a_store_that_cannot_write_invites_a_retry(media_type):
    store, retry = ListStore(), RetryInfo()
    store.error = OSError("the disk is full")
    status = parse(send(make_body(), store=store)[0], media_type, Status)
    assert (status.code, status.message) == (14, "not stored: the disk is full")
    assert status.details[0].Unpack(retry)
    assert retry.retry_delay.seconds == 1


def test_a_bug_is_answered_and_reported_once(monkeypatch):
    monkeypatch.setattr("spanproof.serve.batches.read_outline", lambda *_: {}["a secret"])
    lines = []
    receiver = Receiver(ListStore().append, Limits(), lines.append)
    for _ in range(2):
        with receiver.reserve() as reservation:
            reply = receiver.receive("traces", b"", reservation).result(0)
    assert (reply.reason, lines) == (Reason.INTERNAL, [reply.message])
    assert reply.message.startswith("internal error: KeyError at test_protocol.py:")


def test_a_refusal_is_short_and_valid_text():
    refusal = RefusalError(Reason.MALFORMED, "\udc80" * 10_000)
    assert parse(refusal, PROTOBUF, Status).message == "?" * 400


def test_the_first_refusal_of_each_kind_is_reported():
    lines = []
    receiver = Receiver(ListStore().append, Limits(), lines.append)
    for k, reason in enumerate((Reason.UNAUTHENTICATED, Reason.UNAUTHENTICATED, Reason.MALFORMED)):
        receiver.refuse(reason, f"cause {k}")
    assert [line.partition(": ")[2] for line in lines] == ["cause 0", "cause 2"]
