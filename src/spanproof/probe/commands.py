"""Reads a child's command line, to find a Python that will ignore our PYTHONPATH.

The options are those of "Command line and environment" in Python's documentation.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator, Sequence
from itertools import groupby
from os.path import basename, isfile
from typing import Final, NamedTuple

INTERPRETER: Final = re.compile(r"(python|pypy)[\d.]*[dtw]?(\.exe)?", re.IGNORECASE)
_OPTION: Final = re.compile(r"-([^cmWX]*)([cmWX]?)(.*)", re.DOTALL)
_SHELLS: Final = frozenset({"ash", "bash", "dash", "ksh", "sh", "zsh"})
_PREFIXES: Final = frozenset(  # commands that run their arguments
    {"env", "exec", "nice", "nohup", "setsid", "stdbuf", "sudo", "taskset", "time", "timeout"}
)
_TRACKER: Final = "from multiprocessing.resource_tracker import "
_HEAD_BYTES: Final = 1024


class Python(NamedTuple):
    """A Python program that a command runs. `obstacle` is empty if it can be recorded."""

    program: str
    obstacle: str
    is_direct: bool  # no shell or other program runs before it
    arguments: tuple[str, ...] = ()  # from its script, its "-m" or its "-c" on


def is_exempt(words: Sequence[str]) -> bool:
    """Whether the command only prints its environment, or is the resource tracker."""
    name = basename(words[0])
    prints = name == "printenv" or (name == "env" and all(w[:1] == "-" for w in words[1:]))
    return prints or words[-1].startswith(_TRACKER)


def read_shebang(path: str) -> list[str]:
    """Return the command that runs this script, or nothing if it names none."""
    try:
        if not isfile(path):
            return []
        with open(path, "rb") as file:
            head = file.read(_HEAD_BYTES).decode(errors="surrogateescape")
        first, second, *_rest = (*head.split("\n"), "")
        if second.startswith("'''exec' "):  # pip and uv write this for a long path, or with spaces
            return shlex.split(second)[1:-2]
    except (OSError, ValueError):
        return []
    return first[2:].split() if first.startswith("#!") else []


def find_pythons(words: Sequence[str], *, is_direct: bool = True) -> Iterator[Python]:
    """Yield those that the command line shows. A shell's script files are not read."""
    name = basename(words[0])
    if name in _SHELLS and words[2:] and re.fullmatch(r"-[a-z]*c", words[1]):
        for command in _split_shell_line(words[2]):
            yield from find_pythons(command, is_direct=False)
        return
    has_prefix = name in _PREFIXES or "=" in words[0]
    for index, word in enumerate(words if has_prefix else words[:1]):
        if INTERPRETER.fullmatch(basename(word)) and "=" not in word:
            switches, arguments = _read_options(words[index + 1 :])
            obstacle = next((f"Python was started with -{s}" for s in "IES" if s in switches), "")
            if _drops_path(words[:index]):
                obstacle = "its command replaces PYTHONPATH"
            if not set(switches) & set("Vh"):
                program = basename(_name_program(arguments) or word)
                yield Python(program, obstacle, is_direct and not index, arguments)
            return


def _name_program(arguments: Sequence[str]) -> str:
    if not arguments or arguments[0] == "-c":
        return ""
    return arguments[1] if arguments[0] == "-m" else arguments[0]


def _drops_path(prefix: Sequence[str]) -> bool:
    sets = any(word.startswith("PYTHONPATH") and word.count("PYTHONPATH") == 1 for word in prefix)
    names = {basename(word) for word in prefix}
    return sets or "sudo" in names or {"env", "-i"} <= names


def _read_options(words: Sequence[str]) -> tuple[str, tuple[str, ...]]:
    """Return Python's one-letter switches, and its `Python.arguments`."""
    switches, rest = "", iter(words)
    for word in rest:
        if word == "-" or not (option := _OPTION.fullmatch(word)):
            return switches, () if word == "-" else (word, *rest)
        if word.startswith("--"):
            switches += {"--version": "V", "--help": "h"}.get(word, "")
            continue
        switches += option[1]
        value = option[2] and (option[3] or next(rest, ""))
        if option[2] in ("c", "m"):
            return switches, (f"-{option[2]}", value, *rest)
    return switches, ()


def _split_shell_line(line: str) -> list[list[str]]:
    lexer = shlex.shlex(line, posix=True, punctuation_chars="();|&\n")
    lexer.whitespace, lexer.whitespace_split = " \t", True
    try:
        groups = groupby(lexer, lambda word: not word or bool(word.strip(lexer.punctuation_chars)))
        return [list(words) for is_command, words in groups if is_command]
    except ValueError:
        return []
