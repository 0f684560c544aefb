"""The signs that one request holds up its whole process, and their look-alikes."""

import pytest
from tests.support.field_worlds import MS
from tests.support.rule_scenes import API, NODE, Scene

import spanproof

CODE = "pattern.blocked_server"
BOOKS = "SELECT title FROM book"


def name_signs(scene):
    return [(each.evidence["operation"], each.evidence["how"]) for each in scene.find_all()]


def hold_queries(n=3, length=700, resumes_ms=2, moves_ms=0, n_quick=0, n_against=0, extra=None):
    """`/login` stalls the process, while a query of `/books` is open."""
    scene = Scene(CODE)
    for nth in range(n + n_against):
        start = 3000 * nth
        login = scene.serve(start + 10, length + moves_ms, "/login")
        books = scene.serve(start, length + 300, "/books")
        scene.query(books, start + 1, length + 9 + (resumes_ms if nth < n else 200), BOOKS)
        if extra:
            extra(scene, login, start)
    for nth in range(n_quick):
        scene.serve(100_000 + 50 * nth, 5, "/login")
    return scene


@pytest.mark.integration
@pytest.mark.parametrize(
    ("options", "is_found"),
    [
        ({}, True),
        ({"n": 2}, False),
        ({"length": 100}, True),
        ({"length": 99}, False),
        ({"resumes_ms": 50}, True),
        ({"resumes_ms": 51}, False),
        ({"resumes_ms": 0, "moves_ms": 5}, True),
        ({"resumes_ms": 0, "moves_ms": 6}, False),
        ({"n_against": 3}, True),
        ({"n_against": 4}, False),
        ({"n_quick": 40}, True),
        ({"extra": lambda scene, login, at: scene.query(login, at + 10, 700, "SELECT 2")}, False),
        ({"extra": lambda scene, _login, at: scene.serve(at + 5, 720, "/later")}, True),
        ({"extra": lambda scene, _login, at: scene.serve(at + 5, 705, "/as_early")}, False),
    ],
)
def test_a_request_holds_if_it_moves_first_and_the_others_calls_then_end(options, is_found):
    by_times = [route for route, how in name_signs(hold_queries(**options)) if how == "times"]
    assert by_times == (["GET /login"] if is_found else [])


@pytest.mark.parametrize(("n_fast", "cause"), [(5, CODE), (4, "")])
def test_a_hold_explains_a_slow_query_only_if_half_of_its_runs_are_fast(n_fast, cause):
    scene = hold_queries(n=5)
    for start in range(50_000, 50_000 + 100 * n_fast, 100):
        scene.query(scene.serve(start, 5, "/books"), start + 1, 2, BOOKS)
    findings = spanproof.check(scene.table, only="pattern").findings
    assert [one.explained_by for one in findings if one.code == "pattern.slow_query"] == [cause]


def test_a_hold_names_those_that_wait_and_costs_their_time():
    finding = hold_queries().find()
    assert finding.message == (
        "web serves requests 1 at a time while GET /login runs: 3 calls wait for it, and lose "
        "2.1 s in all"
    )
    assert finding.details[0].endswith("up to 700 ms. Those that wait belong to GET /books.")


def hold_arrivals(n=3, length=700, starts_ms=1, lost_ms=600, *, has_steps=False, other=None):
    """A request reaches its server `starts_ms` after `/login` has ended."""
    scene = Scene(CODE)
    for start in range(1000, 3000 * n, 3000):
        login = scene.serve(start, length, "/login")
        arrives = start + length + starts_ms
        call = scene.get(
            scene.serve(arrives - lost_ms, 2000, on=API), arrives - lost_ms, lost_ms + 5
        )
        scene.serve(arrives, 5, "/books", parent=call)
        for step in range(start, start + length, 50) if has_steps else ():
            scene.query(login, step, 1, "SELECT 1")
        if other:
            scene.serve(start + other[0], other[1], "/other")
    return scene


@pytest.mark.integration
@pytest.mark.parametrize(
    ("options", "is_found"),
    [
        ({}, True),
        ({"n": 2}, False),
        ({"lost_ms": 100}, True),
        ({"lost_ms": 99}, False),
        ({"starts_ms": 49}, True),
        ({"starts_ms": 51}, False),
        ({"has_steps": True}, True),
        ({"has_steps": True, "length": 99}, False),
        ({"has_steps": True, "starts_ms": -200}, False),
        ({"has_steps": True, "other": (-10, 900)}, False),
        ({"other": (-10, 900)}, True),
        ({"other": (0, 700)}, False),
    ],
)
def test_a_request_holds_if_a_call_that_lost_time_arrives_when_it_ends(options, is_found):
    assert name_signs(hold_arrivals(**options)) == ([("GET /login", "times")] if is_found else [])


def freeze(n=3, n_usual=9, ends_ms=2, begins_ms=-5, path="/ping"):
    """A quick request without a traced client lasts through each stall of `/export`."""
    scene = Scene(CODE)
    for start in range(1000, 3000 * n, 3000):
        scene.serve(start, 500, "/export")
        scene.serve(start + begins_ms, 500 - begins_ms + ends_ms, path)
    for nth in range(n_usual):
        scene.serve(100_000 + 50 * nth, 5, path)
    return scene


@pytest.mark.parametrize(
    ("options", "is_found"),
    [
        ({}, True),
        ({"n": 2}, False),
        ({"n_usual": 0}, False),
        ({"ends_ms": 50}, True),
        ({"ends_ms": 51}, False),
        ({"begins_ms": 501}, False),
        ({"path": "/export"}, False),
    ],
)
def test_a_route_blocks_if_quick_requests_of_another_last_through_it(options, is_found):
    assert name_signs(freeze(**options)) == ([("GET /export", "bursts")] if is_found else [])


def test_a_loss_that_no_client_measured_is_an_estimate():
    finding = freeze().find()
    assert finding.message.endswith("3 requests wait for it, and lose about 1.5 s in all")
    assert finding.impact.cost_ns == 1500 * MS


def burst(n=3, gaps=(100,), length=5, n_late=None, late_path="/ping", apart_ms=0, n_served=0):
    """Requests come after these gaps. Those that are due while `/export` runs begin after it."""
    scene, now, nth = Scene(CODE), 0, 0
    for _ in range(n):
        for _ in range(30):
            now, nth = now + gaps[nth % len(gaps)], nth + 1
            scene.serve(now, length, "/ping")
        now += max(length, 20) + 10
        scene.serve(now, 500, "/export")
        n_due = 500 * len(gaps) // sum(gaps)
        for late in range(n_due if n_late is None else n_late):
            scene.serve(now + 501 + apart_ms * late, length, late_path)
        now += 520
    if n_served:
        scene.serve(now + 1000, 500, "/export")
    for served in range(n_served):
        scene.serve(now + 1050 + 90 * served, length, "/ping")
    return scene


@pytest.mark.parametrize(
    ("options", "is_found"),
    [
        ({}, True),
        ({"n": 2}, False),
        ({"n_late": 1}, False),
        ({"n_late": 8}, False),
        ({"late_path": "/logo"}, False),
        ({"apart_ms": 6}, False),
        ({"gaps": (200,)}, False),
        ({"gaps": (30, 170), "length": 60}, True),
        ({"gaps": (30, 170), "length": 60, "late_path": "/logo"}, False),
        ({"gaps": (20, 70, 210)}, False),
        ({"n": 4, "n_served": 5}, False),
    ],
)
def test_a_burst_must_be_the_requests_of_independent_clients_that_were_due(options, is_found):
    assert name_signs(burst(**options)) == ([("GET /export", "bursts")] if is_found else [])


def test_a_blocked_loop_in_node_has_the_advice_for_node():
    scene = hold_queries()
    for span in scene.spans:
        span.on = NODE
    assert "a worker thread" in scene.find().advice


@pytest.mark.parametrize(
    ("n_others", "resumes_ms", "is_found"), [(1, 2, True), (3, 2, False), (3, 200, True)]
)
def test_rare_holds_must_account_for_most_stalls_that_hold_up_requests(
    n_others, resumes_ms, is_found
):
    scene = hold_queries(n_quick=40)
    for start in range(200_000, 200_000 + 3000 * n_others, 3000):
        for path, later_ms in (("/a", 0), ("/b", resumes_ms)):
            request = scene.serve(start, 700 + later_ms, path)
            scene.query(request, start, 700 + later_ms, "SELECT 1")
    assert scene.is_found() == is_found
