"""The lines of the user's code that a finding is about."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass

from spanproof.findings.spans import SourceLine


@dataclass(frozen=True, slots=True)
class CodeFrame:
    """`label` says what happens at the line. A frame that `is_caller` only leads there.

    If the source may be read, `path` is relative to the project, and `lines` has the text around
    the line, from the number `first` on. It is safe to show.
    """

    path: str
    line: int
    function: str = ""
    label: str = ""
    is_caller: bool = False
    first: int = 0
    lines: tuple[str, ...] = ()

    @property
    def place(self) -> SourceLine:
        return SourceLine(self.path, self.line)

    @property
    def text(self) -> str:
        """The line itself without its indentation, or ""."""
        return self.lines[self.line - self.first].strip() if self.lines else ""


def parse_place(text: str) -> SourceLine | None:
    """Of `file:line`."""
    found = re.fullmatch(r"(.+):([0-9]{1,9})", text)
    return found and SourceLine(found[1], int(found[2]))


def label_place(place: str | SourceLine | None, label: str) -> tuple[CodeFrame, ...]:
    """Return its frame, or none if the place is not known."""
    source = parse_place(str(place or ""))
    return (CodeFrame(*source, label=label),) if source else ()


def parse_callers(text: str) -> list[CodeFrame]:
    """Of the `callers` of a `NamedSpan`."""
    frames = re.findall(r"(?m)^(.{1,1000}):([0-9]{1,9}) (\S*)$", text[:20_000])
    return [CodeFrame(path, int(line), name, is_caller=True) for path, line, name in frames]


def is_step(detail: str) -> bool:
    """Whether it is a numbered step of a sequence, which makes sense only as a whole."""
    return bool(re.match(r"[0-9]+\. ", detail))


def drop_shown(details: Iterable[str], frames: Iterable[CodeFrame]) -> list[str]:
    """Without the sentences about lines whose labels say the same. Numbered steps stay."""
    shown = {str(frame.place).rpartition("/")[2] for frame in frames if frame.label}
    named = ((text, re.findall(r"(?<![^\s/\\])[^\s/\\:]++:[0-9]++", text)) for text in details)
    return [
        text for text, places in named if not (places and shown.issuperset(places)) or is_step(text)
    ]
