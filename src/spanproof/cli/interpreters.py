"""`spanproof record python app.py`: which interpreter runs the program, and with which options.

The recorder runs inside the program's process, so that interpreter must be able to import it.
The options are those of "Command line and environment" in Python's documentation.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path
from typing import Final

from spanproof import __version__
from spanproof.cli.terminal import complain
from spanproof.errors import UsageError
from spanproof.findings.printable import shell_line
from spanproof.probe.commands import INTERPRETER, read_shebang

_OPTION: Final = re.compile(r"-([bBdEIOPqsuv]*)(?:([cmWX])(.*))?", re.DOTALL)
_ANY_PYTHON: Final = ("python", "python3")
_PROBE_S: Final = 60


def split_command(words: list[str]) -> tuple[list[str], list[str]]:
    """(the interpreter with its options, the program with its arguments). Raises UsageError."""
    words = words[1:] if words[:1] == ["--"] else words
    if not words or not _is_interpreter(words[0]):
        return (_find_console_script(words) if words else None) or ([sys.executable], words)
    flags, program = _split_options(words[1:])
    return [_choose(words[0]) if program else sys.executable, *flags], program


def _find_console_script(words: list[str]) -> tuple[list[str], list[str]] | None:
    """Look the command up in PATH and beside spanproof, unless it names a file."""
    name, *arguments = words
    if name.startswith("-") or Path(name).name != name or Path(name).is_file():
        return None
    path = shutil.which(name) or shutil.which(name, path=sysconfig.get_path("scripts"))
    command = read_shebang(path) if path else []
    if command and Path(command[0]).name == "env":
        command = [word for word in command[1:] if word != "-S"]
    if path and command and INTERPRETER.fullmatch(Path(command[0]).name):
        python = _choose(command[0], is_named=False)
        return [python, *_split_options(command[1:])[0]], [path, *arguments]
    if code := _call_entry_point(name):
        if path and Path(path).parent != Path(sysconfig.get_path("scripts")):
            complain(f"warning: {path} is a launcher, so {name} runs with {sys.executable}\n")
        return [sys.executable, "-P"], ["-c", code, *arguments]
    if path:
        raise UsageError(f"{path} is not a Python script", "name a Python file, or -m MODULE")
    return None


def _call_entry_point(name: str) -> str:
    """Return the code behind a launcher that is no Python script, as with pyenv or on Windows."""
    from importlib.metadata import entry_points

    for entry in entry_points(group="console_scripts", name=name):
        load = f"from {entry.module} import {entry.attr.partition('.')[0]}"
        return f"import sys; sys.argv[0] = {name!r}; {load}; sys.exit({entry.attr}())"
    return ""


def _is_interpreter(word: str) -> bool:
    """A Python script may be named "python" too."""
    path = Path(word)
    if not INTERPRETER.fullmatch(path.name):
        return False
    if not path.is_file():
        return True
    if not os.access(path, os.X_OK | os.R_OK):
        return False
    with path.open("rb") as file:
        start = file.read(200)
    is_shim = start.startswith(b"#!") and b"python" not in start.partition(b"\n")[0]
    return is_shim or b"\0" in start


def _split_options(words: list[str]) -> tuple[list[str], list[str]]:
    flags: list[str] = []
    rest = iter(words)
    for word in rest:
        if not word.startswith("-"):
            return flags, [word, *rest]
        if word == "-" or not (option := _OPTION.fullmatch(word)):
            raise UsageError(
                f"record does not support Python's option {word}",
                "write python FILE.py, python -m MODULE or python -c CODE",
            )
        switches, letter, value = option.groups()
        flags += [f"-{switches}"] if switches else []
        if letter and not (value := value or next(rest, "")):
            raise UsageError(f"Python's option -{letter} needs a value")
        if letter in ("c", "m"):
            return flags, [f"-{letter}", value, *rest]
        flags += [f"-{letter}", value] if letter else []
    return flags, []


def _choose(name: str, *, is_named: bool = True) -> str:
    """The named interpreter if it can record. For a plain "python" that cannot, spanproof's own."""
    path = shutil.which(name)
    if path and (_is_ours(path) or _has_this_spanproof(path)):
        return path
    problem = f"{path} does not have spanproof {__version__}" if path else f"{name} was not found"
    if name not in _ANY_PYTHON:
        install = "install spanproof for that interpreter" if path else "check the path"
        otherwise = f", or leave it out to use {shell_line(sys.executable)}" if is_named else ""
        raise UsageError(problem, install + otherwise)
    complain(f"warning: {problem}, so the program runs with {sys.executable} and its packages\n")
    return sys.executable


def _is_ours(path: str) -> bool:
    """Virtual environments share one executable, so the folder has to be the same too."""
    theirs, ours = Path(path), Path(sys.executable)
    return theirs.parent.samefile(ours.parent) and theirs.samefile(ours)


def _has_this_spanproof(path: str) -> bool:
    try:
        probe = subprocess.run(  # noqa: S603 - the interpreter that the user named
            [path, "-m", "spanproof", "--version"],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=_PROBE_S,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired):
        return False
    return probe.stdout.split() == [b"spanproof", __version__.encode()]
