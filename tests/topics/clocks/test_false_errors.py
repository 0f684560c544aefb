"""Whole seconds and the SDKs' default service name prove nothing impossible."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.notation import Sketch, parse, table_of
from tests.support.properties import examples

import spanproof
from spanproof.findings import Verdict

SECOND = 10**9
YEAR_2002, NOW = 1_009_843_200, 1_780_000_000
PIPELINE = "run@ci 0-90; job@ci 50-80 <run; step@ci 49-60 <job"


def in_seconds(spans, at=NOW):
    spans = parse(spans) if isinstance(spans, str) else spans
    scaled = [s._replace(start=s.start * SECOND, end=s.end * SECOND) for s in spans]
    return table_of(scaled, shift_ns=at * SECOND, hosts=True)


def skew_counts(source, **options):
    return spanproof.check(source, only="skew", **options).counts


@pytest.mark.integration
@pytest.mark.parametrize(
    ("spans", "at", "counts"),
    [
        (PIPELINE, NOW, {"skew.rounded": 1}),
        (PIPELINE, YEAR_2002, {"skew.rounded": 1}),
        (PIPELINE, YEAR_2002 - 1, {"skew.impossible": 1}),
        (PIPELINE.replace("49-60", "49-"), NOW, {"skew.rounded": 1}),
        (PIPELINE.replace("step@ci", "step@runner"), NOW, {"skew.rounded": 1}),
        (PIPELINE.replace("49", "48"), NOW, {"skew.impossible": 1}),
        (PIPELINE.replace("49", "50"), NOW, {}),
        ("job@ci 50-80; step@ci 49-60 <job", NOW, {"skew.impossible": 1}),
        ("job@ci 50-80; step@ci 49-60 <job; u/job@ci 1-2", NOW, {"skew.rounded": 1}),
        (f"{PIPELINE}; far@ci 10-60 <job", NOW, {"skew.rounded": 1, "skew.impossible": 1}),
    ],
)
def test_three_spans_of_a_real_date_may_be_one_second_early(spans, at, counts):
    assert skew_counts(in_seconds(spans, at)) == counts


@pytest.mark.integration
def test_check_and_skew_and_the_reversed_edge_agree():
    table = in_seconds(PIPELINE)
    report = spanproof.check(table)
    rounded, edge = report.findings
    assert report.verdict is Verdict.HOLDS
    assert (rounded.message, rounded.evidence["resolution_ns"]) == (
        "ci records whole seconds",
        SECOND,
    )
    assert (edge.explained_by, edge.evidence["within_resolution"]) == ("skew.rounded", True)
    skew = spanproof.skew(table)
    assert (skew.verdict, [f.code for f in skew.findings]) == (Verdict.HOLDS, ["skew.rounded"])
    assert spanproof.skew(table, resolution="off").verdict is Verdict.VIOLATED
    _error, edge = spanproof.check(in_seconds(PIPELINE.replace("49", "48"))).findings
    assert not edge.evidence["within_resolution"]


def test_a_pipeline_beside_exact_traces_is_still_rounded():
    exact = table_of("u/a@web 7-900; u/b@web 11-500 <a", shift_ns=NOW * SECOND)
    pipeline = in_seconds(PIPELINE.replace("run@ci", "run@scheduler"))  # no service has three spans
    assert skew_counts(exact.concat([exact, pipeline])) == {"skew.rounded": 1}


def test_an_end_that_is_no_whole_second_shows_a_finer_clock():
    spans = [s._replace(start=s.start * SECOND, end=s.end * SECOND) for s in parse(PIPELINE)]
    spans[0] = spans[0]._replace(host="scheduler", end=spans[0].end + 1)
    assert skew_counts(table_of(spans, shift_ns=NOW * SECOND)) == {"skew.impossible": 1}


@given(st.lists(st.tuples(st.integers(0, 4), st.integers(0, 9)), min_size=3, max_size=8))
@examples(60)
def test_on_one_clock_exactly_the_spans_over_a_second_early_are_impossible(drawn):
    parents = [above % i if i else None for i, (_start, above) in enumerate(drawn)]
    spans = [
        Sketch("s", "ci", start, 9, ("t", str(i)), None if above is None else ("t", str(above)))
        for i, ((start, _above), above) in enumerate(zip(drawn, parents, strict=True))
    ]
    early = [spans[above].start - s.start for s, above in zip(spans[1:], parents[1:], strict=True)]
    wanted = {"skew.impossible": sum(by > 1 for by in early), "skew.rounded": int(1 in early)}
    assert skew_counts(in_seconds(spans[::-1])) == {code: n for code, n in wanted.items() if n}


def two_programs(name, kinds, *, versions=("1", "1"), flags=0):
    """The child starts 40 ms before its parent."""
    groups = []
    for i, (kind, version) in enumerate(zip(kinds, versions, strict=True)):
        start = NOW * SECOND + 7 - 40_000_000 * i
        span = {"traceId": "1" * 32, "spanId": f"{i + 1:016x}", "name": "s", "kind": kind}
        span |= {"startTimeUnixNano": str(start), "endTimeUnixNano": str(start + 9000 - i)}
        span |= {"parentSpanId": f"{1:016x}", "flags": flags} if i else {}
        resource = {"service.name": name, "telemetry.sdk.version": version}
        pairs = [{"key": key, "value": {"stringValue": text}} for key, text in resource.items()]
        groups.append({"resource": {"attributes": pairs}, "scopeSpans": [{"spans": [span]}]})
    return {"resourceSpans": groups}


INTERNAL, SERVER, CLIENT, PRODUCER, CONSUMER = range(1, 6)


@pytest.mark.integration
@pytest.mark.parametrize("name", ["unknown_service", "unknown_service:node"])
@pytest.mark.parametrize(
    ("kinds", "more", "code"),
    [
        ((CLIENT, SERVER), {}, "skew.shared_name"),
        ((PRODUCER, CONSUMER), {}, "skew.shared_name"),
        ((CLIENT, INTERNAL), {}, "skew.shared_name"),
        ((INTERNAL, INTERNAL), {"versions": "12"}, "skew.shared_name"),
        ((INTERNAL, INTERNAL), {"flags": 0x300}, "skew.shared_name"),
        ((INTERNAL, INTERNAL), {}, "skew.impossible"),
        ((CLIENT, CLIENT), {}, "skew.impossible"),
        ((CLIENT, INTERNAL), {"flags": 0x100}, "skew.impossible"),
    ],
)
def test_a_default_name_is_one_process_only_where_nothing_lies_between(name, kinds, more, code):
    report = spanproof.check(two_programs(name, kinds, **more), only="skew")
    assert report.counts == {code: 1}
    assert ("OTEL_SERVICE_NAME" in report.findings[0].advice) == (code == "skew.shared_name")


@pytest.mark.parametrize("name", ["shop", "unknown_services"])
def test_a_chosen_name_is_one_program(name):
    spans = two_programs(name, (CLIENT, INTERNAL), versions="12")
    assert skew_counts(spans) == {"skew.impossible": 1}


def test_a_default_name_can_be_trusted():
    spans = two_programs("unknown_service", (CLIENT, INTERNAL))
    assert skew_counts(spans, trust="service-clock") == {"skew.impossible": 1}
