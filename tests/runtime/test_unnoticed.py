"""Under `record` a program prints, fails and ends as it does without, on every Python."""

from __future__ import annotations

import asyncio
import gc
import re
import signal
from pathlib import Path

import pytest
from tests.support.paths import ROOT
from tests.support.pythons import SECONDS_MAX, every_python, has_ended, started

import spanproof
from spanproof import Verdict
from spanproof.cli import main
from spanproof.runtime import Recorder, TracedCell

pytestmark = pytest.mark.integration

UNCHANGED = ROOT / "tests/data/unchanged"

ERRORS = """
import asyncio, queue, threading, traceback
def shown(action):
    try:
        action()
    except BaseException as error:
        files = {frame.filename for frame in traceback.extract_tb(error.__traceback__)}
        print(repr(error), any("/spanproof/" in file for file in files - {__file__}))
async def fail():
    raise KeyError("no such order")
async def awaits():
    await asyncio.gather(asyncio.create_task(fail()))
async def groups():
    async with asyncio.TaskGroup() as group:
        await group.create_task(fail())
async def times_out():
    await asyncio.wait_for(asyncio.Queue().get(), 0.001)
for action in (threading.Lock().release, threading.Condition().notify, queue.Queue().get_nowait,
               queue.SimpleQueue().get_nowait, lambda: threading.Semaphore(-1),
               threading.BoundedSemaphore().release, threading.Thread().join, lambda: total,
               *(lambda main=main: asyncio.run(main()) for main in (awaits, groups, times_out))):
    shown(action)
thread = threading.Thread(target=lambda: 1 / 0, name="failing")
thread.start()
thread.join()
total = 0
asyncio.run(awaits())
"""

SIGNALS = """
import gc, os, signal, sys
print(signal.getsignal(signal.SIGTERM))
print(signal.getsignal(signal.SIGINT) is signal.default_int_handler)
print(gc.isenabled(), gc.get_threshold())
def mine(number, frame):
    print("mine", frame.f_code.co_name, flush=True)
print(signal.signal(signal.SIGTERM, mine), signal.getsignal(signal.SIGTERM) is mine)
signal.raise_signal(signal.SIGTERM)
signal.signal(signal.SIGTERM, signal.SIG_DFL)
signal.raise_signal(signal.SIGTERM)
print("too late", flush=True)
"""

LOOPS = """
import asyncio, contextvars
total = 0
async def count():
    global total
    total += 1
async def careful():
    global total
    seen = total
    await asyncio.to_thread(abs, 1)
    total = seen + 1
def in_a_thread():
    global total
    total += 1
async def main(factory):
    asyncio.get_running_loop().set_task_factory(factory)
    await asyncio.gather(count(), count(), count())
    await asyncio.create_task(careful())
    await asyncio.to_thread(in_a_thread)
    await count()
def own(loop, coroutine, **options):
    return asyncio.Task(coroutine, loop=loop, **options)
loops = [None]
try:
    import uvloop
    loops.append(uvloop.new_event_loop)
except ImportError:
    pass
for factory in None, own, getattr(asyncio, "eager_task_factory", None):
    for loop in loops:
        if loop is None or factory in (None, own):  # uvloop passes what eager factories refuse
            with asyncio.Runner(loop_factory=loop) as runner:
                runner.run(main(factory))
class Bare(asyncio.AbstractEventLoop):  # of another package: it has what tasks need, no more
    ready = []
    def call_soon(self, callback, *arguments, context=None):
        self.ready.append((context or contextvars.copy_context(), callback, arguments))
    def get_debug(self):
        return False
bare = Bare()
asyncio._set_running_loop(bare)
two = [asyncio.Task(count(), loop=bare) for _ in range(2)]
while not all(task.done() for task in two):
    context, callback, arguments = bare.ready.pop(0)
    context.run(callback, *arguments)
asyncio._set_running_loop(None)
print(total)
"""

POOLS = """
import multiprocessing, os, warnings
if (child := os.fork()) == 0:  # no warning of threads that are not the program's
    os._exit(3)
print(os.waitpid(child, 0)[1])
warnings.simplefilter("ignore")
for _ in range(3):  # its workers get SIGTERM, at whichever step they are
    with multiprocessing.get_context("fork").Pool(2) as pool:
        print(pool.map(abs, [-1]))
"""

AT_THE_END = """
import multiprocessing, sys
unread = multiprocessing.Queue()
unread.put("x" * 1_000_000)
import atexit
atexit.register(print, "ending", flush=True)
"""


def ran(python: str, folder: Path, source: str, *way: str) -> tuple[int, str, str]:
    (folder / "program.py").write_text(source, "utf-8")
    with started(python, folder, *way, "program.py") as process:
        process.wait(SECONDS_MAX)
    err = (folder / "err").read_text().removesuffix("spanproof: wrote x.jsonl\n")
    return process.returncode, (folder / "out").read_text(), err


RECORD = ("-m", "spanproof", "record", "-o", "x.jsonl")


@pytest.mark.extended
@every_python
@pytest.mark.parametrize(
    "source", [ERRORS, SIGNALS, LOOPS, POOLS], ids=["errors", "signals", "event loops", "pools"]
)
def test_output_errors_and_status_are_the_same(python: str, source: str, tmp_path: Path) -> None:
    memory = ("--memory", "total") if "total" in source else ()
    recorded = ran(python, tmp_path, source, *RECORD, *memory)
    assert recorded == ran(python, tmp_path, source)
    assert recorded[1]
    report = spanproof.check(tmp_path / "x.jsonl")
    assert not [
        code for code in report.counts if code.startswith(("race", "deadlock.lock_order"))
    ], report
    assert report.verdict is (Verdict.UNKNOWN if recorded[0] < 0 else Verdict.HOLDS)


@pytest.mark.extended
@every_python
@pytest.mark.parametrize("path", sorted(UNCHANGED.glob("*.py")), ids=lambda path: path.stem)
def test_a_program_gets_the_real_objects(python: str, path: Path, tmp_path: Path) -> None:
    plain = ran(python, tmp_path, path.read_text())
    assert (plain[0], plain[2]) == (0, "")
    assert ran(python, tmp_path, path.read_text(), *RECORD) == plain
    assert "lock_acquire" in (tmp_path / "x.jsonl").read_text()


@pytest.mark.extended
@every_python
def test_ctrl_c_ends_a_program_that_waits_at_its_exit(python: str, tmp_path: Path) -> None:
    (tmp_path / "program.py").write_text(AT_THE_END, "utf-8")
    with started(python, tmp_path, *RECORD, "--deadlock-after", "0.2", "program.py") as process:
        while "spanproof: " not in (tmp_path / "err").read_text():
            assert not has_ended(process, 0.1)
        process.send_signal(signal.SIGINT)
        process.wait(SECONDS_MAX)
    assert (process.returncode, (tmp_path / "out").read_text()) == (0, "ending\n")
    assert re.search(r"waits to write to a full pipe", spanproof.check(tmp_path / "x.jsonl").text())


IN_C = """
import sqlite3
print("asks", flush=True)
endless = "with recursive n(i) as (select 1 union all select i + 1 from n) select max(i) from n"
sqlite3.connect(":memory:").execute(endless)
"""


@pytest.mark.extended
@every_python
def test_sigterm_ends_a_program_that_is_in_c(python: str, tmp_path: Path) -> None:
    (tmp_path / "program.py").write_text(IN_C, "utf-8")
    with started(python, tmp_path, *RECORD, "--deadlock-after", "0.2", "program.py") as process:
        while not all((tmp_path / name).read_text() for name in ("out", "err")):
            assert not has_ended(process, 0.1)
        process.terminate()
        assert process.wait(SECONDS_MAX) == -signal.SIGTERM
    assert "waits in execute() at program.py:5" in spanproof.check(tmp_path / "x.jsonl").text()


def test_a_caller_of_main_gets_its_process_back(capsys: pytest.CaptureFixture[str]) -> None:
    before = gc.get_threshold(), signal.getsignal(signal.SIGTERM)
    assert main(["explain", "lock.starvation"]) == 0
    assert "Starvation" in capsys.readouterr().out
    assert (gc.get_threshold(), signal.getsignal(signal.SIGTERM)) == before


GIVEN_BACK = """
import asyncio, signal
from spanproof.runtime import Recorder, instrument, uninstrument
def state():
    owners = asyncio, asyncio.futures, asyncio.Timeout, asyncio.AbstractEventLoop, Later
    handlers = [signal.getsignal(number) for number in signal.Signals]
    return [dict(vars(owner)) for owner in owners], handlers
class Later(asyncio.AbstractEventLoop):
    def run_forever(self): ...
before = state()
recorder = Recorder(path="x.jsonl", dump_on_signal=signal.SIGUSR1)
instrument(recorder)
assert state() != before
uninstrument()
recorder.shutdown()
assert state() == before
"""


@every_python
def test_instrument_and_a_recorder_give_back_what_they_changed(python: str, tmp_path: Path) -> None:
    assert ran(python, tmp_path, GIVEN_BACK) == (0, "", "")


@pytest.mark.parametrize(("awaits", "races"), [(False, False), (True, True)])
def test_tasks_race_only_across_an_await_without_instrument(awaits: bool, races: bool) -> None:
    recorder = Recorder()
    served = TracedCell(0, name="served", tracer=recorder.get_tracer("shop"))

    async def serve() -> None:
        seen = served.value
        if awaits:
            await asyncio.sleep(0)
        served.value = seen + 1

    async def both() -> None:
        await asyncio.gather(serve(), serve())

    served.value = 0
    asyncio.run(both())
    assert served.value == (1 if races else 2)
    found = spanproof.check(recorder.table(), only="race")
    assert found.verdict is (Verdict.VIOLATED if races else Verdict.HOLDS)
