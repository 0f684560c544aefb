"""How the probes tell a thread's own time from the time that a busy machine takes."""

import json
import shutil
import subprocess
import sys

import pytest
from tests.support.paths import ROOT
from tests.support.spools import CLIENT, SERVER

from spanproof.probe import scheduler
from spanproof.probe.scheduler import Usage, compare_readings, describe_delay
from spanproof.probe.weights import Step, measure_block, measure_unclear, weigh_step

MS = 10**6
RUNS, SLEEPS = Step(70 * MS, 3 * MS), Step(42 * MS, MS // 10)
# In milliseconds: two readings (clock, running, waiting), the period, and the load; then the time
# that is lost, and that which is unclear.
PERIODS = [
    ((0, 0, 0), (1000, 1000, 0), (0, 1000), 0, 0, 0),
    ((0, 0, 0), (1000, 0, 0), (0, 1000), 1.9, 0, 0),
    ((0, 0, 0), (1000, 0, 0), (0, 1000), 2, 0, 500),
    ((0, 0, 0), (1000, 60, 940), (0, 1000), 16, 940, 0),
    ((0, 0, 0), (1049, 0, 49), (0, 1049), 0, 49, 0),  # one short wait is chance
    ((0, 0, 0), (1057, 0, 57), (0, 1057), 0, 57, 950),  # a quota delays it
    ((0, 0, 0), (108, 0, 8), (8, 108), 0, 0, 0),  # that wait may have come before
]


# The load, the processor time of other threads and children, and the unclear part of 1 s of sleep.
HELPED = [(4, 0, 0), (4, 99, 0), (4, 100, 900), (4, 300, 750), (1.9, 900, 0)]


def usage(elapsed, running, waiting, slowdown, helping=1000):
    return Usage(elapsed * MS, running * MS, waiting * MS, slowdown, helping * MS)


@pytest.mark.parametrize(("first", "last", "period", "load", "lost", "unclear"), PERIODS)
def test_a_period_is_split(first, last, period, load, lost, unclear):
    readings = [(*(ms * MS for ms in one), 0, "thread") for one in (first, last)]
    found = compare_readings(*readings, *(ms * MS for ms in period), load)
    assert (found.waiting, found.measure_unclear()) == (lost * MS, unclear * MS)


def test_the_readings_of_two_threads_are_not_compared():
    found = compare_readings((0, 0, 0, 0, "one"), (900, 50, 800, 70, "other"), 0, 900, 3)
    assert found == (900, 0, 0, 3, 70)


@pytest.mark.parametrize(("waiting", "helping"), [(1, 20), (0, 70)])
def test_a_thread_helps_itself_where_its_waits_are_not_counted(waiting, helping):
    found = compare_readings((0, 0, 0, 0, "one"), (900, 50, waiting, 70, "one"), 0, 900, 3)
    assert found.helping == helping


@pytest.mark.parametrize(("load", "helping", "unclear"), HELPED)
def test_a_sleep_is_unclear_only_if_helpers_can_explain_it(load, helping, unclear):
    asleep = usage(1000, 0, 0, load, helping)
    assert measure_unclear(asleep, [], counts_other_threads=True) == unclear * MS


@pytest.mark.parametrize(("running", "unclear"), [(4, 0), (5, 5800 - 29 * 5)])
def test_samples_show_a_thread_that_is_slower_than_the_load_suggests(running, unclear):
    asleep, steps = usage(5800, 0, 0, 3, 29 * running), [Step(200 * MS, running * MS)] * 29
    assert measure_unclear(asleep, steps, counts_other_threads=True) == unclear * MS


@pytest.mark.parametrize(
    ("elapsed", "waiting", "is_noted"), [(1000, 99, 0), (1000, 100, 1), (10, 4, 0), (10, 5, 1)]
)
def test_a_small_delay_leaves_a_span_as_it_is(elapsed, waiting, is_noted):
    assert len(describe_delay(usage(elapsed, 0, waiting, 1), 0, scheduler.OF_SPAN)) == is_noted


def test_a_line_weighs_what_it_ran_or_slept_but_not_what_it_waited():
    busy, idle = usage(1, 0, 0, 2), usage(1, 0, 0, 1)
    assert [weigh_step(step, busy) for step in (RUNS, SLEEPS)] == [3 * MS, 40 * MS]
    assert [weigh_step(step, idle) for step in (RUNS, SLEEPS)] == [70 * MS, 42 * MS]


@pytest.mark.parametrize(
    ("given", "steps", "excused", "expected"),
    [
        ((100, 100, 0, 1), [], 0, (100, 0)),
        ((300, 300, 0, 1), [], 201, (0, 0)),  # an import
        ((1700, 100, 1600, 17), [RUNS] * 24, 0, (100, 0)),
        ((1700, 99, 1601, 17), [RUNS] * 24, 0, (0, 0)),
        ((1170, 50, 800, 16), [RUNS] * 16, 0, (0, 0)),  # it also slept for the GIL
        ((460, 7, 153, 16), [RUNS, *[SLEEPS] * 7, RUNS], 0, (307, 0)),  # time.sleep
        ((400, 5, 75, 16), [RUNS, SLEEPS] * 3, 0, (325, 300)),
        ((400, 5, 75, 16), [SLEEPS._replace(waits_for_others=True)] * 8, 0, (325, 300)),
        ((400, 5, 75, 3, 2), [SLEEPS._replace(waits_for_others=True)] * 8, 0, (325, 0)),  # `sleep`
        ((900, 0, 0, 1), [Step(900 * MS, 0)], 0, (900, 900)),  # the process was stopped
        ((900, 900, 0, 1), [Step(900 * MS, 900 * MS)], 0, (900, 0)),  # C code kept the GIL
    ],
)
def test_a_step_blocks_by_its_own_time(given, steps, excused, expected):
    unclear = measure_unclear(usage(*given), steps, counts_other_threads=False)
    found = measure_block(usage(*given), unclear, excused * MS)
    assert found == tuple(ms * MS for ms in expected)


def test_the_work_of_another_thread_is_the_request_s_own():
    steps, asleep = [Step(80 * MS, 20 * MS)] * 10, usage(800, 0, 0, 16)
    found = [measure_unclear(asleep, steps, counts_other_threads=one) for one in (False, True)]
    assert found == [750 * MS, 600 * MS]


def run_node(module, function, calls, folder):
    """Numbers that end in "n" are BigInts."""
    if not shutil.which("node"):
        pytest.skip("needs Node")
    path = ROOT / "src/spanproof/probe/node" / module
    program = f"""
        process.env.SPANPROOF_SPOOL = {json.dumps(str(folder))};
        const run = require({json.dumps(str(path))}).{function};
        const revive = (_, one) => (typeof one === "string" ? BigInt(one.slice(0, -1)) : one);
        const calls = JSON.parse(process.argv[1], revive);
        console.log(JSON.stringify(calls.map((values) => run(...values))));"""
    return json.loads(subprocess.check_output(["node", "-e", program, json.dumps(calls)]))


@pytest.mark.integration
def test_node_splits_a_period_alike(tmp_path):
    def write(clock, running, waiting, helping=0):
        times = {"running": running * MS, "waiting": waiting * MS, "helping": helping * MS}
        return {"ticks": f"{clock * MS}n", **times}

    calls = [
        [write(*first), write(*last), *(f"{ms * MS}n" for ms in period), load, True]
        for first, last, period, load, *_ in PERIODS
    ]
    calls += [
        [write(0, 0, 0), write(1000, 0, 0, helping), "0n", f"{1000 * MS}n", load, False]
        for load, helping, _ in HELPED
    ]
    expected = [*(one[4:] for one in PERIODS), *((0, unclear) for *_, unclear in HELPED)]
    found = run_node("scheduler.cjs", "compareReadings", calls, tmp_path)
    assert [(one["lost"] / MS, one["unclear"] / MS) for one in found] == expected


@pytest.mark.integration
def test_a_wait_of_node_for_the_probe_s_own_timer_delays_nothing(tmp_path):
    calls = [[3, 5000, 3000, 99], [2, 5000, 3000, 99], [3, 5000, 3000, 100]]
    assert run_node("scheduler.cjs", "isIdle", calls, tmp_path) == [True, False, False]


@pytest.mark.integration
def test_node_blocks_for_a_child_by_its_own_time(tmp_path):
    cases = {
        (150, 0, 2000, 500): [150],  # it ran
        (300, 300, 0, 0): [300],
        (300, 300, 201, 0): None,
        (300, 300, 50, 235): [250, 235],
        (300, 300, 51, 235): None,
    }
    calls = [
        [total * MS, waited * MS, {"lost": lost * MS, "unclear": unclear * MS}]
        for total, waited, lost, unclear in cases
    ]
    found = run_node("blocking.cjs", "describeBlock", calls, tmp_path)
    assert [one and [*one.values()] for one in found] == [*cases.values()]


STARVED = """
import os, sqlite3, subprocess, sys
from wsgiref.handlers import SimpleHandler
import io

LOOP = "import os; parent = os.getppid(); print(flush=True)\\nwhile os.getppid() == parent: pass"

def starve():
    def read():
        with open("/proc/thread-self/schedstat") as file:
            return int(file.read().split()[1])
    until = read() + 200 * 10**6
    while read() < until:
        pass

def app(_environ, respond):
    database = sqlite3.connect(":memory:")
    database.create_function("starve", 0, starve)
    starve()
    database.execute("SELECT starve()")
    respond("200 OK", [])
    return [b""]

os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])
with subprocess.Popen([sys.executable, "-S", "-c", LOOP], stdout=subprocess.PIPE) as loop:
    loop.stdout.readline()
    n_open = len(os.listdir("/proc/self/fd"))
    environ = {"REQUEST_METHOD": "GET", "PATH_INFO": "/", "SERVER_PROTOCOL": "HTTP/1.0"}
    SimpleHandler(io.BytesIO(), io.BytesIO(), sys.stderr, environ).run(app)
    assert len(os.listdir("/proc/self/fd")) == n_open
    loop.kill()
"""


@pytest.mark.extended
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux counts waits for a processor")
def test_the_waits_that_the_kernel_counts_are_on_the_spans(probe):
    """The program computes beside a rival until the kernel says that it has waited for 200 ms."""
    (probe.folder.parent / "starved.py").write_text(STARVED)
    status, _out, errors = probe.run("starved.py")
    assert (status, errors) == (0, "")
    [request], [query] = probe.read_spans(SERVER), probe.read_spans(CLIENT)
    least = 200 - 2 * scheduler.PERIOD_NS // MS  # a reading may be that old, at either end
    assert int(query["spanproof.busy.lost_before_ms"]) >= least
    assert int(query["spanproof.busy.lost_ms"]) >= least
    assert int(request["spanproof.busy.lost_ms"]) >= 2 * least
