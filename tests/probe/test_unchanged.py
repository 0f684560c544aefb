"""A program gives the same results with and without the probe, even if it tries to notice it."""

import json
import os
import sys

import pytest
from tests.support.spools import CLIENT, PROGRAMS, SERVER, WATCHED, list_pythons

pytestmark = pytest.mark.integration

every_python = pytest.mark.parametrize("python", list_pythons("oldest", "newest"))


def compare_under_stress(probe, python, n_queries):
    alone, probed = (
        probe.run(
            PROGRAMS / "under_stress.py", str(n_queries), python=python, is_probed=on, seconds=1800
        )
        for on in (False, True)
    )
    assert (alone[0], probed[0]) == (0, 0), probed[2]
    expected = json.loads(alone[1])
    assert sum(expected["statements"].values()) >= n_queries
    assert expected["intrusions"] == []
    assert json.loads(probed[1]) == expected
    written = b"".join(file.read_bytes() for file in probe.folder.iterdir())
    assert written.count(b"db.query.text") >= n_queries
    assert b'"unseen"' not in written


@pytest.mark.extended
@every_python
def test_a_busy_application_is_unchanged(probe, python):
    compare_under_stress(probe, python, 4000)


@pytest.mark.extended
@pytest.mark.parametrize("python", os.environ.get("SPANPROOF_PYTHONS", sys.executable).split(":"))
def test_a_busy_application_is_unchanged_for_long(probe, python):
    compare_under_stress(probe, python, 100_000)


IN_REQUEST = """
import io, sqlite3, sys, wsgiref.handlers

def application(environ, start):
    start("200 OK", [])
    view()
    return []

environ = {"REQUEST_METHOD": "GET", "PATH_INFO": "/", "SERVER_PROTOCOL": "HTTP/1.0"}
wsgiref.handlers.SimpleHandler(None, io.BytesIO(), io.StringIO(), environ).run(application)
print("done")
"""
VIEWS = {
    "lazy objects": """
import datetime

def tell(name, result=None):
    return lambda *_: print(name) or result

class Nosy:
    __class__, __dict__ = property(tell("class", object)), property(tell("dict", {}))
    __repr__, __str__, __len__ = tell("repr", ""), tell("str", ""), tell("len", 1)
    __eq__, __bool__, __hash__ = tell("eq"), tell("bool", True), tell("hash", 1)
    __iter__, __conform__ = lambda _: iter([[1]]), lambda *_: 1

class Zone(datetime.tzinfo):
    __repr__ = tell("zone", "")

class Text(str):
    __getitem__, __hash__ = tell("item", ""), str.__hash__

def view():
    database = sqlite3.connect(":memory:")
    sqlite3.register_adapter(datetime.time, lambda _: 1)
    database.execute(Text("CREATE TABLE t (x)"))
    database.execute("SELECT ?, ?", (datetime.time(tzinfo=Zone()), Nosy()))
    database.executemany("INSERT INTO t VALUES (?)", Nosy())
    for factory in (None, 0):
        try:
            database.cursor(factory)
        except TypeError as error:
            print(error)
    raise KeyError(Nosy())
""",
    "fields": """
import concurrent.futures, http.client, threading

def view():
    thread = threading.Thread(target=lambda: print(sorted(vars(thread))))
    thread.start()
    thread.join()
    connection = http.client.HTTPConnection("127.0.0.1")
    connection.putrequest("GET", "/")
    print(sorted(vars(connection)), len(sys._current_frames()))
    pools = concurrent.futures
    with getattr(pools, "InterpreterPoolExecutor", pools.ThreadPoolExecutor)(1) as pool:
        print(pool.submit(abs, -5).result())
""",
    "a failed job": """
import concurrent.futures, gc, weakref

def view():
    gc.disable()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        future = weakref.ref(pool.submit(int, "no number"))
    print(future())
""",
    "an audit hook": """
import threading

def view():
    threads = {threading.get_ident()}
    sys.addaudithook(lambda *_: threads.add(threading.get_ident()))
    sum(n for n in range(3_000_000))
    print(len(threads))
""",
    "a blocked signal": """
import os, signal

def view():
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    os.kill(os.getpid(), signal.SIGUSR1)
    print(signal.sigwait([signal.SIGUSR1]), signal.pthread_sigmask(signal.SIG_BLOCK, []))
""",
    "a timeout by a signal": """
import signal

def give_up(*_):
    raise TimeoutError

def view():
    database, n_caught = sqlite3.connect(":memory:"), 0
    signal.signal(signal.SIGALRM, give_up)
    for nth in range(300):
        try:
            signal.setitimer(signal.ITIMER_REAL, (100 + nth) / 1e6)
            for _ in range(100_000):
                database.execute("SELECT 1")
        except TimeoutError:
            n_caught += 1
    print(n_caught)
""",
    # A later timeout could fall into the finalizer of such a generator, and would be lost there.
    "the generators that a timeout leaves behind": """
import gc, itertools, types

def count_generators():
    return sum(type(one) is types.GeneratorType and bool(one.gi_frame) for one in gc.get_objects(0))

def view():
    database, left = sqlite3.connect(":memory:"), set()
    database.execute("SELECT 1")
    gc.disable()
    for nth in range(40):
        steps = itertools.count()

        def give_up(frame, event, _):  # where Python runs the handlers of signals
            if frame.f_code.co_filename.endswith("guard.py") and event in ("call", "c_return"):
                if next(steps) == nth:
                    raise TimeoutError

        gc.collect(0)
        try:
            sys.setprofile(give_up)
            database.execute("SELECT 1")
        except TimeoutError as error:
            kept = error
        sys.setprofile(None)
        left.add(count_generators())
    print(left)
""",
    "the modules that it has": """
import time

def view():
    database = sqlite3.connect(":memory:")
    database.execute("SELECT 1")
    before, started = {*sys.modules}, time.monotonic()
    while time.monotonic() < started + 0.3:  # long enough to be sampled
        pass
    database.execute("SELECT 1")
    print({*sys.modules} - before)
""",
}


@pytest.mark.extended
@every_python
@pytest.mark.parametrize("view", VIEWS)
def test_a_view_cannot_tell(probe, python, view, tmp_path):
    (tmp_path / "main.py").write_text(VIEWS[view] + IN_REQUEST)
    alone = probe.run("main.py", python=python, is_probed=False)
    assert alone[1] != "done\n"
    assert probe.run("main.py", python=python) == alone
    assert probe.read_unseen() == []
    assert [span["name"] for span in probe.read_spans(SERVER)] == ["GET /"]


def test_a_class_that_would_notice_a_subclass_is_named_as_not_traced(probe):
    source = """import sqlite3
class Own(sqlite3.Connection):
    def __init_subclass__(cls): print("noticed")
sqlite3.connect(":memory:", factory=Own).execute("SELECT 1")
"""
    assert probe.run("-c", source) == (0, "", "")
    assert probe.read_spans(CLIENT) == []
    assert probe.read_unseen()[0].startswith("the queries of Own are not traced")


@pytest.mark.extended
def test_the_watcher_of_the_other_tests_notices_a_call_by_the_probe(probe, tmp_path):
    source = """import sqlite3, sys
sys.modules["_spanproof_probe.calls"].hash_values = lambda *_: ""
sqlite3.connect(":memory:").execute("SELECT 1")
"""
    (tmp_path / "main.py").write_text(source)
    assert probe.run("main.py", **WATCHED)[2].startswith("the probe called")
