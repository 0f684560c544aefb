"""Pictures of threads as trees of shapes, each on the card of the fault that it shows."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final
from xml.etree.ElementTree import Element, fromstring

from msgspec.structs import replace

from spanproof.findings.faults import Fault, NamedFinding
from spanproof.findings.printable import printable
from spanproof.page.documents.findings import MESSAGE_MAX
from spanproof.page.documents.pictures import Diagram, Shape
from spanproof.topics.threads.pictures.model import Moment, Picture, Race, Step, Timeline
from spanproof.topics.threads.pictures.sentences import heading
from spanproof.topics.threads.pictures.svg import svg

_WIDTHS_PX: Final = (940, 480)


def assign_pictures(
    pictures: Sequence[Picture], faults: Sequence[Fault]
) -> tuple[dict[str, Picture], list[Picture]]:
    """(by a fault's id, the picture of its example; the other pictures)."""
    on_cards: dict[str, Picture] = {}
    others = []
    for picture in pictures:
        free = (fault for fault in faults if fault.id not in on_cards)
        if owner := next((fault for fault in free if _shows(picture, fault.example)), None):
            on_cards[owner.id] = picture
        else:
            others.append(picture)
    return on_cards, others


def draw_diagram(picture: Picture) -> Diagram:
    title, caption = (printable(text, MESSAGE_MAX) for text in heading(picture))
    markups = (svg([picture], width=width, standalone=False) for width in _WIDTHS_PX)
    wide, narrow = (_convert(fromstring(markup)) for markup in markups)  # noqa: S314 - our own, with all text escaped
    return Diagram(title, caption, wide, narrow)


def draw_schedule(finding: NamedFinding) -> Diagram | None:
    """Return a race's two requests side by side, drawn as the threads of a data race are."""
    evidence = finding.clues
    rows = evidence["schedule"] if finding.about.measure == "replay" else []
    blamed = next((row for row in rows if row["role"] == "write"), None)
    others = [n for n, row in enumerate(rows) if blamed and row["request"] != blamed["request"]]
    if not (blamed and others):
        return None
    changing = (n for n in others if re.match("UPDATE|INSERT|DELETE", rows[n]["text"]))
    partner = min(
        changing, key=lambda n: evidence["table"] not in rows[n]["text"], default=others[0]
    )
    first, second = sorted((partner, rows.index(blamed)))
    steps = (
        Step(
            thread=int(row["request"] == "B"),
            told=row["text"],
            at=Moment(event=n + 1, place=f"{row['path']}:{row['line']}" * bool(row["path"])),
            accused=bool(row["role"]) or n == partner,
        )
        for n, row in enumerate(rows)
    )
    picture = Race(
        code=finding.code,
        location=evidence["table"],
        threads=tuple(map("{}: {}".format, "AB", evidence["requests"])),
        steps=tuple(steps),
        pair=(first, second),
        edges=(),
        holdings=(),
        ordered=False,
        told=evidence["summary"],
    )
    title = printable(evidence["kind"].capitalize(), MESSAGE_MAX)
    return replace(draw_diagram(picture), title=f"{title}:")


def _shows(picture: Picture, finding: NamedFinding) -> bool:
    evidence = finding.clues
    if isinstance(picture, Timeline):
        return finding.check == "lock"
    if picture.code != finding.code:
        return False
    if isinstance(picture, Race):
        events = [picture.steps[row].at.event for row in picture.pair]
        return events == [evidence.get("earlier_event"), evidence.get("event")]
    members = [picture.waiters[k] for k in picture.members]
    if picture.happened:
        return {one.name for one in members} <= set(evidence.get("members", ()))
    asked = {ask["event"] for ask in evidence.get("asks", ())}
    return all(one.wait and one.wait.since.event in asked for one in members)


def _convert(element: Element) -> Shape:
    children: list[Shape | str] = [element.text or ""]
    for child in element:
        children += [_convert(child), child.tail or ""]
    return Shape(element.tag, element.attrib, [one for one in children if one not in ("", "\n")])
