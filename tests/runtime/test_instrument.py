"""`instrument()` and `spanproof record`: programs are traced without a change to them."""

from __future__ import annotations

import asyncio
import logging
import os
import queue
import signal
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import BatchSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from tests.support.recorded import execution, instrumented, precedes

import spanproof
from spanproof.execution import Execution, Op
from spanproof.execution.recorded import execution_of
from spanproof.recording.rules import normalised
from spanproof.runtime.instrumentation import instrument, uninstrument
from spanproof.runtime.observation import Observer, route_builtin
from spanproof.runtime.places import place
from spanproof.table.identity import identify
from spanproof.vocabulary import concurrency as names

pytestmark = pytest.mark.integration

MODULES = (threading, threading.Thread, queue, asyncio, asyncio.locks, asyncio.queues,
           asyncio.BaseEventLoop, asyncio.TaskGroup)  # fmt: skip


def run(tmp_path: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Python with these arguments."""
    return subprocess.run(
        [sys.executable, *arguments],
        cwd=tmp_path, capture_output=True, text=True, check=False, timeout=300,
    )  # fmt: skip


def test_every_name_is_put_back() -> None:
    before = [dict(vars(module)) for module in MODULES]
    with instrumented():
        assert [dict(vars(module)) for module in MODULES] != before
        with instrumented():  # anew
            pass
    assert [dict(vars(module)) for module in MODULES] == before
    uninstrument()
    assert [dict(vars(module)) for module in MODULES] == before


def test_locks_made_before_go_on_working() -> None:
    lock, condition, event = threading.Lock(), threading.Condition(), threading.Event()
    with instrumented() as recorder, lock, condition:
        condition.notify_all()
        event.set()
        assert event.wait()
    assert len(recorder.table()) == 0
    with lock, condition:
        pass


def test_locks_made_meanwhile_go_on_working() -> None:
    with instrumented() as recorder:
        lock, condition = threading.RLock(), threading.Condition()
    with lock, condition:
        assert not condition.wait(0)
    assert len(recorder.table()) == 5


def test_a_built_in_method_is_bound_with_its_class() -> None:
    class Descriptor:
        __name__ = "cancel"

        def __get__(self, _subject, owner=None):
            return owner

    class Subject:
        cancel = route_builtin(Descriptor(), Observer, "cancel")

    assert Subject().cancel is Subject


def test_subclasses_and_the_library_s_own_use_are_traced() -> None:
    with instrumented() as recorder:

        class Latch(threading.Event):
            def __init__(self) -> None:
                super().__init__()
                self.set()

        assert Latch().wait()
        threading.BoundedSemaphore(2).acquire()
        jobs: queue.Queue[int] = queue.Queue()
        jobs.put(1)
        jobs.get()
    ops = execution(recorder).op.tolist()
    assert ops[:3] == [Op.POST, Op.TAKE, Op.TAKE]
    assert ops.count(Op.ACQUIRE) == 2


def test_a_lock_that_an_import_makes_stands_where_that_is_asked_for() -> None:
    module = {"__name__": "importlib._bootstrap", "place": place}
    exec("def load(): return place()", module)
    path, line = module["load"]()
    assert (path, line) == (__file__, sys._getframe().f_lineno - 1)


def test_what_a_pool_is_given_comes_before_what_it_does() -> None:
    from spanproof.runtime.memory import TracedCell

    with instrumented() as recorder:
        cell = TracedCell(0, name="x", tracer=recorder.get_tracer("test"))
        with ThreadPoolExecutor(1) as pool:
            cell.value = 1
            assert pool.submit(lambda: cell.value).result() == 1
            cell.value = 2
    told = execution(recorder)
    first, read, last = (told.op <= Op.WRITE).nonzero()[0].tolist()
    assert precedes(told, first, read)
    assert precedes(told, read, last)


def test_the_tracer_s_own_locks_are_not_traced() -> None:
    """Else each span that is exported would make new ones, for ever."""
    exported = threading.Event()

    class Exporter(InMemorySpanExporter):
        """Uses the library's locks and threads as a client of HTTP would."""

        def export(self, spans):
            queue.LifoQueue().put(1)
            lock, condition = threading.Lock(), threading.Condition()
            with lock, condition:
                logging.getLogger("exporter").debug("exported")
            exported.set()
            return super().export(spans)

    for early in (True, False):
        exporter, provider = Exporter(), TracerProvider()
        if early:  # its thread runs before anything is traced
            provider.add_span_processor(BatchSpanProcessor(exporter, schedule_delay_millis=1))
        instrument(provider)
        try:
            if not early:
                provider.add_span_processor(BatchSpanProcessor(exporter, schedule_delay_millis=1))
            exported.clear()
            lock = threading.Lock()
            lock.acquire()
            lock.release()
            assert exported.wait(120)
        finally:
            uninstrument()
            provider.shutdown()
        told = [span.name for span in exporter.get_finished_spans()]
        assert told == [names.LOCK_ACQUIRE, names.LOCK_RELEASE]


# -- spanproof record


def record(tmp_path: Path, source: str, *arguments: str, options: tuple[str, ...] = ()):
    """A program run by `spanproof record`, with its output in `out.jsonl`."""
    (tmp_path / "program.py").write_text(source, "utf-8")
    command = ["-m", "spanproof", "record", "-o", "out.jsonl", *options]
    return run(tmp_path, *command, "program.py", *arguments)


def recorded(tmp_path: Path) -> Execution:
    return execution_of(normalised(identify(spanproof.read(tmp_path / "out.jsonl")))[0])


PROGRAM = """
import sys, threading
import helper

class Account:
    def __init__(self): self.balance = 0

counter = 0
account = Account()
lock = threading.Lock()

def work():
    global counter
    with lock:
        counter += 1
        account.balance += 1

thread = threading.Thread(target=work, name="T")
thread.start()
work()
thread.join()
print(counter, account.balance, sys.argv, __name__, __file__, helper.x, __spec__)
sys.exit(7)
"""


def test_a_program_runs_as_it_would_and_is_recorded(tmp_path: Path) -> None:
    (tmp_path / "helper.py").write_text("x = 1", "utf-8")
    told = record(
        tmp_path, PROGRAM, "--port", "1",
        options=("--memory", "counter", "--memory", "Account.balance"),
    )  # fmt: skip
    plain = run(tmp_path, "program.py", "--port", "1")
    assert (told.returncode, told.stdout) == (plain.returncode, plain.stdout)
    assert told.stderr == "spanproof: wrote out.jsonl\n"
    execution = recorded(tmp_path)
    assert sorted(name.partition("#")[0] for name in execution.variables.to_pylist()) == [
        "Account", "counter",
    ]  # fmt: skip
    assert {Op.FORK, Op.ACQUIRE, Op.RELEASE, Op.END, Op.JOIN} <= set(execution.op.tolist())
    assert not execution.lossy


FORKS = """
import os, threading
lock = threading.Lock()
child = os.fork()
with lock:
    pass
if child:
    os.waitpid(child, 0)
"""


def test_a_forked_child_has_a_lock_of_its_own(tmp_path: Path) -> None:
    told = record(tmp_path, FORKS)
    assert told.stderr == "spanproof: wrote out.jsonl\n"
    execution = recorded(tmp_path)
    own = [name for name in execution.locks.to_pylist() if name.startswith("program.py")]
    assert (len(own), len(execution.threads)) == (2, 2)


def test_an_error_is_told_as_python_tells_it(tmp_path: Path) -> None:
    told = record(tmp_path, "def f():\n    1 / 0\nf()\n")
    plain = run(tmp_path, "program.py")
    assert (told.returncode, told.stderr) == (1, plain.stderr + "spanproof: wrote out.jsonl\n")


SPAWNS = """
import multiprocessing
class Job: pass
def work(job): return job
if __name__ == "__main__":
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        print(type(pool.apply(work, (Job(),))).__name__)
"""

TRACES = """
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
exporter, provider = InMemorySpanExporter(), TracerProvider()
provider.add_span_processor(SimpleSpanProcessor(exporter))
trace.set_tracer_provider(provider)
x = 0
with trace.get_tracer("shop").start_as_current_span("sell"):
    x += 1
print([(span.name, span.events) for span in exporter.get_finished_spans()])
"""


@pytest.mark.extended
@pytest.mark.parametrize(
    "source",
    [
        "import threading\nprint(threading.active_count())",
        "import os, signal\nos.kill(os.getpid(), signal.SIGINT)\nwhile True: pass",
        "x = (",
        "class C:\n    1 / 0",
        SPAWNS,
        TRACES,
    ],
    ids=["threads", "interrupted", "no program", "class", "spawns", "traces"],
)
def test_a_program_notices_nothing(tmp_path: Path, source: str) -> None:
    told = record(tmp_path, f"x = 0\n{source}", options=("--memory", "x"))
    plain = run(tmp_path, "program.py")
    assert told.stderr.removesuffix("spanproof: wrote out.jsonl\n") == plain.stderr
    assert (told.returncode, told.stdout) == (plain.returncode, plain.stdout)


def test_a_variable_that_is_not_there_is_told_before_the_program_runs(tmp_path: Path) -> None:
    told = record(tmp_path, "total = 0\nprint(total)", options=("--memory", "totl"))
    assert (told.returncode, told.stdout) == (2, "")
    assert "has no global variable 'totl'" in told.stderr
    assert "wrote" not in told.stderr


@pytest.mark.extended
def test_what_another_provider_s_spans_surround_is_recorded_whole(tmp_path: Path) -> None:
    record(tmp_path, TRACES, options=("--memory", "x"))
    execution = recorded(tmp_path)
    assert execution.op[execution.op <= Op.WRITE].tolist() == [Op.WRITE, Op.READ, Op.WRITE]
    table = spanproof.read(tmp_path / "out.jsonl", normalise=True)
    assert table.spans.column("parent_span_id").to_pylist().count(None) == 2  # with the teardown


def test_a_package_is_recorded_from_its_import_on(tmp_path: Path) -> None:
    (tmp_path / "shop").mkdir()
    (tmp_path / "shop" / "__init__.py").write_text(
        "from threading import Lock\nlock = Lock()", "utf-8"
    )
    (tmp_path / "shop" / "sell.py").write_text("from . import lock\nwith lock: pass", "utf-8")
    told = run(tmp_path, "-m", "spanproof", "record", "-o", "out.jsonl", "-m", "shop.sell")
    assert told.returncode == 0
    assert recorded(tmp_path).locks.to_pylist() == ["__init__.py:2#1"]


def test_a_module_runs_as_python_runs_it(tmp_path: Path) -> None:
    package = tmp_path / "shop"
    package.mkdir()
    (package / "__init__.py").write_text("", "utf-8")
    (package / "__main__.py").write_text(
        "import sys\nfrom . import stock\nprint(sys.argv, __package__, __spec__.name, stock.x)",
        "utf-8",
    )
    (package / "stock.py").write_text("x = 1", "utf-8")
    ran = [run(tmp_path, *way, "-m", "shop", "-x") for way in ([], ["-m", "spanproof", "record"])]
    assert ran[0].stdout == ran[1].stdout != ""
    assert (tmp_path / "shop.spans.jsonl").exists()


@pytest.mark.extended
@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        ([], "there is nothing to run"),
        (["absent.py"], "absent.py: No such file or directory"),
        (["-m", "absent"], "there is no module 'absent' that can be run"),
        (["-m", "json.tool.x"], "there is no module 'json.tool.x' that can be run"),
        (["-o", "program.py", "program.py"], "unknown file extension"),
        (["-o", "absent/x.jsonl", "program.py"], "absent/x.jsonl: No such file or directory"),
        (["--deadlock-after", "0", "program.py"], "is not a valid number of seconds"),
    ],
)
def test_what_cannot_be_run_is_said(tmp_path: Path, arguments: list[str], said: str) -> None:
    (tmp_path / "program.py").write_text("", "utf-8")
    told = run(tmp_path, "-m", "spanproof", "record", *arguments)
    assert told.returncode == 2
    assert said in told.stderr
    assert (tmp_path / "program.py").exists()


HANGS = """
import threading

a, b, both = threading.Lock(), threading.Lock(), threading.Barrier(2)

def one():
    with a:
        both.wait()
        with b: pass

def two():
    with b:
        both.wait()
        with a: pass

for work in (one, two):
    threading.Thread(target=work, name=work.__name__, daemon=True).start()
threading.Event().wait()
"""


@pytest.mark.extended
def test_a_program_that_hangs_is_told_while_it_does(tmp_path: Path) -> None:
    (tmp_path / "program.py").write_text(HANGS, "utf-8")
    command = ["record", "-o", "out.jsonl", "--deadlock-after", "0.5", "program.py"]
    with subprocess.Popen(
        [sys.executable, "-m", "spanproof", *command],
        cwd=tmp_path, stderr=subprocess.PIPE, text=True,
    ) as program:  # fmt: skip
        assert program.stderr is not None
        try:
            for line in program.stderr:  # on a busy machine it may pause before it hangs
                assert "no progress for 0.5 s" in line or line.startswith("  help: ")
                told = recorded(tmp_path)
                if (told.op == Op.REQUEST).sum() == 2:
                    break
            waits = [
                (told.threads[told.thread[i]].as_py()[:3], told.places[told.place[i]].as_py()[-2:])
                for i in (told.op == Op.REQUEST).nonzero()[0].tolist()
            ]
            assert sorted(waits) == [("one", ":9"), ("two", "14")]
        finally:
            os.kill(program.pid, signal.SIGINT)
        assert "KeyboardInterrupt" in program.stderr.read()
    assert program.returncode == -signal.SIGINT
    assert (recorded(tmp_path).op == Op.REQUEST).sum() == 2
