"""One recording is divided at a time, by an attribute, or where it changes."""

from __future__ import annotations

import json
from datetime import UTC, datetime, timedelta, timezone

import pytest
from tests.support.field_worlds import MS, T0, S
from tests.support.incident_worlds import STEP_NS, Period, join, place

import spanproof
from spanproof.formats.moments import parse_duration, parse_moment

pytestmark = pytest.mark.integration

SLOW = {"slow": {"stock-1": 40 * MS}}
NOON = 1_772_366_400 * S  # 2026-03-01T12:00:00Z


def why(source, **question):
    return spanproof.why(source, config=False, **question)


@pytest.mark.parametrize(
    "faults",
    [SLOW, {"failing": {"stock-1": 0.5}}, {"n_queries": 0}, {"messages": {"stock-1": "no {}"}}],
    ids=str,
)
def test_it_finds_the_moment(faults):
    report = why(join((173, {}), (60, faults)))
    assert report.suspects[0].service == "stock"
    assert abs(report.moment_ns - (T0 + 173 * STEP_NS)) <= 4 * STEP_NS


def test_it_finds_an_incident_that_has_ended():
    report = why(join((100, {}), (60, SLOW), (140, {})))
    assert abs(report.moment_ns - (T0 + 100 * STEP_NS)) <= 2 * STEP_NS
    assert 50 <= report.during.requests <= 70
    assert "seems to end" in report.notes[0]


def test_a_hiccup_is_a_note():
    report = why(join((200, {}), (20, SLOW), (180, {})))
    assert not report.changed
    assert report.notes[1].startswith("for a few seconds around 20:27:30 UTC, at stock-1: own time")


def test_a_quiet_recording_has_no_moment():
    report = why(join((300, {})))
    assert (report.exit_status, report.moment_ns) == (0, None)


def test_a_time_and_a_window_bound_both_periods():
    recording, at = join((100, {}), (40, SLOW), (60, {})), T0 + 100 * STEP_NS
    report = why(recording, at=at, window="5s")
    assert (report.before.requests, report.during.requests, report.moment_ns) == (20, 20, at)
    assert place(report) == ("stock", "stock-1", "GET /stock/items", "own_time")
    assert why(recording, at=at).during.requests == 100


@pytest.mark.parametrize("by", ["service.version=1.1", "service.instance.id=cart-2"])
def test_a_canary_is_compared_with_the_rest(by):
    versions = {"cart-2": "1.1", "web-1": "7.0"}
    report = why(Period(1, 200, versions=versions, slow={"cart-2": 30 * MS}).mixed(), by=by)
    assert place(report)[:2] == ("cart", "cart-2")
    assert report.during.name == by
    assert why(Period(1, 200, versions=versions).mixed(), by=by).exit_status == 0


@pytest.mark.parametrize(("slow", "status"), [("cart-2", 1), ("cart-1", 0)])
def test_the_newer_version_is_the_canary(slow, status):
    period = Period(1, versions={"cart-1": "1.9", "cart-2": "1.10"}, slow={slow: 30 * MS})
    report = why(period.mixed(), by="service.version")
    assert (report.during.name, report.exit_status) == ("service.version=1.10", status)


def test_without_a_value_the_worst_one_is_found():
    period = Period(1, 200, slow_customer="ben", **SLOW)
    report = why(period.mixed(), by="customer")
    assert (report.during.name, report.suspects[0].service) == ("customer=ben", "stock")


def test_equal_ids_in_two_inputs_stay_apart():
    before, during = Period(1).mixed(), Period(1, messages={"stock-1": "no"}).mixed()
    assert spanproof.why(before=before, during=before, config=False).exit_status == 0
    report = spanproof.why(before=before, during=during, config=False)
    assert (report.before.requests, report.during.requests) == (120, 120)
    assert "against 0 of" in report.suspects[0].summary


@pytest.mark.parametrize(
    ("question", "message"),
    [
        ({"at": "1999-01-01 10:00"}, "does not divide the requests"),
        ({"at": "soon"}, "is not a time"),
        ({"at": "25:00"}, "is not a time"),
        ({"at": "14:05", "window": "0s"}, "is not a duration"),
        ({"window": "1m"}, "needs --at"),
        ({"at": "14:05", "by": "customer"}, "cannot be combined"),
        ({"before": "other.json"}, "cannot be combined"),
        ({"by": "costumer"}, "no span or resource has"),
        ({"by": "customer=eve"}, "no span has customer=eve"),
        ({"by": "service.version"}, "nothing to compare"),
    ],
    ids=str,
)
def test_a_question_that_does_not_fit_is_refused(question, message):
    with pytest.raises(spanproof.UsageError, match=message):
        why(Period(1, 20).mixed(), **question)


@pytest.mark.parametrize(
    "given",
    [
        *("12:00", "12:00:00", "12:00Z", "12:00 UTC", "14:00+02:00", "7:00-0500", "12:00 pm"),
        *("2026-03-01T12:00", "2026-03-01 12:00:00,000", "2026/03/01 13:00 +01", "10m ago"),
        *("10 minutes ago", "1772366400", "1772366400.0", "1772366400000", NOON // 1000, NOON),
        datetime(2026, 3, 1, 12, tzinfo=UTC),
        datetime(2026, 3, 1, 14, tzinfo=timezone(timedelta(hours=2))),
    ],
    ids=str,
)
def test_spellings_of_a_time(given):
    assert parse_moment(given, NOON - 3600 * S, NOON + 600 * S) == NOON


def test_a_time_of_day_may_lie_before_midnight():
    midnight = NOON + 12 * 3600 * S
    assert parse_moment("23:59", midnight - 600 * S, midnight + 600 * S) == midnight - 60 * S
    assert parse_duration("1h30m") == parse_duration("90 min") == 5400 * S


def test_a_window_names_the_checks_that_it_skips():
    window = spanproof.Recording(join((40, {})), config=False, missing="both")
    assert any("only `pattern` was run" in note for note in spanproof.why(window).notes)


def test_the_json_has_the_report_s_values():
    report = why(join((60, {}), (60, SLOW)))
    document = json.loads(report.json())
    assert (document["changed"], document["too_few"]) == (True, "")
    assert document["suspects"][0]["bad"]["trace_id"] == report.suspects[0].bad.trace_id
    fields = ("service", "instance", "operation", "kind")
    assert tuple(document["suspects"][0][name] for name in fields) == place(report)
    with pytest.raises(TypeError, match="not true or false"):
        bool(report)
