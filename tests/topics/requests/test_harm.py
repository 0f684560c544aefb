"""What became of an error decides its harm; rare events and first requests are minor."""

from __future__ import annotations

import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, PRODUCER, SERVER, host
from tests.support.parts import differences
from tests.support.request_worlds import Script, asks

import spanproof
from spanproof import Harm
from spanproof.calls.reasons import reason_of
from spanproof.report.known import baseline_of

WEB, API = host("web"), host("api")
STACK = 'Traceback (most recent call last):\n  File "/app/prices.py", line {}, in convert\n'


def serves(route, status=200):
    return {"http.request.method": "GET", "http.route": route, "url.path": route} | {
        "http.response.status_code": status
    }


def busy(n=30):
    """So many healthy requests that an event can be rare."""
    world = Script()
    for nth in range(n):
        world.add(WEB, "GET /", SERVER, 100_000 + 50 * nth, 9, None, serves("/"))
    return world


def harms(world, only="status"):
    assert differences(world.table, 3, only=only) == []
    return [one.harm for one in world.findings(only) if not one.explained_by]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("route", "answered", "passed_on", "harm"),
    [
        ("/cart", 404, 404, Harm.MINOR),
        ("/cart", 404, 200, Harm.MINOR),
        ("/cart", 404, 500, Harm.FAILURE),
        ("/cart", 429, 200, Harm.HYGIENE),
        ("/cart", 408, 504, Harm.FAILURE),
        ("/cart", 503, 200, Harm.HYGIENE),
        ("/cart", 503, 502, Harm.FAILURE),
        ("/cart", 503, 401, Harm.HYGIENE),
        ("/readyz", 503, 503, Harm.MINOR),
        ("/api/v2/monitor/health", 503, 503, Harm.MINOR),
        ("/actuator/health/liveness", 503, 503, Harm.MINOR),
        ("/api/ping", 503, 503, Harm.MINOR),
        ("/matches/live", 503, 503, Harm.FAILURE),
        ("/projects/{id}/metrics", 503, 503, Harm.FAILURE),
        ("/health/records/{id}", 503, 503, Harm.FAILURE),
    ],
)
def test_a_failed_call_is_as_bad_as_what_its_request_answers(route, answered, passed_on, harm):
    world = busy()
    for at in (0, 100, 200):
        entry = world.add(WEB, f"GET {route}", SERVER, at, 9, None, serves(route, passed_on))
        world.add(WEB, "GET", CLIENT, at + 1, 5, entry, asks("api/item", answered), error="")
    assert harms(world) == [harm]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("status", "harm"), [(5, Harm.MINOR), ("NOT_FOUND", Harm.MINOR), (13, Harm.FAILURE)]
)
def test_a_refused_rpc_is_expected(status, harm):
    world, rpc = busy(), {"rpc.method": "shop.Cart/Get", "rpc.grpc.status_code": status}
    entry = world.add(WEB, "shop.Cart/Get", SERVER, 0, 9, None, rpc, error="")
    world.add(WEB, "shop.Cart/Get", CLIENT, 1, 5, entry, rpc, error="")
    assert harms(world) == [harm]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("name", "message", "harm"),
    [
        ("jobs.Queue/PollTasks", "context canceled", Harm.MINOR),
        ("jobs.Queue/PollTasks", "disk is full", Harm.FAILURE),
        ("jobs.Queue/Pollute", "context canceled", Harm.FAILURE),
    ],
)
def test_only_a_long_poll_is_expected_to_be_cancelled(name, message, harm):
    world = busy()
    for at in (0, 40_000, 80_000):
        world.add(WEB, name, CLIENT, at, 30_000, error=message)
    assert harms(world) == [harm]


@pytest.mark.integration
def test_a_job_that_fails_is_not_handled_by_the_request_that_queued_it():
    world = busy()
    entry = world.add(WEB, "POST /", SERVER, 0, 9)
    job = world.add(API, "process", CONSUMER, 20, 9, world.add(WEB, "send", PRODUCER, 1, 1, entry))
    inner = world.add(API, "charge", INTERNAL, 21, 2, job, error="KeyError")
    assert harms(world) == [Harm.MINOR]
    job.error = inner.error
    assert harms(world) == [Harm.FAILURE]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("n_cases", "n_requests", "harm"),
    [(2, 30, Harm.MINOR), (3, 30, Harm.HYGIENE), (2, 17, Harm.HYGIENE), (2, 18, Harm.MINOR)],
)
def test_a_handled_error_is_rare_only_among_twenty_requests(n_cases, n_requests, harm):
    world = busy(n_requests)
    for nth in range(n_cases):
        entry = world.add(WEB, "GET /", SERVER, 100 * nth, 9)
        world.add(
            WEB, "GET", CLIENT, 100 * nth, 5, entry, asks("cache/x", None), error="ECONNRESET"
        )
    assert harms(world) == [harm]


@pytest.mark.integration
@pytest.mark.parametrize(("n", "harm"), [(1, Harm.MINOR), (2, Harm.FAILURE)])
def test_a_single_failed_call_outside_any_request_is_rare(n, harm):
    world = busy()
    for nth in range(n):
        at = 100_020 + 100 * nth  # between the requests, and so no part of the start
        world.add(WEB, "GET", CLIENT, at, 5, None, asks("cache/x", None), error="ECONNRESET")
    assert harms(world) == [harm]


def test_the_example_is_the_error_that_failed_its_request():
    world, calls = busy(97), {}
    for at, status in ((0, 404), (100, 500), (200, 404)):
        entry = world.add(WEB, "GET /", SERVER, at, 9, None, serves("/", status))
        call = world.add(WEB, "GET", CLIENT, at, 5, entry, asks("api/item", 404), error="")
        calls[status] = call
    (finding,) = world.findings("status")
    assert (finding.spans[0].span_id, finding.rate[:2]) == (calls[500].id.hex(), (1, 100))
    assert finding.details[-1] == "2 of them are handled or expected."


@pytest.mark.integration
@pytest.mark.parametrize(
    ("messages", "lines", "n_findings"),
    [
        (["no price for a.pdf", "no price for b.pdf"], None, 1),
        (["pool is exhausted", "pool is exhausted"], None, 1),
        (["pool is exhausted", "disk is full"], None, 2),
        (["1" * 60 + " rows rejected"] * 2, None, 1),
        (["", ""], None, 2),  # a bare status says nothing of the cause
        (["KeyError: 'CHF'", "KeyError: 'SEK'"], (42, 42), 1),
        (["KeyError: 'CHF'", "KeyError: 'CHF'"], (42, 77), 2),
    ],
)
def test_routes_and_file_names_do_not_multiply_a_cause(messages, lines, n_findings):
    world = Script()
    for nth, route in enumerate(("/cart", "/order")):
        raised = ({"exception.stacktrace": STACK.format(lines[nth])},) if lines else ()
        asked = serves(route, 500)
        world.add(
            WEB, f"GET {route}", SERVER, nth, 9, None, asked, error=messages[nth], exceptions=raised
        )
    found = world.findings("status")
    assert len(found) == n_findings
    assert len({one.identity for finding in found for one in finding.series or [finding]}) == 2


@pytest.mark.parametrize(
    ("message", "reason"),
    [
        ("FileNotFoundError: [Errno 2] No such file", ""),
        ("ModuleNotFoundError", ""),
        ("gRPC status 140", ""),
        ("getaddrinfo ENOTFOUND api", "name not resolved"),
        ("java.net.UnknownHostException: api", "name not resolved"),
        ("NameResolutionError(<HTTPConnection>)", "name not resolved"),
        ("DNSResolutionFailed", "name not resolved"),
        ("ConnectionRefusedError: [Errno 111]", "connection refused"),
        ("net::ERR_ECONNRESET", "connection lost"),
        ("BrokenPipeError", "connection lost"),
    ],
)
def test_reasons_are_whole_words(message, reason):
    assert reason_of(message) == reason


def add_gap(world, on, at, route="/report", name=None):
    entry = world.add(on, f"GET {route}", SERVER, at, 1000, None, serves(route))
    parent = world.add(on, name, INTERNAL, at, 990, entry) if name else entry
    world.add(on, "SELECT", CLIENT, at + 900, 50, parent, {"db.statement": "SELECT 1 FROM t"})


@pytest.mark.integration
@pytest.mark.parametrize(("n_cases", "harm"), [(2, Harm.MINOR), (3, Harm.TIME_LOST)])
def test_a_gap_is_rare_below_three_cases(n_cases, harm):
    world = busy()
    world.add(WEB, "GET /report", SERVER, 0, 9, None, serves("/report"))
    for nth in range(1, n_cases + 1):
        add_gap(world, WEB, 2000 * nth)
    assert harms(world, "pattern") == [harm]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("later", "harm"), [(5000, Harm.MINOR), (-5000, Harm.TIME_LOST), (None, Harm.TIME_LOST)]
)
def test_a_gap_in_the_first_request_of_each_process_is_minor(later, harm):
    world = Script()
    for on in (host("web", f"web-{nth}") for nth in range(4)):
        add_gap(world, on, 10_000)
        if later:
            world.add(on, "GET /report", SERVER, 10_000 + later, 9, None, serves("/report"))
    assert harms(world, "pattern") == [harm]


@pytest.mark.parametrize(
    ("route", "n_findings"),
    [("/jobs/poll", 0), ("/events/stream", 0), ("/polls", 1), ("/upstream", 1)],
)
def test_a_long_poll_has_no_gap(route, n_findings):
    world = Script()
    add_gap(world, WEB, 0, route)
    assert len(world.findings("pattern")) == n_findings


def test_list_indexes_do_not_multiply_a_gap():
    world = Script()
    for nth in range(4):
        add_gap(world, WEB, 2000 * nth, name=f"graphql.resolve books.{nth}.author")
    (finding,) = world.findings("pattern")
    assert finding.n_cases == 4


def add_loop(world, route, at):
    entry = world.add(WEB, f"GET {route}", SERVER, at, 1100, None, serves(route))
    for nth in range(12):
        asked = {"db.statement": f"SELECT a FROM t WHERE id = {nth}"}
        world.add(WEB, "SELECT", CLIENT, at + 900 + 10 * nth, 9, entry, asked)


def test_a_gap_goes_under_the_loop_that_follows_it_but_not_into_its_baseline(tmp_path):
    world, known = Script(), tmp_path / "known.json"
    add_loop(world, "/books", 0)
    add_gap(world, WEB, 5000)
    alone, loop, gap = sorted(
        world.findings("pattern"), key=lambda f: (bool(f.explained_by), f.code)
    )
    assert (alone.code, gap.code, gap.explained_by) == ("pattern.gap", "pattern.gap", loop.code)
    assert loop.details[0] == f"Also, {gap.message}."
    for entries, left in (([alone, loop], {gap.code: 1}), ([alone, loop, gap], {})):
        known.write_text(baseline_of(entries)[0])
        assert spanproof.check(world.table, only="pattern", baseline=known).counts == left
    assert gap.needs_baseline_entry


def test_a_queue_explains_no_gap_before_another_call_of_its_name():
    world = Script()
    for nth in range(40):
        entry = world.add(WEB, "GET /a", SERVER, nth, 100 * nth + 100, None, serves("/a"))
        world.add(WEB, "GET", CLIENT, nth, 99 * nth + 100, entry, asks("stock/x"))
    entry = world.add(WEB, "GET /report", SERVER, 9000, 1000, None, serves("/report"))
    world.add(WEB, "GET", CLIENT, 9900, 100, entry, asks("mail/send"))
    assert [(f.code, f.explained_by) for f in world.findings("pattern")] == [
        ("pattern.queue", ""),
        ("pattern.gap", ""),
    ]


def test_a_cancelled_call_that_only_sounds_like_a_poll_can_fail_a_request():
    world = Script()
    entry = world.add(WEB, "POST /signup", SERVER, 0, 310, error="")
    world.add(WEB, "shop.Newsletter/Subscribe", CLIENT, 1, 300, entry, error="context canceled")
    assert harms(world) == [Harm.FAILURE]


def test_attempts_to_connect_at_the_start_are_no_failed_requests():
    world = busy()
    for at in (0, 5):
        world.add(WEB, "ipc.connect", INTERNAL, at, 1, error="connect ENOENT agent.sock")
    assert harms(world) == [Harm.MINOR]


@pytest.mark.parametrize(("status", "cause"), [(200, "pattern.abandoned_work"), (504, "")])
def test_timeouts_go_under_abandoned_work_unless_requests_fail(status, cause):
    world = Script()
    entry = world.add(WEB, "GET /", SERVER, 0, 400, None, serves("/", status))
    call = world.add(WEB, "GET", CLIENT, 0, 300, entry, asks("api/x", None), error="ReadTimeout")
    world.add(API, "GET /x", SERVER, 1, 900, call, serves("/x"))
    _abandoned, origin = world.findings("status,pattern")
    assert (origin.code, origin.explained_by) == ("status.origin", cause)


@pytest.mark.integration
def test_a_request_whose_span_is_missing_is_not_said_to_succeed():
    world = busy()
    entry = world.add(WEB, "GET /", SERVER, 0, 9, error="")
    handler = world.add(WEB, "handler", INTERNAL, 1, 7, entry)
    world.add(WEB, "charge", INTERNAL, 2, 2, handler, error="KeyError")
    world.spans.remove(entry)
    assert harms(world) == [Harm.HYGIENE]
    assert "its request is missing" in world.findings("status")[0].details[0]
