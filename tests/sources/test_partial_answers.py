"""Backends that cap, cut or fail their answers: all is fetched, or the report is no pass."""

from __future__ import annotations

import json
from itertools import count
from time import time_ns

import pytest
from tests.support import stand_ins
from tests.support.backends import running_stand_in, set_limits
from tests.support.otlp_spans import load_spans, make_span, read_times, to_request
from tests.support.paths import ROOT
from tests.support.traffic import BEGIN, END, SECOND, list_spans, make_traffic, select_plainly
from tests.support.transcript import Folder
from tests.support.web import serving

import spanproof
from spanproof import Filter, Verdict
from spanproof.findings.durations import moment
from spanproof.formats.timestamps import rfc3339_ns
from spanproof.guards.http import Client

pytestmark = [pytest.mark.integration, pytest.mark.compiled]
TRAFFIC = make_traffic()
WHOLE = Filter(since=BEGIN, until=END)
SHOP = ROOT / "examples/shop/recorded"


@pytest.fixture(autouse=True)
def _no_pauses(monkeypatch):
    monkeypatch.setattr(Client, "_pause", lambda _self, _seconds: False)


def check(kind, answer, where=WHOLE):
    with serving(answer) as site:
        return spanproof.check(f"{kind}={site.url}", only="structure", where=where)


@pytest.mark.extended
@pytest.mark.parametrize(("kind", "cap"), [("tempo", 20), ("tempo", 77), ("zipkin", 10)])
def test_a_cap_that_the_server_does_not_mention_is_found_out(kind, cap):
    short = [s for s in make_traffic() if s.span["name"] == "call"]
    with running_stand_in(kind, short, cap=cap) as source:
        recording = spanproof.Recording(source, where=WHOLE)
        assert (list_spans(recording.spans), recording.left_out) == (select_plainly(short), ())


@pytest.mark.extended
@pytest.mark.parametrize("kind", ["tempo", "zipkin"])
def test_a_silent_cap_within_one_instant_is_no_pass(kind):
    crowd = [make_span(1000 + n, 1, "crowd", "at once", BEGIN + SECOND, 1000) for n in range(60)]
    short = [s for s in TRAFFIC if s.span["name"] == "call"]
    roots = [s._replace(span={**s.span, "parentSpanId": ""}) for s in short]
    report = check(kind, getattr(stand_ins, kind.title())(crowd + roots, cap=20))
    assert report.verdict is Verdict.UNKNOWN
    assert "returns only 20 traces at a time" in report.text()


@pytest.mark.extended
def test_a_limit_that_counts_rows_of_an_index_is_found_out():
    """As in Jaeger on Cassandra: the larger the traces, the fewer of them come."""
    spans = [
        make_span(n, k, "web", "get", BEGIN + n * SECOND + k, 1000)
        for n in range(1, 121)
        for k in range(1, 21 if n < 60 else 2)
    ]

    def answer(asked):
        if "services" in asked.path:
            return {"services": ["web"]}
        start, end = (rfc3339_ns(asked.query[f"query.startTime{e}"], "") for e in ("Min", "Max"))
        rows = [each for each in spans if start <= read_times(each)[0] < end]
        ids = {each.span["traceId"] for each in rows[-150:]}
        return {"result": to_request([each for each in spans if each.span["traceId"] in ids])}

    with serving(answer) as site:
        found = spanproof.read(f"jaeger={site.url}", where=WHOLE)
    assert list_spans(found) == select_plainly(spans)


@pytest.mark.extended
def test_a_silent_cap_is_no_pass_even_if_all_traces_are_in_one_burst():
    burst = [make_span(n, 1, "web", "get", BEGIN + n * 10**6, 1000) for n in range(1, 61)]
    long = make_span(99, 1, "web", "get", BEGIN + 62 * 10**6, 30 * SECOND)
    assert check("tempo", stand_ins.Tempo(burst, cap=20)).verdict is Verdict.UNKNOWN
    first = stand_ins.Tempo(burst[:20])  # always the same ones, as many as its default limit
    assert check("tempo", first).verdict is Verdict.UNKNOWN
    assert check("tempo", stand_ins.Tempo(burst)).verdict is Verdict.HOLDS
    capped = check("zipkin", stand_ins.Zipkin([*burst, long], cap=10))
    assert capped.verdict is Verdict.UNKNOWN or capped.n_traces == 61


@pytest.mark.extended
def test_tempos_own_limit_is_adopted():
    report = check("tempo", stand_ins.Tempo(TRAFFIC, limit_max=50))
    assert (report.verdict, report.n_traces) == (Verdict.HOLDS, 150)


def test_live_traffic_is_not_chased():
    """A trace begins during every request, as when Jaeger traces its own."""
    tempo = stand_ins.Tempo([], cutoff_s=None)

    def answer(asked):
        span = make_span(len(tempo.traces) + 1, 1, "web", "get", next(clock), 1000)
        tempo.traces[span.span["traceId"]].append(span)
        assert len(tempo.traces) < 200
        return tempo(asked)

    clock = count(time_ns() - 20 * SECOND, SECOND)
    assert check("tempo", answer, None).n_traces < 100


def test_convert_says_that_it_saved_a_part(tmp_path):
    with serving(_change_tempo(TRAFFIC[3].span["traceId"], lambda _a: (404, b""))) as site:
        line = f"convert --from tempo={site.url} --since 2023-11-14 --until 2023-11-16 out.json"
        assert Folder(tmp_path).run(f"spanproof {line}").status == 3


def test_a_range_longer_than_tempo_allows_is_split():
    with running_stand_in("tempo", TRAFFIC, range_max_s=1000) as source:
        assert list_spans(spanproof.read(source, where=WHOLE)) == select_plainly(TRAFFIC)


def test_ranges_of_many_days_are_searched_to_their_beginning():
    where = Filter(since=BEGIN - SECOND, until=BEGIN + 20 * 86_400 * SECOND)
    for kind in ("tempo", "zipkin"):
        with running_stand_in(kind, TRAFFIC[:30]) as source:
            assert list_spans(spanproof.read(source, where=where)) == select_plainly(TRAFFIC[:30])


def test_zipkin_gives_a_long_trace_that_no_part_of_the_range_contains(monkeypatch):
    set_limits(monkeypatch, page_size=10, window_ns_max=1000 * SECOND, margin_after_ns=0)
    spans = [make_span(n, 1, "db", "get", BEGIN + n * SECOND, 1000) for n in range(40, 70)]
    spans += [
        make_span(1, 1, "web", "slow", BEGIN + SECOND, 100 * SECOND),
        make_span(1, 2, "db", "late", BEGIN + 60 * SECOND, 30 * SECOND, parent=1),
    ]
    with running_stand_in("zipkin", spans) as source:
        for service in ((), "db"):  # the range is divided between the long trace's two spans
            where = Filter(service=service, since=BEGIN, until=BEGIN + 1030 * SECOND)
            assert list_spans(spanproof.read(source, where=where)) == select_plainly(spans)


def _change_tempo(path, change):
    tempo = stand_ins.Tempo(TRAFFIC[:30], range_max_s=0)
    return lambda asked: change(tempo(asked)) if path in asked.path else tempo(asked)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("path", "change", "reason"),
    [
        ("search", lambda a: a | {"metrics": {"totalJobs": 9, "completedJobs": 7}}, "7 of 9 jobs"),
        (
            TRAFFIC[3].span["traceId"],
            lambda a: json.loads(a) | {"status": "PARTIAL", "message": "too large"},
            'Tempo returned a partial trace: "too large"',
        ),
        (TRAFFIC[3].span["traceId"], lambda _a: (404, b""), "1 trace that the search found cannot"),
        (TRAFFIC[3].span["traceId"], lambda _a: {"trace": {}}, "1 trace that the search found"),
    ],
)
def test_what_tempo_leaves_out_is_named(path, change, reason):
    report = check("tempo", _change_tempo(path, change))
    assert report.verdict is Verdict.UNKNOWN
    assert reason in report.text()


def test_a_server_that_fails_midway_leaves_what_was_fetched(monkeypatch):
    set_limits(monkeypatch, page_size=20)
    zipkin, answers = stand_ins.Zipkin(TRAFFIC), iter(range(2))
    report = check("zipkin", lambda a: (503, b"busy") if next(answers, None) is None else zipkin(a))
    assert (report.verdict, report.n_traces >= 20) == (Verdict.UNKNOWN, True)
    assert 'not everything was fetched: the server answered 503: "busy" (4 attempts)' in str(report)


def test_a_server_that_ignores_times_ends_the_search(monkeypatch):
    set_limits(monkeypatch, page_size=20)
    every = list(stand_ins.Zipkin(TRAFFIC).traces.values())
    assert check("zipkin", lambda _asked: every[:20]).verdict is Verdict.UNKNOWN
    assert check("zipkin", lambda _asked: every[:19]).verdict is Verdict.HOLDS


def test_an_id_from_a_server_never_becomes_a_path():
    with pytest.raises(spanproof.TraceError, match="not hexadecimal"):
        check("tempo", lambda _asked: {"traces": [{"traceID": "../../flush"}]})


@pytest.mark.parametrize("kind", ["jaeger", "tempo", "zipkin", "clickhouse"])
@pytest.mark.parametrize(
    "answer", [b"<html><title>Sign in</title>", b"Ok.", (404, b"no"), {"a": 1}]
)
def test_another_server_is_an_error(kind, answer):
    with pytest.raises(spanproof.SpanproofError, match=f"^{kind}=http"):
        check(kind, lambda _asked: answer)


def test_an_error_after_clickhouses_rows_is_an_error():
    body = b"PAR1 rows\r\n__exception__\r\nxy\r\nCode: 241. DB::Exception: memory\r\n9 xy\r\n"
    with pytest.raises(spanproof.TraceError, match=r"the query failed: .Code: 241"):
        check("clickhouse", lambda asked: body if b"Parquet" in asked.body else b"")


def test_jaeger_is_searched_by_service_in_all_spellings_and_without_its_own_traces():
    def answer(asked):
        if asked.path == "/jaeger/api/v3/services":
            return {"services": ["web", "jaeger-all-in-one"]}
        given = asked.query
        assert given["query.serviceName"] == given["query.service_name"] == "web"
        assert given["query.rawTraces"] == given["query.raw_traces"] == "true"
        assert given["query.searchDepth"] == given["query.num_traces"]
        return {"result": to_request(TRAFFIC[:3])}

    with serving(answer) as site:
        report = spanproof.check(f"jaeger={site.url}/jaeger/", where=WHOLE)
    assert report.n_traces == 1
    assert "note: Jaeger's traces of itself were skipped" in report.text()


@pytest.mark.parametrize("service", [None, "jaeger"])
def test_a_new_jaeger_that_does_not_list_itself_yet_is_fetched_only_by_name(service):
    own = [make_span(n, 1, "jaeger", "/api/v3/traces", n, 1000) for n in (BEGIN + 1, END + 1)]
    jaeger = stand_ins.Jaeger([*TRAFFIC[:3], *own])

    def answer(asked):
        return {"services": ["web"]} if asked.path.endswith("/services") else jaeger(asked)

    with serving(answer) as site:
        where = Filter(service=service or (), since=BEGIN, until=END)
        found = list_spans(spanproof.read(f"jaeger={site.url}", where=where))
        text = spanproof.check(f"jaeger={site.url}", where=where).text()
    assert found == select_plainly(own[:1] if service else TRAFFIC[:3])
    assert ("traces of itself were skipped" in text) == (not service)
    assert service or "window" not in text


def test_traceql_is_sent_unchanged_and_only_to_tempo():
    query = '{ name = "post /order" }'
    where = Filter(query=query, service="cart", since=BEGIN, until=END)
    with serving(stand_ins.Tempo(TRAFFIC)) as site:
        found = list_spans(spanproof.read(f"tempo={site.url}", where=where))
        assert {asked.query["q"] for asked in site.requests[1:] if "q" in asked.query} == {query}
        for other in (f"zipkin={site.url}", SHOP / "one.jsonl.gz"):
            with pytest.raises(spanproof.UsageError, match="tempo=URL"):
                spanproof.check(other, where=where)
    both = {*select_plainly(TRAFFIC, ["cart"])} & {*select_plainly(TRAFFIC, (), ["post /order"])}
    assert found == sorted(both)


def test_a_trace_that_is_still_arriving_lacks_no_parent():
    for age_s, counts in ((-5, {}), (1800, {"structure.missing_parent": 1})):
        child = make_span(1, 2, "db", "query", time_ns() - age_s * SECOND, 1000, parent=1)
        report = check("tempo", stand_ins.Tempo([child], cutoff_s=None), None)
        assert report.counts == counts
        assert "note: fetched the traces since 20" in report.text()


@pytest.mark.extended
def test_why_fetches_the_minutes_around_a_time_of_day_from_a_named_source(tmp_path):
    at_ns = (time_ns() - 5 * 3600 * SECOND) // (60 * SECOND) * 60 * SECOND
    spans = []
    for name, offset_s in (("crash", -3000), ("healthy", -60), ("slow", 5)):
        path = SHOP / f"{name}.jsonl.gz"
        first_ns = min(read_times(each)[0] for each in load_spans(path))
        spans += load_spans(path, at_ns + offset_s * SECOND - first_ns)
    folder = Folder(tmp_path)
    with running_stand_in("tempo", spans) as source:
        url = source.partition("=")[2]
        (tmp_path / "spanproof.toml").write_text(f'[sources.prod]\ntempo = "{url}"\n')
        answer = folder.run(f"spanproof why --from prod --at {moment(at_ns)[11:16]}")
        command = answer.out.partition("  bad: ")[2].partition("\n")[0].partition(": ")[2]
        assert command.startswith("spanproof show --from prod --trace ")
        assert "ask price service" in folder.run(command).out
    assert answer.status == 1
    assert "comes from catalogue-1 · ask price service" in answer.out.partition("\n")[0]
