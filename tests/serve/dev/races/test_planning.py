"""Which pairs `dev --races` chooses, and that its forks stay bounded. No process runs here."""

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.race_plans import LATER, Application, insert, make_visit, update

from spanproof.probe.races.serving.messages import Job
from spanproof.serve.dev.races import planning
from spanproof.serve.dev.races.planning import Obstacle
from spanproof.serve.dev.races.tasks import Candidate, Purpose, Task

CONFIRM, DOUBLE, ALONE, LIMIT, PAIR, TRIAL = Purpose
FULL_SAVE = ('UPDATE "member" SET "name" = ?, "fee" = ?, "plan" = ?, "last_seen" = ?',)
RENAME, CHARGE, TOUCH = update(name="new"), update(fee="35"), update(last_seen=LATER)


@pytest.fixture
def app():
    return Application()


# The double click


def test_a_kind_is_raced_against_itself_once_for_each_version(app):
    for version in (1, 1, 2, 2):
        app.use("rename", RENAME, version=version)
    assert [(task.purpose, task.host.version) for task in app.done] == [(DOUBLE, 1), (DOUBLE, 2)]
    assert all(task.first is task.second for task in app.done)


def test_another_route_or_another_statement_is_another_kind(app):
    app.use("save", insert())
    app.use("save", insert(), writes=("INSERT INTO member",))
    app.use("copy", insert())
    assert app.list_purposes() == [DOUBLE] * 3


def test_a_request_that_only_reads_is_not_raced(app):
    assert app.send("look") is None
    assert (app.planner.waiting, app.list_forks()) == ([], [])


@pytest.mark.parametrize(
    ("status", "changes", "obstacle", "purposes"),
    [
        (499, [RENAME], None, [DOUBLE]),
        (500, [RENAME], Obstacle.SERVER_ERROR, []),
        (500, [], None, []),
    ],
)
def test_a_crash_is_not_raced_and_is_named_if_it_writes(app, status, changes, obstacle, purposes):
    assert app.send("rename", *changes, status=status) is obstacle
    app.work()
    assert app.list_purposes() == purposes


# Edits


def test_a_partner_from_before_an_edit_is_raced_only_with_the_new_code(app):
    app.use("rename", RENAME)
    app.send("rename", key=2, status=409)  # its task keeps the old fork
    app.send("charge", CHARGE, version=2)
    pairs = app.work(lambda task: task.purpose is not PAIR)
    assert pairs == ["charge/1 rename/1", "rename/1 rename/2"]


@pytest.mark.parametrize(("version", "pairs"), [(1, ["book/1 book/2"]), (2, [])])
def test_a_refused_request_is_not_raced_in_the_code_from_before_an_edit(app, version, pairs):
    app.send("book", CHARGE)  # its DOUBLE keeps its fork
    assert app.use("book", key=2, status=409, version=version) == pairs


def test_an_edit_ends_the_idle_forks(app):
    app.use("rename", RENAME)
    assert app.list_forks() == ["rename/1"]
    app.use("look", version=2)
    assert app.list_forks() == []


# A refused request


def test_a_refused_request_goes_back_to_the_last_that_succeeded(app):
    for key in range(1, 9):
        app.use("book", insert(key), key=key)
    assert app.list_forks() == ["book/8"]
    assert app.use("book", key=9, status=409) == ["book/8 book/9"]


@pytest.mark.parametrize(
    ("status", "changes", "is_refused"),
    [(200, [], True), (399, [insert()], False), (400, [insert()], True), (500, [], False)],
)
def test_refused_means_no_write_or_a_status_from_400(app, status, changes, is_refused):
    app.use("book", insert())
    assert app.use("book", *changes, key=2, status=status) == ["book/1 book/2"] * is_refused


def test_a_refused_request_is_not_raced_against_another_that_wrote_nothing(app):
    app.send("book", insert())
    app.planner.add(Candidate(make_visit("book", 2, writes=()), 1))  # its fork has not ended yet
    assert app.use("book", key=3, status=409) == ["book/1 book/2", "book/1 book/3"]


def test_a_refused_repetition_is_raced_unless_that_was_the_double_click(app):
    app.use("book", insert())
    assert app.use("book", status=409) == []
    app.use("book", insert(), key=2)
    assert app.use("book", key=2, status=409) == ["book/2 book/2"]


@pytest.mark.parametrize(
    ("status", "table", "pairs"),
    [
        (300, "member", ["close/1 book/1"]),
        (299, "member", []),
        (409, "room", []),
        (409, "django_session", []),
    ],
)
def test_a_redirect_or_an_error_goes_back_to_the_last_writer_of_its_tables(
    app, status, table, pairs
):
    app.use("open", insert())
    app.use("close", insert(), written=("member", "django_session"), read=("room",))
    app.use("other", insert(), written=("other",))
    assert app.use("book", status=status, read=(table,)) == pairs


def test_it_can_go_back_to_two_requests_but_to_each_once(app):
    app.use("book", insert())
    assert app.use("book", key=2, status=409, read=("member",)) == ["book/1 book/2"]
    app.use("close", insert())
    assert app.use("book", key=3, status=409, read=("member",)) == [
        "book/1 book/3",
        "close/1 book/3",
    ]


@pytest.mark.parametrize(("route", "n_tries"), [("book", 3), ("cancel", 1)])
def test_each_status_gets_three_tries_in_its_route_and_one_in_another(app, route, n_tries):
    app.use("book", insert())
    for status in (403, 409):
        for key in range(2, 7):
            app.send(route, key=key, status=status, read=("member",))
        assert len(app.work()) == n_tries


def test_a_refused_request_needs_the_fork_of_the_earlier(app):
    app.use("book", CHARGE)
    app.planner.drop(app.sent[0])
    assert app.use("book", key=2, status=409) == []


# The last place


@pytest.mark.parametrize(("n_places", "repeats"), [(0, []), (1, []), (2, [1]), (50, [49])])
def test_a_limit_is_raced_for_its_last_place(app, n_places, repeats):
    app.send("book", insert())
    app.work(n_places=n_places)
    assert [(task.purpose, task.n_before) for task in app.done[1:]] == [(LIMIT, n) for n in repeats]


# The order of tasks, and their jobs


def make_task(purpose, host=None, version=1, **fields):
    host = host or Candidate(make_visit("first", status=201), version)
    return Task(purpose, host, host, Candidate(make_visit("second"), version), **fields)


def test_new_code_runs_first_then_every_double_click_and_then_the_last_fork(app):
    last = make_task(PAIR)
    others = [*map(make_task, (CONFIRM, DOUBLE, ALONE, LIMIT, PAIR))]
    tasks = [make_task(PAIR, version=2), *others[:2], last, *others[2:], make_task(PAIR)]
    app.planner.waiting += [*reversed(tasks[:-1]), tasks[-1]]
    assert [app.planner.take(last.host, []) for _ in range(9)] == [*tasks, None]


def test_a_fork_runs_one_task_at_a_time(app):
    app.planner.waiting += (tasks := [make_task(DOUBLE), make_task(PAIR)])
    assert [app.planner.take(None, [tasks[0].host]) for _ in tasks] == [tasks[1], None]


def test_a_lost_fork_takes_only_its_own_tasks_along(app):
    running, other = make_task(CONFIRM), make_task(DOUBLE)
    waiting, later = make_task(PAIR, running.host), make_task(PAIR)
    app.planner.waiting += running, other, waiting, later
    app.planner.take(None, []), app.planner.take(None, [])
    assert app.planner.drop(running.host) == [waiting, running]
    assert (app.planner.running, app.planner.waiting) == ([other], [later])


@pytest.mark.parametrize(
    ("task", "fields"),
    [
        (make_task(DOUBLE), {}),
        (make_task(ALONE), {"is_alone": True}),
        (make_task(LIMIT, n_before=4), {"n_before": 4}),
        (make_task(PAIR), {}),
        (make_task(PAIR, fallback=make_task(PAIR)), {"needs_change": True}),
        (make_task(CONFIRM), {"needs_change": True}),
        (make_task(CONFIRM, data="proof"), {"data": "proof", "save_as": "proof"}),
    ],
)
def test_the_job_of_a_task(task, fields):
    requests = task.first.visit.request, task.second.visit.request
    assert task.make_job("file") == Job(*requests, 201, **{"save_as": "file"} | fields)


# Limits


def test_at_most_200_forks_wait_for_their_turn(app):
    obstacles = [app.planner.add(Candidate(make_visit(f"r{n}"), 1)) for n in range(201)]
    assert obstacles == [None] * 200 + [Obstacle.TOO_MANY_FORKS]


def test_without_memory_one_request_is_raced_and_the_next_can_come_again(app):
    app.has_memory = False
    assert app.send("rename", RENAME) is None
    assert app.send("charge", CHARGE) is Obstacle.TOO_MANY_FORKS
    assert app.send("rename", RENAME, key=2) is None  # its kind is being raced
    assert app.send("look") is None
    app.work()
    assert (app.list_purposes(), app.list_forks()) == ([DOUBLE], [])
    assert app.use("charge", CHARGE) == ["charge/1 rename/1"]


def test_the_newest_24_forks_wait_for_partners(app):
    for key in range(25):
        app.use(f"r{key}", update(key, fee="1"))
    assert app.list_forks() == [f"r{key}/1" for key in range(1, 25)]


@pytest.mark.parametrize(("n", "limited"), [(24, set()), (25, {"r0"})])
def test_a_route_is_counted_if_its_fork_cannot_wait_for_partners(app, n, limited):
    for key in range(n):
        app.use(f"r{key}", update(key, fee="1"))
    assert app.planner.limited_routes == limited


@pytest.mark.parametrize(("n", "limited"), [(4, set()), (5, {"r4"})])
def test_a_route_is_counted_if_it_has_more_partners_than_it_chooses(app, n, limited):
    for key in range(n):
        app.use(f"r{key}", CHARGE)
    assert app.planner.limited_routes == limited


@pytest.mark.parametrize(("n", "limited"), [(3, set()), (4, {"r3"})])
def test_a_route_is_counted_if_it_has_more_rivals_than_it_chooses(app, n, limited):
    for key in range(n):
        app.send(f"r{key}", insert(key))
        app.work(checked=("member",))
    assert app.planner.limited_routes == limited


@pytest.mark.parametrize(("keys", "limited"), [([1, 2, 3, 3], set()), ([1, 2, 3, 4], {"pay"})])
def test_a_route_is_counted_if_it_has_more_variants_than_are_examined(app, keys, limited):
    for key in keys:
        app.use("pay", update(key, fee="1"), key=key)
    assert app.planner.limited_routes == limited


def test_a_task_is_counted_if_some_of_its_jobs_got_no_fork(app):
    app.use("pay", CHARGE, unforked_jobs=("JOB mail",))
    assert app.planner.limited_routes == {"JOB mail"}


def test_a_fork_with_known_rows_waits_beside_the_last_of_its_kind(app):
    for key in range(1, 7):
        app.use("charge", update(key, fee="1"), key=key)
    assert app.list_forks() == ["charge/1", "charge/2", "charge/3", "charge/6"]


def test_the_last_of_a_kind_in_old_code_does_not_displace_one_in_new_code(app):
    for key in range(1, 5):
        app.use("book", insert(), key=key)
    app.use("look", version=2)
    app.use("book", insert(), key=5, version=2)
    assert app.use("book", key=6, status=409, version=2) == ["book/5 book/6"]


@pytest.mark.parametrize(
    ("n_bytes", "n_writers", "n_readers", "is_remembered"),
    [(99_999, 0, 0, True), (100_000, 0, 0, False), (0, 7, 9, True), (0, 10, 0, False)],
)
def test_a_small_recent_request_stays_a_partner_without_its_fork(
    app, monkeypatch, n_bytes, n_writers, n_readers, is_remembered
):
    monkeypatch.setattr(planning, "_HISTORY_MAX", 10)
    app.has_memory = False
    app.use("rename", RENAME, body=bytes(n_bytes))
    for key in range(2, 2 + n_writers):
        app.use(f"r{key}", update(key, fee="1"))
    for _ in range(n_readers):
        app.use("look")
    assert app.use("charge", CHARGE) == ["charge/1 rename/1"] * is_remembered


@given(st.lists(st.tuples(st.integers(0, 40), st.integers(1, 3), st.sampled_from([200, 409]))))
def test_forks_and_pairs_stay_bounded(requests):
    app = Application()
    for route, key, status in requests * 3:
        changes = [update(key, fee="1")] if status == 200 else []
        app.use(str(route), *changes, key=key, status=status)
        assert len(app.list_forks()) <= 24
    routes = {str(route) for route, _key, status in requests if status == 200}
    doubles = [task.first.visit.route for task in app.done if task.purpose is DOUBLE]
    assert sorted(doubles) == sorted(routes)
