"""Finds a POSIX shell for the commands of transcripts: the system's, Git's, or Linux's for Wine."""

import ctypes
import os
import shlex
import shutil
import subprocess
import tempfile
import time
from functools import partial
from pathlib import Path

from tests.platforms.running import IS_WINDOWS, PATIENCE_S
from tests.support.transcript import Answer

IS_WINE = IS_WINDOWS and hasattr(ctypes.windll.ntdll, "wine_get_version")

# Python does not start under Wine if one of its streams is a file of Linux.
_THROUGH_WINE = """#!/bin/bash
set -o pipefail
{{ wine {program} "$@" 2>&1 >&3 | cat >&2; }} 3>&1 | cat
"""


def find_shell():
    """Return a function from a command to its answer, or None."""
    if IS_WINE:
        return _run_outside_wine
    shell = shutil.which("sh")
    return shell and partial(_run_in, shell)


def _run_in(shell, command):
    """By a variable, since Git's shell has rules of its own for quotes in a command line."""
    done = subprocess.run(
        [shell, "-c", 'eval "$TRANSCRIBED"'],
        env=os.environ | {"TRANSCRIBED": command},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        timeout=PATIENCE_S,
        check=False,
    )
    return Answer(done.returncode, done.stdout.decode(), done.stderr.decode())


def _run_outside_wine(command):
    """`spanproof` and `python` are still those for Windows; the other programs are Linux's.

    Wine starts a program of Linux, but can neither wait for it nor give it a pipe.
    """
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as name:
        folder = Path(name)
        for program in ("spanproof", "python"):
            text = _THROUGH_WINE.format(program=shlex.quote(shutil.which(program)))
            (folder / program).write_bytes(text.encode())
        script = f"""here=$(cd "$(dirname "$0")" && pwd -P); chmod +x "$here"/*
: | PATH=$here:$PATH sh -c {shlex.quote(command)} >"$here/out" 2>"$here/err"
echo $? >"$here/new"; mv "$here/new" "$here/status"
"""
        (folder / "script").write_bytes(script.encode())
        _start_in_linux("Z:/bin/sh", _name_in_linux(folder / "script"))
        deadline = time.monotonic() + PATIENCE_S
        while not (folder / "status").exists():
            assert time.monotonic() < deadline, command
            time.sleep(0.02)
        status, out, err = ((folder / n).read_bytes().decode() for n in ("status", "out", "err"))
    return Answer(int(status), out, err)


def _start_in_linux(*words):
    """`Popen` would complain that the process has no handle."""
    import _winapi

    line = subprocess.list2cmdline(words)
    _winapi.CreateProcess(None, line, None, None, False, 0, None, None, subprocess.STARTUPINFO())


def _name_in_linux(path):
    convert = ctypes.CDLL("kernel32").wine_get_unix_file_name
    convert.restype = ctypes.c_char_p
    return convert(str(path)).decode()
