"""Pictures of threads as trees of shapes, each on the card of the fault that it shows."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final
from xml.etree.ElementTree import Element, fromstring

from spanproof.findings.faults import Fault, NamedFinding
from spanproof.findings.printable import printable
from spanproof.page.documents.findings import MESSAGE_MAX
from spanproof.page.documents.pictures import Diagram, Shape
from spanproof.topics.threads.pictures.model import Picture, Race, Timeline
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
