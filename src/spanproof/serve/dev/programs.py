"""What kind of program a command starts, as far as its words and the project's files show it."""

from __future__ import annotations

import re
import shutil
import signal
from collections.abc import Sequence
from contextlib import suppress
from itertools import dropwhile
from pathlib import Path
from typing import Final, NamedTuple

from spanproof.serve.command import STOPPED
from spanproof.serve.dev.node import is_node_command
from spanproof.serve.dev.versions import BUILD_FILES

COMPILED: Final = "compiled"
_LANGUAGES: Final = {  # by the programs that start it
    "java mvn mvnw mvnd gradle gradlew": "Java",
    "go air": "Go",
    "cargo bacon": "Rust",
    "ruby bundle rails rake rspec puma": "Ruby",
    "dotnet": ".NET",
    "bun bunx deno": "Bun",
    "php composer symfony mix iex": "other",
    "docker docker-compose podman": "container",
}
_PYTHON: Final = r"(?:python|pypy)[\d.]*\w?|py|uvx?|uwsgi"
# These are compiled, but only start the application.
_WRAPPER: Final = (
    r"(?:ba|da|k|z|fi)?sh|busybox|g?make|just|task|mise|pixi|direnv|sudo|nice|nohup|timeout|time"
    r"|stdbuf|setsid|env|xargs|watchexec|entr|reflex|overmind|hivemind"
)
_MAGIC: Final = (b"\x7fELF", b"\xcf\xfa\xed\xfe", b"\xca\xfe\xba\xbe", b"MZ")  # ELF, Mach-O, PE
_TESTING: Final = r"(?:.*:)?(?:test|nextest|verify|check|\w+Test)"
_RUNNING: Final = r"(?:.*:)?(?:run|\w+Run)"
_INTERRUPTED: Final = 128 + signal.SIGINT
_SUITE: Final = (
    rf"{_TESTING}|test:.*|--test|(?:.*[/\\])?(?:pytest|unittest|tox|nox|jest|vitest|mocha)"
)


class Program(NamedTuple):
    """The application that these `words` start in this `project`.

    language     one of `_LANGUAGES`, COMPILED if only that is known, or "" if it may have a probe
    is_named     the command itself names the language, as `go run` does and `make run` does not
    is_compiled  the command is the application's own executable
    """

    words: Sequence[str]
    project: Path
    language: str = ""
    is_named: bool = False
    is_compiled: bool = False

    def may_have_sdk(self, *, has_probe: bool) -> bool:
        """Return False if it is Python or Node. A build in any language can start those too."""
        return self.is_named or (bool(self.language) and not has_probe)

    def ends_so(self, status: int, *, has_probe: bool) -> bool:
        """Return whether this is the status with which it ends after Ctrl-C if all is well."""
        if not self.may_have_sdk(has_probe=has_probe):
            return False  # the servers of Python and Node handle the signal
        if _has_word(self.words, _TESTING) and not _has_word(self.words, _RUNNING):
            return False  # tests that were cut short have not passed
        # `go run` ends with 1 whatever its child does (Go 1.26, cmd/go/internal/work/exec.go),
        # and Maven and Gradle can take the end of theirs for a failed build.
        is_launcher = self.language in ("Go", "Java") and not self.is_compiled
        return status == _INTERRUPTED or (status == 1 and is_launcher)


def is_cut_short(words: Sequence[str], status: int) -> bool:
    """Return whether a command has failed. Stopping a server is its usual end, unlike a suite's."""
    return status != 0 and (is_suite(words) or status not in STOPPED)


def is_suite(words: Sequence[str]) -> bool:
    return any(re.fullmatch(_SUITE, word) for word in words)


def identify_program(words: Sequence[str], project: Path) -> Program:
    command = words[0]
    if Path(command).name == "env":
        command = next(dropwhile(lambda word: "=" in word or word[:1] == "-", words[1:]), command)
    name = re.sub(r"\.(?:exe|cmd|bat)$", "", Path(command).name.lower())
    for names, language in _LANGUAGES.items():
        if Path(name).stem in names.split():
            return Program(words, project, language, is_named=True)
    head = _read_head(command)
    is_python_script = head.startswith(b"#!") and b"python" in head.partition(b"\n")[0]
    if re.fullmatch(_PYTHON, name) or is_python_script or is_node_command([command]):
        return Program(words, project)
    is_compiled = head.startswith(_MAGIC) and not re.fullmatch(_WRAPPER, name)
    built = (language for file, language in BUILD_FILES.items() if (project / file).is_file())
    language = next(built, COMPILED if is_compiled else "")
    return Program(words, project, language, is_compiled=is_compiled)


def _has_word(words: Sequence[str], pattern: str) -> bool:
    return any(re.fullmatch(pattern, word) for word in words[1:])


def _read_head(command: str) -> bytes:
    with suppress(OSError, ValueError):
        if file := shutil.which(command):
            with Path(file).open("rb") as opened:
                return opened.read(200)
    return b""
