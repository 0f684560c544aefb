"""`record --attach` explains the hang of a program that was started without spanproof."""

from __future__ import annotations

import os
import re
import subprocess
from contextlib import redirect_stdout
from io import StringIO
from pathlib import Path
from unittest.mock import Mock

import pytest
from tests.support.pythons import SECONDS_MAX, every_python, has_ended, started

import spanproof
from spanproof.cli import main
from spanproof.runtime.attach import readers
from spanproof.runtime.attach.holders import Holders
from spanproof.runtime.attach.sources import Sources
from spanproof.runtime.attach.stacks import Frame, Stack
from spanproof.runtime.processes import kernel

pytestmark = pytest.mark.integration

needs_ptrace = pytest.mark.skipif(
    os.geteuid() != 0 and kernel.read("sys/kernel/yama/ptrace_scope").strip() not in ("", "0"),
    reason="this system restricts ptrace",
)
PRELUDE = """\
import asyncio, concurrent.futures, logging, multiprocessing, queue, subprocess, sys, threading
a, b, both = threading.Lock(), threading.Lock(), threading.Barrier(2)
def start(f, *args): t = threading.Thread(target=f, args=args, name="other"); t.start(); return t
"""
CYCLE = """\
def back():
    with b:
        both.wait()
        with a: pass
def forth(password="hunter2"):
    start(back)
    with a:
        both.wait()
        with b: pass
"""
CASES = {  # the program, the exit status, and what the report says
    "cycle": (CYCLE + "forth()", 1, r"lock b at app.py:12 in forth.* other#2 .*app.py:5"),
    "arguments": (
        "def move(x, y):\n with x:\n  both.wait()\n  with y: pass\nstart(move, a, b); move(b, a)",
        1,
        r"lock y at app.py:7 in move.* other#2",
    ),
    "holder unknown": ("start(a.acquire).join()\nwith a: pass", 1, "do not show who holds"),
    "join cycle": (
        (
            "def f(i): both.wait(); a.acquire(); a.release(); ts[i].join()\n"
            "with a: ts = [start(f, 1), start(f, 0)]"
        ),
        1,
        "other#2 and other#3 wait for each other",
    ),
    "queue": ("def f(): queue.Queue().get()\nstart(f).join()", 1, "other#2 waits for an item.*:4"),
    "executor": (
        (
            "pool = concurrent.futures.ThreadPoolExecutor(1)\n"
            "pool.submit(lambda: pool.submit(int).result()).result()"
        ),
        1,
        "every worker of a thread pool waits for a future",
    ),
    "import": (
        "def f(): import app\nf() if __name__ == '__main__' else start(f).join()",
        1,
        "other#2 waits for MainThread#1 to finish importing app",
    ),
    "logging": (
        "class Text:\n def __str__(self): start(logging.error, 'x').join()\nlogging.error(Text())",
        1,
        r"lock logging.Handler.lock.* MainThread#1",
    ),
    "child": (
        CYCLE + "if __name__ == '__main__':\n"
        " p = multiprocessing.get_context('forkserver').Process(target=forth); p.start(); p.join()",
        1,
        r"(?s)lock b at app.py:12 in forth.* other#\d+\.2.*waits for child",
    ),
    "full pipe": (
        "subprocess.Popen(['yes'], stdout=subprocess.PIPE).wait()",
        1,
        "waits for child process yes.* full",
    ),
    "blocked loop": ("async def f(): queue.Queue().get()\nasyncio.run(f())", 1, "blocks its event"),
    "sleeping": (
        "import time\ndef f(): time.sleep(999)\nstart(f).join()",
        3,
        "unless it is a server",
    ),
    "pausing": ("while not threading.Event().wait(999): pass", 3, "unless it is a server"),
    "reading": ("import socket\nx, y = socket.socketpair()\nx.recv(1)", 3, "unless it is a server"),
    "reading under a lock": (
        (
            "import socket\nx, y = socket.socketpair()\ndef f():\n with a: pass\n"
            "with a:\n start(f)\n x.recv(1)"
        ),
        1,
        r"other#2 waits for lock a",
    ),
    "working": ("while True:\n with a: pass", 3, r"MainThread#1 runs at app.py.*no thread"),
}


def attach(python: str, folder: Path, program: str, status: int, pattern: str) -> None:
    """Attach until the program has reached its hang."""
    (folder / "app.py").write_text(PRELUDE + program)
    with started(python, folder, "app.py") as process:
        command = ["record", "--attach", str(process.pid), "--deadlock-after", "0.1"]
        for _ in range(SECONDS_MAX // 4):
            assert not has_ended(process, 0.3), (folder / "err").read_text()
            with redirect_stdout(StringIO()) as out:
                found = main([*command, "-o", str(folder / "x.jsonl")])
            if re.search(pattern, out.getvalue()):
                break
        assert re.search(pattern, out.getvalue())
        assert found == status == spanproof.check(folder / "x.jsonl").verdict.exit_status
        assert kernel.read_status(process.pid).state in "RS"
    assert "hunter2" not in (folder / "x.jsonl").read_text()


@needs_ptrace
@every_python
@pytest.mark.parametrize("name", CASES)
def test_stacks_explain_the_hang(python, name, tmp_path):
    attach(python, tmp_path, *CASES[name])


TASKS = """\
async def fetch(ready): await ready.wait()
async def main(): await asyncio.create_task(fetch(asyncio.Event()))
asyncio.run(main())
"""


@needs_ptrace
@every_python
def test_python_3_14_shows_tasks_and_needs_no_py_spy(python, tmp_path, monkeypatch):
    if b" 3.14" not in subprocess.check_output([python, "-V"]):
        attach(python, tmp_path, TASKS, 3, "do not show the tasks")
        return
    monkeypatch.setattr(readers, "_find_py_spy", str)
    attach(python, tmp_path, TASKS, 1, r"fetch#3 waits for event ready at app.py:4.* main#2")
    for name in ("cycle", "executor", "blocked loop"):
        attach(python, tmp_path, *CASES[name])


@pytest.mark.parametrize(
    ("holder", "matches"),
    [
        ("def f():\n with a:\n  work()", True),
        ("def f():\n a.acquire()\n if x:\n  work()", True),
        ("def f():\n with a, b: pass", True),
        ("def f():\n with b, a: pass", False),
        ("def f():\n a.acquire()\n if x:\n  a.release()\n  work()", False),
        ("def f(a):\n with a:\n  work()", False),
        ("with a:\n def f():\n  work()", False),
        ("def f():\n with a:\n  a.wait()", False),
    ],
)
def test_a_holder_is_inside_the_same_lock(holder, matches, tmp_path):
    path = tmp_path / "app.py"
    path.write_text(f"with a: pass\n{holder}")
    inner = [Frame("/lib/python3.11/threading.py", 1, "Condition.wait")] * ("wait" in holder)
    waiter = Stack(1, "waiter", [Frame(str(path), 1, "<module>")])
    other = Stack(2, "other", [*inner, Frame(str(path), holder.count("\n") + 2, "f")])
    assert not Holders([waiter, other], Sources(os.getpid())).find(waiter)  # edited since
    os.utime(path, (0, 0))
    assert bool(Holders([waiter, other], Sources(os.getpid())).find(waiter)) == matches


def test_errors_say_what_is_wrong(tmp_path, monkeypatch, capsys):
    def refuses(pid: int, message: str, *more: str) -> None:
        assert main(["record", "-o", str(tmp_path / "x.jsonl"), "--attach", str(pid), *more]) == 2
        assert message in capsys.readouterr().err
        assert not (tmp_path / "x.jsonl").exists()

    refuses(2**30, "there is no process")
    refuses(0, "not a process id")
    with started("sleep", tmp_path, "100") as process:
        refuses(process.pid, "takes no program", "app.py")
        refuses(process.pid, "does not run Python")
    monkeypatch.setattr(readers, "_find_python", lambda _pid: "")
    monkeypatch.setattr(readers, "_find_py_spy", str)
    refuses(os.getpid(), " 'py-spy<")
    tool = tmp_path / "py-spy"
    tool.write_text("#!/bin/sh\necho Permission Denied >&2; exit 1")
    tool.chmod(0o755)
    monkeypatch.setattr(readers, "_find_py_spy", lambda: str(tool))
    refuses(os.getpid(), "ptrace is refused")
    monkeypatch.setattr(os, "kill", Mock(side_effect=PermissionError))
    refuses(os.getpid(), "belongs to another user")
