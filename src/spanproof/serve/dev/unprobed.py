"""Names the Node and Python processes of the application that have no probe.

A probe follows most ways in which its process starts another (`probe/node/children.cjs`,
`probe/children.py`), but not a shell's script, for example.
"""

from __future__ import annotations

import os
import re
from contextlib import suppress
from functools import lru_cache
from itertools import pairwise
from pathlib import Path
from typing import Final

import psutil

from spanproof.probe.commands import INTERPRETER
from spanproof.probe.lost_children import describe_lost
from spanproof.serve.dev.node import has_probe
from spanproof.serve.dev.processes import describe_activity, list_descendants

REMEDY: Final = 'pass NODE_OPTIONS on to it, and add options as in NODE_OPTIONS="$NODE_OPTIONS …"'
_CAUSE: Final = "is not traced: what started it has dropped or replaced NODE_OPTIONS"
_NODE: Final = re.compile(r"node(?:js|-?\d+)?(?:\.exe)?")
# These listen only for their own processes, or serve no code of the application.
_TOOL: Final = (
    r"/node_modules/(?:@(?:playwright|storybook|vitest)/[^/]+|browser-sync|concurrently|corepack"
    r"|eslint_d|http-server|nodemon|npm|nx|playwright(?:-core)?|pm2|pnpm|prisma|drizzle-kit|serve"
    r"|storybook|tsx|turbo|typescript|webpack(?:-cli|-dev-server)?|yarn)/"
)
_VALUED: Final = frozenset({"-r", "--require", "--import", "--loader", "--env-file", "-C"})


def names_process(loss: str) -> bool:
    """Return whether this is the sentence for a process of Node."""
    return loss.endswith(_CAUSE)


def describe_unprobed(root: int) -> list[str]:
    """Return a sentence for each script that runs so below this process."""
    sentences = []
    for pid in _list_family(root, tuple(psutil.pids())):
        with suppress(psutil.Error, OSError):  # it has ended, or belongs to another user
            process = psutil.Process(pid)  # anew, since it remembers its program
            program = Path(process.exe()).name
            if _NODE.fullmatch(program):
                sentences.append(_describe_node(process))
            elif INTERPRETER.fullmatch(program):
                sentences += _describe_python(process)
    return [*filter(None, sentences)]


@lru_cache(1)
def _list_family(root: int, _all_pids: tuple[int, ...]) -> list[int]:
    """The whole table is read again only when a process has come or gone."""
    return [process.pid for process in list_descendants(root)]


def _describe_python(process: psutil.Process) -> list[str]:
    words, environment = _read_words(process), process.environ()
    if not words or words == _read_words(psutil.Process()):  # a fork of `dev`
        return []
    if words == _read_words(psutil.Process(process.ppid())):
        return []  # a fork, as that of the supervisor in the project's folder before the command
    sentences = describe_lost(words, environment, process.cwd())
    # The environment is empty while a process starts another program or ends.
    is_steady = sentences and environment == process.environ()
    return sentences if is_steady and words == _read_words(process) else []


def _describe_node(process: psutil.Process) -> str:
    environment, words = process.environ(), _read_words(process)
    # Both are empty while a process starts or ends.
    if not words or has_probe(" ".join([environment.get("NODE_OPTIONS", ""), *words])):
        return ""
    script = _find_script(words)
    if re.search(_TOOL, os.path.realpath(Path(process.cwd(), script)).replace(os.sep, "/")):
        return ""
    if not (activity := describe_activity(process, {**os.environ, **environment})):
        return ""
    return f"the Node process of {script} {activity}, but {_CAUSE}"


def _read_words(process: psutil.Process) -> list[str]:
    return [*filter(None, process.cmdline())]


def _find_script(words: list[str]) -> str:
    """Only a file is named, since other arguments may be secret. A title replaces all words."""
    if len(words) == 1 or not _NODE.fullmatch(Path(words[0]).name):  # psutil may split a title
        return words[0].partition(" ")[0]
    for before, word in pairwise(words):
        if before in ("-e", "--eval", "-p", "--print"):
            return f"`node {before}`"
        if not word.startswith("-") and before not in _VALUED:
            return word
    return "`node`"
