"""One odd value costs at most its span, log record or metric, and everybody is told."""

import json
import random
from concurrent.futures import ThreadPoolExecutor
from copy import deepcopy

import pytest
from google.protobuf import json_format
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceResponse
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import (
    ExportMetricsServiceResponse,
)
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceResponse
from tests.support.doors import REQUESTS, ListStore, as_json, open_doors
from tests.support.queries import NOW, open_store

import spanproof
from spanproof.cli.command_runs import list_refusals
from spanproof.formats.otlp.wire import block
from spanproof.serve.protocol import Limits, Receiver
from spanproof.serve.replies import JSON, NDJSON, PROTOBUF, Reason, Success
from spanproof.serve.status import Received, Status
from spanproof.table.values import pieces

RESPONSES = {
    "traces": ExportTraceServiceResponse,
    "metrics": ExportMetricsServiceResponse,
    "logs": ExportLogsServiceResponse,
}
N_ITEMS, N_POINTS = 4, 2
ODD_JSON = (
    b"1e21", b"-1", b"1.5", b"1" + b"0" * 400, b"true", b"null", b"[]", b"[null]", b"[1]", b"{}",
    b'""', b'"abc"', b'"caf\xe9"', b'"\\ud83d"', b'"18446744073709551615"', b'"NaN"',
    b'{"arrayValue":{"values":[' * 60 + b"]}}" * 60,
)  # fmt: skip
ODD_BYTES = (b"", b"caf\xe9", b"\xc3", b"abc", bytes(8), b"\xff" * 16, b"\x0a\x7f")


def make_batch(signal):
    """Two resources of two items each. Every string has a "~"."""
    request = REQUESTS[signal]()
    for n in range(1, N_ITEMS + 1):
        if n % 2:
            resource = children(request).add()
            resource.resource.attributes.add(key="service.name").value.string_value = "web~"
            scope = children(resource).add(scope={"name": "library~"})
        item, ids = children(scope).add(), {"trace_id": b"\xab" * 16, "span_id": n.to_bytes(8)}
        if signal == "traces":
            fields = {"name": "GET~", "kind": 2, "status": {"code": 2, "message": "no~"}, **ids}
            fields |= {"start_time_unix_nano": NOW + n, "end_time_unix_nano": NOW + 9}
            fields |= {"events": [{"name": "event~"}], "links": [ids]}
            item.MergeFrom(type(item)(**fields, parent_span_id=(n - 1).to_bytes(8)))
        elif signal == "logs":
            item.MergeFrom(type(item)(time_unix_nano=NOW + n, body={"string_value": "a~"}, **ids))
        else:
            item.name = f"depth~{n}"
            for k in range(N_POINTS):
                owner = item.sum.data_points.add(time_unix_nano=NOW + k, as_int=n)
        owner = owner if signal == "metrics" else item
        owner.attributes.add(key="agent~").value.string_value = "curl~"
        owner.attributes.add(key="amount~").value.int_value = 7
    return request


def children(message):
    """The resources of a request, the scopes of a resource, or the items of a scope."""
    return getattr(message, next(f.name for f in message.DESCRIPTOR.fields if f.is_repeated))


def list_items(*requests):
    return [i for q in requests for r in children(q) for s in children(r) for i in children(s)]


def damage_json(draw, request):
    """The text with one value replaced, and the number of its item, or None if it is in none."""
    document = json.loads(as_json(request))

    def walk(node, item):
        for key, value in node.items() if isinstance(node, dict) else enumerate(node):
            yield node, key, item
            if isinstance(value, dict | list):
                yield from walk(value, item)

    places, n = [], 0
    for resource in next(iter(document.values())):
        owner, (scope,) = resource.values()
        library, items = scope.values()
        places += [*walk(owner, None), *walk(library, None)]
        for index, item in enumerate(items):
            places += [(items, index, n), *walk(item, n)]
            n += 1
    node, key, item = draw.choice(places)
    node[key] = "ODD"
    odd = draw.choice(ODD_JSON if item is not None else ODD_JSON[:-1])
    return json.dumps(document).encode().replace(b'"ODD"', odd), item


def damage_protobuf(draw, request):
    """As `damage_json`, with the content of one field that has a length."""
    places = []

    def walk(message, path, item):
        for field, value in message.ListFields():
            for index, one in enumerate(value if field.is_repeated else [value]):
                here = (*path, (field.number, index))
                numbers = tuple(number for number, _ in here)
                own = 2 * here[0][1] + index if numbers == (1, 2, 2) else item
                if numbers not in ((1,), (1, 2)) and (
                    field.message_type or isinstance(one, str | bytes)
                ):
                    places.append((here, own))
                if field.message_type:
                    walk(one, here, own)

    def replace(data, path, new):
        if not path:
            return new
        (number, index), *rest = path
        _, _, start, begin, end = [piece for piece in pieces(data) if piece[0] == number][index]
        return data[:start] + block(number, replace(data[begin:end], rest, new)) + data[end:]

    walk(request, (), None)
    path, item = draw.choice(places)
    return replace(request.SerializeToString(), path, draw.choice(ODD_BYTES)), item


def send(signal, body, media_type=PROTOBUF, **options):
    store, lines = ListStore(), []
    receiver = Receiver(store.append, Limits(), lines.append)
    with receiver.reserve() as reservation:
        reply = receiver.receive(signal, body, reservation, media_type, **options).result(30)
    return reply, store, receiver.counts, lines


def read_partial_success(signal, reply, media_type):
    data, kind = reply.encode(media_type), RESPONSES[signal]
    answer = kind.FromString(data) if media_type == PROTOBUF else json_format.Parse(data, kind())
    rejected, message = answer.partial_success.DESCRIPTOR.fields
    return tuple(getattr(answer.partial_success, field.name) for field in (rejected, message))


def draw_cases(signal, media_type, n):
    draw, request = random.Random(f"{signal} {media_type}"), make_batch(signal)
    damage = damage_protobuf if media_type == PROTOBUF else damage_json
    return [damage(draw, request) for _ in range(n)]


@pytest.mark.integration
@pytest.mark.parametrize("n", [100, pytest.param(5000, marks=pytest.mark.extended)])
@pytest.mark.parametrize("media_type", [PROTOBUF, JSON])
@pytest.mark.parametrize("signal", REQUESTS)
def test_damaging_one_value_loses_at_most_its_item_and_the_answer_says_so(signal, media_type, n):
    sent, outcomes = list_items(make_batch(signal)), set()
    weight = N_POINTS if signal == "metrics" else 1
    for body, damaged in draw_cases(signal, media_type, n):
        reply, store, counts, lines = send(signal, body, media_type)
        assert isinstance(reply, Success), (body, reply)
        stored = list_items(*store.requests(signal))
        others = [item for number, item in enumerate(sent) if number != damaged]
        assert [item for item in stored if item in others] == others, body
        rejected, message = read_partial_success(signal, reply, media_type)
        has_no_points = signal == "metrics" and counts.repaired["left_out"]
        assert has_no_points or (len(stored) < len(sent)) == bool(rejected), body
        assert rejected == counts.rejected[signal] <= weight, body
        is_odd = bool(rejected or counts.repaired)
        assert (bool(message), bool(lines), counts.refused) == (is_odd, is_odd, {}), body
        outcomes |= {"rejected"} if rejected else counts.repaired.keys()
    assert outcomes >= {"invalid_text", "left_out"}


@pytest.mark.integration
@pytest.mark.parametrize("n", [15, pytest.param(1000, marks=pytest.mark.extended)])
def test_all_that_was_stored_can_be_read_again(tmp_path, n):
    with open_store(tmp_path) as store:
        for signal in REQUESTS:
            for media_type in (PROTOBUF, JSON):
                for body, _ in draw_cases(signal, media_type, n):
                    ((_, data),) = send(signal, body, media_type)[1].records
                    store.send(data, signal=signal)
        for path in ("v3/traces", "v3/trace-summaries", "traces", "services", "dependencies"):
            assert store.get(f"/api/{path}")[0] == 200, path
    (read,) = spanproof.check(tmp_path, only="structure").inputs
    assert (read.spans >= N_ITEMS, read.left_out) == (True, ())


@pytest.mark.integration
@pytest.mark.parametrize("signal", REQUESTS)
def test_every_door_repairs_text_and_warns_once(signal):
    request = make_batch(signal)
    body, text = request.SerializeToString(), as_json(request)
    n_strings = body.count(b"~")
    with open_doors() as doors:
        answer = RESPONSES[signal].FromString(doors.call(body.replace(b"~", b"\xe9"), signal))
        assert answer.partial_success.error_message.startswith(f"{n_strings} strings")
        for data, media_type in ((body, PROTOBUF), (text, JSON), (text + b"\n", NDJSON)):
            assert doors.post(data.replace(b"~", b"\xe9"), media_type, signal).status == 200
    repaired = json_format.MessageToJson(request).replace("~", "\ufffd")
    assert doors.store.requests(signal) == [json_format.Parse(repaired, REQUESTS[signal]())] * 4
    assert (doors.receiver.counts.repaired, len(doors.lines)) == (
        {"invalid_text": 4 * n_strings},
        1,
    )


def test_a_whole_number_beyond_64_bits_becomes_a_double():
    request = make_batch("traces")
    reply, store, counts, _ = send("traces", as_json(request).replace(b'"7"', b"1e21", 1), JSON)
    wanted = deepcopy(request)
    list_items(wanted)[0].attributes[1].value.double_value = 1e21
    assert (store.requests(), counts.repaired) == ([wanted], {"integer_as_double": 1})
    assert (reply.rejected, "double" in reply.message) == (0, True)


@pytest.mark.parametrize("media_type", [PROTOBUF, JSON])
def test_a_metric_is_rejected_with_the_number_of_its_points(media_type):
    request = make_batch("metrics")
    body = request.SerializeToString().replace(b"\x0a\x05curl~", b"\x0a\x06curl~", 1)
    if media_type == JSON:
        body = as_json(request).replace(b'"curl~"', b"[]", 1)
    reply, _, counts, _ = send("metrics", body, media_type)
    assert read_partial_success("metrics", reply, media_type)[0] == N_POINTS
    assert (counts.received, counts.repaired) == ({"metrics": (N_ITEMS - 1) * N_POINTS}, {})


@pytest.mark.parametrize("media_type", [PROTOBUF, JSON])
@pytest.mark.parametrize(("signal", "path"), [(a, b) for a in REQUESTS for b in REQUESTS if a != b])
def test_another_signal_is_not_repaired_into_nonsense(signal, path, media_type):
    request = make_batch(signal)
    body = request.SerializeToString() if media_type == PROTOBUF else as_json(request)
    reply, store, counts, (line,) = send(path, body, media_type)
    assert (store.records, counts.refused) == ([], {"wrong_signal": 1})
    assert reply.message.endswith(f"/v1/{signal}")
    assert line.endswith(reply.message)


@pytest.mark.parametrize("media_type", [PROTOBUF, JSON])
def test_a_repair_is_bounded(media_type, monkeypatch):
    monkeypatch.setattr("spanproof.serve.protobuf_items.FIELDS_MAX", 3)
    monkeypatch.setattr("spanproof.serve.json_requests.LEFT_OUT_MAX", 3)
    request = make_batch("traces")
    body = request.SerializeToString().replace(b"~", b"\xe9")
    if media_type == JSON:
        body = as_json(request).replace(b'"curl~"', b"1")
    assert send("traces", body, media_type)[0].reason is Reason.MALFORMED


def test_a_command_cannot_pass_after_a_loss_but_can_after_a_repair():
    def list_losses(refused, repaired):
        return list_refusals(Status(Received({}, {}, refused, [], repaired), None, None))

    assert list_losses({"profiles": 1}, {"invalid_text": 1, "integer_as_double": 1}) == []
    assert list_losses({"wrong_path": 1}, {"left_out": 2}) == [
        "left out 2 unreadable values",
        "refused 1 request (wrong path)",
    ]


def test_only_a_repair_leaves_the_calling_thread():
    body = make_batch("traces").SerializeToString()
    with ThreadPoolExecutor(1) as threads:
        assert send("traces", body.replace(b"~", b"\xe9"), repairing=threads)[0].message
    assert send("traces", body, repairing=threads)[0] == Success()  # although they have ended
