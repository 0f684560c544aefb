"""RQ, Dramatiq and APScheduler with a real Redis: faults are found, and the advice ends them."""

import json
import subprocess
import sys

import pytest
from tests.support.dev_runs import DEV
from tests.support.pythons import SECONDS_MAX
from tests.support.server import clean_environment
from tests.support.spools import (
    CLIENT,
    CONSUMER,
    PRODUCER,
    PROGRAMS,
    WATCHED,
    find_python,
    list_pythons,
)

pytestmark = pytest.mark.integration

LOCKED, OLDEST, NEWEST = list_pythons("oldest", "newest")
with_each_library = pytest.mark.parametrize("library", ["rq", "dramatiq", "apscheduler"])
with_both_releases = pytest.mark.parametrize("python", [OLDEST, NEWEST])
TWICE, POISON, LOOP = "pattern.processed_twice", "pattern.poison_message", "pattern.n_plus_one"


@pytest.fixture
def dev(tmp_path):
    def run(*command):
        """The process, and each finding's advice by its code and operation."""
        done = subprocess.run(
            [*DEV, "--all", "-o", "report.json", "--", *command],
            cwd=tmp_path,
            env=clean_environment() | {"XDG_CACHE_HOME": str(tmp_path / "cache")},
            capture_output=True,
            text=True,
            check=False,
            timeout=SECONDS_MAX,
        )
        found = json.loads((tmp_path / "report.json").read_text())["findings"]
        return done, {
            (one["code"], one["evidence"].get("operation")): one["help"]
            for one in found
            if one["code"] in (TWICE, POISON, LOOP) or not one["code"].startswith("pattern.")
        }  # the other patterns depend on the speed of the machine

    return run


@with_each_library
@pytest.mark.parametrize("python", [OLDEST, find_python("newest", pytest.mark.integration)])
def test_a_job_has_its_sender_and_only_its_own_calls(probe, python, library, redis_socket):
    words = PROGRAMS / f"with_{library}.py", redis_socket, "healthy"
    plain = probe.run(*words, python=python, is_probed=False)
    assert plain[0] == 0
    assert probe.run(*words, python=python, **WATCHED) == plain
    assert probe.read_unseen() == []
    assert "secret" not in json.dumps(probe.read_spans())
    runs, sends = probe.read_spans(CONSUMER), probe.read_spans(PRODUCER)
    assert {run["parentSpanId"] for run in runs} == ({one["spanId"] for one in sends} or {""})
    assert sum("spanproof.job.delayed" in run for run in runs) == (library != "apscheduler")
    calls = probe.read_spans(CLIENT)
    assert {run["spanId"] for run in runs} <= {call["parentSpanId"] for call in calls}
    assert {call["code.file.path"] for call in calls if "code.file.path" in call} == {str(words[0])}
    assert not {"HSET", "EXPIRE", "EVALSHA"} & {call["name"] for call in calls}


@pytest.mark.extended
@with_each_library
@with_both_releases
def test_healthy_jobs_have_no_finding(dev, python, library, redis_socket):
    done, found = dev(python, PROGRAMS / f"with_{library}.py", redis_socket, "healthy")
    assert (done.returncode, found) == (0, {}), done.stderr


@pytest.mark.extended
@pytest.mark.parametrize(
    ("library", "advice"),
    [
        ("rq", {(TWICE, "mail"): "unique=True", (POISON, "crash"): "Retry(max=2)"}),
        (
            "dramatiq",
            {
                (TWICE, "stall"): "heartbeat_timeout",
                (POISON, "crash"): "max_retries=2",
                (POISON, "refuse"): "throws",
            },
        ),
        ("apscheduler", {(TWICE, "mail"): "scheduler.start() in one process"}),
    ],
)
@with_both_releases
def test_faults_are_found(dev, python, library, advice, redis_socket):
    done, found = dev(python, PROGRAMS / f"with_{library}.py", redis_socket, "faulty")
    assert (done.returncode, done.stdout) == (0, "2 mails\n"), done.stderr
    assert {key for key in found if key[0] != "status.origin"} == {*advice, (LOOP, "loop")}
    assert f"with_{library}.py:" in found["status.origin", None]
    assert all(words in found[key] for key, words in advice.items())


@pytest.mark.extended
@with_each_library
@pytest.mark.parametrize("python", [NEWEST])
def test_the_advice_ends_the_repetition(dev, python, library, redis_socket):
    done, found = dev(python, PROGRAMS / f"with_{library}.py", redis_socket, "advised")
    assert done.stdout == "1 mails\n"
    assert {code for code, _operation in found} == {LOOP, "status.origin"}


HUEY = """import huey, sys
queue = huey.SqliteHuey(filename="queue.db")
queue.task(name="job")(lambda: None)()
if sys.argv[1:]:
    queue.create_consumer().worker_threads[0][0].loop()
"""


@pytest.mark.extended
@pytest.mark.parametrize("python", [NEWEST])
@pytest.mark.parametrize("works", [False, True])
def test_a_queue_without_a_hook_is_named_and_its_worker_cannot_pass(dev, python, works):
    done, _found = dev(python, "-c", HUEY, *["work"] * works)
    assert done.stderr.count("huey is loaded, but its jobs are not traced") == 1
    assert (done.returncode, "a worker of huey runs" in done.stderr) == (3 * works, works)


@pytest.mark.parametrize("module", ["tasks", "db"])
def test_the_tasks_of_django_6_are_named(dev, tmp_path, module):
    """The locked Django has no such module, so an empty package stands in for it."""
    (package := tmp_path / "libraries/django" / module).mkdir(parents=True)
    for folder in (package, package.parent):
        (folder / "__init__.py").touch()
    program = f"import sys; sys.path.insert(0, {str(package.parents[1])!r}); import django.{module}"
    done, _found = dev(sys.executable, "-c", program)
    assert ("django.tasks is loaded, but its jobs" in done.stderr) == (module == "tasks")


CELERY = """import celery
@celery.Celery().task(bind=True, name="task")
def task(self):
    if self.request.retries == 0:
        self.retry()
    if self.request.retries == 1:
        self.retry(exc=ValueError())
    if self.request.retries == 2:
        try:
            raise KeyError
        except KeyError:
            self.retry()
task.apply()
"""


@pytest.mark.extended
@pytest.mark.parametrize("python", [LOCKED, OLDEST])
def test_a_retry_is_a_failure_only_with_an_error(probe, python):
    assert probe.run("-c", CELERY, python=python, **WATCHED) == (0, "", "")
    runs = probe.read_spans(CONSUMER)
    assert [run.get("error.type") for run in runs] == [None, "ValueError", "KeyError", None]
    assert ["spanproof.job.postponed" in run for run in runs] == [True, False, False, False]


LATER = """import celery, datetime, queue
from celery.contrib.testing.worker import start_worker
app, ran = celery.Celery(broker="memory://"), queue.Queue()
app.conf.update(broker_transport_options={"polling_interval": 0.01}, task_protocol=%d)
@app.task(name="task")
def task():
    ran.put(1)
now = datetime.datetime.now(datetime.timezone.utc)
with start_worker(app, perform_ping_check=False):
    for options in ({}, {"countdown": 0}, {"countdown": 0.01}, {"eta": now}):
        task.apply_async(**options)
        ran.get()
"""


@pytest.mark.extended
@pytest.mark.parametrize("protocol", [1, 2])
@pytest.mark.parametrize("python", [LOCKED, OLDEST])
def test_a_task_with_a_countdown_or_an_eta_is_delayed(probe, python, protocol):
    assert probe.run("-c", LATER % protocol, python=python, **WATCHED)[0] == 0
    for kind in (PRODUCER, CONSUMER):
        marks = ["spanproof.job.delayed" in span for span in probe.read_spans(kind)]
        assert marks == [False, False, True, True]


MISSED = """import datetime, sqlite3, threading
from apscheduler import events
from apscheduler.schedulers.background import BackgroundScheduler
def query():
    sqlite3.connect(":memory:").execute("SELECT 1").connection.close()
scheduler, ended = BackgroundScheduler(timezone="UTC"), threading.Semaphore(0)
due = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(hours=1)
for seconds in (1, None):
    scheduler.add_job(query, next_run_time=due, misfire_grace_time=seconds)
scheduler.add_listener(lambda _: ended.release(), events.EVENT_JOB_MISSED)
scheduler.add_listener(lambda _: ended.release(), events.EVENT_JOB_EXECUTED)
scheduler.start()
ended.acquire() and ended.acquire()
"""


@pytest.mark.extended
@with_both_releases
def test_a_missed_run_is_no_run(probe, dev, python):
    status, _output, errors = probe.run("-c", MISSED, python=python, **WATCHED)
    assert (status, "was missed by" in errors) == (0, True)
    [run], [call] = probe.read_spans(CONSUMER), probe.read_spans(CLIENT)
    assert call["parentSpanId"] == run["spanId"]
    done, found = dev(python, "-c", MISSED)
    assert (done.returncode, found, "unfinished" in done.stderr) == (0, {}, False)


FORK = """import os, sqlite3
for forks in (True, False):
    sqlite3.connect(":memory:").execute("CREATE TABLE t (a)")
    if forks and os.fork():
        os.wait()
"""


def test_a_script_and_its_fork_share_no_span_id(probe):
    probe.run("-c", FORK)
    assert len({span["spanId"] for span in probe.read_spans(CLIENT)}) == 3
