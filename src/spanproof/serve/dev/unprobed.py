"""Names the Node and Python processes of the application that have no probe.

A probe follows most ways in which its process starts another (`probe/node/children.cjs`,
`probe/children.py`), but not a shell's script, for example. Only Linux shows the rest.
Source: proc(5).
"""

from __future__ import annotations

import os
import re
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from itertools import pairwise
from pathlib import Path
from typing import Final

from spanproof.probe.commands import INTERPRETER
from spanproof.probe.lost_children import describe_lost
from spanproof.serve.dev.node import has_probe
from spanproof.serve.dev.processes import describe_activity, list_descendants

REMEDY: Final = 'pass NODE_OPTIONS on to it, and add options as in NODE_OPTIONS="$NODE_OPTIONS …"'
_CAUSE: Final = "is not traced: what started it has dropped or replaced NODE_OPTIONS"
_PERIOD_MIN_S, _PERIOD_MAX_S = 0.05, 0.5  # a script may soon be over
_LOAD_MAX: Final = 0.02  # the share of a processor that looking more often may take
# These listen only for their own processes, or serve no code of the application.
_TOOL: Final = (
    r"/node_modules/(?:@(?:playwright|storybook|vitest)/[^/]+|browser-sync|concurrently|corepack"
    r"|eslint_d|http-server|nodemon|npm|nx|playwright(?:-core)?|pm2|pnpm|prisma|drizzle-kit|serve"
    r"|storybook|tsx|turbo|typescript|webpack(?:-cli|-dev-server)?|yarn)/"
)
_VALUED: Final = frozenset({"-r", "--require", "--import", "--loader", "--env-file", "-C"})


@contextmanager
def watch_processes(report: Callable[[str], None]) -> Iterator[None]:
    """Within `with`, a thread calls `report` with a sentence for each such process."""
    stopping = threading.Event()

    def watch() -> None:
        period = _PERIOD_MIN_S
        while not stopping.wait(period):
            began = time.thread_time()
            for sentence in describe_unprobed(os.getpid()):
                report(sentence)
            cost = time.thread_time() - began
            period = min(max(cost / _LOAD_MAX, _PERIOD_MIN_S), _PERIOD_MAX_S)

    thread = threading.Thread(target=watch, name="unprobed", daemon=True)
    thread.start()
    try:
        yield
    finally:
        stopping.set()
        thread.join()


def names_process(loss: str) -> bool:
    """Return whether this is the sentence for a process of Node."""
    return loss.endswith(_CAUSE)


def describe_unprobed(root: int) -> list[str]:
    """Return a sentence for each script that runs so below this process."""
    sentences = []
    for process in list_descendants(Path("/proc", str(root))):
        with suppress(OSError):  # it has ended, or belongs to another user
            program = (process / "exe").readlink().name
            if re.fullmatch(r"node(?:js|-?\d+)?", program):
                sentences.append(_describe_node(process))
            elif INTERPRETER.fullmatch(program):
                sentences += _describe_python(process)
    return [*filter(None, sentences)]


def _describe_python(process: Path) -> list[str]:
    words, environment = _read_words(process / "cmdline"), _read_environment(process)
    if not words or words == _read_words(Path("/proc/self/cmdline")):  # a fork of `dev`
        return []
    parent = (process / "stat").read_bytes().rpartition(b")")[2].split()[1].decode()
    if words == _read_words(Path("/proc", parent, "cmdline")):
        return []  # a fork, as that of the supervisor in the project's folder before the command
    sentences = describe_lost(words, environment, str((process / "cwd").readlink()))
    # The environment is empty while a process starts another program or ends.
    is_steady = sentences and environment == _read_environment(process)
    return sentences if is_steady and words == _read_words(process / "cmdline") else []


def _describe_node(process: Path) -> str:
    environment = _read_environment(process)
    words = _read_words(process / "cmdline")
    # Both are empty while a process starts or ends.
    if not words or has_probe(" ".join([environment.get("NODE_OPTIONS", ""), *words])):
        return ""
    script = _find_script(words)
    if re.search(_TOOL, os.path.realpath(process / "cwd" / script)):
        return ""
    if not (activity := describe_activity(process, {**os.environ, **environment})):
        return ""
    return f"the Node process of {script} {activity}, but {_CAUSE}"


def _read_environment(process: Path) -> dict[str, str]:
    pairs = (pair.partition("=") for pair in _read_words(process / "environ"))
    return {name: value for name, _, value in pairs}


def _read_words(file: Path) -> list[str]:
    return [*filter(None, os.fsdecode(file.read_bytes()).split("\0"))]


def _find_script(words: list[str]) -> str:
    """Only a file is named, since other arguments may be secret. A title replaces all words."""
    if len(words) == 1:
        return words[0].partition(" ")[0]
    for before, word in pairwise(words):
        if before in ("-e", "--eval", "-p", "--print"):
            return f"`node {before}`"
        if not word.startswith("-") and before not in _VALUED:
            return word
    return "`node`"
