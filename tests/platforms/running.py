"""Starts the installed `spanproof` as a terminal does, reads its output, and presses Ctrl-C."""

import ctypes
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
from contextlib import contextmanager, suppress
from pathlib import Path
from queue import Empty, Queue

import pytest

PATIENCE_S = 300  # emulation on a busy machine is slow
PROGRAMS = Path(__file__).with_name("programs")
IS_WINDOWS = sys.platform == "win32"

# The event reaches all processes of the sender's console, so a helper joins that of the command.
# https://learn.microsoft.com/windows/console/generateconsolectrlevent
_PRESS_CTRL_C = """import ctypes, sys, time
system = ctypes.WinDLL("kernel32", use_last_error=True)
system.FreeConsole()
assert system.AttachConsole(int(sys.argv[1])) and system.SetConsoleCtrlHandler(None, True)
for _ in range(int(sys.argv[2])):
    assert system.GenerateConsoleCtrlEvent(0, 0)
    time.sleep(0.2)  # a finger's pace
"""


class Running:
    """`output` is what it has printed so far, on both streams."""

    def __init__(self, process):
        self.process, self.output, self._unread = process, "", Queue()
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        with self.process.stdout as lines:
            for line in lines:
                self.output += line
                self._unread.put(line)
        self._unread.put(None)

    def _take_line(self):
        try:
            return self._unread.get(timeout=PATIENCE_S)
        except Empty:
            pytest.fail(f"nothing more after:\n{self.output}")

    def wait_for(self, pattern):
        """Return the match in the next line that has one."""
        while line := self._take_line():
            if found := re.search(pattern, line):
                return found
        return pytest.fail(f"it ended without {pattern!r}:\n{self.output}")

    def finish(self):
        """Return the status, once no process is left that can write to the output."""
        while self._take_line():
            pass
        assert "Traceback" not in self.output, self.output
        return self.process.wait(PATIENCE_S)

    def press_ctrl_c(self, *, times_on_windows=1):
        if IS_WINDOWS:
            helper = [sys.executable, "-I", "-c", _PRESS_CTRL_C, str(self.process.pid)]
            subprocess.run([*helper, str(times_on_windows)], check=True, timeout=PATIENCE_S)
        else:
            os.killpg(self.process.pid, signal.SIGINT)


@contextmanager
def running(*words):
    """In a console or a session of its own. It does not inherit that Ctrl-C is ignored."""
    command = shutil.which("spanproof", path=Path(sys.executable).parent)
    assert command, f"spanproof is not installed beside {sys.executable}"
    if IS_WINDOWS:
        ctypes.windll.kernel32.SetConsoleCtrlHandler(None, 0)
        apart = {"creationflags": subprocess.CREATE_NO_WINDOW}
    else:
        signal.signal(signal.SIGINT, signal.default_int_handler)
        apart = {"start_new_session": True}
    process = subprocess.Popen(
        [command, *words],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        errors="replace",
        # On Windows, a pipe would get the system's code page, which lacks what a console shows.
        env=os.environ | {"PYTHONIOENCODING": "utf-8", "PYTHONUNBUFFERED": "1"},
        **apart,
    )
    try:
        yield Running(process)
    finally:
        if not IS_WINDOWS:
            with suppress(ProcessLookupError, PermissionError):  # macOS, if only zombies are left
                os.killpg(process.pid, signal.SIGKILL)
        process.kill()
        process.wait()


def run(*words):
    """Return the status and the output."""
    with running(*words) as command:
        return command.finish(), command.output
