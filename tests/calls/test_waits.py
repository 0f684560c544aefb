"""Spans that only wait make no request slow; spans that look like them and work still do."""

from __future__ import annotations

from typing import Any

import pytest
from tests.support.span_worlds import Span, traced

from spanproof import critical_path
from spanproof.topics.speed.critical.report import content
from spanproof.topics.speed.critical.text import text
from spanproof.vocabulary.otlp import SpanKind

SECOND = 10**9
RECEIVE = {"messaging.operation.type": "receive"}
GONE = {"asgi.event.type": "http.disconnect"}


def span(
    written: str, start: int, end: int, parent: int = 0, more: dict[str, Any] | None = None
) -> Span:
    """`written` is "KIND name"; times are seconds; the parent is counted from 1."""
    kind, _, name = written.partition(" ")
    return Span(start * SECOND, end * SECOND, more or {}, name, SpanKind[kind], parent)


REQUEST = span("SERVER buy", 0, 9)
OTHER = span("SERVER pay", 0, 1)._replace(trace=2)
CASES = {  # spans, exclusive seconds, what was left out
    "a disconnect gives way to the call beside it": (
        [REQUEST, span("INTERNAL x", 1, 9, 1, GONE), span("CLIENT ask", 2, 8, 1)],
        {"ask": 6, "buy": 3},
        {"x": "client"},
    ),
    "a disconnect gives way to the handler": (
        [REQUEST, span("INTERNAL x", 1, 9, 1, GONE)],
        {"buy": 9},
        {"x": "client"},
    ),
    "a socket's silence is nobody's time": (
        [REQUEST, span("INTERNAL x", 1, 8, 1, {"asgi.event.type": "websocket.receive"})],
        {"buy": 2},
        {"x": "client"},
    ),
    "a named wait gives way to the calls beneath it": (
        [
            REQUEST,
            span("INTERNAL awaitAll", 0, 9, 1),
            span("CLIENT a", 1, 4, 1),
            span("CLIENT b", 4, 8, 1),
        ],
        {"b": 4, "a": 3, "buy": 2},
        {"awaitAll": "sibling"},
    ),
    "work of the same shape stays": (
        [REQUEST, span("INTERNAL render", 0, 9, 1), span("CLIENT a", 1, 8, 1)],
        {"render": 9},
        {},
    ),
    "a named wait beside little else stays": (
        [REQUEST, span("INTERNAL wait for lock", 0, 9, 1), span("CLIENT a", 1, 2, 1)],
        {"wait for lock": 9},
        {},
    ),
    "a request does wait for its reply": (
        [REQUEST, span("INTERNAL do", 0, 9, 1), span("CLIENT reply", 3, 9, 2, RECEIVE)],
        {"reply": 6, "do": 3},
        {},
    ),
    "a poll after a call is not beside it": (
        [REQUEST, span("CLIENT a", 0, 4, 1), span("CLIENT reply", 4, 9, 1, RECEIVE)],
        {"reply": 5, "a": 4},
        {},
    ),
    "a broker's poll is known by the newer name of its system": (
        [span("CLIENT poll", 0, 9, 0, {"messaging.system.name": "kafka"}), OTHER],
        {"pay": 1},
        {"poll": "queue"},
    ),
    "a poll goes with what carries it": (
        [
            span("CLIENT x", 0, 9, 0, RECEIVE),
            span("CLIENT GET", 1, 8, 1),
            span("SERVER next", 2, 7, 2),
            OTHER,
        ],
        {"pay": 1},
        {"x": "queue", "GET": "queue", "next": "queue"},
    ),
    "the handler below a poll stays": (
        [
            span("CLIENT x", 0, 9, 0, RECEIVE),
            span("CONSUMER handle", 6, 9, 1),
            span("CLIENT save", 7, 9, 2),
        ],
        {"save": 2, "handle": 1},
        {"x": "queue"},
    ),
    "the handler after a poll is the request": (
        [span("CONSUMER poll", 0, 6), span("INTERNAL a", 6, 7, 1), span("INTERNAL b", 7, 9, 1)],
        {"b": 2},
        {"poll": "queue"},
    ),
    "so is a handler that starts just before the poll ends": (
        [
            span("CONSUMER x", 0, 5, 0, RECEIVE),
            span("CONSUMER a", 4, 9, 1),
            span("CLIENT b", 5, 9, 2),
        ],
        {"b": 4, "a": 1},
        {"x": "queue"},
    ),
    "a handler that sticks out a little hides no others": (
        [
            span("CONSUMER x", 0, 8, 0, RECEIVE),
            span("CONSUMER a", 1, 5, 1),
            span("CONSUMER b", 5, 9, 1),
        ],
        {"a": 4, "b": 3},
        {"x": "queue"},
    ),
    "a worker's loop is not charged for its poll": (
        [span("INTERNAL loop", 0, 9), span("CLIENT BRPOP", 0, 6, 1), span("INTERNAL a", 6, 8, 1)],
        {"a": 2, "loop": 1},
        {"BRPOP": "queue"},
    ),
    "a heartbeat": (
        [span("CLIENT KeepAlive", 0, 5), OTHER],
        {"pay": 1},
        {"KeepAlive": "heartbeat"},
    ),
    "an open stream": (
        [span("SERVER Prices/StreamAll", 0, 60, 0, {"rpc.system": "grpc"}), OTHER],
        {"pay": 1},
        {"Prices/StreamAll": "stream"},
    ),
    "an upgraded connection": (
        [span("SERVER GET", 0, 60, 0, {"http.response.status_code": 101}), OTHER],
        {"pay": 1},
        {"GET": "stream"},
    ),
    "a short stream, and a long request, stay": (
        [span("SERVER Watch", 0, 5), span("SERVER stopwatch", 0, 60)._replace(trace=2)],
        {"stopwatch": 60, "Watch": 5},
        {},
    ),
    "a slow request is no stream for a word in its name": (
        [
            span("SERVER POST /news/subscribe", 0, 15),
            span("SERVER POST /poll/{id}/vote", 0, 12)._replace(trace=2),
        ],
        {"POST /news/subscribe": 15, "POST /poll/{id}/vote": 12},
        {},
    ),
    "nor is an RPC that calls something": (
        [
            span("SERVER News/Subscribe", 0, 15, 0, {"rpc.system": "grpc"}),
            span("CLIENT a", 1, 2, 1),
        ],
        {"News/Subscribe": 14, "a": 1},
        {},
    ),
    "an RPC that only watches": (
        [span("CLIENT etcd/Watch", 0, 15, 0, {"rpc.system": "grpc"}), OTHER],
        {"pay": 1},
        {"etcd/Watch": "stream"},
    ),
    "a long poll": (
        [span("SERVER GET /longpoll", 0, 30), OTHER],
        {"pay": 1},
        {"GET /longpoll": "stream"},
    ),
    "a heartbeat that works stays": (
        [span("SERVER POST /heartbeat", 0, 5), span("CLIENT a", 1, 2, 1)],
        {"POST /heartbeat": 4, "a": 1},
        {},
    ),
    "work is no wait for a word in its name": (
        [REQUEST, span("INTERNAL receive_payment", 0, 9, 1), span("CLIENT a", 1, 8, 1)],
        {"receive_payment": 9},
        {},
    ),
    "a root named just poll": ([span("INTERNAL poll", 0, 5), OTHER], {"pay": 1}, {"poll": "queue"}),
    "waits alone are shown": ([span("CLIENT x", 0, 9, 0, RECEIVE)], {"x": 9}, {}),
}


@pytest.mark.integration
@pytest.mark.parametrize("case", CASES)
def test_what_counts(case: str) -> None:
    spans, seconds, waits = CASES[case]
    report = critical_path(traced(spans))
    assert {r.operation[1]: r.exclusive_ns / SECOND for r in report.by_operation} == seconds
    assert {wait.operation[1]: wait.reason for wait in report.waits} == waits
    assert sum(trace.critical_path_ns for trace in report.traces) == report.total_ns
    assert report.without_path == 0
    assert next(iter(seconds)) in text(report).splitlines()[0]


def test_what_was_left_out_is_said_and_can_be_kept() -> None:
    table = traced([span("CLIENT x", 0, 9, 0, RECEIVE), OTHER])
    report = critical_path(table, what_if="x=50%")
    assert "left out: 1 waiting span, 1 whole trace (--keep-waits" in text(report)
    assert content(report)["waits"] == [
        {"service": "", "operation": "x", "reason": "queue", "spans": 1, "duration_ns": 9 * SECOND}
    ]
    assert report.what_if[0].gain_ns == 0
    kept = critical_path(table, keep_waits=True)
    assert (kept.by_operation[0].operation[1], kept.total_ns, kept.waits) == ("x", 10 * SECOND, ())
