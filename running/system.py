"""Where programs are, and how to hand over to one. Python 3.6 must be able to run this file."""

import os
import signal
import subprocess
import sys
from pathlib import Path
from typing import NoReturn

IS_WINDOWS = sys.platform == "win32"
RUN = r".\run" if IS_WINDOWS else "./run"
"""The script's name, as it is typed."""
VENV = Path(os.environ.get("SPANPROOF_VENV") or ".venv")


def in_venv(program: str) -> str:
    return str(VENV / "Scripts" / f"{program}.exe" if IS_WINDOWS else VENV / "bin" / program)


def is_installed(program: str) -> bool:
    return os.access(in_venv(program), os.X_OK)


def choose_python() -> str:
    """Return the environment's interpreter, or else the one that is to make the environment."""
    if is_installed("pip"):
        return in_venv("python")
    return os.environ.get("PYTHON") or sys.executable


def say(text: str) -> None:
    sys.stderr.write(f"run: {text}\n")  # in one piece, since two threads report their progress
    sys.stderr.flush()


def refuse(reason: str) -> NoReturn:
    say(reason)
    sys.exit(2)


def leave(status: int) -> NoReturn:
    """End with a child's status.

    On Windows that is unsigned and has 32 bits, while `sys.exit` takes a signed number.
    """
    sys.exit(status - 2**32 if status >= 2**31 else status)


def become(*command: str) -> NoReturn:
    """Let the command take over: it decides what Ctrl-C does, and its status is ours."""
    sys.stdout.flush()
    if not IS_WINDOWS:
        os.execvp(command[0], command)
    # There, `exec` starts another process and ends this one, so the shell would not wait.
    signal.signal(signal.SIGINT, lambda *_: None)  # the console sends Ctrl-C to the command too
    leave(subprocess.call(command))
