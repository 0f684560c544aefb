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
from pathlib import Path
from typing import Final

from spanproof import __version__
from spanproof.cli.terminal import complain
from spanproof.errors import UsageError
from spanproof.findings.printable import shell_line

_INTERPRETER: Final = re.compile(r"(python|pypy)[\d.]*[dtw]?(\.exe)?", re.IGNORECASE)
_OPTION: Final = re.compile(r"-([bBdEOqsuv]*)(?:([mWX])(.*))?", re.DOTALL)
_ANY_PYTHON: Final = ("python", "python3")
_PROBE_S: Final = 60


def split_command(words: list[str]) -> tuple[list[str], list[str]]:
    """(the interpreter with its options, the program with its arguments). Raises UsageError."""
    words = words[1:] if words[:1] == ["--"] else words
    if not words or not _is_interpreter(words[0]):
        return [sys.executable], words
    flags, program = _split_options(words[1:])
    return [_choose(words[0]) if program else sys.executable, *flags], program


def _is_interpreter(word: str) -> bool:
    """A Python script may be named "python" too."""
    path = Path(word)
    if not _INTERPRETER.fullmatch(path.name):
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
                "write python FILE.py or python -m MODULE",
            )
        switches, letter, value = option.groups()
        flags += [f"-{switches}"] if switches else []
        if letter and not (value := value or next(rest, "")):
            raise UsageError(f"Python's option -{letter} needs a value")
        if letter == "m":
            return flags, ["-m", value, *rest]
        flags += [f"-{letter}", value] if letter else []
    return flags, []


def _choose(name: str) -> str:
    """The named interpreter if it can record. For a plain "python" that cannot, spanproof's own."""
    path = shutil.which(name)
    if path and (_is_ours(path) or _has_this_spanproof(path)):
        return path
    problem = f"{path} does not have spanproof {__version__}" if path else f"{name} was not found"
    if name not in _ANY_PYTHON:
        install = "install spanproof for that interpreter" if path else "check the path"
        raise UsageError(problem, f"{install}, or leave it out to use {shell_line(sys.executable)}")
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
