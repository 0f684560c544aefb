"""SIGTERM ends a recorded process and loses nothing, at whichever step it comes."""

from __future__ import annotations

import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from tests.support.pythons import SECONDS_MAX, every_python, started

pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(sys.platform != "linux", reason="needs fork and LD_PRELOAD"),
]

BEGIN = """
import ctypes, faulthandler, itertools, os, signal, sys, threading
from spanproof.emit import Recorder
from spanproof.runtime.interrupts import notice_interrupts
from spanproof.runtime.recorder import lifetime
from spanproof.runtime.recorder.outbox import Outbox
def record():
    recorder = Recorder(path="x.jsonl", flush_every=3600)
    recorder.get_tracer("a").start_span("precious").end()
    return recorder
def terminate_before(owner, name):
    plain = getattr(owner, name)
    def call(*args):
        setattr(owner, name, plain)
        os.kill(os.getpid(), signal.SIGTERM)
        return plain(*args)
    setattr(owner, name, call)
"""

# The gaps are within single calls of CPython, so only C can put a signal there.
SIGACTION = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <pthread.h>
#include <signal.h>
int countdown, in_thread;
static void *take(void *unused) {
    sigset_t none;
    sigemptyset(&none);
    pthread_sigmask(SIG_SETMASK, &none, 0);
    raise(SIGTERM);
    return 0;
}
static void step(int number) {
    pthread_t thread;
    if (number != SIGTERM || --countdown) return;
    if (!in_thread) raise(SIGTERM);
    else if (!pthread_create(&thread, 0, take, 0)) pthread_join(thread, 0);
}
int sigaction(int number, const struct sigaction *action, struct sigaction *before) {
    __typeof__(sigaction) *plain = dlsym(RTLD_NEXT, "sigaction");
    step(number);
    int result = plain(number, action, before);
    step(number);
    return result;
}
"""

AT_EACH_STEP = """
countdown = ctypes.c_int.in_dll(ctypes.pythonapi, "countdown")
in_thread = ctypes.c_int.in_dll(ctypes.pythonapi, "in_thread")
def start_and_stop(step):
    countdown.value = step
    record().shutdown()
def swap(step):
    recorder = record()
    notice_interrupts()
    countdown.value = step
    signal.signal(signal.SIGTERM, lambda *args: lifetime.termination(*args))
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
for in_thread.value, act in itertools.product((0, 1), (start_and_stop, swap)):
    for step in itertools.count(1):
        open("x.jsonl", "w").close()
        if not os.fork():
            act(step)
            signal.pthread_sigmask(signal.SIG_BLOCK, ())  # runs pending handlers
            os._exit(0 if countdown.value > 0 else 1)
        if not (status := os.waitstatus_to_exitcode(os.wait()[1])):
            break
        is_saved = act is start_and_stop or "precious" in open("x.jsonl").read()
        if status != -signal.SIGTERM or not is_saved:
            print(in_thread.value, act.__name__, step, status, is_saved, file=sys.stderr)
    assert step > 4
"""

ENDINGS = {
    "twice": """
recorder = record()
terminate_before(Recorder, "interrupted")
signal.raise_signal(signal.SIGTERM)
""",
    "at_exit": """
recorder = record()
terminate_before(Recorder, "shutdown")
""",
    "in_the_last_write": """
recorder = record()
sys.modules[type(lifetime.termination).__module__].start_new_thread = lambda *_: 0  # too slow
terminate_before(Outbox, "write")
""",
    "in_c": """
recorder = record()
libc, mutex = ctypes.CDLL(None), ctypes.create_string_buffer(64)
import operator  # `map` makes these calls without a step of Python in between
calls = [libc["raise"], libc.pthread_mutex_lock, libc.pthread_mutex_lock]
list(map(operator.call, calls, [signal.SIGTERM, mutex, mutex]))
""",
    "without_faulthandler": """
recorder = record()
assert not faulthandler.unregister(signal.SIGTERM)  # it crashes on a frame that is half built
signal.raise_signal(signal.SIGTERM)
""",
    "after_a_shutdown_in_a_thread": """
thread = threading.Thread(target=Recorder(path="other.jsonl").shutdown)
thread.start()
thread.join()
recorder = record()
signal.raise_signal(signal.SIGTERM)
""",
}

OWN_HANDLER = """
import operator
recorder, row = record(), lifetime.termination._row
signal.signal(signal.SIGTERM, mine := lambda *_: None)
from spanproof.runtime.recorder.signal_table import Row
calls = [ctypes.CDLL(None)["raise"], bytes]
pending = ctypes.create_string_buffer(list(map(operator.call, calls, [15, row._memory]))[1])
assert Row(ctypes.addressof(pending)).is_pending_for(mine) and not row.is_pending_for(mine)
lifetime.termination._row = Row(ctypes.addressof(pending))
lifetime.termination.poll()
"""


def run(python: str, folder: Path, program: str) -> tuple[int, str]:
    with started(python, folder, "-c", BEGIN + program) as process:
        return process.wait(SECONDS_MAX), (folder / "err").read_text()


@pytest.mark.extended
@every_python
def test_it_is_not_lost_while_the_handler_changes(
    python: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    compiler = shutil.which("cc") or pytest.skip("needs a C compiler")
    library = str(tmp_path / "sigaction.so")
    command = [compiler, "-shared", "-fPIC", "-pthread", "-xc", "-", "-o", library, "-ldl"]
    subprocess.run(command, input=SIGACTION, text=True, check=True)
    monkeypatch.setenv("LD_PRELOAD", library)
    assert run(python, tmp_path, AT_EACH_STEP) == (0, "")


@pytest.mark.extended
@every_python
@pytest.mark.parametrize("name", ENDINGS)
def test_it_saves_and_ends(python: str, name: str, tmp_path: Path) -> None:
    assert run(python, tmp_path, ENDINGS[name]) == (-signal.SIGTERM, "")
    assert "precious" in (tmp_path / "x.jsonl").read_text()


@every_python
def test_one_that_waits_for_the_programs_handler_is_left_to_it(python: str, tmp_path: Path) -> None:
    assert run(python, tmp_path, OWN_HANDLER) == (0, "")
