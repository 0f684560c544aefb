"""Gaps, abandoned work, retries, serial calls, redirects and new connections, at their limits."""

import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, MS
from tests.support.rule_scenes import API, PYTHON, WEB, Scene

FIRST, SECOND = "SELECT a FROM t", "SELECT b FROM u"


def pause(gap_ms=500, request_ms=1000, statements=(FIRST, SECOND), error=None, **options):
    scene = Scene("pattern.gap")
    request = scene.serve(0, request_ms, **options)
    scene.query(request, 0, 10, statements[0], error=error)
    scene.query(request, 10 + gap_ms, 10, statements[1])
    return scene


@pytest.mark.parametrize(
    ("options", "is_found"),
    [
        ({}, True),
        ({"gap_ms": 499, "request_ms": 600}, False),
        ({"request_ms": 1001}, False),
        ({"gap_ms": 5}, False),
        ({"gap_ms": 1200}, False),
        ({"error": "refused"}, False),
        ({"statements": (FIRST, FIRST)}, False),
        ({"status": 101}, False),
    ],
)
def test_a_gap_is_long_untraced_time_that_is_no_backoff_and_no_poll(options, is_found):
    assert pause(**options).is_found() == is_found


def test_nobody_waits_for_a_gap_in_a_job():
    scene = pause()
    scene.spans[0].kind, scene.spans[0].attributes = CONSUMER, {}
    assert not scene.is_found()


def test_a_gap_is_named_by_the_calls_around_it():
    assert pause().find().message == (
        f"web · GET /a spends 500 ms of 1 s in code that is not traced, after {FIRST} "
        f"and before {SECOND}"
    )


def test_a_gap_before_the_first_call_counts_from_the_start_of_its_request():
    scene = Scene("pattern.gap")
    for start in (0, 2000):
        scene.query(scene.serve(start, 700), start + 600, 10, FIRST, error="bad")
    finding = scene.find()
    assert finding.message.endswith(f"traced, before {FIRST}; this costs 1.2 s over 2 requests")
    assert (len(finding.rows), finding.details, finding.place) == (2, (), "web")


def call_api(code, call_ms, server_ms, n=1, served=200, on=API, **call_options):
    scene = Scene(code)
    for nth in range(n):
        call = scene.get(scene.serve(5000 * nth, call_ms + 1), 5000 * nth, call_ms, **call_options)
        scene.serve(5000 * nth + 1, server_ms, "/b", on=on, parent=call, status=served)
    return scene


@pytest.mark.parametrize(
    ("call_ms", "server_ms", "status", "is_found"),
    [(1000, 500, 200, True), (999, 500, 200, False), (1200, 601, 200, False), (900, 5, 502, False)],
)
def test_a_call_that_succeeds_may_lose_time_outside_its_callee(
    call_ms, server_ms, status, is_found
):
    assert call_api("pattern.gap", call_ms, server_ms, status=status).is_found() == is_found


@pytest.mark.parametrize(("n", "cost"), [(1, ""), (2, "; this costs 1.6 s over 2 calls")])
def test_a_gap_between_services_belongs_to_the_calls_to_the_callee(n, cost):
    finding = call_api("pattern.gap", 900, 100, n).find()
    assert finding.message == (
        f"800 ms of 900 ms in a call from web to api · GET /b "
        f"passes outside the server's span{cost}"
    )
    assert finding.place == "calls to api"


GAVE_UP = {"status": None, "error": "timeout"}


@pytest.mark.parametrize(
    ("call_ms", "server_ms", "options", "is_found"),
    [
        (200, 300, GAVE_UP, True),
        (200, 299, GAVE_UP, False),
        (2000, 2200, GAVE_UP, True),
        (2000, 2199, GAVE_UP, False),
        (200, 300, {"status": 499}, True),
        (200, 300, {"status": 504}, True),
        (200, 300, {"status": 200}, False),
        (200, 300, {"status": None}, False),
    ],
)
def test_work_is_abandoned_if_it_clearly_outlasts_a_caller_that_gave_up(
    call_ms, server_ms, options, is_found
):
    assert call_api("pattern.abandoned_work", call_ms, server_ms, **options).is_found() == is_found


@pytest.mark.parametrize(("served", "is_found"), [(200, True), (None, False)])
def test_a_cancelled_call_gave_up_if_its_request_fails_and_its_callee_answers(served, is_found):
    scene = call_api("pattern.abandoned_work", 200, 300, served=served, status=None)
    scene.spans[0].error = "timeout"
    assert scene.is_found() == is_found


@pytest.mark.parametrize(
    ("server_ms", "call_options", "is_found"),
    [
        (190, GAVE_UP, True),
        (190, {"status": 504}, True),
        (50, {"status": 504}, False),
        (190, {"status": 500}, False),
    ],
)
def test_a_handler_may_go_on_after_its_span_ended_with_the_hang_up(
    server_ms, call_options, is_found
):
    scene = call_api("pattern.abandoned_work", 200, server_ms, served=None, **call_options)
    scene.query(scene.spans[2], 10, 500, FIRST)
    assert scene.is_found() == is_found


@pytest.mark.parametrize(
    ("statuses", "ending"),
    [
        ([200], "worked 200 ms longer"),
        ([200, 500], "worked 400 ms longer in all"),
        ([200, 200], "the work was done twice"),
        ([200, 200, 200], "the work was done 3 times"),
    ],
)
def test_abandoned_work_says_how_often_retries_completed_it(statuses, ending):
    scene = Scene("pattern.abandoned_work")
    request = scene.serve(0, 2000)
    for nth, status in enumerate(statuses):
        call = scene.get(request, 200 * nth, 100, **GAVE_UP)
        scene.serve(200 * nth + 1, 300, "/b", on=API, parent=call, status=status)
    finding = scene.find()
    assert finding.message.startswith("web gave up on")
    assert finding.message.endswith(ending)
    assert ("idempotency key" in finding.advice) == ("done" in ending)


@pytest.mark.parametrize(
    ("served", "received", "server_ms", "advice"),
    [
        (200, 502, 50, "read the logs of the proxies"),
        (500, 200, 50, "look for a proxy"),
        (500, 502, 50, None),
        (200, 404, 50, None),
        (302, 500, 50, None),
        (None, 502, 50, None),
        (500, None, 50, None),
        (200, 502, 101, None),
    ],
)
def test_a_mismatch_is_a_failure_on_only_one_side_of_a_call(served, received, server_ms, advice):
    scene = call_api("status.mismatch", 100, server_ms, served=served, status=received)
    assert scene.is_found() == bool(advice)
    if advice:
        assert scene.find().advice.startswith(advice)


def retry(code, n, pause_ms=1, length=5, place="api/b"):
    scene, step = Scene(code), length + pause_ms
    request = scene.serve(0, n * step)
    for nth in range(n):
        scene.get(request, nth * step, length, place, status=503)
    return scene


@pytest.mark.parametrize(
    ("n", "pause_ms", "length", "is_found"),
    [(5, 9, 5, True), (4, 9, 5, False), (5, 10, 5, False), (5, 1, 30_000, False)],
)
def test_five_attempts_without_a_pause_are_a_storm(n, pause_ms, length, is_found):
    assert retry("pattern.retry_storm", n, pause_ms, length).is_found() == is_found


def test_a_tight_storm_names_its_pause_and_costs_all_attempts_but_the_first():
    finding = retry("pattern.retry_storm", 5).find()
    assert finding.message.endswith("is retried with 1 ms between attempts; this costs 24 ms")
    assert (finding.culprit, len(finding.rows)) == (1, 6)


@pytest.mark.parametrize(("n_outer", "n_inner", "is_found"), [(2, 3, True), (2, 2, False)])
def test_six_attempts_in_two_layers_are_a_storm_despite_their_pauses(n_outer, n_inner, is_found):
    scene = Scene("pattern.retry_storm")
    request = scene.serve(0, 3000)
    for start in range(0, 1000 * n_outer, 1000):
        call = scene.get(request, start, 900, status=503)
        callee = scene.serve(start + 1, 800, "/b", on=API, parent=call, status=503)
        for nth in range(n_inner):
            scene.get(callee, start + 2 + 100 * nth, 5, "stock/c", status=503)
    assert scene.is_found() == is_found
    if is_found:
        finding = scene.find()
        assert "is tried 2 times, and api · GET stock/c is retried within each" in finding.message
        assert finding.advice.startswith("retry in one of these layers only")


@pytest.mark.parametrize(
    ("n", "length", "place", "is_found"),
    [
        (20, 5, "api/b", True),
        (19, 5, "api/b", False),
        (20, 5, "api/health", False),
        (20, 5, "api/poll", True),
        (20, 30_000, "api/poll", False),
        (20, 30_000, "api/b", True),
    ],
)
def test_twenty_attempts_are_many_unless_they_wait_by_design(n, length, place, is_found):
    assert retry("pattern.many_attempts", n, 50, length, place).is_found() == is_found


def read_in_turn(paths="abc", length=1000, pause_ms=0, n=1, **options):
    scene, step = Scene("pattern.serial_calls"), length + pause_ms
    for _ in range(n):
        request = scene.serve(0, len(paths) * step, on=PYTHON)
        for nth, path in enumerate(paths):
            scene.get(request, nth * step, length, f"api/{path}", **options)
    return scene


@pytest.mark.parametrize(
    ("options", "is_found"),
    [
        ({}, True),
        ({"paths": "ab", "length": 3000}, False),
        ({"paths": "aba"}, False),
        ({"paths": "abbc"}, False),
        ({"length": 999}, False),
        ({"paths": "abcdef", "length": 500}, True),
        ({"paths": "abcdef", "length": 499}, False),
        ({"pause_ms": 500}, True),
        ({"pause_ms": 501}, False),
        ({"pause_ms": -1}, False),
        ({"status": 500}, False),
    ],
)
def test_three_slow_reads_in_turn_count_if_they_could_save_two_seconds(options, is_found):
    assert read_in_turn(**options).is_found() == is_found


def test_a_write_between_slow_reads_may_be_why_they_run_in_turn():
    scene = read_in_turn("abcd")
    scene.spans[2].attributes["http.request.method"] = "POST"
    assert not scene.is_found()


@pytest.mark.parametrize(("n", "ending"), [(1, "up to 2 s"), (2, "2 s (seen in 2 requests)")])
def test_serial_calls_would_save_all_but_the_longest(n, ending):
    finding = read_in_turn(n=n).find()
    assert finding.message.endswith(ending)
    assert "asyncio.gather" in finding.advice


def redirect(n_moved=5, n_others=0, status=301, delay_ms=0):
    scene = Scene("pattern.redirect")
    for nth in range(n_moved + n_others):
        request = scene.serve(0, 500)
        scene.get(request, 0, 10, "api/old", status=status if nth < n_moved else 200)
        if nth < n_moved:
            scene.get(request, 10 + delay_ms, 10, "api/new")
    return scene


@pytest.mark.parametrize(
    ("options", "is_found"),
    [
        ({}, True),
        ({"n_moved": 4}, False),
        ({"n_others": 1}, True),
        ({"n_others": 2}, False),
        ({"status": 302}, False),
        ({"delay_ms": 100}, True),
        ({"delay_ms": 101}, False),
    ],
)
def test_a_redirect_counts_if_nearly_every_call_follows_it(options, is_found):
    assert redirect(**options).is_found() == is_found


def test_a_redirect_names_the_next_call():
    assert redirect().find().details == ("The next call is GET api/new.",)


@pytest.mark.parametrize(("received", "is_found"), [(200, True), (307, False)])
def test_the_server_shows_a_redirect_that_the_client_follows_in_one_span(received, is_found):
    scene = call_api("pattern.redirect", 50, 10, 5, served=307, status=received)
    assert scene.is_found() == is_found


def connect(n=11, n_reusing=0, idle_ms=50, connect_at=None, status=200, error=None):
    """With `connect_at`, the connect span is beside its call, and begins so long after it."""
    scene = Scene("pattern.new_connection")
    for nth in range(n + n_reusing):
        start = nth * (20 + idle_ms) + 20
        request = scene.serve(start - 20, 60)
        call = scene.get(request, start, 20, status=status)
        about = {"server.address": "api", "server.port": 80}
        if nth < n:
            parent, at = (call, start) if connect_at is None else (request, start + connect_at)
            scene.add(WEB, "tcp.connect", INTERNAL, at, 3, parent, about, error=error)
    return scene


@pytest.mark.parametrize(
    ("options", "is_found"),
    [
        ({}, True),
        ({"n": 10}, False),
        ({"n_reusing": 2}, True),
        ({"n_reusing": 3}, False),
        ({"idle_ms": 3999}, True),
        ({"idle_ms": 4000}, False),
        ({"idle_ms": -5}, False),
        ({"status": 503}, False),
        ({"error": "refused"}, False),
        ({"connect_at": 2}, True),
        ({"connect_at": -8}, True),
        ({"connect_at": -9}, False),
    ],
)
def test_ten_calls_that_connect_although_a_connection_was_free_are_found(options, is_found):
    assert connect(**options).is_found() == is_found


def test_new_connections_cost_the_time_to_connect():
    finding = connect().find()
    assert finding.message.startswith("10 calls of web to api")
    assert finding.impact.cost_ns == 30 * MS


def use_tool(arguments="aaaaa", results="rrrrr", step_ms=10, failures="-----"):
    scene = Scene("pattern.tool_loop")
    run = scene.add(WEB, "agent", INTERNAL, 0, 99)
    for nth, (argument, result, fails) in enumerate(
        zip(arguments, results, failures, strict=False)
    ):
        about = {"gen_ai.tool.name": "search", "gen_ai.tool.call.arguments": argument}
        about |= {} if result == "-" else {"gen_ai.tool.call.result": result}
        error = None if fails == "-" else "bad"
        scene.add(WEB, "tool", CLIENT, nth * step_ms, 5, run, about, error=error)
    return scene


@pytest.mark.parametrize(
    ("options", "ending"),
    [
        ({}, "the same arguments and result"),
        ({"results": "-----"}, "the same arguments"),
        ({"results": "-----", "failures": "xxxxx"}, "and it fails each time"),
        ({"results": "-----", "failures": "xxxx-"}, "the same arguments"),
        ({"arguments": "aaaab"}, None),
        ({"results": "rrrrs"}, None),
        ({"step_ms": 0}, None),
    ],
)
def test_five_equal_calls_of_a_tool_in_turn_are_a_loop(options, ending):
    findings = use_tool(**options).find_all()
    assert [finding.message.endswith(ending) for finding in findings] == ([True] if ending else [])


@pytest.mark.parametrize(("on", "is_found"), [(API, True), (WEB, False)])
def test_a_proxy_without_a_client_span_gives_up_on_another_process(on, is_found):
    scene = Scene("pattern.abandoned_work")
    scene.serve(1, 400, "/b", on=on, parent=scene.serve(0, 200, status=504))
    assert scene.is_found() == is_found


@pytest.mark.parametrize(
    ("library", "words"), [("undici", "one Agent"), ("", "connections alive;")]
)
def test_the_advice_for_new_connections_is_that_of_the_library(library, words):
    scene = connect()
    for span in scene.spans:
        span.library = library
    assert words in scene.find().advice


def test_a_pause_after_a_failed_call_is_backoff_even_if_a_span_wraps_that_call():
    scene = Scene("pattern.gap")
    request = scene.serve(0, 1000)
    scene.query(scene.add(WEB, "load", INTERNAL, 0, 10, request), 0, 10, FIRST, error="refused")
    scene.query(request, 600, 10, SECOND)
    assert not scene.is_found()


def test_three_layers_that_each_retry_once_are_one_storm_of_all_their_attempts():
    scene = Scene("pattern.retry_storm")

    def try_twice(parent, start, length, names):
        for begins in (start, start + length):
            attempt = scene.get(parent, begins, length - 20, f"{names[0]}/x", status=503)
            if names[1:]:
                on = API if parent.on is WEB else WEB
                callee = scene.serve(
                    begins, length - 21, f"/{names[0]}", on=on, parent=attempt, status=503
                )
                try_twice(callee, begins, length // 3, names[1:])

    try_twice(scene.serve(0, 2000), 0, 900, "abc")
    assert scene.find().evidence["attempts"] == 8


def test_a_callee_that_gets_several_requests_for_each_attempt_shows_a_hidden_layer_of_retries():
    scene = Scene("pattern.retry_storm")
    request = scene.serve(0, 3000)
    for start in (0, 1000):
        call = scene.get(request, start, 900, status=503)
        for nth in range(3):
            scene.serve(start + 1 + 100 * nth, 5, "/b", on=API, parent=call, status=503)
    assert scene.find().advice.startswith("the client library or a proxy retries as well")


def test_rpcs_are_no_serial_reads_since_their_spans_do_not_show_that_they_only_read():
    scene = read_in_turn()
    for call, method in zip(scene.spans[1:], ("GetNews", "GetWeather", "ListStocks"), strict=True):
        call.name, call.attributes = method, {"rpc.service": "Portal", "rpc.method": method}
    assert not scene.is_found()


def test_only_http_calls_are_expected_to_reuse_a_connection():
    scene = connect()
    for call in scene.spans[1::3]:
        call.attributes = {"db.system.name": "redis", "server.address": "api", "server.port": 80}
    assert not scene.is_found()
