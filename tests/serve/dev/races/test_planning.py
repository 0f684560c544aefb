"""Which pairs `dev --races` chooses, and that its forks stay bounded. No process runs here."""

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.race_plans import LATER, delete, insert, make_visit, update

from spanproof.probe.races.model import NotReplayedError
from spanproof.probe.races.reasons import TOO_SLOW
from spanproof.probe.races.serving.messages import Job, Result
from spanproof.serve.dev.races import planning
from spanproof.serve.dev.races.planning import Obstacle, Planner
from spanproof.serve.dev.races.tasks import Candidate, Purpose, Task

pytestmark = pytest.mark.every_case

CONFIRM, DOUBLE, ALONE, LIMIT, PAIR = Purpose
FULL_SAVE = ('UPDATE "member" SET "name" = ?, "fee" = ?, "plan" = ?, "last_seen" = ?',)
RENAME, CHARGE, TOUCH = update(name="new"), update(fee="35"), update(last_seen=LATER)


class Application:
    """Plays the forks. A request writes if it is given changes, and then makes them each time."""

    def __init__(self):
        self.has_memory = True
        self.planner = Planner(lambda: self.has_memory)
        self.sent, self.done, self._changes = [], [], {}

    def send(self, route, *changes, version=1, **fields):
        fields.setdefault("writes", ("UPDATE member",) if changes else ())
        self.sent.append(candidate := Candidate(make_visit(route, **fields), version))
        self._changes[candidate] = changes
        obstacle = self.planner.add(candidate)
        self._release()
        return obstacle

    def work(self, does_apply=lambda _task: True, **fields):
        """Run all tasks. Return the pairs among them, each as the paths of its two requests."""
        n_before = len(self.done)
        while task := self.planner.take(None, []):
            assert task.host.is_parked
            assert task.host is task.first
            self.done.append(task)
            result = Result((), self._changes[task.first], does_apply=does_apply(task), **fields)
            self.planner.finish(task, result)
            self._release()
        pairs = [task for task in self.done[n_before:] if task.purpose is PAIR]
        return [f"{t.first.visit.request.path} {t.second.visit.request.path}" for t in pairs]

    def use(self, *arguments, **fields):
        """Send a request, and wait for its tasks."""
        self.send(*arguments, **fields)
        return self.work()

    def list_purposes(self):
        return [task.purpose for task in self.done]

    def list_forks(self):
        return [sent.visit.request.path for sent in self.sent if sent.is_parked]

    def _release(self):
        for candidate in self.planner.list_unneeded():
            assert candidate.is_parked
            assert self.planner.drop(candidate) == []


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


# The same rows


def test_requests_pair_by_their_rows_in_the_fork_of_the_earlier(app):
    app.send("rename", RENAME)
    app.send("elsewhere", update(2, fee="1"))
    app.send("charge", CHARGE)
    assert app.work() == ["rename/1 charge/1"]


def test_the_earlier_fork_is_used_even_if_its_rows_are_known_last(app):
    app.send("rename", RENAME)
    app.send("charge", CHARGE)
    app.planner.waiting.reverse()
    assert app.work() == ["rename/1 charge/1"]


@pytest.mark.parametrize(
    ("first", "second", "is_paired"),
    [
        (RENAME, RENAME, True),
        (RENAME, delete(), True),
        (RENAME, update(table="guest", name="new"), False),
        (insert(), insert(), False),
        (RENAME, update(), False),
        (RENAME, TOUCH, False),
        (TOUCH, RENAME, False),
        (update(table="django_session", fee="1"), update(table="django_session", fee="2"), False),
    ],
)
def test_partners_update_or_delete_one_row_beyond_sessions_and_times(app, first, second, is_paired):
    app.use("first", first)
    assert app.use("second", second) == (["first/1 second/1"] if is_paired else [])


@pytest.mark.parametrize(
    ("statement", "is_paired"),
    [
        (FULL_SAVE[0], True),
        ("update member set fee=?, last_seen=?", True),
        ("UPDATE member SET late_fee = ?, last_seen = ?", False),
        ("UPDATE members SET fee = ?, last_seen = ?", False),
    ],
)
@pytest.mark.parametrize("order", [list, reversed])
def test_a_time_of_use_pairs_if_it_is_saved_with_the_others_column(
    app, statement, is_paired, order
):
    for route, change, write in order([("charge", CHARGE, "UPDATE"), ("touch", TOUCH, statement)]):
        app.send(route, change, writes=(write,))
    assert len(app.work()) == is_paired


@pytest.mark.parametrize("apart", [{"test": "test_other"}, {"service": "other"}])
def test_each_test_and_each_service_has_its_own_rows(app, apart):
    app.use("rename", RENAME)
    assert app.use("charge", CHARGE, **apart) == []
    assert app.use("rename", key=2, status=409, **apart) == []


def test_the_requests_of_one_test_are_paired(app):
    app.use("rename", RENAME, test="test_both")
    assert app.use("charge", CHARGE, test="test_both") == ["rename/1 charge/1"]


def test_two_more_of_a_kind_look_for_partners(app):
    for key in (1, 2, 3, 4):
        app.use(f"rename{key}", update(key, name="new"))
    pairs = [app.use("charge", update(key, fee="35"), key=key) for key in (1, 2, 3, 4)]
    assert pairs == [["rename1/1 charge/1"], ["rename2/1 charge/2"], ["rename3/1 charge/3"], []]
    assert app.list_purposes()[4:] == [DOUBLE, PAIR, ALONE, PAIR, ALONE, PAIR]


def test_a_repeated_request_is_examined_once_however_soon_it_comes(app):
    app.send("charge", CHARGE)
    assert app.use("charge", CHARGE) == []
    app.use("charge", CHARGE)
    assert app.list_purposes() == [DOUBLE]


@given(st.permutations(range(6)))
def test_the_pairs_do_not_depend_on_the_order_in_which_the_tasks_end(order):
    changes = [update(**{("name", "fee", "plan")[n % 3]: "new"}) for n in range(6)]
    patient, hasty = Application(), Application()
    expected = [pair for n in range(6) for pair in patient.use(f"route{n}", changes[n])]
    for n in range(6):
        hasty.send(f"route{n}", changes[n])
    doubles = [hasty.planner.take(None, []) for _ in range(6)]
    for n in order:
        hasty.planner.finish(doubles[n], Result(changes=(changes[n],)))
        hasty._release()
    assert sorted(hasty.work()) == sorted(expected)
    assert len(expected) == 12


def test_a_killed_fork_does_not_hold_up_the_pairs_of_later_ones(app):
    for route, change in ("lost", RENAME), ("rename", RENAME), ("charge", CHARGE):
        app.send(route, change)
    lost = app.planner.take(None, [])
    assert app.work() == []
    app.planner.drop(lost.host)
    assert app.work() == ["rename/1 charge/1"]


def test_in_a_suite_only_the_first_of_a_kind_looks_for_partners(app):
    for key in (1, 2):
        app.use("charge", update(key, fee="35"), key=key, test=f"test_{key}")
    assert app.list_purposes() == [DOUBLE]


def test_two_kinds_are_paired_once_for_each_version(app):
    app.use("rename", RENAME)
    assert app.use("charge", CHARGE) == ["rename/1 charge/1"]
    assert app.use("charge", CHARGE, key=2) == ["charge/1 charge/2"]
    assert app.use("charge", CHARGE, key=3) == []
    assert "charge/1 rename/1" in app.use("charge", CHARGE, version=2)


def list_chosen(app, **fields):
    """Return the routes that a new request chooses as its partners, the best first."""
    changes = tuple(update(key, name="new") for key in range(9))
    app.send("new", *changes, **fields)
    app.planner.finish(app.planner.take(None, []), Result(changes=changes))
    return [task.first.visit.route for task in app.planner.waiting]


def test_a_request_chooses_three_partners_and_prefers_recent_ones(app):
    for key in range(5):
        app.use(f"r{key}", update(key, fee="35"))
    assert list_chosen(app) == ["r4", "r3", "r2"]


def test_first_come_the_partners_with_which_a_column_can_be_overwritten(app):
    app.use("victim", update(1, fee="35"))
    app.use("overwriter", update(2, plan="gold"), writes=FULL_SAVE)
    app.use("neither", update(3, plan="gold"))
    writes = ("UPDATE member SET name = ?, fee = ?",)
    assert list_chosen(app, writes=writes) == ["victim", "overwriter", "neither"]


def test_then_come_those_with_few_partners_and_those_that_change_more(app):
    app.use("wide", update(1, fee="35", plan="gold"))
    app.use("narrow", update(2, fee="35"))
    app.use("chosen", update(3, fee="35", plan="gold"))
    app.use("chooser", update(3, fee="35", plan="gold"))
    assert list_chosen(app) == ["wide", "narrow", "chooser"]


@pytest.mark.parametrize(
    ("result", "purposes"),
    [
        (Result(error=NotReplayedError("uses MySQL", workers=("A",))), []),
        (Result(changes=(CHARGE,), does_apply=False, error=NotReplayedError("answers 403")), []),
        (Result(changes=(CHARGE,), error=NotReplayedError("only 3 of 9")), [PAIR]),
        (Result(error=NotReplayedError("connects", workers=("B",))), [ALONE, PAIR]),
        (Result(error=NotReplayedError("hangs", workers=("A",), kind=TOO_SLOW)), [ALONE, PAIR]),
    ],
)
def test_a_failed_double_click_costs_its_pairs_only_if_they_would_fail_too(app, result, purposes):
    app.use("rename", RENAME)
    app.send("charge", CHARGE)
    app.planner.finish(app.planner.take(None, []), result)
    app.work()
    assert app.list_purposes() == [DOUBLE, *purposes]


def test_a_pair_that_does_not_apply_moves_to_the_later_fork_once(app):
    app.send("pause", RENAME)
    app.send("resume", CHARGE)
    assert app.work(lambda task: task.purpose is not PAIR) == [
        "pause/1 resume/1",
        "resume/1 pause/1",
    ]


def test_the_later_fork_is_kept_for_that_even_without_memory(app):
    app.send("pause", RENAME)
    app.send("resume", CHARGE)
    app.planner.waiting.reverse()
    for change in (CHARGE, RENAME):
        app.planner.finish(app.planner.take(None, []), Result(changes=(change,)))
    app.has_memory = False
    assert app.planner.list_unneeded() == []


def test_a_pair_does_not_move_to_a_fork_that_was_killed(app):
    def kill_the_later(task):
        return task.purpose is not PAIR or app.planner.drop(task.second)

    app.send("pause", RENAME)
    app.send("resume", CHARGE)
    assert app.work(kill_the_later) == ["pause/1 resume/1"]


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
    others = [*map(make_task, Purpose)]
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
