"""A service whose spans stop arriving, and other reasons for calls without a SERVER span."""

import math
import random

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.field_worlds import CLIENT, INTERNAL, SERVER, host
from tests.support.parts import differences
from tests.support.request_worlds import moved
from tests.support.rule_scenes import API, WEB, Scene

import spanproof
from spanproof.calls.peers import open_parameters
from spanproof.calls.silences import may_be_chance

CODE = "propagation.silent_service"
STOPS = "+" * 30 + "-" * 30


def add_calls(scene, pattern, period=1000, *, since=0, place="api/b", on=API, **options):
    """Return a call for each sign. One with "+" has a SERVER span."""
    caller, route, calls = options.pop("caller", WEB), options.pop("route", "/b"), []
    length, server_ms = options.pop("length", 20), options.pop("server_ms", 10)
    for nth, sign in enumerate(pattern):
        start = since + nth * period
        request = scene.serve(start, 50, on=caller)
        word = "".join(chr(97 + int(digit)) for digit in str(start))
        calls.append(scene.get(request, start, length, place.format(word), **options))
        if sign == "+":
            scene.serve(start + 1, server_ms, route, on=on, parent=calls[-1])
    return calls


def calling(*arguments, **options):
    scene = Scene(CODE)
    add_calls(scene, *arguments, **options)
    return scene


def check(scene):
    """Return the findings, which must be the same in parts."""
    assert differences(scene.table, 3, only="propagation") == []
    return spanproof.check(scene.table, only=CODE).findings


def count(scene):
    return [one.evidence["calls"] for one in check(scene)]


def test_the_service_is_named_and_its_requests_count_as_not_checked():
    report = spanproof.check(calling(STOPS).table)
    (finding,) = report.findings
    assert finding.message == (
        "the spans of api stopped arriving at 20:27:09 UTC: "
        "30 calls to it succeed with no server span"
    )
    first, *_rest = text = report.text().splitlines()
    assert first.startswith("failed: the spans of api stopped arriving")
    assert first.endswith("; not checked: 30 requests to api")
    assert any(line.startswith("partly checked: propagation, pattern") for line in text)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("pattern", "period", "expected"),
    [
        ("+" * 30 + "-" * 10, 2000, [10]),
        ("+" * 30 + "-" * 9, 2000, []),
        ("+" * 30 + "-" * 101, 100, [101]),
        ("+" * 30 + "-" * 100, 100, []),  # the last batch
        ("+" * 5 + "-" * 100, 1000, [100]),
        ("+" * 4 + "-" * 100, 1000, []),
        ("+" * 5 + "-" * 12, 1000, []),  # chance
        ("-" * 60, 1000, []),
        ("-" * 30 + "+" * 30, 1000, []),
        (STOPS + "+" * 30 + "-" * 25 + "+", 1000, [55]),
        ("+" * 50 + ("-" * 99 + "+") * 3 + "-" * 20, 1000, []),  # the sampler was turned down
    ],
)
def test_a_silence_needs_calls_time_and_spans_before_it(pattern, period, expected):
    assert count(calling(pattern, period)) == expected


def test_spans_that_come_back_are_said_to():
    (finding,) = check(calling(STOPS + "+" * 10))
    assert finding.details[0].endswith("They come back after 31 s.")


@pytest.mark.integration
@pytest.mark.parametrize("share", [0.05, 0.3, 0.5, 0.9])
@pytest.mark.parametrize("seed", range(2))
def test_a_sampler_is_no_silence(share, seed):
    draw = random.Random(seed)
    assert not calling("".join("-+"[draw.random() < share] for _ in range(600)), 5000).is_found()


@pytest.mark.integration
def test_a_sampled_service_can_fall_silent():
    assert count(calling("-+" * 40 + "-" * 80)) == [80]


@pytest.mark.integration
@pytest.mark.parametrize(("n_served", "expected"), [(0, []), (1, [59])])
def test_the_calls_of_one_trace_count_once_if_they_fare_alike(n_served, expected):
    scene = calling("+" * 30)
    job = scene.add(WEB, "job", INTERNAL, 30_000, 60_000)
    for nth in range(60):
        call = scene.get(job, 30_000 + 1000 * nth, 20)
        if nth < n_served:
            scene.serve(30_001, 10, "/b", on=API, parent=call)
    assert count(scene) == expected


@pytest.mark.integration
@pytest.mark.parametrize(
    ("later", "is_silent"),
    [
        ({}, True),
        ({"status": 503}, False),
        ({"status": None, "error": "refused"}, False),
        ({"status": None}, False),
        ({"status": 429}, False),
        ({"status": 304}, False),
        ({"length": 4}, True),
        ({"length": 3}, False),  # a cache
        ({"place": "api/health"}, False),
        ({"place": "other/b"}, False),
        ({"caller": host("jobs")}, False),
    ],
)
def test_only_equal_calls_that_succeed_count(later, is_silent):
    scene = calling("+" * 30)
    add_calls(scene, "-" * 30, since=30_000, **later)
    assert bool(check(scene)) == is_silent


@pytest.mark.integration
@pytest.mark.parametrize(("route", "expected"), [("/users/{name}/cart", [30]), ("/b", [])])
def test_paths_are_equal_where_the_route_has_a_parameter(route, expected):
    assert count(calling(STOPS, place="api/v1/users/{}/cart", route=route)) == expected


@pytest.mark.parametrize(
    ("path", "route", "expected"),
    [("/v1/u/ann", "/u/:name", "/v1/u/*"), ("/a", "/x/<y>/{z}", "/*"), ("", "/{a}", "")],
)
def test_a_route_is_matched_from_its_end(path, route, expected):
    assert open_parameters(path, route) == expected


@pytest.mark.integration
def test_calls_of_rpc_and_those_with_children_of_their_own_count():
    scene, rpc = Scene(CODE), {"rpc.service": "Stock", "rpc.method": "Get"}
    for nth, sign in enumerate(STOPS):
        call = scene.add(WEB, "Stock/Get", CLIENT, 1000 * nth, 20, None, rpc)
        scene.add(WEB, "resolve", INTERNAL, 1000 * nth, 1, call)
        if sign == "+":
            scene.add(API, "Stock/Get", SERVER, 1000 * nth + 2, 10, call, rpc)
    assert count(scene) == [30]


@pytest.mark.integration
@pytest.mark.parametrize("kinds", [(SERVER, SERVER), (0, 0)])
def test_the_caller_may_be_a_proxy_or_have_no_kind(kinds):
    scene = Scene(CODE)
    for nth, sign in enumerate(STOPS):
        spans = [call := scene.serve(1000 * nth, 20)]
        spans += [scene.serve(1000 * nth + 1, 10, on=API, parent=call)] if sign == "+" else []
        for span, kind in zip(spans, kinds, strict=False):
            span.kind = kind
    assert count(scene) == [30]


@pytest.mark.integration
@pytest.mark.parametrize(("server_ms", "expected"), [(19_020, [30]), (19_021, [])])
def test_a_server_that_goes_on_after_its_answer_is_exported_later(server_ms, expected):
    assert count(calling(STOPS, server_ms=server_ms)) == expected


@pytest.mark.parametrize(("n_roots", "expected"), [(14, [30]), (15, [])])
def test_a_service_that_starts_new_traces_has_lost_the_context(n_roots, expected):
    scene = calling(STOPS)
    for nth in range(n_roots):
        scene.serve(30_001 + 1000 * nth, 10, "/b", on=API)
    assert count(scene) == expected


@pytest.mark.integration
def test_one_instance_may_be_silent():
    scene = calling(STOPS, place="10.0.0.1:80/b")
    add_calls(scene, "+" * 60, place="10.0.0.2:80/b", on=host("api", "second"))
    (finding,) = check(scene)
    assert "it may be one instance" in finding.details[1]


def test_a_gateway_has_a_finding_for_each_silent_service_whoever_calls():
    scene = calling(STOPS, place="gate/b")
    add_calls(scene, STOPS, place="gate/b", caller=host("jobs"))
    add_calls(scene, "+" * 60, place="gate/c", on=host("cart"))
    assert [(one.evidence["service"], one.evidence["calls"]) for one in check(scene)] == [
        ("api", 60)
    ]


@pytest.mark.integration
@pytest.mark.parametrize("offset_s", [-3600, 3600])
def test_the_clock_of_the_service_does_not_matter(offset_s):
    assert count(moved(calling(STOPS), {"api": offset_s * 10**9})) == [30]


def test_a_long_stream_is_compared_by_a_sample_and_counted_in_full():
    finding = calling("+" * 300 + "-" * 300).find(stretch_spans=150)
    assert finding.evidence["calls"] == 300


@given(st.integers(1, 60), st.integers(1, 60), st.integers(0, 60))
def test_the_chance_is_that_of_binomials(n_in_run, n_answered, n_others):
    n_unanswered = n_in_run + n_others
    n_calls = n_unanswered + n_answered
    chance = (n_answered + 1) * math.comb(n_unanswered, n_in_run) / math.comb(n_calls, n_in_run)
    assert may_be_chance(n_in_run, n_answered, n_calls) == (chance > 1e-5)
