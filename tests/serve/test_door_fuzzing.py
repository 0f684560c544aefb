"""Seeded damage to bodies and to the bytes on the wire.

Each request is answered or its connection closed, nothing fails inside, no memory stays
reserved, and whatever was acknowledged can be decoded.
"""

import gzip
import random
import socket
import zlib
from collections import Counter
from contextlib import suppress
from functools import partial

import grpc
import pyarrow as pa
import pytest
from google.protobuf import json_format
from google.protobuf.message import DecodeError
from google.rpc.status_pb2 import Status
from tests.support.doors import (
    PATIENCE,
    REQUESTS,
    as_json,
    head,
    make_body,
    make_request,
    method_of,
    open_doors,
    raw_call,
    read_to_end,
    wait_until,
)
from tests.support.fuzz_otlp_protobuf import corpus, mutated

from spanproof.formats.otlp.protobuf_reader import collect
from spanproof.formats.otlp.wire import Wire
from spanproof.serve.replies import JSON, PROTOBUF

pytestmark = pytest.mark.integration

RUNS = [
    (1, 80),
    pytest.param(2, 10_000, marks=pytest.mark.extended),
]
PACK = {
    "identity": bytes,
    "gzip": lambda data: gzip.compress(data, 1, mtime=0),
    "zlib": zlib.compress,
    **{name: partial(pa.compress, codec=name, asbytes=True) for name in ("zstd", "lz4", "snappy")},
}
WORDS = (b"\r\n", b"\0", b"\xff", b"-1", b"9" * 30, b'"', b"[", b"{", b"%", b":", b" ", b"null")
BODY = make_body()
HTTP_REQUESTS = (
    head(len(BODY), "Expect: 100-continue", "Authorization: Bearer x") + BODY,
    head(len(BODY), "Connection: Upgrade", "Upgrade: h2c") + BODY,
    head(None, "Transfer-Encoding: chunked") + b"%x\r\n%s\r\n0\r\n\r\n" % (len(BODY), BODY),
    b"GET /a%2F?b=%ff&c HTTP/1.1\r\nHost: [::1]:1\r\nOrigin: http://[::1]:1\r\n\r\n",
    b"OPTIONS * HTTP/1.0\r\n\r\n",
)


def damage(chance, data):
    for _ in range(chance.choice((0, 1, 1, 2, 5))):
        at, start = chance.randrange(len(data) + 1), chance.randrange(len(data) + 1)
        new = chance.choice((b"", chance.randbytes(1), chance.choice(WORDS), data[start:][:40]))
        data = data[:at] + new + data[at + chance.choice((0, 1, 1, 8)) :]
    return data


def draw_json(chance, signal, data):
    try:
        request = REQUESTS[signal].FromString(data)
        text = json_format.MessageToJson(request).encode()
    except (DecodeError, json_format.Error):
        text = as_json(make_request(signal))
    return damage(chance, text)


def assert_healthy(doors):
    assert (doors.post(BODY).status, doors.call(BODY)) == (200, b"")
    wait_until(lambda: not doors.receiver.memory.used)
    for signal in REQUESTS:
        if stored := [data for of, data in doors.store.records if of == signal]:
            collect(Wire.of(stored), signal, bounded=False).batches()


@pytest.mark.extended
@pytest.mark.parametrize(("seed", "n"), RUNS)
def test_damaged_bodies(seed, n):
    chance, statuses = random.Random(seed), Counter()
    messages = {s: [*corpus(chance, 10, s), *[make_body(s)] * 10] for s in REQUESTS}
    with open_doors() as doors, doors.channel() as channel:
        for _ in range(n):
            signal = chance.choice(list(REQUESTS))
            data = mutated(chance, messages[signal])
            try:
                channel.unary_unary(method_of(signal))(data, timeout=PATIENCE)
                expected = 200
            except grpc.RpcError as error:
                expected = {grpc.StatusCode.INVALID_ARGUMENT: 400}[error.code()]
            assert doors.post(data, signal=signal).status == expected

            media_type, packing = chance.choice((PROTOBUF, JSON)), chance.choice(list(PACK))
            body = PACK[packing](draw_json(chance, signal, data) if media_type == JSON else data)
            body = damage(chance, body) if chance.random() < 0.3 else body
            answer = doors.post(body, media_type, signal, Content_Encoding=packing)
            statuses[media_type, answer.status] += 1
            if answer.status != 200 and media_type == JSON:
                assert json_format.Parse(answer.body, Status()).message
            elif answer.status != 200:
                assert Status.FromString(answer.body).message
        assert_healthy(doors)
    assert set(statuses) == {(kind, status) for kind in (PROTOBUF, JSON) for status in (200, 400)}


@pytest.mark.parametrize(("seed", "n"), RUNS)
def test_damaged_connections(seed, n, capfd):
    chance, first_lines = random.Random(seed), set()
    calls = raw_call(BODY), raw_call(PACK["gzip"](BODY), "gzip")
    with open_doors() as doors:
        for _ in range(n):
            for door, samples in ((doors.http, HTTP_REQUESTS), (doors.grpc, calls)):
                sent = damage(chance, b"".join(chance.choices(samples, k=chance.choice((1, 1, 2)))))
                cut = chance.randrange(len(sent) + 1)
                with doors.connect(door) as connection:
                    with suppress(OSError):  # the door may already have hung up
                        connection.sendall(sent[:cut])
                        connection.sendall(sent[cut:])
                        connection.shutdown(socket.SHUT_WR)
                    first_lines.add(read_to_end(connection)[:12])
        assert_healthy(doors)
    assert b"HTTP/1.1 400" in first_lines
    assert b"HTTP/1.1 500" not in first_lines
    assert "Traceback" not in capfd.readouterr().err
