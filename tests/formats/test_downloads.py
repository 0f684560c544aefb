"""What the pages and APIs of Langfuse and Grafana give."""

from __future__ import annotations

import json
import random
import re

import pytest
from tests.support.printed_spans import in_full, read
from tests.support.properties import count_examples

from spanproof.errors import NotATraceError, TraceError
from spanproof.vocabulary.dialects import Dialect
from spanproof.vocabulary.otlp import SpanKind, StatusCode

TRACE, ROOT, CHILD = "ab" * 16, "01" * 8, "02" * 8
AT_NS = 1772366400 * 10**9


def by_name(value) -> dict:
    text = value if isinstance(value, str) else json.dumps(value, indent=1)
    return {span["name"]: span for span in in_full(read(text).table).values()}


# -- Langfuse


def observation(name, kind, parent, **more):
    times = {"startTime": "2026-03-01T12:00:00.001Z", "endTime": "2026-03-01T12:00:02.000Z"}
    own = {"id": f"id-of-{name}", "traceId": "chat 7", "name": name, "type": kind}
    return own | {"parentObservationId": parent and f"id-of-{parent}"} | times | more


OTLP = {
    "attributes": {"url.full": "http://weather/now"},
    "resourceAttributes": {"service.name": "bot"},
    "scope": {"name": "sdk", "version": "3"},
    "city": "Oslo",
}
OBSERVATIONS = [
    observation("plan", "AGENT", None, level="WARNING", statusMessage="slow"),
    observation("ask", "GENERATION", "plan", model="m-1", modelParameters={"temperature": 0.5},
                usageDetails={"input": 10, "input_cached_tokens": 5, "output": 3, "total": 18}),
    observation("weather", "TOOL", "plan", level="ERROR", statusMessage="down", metadata=OTLP),
    observation("speak", "GENERATION", "plan", usage={"unit": "CHARACTERS", "input": 90}),
    observation("old", "GENERATION", "plan", promptTokens=4, usage={"output": 2}, endTime=None),
    observation("done", "EVENT", "plan", endTime=None, input={"a": [1]}),
]  # fmt: skip
OF_API = {"id": "chat 7", "timestamp": "2026-03-01T12:00:00Z", "observations": OBSERVATIONS}
DOWNLOAD = {"trace": OF_API, "observations": OBSERVATIONS}


def test_observations_are_spans_with_model_usage_and_status():
    spans = by_name(DOWNLOAD)
    assert len(read(json.dumps(DOWNLOAD)).table) == len(spans) == 6
    assert {s["parent_span_id"] for s in spans.values()} == {None, spans["plan"]["span_id"]}
    gen_ai = {
        name: {k[7:]: v for k, v in span["attributes"].items() if k.startswith("gen_ai.")}
        for name, span in spans.items()
    }
    chat = {"operation.name": "chat"}
    assert gen_ai == {
        "plan": {"operation.name": "invoke_agent", "agent.name": "plan"},
        "ask": chat | {"request.model": "m-1", "request.temperature": 0.5,
                       "usage.input_tokens": 15, "usage.output_tokens": 3},
        "weather": {"operation.name": "execute_tool", "tool.name": "weather"},
        "speak": chat,
        "old": chat | {"usage.input_tokens": 4, "usage.output_tokens": 2},
        "done": {},
    }  # fmt: skip
    assert [name for name, span in spans.items() if span["status_code"]] == ["weather"]
    tool = spans["weather"]
    assert (tool["status_message"], tool["scope"][:2]) == ("down", ("sdk", "3"))
    assert tool["resource"] == {"service.name": "bot"}
    assert tool["attributes"]["url.full"] == "http://weather/now"
    assert tool["attributes"]["langfuse.observation.metadata.city"] == "Oslo"
    ends = [spans[name]["end_time_unix_nano"] for name in ("ask", "old", "done")]
    assert ends == [AT_NS + 2 * 10**9, 0, AT_NS + 10**6]
    assert tool["dialect"] == Dialect.MILLISECONDS


def exported(of: dict) -> str:
    row = {re.sub("[A-Z]", lambda c: f"_{c[0].lower()}", key): v for key, v in of.items()}
    return re.sub(r"T(12:[\d:.]+)Z", r" \1", json.dumps(row))


WITHOUT_METADATA = [each | {"metadata": "{}"} for each in OBSERVATIONS]
LANGFUSE = {
    "api": OF_API,
    "wrapped only": {"trace": OF_API},
    "beside only": {"trace": {"id": "chat 7"}, "observations": OBSERVATIONS},
    "metadata beside only": DOWNLOAD | {"trace": OF_API | {"observations": WITHOUT_METADATA}},
    "metadata within only": DOWNLOAD | {"observations": WITHOUT_METADATA},
    "page": {"data": OBSERVATIONS, "meta": {"totalItems": 6}},
    "list": OBSERVATIONS,
    "traces": [DOWNLOAD],
    "long input": {"trace": {"input": "x" * 70_000} | OF_API, "observations": OBSERVATIONS},
    "metadata as text": OF_API | {"observations": [
        each | {"metadata": json.dumps(each.get("metadata"))} for each in OBSERVATIONS
    ]},
    "batch export": "\n".join(map(exported, OBSERVATIONS)),
    "in a log": f"\ufeffstarted\r\napp-1 | {json.dumps(DOWNLOAD)}\r\n",
}  # fmt: skip


@pytest.mark.integration
@pytest.mark.parametrize("name", LANGFUSE)
def test_every_shape_of_langfuse_gives_the_same(name):
    assert by_name(LANGFUSE[name]) == by_name(DOWNLOAD)


def test_langfuse_says_what_is_missing():
    page = {"data": OBSERVATIONS, "meta": {"totalItems": 50}}
    assert read(json.dumps(page)).notes == {"more_rows": 44}
    with pytest.raises(NotATraceError, match="/api/public/traces/TRACE_ID"):
        read(json.dumps({"data": [OF_API | {"observations": ["a", "b"]}], "meta": {}}))


# -- Grafana


def pairs(**values):
    return [{"key": key.replace("_", "."), "value": value} for key, value in values.items()]


COLUMNS = {
    "traceID": [TRACE, TRACE],
    "spanID": [ROOT, CHILD],
    "parentSpanID": ["0" * 16, ROOT],
    "operationName": ["GET /", "query"],
    "serviceName": ["web", "web"],
    "kind": ["server", "client"],
    "statusCode": [0, 2],
    "statusMessage": ["", "timeout"],
    "instrumentationLibraryName": ["http", "sql"],
    "instrumentationLibraryVersion": ["1", ""],
    "traceState": ["a=1", ""],
    "serviceTags": [pairs(host_name="a")] * 2,
    "startTime": [1772366400000, 1772366400001.2532],
    "duration": [10, 0.5],
    "logs": [None, [{"timestamp": 1772366400001.5, "name": "retry", "fields": pairs(n=2)}]],
    "references": [[{"traceID": "7", "spanID": "03" * 8, "tags": pairs(why="x")}], None],
    "tags": [pairs(http_status_code=200, share=0.5), []],
}


def frame(**changes):
    return {"fields": [{"name": k, "values": v} for k, v in (COLUMNS | changes).items()]}


def as_sent(**changes):
    columns = COLUMNS | changes
    fields = [{"name": name} for name in columns]
    return {"schema": {"fields": fields}, "data": {"values": list(columns.values())}}


NODES = {"fields": [{"name": "id", "values": [ROOT]}]}
PANEL = {"state": "Done", "series": [frame(), NODES]}


def test_a_frame_arrives_whole():
    root, child = (by_name(PANEL)[name] for name in COLUMNS["operationName"])
    assert read(json.dumps(PANEL)).notes == {"other_records": 1}
    assert (root["parent_span_id"], child["parent_span_id"].hex()) == (None, ROOT)
    assert (root["kind"], child["kind"]) == (SpanKind.SERVER, SpanKind.CLIENT)
    assert (child["status_code"], child["status_message"]) == (StatusCode.ERROR, "timeout")
    times = [child[f"{point}_time_unix_nano"] - AT_NS for point in ("start", "end")]
    assert (times, child["dialect"]) == ([1_253_000, 1_753_000], Dialect.MICROSECONDS)
    assert root["attributes"] == {"http.status.code": 200, "share": 0.5}
    assert root["resource"] == {"service.name": "web", "host.name": "a"}
    assert (root["scope"], root["trace_state"]) == (("http", "1", {}), "a=1")
    (event,), (link,) = child["events"], root["links"]
    assert (event["name"], event["time_unix_nano"] - AT_NS) == ("retry", 1_500_000)
    assert (event["attributes"], link["attributes"]) == ({"n": 2}, {"why": "x"})
    assert link["trace_id"].hex() == "0" * 31 + "7"


OLD_TAGS = [
    COLUMNS["tags"][0] + pairs(span_kind="server", status_code=0),
    pairs(span_kind="client", status_code=2, error=True, status_message="timeout"),
]
PACKED = [{"key": "__ch_json__", "value": '{"n": 2}'}]
NONE = dict.fromkeys(("kind", "statusCode", "statusMessage"), (None, None))
GRAFANA = {
    "frame": frame(),
    "frames": [NODES, as_sent()],
    "api": {"results": {"A": {"status": 200, "frames": [as_sent()]}}},
    "query inspector": {"request": {}, "response": {"results": {"B": {"frames": [as_sent()]}}}},
    "long request": {"request": {"x": "x" * 70_000}} | PANEL,
    "vectors": frame(**{name: {"buffer": values} for name, values in COLUMNS.items()}),
    "jaeger's logs": frame(logs=[None, [COLUMNS["logs"][1][0] | {"timestamp": 1772366400001500}]]),
    "tags as objects": frame(tags=[{"http": {"status.code": 200}, "share": 0.5}, {}]),
    "packed": frame(logs=[None, [COLUMNS["logs"][1][0] | {"fields": PACKED}]]),
    "old tags": as_sent(tags=list(map(json.dumps, OLD_TAGS)), **NONE),
    "in a log": f"copied\n```json\n{json.dumps(PANEL, indent=2)}\n```\n",
}


@pytest.mark.integration
@pytest.mark.parametrize("name", GRAFANA)
def test_every_shape_of_grafana_gives_the_same(name):
    assert by_name(GRAFANA[name]) == by_name(PANEL)


@pytest.mark.parametrize("field", ["traceID", "time"])
def test_frames_without_spans_are_named(field):
    with pytest.raises(NotATraceError, match=r"(?s)without spans.*open one trace"):
        read(json.dumps({"series": [{"fields": [{"name": field, "values": [1]}]}]}))


# -- both


@pytest.mark.parametrize(
    ("value", "place", "n_left"),
    [
        (OF_API | {"observations": [*OBSERVATIONS, 5]}, "observations[6]", 6),
        ([OBSERVATIONS[0], {"id": "a"}], "[1]", 1),
        ([OBSERVATIONS[0] | {"endTime": "soon"}], "[0].endTime", 1),
        ({"series": [frame(duration=[1, "long"])]}, "series[0], row 2.duration", 2),
        ({"series": [frame(), frame(kind=["server"])]}, "series[1]", 2),
    ],
)
def test_mistakes_have_their_place(value, place, n_left):
    with pytest.raises(TraceError) as caught:
        read(json.dumps(value))
    reading = read(json.dumps(value), keep_going=True)
    assert [caught.value.place] == [error.place for error in reading.left_out] == [place]
    assert len(reading.table) == n_left


@pytest.mark.parametrize("value", [DOWNLOAD, PANEL])
@pytest.mark.parametrize("indent", [None, 1])
def test_a_file_that_is_cut_off_says_so(value, indent):
    with pytest.raises(TraceError, match=r"truncated|cut off"):
        read(json.dumps(value, indent=indent)[:-30])


def damaged(value, dice):
    """With something else in one place."""
    if not isinstance(value, dict | list) or not value or dice.random() < 0.1:
        return dice.choice([None, True, -1, 1e300, "", "x", "{", [], [[]], {}, {"a": []}])
    key = dice.choice(list(value) if isinstance(value, dict) else range(len(value)))
    copy = value.copy()
    copy[key] = damaged(value[key], dice)
    return copy


@pytest.mark.integration
@pytest.mark.parametrize("value", [DOWNLOAD, LANGFUSE["page"], PANEL, GRAFANA["api"]])
def test_no_damage_is_a_traceback(value):
    dice = random.Random(1)
    for _ in range(count_examples(100)):
        try:
            outcome = read(json.dumps(damaged(value, dice)), keep_going=dice.random() < 0.5).path
        except TraceError as error:
            outcome = error.path
        assert outcome == "t"
