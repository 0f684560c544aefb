"""`record` follows a program into its Python children, which do not notice it."""

from __future__ import annotations

import json
import os
import socket
import sys
import venv
from pathlib import Path

import pytest
from tests.support.pythons import SECONDS_MAX, every_python, has_ended, started

import spanproof
from spanproof import Verdict
from spanproof.probe.commands import find_pythons
from spanproof.vocabulary.children import PROGRAM, REASON, UNRECORDED
from spanproof.vocabulary.concurrency import CODE_PATH, LOCK_ACQUIRE, PROC

pytestmark = pytest.mark.integration

RECORD = ("-m", "spanproof", "record", "-q", "-o", "x.jsonl")
PRELUDE = """
import asyncio, multiprocessing, os, subprocess, sys
from work import work
PYTHON, OWN = sys.executable, {"PYTHONPATH": os.environ.get("PYTHONPATH", "")}
async def start():
    await (await asyncio.create_subprocess_exec(PYTHON, "work.py", env=OWN)).wait()
"""
WORK = """
import threading
def work(*_):
    with threading.Lock():
        pass
if __name__ == "__main__":
    work()
"""


def run(python: str, folder: Path, *arguments: str) -> str:
    with started(python, folder, *arguments) as process:
        assert (process.wait(SECONDS_MAX), (folder / "err").read_text()) == (0, "")
    return (folder / "out").read_text()


def record(python: str, folder: Path, body: str, *options: str) -> str:
    (folder / "work.py").write_text(WORK)
    lines = "".join(f"    {line}\n" for line in body.splitlines())
    (folder / "main.py").write_text(f"{PRELUDE}if __name__ == '__main__':\n{lines}")
    return run(python, folder, *RECORD, *options, "main.py")


def read_spans(path: Path) -> list[dict]:
    """The name and attributes of each ended span, with those of its resource."""
    return [
        {"name": span["name"]}
        | {
            pair["key"]: next(iter(pair["value"].values()))
            for pair in (*group["resource"]["attributes"], *span.get("attributes", ()))
        }
        for line in path.read_text().splitlines()
        for group in json.loads(line).get("resourceSpans", ())
        for scope in group["scopeSpans"]
        for span in scope["spans"]
    ]


def find_work(path: Path) -> list[dict]:
    spans = (span for span in read_spans(path) if span["name"] == LOCK_ACQUIRE)
    return [span for span in spans if span.get(CODE_PATH, "").endswith("work.py")]


POOL = "with multiprocessing.get_context({!r}).Pool(2) as pool: pool.apply(work)"
STARTS = {
    "spawn": POOL.format("spawn"),
    "forkserver": POOL.format("forkserver"),
    "command": "subprocess.run([PYTHON, '-c', 'import work, os; work.work(); os._exit(0)'])",
    "module": "subprocess.run([PYTHON, '-m', 'work'], env=OWN, close_fds=False)",
    "shell": "subprocess.run(f'true; {PYTHON} work.py', shell=True, env=OWN)",
    "system": "os.environ['PYTHONPATH'] += ':other'; os.system(f'{PYTHON} work.py')",
    "asyncio": "asyncio.run(start())",
    "uvloop": "import uvloop; uvloop.run(start())",
    "fork and _exit": "os.wait() if os.fork() else (work(), os._exit(0))",
    "fork and exec": "os.wait() if os.fork() else (work(), os.execvp('true', ['true']))",
    "exec": "os.execve(PYTHON, [PYTHON, 'work.py'], env=OWN)",
}


@pytest.mark.extended
@every_python
@pytest.mark.parametrize("how", STARTS)
def test_a_child_joins_the_recording(python, how, tmp_path):
    record(python, tmp_path, f"work()\n{STARTS[how]}")
    one, other = find_work(tmp_path / "x.jsonl")
    assert one["spanproof.run.id"] == other["spanproof.run.id"]
    assert one[PROC] != other[PROC]
    for key in ("process.pid", "process.parent_pid"):
        assert (one[key] == other[key]) == (how == "exec")
    assert spanproof.check(tmp_path / "x.jsonl").verdict is Verdict.HOLDS


@pytest.mark.extended
@every_python
def test_children_see_what_they_see_without_recording(python, tmp_path):
    (tmp_path / "own").mkdir()
    (tmp_path / "own/sitecustomize.py").write_text("print('customised')")
    (tmp_path / "show.py").write_text(
        "import os, sys\nprint(sys.path, sys.argv, sys.orig_argv, sorted(os.environ.items()), "
        "sys.modules.get('sitecustomize'), flush=True)"
    )
    body = """
import pickle, show
os.putenv("HIDDEN", "1")
for env in (None, {}, {"PYTHONPATH": ""}, {b"PYTHONPATH": "own:" + OWN["PYTHONPATH"]}):
    for command in ([PYTHON, "show.py", "a"], [PYTHON, "-I", "show.py"], ["env"]):
        print(subprocess.run(command, env=env, capture_output=True), env)
print(os._exit, pickle.loads(pickle.dumps(os._exit)) is os._exit, os.execve in os.supports_fd)
"""
    assert record(python, tmp_path, body) == run(python, tmp_path, "main.py")


@every_python
def test_the_program_gets_its_own_modules(python, tmp_path):
    for name in ("queue", "token", "json"):
        (tmp_path / f"{name}.py").write_text(f"OWN = {name!r}")
    (tmp_path / "main.py").write_text(
        "import os, sys, queue, token, json\nprint(queue.OWN, token.OWN, json.OWN, flush=True)\n"
        "sys.argv[1:] or os.system(f'{sys.executable} main.py child')"
    )
    assert run(python, tmp_path, "-P", *RECORD, "main.py") == "queue token json\n" * 2
    assert len({span["process.pid"] for span in read_spans(tmp_path / "x.jsonl")}) == 2


@pytest.mark.extended
@every_python
def test_workers_get_the_modules_beside_the_program(python, tmp_path):
    (tmp_path / "app").mkdir()
    (tmp_path / "app/shlex.py").write_text("OWN = 1")
    (tmp_path / "app/main.py").write_text(
        "import multiprocessing\nfrom shlex import OWN\n"
        "for method in ('spawn', 'forkserver') * (__name__ == '__main__'):\n"
        " multiprocessing.get_context(method).Process().start()"
    )
    run(python, tmp_path, *RECORD, "app/main.py")


@pytest.mark.extended
def test_children_that_cannot_be_recorded_run_and_are_named(tmp_path):
    venv.create(tmp_path / "bare", symlinks=True)
    body = """
subprocess.run([PYTHON, "-uI", "work.py"], check=True)
subprocess.run(["bare/bin/python", "work.py"], check=True, env={})
subprocess.run([PYTHON, "-m", "spanproof", "record", "-qo", "inner.jsonl", "work.py"], check=True)
"""
    record(sys.executable, tmp_path, body)
    spans = [span for span in read_spans(tmp_path / "x.jsonl") if span["name"] == UNRECORDED]
    assert sorted((span[PROGRAM], span[REASON]) for span in spans) == [
        ("spanproof record", "it has a recording of its own"),
        ("work.py", "Python was started with -I"),
        ("work.py", "its interpreter does not have this version of spanproof"),
    ]
    assert [len(find_work(tmp_path / name)) for name in ("x.jsonl", "inner.jsonl")] == [0, 1]
    assert "work.py" in spanproof.check(tmp_path / "x.jsonl").text()


def test_no_children_leaves_them_alone(tmp_path):
    body = "os.system(f'{PYTHON} work.py; echo $SPANPROOF_RECORDING')"
    assert record(sys.executable, tmp_path, body, "--no-children") == "\n"
    assert not find_work(tmp_path / "x.jsonl")


def test_a_child_that_outlives_the_recording_stays_out_of_the_next(tmp_path):
    body = """
if os.fork():
    os.execvp("sh", ["sh", "-c", "rm x.jsonl; touch x.jsonl; echo > gone; cat done"])
open("gone").read()
work()
os.execvp("sh", ["sh", "-c", f"{PYTHON} work.py; echo $? > done"])
"""
    os.mkfifo(tmp_path / "gone")
    os.mkfifo(tmp_path / "done")
    assert record(sys.executable, tmp_path, body) == "0\n"
    assert not (tmp_path / "x.jsonl").read_text()


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can change its user")
def test_a_worker_that_drops_privileges_is_still_recorded(tmp_path):
    body = "os.wait() if os.fork() else (os.setuid(65534), work(), os._exit(0))"
    record(sys.executable, tmp_path, body)
    assert find_work(tmp_path / "x.jsonl")


APP = """
from work import work
def wsgi(environ, start):
    work()
    start("204 No Content", [])
    return []
async def asgi(scope, receive, send):
    work()
    await send({"type": "http.response.start", "status": 204})
    await send({"type": "http.response.body"})
"""


@pytest.mark.extended
@pytest.mark.parametrize(
    "command",
    [
        "uvicorn app:asgi --lifespan off --uds socket --workers 2",
        "uvicorn app:asgi --lifespan off --uds socket --reload",
        "gunicorn app:wsgi --bind unix:socket --workers 2",
    ],
)
def test_the_workers_of_a_server_are_recorded(command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)  # the path of a socket must be short
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent))
    (tmp_path / "work.py").write_text(WORK)
    (tmp_path / "app.py").write_text(APP)
    with (
        started(sys.executable, tmp_path, *RECORD, *command.split()) as server,
        socket.socket(socket.AF_UNIX) as client,
    ):
        client.settimeout(SECONDS_MAX)
        for _ in range(10 * SECONDS_MAX):
            if not client.connect_ex("socket") or has_ended(server, 0.1):
                break
        client.sendall(b"GET / HTTP/1.0\r\n\r\n")
        assert b" 204 " in client.recv(100)
        client.close()
        server.terminate()
        assert server.wait(SECONDS_MAX) == 0
    (span,) = find_work(tmp_path / "x.jsonl")
    assert int(span["process.parent_pid"]) == server.pid


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("python3 -W ignore -XE a.py -I", [("a.py", "")]),
        ("cd x && timeout 5 python -uEm tool|cat", [("tool", "Python was started with -E")]),
        ("PYTHONPATH=src python -c 'secret'", [("python", "its command replaces PYTHONPATH")]),
        ("PYTHONPATH=src:$PYTHONPATH python a.py", [("a.py", "")]),
        ("grep python -I notes; python -I --version", []),
        ("python 'unclosed", []),
    ],
)
def test_a_shell_line_shows_what_cannot_be_reached(line, expected):
    assert [python[:2] for python in find_pythons(["/bin/sh", "-c", line])] == expected
