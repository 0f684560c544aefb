"""The service graph of a diagnosis: the suspects, the path to the first, and links that changed."""

from __future__ import annotations

from itertools import pairwise
from typing import Final, NamedTuple

from spanproof.diagnosis.why.model import Diagnosis, Figures, Link
from spanproof.drawing.names import service_name
from spanproof.findings.durations import plural, roughly
from spanproof.findings.printable import printable
from spanproof.page.documents.pictures import Graph, Tone
from spanproof.page.figures import describe_traffic, percent
from spanproof.page.graph import Arrow, Network, Node, count_hops, draw_graph

_CALLS_MIN: Final = 5  # on the path or at a suspect
_FAR_CALLS_MIN: Final = 30  # elsewhere: among many links with few calls, some differ by chance
_TAIL_CALLS_MIN: Final = 100  # with fewer, p99 is the slowest call
_ERRORS_MIN: Final = 3
_ADDED_MIN_NS: Final = 10**6
_CHANGED_HOPS: Final = 1.5  # so much nearer to the suspects does a changed link count
TONES: Final[dict[str, Tone]] = {
    "slower": "warning",
    "more errors": "error",
    "faster": "passed",
    "new": "note",
    "gone": "note",
}
_RULE: Final = (
    "A link is marked if its p50 grew by half or its p99 or error rate doubled, given enough "
    "calls, or if only one period has calls. These marks are not statistical tests."
)


class Call(NamedTuple):
    """A link, how it changed, and whether the first suspect's path uses it."""

    link: Link
    change: str  # "more errors", "slower", "new", "gone" or ""
    lines: tuple[str, ...]  # the figures that changed
    on_path: bool


def rank_calls(diagnosis: Diagnosis) -> list[Call]:
    """All links: the path, then by their distance from the suspects."""
    path = set(pairwise(_list_path(diagnosis)))
    centres = [s.service for s in diagnosis.suspects if s.service is not None]
    calls = []
    for link in diagnosis.links:
        on_path = link.caller != link.callee and (link.caller, link.callee) in path
        close = on_path or link.caller in centres or link.callee in centres
        calls_min = _CALLS_MIN if close else _FAR_CALLS_MIN
        change, lines = _change(link, calls_min) if diagnosis.changed else ("", ())
        calls.append(Call(link, change, lines, on_path))
    pairs = [(link.caller, link.callee) for link in diagnosis.links]
    pairs += [(callee, caller) for caller, callee in pairs]
    pairs += [(centres[0], other) for other in centres[1:]]  # later suspects count as neighbours
    hops = count_hops(centres[:1] or _list_anchors(diagnosis), pairs)

    def rank(call: Call) -> tuple[bool, float, int, str, str]:
        caller, callee, before, during = call.link
        near = min(hops.get(caller, len(hops)), hops.get(callee, len(hops)))
        distance = near - (_CHANGED_HOPS if call.change else 0)
        return not call.on_path, distance, -before.calls - during.calls, caller, callee

    return sorted(calls, key=rank)


def draw_calls(diagnosis: Diagnosis, calls: list[Call]) -> Graph | None:
    """The part of the graph around the suspects. `calls` are ranked."""
    anchors = _list_anchors(diagnosis)
    services = {
        *anchors,
        *(service for link in diagnosis.links for service in (link.caller, link.callee)),
        *(row.service for row in diagnosis.operations),
    }
    nodes = [_make_node(diagnosis, service) for service in sorted(services)]
    arrows = [_make_arrow(diagnosis, call) for call in calls]
    entries = [diagnosis.symptom.service] if diagnosis.symptom else []
    return draw_graph(Network(nodes, arrows, anchors, len(nodes), len(arrows), entries))


def write_caption(calls: list[Call]) -> str:
    if not calls:
        return "No calls between services were recorded."
    parts = ["Arrows lead from caller to callee, with the figures that the caller saw."]
    parts += ["The highlighted path leads to suspect 1."] if any(c.on_path for c in calls) else []
    parts += [_RULE] if any(call.change for call in calls) else []
    return " ".join(parts)


def _make_node(diagnosis: Diagnosis, service: str) -> Node:
    ranks = [i for i, suspect in enumerate(diagnosis.suspects, 1) if suspect.service == service]
    tone: Tone = "plain"
    lines = []
    if ranks:
        tone = "error" if ranks[0] == 1 else "warning"
        lines.append("suspect " + ", ".join(map(str, ranks)))
    elif diagnosis.suspects and diagnosis.symptom and diagnosis.symptom.service == service:
        lines.append("symptom")
    title = "\n".join([service_name(service), *lines])
    return Node(service, lines, title, tone)


def _make_arrow(diagnosis: Diagnosis, call: Call) -> Arrow:
    caller, callee, before, during = call.link
    title = (
        f"{service_name(caller)} → {service_name(callee)}\n"
        f"{printable(diagnosis.before.name)}: {describe_traffic(*before)}\n"
        f"{printable(diagnosis.during.name)}: {describe_traffic(*during)}"
    )
    tone, is_gone = TONES.get(call.change, "plain"), call.change == "gone"
    return Arrow(
        (caller, callee), call.lines, title, tone, is_dashed=is_gone, is_on_path=call.on_path
    )


def _list_path(diagnosis: Diagnosis) -> list[str]:
    """The service of each step from the symptom to the first suspect."""
    return [step.service for suspect in diagnosis.suspects[:1] for step in suspect.path]


def _list_anchors(diagnosis: Diagnosis) -> list[str]:
    """The suspects, the symptom, and the first suspect's path backwards."""
    services = [s.service for s in diagnosis.suspects if s.service is not None]
    services += [diagnosis.symptom.service] if diagnosis.symptom else []
    return list(dict.fromkeys(services + _list_path(diagnosis)[::-1]))


def _change(link: Link, calls_min: int) -> tuple[str, tuple[str, ...]]:
    before, during = link.before, link.during
    if not before.calls and during.calls >= calls_min:
        failed = (f"{percent(_error_rate(during))} failed",) if during.errors else ()
        return "new", (f"new: {plural(during.calls, 'call')}", *failed)
    if not during.calls and before.calls >= calls_min:
        return "gone", (f"gone: {plural(before.calls, 'call')}",)
    n_calls = min(before.calls, during.calls)
    slower = _growth("p50", before.p50_ns, during.p50_ns, 1.5) if n_calls >= calls_min else ()
    if not slower and n_calls >= _TAIL_CALLS_MIN:
        slower = _growth("p99", before.p99_ns, during.p99_ns, 2)
    if during.errors >= _ERRORS_MIN and _error_rate(during) >= 2 * _error_rate(before):
        rates = f"errors {percent(_error_rate(before))} → {percent(_error_rate(during))}"
        return "more errors", (rates, *slower)
    return "slower" if slower else "", slower


def _error_rate(figures: Figures) -> float:
    return figures.errors / figures.calls if figures.calls else 0


def _growth(name: str, before: int | None, during: int | None, factor: float) -> tuple[str, ...]:
    if before is None or during is None or during < max(factor * before, before + _ADDED_MIN_NS):
        return ()
    return (f"{name} {roughly(before)} → {roughly(during)}",)
