"""Metrics of a file: what their points say together does not depend on who brought them when."""

from __future__ import annotations

import json
import math
import random
import re
from xml.etree import ElementTree as ET

import numpy as np
import pytest
from tests.support.paths import ROOT
from tests.support.properties import draw_seeds

import spanproof
from spanproof.errors import TraceError, UsageError
from spanproof.report.pages import page
from spanproof.topics.metrics import report as told
from spanproof.topics.metrics.answer import metric_report
from spanproof.topics.metrics.ranks import Estimate
from spanproof.topics.metrics.svg import svg
from spanproof.topics.registry import CODES

SHOP = ROOT / "examples/metrics/shop.jsonl"
FAULTS = ROOT / "tests/data/metrics"


def rows(report):
    return {(row.name, *row.attributes.values()): row for row in report.metrics}


def shop(tmp_path, lines, name="shop.jsonl"):
    path = tmp_path / name
    path.write_text("".join(lines), "utf-8")
    return path


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(4))
def test_late_reordered_and_repeated_points_converge(tmp_path, seed):
    """Lines as several collectors may bring them, in files that are read in another order."""
    chance = random.Random(seed)
    lines = SHOP.read_text("utf-8").splitlines(keepends=True)
    whole = metric_report(SHOP, by=["service.instance.id"])
    again = lines + chance.sample(lines, 9)
    chance.shuffle(again)
    (tmp_path / "b").mkdir()
    shop(tmp_path / "b", again[:13], "z.jsonl")
    shop(tmp_path / "b", again[13:], "a.jsonl")
    other = metric_report(tmp_path / "b", by=["service.instance.id"])
    assert other.metrics == whole.metrics
    assert other.series == whole.series == 6
    assert other.repeated == whole.repeated + 27


def test_what_the_example_says():
    """Counted from the file by hand, in plain Python."""
    points = {}
    for line in SHOP.read_text("utf-8").splitlines():
        (resource,) = json.loads(line)["resourceMetrics"]
        instance = resource["resource"]["attributes"][1]["value"]["stringValue"]
        for metric in resource["scopeMetrics"][0]["metrics"]:
            data = next(metric[k] for k in ("sum", "gauge", "exponentialHistogram") if k in metric)
            (point,) = data["dataPoints"]
            points[metric["name"], instance, point["timeUnixNano"]] = point
    report = rows(metric_report(SHOP, by=["service.instance.id"]))
    for instance in ("shop-1", "shop-2"):
        orders = [p for (m, i, _t), p in sorted(points.items()) if (m, i) == ("orders", instance)]
        last = {point["startTimeUnixNano"]: int(point["asInt"]) for point in orders}
        assert report["orders", instance].total == sum(last.values())
        lengths = [
            int(p["asInt"])
            for (m, i, _t), p in points.items()
            if (m, i) == ("queue.length", instance)
        ]
        queue = report["queue.length", instance]
        assert (queue.low, queue.high) == (min(lengths), max(lengths))
        assert queue.mean == pytest.approx(np.mean(lengths))
        assert queue.variance == pytest.approx(np.var(lengths))
        calls = [p for (m, i, _t), p in points.items() if m.startswith("http") and i == instance]
        duration = report["http.server.request.duration", instance]
        assert duration.count == sum(int(p["count"]) for p in calls)
        assert duration.total == math.fsum(p["sum"] for p in calls)
        assert duration.high == max(p["max"] for p in calls)
        assert duration.low <= duration.quantiles[0.5].low < duration.quantiles[0.5].high


def test_series_by_series_is_the_whole():
    whole, apart = metric_report(SHOP), metric_report(SHOP, by=None)
    for row in whole.metrics:
        own = [part for part in apart.metrics if part.name == row.name]
        assert len(own) == row.series == 2
        assert sum(part.count for part in own) == row.count
        assert all(part.attributes["service.name"] == "shop" for part in own)
        if row.total is not None:
            assert math.fsum(part.total for part in own) == pytest.approx(row.total, rel=1e-12)


@pytest.mark.parametrize("path", sorted(FAULTS.glob("*.json")), ids=lambda path: path.stem)
def test_what_cannot_be_added_up_is_a_finding_with_its_points(path):
    code = "metric." + path.stem.replace("-", "_")
    (finding,) = metric_report(path).findings
    report = spanproof.check(path)
    assert finding.code == code
    assert report.counts[code] == 1
    (said,) = [f for f in report.findings if f.code == code]
    assert said.evidence["points"] == finding.evidence["points"]
    assert all(
        set(point) == {"start_unix_ns", "time_unix_ns", "value"}
        for point in said.evidence["points"]
    )


def test_ordinary_metrics_are_no_fault():
    report = spanproof.check(SHOP)
    assert {c: n for c, n in report.counts.items() if c.startswith("metric.")} == {}


def test_names_choose_metrics_and_files_without_any_are_refused():
    assert {row.name for row in metric_report(SHOP, names=["http.*", "queue.*"]).metrics} == {
        "http.server.request.duration",
        "queue.length",
    }
    with pytest.raises(UsageError, match=r"no metric is called http\.\?") as caught:
        metric_report(SHOP, names=["http.?"])
    assert "there are 3, such as http.server.request.duration" in str(caught.value)
    with pytest.raises(TraceError, match="no metric points"):
        metric_report(ROOT / "tests/data/otel/synthetic/dialects/renewal.otlp.json")


@pytest.mark.parametrize(
    ("value", "unit", "text"),
    [
        (None, "", "–"),
        (0.0, "s", "0"),
        (-0.0, "", "0"),
        (math.inf, "", "∞"),
        (1234.5, "", "1.23 k"),
        (999.9, "", "1 k"),
        (-999.4, "", "−999"),
        (0.0252, "", "0.0252"),
        (0.0252, "s", "25.2 ms"),
        (3.1e-10, "s", "0.31 ns"),
        (49_200_000_000, "ns", "49.2 s"),
        (1e-9, "", "1.00e−09"),
        (1.7e300, "By", "1.70e+300"),
        (10**18, "s", "1.00e+18 s"),
    ],
)
def test_numbers_have_three_digits_and_a_unit(value, unit, text):
    assert told.number(value, unit) == text


def test_an_open_bucket_tells_its_one_end():
    assert told._estimate(Estimate(5.0, -math.inf, 5.0), "ms") == "≤5 ms"
    assert told._estimate(Estimate(5.0, 5.0, math.inf), "") == "≥5"


def test_a_course_has_a_bar_a_step():
    assert told.sparkline([None, 0.0, 3.5, None, 7.0, None]) == " ▁▅ █"
    assert told.sparkline([-1e308, 1e308]) == "▁█"
    assert told.sparkline([None, None]) == told.sparkline(()) == ""
    assert told.sparkline([4.0, 4.0]) == "▁▁"
    assert told.sparkline([4.0, 4.0, 3.0], least=0.0) == "██▆"
    assert told.sparkline([0.0, 5e-324]) == "▁▁"  # no half of it is left


def test_a_point_without_a_time_is_no_part_of_a_course(tmp_path):
    points = [{"timeUnixNano": str(at), "asInt": 3} for at in (0, 10**18, 10**18 + 10**9)]
    metrics = [{"name": "m", "gauge": {"dataPoints": points}}]
    document = {"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]}
    report = metric_report(shop(tmp_path, [json.dumps(document)], "a.json"))
    assert (report.begin_unix_ns, report.end_unix_ns) == (10**18, 10**18 + 10**9)
    assert report.metrics[0].course == (3.0,)


def test_steady_work_has_a_level_course(tmp_path):
    """Fifty points over sixteen steps: none has more of them than another."""
    points = [
        {"startTimeUnixNano": 1, "timeUnixNano": str(10**18 + at * 10**9), "asInt": 7 * at}
        for at in range(50)
    ]
    data = {"aggregationTemporality": 2, "isMonotonic": True, "dataPoints": points}
    document = {"resourceMetrics": [{"scopeMetrics": [{"metrics": [{"name": "m", "sum": data}]}]}]}
    (row,) = metric_report(shop(tmp_path, [json.dumps(document)], "a.json")).metrics
    assert row.course == pytest.approx([7 * 49 / 16] * 16)


# -- told of as traces


def test_how_numbers_are_aggregated_is_a_trace_of_its_own(tmp_path):
    out = tmp_path / "aggregations.jsonl"
    metric_report(SHOP, names=["q*"], traces=str(out))
    spans = spanproof.read(out).spans.num_rows
    assert (spanproof.check(out).verdict.value, spans) == ("holds", 11)  # five functions, both ways
    told = [
        {a["key"]: next(iter(a["value"].values())) for a in span["attributes"]}
        for line in out.read_text("utf-8").splitlines()
        for span in json.loads(line)["resourceSpans"][0]["scopeSpans"][0]["spans"]
    ]
    assert [span["spanproof.metric"] for span in told if "spanproof.metric" in span] == [
        "queue.length"
    ]
    sums = [span for span in told if span.get("spanproof.aggregation.function") == "sum"]
    simd, scalar = sorted(sums, key=lambda span: "spanproof.aggregation.error_bound" not in span)
    bound = simd["spanproof.aggregation.error_bound"]
    assert abs(simd["result"] - scalar["result"]) <= bound < 1e-9
    assert simd["value_count"] == scalar["value_count"] == "28"


# -- the picture


def parsed(report, **options):
    """The texts of a picture, which must be well-formed."""
    root = ET.fromstring(svg(report, **options))
    return [node.text for node in root.iter() if node.text and node.text.strip()]


def test_a_picture_has_a_panel_a_metric_and_a_line_a_row():
    report = metric_report(SHOP, by=["service.instance.id"], steps_max=120)
    said = parsed(report)
    for text in ("orders", "{order} a second", "http.server.request.duration", "shop-1", "2 min"):
        assert text in said
    assert svg(report).count('h10"') == 6  # in legends
    assert "2 more metrics: --top N shows N" in parsed(report, top=1)


def test_a_picture_takes_any_name_and_number(tmp_path):
    """Hostile names are escaped; infinite values and those of 2¹⁰²³ have a place, or none."""
    points = [
        {"timeUnixNano": str(at), "asDouble": value}
        for at, value in enumerate([1.7e308, -1.7e308, "Infinity", "NaN", 0.5], 10**18)
    ]
    points += [{"timeUnixNano": str(10**18), "asDouble": "-Infinity"}]
    metrics = [{"name": '<script>"&\x1b[31m', "unit": "<b>", "gauge": {"dataPoints": points}}]
    document = {"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]}
    report = metric_report(shop(tmp_path, [json.dumps(document)], "a.json"), steps_max=120)
    assert report.findings[0].message.endswith("-inf and 1.7e+308 are both reported for one moment")
    assert any('<script>"&' in text for text in parsed(report))
    assert "<script" not in svg(report)


# -- the examples on the pages


def point(text):
    """ "0-60=12" as OTLP has it."""
    start, end, value = map(int, re.fullmatch(r"(\d+)-(\d+)=(\d+)", text).groups())
    second = 10**9
    return {
        "startTimeUnixNano": (10**9 + start) * second,
        "timeUnixNano": (10**9 + end) * second,
        "asInt": value,
    }


def metric(text):
    """A line of a page's example as a metric."""
    kind, *words = text.split()
    if kind == "buckets":
        bounds, counts, count = (part.split() for part in " ".join(words).split(":"))
        data = {
            "explicitBounds": list(map(float, bounds)),
            "bucketCounts": counts,
            "count": count[0],
        }
        return {"histogram": {"aggregationTemporality": 1, "dataPoints": [data]}}
    temporality = {"delta": 1, "cumulative": 2}[kind]
    points = list(map(point, words))
    return {
        "sum": {"aggregationTemporality": temporality, "isMonotonic": True, "dataPoints": points}
    }


@pytest.mark.parametrize("code", [code for code in CODES if code.startswith("metric.")])
def test_the_example_of_a_page_offends_and_is_mended(code, tmp_path):
    found = []
    for text in re.findall(r"```text\n(.+?)\n```", page(code)):
        metrics = [{"name": "m", **metric(text)}]
        document = {"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]}
        path = shop(tmp_path, [json.dumps(document)], "example.json")
        found.append(list(spanproof.check(path, only="metric").counts))
    assert found == [[code], []]
