"""The clock that a replay sees, and the own time by which its limits count."""

import json
import os
import sqlite3
import subprocess
import sys
from contextlib import closing
from datetime import datetime
from types import SimpleNamespace

import pytest
from tests.support.paths import ROOT

from spanproof.probe.races import monitoring, stopwatch, timeline
from spanproof.probe.races.copies.base import Route
from spanproof.probe.races.hooks.clocks import shift_statement
from spanproof.probe.races.model import POSTGRESQL, SQLITE, NotReplayedError
from spanproof.probe.races.reasons import TOO_SLOW
from spanproof.probe.races.timeline import TICK_NS, Timeline

DAY_S = 86_400
SHIFT_NS = -400 * DAY_S * 10**9
PROGRAM = f"""
import calendar, datetime as dt, json, sys, time, types
sys.modules["probe"] = types.ModuleType("probe")
sys.modules["probe"].__path__ = [{str(ROOT / "src/spanproof/probe")!r}]
from probe.races.hooks.clocks import shift_clock

class Own(dt.datetime): pass

utc, held = dt.timezone.utc, (time.time, dt.datetime.now, dt.datetime.utcnow)
real = time.clock_gettime(time.CLOCK_REALTIME)
shift_clock(types.SimpleNamespace(shift_ns={SHIFT_NS}))
assert type(Own.now()) is Own and type(dt.date.today()) is dt.date and time.gmtime(0)[0] == 1970
readings = [
    time.time(), time.time_ns() / 1e9, held[0](), held[1]().timestamp(),
    held[1](tz=utc).timestamp(),
    held[2]().replace(tzinfo=utc).timestamp(), Own.now(utc).timestamp(), Own.today().timestamp(),
    calendar.timegm(time.gmtime()), time.mktime(time.localtime()), int(time.strftime("%s")),
    time.mktime(dt.date.today().timetuple()),
]
print(json.dumps([round((one - real) / {100 * DAY_S}) for one in readings]))
"""


@pytest.mark.integration
@pytest.mark.parametrize(
    "age", ["", *(pytest.param(age, marks=pytest.mark.extended) for age in ("OLDEST", "NEWEST"))]
)
def test_every_way_to_read_the_clock_is_shifted(age):
    python = os.environ.get(f"SPANPROOF_{age}_LIBRARIES") if age else sys.executable
    if not python:
        pytest.skip("`.ci/run` installs the oldest and the newest libraries")
    output = subprocess.check_output([python, "-I", "-B", "-c", PROGRAM])
    assert json.loads(output) == [-4] * 12


def count_days(value):
    return round((datetime.fromisoformat(str(value)[:10]) - datetime.now()).days, -1)  # noqa: DTZ005


@pytest.mark.parametrize(
    "now", ["CURRENT_TIMESTAMP", "current_date", "datetime('now')", "STRFTIME('%Y-%m-%d', 'NOW')"]
)
def test_so_is_the_clock_of_sqlite(now):
    sql = shift_statement(f"SELECT {now}, 'now', 'CURRENT_DATE'", Route(SQLITE, ""), SHIFT_NS)
    with closing(sqlite3.connect(":memory:")) as connection:
        moment, *texts = connection.execute(sql).fetchone()
    assert (count_days(moment), texts) == (-400, ["now", "CURRENT_DATE"])


@pytest.mark.parametrize(
    "sql",
    [
        "SELECT CURRENT_TIMESTAMP",
        "select distinct date('now', '-1 day'), a, max(a, current_date) from t order by 1;",
        "SELECT current_date AS today, time('now') moment, (SELECT current_date), ',' FROM t",
        "SELECT * FROM t, (SELECT 1, current_date AS b) WHERE a IN (1, current_date)",
        "INSERT INTO t VALUES (current_date), (time('now')) RETURNING a, datetime('now')",
        "UPDATE t SET a = current_date, a = date('now')",
    ],
)
def test_the_columns_of_sqlite_keep_their_names(sql):
    with closing(sqlite3.connect(":memory:")) as connection:
        connection.execute("CREATE TABLE t (a)")
        shifted = shift_statement(sql, Route(SQLITE, ""), SHIFT_NS)
        assert shifted != sql
        assert connection.execute(shifted).description == connection.execute(sql).description


@pytest.mark.integration
def test_so_is_the_clock_of_postgres(postgres_folder):
    import psycopg

    clocks = "now()", "CURRENT_TIMESTAMP(3)", "LOCALTIMESTAMP", "current_date", "CLOCK_TIMESTAMP()"
    sql = f"""SELECT 'now()', $a$now()$a$ "now()", {", ".join(clocks)}, STATEMENT_TIMESTAMP()"""
    with psycopg.connect(host=postgres_folder, user="test", dbname="postgres") as connection:
        cursor = connection.execute(shift_statement(sql, Route(POSTGRESQL, ""), SHIFT_NS))
        row, original = cursor.fetchone(), connection.execute(sql)
        assert [one[:2] for one in cursor.description] == [one[:2] for one in original.description]
    assert (row[:2], [*map(count_days, row[2:])]) == (("now()", "now()"), [-400] * 6)


@pytest.mark.parametrize(
    "sql", ["SELECT t.now(), known(), current_dates FROM t -- now()", b"now()"]
)
def test_other_statements_stay_as_they_are(sql):
    assert shift_statement(sql, Route(POSTGRESQL, ""), SHIFT_NS) == sql


def test_each_run_begins_at_the_time_of_the_request_and_a_repetition_later(monkeypatch):
    clock = SimpleNamespace(ns=10**15, wall_clock=lambda: clock.ns)
    monkeypatch.setattr(timeline, "Held", clock)
    line, starts = Timeline(1000), []
    for repetition in (0, 0, 1):
        line.rewind(repetition)
        starts.append(clock.ns + line.shift_ns)
        clock.ns += 70
        line.note_end()
    assert starts == [1000, 1000, 1000 + TICK_NS]
    line.keep()
    line.rewind(0)
    assert clock.ns + line.shift_ns == 1070 + TICK_NS
    line.skip(0)
    line.rewind(0)
    assert clock.ns + line.shift_ns == 1140 + 3 * TICK_NS


def test_slow_runs_and_many_races_move_the_clock_by_ten_seconds_at_most(monkeypatch):
    clock = SimpleNamespace(ns=10**15, wall_clock=lambda: clock.ns)
    monkeypatch.setattr(timeline, "Held", clock)
    line = Timeline(1000)
    for _ in range(5):
        line.rewind(0)
        clock.ns += 50 * TICK_NS
        line.note_end()
        line.skip(0)
    line.rewind(0)
    assert clock.ns + line.shift_ns == 1000 + 10 * TICK_NS


def test_an_assertion_has_the_real_time():
    line = Timeline()
    line.rewind(2), line.note_end(), line.keep(), line.skip(1), line.rewind(0)
    assert line.shift_ns == 0


# Own time


def count_ticks(
    monkeypatch, *, busy_share=0.0, is_asleep=False, in_statement=False, n_quiet=9999, n_noted=9999
):
    """Return after how many ticks of 1 s the run is ended, or None if it survives 1,000."""
    state = SimpleNamespace(n=0)
    worker = SimpleNamespace(name="A", process=1, steps=[], running={0} if in_statement else set())
    worker.list_readers, worker.interrupt, worker.note_silence = lambda: {7: str}, tuple, float
    worker.read_notes = lambda: state.n % n_noted == 0
    monkeypatch.setattr(stopwatch, "read_processor_seconds", lambda _: state.n * busy_share)
    for module in (stopwatch, monitoring):
        monkeypatch.setattr(module, "is_asleep", lambda _: is_asleep)
    monkeypatch.setattr(monitoring, "wait_for_input", lambda *_: [7] * (state.n % n_quiet == 0))
    monitor = monitoring.Monitor([worker], [], -1, -1, bool)
    for state.n in range(1, 1000):
        try:
            monitor.serve(worker, 1)
        except NotReplayedError as error:
            assert error.kind == TOO_SLOW  # noqa: PT017 - it is one of two outcomes
            return state.n
    return None


@pytest.mark.parametrize(
    ("worker", "n_ticks"),
    [
        ({"busy_share": 1}, 31),
        ({"busy_share": 1 / 16}, 481),
        ({}, None),  # it is ready to run, and gets no processor
        ({"is_asleep": True}, 31),
        ({"is_asleep": True, "n_quiet": 11}, 34),  # it polls
        ({"is_asleep": True, "in_statement": True}, 31),
        ({"is_asleep": True, "in_statement": True, "n_quiet": 30}, None),  # the server is starved
        ({"is_asleep": True, "in_statement": True, "n_noted": 30}, None),  # with a leeway too
    ],
)
def test_a_run_is_ended_by_its_own_time(monkeypatch, worker, n_ticks):
    assert count_ticks(monkeypatch, **worker) == n_ticks


@pytest.mark.integration
def test_a_process_is_asleep_while_it_waits_and_after_its_end():
    program = "import signal; signal.alarm(60); print(flush=True); input(); print(flush=True)"
    words = [sys.executable, "-c", f"{program}\nwhile True: pass"]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        process.stdout.readline()
        while not stopwatch.is_asleep(process.pid):
            pass
        watch = stopwatch.Stopwatch(process.pid)
        watch.note_tick(100)
        os.write(process.stdin.fileno(), b"\n")
        while watch.read_seconds() < 100.05:  # by now it is in its loop
            assert process.poll() is None
        watch.note_tick(1000)
        process.kill()
    assert stopwatch.is_asleep(process.pid)
    assert 100 < watch.read_seconds() < 1000
