"""A trace by its id: whole, unchanged, each copy once; and the cheap writer beside the general."""

import io
import json
import random
from base64 import b64encode, urlsafe_b64encode

import pytest
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest
from tests.oracles.otlp_json import read_objects
from tests.support import fuzz_otlp_protobuf as fuzz
from tests.support.queries import (
    NOW,
    count_contents,
    id_of,
    join,
    list_spans,
    make_span,
    open_store,
    read_shop,
)

import spanproof
from spanproof.errors import TraceError
from spanproof.formats.jaeger.writer import write_jaeger
from spanproof.formats.otlp.json_writer import write_json
from spanproof.formats.otlp.outline import read_outline
from spanproof.formats.otlp.wire import block
from spanproof.serve.api import traces
from spanproof.table.values import fields

YEAR = 365 * 86400 * 10**9


@pytest.fixture
def store(tmp_path):
    with open_store(tmp_path / "store", seal_bytes=100_000) as opened:
        yield opened


def write_generally(data):
    out = io.BytesIO()
    write_json(traces.decode_requests([data]), out)
    return json.loads(out.getvalue())


def compare_writers(seed, n_cases):
    chance = random.Random(seed)
    messages, compared = fuzz.corpus(chance), 0
    while compared < n_cases:
        data = fuzz.mutated(chance, messages)
        try:
            read_outline("traces", data)
        except TraceError:
            continue
        # As text, since 0.0 equals -0.0 and 1 equals True.
        cheap, general = (
            json.dumps(w(data), sort_keys=True) for w in (read_objects, write_generally)
        )
        assert cheap == general, data.hex()
        compared += 1


@pytest.mark.integration
def test_the_writer_agrees_with_the_oracle_on_mutated_messages():
    compare_writers(1, 15)


@pytest.mark.extended
def test_the_writer_agrees_with_the_oracle_on_many_mutated_messages():
    compare_writers(2, 3000)


@pytest.mark.integration
def test_the_writer_agrees_with_the_oracle_on_the_shop():
    data = join(*read_shop("crash")).SerializeToString()
    assert read_objects(data) == write_generally(data)


@pytest.mark.integration
def test_each_trace_of_the_shop_comes_back_unchanged(store):
    store.send(*read_shop("crash"))
    ids = {span.trace_id for *_, span in list_spans(*read_shop("crash"))}
    assert count_contents(*map(store.trace, ids)) == count_contents(*read_shop("crash"))


def test_a_trace_is_whole_at_once_whatever_its_length_in_time(store):
    sent = []
    for span, at in enumerate((NOW, 1, NOW + YEAR, 2**64 - 2000), 1):
        sent.append(make_span("web", 1, span, at=at))
        store.send(join(make_span("web", 2, span, name="x" * 60_000), sent[-1]))
        assert count_contents(store.trace(id_of(1))) == count_contents(*sent)
    hint = {"startTime": "2027-01-15T08:00:00Z", "endTime": "2027-01-15T08:00:01Z"}
    path = f"/api/v3/traces/{id_of(1).hex()}"
    assert store.get(path, hint) == store.get(path)


def test_copies_come_once_and_namesakes_both(store):
    root, child = make_span("web", 1, 1), make_span("db", 1, 2, 1)
    namesakes = [make_span("db", 1, 2, 1, name="other"), make_span("cache", 1, 2, 1)]
    resource, scope = fields(fields(child.SerializeToString())[0][2])
    span = fields(scope[2])[0][2]
    reencoded = block(1, block(2, block(2, block(5, b"overridden") + span)) + block(1, resource[2]))
    store.send(root, root, join(make_span("web", 2, 1), child, root), reencoded, *namesakes)
    found = store.trace(id_of(1))
    assert count_contents(found) == count_contents(root, child, *namesakes)
    assert len(found.resource_spans) == 4


def test_a_small_trace_needs_no_table(store, monkeypatch):
    store.send(make_span("web", 1, 1), make_span("db", 1, 2, 1))
    monkeypatch.delattr(traces, "decode_requests")
    assert len(list_spans(store.trace(id_of(1)))) == 2


def test_log_records_are_no_trace(store):
    logs = ExportLogsServiceRequest()
    logs.resource_logs.add().scope_logs.add().log_records.add(trace_id=id_of(1))
    store.send(logs, signal="logs")
    assert store.get(f"/api/v3/traces/{id_of(1).hex()}") == (
        404,
        {"error": {"httpCode": 404, "message": "No traces found"}},
    )
    status, body = store.get(f"/api/traces/{id_of(1).hex()}")
    assert (status, body["data"]) == (404, None)
    assert body["errors"] == [{"code": 404, "msg": "trace not found"}]


def test_an_id_is_spelled_as_jaeger_allows(store):
    number = 0xFBFFFFAB
    store.send(make_span("web", number, 1))
    raw = id_of(number)
    spellings = [raw.hex().upper(), raw[8:].hex(), "fbffffab00", urlsafe_b64encode(raw).decode()]
    for text in [*spellings, b64encode(raw).decode().rstrip("=").replace("/", "%2F")]:
        assert store.get(f"/api/v3/traces/{text}")[0] == 200, text
    for text in ("no!id", "1" * 33, "0x1", "%ff", "١"):
        status, body = store.get(f"/api/v3/traces/{text}")
        assert (status, body["error"]["httpCode"]) == (400, 400), text


def test_a_trace_beyond_the_bound_is_refused_and_never_cut(store, monkeypatch):
    store.send(make_span("web", 1, 1), make_span("web", 1, 2, name="x" * 500))
    monkeypatch.setattr(traces, "FETCH_BYTES_MAX", 400)
    assert store.get(f"/api/v3/traces/{id_of(1).hex()}")[0] == 413
    status, body = store.get("/api/v3/traces")
    assert status == 503
    assert id_of(1).hex() in body["error"]["message"]


def test_several_ids_at_once_say_which_are_missing(store):
    store.send(make_span("web", 1, 1), make_span("web", 2, 1))
    body = store.get("/api/traces", {"traceID": ["200", "100", "300", "0100"]})[1]
    assert [each["traceID"] for each in body["data"]] == [id_of(2).hex(), id_of(1).hex()]
    assert "1 of the traces" in body["errors"][0]["msg"]


def test_other_paths_and_methods(store):
    assert store.ask("/api/findings").status == 404
    refusal = store.ask("/api/v3/traces", method="POST")
    assert (refusal.status, refusal.headers["allow"]) == (405, "GET, HEAD")


@pytest.mark.integration
def test_our_readers_read_the_answers_of_both_apis(store, tmp_path):
    sent = join(*read_shop("crash"))
    store.send(*read_shop("crash"))
    (tmp_path / "sent.pb").write_bytes(sent.SerializeToString())
    checks = ["structure", "status"]
    original = spanproof.Recording(tmp_path / "sent.pb")
    expected = spanproof.check(original, only=checks).counts
    assert expected
    for path, limit in (("/api/v3/traces", "query.searchDepth"), ("/api/traces", "limit")):
        (tmp_path / "answer.json").write_bytes(store.ask(path, {limit: 10_000}).body)
        recording = spanproof.Recording(tmp_path / "answer.json")
        assert (len(recording.spans), recording.left_out) == (len(original.spans), ())
        assert spanproof.check(recording, only=checks).counts == expected


def test_the_older_api_spells_a_trace_as_convert_does(store):
    store.send(*read_shop("crash"))
    trace_id = next(s.trace_id for *_, s in list_spans(*read_shop("crash")) if s.events)
    out = io.BytesIO()
    write_jaeger(traces.decode_requests([store.trace(trace_id).SerializeToString()]), out)
    body = store.get(f"/api/traces/{trace_id.hex()}")[1]
    assert (body["data"], body["errors"]) == (json.loads(out.getvalue())["data"], None)
