"""Runs the commands of one section, and keeps them for the page."""

import json
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import redirect_stderr, redirect_stdout
from dataclasses import dataclass, field
from io import StringIO
from pathlib import Path
from typing import Any, NamedTuple

from spanproof.cli import main

FOLDER = ".demo/theory"
INTERRUPTED = 130


class CommandError(Exception):
    """A command was refused, crashed, or could not decide."""


@dataclass
class Commands:
    """The commands that a section has run. They name its files as `@name`."""

    lines: list[str] = field(default_factory=list)
    pictures: list[tuple[str, Path]] = field(default_factory=list)

    def run(self, command: str, *options: str) -> str:
        """Run `spanproof COMMAND`, whose words have no spaces, and return its output."""
        words = command.replace("@", f"{FOLDER}/").split()
        self.lines.append(" ".join(["spanproof", *(f'"{w}"' if "|" in w else w for w in words)]))
        status, output, errors = (_start if words[0] == "record" else _call)([*words, *options])
        if status == INTERRUPTED:
            raise KeyboardInterrupt
        if status not in (0, 1):  # 1 is an answer too: the check failed
            reason = (errors or output).strip()
            raise CommandError(f"`{self.lines[-1]}` ended with status {status}\n{reason}")
        return output

    def ask(self, command: str) -> Any:
        """Run a command, and return its answer as JSON."""
        return json.loads(self.run(command, "--json"))

    def check(self, file: str, checks: str, trace: str = "The trace") -> str:
        """Run these checks on a trace, and return a sentence with their verdict."""
        report = self.ask(f"check @{file} --only {checks}")
        if report["verdict"] == "holds":
            spans = report["inputs"][0]["spans"]
            return f"{trace}, of {spans:,} spans, passes `check --only {checks}`."
        error = next(finding for finding in report["findings"] if finding["severity"] == "error")
        return f"The check finds that {error['message']}."

    def show(self, file: str, caption: str) -> None:
        """Put a picture that a command has written on the page."""
        self.pictures.append((caption, Path(FOLDER, file)))


def _call(arguments: list[str]) -> tuple[int, str, str]:
    """Run a command in this process, which saves loading the libraries each time."""
    with redirect_stdout(StringIO()) as output, redirect_stderr(StringIO()) as errors:
        status = main(arguments)
    return status, output.getvalue(), errors.getvalue()


def _start(arguments: list[str]) -> tuple[int, str, str]:
    """Run a command in a process of its own, as a recorded program needs."""
    done = subprocess.run(  # noqa: S603 - our own commands
        [sys.executable, "-m", "spanproof", *arguments],
        capture_output=True,
        text=True,
        errors="replace",
        check=False,
    )
    return done.returncode, done.stdout, done.stderr


class Section(NamedTuple):
    """A section of the framework document. `run` yields its result as two sentences."""

    number: str
    subject: str
    run: Callable[[Commands], Iterator[str]]


class Outcome(NamedTuple):
    """What a section has printed and made."""

    section: Section
    sentences: tuple[str, ...]
    commands: Commands
    has_failed: bool
