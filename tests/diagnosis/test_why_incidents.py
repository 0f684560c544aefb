"""The headline of an incident describes only the time from its onset."""

from dataclasses import replace

import pytest
from tests.support.field_worlds import CLIENT, MS, SERVER, T0, host
from tests.support.request_worlds import Script

from spanproof import Recording
from spanproof.diagnosis.why.figures import describe_requests
from spanproof.diagnosis.why.incidents import find_troubles
from spanproof.diagnosis.why.telemetry import Telemetry

WEB = host("web")
QUERY = {"db.system": "postgresql", "db.statement": "SELECT title FROM book"}
PAUSE_MS = 5000
N_BEFORE = 60
HEALTHY = [(f"/page{nth % 10}", 2) for nth in range(N_BEFORE)]
SLOW = [(f"/page{nth}", 300) for nth in range(10)]


def divide(during):
    """Each request is a route and the duration of its query."""
    script, requests = Script(0), [*HEALTHY, *during]
    for nth, (route, query_ms) in enumerate(requests):
        attributes = {"http.request.method": "GET", "http.route": route}
        start = nth * PAUSE_MS
        entry = script.add(WEB, f"GET {route}", SERVER, start, query_ms + 2, None, attributes)
        script.add(WEB, "SELECT book", CLIENT, start + 1, query_ms, entry, QUERY)
    telemetry = Telemetry(Recording(script.table, config=False))
    middle, end = (T0 + n * PAUSE_MS * MS for n in (N_BEFORE, len(requests)))
    division = telemetry.divide_by_time((T0, middle), (middle, end))
    return telemetry, replace(division, moment_ns=None)


@pytest.mark.integration
@pytest.mark.parametrize("stray", ["/new", "/page0"])
def test_a_hiccup_before_the_onset_does_not_name_the_incident(stray):
    [trouble] = find_troubles(*divide([(stray, 4000), *HEALTHY, *SLOW[1:]])).troubles
    assert trouble.headline.text.startswith("GET /page1 went from 4 ms to 302 ms; ")


def test_a_kind_of_request_that_neither_period_has_is_no_symptom():
    telemetry, division = divide([("/new", 2)])
    request = int(telemetry.scene.request[telemetry.start_ns.argmax()])
    assert describe_requests(division.split, request).during.calls == 1
    without = telemetry.divide_by_time((T0, T0 + MS), (T0 + MS, T0 + 2 * PAUSE_MS * MS))
    assert describe_requests(without.split, request) is None
