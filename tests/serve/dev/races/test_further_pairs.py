"""The pairs of jobs, of keys, of rivals for a limit, and of routes that find their work done."""

import pytest
from tests.support.race_plans import LATER, Application, insert, make_visit, update

from spanproof.probe.races.cache_keys import describe_change
from spanproof.probe.races.model import Exchange
from spanproof.probe.races.outside import BYTES_MAX
from spanproof.probe.races.serving.messages import DELIVERY, Result
from spanproof.serve.dev.races.skipping import Skips
from spanproof.serve.dev.races.tasks import Purpose
from spanproof.serve.dev.races.tokens import RecentCalls

RENAME, CHARGE, TOUCH = update(name="new"), update(fee="35"), update(last_seen=LATER)
FULL_SAVE = ('UPDATE "member" SET "name" = ?, "fee" = ?, "last_seen" = ?',)
PAGE = {"has_fork": False, "read": ("member",)}


@pytest.fixture
def app():
    return Application()


def list_tasks(app, purpose):
    return [task for task in app.done if task.purpose is purpose]


def send_job(app, *changes, key=1):
    """The last request has sent it. It has that request's span and tables."""
    sender = app.sent[-1].visit
    fields = {"span_id": sender.span_id, "tables": sender.tables, "n_written": len(sender.tables)}
    fields["key"] = key
    app.send(f"{DELIVERY} count", *changes, writes=(), status=0, sender=sender.request, **fields)


# A route that finds its work done


@pytest.mark.parametrize(
    ("would", "pairs"),
    [
        ([CHARGE], ["webhook/1 return/1"]),
        ([insert(table="credit")], ["webhook/1 return/1"]),
        ([], []),
        ([TOUCH, insert(table="django_session"), insert(table="audit_log")], []),
    ],
)
def test_a_page_is_raced_only_if_it_would_have_had_work_before_the_writer(app, would, pairs):
    app.use("POST webhook", CHARGE)
    assert app.use("GET return", would=would, **PAGE) == pairs
    [trial] = list_tasks(app, Purpose.TRIAL)
    job = trial.make_job("")
    assert (job.is_alone, job.first.path, trial.host) == (True, "return/1", app.sent[0])


@pytest.mark.parametrize(("table", "n_trials"), [("member", 1), ("room", 0)])
def test_a_page_is_tried_only_if_it_reads_what_was_written(app, table, n_trials):
    app.use("POST webhook", CHARGE)
    app.use("GET return", has_fork=False, read=(table,))
    assert len(list_tasks(app, Purpose.TRIAL)) == n_trials


def test_a_page_goes_back_two_writers_and_twice_to_each_kind(app):
    for route in ("first", "second", "third"):
        app.use(route, insert())
    for key in range(5):
        app.use("GET return", key=key, **PAGE)
    hosts = [task.host.visit.route for task in list_tasks(app, Purpose.TRIAL)]
    assert sorted(hosts) == ["second", "second", "third", "third"]


def test_a_page_that_the_user_keeps_returning_to_gets_six_trials(app):
    for number in range(10):
        app.use(f"write{number}", insert())
        app.use("GET home", **PAGE)
    assert len(list_tasks(app, Purpose.TRIAL)) == 6


def test_a_request_that_has_updated_a_row_gets_no_trial(app):
    app.use("POST webhook", CHARGE)
    app.use("POST edit", update(table="room"), written=("room",), read=("member",))
    assert not list_tasks(app, Purpose.TRIAL)


def test_a_request_that_has_only_noted_its_arrival_is_tried_too(app):
    app.use("GET return", CHARGE)
    fields = {"written": ("notice",), "read": ("member",), "writes": ("INSERT INTO notice",)}
    assert app.use("POST log", insert(table="notice"), **fields) == []
    pairs = app.use("POST webhook", insert(table="notice"), would=[CHARGE], **fields)
    assert pairs == ["return/1 webhook/1"]


@pytest.mark.parametrize(("status", "is_lent"), [(409, True), (200, False)])
def test_a_refused_request_may_make_the_calls_of_its_route(app, status, is_lent):
    calls = (Exchange("POST", "https://pay.test/charges"),)
    app.use("pay", CHARGE, exchanges=calls)
    app.use("pay", *([] if is_lent else [CHARGE]), key=2, status=status)
    assert app.sent[-1].visit.exchanges == (calls if is_lent else ())


@pytest.mark.parametrize(("path", "pairs"), [("sessions/7", ["pay/1 pay/1"]), ("charges", [])])
@pytest.mark.parametrize("changes", [(), (RENAME,)])
def test_a_double_click_is_tried_again_with_a_call_that_only_the_second_makes(
    app, changes, path, pairs
):
    app.use("pay", CHARGE, exchanges=(Exchange("POST", "https://pay.test/charges"),))
    call = Exchange("POST", f"https://pay.test/{path}")
    assert app.use("pay", *changes, exchanges=(call,)) == pairs


@pytest.mark.parametrize(
    ("changes", "pairs"), [([], ["return/1 webhook/1"]), ([update(key=2, fee="1")], [])]
)
def test_an_update_that_finds_no_row_goes_back_to_the_last_change(app, changes, pairs):
    app.use("GET return", CHARGE)
    app.use("POST other", update(table="room", fee="1"), written=("room",), writes=("UPDATE room",))
    assert app.use("POST webhook", *changes, writes=('UPDATE "member" SET',)) == pairs


def test_a_page_has_no_fork_to_end(app):
    app.use("POST webhook", CHARGE)
    app.use("GET return", **PAGE)
    assert app.list_forks() == ["webhook/1"]


# Rivals


def lend(app, key, depot, **result):
    loan = insert(table="loan")._replace(new={"tour_id": str(key), "depot_id": str(depot)})
    app.send("lend", loan, key=key, written=("loan",))
    return app.work(**{"checked": ("loan",)} | result)


@pytest.mark.parametrize(("checked", "pairs"), [(("loan",), ["lend/1 lend/2"]), ((), [])])
def test_requests_that_add_rows_are_rivals_only_if_they_check_that_table(app, checked, pairs):
    lend(app, 1, 1, checked=checked)
    assert lend(app, 2, 1) == pairs


def test_rivals_for_one_parent_get_a_pair_although_their_kind_has_had_one(app):
    lend(app, 1, depot=1)
    assert lend(app, 2, depot=2) == ["lend/1 lend/2"]
    assert lend(app, 3, depot=1) == ["lend/1 lend/3"]


@pytest.mark.parametrize(
    ("first", "second", "limits"),
    [(0, 0, []), (1, 1, []), (3, 3, [("lend/1", 2)]), (2, 8, [("lend/2", 7)])],
)
def test_the_smaller_of_two_rivals_is_repeated_up_to_the_last_place(app, first, second, limits):
    lend(app, 1, 1)
    lend(app, 2, 1, n_places=first, n_places_second=second)
    tasks = list_tasks(app, Purpose.LIMIT)
    assert [(task.first.visit.request.path, task.n_before) for task in tasks] == limits
    assert all(task.first is not task.second for task in tasks)


# Jobs


@pytest.mark.parametrize("is_waiting", [False, True])
@pytest.mark.parametrize(("n_idle", "doubled"), [(0, [0]), (2, [0, 2]), (4, [0, 3, 4])])
def test_the_first_job_that_writes_is_raced_against_itself(app, n_idle, doubled, is_waiting):
    def writes(task):
        return task.purpose is not Purpose.DOUBLE or task.first not in app.sent[1 : 1 + n_idle]

    app.use("describe", insert(table="note"))
    for key in range(7):
        send_job(app, *([] if key < n_idle else [RENAME]), key=key)
        if is_waiting:
            app.work(writes)
    app.work(writes)
    assert [app.sent.index(one.first) - 1 for one in list_tasks(app, Purpose.DOUBLE)[1:]] == doubled


def test_a_job_is_raced_against_itself_and_a_later_request_in_its_own_fork(app):
    app.use("describe", insert(table="note"))
    send_job(app, RENAME)
    app.work()
    assert app.use("reprice", CHARGE) == ["count/1 reprice/1"]
    assert [task.host.visit.route for task in list_tasks(app, Purpose.DOUBLE)][1] == "job count"
    assert list_tasks(app, Purpose.PAIR)[0].sender is None


def test_a_job_never_runs_on_data_from_before_its_sender(app):
    app.use("reprice", CHARGE)
    app.use("describe", insert(table="note"))
    send_job(app, RENAME)
    assert app.work() == ["reprice/1 count/1"]
    [pair] = list_tasks(app, Purpose.PAIR)
    job = pair.make_job("")
    assert (job.sender.path, job.is_separate, pair.fallback.sender) == ("describe/1", True, None)


def test_a_job_meets_its_own_sender_in_its_own_fork_and_also_a_later_one(app):
    app.use("describe", CHARGE)
    send_job(app, RENAME)
    assert app.work() == ["count/1 describe/1"]
    assert "count/1 describe/2" in app.use("describe", CHARGE, key=2)


@pytest.mark.parametrize(("writes", "pairs"), [(FULL_SAVE, ["count/1 reprice/1"]), ((), [])])
def test_what_a_job_overwrites_is_learnt_from_its_replay(app, writes, pairs):
    app.use("describe", insert(table="note"))
    send_job(app, TOUCH)
    app.work(writes=writes)
    assert app.use("reprice", CHARGE) == pairs


def test_a_request_that_a_job_may_have_forestalled_is_tried_before_that_job(app):
    app.use("order", insert(table="note"), written=("note",), read=("member",))
    send_job(app, RENAME)
    app.work()
    pairs = app.use("cancel", status=409, read=("member",), would=[CHARGE])
    assert pairs == ["count/1 cancel/1"]


def test_a_token_that_an_earlier_request_has_got_is_hidden_until_it_is_forgotten():
    def make(answer):
        return make_visit("link", exchanges=(Exchange("POST", "https://id.test/", answer=answer),))

    calls, token = RecentCalls(), "tok_9f3a936d418377ba"
    calls.add(make(b'HTTP/1.1 200 OK\r\n\r\n{"ref": "%b"}' % token.encode()))
    result = Result(races=((update(name=token), None),))
    assert token not in repr(calls.hide_tokens(result, ()))
    calls.add(make(b" " * (BYTES_MAX - 20)))
    assert token in repr(calls.hide_tokens(result, ()))


# Keys of a cache


@pytest.mark.parametrize(
    ("route", "new", "keys", "is_paired"),
    [
        ("POST other", "2", ("tries:?",), True),
        ("GET other", "2", ("tries:?",), False),
        ("POST other", None, ("tries:?",), False),
        ("POST other", "2", ("own",), False),
    ],
)
def test_only_a_key_that_may_be_state_makes_partners(app, route, new, keys, is_paired):
    app.use("POST open", describe_change("tries:1", None, "1"), writes=(), keys=("tries:?",))
    pairs = app.use(route, describe_change("tries:1", "1", new), writes=(), keys=keys)
    assert app.list_purposes().count(Purpose.DOUBLE) == 2
    assert bool(pairs) == is_paired


@pytest.mark.parametrize(("sent", "named"), [("mail", ["job mail"]), ("count", [])])
def test_a_task_that_only_a_job_sends_is_named_as_not_raced(app, sent, named):
    app.use("describe", insert(table="note"))
    send_job(app, RENAME)
    app.work()
    records = []
    skips = Skips(records.append, pytest.fail)
    for task in app.done:
        skips.note_jobs(task, Result(effects=("mail", f"task {sent}")))
    skips.add_jobs_of_jobs()
    assert [record.route for record in records] == named
