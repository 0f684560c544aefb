"""The waits that `dev --races` has noted on spans are no slow code, and hide none."""

import pytest
from tests.support.field_worlds import CLIENT, INTERNAL, SERVER, host
from tests.support.request_worlds import Script

WEB, API = host("web"), host("api")
GET = {"http.request.method": "GET"}


def note(**times):
    return {f"spanproof.races.{key}_ms": ms for key, ms in times.items() if ms}


def call(world, length, start, n_ms, **times):
    """Return the span of a server that begins at `start`, in a call of this length."""
    root = world.add(WEB, "GET /a", SERVER, 0, length, None, GET | {"http.route": "/a"})
    caller = world.add(WEB, "GET", CLIENT, 0, length, root, GET | {"url.full": "http://api/b"})
    attributes = GET | {"http.route": "/b"} | note(**times)
    return world.add(API, "GET /b", SERVER, start, n_ms, caller, attributes)


@pytest.mark.parametrize(
    ("times", "gaps"),
    [
        ({}, [2000]),
        ({"outside": 1500}, [500]),
        ({"outside": 1501}, []),
        ({"held": 9}, [2000]),
        ({"earlier": 1501, "earlier_ago": 10}, []),
        ({"earlier": 700, "earlier_ago": 10}, [1300]),
        ({"earlier": 5000, "earlier_ago": 2000}, [2000]),  # it was over when the call began
    ],
)
def test_a_caller_is_not_blamed_for_the_waits_of_its_server(times, gaps):
    call(world := Script(0), 2010, 2000, 10, **times)
    assert [one.evidence["gap_ns"] // 10**6 for one in world.findings("pattern.gap")] == gaps


@pytest.mark.parametrize(("after", "n_gaps"), [(1500, 1), (1501, 0)])
def test_a_wait_after_the_span_of_the_server_counts_too(after, n_gaps):
    server = call(world := Script(0), 2010, 0, 10)
    attributes = {"spanproof.sampled": "expected"} | note(outside=after)
    world.add(API, "wait for --races", INTERNAL, 10, 0, server, attributes)
    assert len(world.findings("pattern.gap")) == n_gaps


@pytest.mark.parametrize(("held", "n_gaps"), [(0, 0), (3000, 1)])
def test_a_long_wait_does_not_make_a_real_gap_seem_small(held, n_gaps):
    call(world := Script(0), 3700, 600, 3100, held=held)
    assert len(world.findings("pattern.gap")) == n_gaps


@pytest.mark.parametrize(("held", "n_findings"), [(500, 1), (501, 0)])
def test_a_query_is_not_slow_because_its_loop_stood_still(held, n_findings):
    world, query = Script(0), {"db.system.name": "postgresql", "db.query.text": "SELECT a FROM b"}
    root = world.add(WEB, "GET /a", SERVER, 0, 1000, None, GET | note(held=held))
    world.add(WEB, "SELECT", CLIENT, 0, 1000, root, query | note(held=held))
    assert len(world.findings("pattern.slow_query")) == n_findings
