"""What every backend must do, against the real programs where they can be had.

Each backend is one test that starts its server once, so that workers do not each start all five.
"""

from __future__ import annotations

import json

import pytest
from tests.support.backends import BACKENDS, run_sql, set_limits
from tests.support.otlp_spans import load_spans, make_span, read_times
from tests.support.paths import ROOT
from tests.support.traffic import (
    AWKWARD,
    BEGIN,
    END,
    N_TRACES,
    SECOND,
    SHORT_ID,
    list_spans,
    make_traffic,
    select_plainly,
)
from tests.support.transcript import Folder

import spanproof
from spanproof import Filter, Verdict

pytestmark = pytest.mark.integration

TRAFFIC = make_traffic()
LATER = END + 3600 * SECOND
CROWD = [make_span(1000 + n, 1, "crowd", "at once", LATER, 10**6) for n in range(50)]
WHOLE = {"since": BEGIN, "until": END}
SHOP = ROOT / "examples/shop/recorded"
FAULTS = "demo healthy clock-set deadlock race lost stale small-pool time-zone".split()  # noqa: SIM905


@pytest.mark.extended
@pytest.mark.parametrize("kind", BACKENDS)
@pytest.mark.compiled
def test_a_backend_keeps_the_contract(kind, monkeypatch, tmp_path):
    set_limits(monkeypatch, page_size=40)
    with BACKENDS[kind](TRAFFIC + CROWD) as source:
        assert_filters_select_as_the_twin(source)
        assert_one_trace_is_found_without_a_range(source)
        assert_answers_repeat(source)
        assert_nothing_found_is_an_error(source)
        assert_a_limit_is_no_pass(source, monkeypatch)
        assert_the_commands_read_it(source, Folder(tmp_path))


def assert_filters_select_as_the_twin(source):
    """Full answers are split, traces stay whole, times stay raw, and names stay text."""
    for where in (
        WHOLE,
        WHOLE | {"service": ["cart", AWKWARD]},
        WHOLE | {"service": ["web"], "operation": ["post /order"]},
        {
            "operation": ["reply"],
            "since": BEGIN + 1050 * SECOND + 7,
            "until": BEGIN + 1110 * SECOND,
        },
        {"since": END, "until": LATER + SECOND},  # more at one instant than a page holds
    ):
        recording = spanproof.Recording(source, where=Filter(**where))
        assert list_spans(recording.spans) == select_plainly(TRAFFIC + CROWD, **where), where
        assert recording.left_out == ()
        assert recording.is_window


def assert_one_trace_is_found_without_a_range(source):
    trace = TRAFFIC[3].span["traceId"]
    for given in (trace, trace.upper(), f"{SHORT_ID:x}", f"{SHORT_ID:016x}"):
        found = list_spans(spanproof.Recording(source, trace=given).spans)
        assert found == [s for s in select_plainly(TRAFFIC) if int(s[0], 16) == int(given, 16)]
    assert len(spanproof.Recording(source, trace=trace[:8], where=Filter(**WHOLE)).spans) == 3


def assert_answers_repeat(source):
    first, second = (spanproof.read(source, where=Filter(**WHOLE)) for _ in range(2))
    first.validate()
    assert first.equals(second)


def assert_nothing_found_is_an_error(source):
    with pytest.raises(spanproof.UsageError, match="no trace has a span of 'nobody' since 2023"):
        spanproof.check(source, where=Filter(service="nobody", **WHOLE))
    with pytest.raises(spanproof.UsageError, match="widen the range with --since"):
        spanproof.check(source)
    with pytest.raises(spanproof.UsageError, match="there is no trace f+"):  # noqa: RUF043
        spanproof.check(source, trace="f" * 32)


def assert_a_limit_is_no_pass(source, monkeypatch):
    whole = spanproof.check(source, only="structure", where=Filter(**WHOLE))
    assert (whole.verdict, whole.n_traces) == (Verdict.HOLDS, N_TRACES)
    limit = whole.inputs[0].bytes * 2 // 3
    cut = spanproof.check(source, only="structure", where=Filter(**WHOLE), max_bytes=limit)
    assert cut.verdict is Verdict.UNKNOWN
    assert "--max-bytes" in cut.text()
    assert cut.inputs[0].spans == 3 * cut.n_traces < 3 * N_TRACES
    with monkeypatch.context() as patch:
        set_limits(patch, page_size_max=40)
        crowded = spanproof.check(source, where=Filter(since=END, until=LATER + SECOND))
    assert crowded.verdict is Verdict.UNKNOWN
    assert "returns only 40 traces at a time" in crowded.text()


def assert_the_commands_read_it(source, folder):
    chosen = f"--from {source} --since 2023-11-14 --until 2023-11-15T00:14 --service cart"
    expected = select_plainly(TRAFFIC, ["cart"])
    assert folder.run(f"spanproof convert {chosen} cart.json").status == 0
    assert list_spans(spanproof.read(folder.path / "cart.json")) == expected
    (read,) = json.loads(folder.run(f"spanproof check {chosen} --json").out)["inputs"]
    assert (read["path"], read["spans"]) == (source, len(expected))
    assert (
        "fetched the traces of 'cart'" in folder.run(f"spanproof check {chosen} --format sarif").out
    )
    assert "post /order" in folder.run(f"spanproof critical-path {chosen} --until last").out
    assert "reply" in folder.run(f"spanproof show --from {source} {expected[0][0]}").out


@pytest.mark.extended
@pytest.mark.parametrize("kind", ["jaeger", "clickhouse", "serve", "tempo"])
@pytest.mark.compiled
def test_the_shop_gives_the_findings_of_its_files(kind):
    """Its runs lie weeks apart in one store, so each is known to be whole."""
    files = [SHOP / f"{fault}.jsonl.gz" for fault in FAULTS]
    runs = [load_spans(path, -n * 20 * 86_400 * SECOND) for n, path in enumerate(files, 1)]
    with BACKENDS[kind]([each for spans in runs for each in spans]) as source:
        for path, spans in zip(files, runs, strict=True):
            starts = [read_times(each)[0] for each in spans]
            fetched = spanproof.check(
                source, where=Filter(since=min(starts), until=max(starts) + 1)
            )
            expected = spanproof.check(path)
            assert (fetched.verdict, fetched.counts) == (expected.verdict, expected.counts), path
            assert fetched.inputs[0].spans == len(spans)
            lost = {c.check for c in expected.checks} - {c.check for c in fetched.checks}
            assert lost <= {"log", "metric"}
            assert "log records" in fetched.text().partition("\nnote: ")[2]


def test_the_address_of_a_trace_in_jaegers_page_gives_raw_times():
    with BACKENDS["jaeger"](TRAFFIC) as source:
        url, trace = source.partition("=")[2], TRAFFIC[3].span["traceId"]
        expected = [each for each in select_plainly(TRAFFIC) if each[0] == trace]
        for path in (f"/trace/{trace}?uiFind=2", f"/api/traces/{trace}"):
            assert list_spans(spanproof.read(url + path)) == expected
        assert list_spans(spanproof.read(f"{url}/api/traces/{trace}?raw=false")) != expected
        search = f"{url}/api/traces?service=web&start=1&limit="
        assert "reached its limit of 5" in spanproof.check(search + "5").text()
        assert "Jaeger's older search" in spanproof.check(search + "500").text()


@pytest.mark.extended
def test_clickhouse_takes_a_table_and_names_its_silent_limits():
    with BACKENDS["clickhouse"](TRAFFIC) as source:
        run_sql(source, "CREATE DATABASE otel")
        run_sql(source, "RENAME TABLE otel_traces TO otel.`my spans`")
        with pytest.raises(spanproof.TraceError, match=r"(?s)no table otel_traces.*name it"):
            spanproof.check(source, where=Filter(**WHOLE))
        assert_other_layouts_are_named(source)
        named = f"{source}/?table=otel.my%20spans"
        assert list_spans(spanproof.read(named, where=Filter(**WHOLE))) == select_plainly(TRAFFIC)
        run_sql(source, "SET result_overflow_mode = 'break'")
        report = spanproof.check(named, only="structure", where=Filter(**WHOLE))
        assert report.verdict is Verdict.UNKNOWN
        assert "because of result_overflow_mode" in report.text()


def assert_other_layouts_are_named(source):
    """SigNoz's columns fail the query. Those of the exporter's log records fail the reader."""
    tables = {
        "signoz": ("timestamp DateTime64(9), trace_id String", "Timestamp, TraceId, SpanId"),
        "logs": ("Timestamp DateTime64(9), TraceId String, SpanId String", "ParentSpanId"),
    }
    for name, (columns, missing) in tables.items():
        run_sql(source, f"CREATE TABLE otel.{name} ({columns}) ENGINE = Memory")
        values = [f"fromUnixTimestamp64Nano({BEGIN})", *[f"'{1:032x}'"] * columns.count(",")]
        run_sql(source, f"INSERT INTO otel.{name} VALUES ({', '.join(values)})")
        for options in ({"where": Filter(**WHOLE)}, {"trace": f"{1:032x}"}):
            with pytest.raises(spanproof.TraceError, match="clickhouse exporter") as caught:
                spanproof.check(f"{source}/?table=otel.{name}", **options)
            assert f"otel.{name} has another layout: it lacks {missing}" in str(caught.value)
            assert "SELECT" not in str(caught.value)
