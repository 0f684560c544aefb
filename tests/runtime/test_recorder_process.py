"""Whatever happens to the process, what it recorded is there to be read."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import textwrap
from collections import Counter
from pathlib import Path

import pytest

import spanproof
from spanproof.table import Table

pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork and signals"),
]

BEGIN = """
import os, signal, sys, threading
from spanproof.emit import Recorder
path = sys.argv[1]
def recorder(**more):
    return Recorder({"service.name": "a"}, path=path, flush_every=3600, **more)
"""


def start(program: str, path: Path) -> subprocess.Popen[str]:
    code = BEGIN + textwrap.dedent(program)
    return subprocess.Popen(
        [sys.executable, "-c", code, str(path)],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )


def finished(process: subprocess.Popen[str], status: int = 0) -> str:
    """What it said on standard error."""
    with process:
        try:
            _out, told = process.communicate(timeout=100)
        finally:
            process.kill()
    assert process.returncode == status, told
    return told


def names(table: Table, *, ended: bool) -> Counter[str]:
    spans = table.spans.to_pylist()
    return Counter(s["name"] for s in spans if (s["end_time_unix_nano"] > 0) == ended)


@pytest.mark.extended
@pytest.mark.compiled
@pytest.mark.parametrize("name", ["a.jsonl", "a.pb"])
def test_nothing_is_lost_at_exit(tmp_path: Path, name: str) -> None:
    program = """
        tracer = recorder().get_tracer("a")
        for i in range(10_000):
            tracer.start_span("done").end()
        tracer.start_span("open").add_event("asked")
        raise SystemExit(3)
    """
    finished(start(program, tmp_path / name), status=3)
    table = spanproof.read(tmp_path / name)
    assert names(table, ended=True) == {"done": 10_000}
    assert names(table, ended=False) == {"open": 1}
    assert table.events["name"].to_pylist() == ["asked"]


@pytest.mark.extended
def test_sigterm_ends_the_process_as_ever_and_loses_nothing(tmp_path: Path) -> None:
    program = """
        tracer = recorder().get_tracer("a")
        with tracer.start_as_current_span("open"):
            tracer.start_span("done").end()
            print("ready", flush=True)
            while True:  # CPython handles a signal that comes just before a wait only after it
                threading.Event().wait(0.05)
    """
    process = start(program, tmp_path / "a.pb")
    assert process.stdout is not None
    assert process.stdout.readline() == "ready\n"
    process.terminate()
    finished(process, status=-signal.SIGTERM)
    table = spanproof.read(tmp_path / "a.pb")
    assert names(table, ended=True) == {"done": 1}
    assert names(table, ended=False) == {"open": 1}


def test_an_interrupt_while_it_writes_at_exit_loses_nothing(tmp_path: Path) -> None:
    program = """
        write = Recorder.shutdown
        def interrupted(self):
            os.kill(os.getpid(), signal.SIGINT)
            write(self)
        Recorder.shutdown = interrupted
        recorder().get_tracer("a").start_span("done").end()
    """
    finished(start(program, tmp_path / "a.jsonl"))
    assert names(spanproof.read(tmp_path / "a.jsonl"), ended=True) == {"done": 1}


def test_the_applications_own_handler_stays(tmp_path: Path) -> None:
    program = """
        def mine(number, frame):
            print("mine", flush=True)
            sys.exit(5)
        signal.signal(signal.SIGTERM, mine)
        tracer = recorder().get_tracer("a")
        tracer.start_span("done").end()
        assert signal.getsignal(signal.SIGTERM) is mine
        os.kill(os.getpid(), signal.SIGTERM)
    """
    finished(start(program, tmp_path / "a.jsonl"), status=5)
    assert names(spanproof.read(tmp_path / "a.jsonl"), ended=True) == {"done": 1}


@pytest.mark.extended
def test_a_forked_child_tells_its_own_spans_under_its_own_ids(tmp_path: Path) -> None:
    program = """
        import multiprocessing
        tracer = recorder().get_tracer("a")
        memory = Recorder()
        memory.get_tracer("a").start_span("kept").end()
        def child():
            for i in range(100):
                tracer.start_span("child").end()
            assert len(memory.table()) == 0
        with tracer.start_as_current_span("parent"):  # which both processes leave
            tracer.start_span("before").end()
            pid = os.fork()
            for i in range(100):
                tracer.start_span("child" if pid == 0 else "parent's").end()
        if pid:
            assert os.waitpid(pid, 0)[1] == 0
            other = multiprocessing.get_context("fork").Process(target=child)
            other.start()
            other.join()
            assert other.exitcode == 0
            assert len(memory.table()) == 1
    """
    finished(start(program, tmp_path / "a.jsonl"))
    table = spanproof.read(tmp_path / "a.jsonl")
    assert names(table, ended=True) == {"parent": 1, "before": 1, "child": 200, "parent's": 100}
    assert len(table.spans["span_id"].unique()) == len(table) == 302
    assert len(set(table.attribute("resources", "process.pid"))) == 3


HANGS = """
    tracer = recorder(deadlock_after=0.2, dump_on_signal=signal.SIGUSR1).get_tracer("a")
    first, second = threading.Lock(), threading.Lock()
    both = threading.Barrier(2)
    def work(name, one, other):
        with tracer.start_as_current_span(name), one:
            both.wait()
            waits = tracer.start_span("lock_acquire", attributes={"lock_name": name})
            waits.add_event("asked")
            with other:
                waits.end()
    threading.Thread(target=work, args=("left", first, second), daemon=True).start()
    thread = threading.Thread(target=work, args=("right", second, first), daemon=True)
    thread.start()
    while True:
        thread.join(0.05)
"""


def test_a_program_that_hangs_is_read_while_it_does(tmp_path: Path) -> None:
    path = tmp_path / "a.jsonl"
    process = start(HANGS, path)
    try:
        assert process.stderr is not None
        told = next(line for line in process.stderr if " 4 open" in line)  # or it only paused
        assert told == f"spanproof: no progress for 0.2 s; wrote 4 open spans to {path}\n"
        assert process.stderr.readline() == f"  help: run spanproof check {path}\n"
        _is_hanging(spanproof.read(path))
        process.send_signal(signal.SIGUSR1)
        assert process.stderr.readline().startswith("spanproof: SIGUSR1 received; wrote 4 open")
        assert process.poll() is None
    finally:
        process.kill()
        process.communicate()
    twice = spanproof.read(path)
    assert len(twice) >= 8  # more, if it paused before
    _is_hanging(spanproof.read(path, normalise=True))


def _is_hanging(table: Table) -> None:
    assert names(table, ended=False) == {"left": 1, "right": 1, "lock_acquire": 2}
    assert not names(table, ended=True)
    assert sorted(filter(None, table.attribute("spans", "lock_name"))) == ["left", "right"]
    assert table.events["name"].to_pylist() == ["asked", "asked"]


def test_recording_json_lines_loads_neither_numpy_nor_arrow(tmp_path: Path) -> None:
    program = """
        from spanproof.runtime import instrument
        instrument(provider := recorder())
        with threading.Lock(), provider.get_tracer("a").start_span("open"):
            provider.dump()
        assert not {"numpy", "pyarrow", "http.client", "urllib3"} & set(sys.modules)
    """
    finished(start(program, tmp_path / "a.jsonl"))
    assert names(spanproof.read(tmp_path / "a.jsonl"), ended=True)["lock_release"] == 1


DISTURBANCES = {
    "mocks": "[mock.patch(name, side_effect=KeyError).start() for name in ('builtins.open', "
    "'io.open', 'os.open', 'os.write', 'os.stat', 'os.fstat', 'time.time_ns', 'time.monotonic')]",
    "closed": "os.closerange(3, 256); [os.open(os.devnull, os.O_WRONLY) for _ in range(230)]",
    "exhausted": "resource.setrlimit(resource.RLIMIT_NOFILE, (3, 3))",
    "deleted": "os.remove(path)",
}


@pytest.mark.extended
@pytest.mark.parametrize("disturbance", DISTURBANCES)
def test_spans_are_saved_before_a_sudden_exit(tmp_path: Path, disturbance: str) -> None:
    program = f"""
        import resource
        from unittest import mock
        from spanproof.runtime.recorder.lifetime import save
        tracer = recorder(spans_max=10).get_tracer("a")
        {DISTURBANCES[disturbance]}
        for _ in range(50):  # the recorder's thread has to make room
            tracer.start_span("done").end()
        tracer.start_span("open")
        save()
        os._exit(0)
    """
    assert not finished(start(program, tmp_path / "a.jsonl"))
    table = spanproof.read(tmp_path / "a.jsonl")
    assert (names(table, ended=True), names(table, ended=False)) == ({"done": 50}, {"open": 1})


def test_a_line_torn_by_a_killed_process_does_not_spoil_the_next(tmp_path: Path) -> None:
    path = tmp_path / "a.jsonl"
    path.write_text('{"resourceSp')
    finished(start("recorder().get_tracer('a').start_span('done').end()", path))
    assert path.read_text().startswith('{"resourceSp\n{"resourceSpans"')


def test_the_recorder_s_thread_takes_no_signal_that_the_program_blocks(tmp_path: Path) -> None:
    program = """
        recorder()
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
        os.kill(os.getpid(), signal.SIGUSR1)
        signal.sigwait([signal.SIGUSR1])
    """
    finished(start(program, tmp_path / "a.jsonl"))
