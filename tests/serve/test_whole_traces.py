"""The one function that fetches whole traces, and the answers that are collected from it."""

import json

import pytest
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest
from tests.support.queries import Traces, id_of, join, list_spans, make_span, open_store

from spanproof.errors import LimitError
from spanproof.serve.api import traces
from spanproof.serve.api.budget import Deadline, OutOfTimeError
from spanproof.serve.query.traces import fetch_traces

IDS = [id_of(n) for n in (3, 9, 1, 2)]  # 9 is not stored


@pytest.fixture(scope="module")
def reader(tmp_path_factory):
    """Spans of the traces 1 and 2; logs of 1 and of no trace; spans of 2 and 3; one of 4."""
    logs = ExportLogsServiceRequest()
    records = logs.resource_logs.add().scope_logs.add().log_records
    records.add(trace_id=id_of(1))
    records.add()
    with open_store(tmp_path_factory.mktemp("traces")) as store:
        store.send(join(make_span("web", 1, 1), make_span("web", 2, 1)))
        store.send(logs, signal="logs")
        store.send(join(make_span("db", 2, 2), make_span("db", 3, 1)), make_span("db", 4, 1))
        yield store.reader


def list_pieces(reader, ids=IDS, **options):
    return [piece.traces.tolist() for piece in fetch_traces(reader, ids, **options)]


def test_a_piece_says_which_trace_each_item_belongs_to(reader):
    assert list_pieces(reader) == [[2, 3], [3, 0]]
    assert list_pieces(reader, joined_bytes=10**6) == [[2, 3, 3, 0]]
    with_zeros = list_pieces(reader, [*IDS, bytes(16)], with_logs=True, joined_bytes=10**6)
    assert with_zeros == [[2, 3], [2, -1], [3, 0]]
    assert list_pieces(reader, [id_of(4)], also=reader.records()) == [[-1, -1]] * 3 + [[0]]
    assert list_pieces(reader, []) == []


def test_a_piece_has_only_the_wanted_spans(reader):
    (piece,) = fetch_traces(reader, [id_of(3)])
    assert list_spans(Traces.FromString(piece.data)) == list_spans(make_span("db", 3, 1))
    assert list_pieces(reader, stop=piece.record.position) == [[2, 3]]


def test_a_limit_is_exceeded_only_beyond_it(reader):
    size = sum(len(piece.data) for piece in fetch_traces(reader, IDS))
    assert len(list_pieces(reader, items_max=4, bytes_max=size)) == 2
    for limit in ({"items_max": 3}, {"bytes_max": size - 1}):
        with pytest.raises(LimitError):
            list_pieces(reader, **limit)


def collect(reader, ids, seconds=1):
    """The trace of each span of the answer, and its gap."""
    found = traces.collect_traces(reader, iter(ids), Deadline(seconds, float), json.loads)
    resources = [each for document in found.items for each in document["resourceSpans"]]
    spans = [span for each in resources for span in each["scopeSpans"][0]["spans"]]
    return [int(span["traceId"], 16) >> 8 for span in spans], found.gap


@pytest.mark.parametrize("limit", ["BATCH_BYTES_MAX", "_BATCH_TRACES_MAX", "_JOINED_BYTES"])
def test_an_answer_does_not_depend_on_its_batches(reader, monkeypatch, limit):
    monkeypatch.setattr(traces, limit, 1)
    assert collect(reader, IDS) == ([3, 1, 2, 2], "")


def test_traces_that_were_selected_in_time_are_returned(reader):
    def select():
        yield from IDS
        raise OutOfTimeError

    numbers, gap = collect(reader, select(), seconds=0)
    assert (numbers, "stopped after 0 s" in gap) == ([3, 1, 2, 2], True)


def test_no_batch_begins_after_the_deadline(reader, monkeypatch):
    monkeypatch.setattr(traces, "_BATCH_TRACES_MAX", 1)
    numbers, gap = collect(reader, IDS, seconds=0)
    assert (numbers, "stopped after 0 s" in gap) == ([3], True)
    assert collect(reader, IDS[:1], seconds=0) == ([3], "")


def test_the_traces_before_one_that_is_too_large_are_returned(reader, monkeypatch):
    for limit in ("BATCH_BYTES_MAX", "FETCH_BYTES_MAX"):
        monkeypatch.setattr(traces, limit, make_span("web", 1, 1).ByteSize())
    numbers, gap = collect(reader, IDS)
    assert (numbers, id_of(2).hex() in gap) == ([3, 1], True)
