"""`spanproof record` around programs that hang or crash."""

import re
import shutil
import signal
import subprocess
from contextlib import suppress
from pathlib import Path

import pytest
from tests.platforms.running import IS_WINDOWS, PATIENCE_S, run, running
from tests.support.paths import ROOT

pytestmark = pytest.mark.usefixtures("project")

_ACCESS_VIOLATION = 0xC0000005
# A real crash would have macOS and Windows write a report, and perhaps send it.
_CRASH = (
    f"import ctypes; ctypes.windll.kernel32.ExitProcess(ctypes.c_uint({_ACCESS_VIOLATION}))"
    if IS_WINDOWS
    else "import os, signal; os.kill(os.getpid(), signal.SIGKILL)"
)


def test_a_deadlock_of_two_locks_is_explained_with_both_threads():
    shutil.copy(ROOT / "examples/concurrency/deadlock.py", ".")
    with running("record", "-o", "hang.jsonl", "--deadlock-after", "1", "deadlock.py") as record:
        record.wait_for(r"wrote \d+ open spans")
        for _ in range(10):  # as docs/hangs.md says: until it exits
            record.press_ctrl_c(times_on_windows=3)
            with suppress(subprocess.TimeoutExpired):
                record.process.wait(PATIENCE_S / 10)
                break
        assert record.process.poll() is not None, record.output

    status, output = run("check", "--only", "deadlock", "hang.jsonl")
    assert status == 1, output
    assert "error deadlock.actual" in output
    wait = r"(pay-\w+)#\d+ waits for lock \S+ at deadlock.py:18, which (pay-\w+)#\d+ took at \S+:16"
    assert set(re.findall(wait, output)) == {("pay-bob", "pay-alice"), ("pay-alice", "pay-bob")}


def test_the_status_of_a_crash_is_passed_on():
    Path("crash.py").write_text(_CRASH)
    assert run("record", "crash.py")[0] == (_ACCESS_VIOLATION if IS_WINDOWS else -signal.SIGKILL)
    status, output = run("dev", "--http", "127.0.0.1:0", "--", "python", "crash.py")
    assert status == (_ACCESS_VIOLATION if IS_WINDOWS else 128 + signal.SIGKILL), output
