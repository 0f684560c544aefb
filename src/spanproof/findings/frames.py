"""The lines of the user's code that a finding is about."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass, fields

from spanproof.findings.spans import SourceLine


@dataclass(frozen=True, slots=True)
class ShownFrame:
    """A line of code as reports show it, and as the page's cards are sent and stored.

    `label` says what happens at the line. A frame that `is_caller` only leads there.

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


@dataclass(frozen=True, slots=True)
class CodeFrame(ShownFrame):
    """A line of code that a finding is about, with the facts behind its label.

    `error` is the class of the exception that the line raises, or "" if none is known.
    """

    error: str = ""


def keep_shown(frame: ShownFrame) -> ShownFrame:
    """Return the frame without the fields that a card does not have."""
    return ShownFrame(*(getattr(frame, field.name) for field in fields(ShownFrame)))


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


def drop_shown(details: Iterable[str], frames: Iterable[ShownFrame]) -> list[str]:
    """Without the sentences about lines whose labels say the same. Numbered steps stay."""
    shown = {
        str(frame.place).replace("\\", "/").rpartition("/")[2] for frame in frames if frame.label
    }
    named = ((text, re.findall(r"(?<![^\s/\\])[^\s/\\:]++:[0-9]++", text)) for text in details)
    return [
        text for text, places in named if not (places and shown.issuperset(places)) or is_step(text)
    ]
