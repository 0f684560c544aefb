"""The .NET console exporter: its layouts, values of several lines, and logs around it."""

from __future__ import annotations

import random

import pytest
from tests.support.printed_spans import in_full, read
from tests.support.properties import count_examples

from spanproof.errors import TraceError
from spanproof.vocabulary.otlp import SpanKind, StatusCode

TRACE, ROOT, CHILD = "ab" * 16, "01" * 8, "02" * 8
START_NS = 1772402400_250_000_100
STACK = "System.Exception: no\n   at Cart.Add() in /src/Cart.cs:line 7\n\n   at Main()"
QUERY = "SELECT a\nFROM b\n\nWHERE c: d"
BODY = f"""\
Activity.DisplayName:        POST /cart: add
Activity.Kind:               Server
Activity.StartTime:          2026-03-01T22:00:00.2500001Z
Activity.Duration:           00:00:02.5000000
Activity.Tags:
    db.query.text: {QUERY}
    http.response.status_code: 500
    empty:
StatusCode: Error
Activity.StatusDescription:  it broke
Activity.Events:
    exception [3/1/2026 10:00:00 PM +00:00]
        exception.stacktrace: {STACK}
        exception.type: System.Exception
    tried [again] [3/1/2026 10:00:02\u202fPM +00:00]
Activity.Links:
    {"cd" * 16} {"03" * 8}
        why: retry
"""
IDS = f"""\
Activity.TraceId:            {TRACE}
Activity.SpanId:             {CHILD}
Activity.TraceFlags:         Recorded
Activity.ParentSpanId:       {ROOT}
"""
OLD_IDS = (
    f"Activity.Id:          00-{TRACE}-{CHILD}-01\nActivity.ParentId:    00-{TRACE}-{ROOT}-01\n"
)
SOURCE = "Activity.ActivitySourceName: Shop\nActivity.ActivitySourceVersion: 1.0\n"
SCOPE = "Instrumentation scope (ActivitySource):\n    Name: Shop\n    Version: 1.0\n"
RESOURCE = "Resource associated with Activity:\n    service.name: cart\n\n"
NEW = IDS + BODY + SCOPE + RESOURCE
LOGGED = "info: Microsoft.Hosting.Lifetime[0]\n      Now listening on: http://localhost\n"
RECORD = "LogRecord.Timestamp: x\nResource associated with LogRecord:\n    host.name: h\n"


def each_line(shape: str) -> str:
    return "".join(shape.format(n=n, line=x) + "\n" for n, x in enumerate(NEW.splitlines()))


def test_everything_arrives():
    reading = read(NEW.replace(RESOURCE, "    Tags:\n        Name: n\n" + RESOURCE))
    span = in_full(reading.table)[CHILD]
    assert (reading.format, reading.notes) == ("dotnet-console", {"event_seconds": 2})
    assert (span["trace_id"].hex(), span["parent_span_id"].hex()) == (TRACE, ROOT)
    assert (span["name"], span["kind"]) == ("POST /cart: add", SpanKind.SERVER)
    assert (span["status_code"], span["status_message"]) == (StatusCode.ERROR, "it broke")
    assert span["start_time_unix_nano"] == span["end_time_unix_nano"] - 25 * 10**8 == START_NS
    assert span["attributes"] == {
        "db.query.text": QUERY, "http.response.status_code": "500", "empty": ""
    }  # fmt: skip
    thrown = {"exception.stacktrace": STACK, "exception.type": "System.Exception"}
    assert [(e["name"], e["time_unix_nano"], e["attributes"]) for e in span["events"]] == [
        ("exception", START_NS, thrown),
        ("tried [again]", 1772402402 * 10**9, {}),
    ]  # fmt: skip
    assert [(k["span_id"], k["attributes"]) for k in span["links"]] == [
        (b"\3" * 8, {"why": "retry"})
    ]
    assert span["scope"] == ("Shop", "1.0", {"Name": "n"})
    assert span["resource"] == {"service.name": "cart"}


SAME = {
    "source name": IDS + SOURCE + BODY + RESOURCE,
    "w3c ids": OLD_IDS + SOURCE + BODY.replace(".Tags", ".TagObjects") + RESOURCE,
    "status as a tag": NEW.replace("StatusCode: Error", "   StatusCode : ERROR").replace(
        "Activity.StatusDescription: ", "   Error :"
    ),
    "windows": "\ufeff" + NEW.replace("\n", "\r\n"),
    "compose": each_line("cart-1  | {line}"),
    "kubectl": each_line("2026-03-01T22:00:03.{n:09}Z {line}"),
    "logger": each_line("[22:00:{n:02} INF] {line}"),
    "indented": each_line("    {line}"),
    "among logs": LOGGED + NEW.rstrip() + "\n" + RECORD + '{"TraceId": "1", "SpanId": "2"}\n',
    "interrupted": NEW.replace("    empty", LOGGED + "    empty").replace(SCOPE, RECORD + SCOPE),
    "finnish": NEW.replace("T22:00:00", "T22.00.00").replace(
        "3/1/2026 10:00:02\u202fPM", "1.3.2026 22.00.02"
    ),
    "korean": NEW.replace("3/1/2026 10:00:02\u202fPM +00:00", "2026-03-02 오전 7:00:02 +09:00"),
}


@pytest.mark.integration
@pytest.mark.parametrize("name", SAME)
def test_layouts_cultures_and_logs_change_nothing(name):
    assert in_full(read(SAME[name]).table) == in_full(read(NEW).table)


def test_lines_of_others_are_counted():
    assert read(SAME["interrupted"]).notes["other_lines"] == 5
    assert read(SAME["among logs"]).notes["other_lines"] == 6


@pytest.mark.integration
@pytest.mark.parametrize(
    ("broken", "found"),
    [
        (NEW[: NEW.index("Activity.Duration")], "cut off"),
        (NEW[: NEW.index("Activity.Events")], "no resource"),
        (NEW[NEW.index("Activity.Kind") :], "beginning"),
        (NEW.replace("00:00:02.5", "2.5"), "where a duration"),
        (NEW.replace("2026-03-01T", "2026-13-01T"), "where a date"),
        (NEW.replace("Server", "Sever"), "a span's kind"),
    ],
    ids=range(6),
)
def test_a_broken_activity_is_left_out_only_on_request(broken, found):
    with pytest.raises(TraceError, match=found) as caught:
        read(NEW + broken)
    assert int(caught.value.place.removeprefix("line ")) > NEW.count("\n")
    reading = read(NEW + broken, keep_going=True)
    assert (len(reading.table), len(reading.left_out)) == (1, 1)


def test_no_damage_is_a_traceback():
    dice = random.Random(1)
    for _ in range(count_examples(150)):
        at, put = dice.randrange(len(NEW)), dice.choice(["", "\n", "9" * 30, "-", " ", "٣"])
        try:
            outcome = read(NEW[:at] + put + NEW[at + dice.randrange(9) :]).path
        except TraceError as error:
            outcome = error.path
        assert outcome == "t"
