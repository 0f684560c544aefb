"""Moves the line numbers of a card to where those lines are now, after other edits."""

from __future__ import annotations

import dataclasses
import re
from pathlib import Path, PurePath

from msgspec.structs import replace

from spanproof.findings.frames import parse_place
from spanproof.page.documents.findings import Card
from spanproof.report.project.files import follow_line


def move_lines(card: Card, project: Path, version: int) -> Card:
    """The card was drawn of that version of the code."""
    places = filter(None, (parse_place(card.location), *(frame.place for frame in card.frames)))
    lines = {place: follow_line(project, place, version) for place in places}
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
