"""Which pairs `dev --races` chooses, and that its forks stay bounded. No process runs here."""

import pickle
import socket
from itertools import count

import pytest
from hypothesis import given
from hypothesis import strategies as st

from spanproof.probe.races.model import Change
from spanproof.probe.races.serving.messages import WSGI, DevChannel, Request, Result, Visit
from spanproof.serve.dev.races import planning
from spanproof.serve.dev.races.planning import Planner, Purpose, Use

ROW = {"id": "1", "name": "old", "fee": "30", "last_seen": "2030-01-01 10:00:00"}
FULL = 'UPDATE "member" SET "name" = ?, "fee" = ?, "last_seen" = ?'
NOW = "2030-01-01 11:00:00"


class Application:
    """Plays the forks: a request changes what it was given."""

    def __init__(self, n_forks_max=1000):
        self.planner = Planner(lambda: sum(use.is_parked for use in self.uses) <= n_forks_max)
        self._clock, self._changes = count(), {}
        self.done, self.uses = [], []

    def send(self, route, key=1, *, sql="", status=200, version=1, test="", **columns):
        sql = sql or "UPDATE member SET " + ", ".join(f"{name} = ?" for name in columns)
        request = Request("POST", f"/{route}/{key}", "", (), repr(columns).encode())
        writes = (sql,) * bool(columns)
        facts = WSGI, "app", "1-a", next(self._clock), "", "", test
        visit = Visit(request, route, status, writes, ("member",), len(writes), *facts)
        self.uses.append(use := Use(visit, version))
        self._changes[use] = (Change("member", (("id", str(key)),), ROW, ROW | columns),)
        reason = self.planner.add(use)
        self._release()
        return reason

    def work(self, does_apply=lambda _task: True):
        while task := self.planner.take(None, []):
            assert task.host.is_parked
            self.done.append(task)
            result = Result(changes=self._changes[task.first], does_apply=does_apply(task))
            self.planner.finish(task, result)
            self._release()
        pairs = (task for task in self.done if task.purpose is Purpose.PAIR)
        return [tuple(use.visit.request.path for use in (t.first, t.second)) for t in pairs]

    def _release(self):
        for use in self.planner.list_unneeded():
            assert self.planner.drop(use) == []


def test_requests_pair_by_their_rows_in_the_fork_of_the_earlier():
    app = Application()
    app.send("rename", name="new")
    app.send("elsewhere", 2, fee="1")
    app.send("charge", fee="35")
    assert app.work() == [("/rename/1", "/charge/1")]


def test_a_time_of_use_pairs_only_if_it_is_saved_with_the_whole_row():
    app = Application()
    app.send("charge", fee="35")
    app.send("touch", last_seen=NOW)
    app.send("save", sql=FULL, last_seen=NOW)
    assert app.work() == [("/charge/1", "/save/1")]


def test_a_pair_that_does_not_apply_moves_to_the_later_fork():
    app = Application()
    app.send("pause", name="paused")
    app.send("resume", fee="0")
    pairs = app.work(lambda task: not task.fallback)
    assert pairs == [("/pause/1", "/resume/1"), ("/resume/1", "/pause/1")]


def test_a_refused_request_goes_back_to_the_last_that_succeeded():
    app = Application()
    for key in range(1, 9):
        app.send("book", key, fee="1")
    app.send("book", 9, status=409)
    assert app.work() == [("/book/8", "/book/9")]


def test_each_test_has_its_own_rows():
    app = Application()
    app.send("rename", name="new", test="one")
    app.send("charge", fee="35", test="other")
    assert app.work() == []


def test_a_kind_is_raced_once_for_each_version():
    app = Application()
    for version in (1, 1, 2, 2):
        app.send("rename", name="new", version=version)
        app.work()
    assert [task.host.version for task in app.done] == [1, 2]


def test_beyond_the_memory_a_request_is_named_and_can_come_again():
    app = Application(n_forks_max=3)
    reasons = [app.send(f"route {n}", n, fee="1") for n in range(4)]
    assert [*map(bool, reasons)] == [False, False, False, True]
    app.work()
    assert not app.send("route 3", 3, fee="1")


@given(st.lists(st.tuples(st.integers(0, 40), st.integers(1, 3), st.sampled_from([200, 409]))))
def test_forks_and_pairs_stay_bounded(requests):
    app = Application()
    for route, key, status in requests * 3:
        columns = {"name" if route % 2 else "fee": "1"} if status == 200 else {}
        app.send(str(route), key, status=status, **columns)
        app.work()
        assert sum(use.is_parked for use in app.uses) <= planning.IDLE_MAX
    routes = {str(route) for route, _key, status in requests if status == 200}
    doubles = [task.first.visit.route for task in app.done if task.purpose is Purpose.DOUBLE]
    assert sorted(doubles) == sorted(routes)


def test_a_message_can_make_only_our_own_values():
    ours, theirs = map(DevChannel, socket.socketpair())
    theirs.send(Result(n_places=3))
    assert ours.receive() == Result(n_places=3)
    for message in (print, DevChannel):
        theirs.send(message)
        with pytest.raises(pickle.UnpicklingError):
            ours.receive()
    ours.close()
    theirs.close()
