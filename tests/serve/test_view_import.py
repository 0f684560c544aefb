"""An imported file gives the findings of the file, or is refused with nothing stored."""

import gzip
import json
import pkgutil
from contextlib import closing
from dataclasses import replace

import pytest
from tests.support.doors import ListStore, make_body, make_request, open_doors, spans_of
from tests.support.paths import ROOT
from tests.support.queries import count_contents, open_store
from tests.support.sites import Site

import spanproof
from spanproof.serve.access import Access
from spanproof.serve.protocol import Limits, Receiver
from spanproof.serve.views.importing import conversion as import_conversion
from spanproof.serve.views.importing.route import ImportRoute
from spanproof.serve.web import FILE_TYPE
from spanproof.serve.workers import Workers


class InProcess:
    def run(self, function, *arguments, **_limits):
        return pkgutil.resolve_name(function)(*arguments)


def import_file(content, name="a.json", store=None, **limits):
    store = store or ListStore()
    route = ImportRoute(Receiver(store.append, Limits(**limits)), InProcess())
    answer = Site(route.list_routes()).ask("POST", "/api/import", {"name": [name]}, content)
    return answer.status, json.loads(answer.body), store


def list_findings(path):
    return sorted(one.code for one in spanproof.check(path, config=False).findings)


@pytest.mark.integration
@pytest.mark.parametrize("form", ["shop", "std", "raft"])
def test_the_store_gives_the_findings_of_the_file(tmp_path, monkeypatch, form):
    monkeypatch.setattr(import_conversion, "REQUEST_BYTES", 30_000)
    content = {
        "shop": (ROOT / "examples/shop/recorded/crash.jsonl.gz").read_bytes(),
        "std": b"T0|fork(T1)|1\nT0|w(x)|2\nT1|w(x)|3\n",
        "raft": b"".join(
            b"raft2024/01/01 12:00:00 INFO: %d became leader at term 2\n" % n for n in (1, 2)
        ),
    }[form]
    (tmp_path / "file").write_bytes(content)
    status, summary, received = import_file(content)
    assert (status, summary["spans"], summary["notes"]) == (200, len(received.spans()), [])
    assert max(len(data) for _, data in received.records) <= 30_000
    with open_store(tmp_path / "store") as store:
        for signal, data in received.records:
            store.send(data, signal=signal)
    assert list_findings(tmp_path / "store") == list_findings(tmp_path / "file") != []
    (segment,) = store.directory.glob("*.segment")
    assert import_file(segment.read_bytes())[1] == summary | {"format": "store-segment"}


def test_odd_ids_keep_their_relations():
    spans = [
        {"traceId": "ab" * 8, "spanId": "first!"},
        {"traceId": "ab" * 8, "spanId": "second!", "parentSpanId": "first!"},
        {"spanId": "cd" * 8},
    ]
    lines = (
        {"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]},
        {"resourceLogs": [{"scopeLogs": [{"logRecords": spans[:1]}]}]},
    )
    _, summary, store = import_file("\n".join(map(json.dumps, lines)).encode())
    parent, child = store.spans()
    (record,) = store.requests("logs")[0].resource_logs[0].scope_logs[0].log_records
    assert parent.trace_id == child.trace_id == record.trace_id == bytes(8) + b"\xab" * 8
    assert parent.span_id == child.parent_span_id == record.span_id != child.span_id
    assert [note[:14] for note in summary["notes"]] == ["1 span without", "2 ids of the w"]


def test_zipkins_shared_id_becomes_a_parent_and_its_child():
    call = {"traceId": "ab" * 8, "id": "cd" * 8, "timestamp": 1_800_000_000 * 10**6, "duration": 5}
    halves = [call | {"kind": "CLIENT"}, call | {"kind": "SERVER", "shared": True}]
    client, server = import_file(json.dumps(halves).encode())[2].spans()
    assert server.parent_span_id == client.span_id != server.span_id


def test_two_histories_do_not_mix_and_say_what_is_not_tested():
    text = (ROOT / "examples/consistency/queue.edn").read_bytes()
    results = [import_file(one) for one in (text, gzip.compress(text), text + b"\n")]
    first, same, other = ({span.trace_id for span in store.spans()} for *_, store in results)
    assert first == same
    assert first.isdisjoint(other)
    assert "spanproof consistency" in results[0][1]["notes"][0]


def test_a_large_resource_is_not_repeated_for_every_span(monkeypatch):
    monkeypatch.setattr(import_conversion, "REQUEST_BYTES", 1000)
    request = make_request(n=1)
    request.resource_spans[0].resource.attributes.add(key="x" * 2000)
    request.resource_spans[0].scope_spans[0].spans.extend(spans_of(make_request(n=300)))
    store = import_file(request.SerializeToString())[2]
    assert count_contents(*store.requests()) == count_contents(request)
    assert sum(len(data) for _, data in store.records) < 3 * request.ByteSize()


@pytest.mark.parametrize(
    ("content", "status", "cause"),
    [
        (b"", 400, "empty"),
        (b"dear \x1b[31mdiary", 400, "\n  help: "),
        (b'{"resourceSpans":[]}', 400, "nothing to store"),
        (make_body()[:-1], 400, ""),
        (b"\x89SPANSEG broken", 400, "damaged"),
        (gzip.compress(make_body(padding=2000)), 413, "one item"),
        (gzip.compress(make_body(padding=9000)), 413, "unpacks"),
    ],
    ids=range(7),
)
def test_a_refused_file_stores_nothing(monkeypatch, content, status, cause):
    monkeypatch.setattr(import_conversion, "UNPACKED_BYTES_MAX", 10_000)
    got, body, store = import_file(content, max_request_bytes=1000)
    message = body["error"]["message"]
    assert (got, store.records) == (status, [])
    assert message.startswith("a.json:")
    assert cause in message
    assert "\x1b" not in message


def test_neither_the_name_nor_the_content_is_opened_as_a_path(tmp_path):
    (path := tmp_path / "other.pb").write_bytes(make_body())
    for content in (b"", bytes(path)):
        status, body, _ = import_file(content, str(path))
        assert (status, body["error"]["message"][:9]) == (400, "other.pb:")


def test_a_store_that_cannot_write_is_reported():
    store = ListStore()
    store.error = OSError("the disk is full")
    status, body, _ = import_file(make_body(), store=store)
    assert status == 503
    assert "the disk is full" in body["error"]["message"]


@pytest.mark.extended
def test_the_door_guards_an_import_and_a_child_converts_it():
    def answer(request):
        assert doors.receiver.memory.used == len(request.state.body)
        return ImportRoute(doors.receiver, workers).list_routes()[0].handler(request)

    routes = [replace(ImportRoute(None, None).list_routes()[0], handler=answer)]

    def send(method="POST", padding=0, **headers):
        headers = {"Content_Type": FILE_TYPE, "Authorization": "Bearer secret"} | headers
        return doors.ask(method, "/api/import", make_body(padding=padding), **headers).status

    access = Access(token="secret")
    with closing(Workers()) as workers, open_doors(access, routes, max_request_bytes=1000) as doors:
        assert send(Authorization="") == 401
        assert send(Origin="http://other.example") == send(Host="other.example") == 403
        assert (send("PUT"), send(padding=1000), send(Content_Type="text/plain")) == (405, 413, 415)
        assert doors.store.records == []
        assert send() == 200
        assert (doors.receiver.counts.received, doors.receiver.memory.used) == ({"traces": 3}, 0)
