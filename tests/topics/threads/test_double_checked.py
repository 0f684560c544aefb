"""Double-checked locking in recorded programs: a note if it is correct, and an error if not."""

from __future__ import annotations

import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from textwrap import dedent

import pytest

from spanproof import Recording, Severity
from spanproof.topics.threads.race.judge import judge, judge_execution

pytestmark = pytest.mark.integration

NOTE = "race.double_checked"

# The schedules are forced by waits that `record` does not see, so they order nothing.
FRAME = """\
import _thread, threading, time

lock, other = threading.Lock(), threading.Lock()
shared, ready, stock, created, MISSING = None, False, 1, 0, object()
marked, cache, counts, seen = MISSING, {{}}, {{"k": 1}}, set()
arrived, done = set(), set()

class Box:
    shared, stock = None, 1
    def __init__(self):
        self.own = self.loaded = None
    def load(self):
        self.loaded = True

box = Box()

def wait(condition):
    while not condition():
        time.sleep(0.001)

def meet():
    arrived.add(_thread.get_ident())
    wait(lambda: {late} or len(arrived) == 2)

{code}

def work(number):
    wait(lambda: not {late} or len(done) == number)
    try:
        globals().get(f"get_{{number}}", get)()
    finally:
        done.add(number)

for _ in range(globals().get("ROUNDS", 1)):
    threads = [threading.Thread(target=work, args=(number,)) for number in range(2)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    arrived.clear(), done.clear()
    globals().get("reset", int)()
"""


def write_get(test: str, *body: str, lock: str = "lock", end: str = "pass") -> str:
    lines = ["def get():", "    global shared, ready, stock, created, marked", f"    if {test}:"]
    lines += ["        meet()", f"        with {lock}:", *(f"            {x}" for x in body)]
    return "\n".join([*lines, f"    {end}", ""])


def write_twice(test: str, *body: str, **more: str) -> str:
    return write_get(test, f"if {test}:", *(f"    {line}" for line in body), **more)


def write_returns(test: str, value: str, *body: str, again: bool = True) -> str:
    """The form that returns early, before the lock and, if `again`, under it."""
    leave = [f"if {test}:", f"    return {value}"]
    locked = [*(leave if again else ()), *body, f"return {value}"]
    lines = ["global shared", *leave, "meet()", "with lock:", *(f"    {x}" for x in locked)]
    return "\n".join(["def get():", *(f"    {line}" for line in lines), ""])


RETURNS = write_returns("shared is not None", "shared", "shared = Box()")
GLOBAL = write_twice("shared is None", "shared = Box()", end="return shared")
EARLY_RETURN = """
    def get():
        global shared
        if shared is not None:
            return shared
        meet()
        with lock:
            if shared is None:
                shared = Box()
            return shared
"""
LOCAL = """
    def get():
        global shared
        found = shared
        if found is None:
            meet()
            with lock:
                found = shared
                if found is None:
                    found = shared = Box()
        return found
"""
LUCKY_RESET = """
    def get_0():
        global shared
        shared = None
        with other: pass
    def get_1():
        with other: pass
        get()
"""
CORRECT = {
    "class": ("Box.shared", write_twice("not Box.shared", "Box.shared = 1", end="Box.shared")),
    "global": ("shared", GLOBAL),
    "item": ("cache", write_twice("'k' not in cache", "cache['k'] = 1", end="return cache['k']")),
    "get": ("cache", write_twice("cache.get('k') is None", "cache['k'] = 1", end="cache['k']")),
    "set": ("seen", write_twice("'k' not in seen", "seen.add('k')")),
    "attribute": ("Box.own", write_twice("box.own is None", "box.own = 1", end="box.own")),
    "hasattr": ("Box.new", write_twice("not hasattr(Box, 'new')", "Box.new = 1", end="Box.new")),
    "sentinel": ("marked", write_twice("marked is MISSING", "marked = 1", end="marked")),
    "or": ("shared", write_get("not shared", "shared = shared or Box()", end="shared")),
    "flag": ("ready stock", write_twice("not ready", "stock = 5", "ready = True", end="stock")),
    "counted": ("shared created", write_twice("not shared", "shared = 1", "created += 1")),
    "built first": (
        "shared Box.loaded",
        write_twice("not shared", "new = Box()", "new.load()", "shared = new", end="shared.loaded"),
    ),
    "return under the lock": ("shared", dedent(EARLY_RETURN)),
    "a bare object": ("shared", write_returns("shared", "shared", "shared = object()")),
    "one for a sentinel": ("marked", write_twice("marked is MISSING", "marked = object()")),
    "two returns": ("shared", RETURNS),
    "two returns, and a use": ("shared", RETURNS + "def get_0(): get(); shared\nget_1 = get_0"),
    "two returns of an item": (
        "cache",
        write_returns("'k' in cache", "cache['k']", "cache['k'] = 1"),
    ),
    "two returns of an attribute": ("Box.own", write_returns("box.own", "box.own", "box.own = 1")),
    "two returns of a local": (
        "cache",
        write_returns("hit := cache.get('k')", "hit or cache['k']", "cache['k'] = 1"),
    ),
    "local": ("shared", dedent(LOCAL)),
    "rounds": ("shared", GLOBAL + "ROUNDS = 3\ndef reset():\n    global shared\n    shared = None"),
}
BROKEN = {
    "a bare object": (
        "shared",
        write_returns("shared", "shared", "shared = object()", again=False),
    ),
    "back to a sentinel": ("stock", write_twice("stock is not MISSING", "stock = MISSING")),
    "one test": ("Box.shared", write_get("not Box.shared", "Box.shared = 1", end="Box.shared")),
    "one test of an item": ("cache", write_get("'k' not in cache", "cache['k'] = 1")),
    "one test of a set": ("seen", write_get("'k' not in seen", "seen.add('k')")),
    "no lock": ("shared", write_get("not shared", "pass", end="shared = shared or 1")),
    "write after the lock": (
        "shared",
        write_get("not shared", "new = shared or 1").replace("    pass", "        shared = new"),
    ),
    "two sections": (
        "shared",
        write_get("not shared", "new = shared or 1").replace("pass", "    with lock: shared = new"),
    ),
    "used after publishing": (
        "shared",
        write_twice("not shared", "shared = Box()", "shared.load()", end="return shared"),
    ),
    "changed after publishing": (
        "shared Box.loaded",
        write_twice("not shared", "new = shared = Box()", "new.load()", end="shared.loaded"),
    ),
    "returns without a second test": (
        "shared",
        write_returns("shared is not None", "shared", "shared = Box()", again=False),
    ),
    "returns after a use": (
        "shared",
        write_returns("shared is not None", "shared", "shared = Box()", "shared.load()"),
    ),
    "returns after a change": (
        "shared Box.loaded",
        write_returns("shared", "shared.loaded", "new = shared = Box()", "new.load()"),
    ),
    "flag first": (
        "ready stock",
        write_twice("not ready", "ready = True", "stock = 5", end="stock"),
    ),
    "counter": ("stock", write_get("stock > 0", "stock -= 1")),
    "balance": ("Box.stock", write_get("Box.stock", "old = Box.stock", "Box.stock = old - 1")),
    "item's balance": (
        "counts",
        write_get("counts['k']", "n = counts['k']", "counts['k'] = n - 1"),
    ),
    "new count": ("cache", write_get("not cache.get('k')", "cache['k'] = cache.get('k', 0) + 1")),
    "cleared": ("stock", write_twice("stock is not None", "stock = None")),
}
TWO_LOCKS = write_twice("not shared", "shared = 1", lock="threading.Lock()")
BROKEN_IF_LATE = {
    "no test at all": ("shared", GLOBAL + "def get_1():\n    shared.load()"),
    "reset": ("shared", GLOBAL + "def get_1():\n    global shared\n    with lock: shared = None"),
    "evicted": ("cache", CORRECT["item"][1] + "def get_1():\n    with lock: del cache['k']"),
    "reset, ordered by luck": ("shared", GLOBAL + dedent(LUCKY_RESET)),
    "untested before": ("shared", GLOBAL + "def get_0():\n    print(shared)"),
}


def record(folder: Path, names: str, code: str, *, late: bool) -> Recording:
    """`late`: the second thread starts when the first is done; else both pass the first test."""
    (folder / "main.py").write_text(FRAME.format(code=code, late=late), "utf-8")
    watched = [part for name in names.split() for part in ("--memory", name)]
    command = [sys.executable, "-m", "spanproof", "record", "-o", "run.jsonl", *watched, "main.py"]
    done = subprocess.run(
        command, cwd=folder, capture_output=True, text=True, timeout=120, check=True
    )
    assert "Traceback" not in done.stderr
    return Recording.of(str(folder / "run.jsonl"))


def assert_error(recording: Recording) -> None:
    findings = judge(recording, limit=20).findings
    assert Severity.ERROR in {finding.severity for finding in findings}
    assert NOTE not in {finding.code for finding in findings}


@pytest.mark.extended
@pytest.mark.parametrize("late", [False, True])
@pytest.mark.parametrize("name", CORRECT)
def test_correct_locking_is_one_note(tmp_path, name, late):
    recording = record(tmp_path, *CORRECT[name], late=late)
    for limit in (20, None):
        (finding,) = judge(recording, limit=limit).findings
        assert (finding.code, finding.severity) == (NOTE, Severity.NOTE)


@pytest.mark.extended
@pytest.mark.parametrize("late", [False, True])
@pytest.mark.parametrize("name", BROKEN)
def test_broken_locking_is_an_error(tmp_path, name, late):
    assert_error(record(tmp_path, *BROKEN[name], late=late))


@pytest.mark.extended
@pytest.mark.parametrize("name", BROKEN_IF_LATE)
def test_another_use_of_the_variable_is_an_error(tmp_path, name):
    assert_error(record(tmp_path, *BROKEN_IF_LATE[name], late=True))


def test_returning_under_the_lock_is_one_note(tmp_path):
    (finding,) = judge(record(tmp_path, "shared", RETURNS, late=False), limit=20).findings
    assert finding.code == NOTE


@pytest.mark.parametrize(("end", "revision"), [("pass", 3), ("shared.loaded", 1)])
def test_a_change_after_the_store_is_new_unless_another_thread_reads_it(tmp_path, end, revision):
    code = write_twice("not shared", "new = shared = Box()", "new.load()", end=end)
    findings = judge(record(tmp_path, "shared Box.loaded", code, late=True), limit=20).findings
    errors = [finding for finding in findings if finding.severity is Severity.ERROR]
    assert {finding.impact.revision for finding in errors} == {revision}


def test_a_lock_for_each_thread_is_an_error(tmp_path):
    assert_error(record(tmp_path, "shared", TWO_LOCKS, late=False))


@pytest.mark.extended
def test_it_is_an_error_in_other_languages(tmp_path):
    ((_path, execution),) = record(tmp_path, "shared", GLOBAL, late=True).executions
    other = replace(execution, python=~execution.python)
    assert judge_execution(other, limit=20).findings[0].code == "race.schedulable"
