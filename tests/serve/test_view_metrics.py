"""`/api/view/metrics` and `/api/view/metric`."""

import itertools

import pytest
from tests.support.queries import open_store
from tests.support.signal_views import make_metric, open_views, to_us

from spanproof.page.metrics import chart
from spanproof.serve.query import signals

CUMULATIVE, DELTA = {"aggregation_temporality": 2}, {"aggregation_temporality": 1}
COUNTER = CUMULATIVE | {"is_monotonic": True}


def buckets(*counts, total):
    return {
        "explicit_bounds": [1, 2, 4],
        "bucket_counts": counts,
        "count": sum(counts),
        "sum": total,
    }


def powers(scale, *counts):
    return {"scale": scale, "positive": {"bucket_counts": counts}, "count": sum(counts)}


RESET = [(0, 10, 10), (0, 20, 30), (20, 30, 5), (20, 40, 45)]
FAST, SLOW, BOTH = (
    buckets(0, 10, 0, 0, total=15),
    buckets(0, 0, 2, 0, total=6),
    buckets(0, 10, 2, 0, total=21),
)
REQUESTS = [
    make_metric("sum", RESET, name="reset", **COUNTER),
    make_metric("sum", RESET, name="reset", **COUNTER),
    make_metric(
        "sum",
        [(0, 10, 10), (10, 20, 20), (15, 21, 9), (30, 40, 5)],
        name="delta",
        **DELTA,
        is_monotonic=True,
    ),
    make_metric(
        "sum", [(-900, 10, 1000), (-900, 20, 1010), (-900, 30, 1020)], name="old", **COUNTER
    ),
    make_metric("sum", [(-900, 30, 50)], name="old", attributes={"code": 500}, **COUNTER),
    make_metric("sum", [(0, 10, 10), (0, 20, 20), (0, 30, 30)], name="two", **COUNTER),
    make_metric("sum", [(5, 15, 20), (5, 25, 40)], name="two", service="cart", **COUNTER),
    make_metric("sum", [(0, 10, 10), (0, 20, 20)], name="new", **COUNTER),
    make_metric("sum", [(9, 10, 1)], name="new", attributes={"code": 500}, **COUNTER),
    make_metric("sum", [(-900, 11, 10), (-900, 21, 20)], name="twins", **COUNTER),
    make_metric("sum", [(-900, 21, 999)], name="twins", service="cart", **COUNTER),
    *(
        make_metric(
            kind,
            [(0, 10, n), (0, 20, 2 * n)],
            name=kind,
            attributes={"n": n, "token": "hunter2hunter2"},
            **fields,
        )
        for kind, fields in (("gauge", {}), ("sum", CUMULATIVE))
        for n in (1, 3)
    ),
    make_metric(
        "histogram",
        [(0, 10, FAST), (0, 20, BOTH), (0, 30, BOTH), (30, 40, FAST)],
        name="cumulative",
        **CUMULATIVE,
    ),
    make_metric(
        "histogram", [(0, 10, FAST), (10, 20, SLOW), (30, 40, FAST)], name="deltas", **DELTA
    ),
    make_metric(
        "exponential_histogram",
        [(0, 10, powers(1, 4, 4)), (0, 20, powers(0, 8, 0, 1))],
        name="powers",
        **CUMULATIVE,
    ),
    make_metric(
        "summary",
        [(0, 10, {"count": 10, "sum": 5}), (0, 20, {"count": 12, "sum": 9})],
        name="summary",
    ),
    make_metric("gauge", [(0, 10, float("inf"))], name="odd\n"),
]


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    with open_store(tmp_path_factory.mktemp("metrics") / "store") as opened:
        opened.send(*REQUESTS, signal="metrics")
        yield opened


@pytest.fixture(scope="module")
def get(store):
    return open_views(store.reader)


def test_the_list_has_the_metrics_of_a_period(get):
    listed = {one["name"]: one for one in get("metrics")["metrics"]}
    assert listed["two"] == {
        "name": "two", "unit": "s", "type": "counter", "description": "About it",
        "services": ["cart", "web"], "n_series": 2,
    }  # fmt: skip
    assert (listed["sum"]["type"], listed["reset"]["n_series"]) == ("up-down counter", 1)
    late = get("metrics", start=to_us(31))
    assert [one["name"] for one in late["metrics"]] == ["cumulative", "delta", "deltas", "reset"]
    assert [one["name"] for one in get("metrics", service="cart")["metrics"]] == ["twins", "two"]
    assert get("metrics", end=to_us(10)) == {"metrics": [], "notes": []}


@pytest.mark.integration
@pytest.mark.parametrize(
    ("parameters", "measure", "lines", "note"),
    [
        ({"name": "reset"}, "rate", [[1, 2, 0.5, 4]], ""),
        ({"name": "reset", "steps": 2}, "rate", [[1.5, 2.25]], ""),
        ({"name": "reset", "start": to_us(20), "end": to_us(31)}, "rate", [[0.5]], ""),
        ({"name": "delta"}, "rate", [[1, 2, None, 0.5]], "overlap or contradict others (1)"),
        ({"name": "old", "by": ""}, "rate", [[None, 1, 6]], "1 series counted before"),
        ({"name": "old", "q": "code>=500"}, "rate", [[5]], ""),
        ({"name": "two", "by": ""}, "rate", [[2, 3, 3]], ""),
        ({"name": "new", "by": ""}, "rate", [[1.1, 1]], ""),
        ({"name": "twins", "by": "", "start": to_us(1)}, "rate", [[None, 1]], "2 series counted"),
        ({"name": "two", "q": "service!=web"}, "rate", [[2, 2]], ""),
        ({"name": "gauge"}, "mean", [[3, 6], [1, 2]], ""),
        ({"name": "gauge", "by": "service"}, "mean", [[2, 4]], ""),
        ({"name": "gauge", "q": "n!=3"}, "mean", [[1, 2]], ""),
        ({"name": "sum", "by": ""}, "sum", [[4, 8]], ""),
        ({"name": "summary"}, "rate", [[1, 0.2]], "quantiles of a summary"),
        ({"name": "odd\\n"}, "mean", [[None]], ""),
        ({"name": "absent"}, "", [], ""),
    ],
)
def test_values_over_time(get, parameters, measure, lines, note):
    answer = get("metric", **parameters)
    assert [(one["measure"], one["values"]) for one in answer["lines"]] == [
        (measure, own) for own in lines
    ]
    assert [note in own for own in answer["notes"]] == [True] * bool(note)
    assert "hunter" not in str(answer)


@pytest.mark.parametrize("name", ["cumulative", "deltas"])
def test_quantiles_are_those_of_each_step(get, name):
    answer = get("metric", name=name)
    (line,) = answer["lines"]
    assert (answer["start_us"], answer["end_us"], answer["n_steps"]) == (to_us(0), to_us(40), 4)
    assert line["p50"] == line["mean"] == [1.5, 3, None, 1.5]
    assert line["p99"] == [2, 4, None, 2]


def test_exponential_histograms_are_subtracted_across_scales(get):
    first, second = get("metric", name="powers")["lines"][0]["p50"]
    assert 1 < first <= 2**0.5
    assert 4 < second <= 8


def test_what_is_left_out_is_named(store, get, monkeypatch):
    monkeypatch.setattr(chart, "LINES_MAX", 1)
    answer = get("metric", name="gauge")
    assert answer["lines"][0]["labels"] == [
        ["n", "3"],
        ["service.name", "web"],
        ["token", "REDACTED"],
    ]
    assert (answer["keys"], answer["notes"][0][:25]) == (
        ["n", "token"],
        "not shown: 1 smaller line",
    )
    monkeypatch.setattr(chart, "GROUPS_MAX", 1)
    assert get("metric", name="gauge")["notes"][0].startswith("not compared: 1 more series")
    monkeypatch.setattr(signals, "BATCH_BYTES", 1)
    answer = open_views(store.reader, itertools.count().__next__)("metrics")
    assert [one["name"] for one in answer["metrics"]] == ["odd\\n"]
    assert answer["notes"][0].startswith("not read, to answer in time: points that arrived before")


def test_imported_points_are_found_by_their_own_time(tmp_path):
    long_ago = -(10**9)
    with open_store(tmp_path) as store:
        store.send(make_metric("gauge", [(long_ago, long_ago, 7)]), signal="metrics")
        period = {"start": to_us(long_ago - 1), "end": to_us(long_ago + 1)}
        answer = open_views(store.reader)("metric", name="m", **period)
    assert (answer["lines"][0]["values"], answer["notes"]) == ([7], [])
