"""Filters on files and stores: whole traces, on every engine, and never a false alarm."""

from __future__ import annotations

import json
import random
from datetime import UTC, datetime

import numpy as np
import pytest
from tests.support.otlp_spans import make_span, to_request
from tests.support.parts import as_data
from tests.support.paths import ROOT
from tests.support.properties import draw_seeds
from tests.support.server import running_server
from tests.support.traffic import AWKWARD, BEGIN, SECOND, list_spans, make_traffic, select_plainly
from tests.support.transcript import Folder

import spanproof
from spanproof import Filter, Verdict
from spanproof.findings.durations import moment

pytestmark = pytest.mark.compiled
TRAFFIC = make_traffic()
SHOP = ROOT / "examples/shop/recorded"


@pytest.fixture
def files(tmp_path):
    """Each trace lies in all three."""
    for n in range(3):
        (tmp_path / f"{n}.json").write_text(json.dumps(to_request(TRAFFIC[n::3])))
    return tmp_path


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(8))
def test_a_filter_selects_as_its_twin(seed, files):
    rng = random.Random(seed)
    since = BEGIN + rng.randrange(1050) * SECOND
    options = {
        "service": rng.sample(["cart", "db", AWKWARD], 2),
        "operation": ["call", "nothing"],
        "since": since,
        "until": since + rng.randrange(1100, 3000) * SECOND,
    }
    where = dict(rng.sample(sorted(options.items()), 1 + seed % 4))
    found = list_spans(spanproof.read(files, where=Filter(**where)))
    assert found == select_plainly(TRAFFIC, **where)


def test_since_is_inclusive_and_until_is_not():
    spans = [make_span(n, 1, "web", "get", BEGIN + n, 5) for n in (1, 2, 3)]
    recording = spanproof.Recording(
        to_request(spans), where=Filter(since=BEGIN + 2, until=BEGIN + 3)
    )
    assert list_spans(recording.spans) == select_plainly(spans[1:2])


def test_a_cut_id_goes_with_its_trace_but_an_equal_low_half_does_not():
    spans = [
        make_span(7 << 64 | 5, 1, "web", "get", BEGIN, 9),
        make_span(5, 2, "old", "call", BEGIN + 1, 1, parent=1),
        make_span(7 << 64 | 6, 3, "web", "get", BEGIN, 9),
        make_span(8 << 64 | 6, 4, "other", "get", BEGIN, 9),
    ]
    for service, expected in (("web", [1, 2, 3]), ("old", [1, 2])):
        table = spanproof.Recording(to_request(spans), where=Filter(service=service)).spans
        assert sorted(int(each[1], 16) for each in list_spans(table)) == expected


@pytest.mark.parametrize(
    ("since", "until", "expected"),
    [
        ("10m", None, ("2026-03-01T14:00", None)),
        ("-2d", "now-1h", ("2026-02-27T14:10", "2026-03-01T13:10")),
        ("1h 30m ago", "now", ("2026-03-01T12:40", "2026-03-01T14:10")),
        ("14:00", "14:30", ("2026-03-01T14:00", "2026-03-01T14:30")),
        ("23:50", "0:10", ("2026-02-28T23:50", "2026-03-01T00:10")),
        ("2:05 pm", None, ("2026-03-01T14:05", None)),
        ("2026-02-01", "2026-02-01 16:00+02:00", ("2026-02-01T00:00", "2026-02-01T14:00")),
        ("2026-02-01t12:00:00z", None, ("2026-02-01T12:00", None)),
        (0, datetime(2026, 1, 2, tzinfo=UTC), ("1970-01-01T00:00", "2026-01-02T00:00")),
    ],
)
def test_times_as_people_write_them(since, until, expected):
    now_ns = int(datetime(2026, 3, 1, 14, 10, tzinfo=UTC).timestamp()) * SECOND
    condition = Filter(since=since, until=until).fix_times(now_ns).resolve(0, 0)
    assert tuple(t if t is None else moment(t)[:16] for t in condition[2:4]) == expected


@pytest.mark.parametrize(
    "given",
    [
        *("now-1M", "NOW-6M", "1M ago", "14:00-15:00", "2026092114", "202609211405"),
        *("20260921140500", "20260921140500123", "260921140500", 202609211405),
    ],
)
def test_a_time_with_two_readings_is_refused(given):
    with pytest.raises(spanproof.UsageError, match=r"can mean|is a range"):
        Filter(since=given)


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ("NOW-1H30M", "2023-11-14T20:43"),
        ("1701011200", "2023-11-26T15:06"),
        ("1701011200000", "2023-11-26T15:06"),
        (2026092114, "2034-03-16T03:21"),
        ("2023-11-14 02:00-05:00", "2023-11-14T07:00"),
    ],
)
def test_a_time_that_only_resembles_those_is_read(given, expected):
    assert moment(Filter(since=given).resolve(0, BEGIN).since_ns)[:16] == expected


def _select_traces(spans, **where):
    table = spanproof.Recording(to_request(spans), where=Filter(**where)).spans
    return sorted({int(each[0], 16) for each in list_spans(table)})


EARLY, LATE = (make_span(n, 1, "web", "get", BEGIN + (n - 1) * 3600 * SECOND, 5) for n in (1, 2))
YEAR_2090 = 3_800_000_000 * SECOND


@pytest.mark.integration
@pytest.mark.parametrize("unit_ns", [10**3, 10**6, 10**9])
def test_times_in_another_unit_are_selected_as_the_checks_read_them(unit_ns):
    spans = [EARLY, LATE] + [
        make_span(n, 1, "legacy", "get", (BEGIN + offset * SECOND) // unit_ns, 1)
        for n, offset in ((3, 10), (4, 3900))
    ]
    assert _select_traces(spans, since="10m") == [2, 4]
    assert _select_traces(spans, since=BEGIN + 3000 * SECOND) == [2, 4]
    assert _select_traces(spans, until=BEGIN + 3000 * SECOND) == [1, 3]


@pytest.mark.integration
@pytest.mark.parametrize("start_ns", [0, 5, YEAR_2090, 2**62 + 2**61, 2**64 - 2])
def test_one_absurd_time_does_not_move_the_range(start_ns):
    spans = [EARLY, LATE, make_span(3, 1, "phone", "tap", start_ns, 1)]
    for since in ("10m", "23:00"):
        assert _select_traces(spans, since=since) == [2, 3]
        text = spanproof.check(to_request(spans), where=Filter(since=since)).text()
        assert ("in the future" if start_ns == YEAR_2090 else "1 trace without a usable") in text


def test_a_clock_that_is_hours_ahead_does_not_move_the_range(monkeypatch):
    monkeypatch.setattr("time.time_ns", lambda: BEGIN + 3700 * SECOND)
    ahead = make_span(3, 1, "phone", "tap", BEGIN + 3 * 3600 * SECOND, 1)
    assert _select_traces([EARLY, LATE, ahead], since="10m") == [2, 3]


def test_an_absurd_time_does_not_hide_the_unit_of_its_service():
    starts = {3: BEGIN // 1000, 4: BEGIN // 1000 + 3600 * 10**6, 5: 2**64 - 2}
    spans = [LATE, *(make_span(n, 1, "legacy", "get", at, 1) for n, at in starts.items())]
    assert _select_traces(spans, since="10m") == [2, 4, 5]
    assert spanproof.check(to_request(spans)).counts["structure.time_unit"]


def test_a_range_with_only_the_last_trace_says_so():
    report = spanproof.check(to_request([EARLY, LATE]), where=Filter(since="10m"))
    assert "only the last trace lies in that range" in report.text()
    dated = spanproof.check(to_request([EARLY, LATE]), where=Filter(since=BEGIN + 1))
    assert "only the last trace" not in dated.text()


def test_a_trace_is_placed_by_its_usable_times():
    stray = make_span(1, 2, "phone", "tap", 2**64 - 2, 1, parent=1)
    no_start = make_span(3, 1, "web", "get", 0, BEGIN)
    assert _select_traces([EARLY, LATE, stray, no_start], since="10m") == [2]
    with pytest.raises(spanproof.UsageError, match="no trace has a span"):
        _select_traces([EARLY, make_span(3, 1, "phone", "tap", 5, 1)], until=BEGIN)


SIMULATED = [make_span(n, 1, "sim", "step", n * SECOND // 2, 9) for n in range(1, 9)]


def test_times_that_count_from_zero_are_not_taken_for_seconds():
    assert _select_traces(SIMULATED, since="1s") == [6, 7, 8]
    later = [make_span(n, 1, "web", "get", BEGIN + n * 3600 * SECOND, 5) for n in (10, 11)]
    assert _select_traces(SIMULATED + later, since="10m") == [*range(1, 9), 11]


@pytest.mark.extended
def test_the_local_engine_reads_times_by_the_whole_input(tmp_path):
    legacy = make_span(12, 1, "legacy", "get", BEGIN // 1000, 1)
    later = [make_span(n, 1, "web", "get", BEGIN + n * 3600 * SECOND, 5) for n in (10, 11)]
    for n, spans in enumerate([SIMULATED[:2], SIMULATED[2:3], [legacy, *later]]):
        (tmp_path / f"{n}.json").write_text(json.dumps(to_request(spans)))
    where = Filter(since=BEGIN + 1)
    expected = spanproof.check(tmp_path, where=where)
    assert expected.n_traces == 5
    assert as_data(spanproof.check(tmp_path, where=where, engine="local")) == as_data(expected)


def _find_middle(mixed):
    return int(np.median(mixed.traces.numbers("spans", "start_time_unix_nano")))


def test_other_records_follow_their_trace_or_match_by_themselves():
    whole = spanproof.read_mixed(SHOP / "healthy.jsonl.gz")
    part = spanproof.read_mixed(SHOP / "healthy.jsonl.gz", where=Filter(until=_find_middle(whole)))
    ids = set(part.traces.spans["trace_id"].to_pylist())
    in_traces = [each for each in whole.logs.logs["trace_id"].to_pylist() if each in ids]
    assert in_traces
    assert [each for each in part.logs.logs["trace_id"].to_pylist() if each in ids] == in_traces
    assert len(part.logs) < len(whole.logs)
    metrics = spanproof.read_mixed(path := ROOT / "examples/metrics/shop.jsonl").metrics
    times = metrics.numbers("number_points", "time_unix_nano")
    middle = int(np.median(times))
    late = spanproof.read_mixed(path, where=Filter(since=middle)).metrics
    assert (
        late.numbers("number_points", "time_unix_nano").tolist() == times[times >= middle].tolist()
    )


@pytest.mark.extended
@pytest.mark.parametrize("name", ["healthy", "slow", "page-load", "n-plus-one"])
def test_no_selection_has_a_finding_that_the_whole_lacks(name):
    mixed = spanproof.read_mixed(SHOP / f"{name}.jsonl.gz")
    whole = spanproof.check(mixed)
    middle = _find_middle(mixed)
    filters = [Filter(service=each) for each in ("catalogue", "mail", "queue", "payment")]
    for where in (*filters, Filter(since=middle), Filter(until=middle)):
        report = spanproof.check(mixed, where=where)
        assert report.counts.keys() <= whole.counts.keys(), where
        assert report.verdict is not Verdict.VIOLATED or whole.verdict is Verdict.VIOLATED
        assert f"the filter selects {report.n_traces} of {whole.n_traces} traces" in report.text()


@pytest.mark.integration
def test_a_filter_that_leaves_nothing_out_changes_nothing():
    path = SHOP / "lost.jsonl.gz"
    assert spanproof.check(path, where=Filter(since="1h")) == spanproof.check(path)


def test_the_spans_that_are_left_out_switch_no_check_on():
    report = spanproof.check(SHOP / "healthy.jsonl.gz", where=Filter(operation="GET /"))
    assert "deadlock" not in {result.check for result in report.checks}


@pytest.mark.integration
def test_a_selection_still_reports_a_missing_parent():
    report = spanproof.check(SHOP / "sampling.jsonl.gz", where=Filter(service="catalogue"))
    assert report.counts["structure.missing_parent"]


@pytest.mark.extended
def test_the_local_engine_selects_the_same(files):
    for source, where in (
        (files, Filter(service="cart", since="100m")),
        (SHOP / "demo.jsonl.gz", Filter(service="payment")),
    ):
        expected = as_data(spanproof.check(source, where=where))
        assert as_data(spanproof.check(source, where=where, engine="local", parts=3)) == expected
    with pytest.raises(spanproof.UsageError, match="did you mean 'cart'"):
        spanproof.check(files, where=Filter(service="carts"), engine="local")


@pytest.mark.extended
def test_a_store_is_filtered_like_a_file(tmp_path):
    with running_server(tmp_path, "--no-check") as server:
        for n in range(3):
            body = json.dumps(to_request(TRAFFIC[n::3]))
            assert server.post("/v1/traces", body, "application/json")[0] == 200
    found = list_spans(spanproof.read(tmp_path, where=Filter(service="db")))
    assert found == select_plainly(TRAFFIC, ["db"])


def test_a_filter_is_refused_where_it_cannot_apply(tmp_path):
    (tmp_path / "run.std").write_text("T1|w(x)|1\n")
    (tmp_path / "h.edn").write_text(
        "{:type :invoke :f :write :value 1 :process 0}\n{:type :ok :f :write :value 1 :process 0}\n"
    )
    folder = Folder(tmp_path)
    for line in ("check run.std", "consistency h.edn", "conform examples/conformance/cases.json"):
        answer = folder.run(f"spanproof {line} --service web")
        assert (answer.status, answer.out) == (2, ""), line
