"""The service graph of a diagnosis: the suspects, the path to the first, and links that changed."""

from __future__ import annotations

from itertools import pairwise
from typing import Final, NamedTuple

from spanproof.diagnosis.why.model import Diagnosis, Figures, Link
from spanproof.drawing.names import service_name
from spanproof.findings.printable import printable
from spanproof.page.documents.pictures import Graph, Tone
from spanproof.page.figures import describe_traffic, signed, write_failures
from spanproof.page.graph import Arrow, Network, Node, count_hops, draw_graph
from spanproof.page.why_changes import find_tone, is_faster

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
    "new": "plain",
    "gone": "plain",
}
_RULE: Final = (
    "A link is marked if its p50 changed by a factor of 1.5 or its p99 or error rate doubled, "
    "as the caller saw it, or if only one period has calls. These marks are not statistical tests."
)


class Call(NamedTuple):
    """A link, how it changed, and whether the first suspect's path uses it."""

    link: Link
    change: str  # "more errors", "slower", "faster", "new", "gone" or ""
    label: str
    on_path: bool


def rank_calls(diagnosis: Diagnosis) -> list[Call]:
    """All links: the path, then by their distance from the suspects."""
    path = set(pairwise(_list_path(diagnosis)))
    centres = [s.service for s in diagnosis.suspects if s.service is not None]
    faster = {row.service for row in diagnosis.operations if is_faster(row, diagnosis)}
    calls = []
    for link in diagnosis.links:
        on_path = link.caller != link.callee and (link.caller, link.callee) in path
        close = on_path or link.caller in centres or link.callee in centres
        calls_min = _CALLS_MIN if close or link.callee in faster else _FAR_CALLS_MIN
        change, label = _change(link, calls_min)
        is_shown = link.callee in faster if change == "faster" else diagnosis.changed
        calls.append(Call(link, change if is_shown else "", label if is_shown else "", on_path))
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
    parts = ["Arrows lead from caller to callee."]
    parts += ["The highlighted path leads to suspect 1."] if any(c.on_path for c in calls) else []
    parts += [_RULE] if any(call.change for call in calls) else []
    return " ".join(parts)


def _make_node(diagnosis: Diagnosis, service: str) -> Node:
    own = {i: each for i, each in enumerate(diagnosis.suspects, 1) if each.service == service}
    tone: Tone = "plain"
    role = ""
    if own:
        tone = "error" if "error" in map(find_tone, own.values()) else "warning"
        role = "suspect " + ", ".join(map(str, own))
    elif diagnosis.suspects and diagnosis.symptom and diagnosis.symptom.service == service:
        role = "symptom"
    return Node(service, role, f"{service_name(service)}\n{role}".strip(), tone)


def _make_arrow(diagnosis: Diagnosis, call: Call) -> Arrow:
    caller, callee, before, during = call.link
    title = (
        f"{service_name(caller)} → {service_name(callee)}\n"
        f"{printable(diagnosis.before.name)}: {describe_traffic(*before)}\n"
        f"{printable(diagnosis.during.name)}: {describe_traffic(*during)}"
    )
    tone, is_gone = TONES.get(call.change, "plain"), call.change == "gone"
    return Arrow(
        (caller, callee), during.calls, call.label, title, tone,
        is_dashed=is_gone, is_on_path=call.on_path,
    )  # fmt: skip


def _list_path(diagnosis: Diagnosis) -> list[str]:
    """The service of each step from the symptom to the first suspect."""
    return [step.service for suspect in diagnosis.suspects[:1] for step in suspect.path]


def _list_anchors(diagnosis: Diagnosis) -> list[str]:
    """The suspects, the symptom, and the first suspect's path backwards."""
    services = [s.service for s in diagnosis.suspects if s.service is not None]
    services += [diagnosis.symptom.service] if diagnosis.symptom else []
    return list(dict.fromkeys(services + _list_path(diagnosis)[::-1]))


def _change(link: Link, calls_min: int) -> tuple[str, str]:
    """(the change, its label)."""
    before, during = link.before, link.during
    if during.errors >= _ERRORS_MIN and _error_rate(during) >= 2 * _error_rate(before):
        return "more errors", write_failures(_error_rate(during))
    if not before.calls and during.calls >= calls_min:
        return "new", "new"
    if not during.calls and before.calls >= calls_min:
        return "gone", "gone"
    n_calls = min(before.calls, during.calls)
    if n_calls >= calls_min and (ns := _measure_growth(before.p50_ns, during.p50_ns, 1.5)):
        return "slower", signed(ns)
    if n_calls >= _TAIL_CALLS_MIN and (ns := _measure_growth(before.p99_ns, during.p99_ns, 2)):
        return "slower", f"p99 {signed(ns)}"
    if n_calls >= calls_min and (ns := _measure_growth(during.p50_ns, before.p50_ns, 1.5)):
        return "faster", signed(-ns)
    return "", ""


def _error_rate(figures: Figures) -> float:
    return figures.errors / figures.calls if figures.calls else 0


def _measure_growth(low: int | None, high: int | None, factor: float) -> int:
    """0 unless it is clear."""
    if low is None or high is None or high < max(factor * low, low + _ADDED_MIN_NS):
        return 0
    return high - low
