"""What a space-time diagram says in words: of its spans, messages and of the whole.

Every name in them is safe to show. Refuses to know whether a picture or a terminal says it.
"""

from __future__ import annotations

from typing import Final

from spanproof.drawing.spacetime.model import LOGICAL, Message, SpaceTime, Stay
from spanproof.findings.durations import duration, moment, plural
from spanproof.findings.printable import printable
from spanproof.order.relations import ASSUMED, Relation

_EARLY: Final = {  # relation: what its effect did too early
    Relation.PARENT_START: "{effect} starts {early} before its parent {cause}",
    Relation.SYNC_END: "{effect} ends {early} before {cause}, whose answer it waited for (assumed)",
    Relation.LINK_START: "{effect} starts {early} before {cause}, which it links to",
    Relation.LINK_END: "{effect} ends {early} before {cause} starts, which it links to",
    Relation.CLOCK: "{effect} is timed {early} before {cause}, which its vector clock counts",
}
_KINDS: Final = {
    Relation.PARENT_START: "{cause} is the parent of {effect}",
    Relation.SYNC_END: "{effect} waited for the answer of {cause}",
    Relation.LINK_START: "{effect} links to {cause}",
    Relation.LINK_END: "{effect} links to {cause}",
    Relation.CLOCK: "the vector clock of {effect} counts {cause}",
}


def heading(diagram: SpaceTime) -> tuple[str, str]:
    """(which trace, what is in it)."""
    n_drawn = sum(not stay.elsewhere for stay in diagram.stays)
    spans = plural(diagram.n_spans, "span")
    others = len(diagram.stays) - n_drawn
    cut = f"{n_drawn:,} of " if n_drawn < diagram.n_spans else ""
    told = [cut + spans, plural(len(diagram.processes), "process")]
    told[1:1] = [f"{others:,} of other traces"] if others else []
    if diagram.axis == LOGICAL:
        told.append("logical time: each point is one step after its latest cause")
    elif diagram.stays:
        start_ns, length_ns = diagram.extent
        told += [duration(length_ns), f"from {moment(start_ns)}"]
    return f"trace {printable(diagram.trace_id) or '(no id)'}", ", ".join(told)


def description(diagram: SpaceTime) -> str:
    """What a reader who does not see the picture is told."""
    wrong = [message for message in diagram.messages if message.wrong]
    arrows = plural(len(diagram.messages), "arrow")
    told = [
        f"Space-time diagram of {plural(len(diagram.stays), 'span')}",
        f"A line for each of {plural(len(diagram.processes), 'process')}, time to the right",
        f"{arrows} of calls, answers and links, {len(wrong):,} of them in violations",
        *(violation(diagram, message) for message in wrong[:20]),
        *diagram.left_out,
    ]
    return ". ".join(told) + "."


def name(diagram: SpaceTime, stay: Stay) -> str:
    service = printable(diagram.processes[stay.process].service) or "(no service)"
    return f"{service} · {printable(stay.span.name) or '(no name)'}"


def violation(diagram: SpaceTime, message: Message) -> str:
    """An edge that is wrong: by how much, or what is said of it."""
    shape = (_EARLY if message.early_ns else _KINDS)[message.relation]
    told = shape.format(
        cause=name(diagram, diagram.stays[message.cause]),
        effect=name(diagram, diagram.stays[message.effect]),
        early=duration(message.early_ns),
    )
    return told if message.early_ns else f"{told} ({', '.join(map(printable, message.codes))})"


def about_message(diagram: SpaceTime, message: Message) -> str:
    """The tooltip of an arrow, a line each."""
    cause, effect = diagram.stays[message.cause], diagram.stays[message.effect]
    if message.wrong:
        lines = [violation(diagram, message), *map(printable, message.codes)]
    else:
        told = _KINDS[message.relation]
        lines = [told.format(cause=name(diagram, cause), effect=name(diagram, effect))]
        if diagram.axis != LOGICAL:
            later = message.received - message.sent
            lines.append(f"{duration(abs(later))} {'later' if later >= 0 else 'earlier'}")
    return "\n".join([*lines, *(["assumed"] if message.grade == ASSUMED else [])])


def about_stay(diagram: SpaceTime, stay: Stay) -> str:
    """The tooltip of a span, a line each."""
    span = stay.span
    detail = printable(diagram.processes[stay.process].detail)
    lines = [name(diagram, stay), f"{span.kind or 'span'} {printable(span.span_id)}"]
    lines += [f"on {detail}"] if detail else []
    lines += [f"of trace {printable(stay.elsewhere)}"] if stay.elsewhere else []
    if diagram.axis != LOGICAL:
        lines.append(f"starts at {duration(stay.start)}, {lasting(stay)}")
    elif span.duration_ns is not None and not stay.instant:
        lines.append(duration(span.duration_ns))
    if stay.missing_parent:
        lines.append("its parent is missing from the input")
    if stay.error:
        lines.append("status: error")
    return "\n".join([*lines, *map(printable, stay.codes)])


def lasting(stay: Stay) -> str:
    """How long the span took, as far as it is known."""
    if stay.span.duration_ns is not None:
        return duration(stay.span.duration_ns)
    return "ends before it starts" if "structure.end_before_start" in stay.codes else "no end"
