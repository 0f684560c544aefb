"""The limits in the source of Tempo, Zipkin and Jaeger: every span arrives, or nothing passes."""

from __future__ import annotations

from dataclasses import replace
from time import time_ns

import pytest
from tests.support import stand_ins
from tests.support.backends import set_limits
from tests.support.otlp_spans import make_span, to_request
from tests.support.traffic import BEGIN, END, SECOND, list_spans, select_plainly
from tests.support.web import serving

import spanproof
from spanproof import Filter, Verdict
from spanproof.sources import fetching, zipkin

pytestmark = [pytest.mark.integration, pytest.mark.compiled]
WHOLE = Filter(since=BEGIN, until=END)
DAY = 86_400 * SECOND


def make_traces(starts, n_spans=1, step_ns=1000, first=1):
    """A root of the service web for each start, and its calls to db."""
    return [
        make_span(n, k + 1, "db" if k else "web", "get", start + k * step_ns, 1000, min(k, 1))
        for n, start in enumerate(starts, first)
        for k in range(n_spans)
    ]


def make_recent(ages_s):
    now_ns = time_ns() // 1000 * 1000
    return make_traces(now_ns - age_s * SECOND for age_s in ages_s)


def fetch(kind, server, where=None, **options):
    """(the recording, the requests)."""
    with serving(server) as site:
        recording = spanproof.Recording(f"{kind}={site.url}", where=where, **options)
        len(recording.spans)
    return recording, site.requests


def assert_whole(recording, spans):
    assert (list_spans(recording.spans), recording.left_out) == (select_plainly(spans), ())


def assert_no_pass(recording, reason):
    report = spanproof.check(recording, only="structure")
    assert report.verdict is Verdict.UNKNOWN
    assert reason in " ".join(report.text().split())


@pytest.fixture
def make_tempo(monkeypatch):
    """Its clock advances while the client waits."""

    def make(spans, **options):
        tempo = stand_ins.Tempo(spans, **options)
        monkeypatch.setattr(
            fetching, "sleep", lambda s: setattr(tempo, "ahead_s", tempo.ahead_s + s)
        )
        return tempo

    return make


@pytest.mark.extended
@pytest.mark.parametrize(
    "options",
    [{}, {"cutoff_s": 0}, {"cutoff_s": None}, {"cutoff_s": 55}, {"range_max_s": 0}],
    ids=["3", "2.10", "2.9", "longer cutoff", "any range"],
)
def test_a_busy_tempo_gives_all_traces_up_to_now_in_few_searches(options, make_tempo, monkeypatch):
    set_limits(monkeypatch, page_size=10)
    spans = make_recent([1, 12, 29, 31, 50, *range(60, 1200, 40)])
    recording, requests = fetch("tempo", make_tempo(spans, **options))
    assert_whole(recording, spans)
    assert sum(asked.path == "/api/search" for asked in requests) < 40


def test_the_wait_for_tempo_is_announced_and_only_for_recent_times(waits):
    tempo, told = stand_ins.Tempo(make_recent([100, 200])), []
    fetch("tempo", tempo, Filter(until="40s"))
    assert waits == []
    fetch("tempo", tempo, progress=told.append)
    assert len(waits) == 1
    assert any("s until Tempo can find the newest traces; --until 3" in line for line in told)


def test_a_check_just_after_a_test_finds_its_only_trace(make_tempo):
    spans = make_recent([1])
    assert_whole(fetch("tempo", make_tempo(spans), Filter(since="10s"))[0], spans)


@pytest.mark.parametrize(
    ("options", "reason"),
    [({}, "Tempo does not search the last 30"), ({"range_max_s": 0}, "traces of another time")],
)
def test_a_cutoff_that_is_too_long_to_wait_for_is_no_pass(options, reason, make_tempo):
    tempo = make_tempo(make_recent([100, 400, 500, 600]), cutoff_s=300, **options)
    assert_no_pass(fetch("tempo", tempo)[0], reason)


def test_tempo_is_searched_up_to_its_own_time_if_our_clock_is_behind(make_tempo):
    tempo = make_tempo(spans := make_recent([-200, -100, 100]))
    tempo.ahead_s = 300
    assert_whole(fetch("tempo", tempo)[0], spans)


@pytest.mark.parametrize("kind", ["jaeger", "zipkin"])
def test_traces_of_a_clock_that_is_ahead_come_without_paging(kind, monkeypatch):
    set_limits(monkeypatch, page_size=10)
    spans = make_recent([100, *range(-7300, -7200)])
    server = getattr(stand_ins, kind.title())(spans)
    recording, requests = fetch(kind, server)
    assert_whole(recording, spans)
    assert sum(asked.path.endswith("/traces") for asked in requests) < 15
    set_limits(monkeypatch, page_size_max=50)
    assert_no_pass(fetch(kind, server)[0], "returns only 50 traces at a time")


def test_a_silent_cap_on_traces_of_a_clock_that_is_ahead_is_no_pass():
    server = stand_ins.Zipkin(make_recent(range(-7230, -7200)), cap=12)
    assert_no_pass(fetch("zipkin", server)[0], "returns only 12 traces at a time")


def test_live_traffic_that_fills_an_answer_is_the_edge_of_a_window():
    jaeger = stand_ins.Jaeger(make_recent([100, *range(-220, -200)]), depth_max=10)
    recording, _ = fetch("jaeger", jaeger)
    assert (recording.left_out, recording.is_window) == ((), True)
    assert "only some of the traces dated just after" in spanproof.check(recording).text()


def test_traces_more_than_a_day_ahead_are_mentioned():
    recording, _ = fetch("jaeger", stand_ins.Jaeger(make_recent([100, -2 * 86_400])))
    assert "more than a day ahead were not fetched" in spanproof.check(recording).text()


def test_a_window_is_not_split_for_traces_outside_it(monkeypatch):
    set_limits(monkeypatch, page_size=10)
    spans = make_traces(range(BEGIN, BEGIN + 30 * SECOND, SECOND))
    jaeger = stand_ins.Jaeger(spans)
    always = {
        "query.startTimeMin": "1970-01-01T00:00:00Z",
        "query.startTimeMax": "2200-01-01T00:00:00Z",
    }
    recording, requests = fetch(
        "jaeger", lambda a: jaeger(a._replace(query=a.query | always)), WHOLE
    )
    assert_whole(recording, spans)
    assert len(requests) < 45


def test_names_that_the_server_ignores_are_applied_to_its_answer(monkeypatch):
    set_limits(monkeypatch, page_size=10)
    spans = make_traces(range(BEGIN, BEGIN + 30 * SECOND, SECOND))
    spans += make_traces([BEGIN + 5000], 2, first=99)
    tempo = stand_ins.Tempo(spans)
    where = Filter(service="db", since=BEGIN, until=END)
    recording, _ = fetch("tempo", lambda a: tempo(a._replace(query=a.query | {"q": "{}"})), where)
    assert_whole(recording, spans[-2:])


@pytest.mark.parametrize("other", [2 << 64 | 0xF, 1 << 64 | 0xA])
def test_another_trace_than_the_one_asked_for_is_not_taken(other):
    wanted, sent = 2 << 64 | 0xA, {"trace": to_request(make_traces([BEGIN], first=other))}
    with pytest.raises(spanproof.UsageError, match="there is no trace"):
        fetch("tempo", lambda _asked: sent, trace=f"{wanted:032x}")
    tempo = stand_ins.Tempo(make_traces([BEGIN, BEGIN + SECOND], first=wanted))
    recording, _ = fetch("tempo", lambda a: sent if f"{wanted:x}" in a.path else tempo(a), WHOLE)
    assert len(recording.spans) == 1
    assert_no_pass(recording, "1 trace that the search found cannot be fetched")


@pytest.mark.extended
@pytest.mark.parametrize("api", ["/api/v3", "/api"])
@pytest.mark.parametrize("store", ["memory", "clickhouse"])
def test_the_search_depth_is_lowered_to_that_of_jaegers_store(store, api):
    spans = make_traces([*range(BEGIN, BEGIN + 20 * SECOND, SECOND), *[BEGIN + 99 * SECOND] * 12])
    jaeger = stand_ins.Jaeger(spans, store=store, depth_max=13, api=api)
    assert_whole(fetch("jaeger", jaeger, WHOLE)[0], spans)
    jaeger.depth_max = 11
    assert_no_pass(fetch("jaeger", jaeger, WHOLE)[0], "returns only 11 traces at a time")


@pytest.fixture
def _small_caps(monkeypatch):
    """100 spans on Elasticsearch, and 200 on Cassandra."""
    monkeypatch.setattr(zipkin, "_ELASTICSEARCH_SPANS", 100)
    monkeypatch.setattr(
        zipkin.Zipkin, "limits", replace(zipkin.Zipkin.limits, span_caps=(100, 200))
    )


@pytest.mark.extended
@pytest.mark.usefixtures("_small_caps")
@pytest.mark.parametrize(
    ("store", "spans_max", "service"), [("elasticsearch", 100, ()), ("cassandra", 200, "db")]
)
def test_an_answer_that_zipkin_cuts_is_fetched_again(store, spans_max, service):
    spans = make_traces(range(BEGIN, BEGIN + 45 * SECOND, SECOND), 5, 10**8)
    spans += make_traces([BEGIN + 500 * SECOND], spans_max - 1, first=999)
    server = stand_ins.Zipkin(spans, store=store, spans_max=spans_max)
    assert_whole(fetch("zipkin", server, Filter(service=service, since=BEGIN, until=END))[0], spans)


@pytest.mark.usefixtures("_small_caps")
def test_a_long_trace_does_not_keep_a_busy_elasticsearch_from_being_split():
    spans = make_traces(range(BEGIN, BEGIN + 60 * SECOND, SECOND), 4)
    spans += [make_span(999, 999, "db", "slow", BEGIN + 59 * SECOND, 90 * SECOND)]
    server = stand_ins.Zipkin(spans, store="elasticsearch", spans_max=100)

    def without_trace_many(asked):
        return (404, b"") if "Many" in asked.path else server(asked)

    where = Filter(service="db", since=BEGIN, until=END)
    assert_whole(fetch("zipkin", without_trace_many, where)[0], spans)


@pytest.mark.usefixtures("_small_caps")
def test_an_answer_that_has_the_size_of_a_cap_by_chance_loses_nothing(monkeypatch):
    set_limits(monkeypatch, page_size=50)
    spans = make_traces(range(BEGIN, BEGIN + 80 * SECOND, SECOND), 2, 3 * SECOND)
    where = Filter(service="db", since=BEGIN, until=END)
    assert_whole(fetch("zipkin", stand_ins.Zipkin(spans), where)[0], spans)


@pytest.mark.usefixtures("_small_caps")
def test_a_trace_that_alone_reaches_the_cap_is_named():
    spans = make_traces([BEGIN], first=1) + make_traces([BEGIN + 29 * SECOND], 150, 10**7, first=2)
    server = stand_ins.Zipkin(spans, store="elasticsearch", spans_max=100)
    reason = f"trace {2:016x} may have more than the 100 spans that Zipkin reads from Elasticsearch"
    assert_no_pass(fetch("zipkin", server, trace=f"{2:032x}")[0], reason)
    recording, requests = fetch("zipkin", server, WHOLE)
    assert_no_pass(recording, reason)
    assert (len(recording.left_out), len(requests) < 35) == (1, True)
    assert len(recording.spans) == 101
    with serving(server) as site:
        for path in (f"trace/{2:016x}", f"traces?endTs={END // 10**6}&lookback=86400000"):
            assert_no_pass(spanproof.Recording(f"{site.url}/api/v2/{path}"), "more than the 100")


def test_elasticsearchs_real_cap_is_declared():
    spans = [{"traceId": f"{1:016x}", "id": f"{n + 1:016x}"} for n in range(10_000)]
    recording, _ = fetch("zipkin", lambda _asked: spans, trace=f"{1:032x}")
    assert "10,000 spans" in str(recording.left_out[0])


def test_a_trace_that_spans_two_daily_indices_is_whole():
    midnight = BEGIN // DAY * DAY
    spans = make_traces([midnight - SECOND], 2, 700 * SECOND // 2)
    spans += make_traces([midnight + 800 * SECOND], first=2)
    spans += [make_span(1, 3, "db", "late", midnight + 700 * SECOND, 1000, parent=1)]
    where = Filter(since=midnight + 650 * SECOND, until=midnight + 900 * SECOND)
    assert_whole(fetch("zipkin", stand_ins.Zipkin(spans, store="elasticsearch"), where)[0], spans)
