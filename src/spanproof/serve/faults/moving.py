"""Moves the line numbers of a card to where those lines are now, after other edits."""

from __future__ import annotations

import dataclasses
import re
from pathlib import Path, PurePath

from msgspec.structs import replace

from spanproof.findings.frames import parse_place
from spanproof.findings.spans import SourceLine
from spanproof.page.documents.findings import Card
from spanproof.report.project.files import follow_line, read_source
from spanproof.serve.faults.outcome import ACTIVE


def move_lines(card: Card, project: Path, version: int) -> Card:
    """The card was drawn of that version of the code."""
    places = filter(None, (parse_place(card.location), *(frame.place for frame in card.frames)))
    lines = {place: follow_line(project, place, version) for place in places}
    if card.state in ACTIVE and any(_is_rewritten(project, *one, version) for one in lines.items()):
        note = f"You have edited this code. To check it, request {card.operation or 'it'} again."
        card = replace(card, details=[note, *card.details])
    if all(place.line == line for place, line in lines.items()):
        return card
    by_name = {(PurePath(path).name, str(old)): new for (path, old), new in lines.items()}

    def move(text: str) -> str:
        place = r"(?<![^\s/\\(])([^\s/\\(:]++):([0-9]++)"
        return re.sub(place, lambda old: f"{old[1]}:{by_name.get((old[1], old[2]), old[2])}", text)

    return replace(
        card,
        location=move(card.location),
        fix=move(card.fix),
        advice=move(card.advice),
        details=[*map(move, card.details)],
        frames=[
            dataclasses.replace(f, line=lines[f.place], first=f.first + lines[f.place] - f.line)
            for f in card.frames
        ],
    )


def _is_rewritten(project: Path, place: SourceLine, line: int, version: int) -> bool:
    old, new = read_source(project, place.path, version), read_source(project, place.path)
    return bool(old and new and old.lines[place.line - 1 :][:1] != new.lines[line - 1 :][:1])
