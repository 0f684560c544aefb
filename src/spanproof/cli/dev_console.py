"""What `dev` prints while its command runs, on the standard error that both share."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterable
from functools import partial

from spanproof.cli.command_runs import format_warning
from spanproof.cli.terminal import measure_errors
from spanproof.report.paragraphs import Line
from spanproof.serve.printing import Printer


class Console:
    """Any thread may call it."""

    def __init__(self, color: str, *, is_quiet: bool) -> None:
        self._printer, self._color, self._is_quiet = Printer(), color, is_quiet

    def close(self) -> None:
        self._printer.close()

    def warn(self, sentence: str) -> None:
        self._printer.print(sys.stderr, f"spanproof: {format_warning(sentence)}")

    def say(self, text: str) -> None:
        if not self._is_quiet:
            self._printer.print(sys.stderr, f"spanproof: {text}")

    def write(self, lines: Iterable[Line]) -> None:
        if not self._is_quiet:
            self._printer.print(sys.stderr, _render(lines, self._color))


def _render(lines: Iterable[Line], color: str) -> str:
    """In a pipe, a message says whose it is, since the application writes there too."""
    from spanproof.drawing.characters import captured
    from spanproof.report.text import print_lines

    if not sys.stderr.isatty():
        return "spanproof: " + "".join(f"{line.plain}\n" for line in lines if line.plain)
    text = captured(partial(print_lines, lines), width=measure_errors(), colour=True)
    is_plain = color == "never" or os.environ.get("NO_COLOR") or os.environ.get("TERM") == "dumb"
    return re.sub(r"\x1b\[[\d;]*m", "", text) if is_plain else text
