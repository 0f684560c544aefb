"""Chooses the services and links that the service graph shows, and the links that it marks."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from itertools import pairwise
from typing import Final, NamedTuple

from spanproof.diagnosis.why.model import Diagnosis, Link
from spanproof.findings.durations import plural, roughly
from spanproof.report.why.figures import error_rate, percent

_CALLS_MIN: Final = 5  # on the path or at a suspect
_FAR_CALLS_MIN: Final = 30  # elsewhere: among many links with few calls, some differ by chance
_TAIL_CALLS_MIN: Final = 100  # with fewer, p99 is the slowest call
_ERRORS_MIN: Final = 3
_ADDED_MIN_NS: Final = 10**6
_CHANGED_HOPS: Final = 1.5  # so much nearer to the suspects does a changed link count
RULE: Final = (
    "A link is marked if its p50 grew by half or its p99 or error rate doubled, given enough "
    "calls, or if only one period has calls. These marks are not statistical tests."
)


class Call(NamedTuple):
    """A link, how it changed, and whether the first suspect's path uses it."""

    link: Link
    change: str  # "more errors", "slower", "new", "gone" or ""
    lines: tuple[str, ...]  # the figures that changed
    on_path: bool


def ranked_calls(diagnosis: Diagnosis) -> list[Call]:
    """All links: the path, then by their distance from the suspects."""
    path = set(pairwise(path_services(diagnosis)))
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
    hops = distances(centres[:1] or _anchors(diagnosis), pairs)

    def rank(call: Call) -> tuple[bool, float, int, str, str]:
        caller, callee, before, during = call.link
        near = min(hops.get(caller, len(hops)), hops.get(callee, len(hops)))
        distance = near - (_CHANGED_HOPS if call.change else 0)
        return not call.on_path, distance, -before.calls - during.calls, caller, callee

    return sorted(calls, key=rank)


def path_services(diagnosis: Diagnosis) -> list[str]:
    """The service of each step from the symptom to the first suspect."""
    return [step.service for suspect in diagnosis.suspects[:1] for step in suspect.path]


def all_services(diagnosis: Diagnosis) -> set[str]:
    """Every service that the diagnosis names."""
    return {
        *_anchors(diagnosis),
        *(service for link in diagnosis.links for service in (link.caller, link.callee)),
        *(row.service for row in diagnosis.operations),
    }


def choose(
    diagnosis: Diagnosis, calls: list[Call], n_services_max: int, n_links_max: int
) -> tuple[list[str], list[Call]]:
    """The services and links to draw, the most important first.

    Links that bring in a service are chosen before further links between those already there.
    """
    services = dict.fromkeys(_anchors(diagnosis)[:n_services_max])
    linked: set[str] = set()
    needed: list[int] = []
    for i, call in enumerate(calls):
        ends = dict.fromkeys((call.link.caller, call.link.callee))
        fits = len(services | ends) <= n_services_max and len(needed) < n_links_max
        if fits and (call.on_path or call.change or not linked.issuperset(ends)):
            services |= ends
            linked.update(ends)
            needed.append(i)
    further = [
        i
        for i, call in enumerate(calls)
        if call.link.caller in services and call.link.callee in services and i not in needed
    ]
    chosen = sorted((needed + further)[:n_links_max])
    in_links = {service for link in diagnosis.links for service in (link.caller, link.callee)}
    alone = sorted(all_services(diagnosis) - in_links - services.keys())
    return [*services, *alone][:n_services_max], [calls[i] for i in chosen]


def distances(starts: Iterable[str], pairs: Iterable[tuple[str, str]]) -> dict[str, int]:
    """The least number of steps from any of `starts` to each service that they reach."""
    following: dict[str, list[str]] = {}
    for first, second in pairs:
        following.setdefault(first, []).append(second)
    hops = dict.fromkeys(starts, 0)
    waiting = deque(hops)
    while waiting:
        service = waiting.popleft()
        for other in following.get(service, ()):
            if other not in hops:
                hops[other] = hops[service] + 1
                waiting.append(other)
    return hops


def _anchors(diagnosis: Diagnosis) -> list[str]:
    """The suspects, the symptom, and the first suspect's path backwards."""
    services = [s.service for s in diagnosis.suspects if s.service is not None]
    services += [diagnosis.symptom.service] if diagnosis.symptom else []
    return list(dict.fromkeys(services + path_services(diagnosis)[::-1]))


def _change(link: Link, calls_min: int) -> tuple[str, tuple[str, ...]]:
    before, during = link.before, link.during
    if not before.calls and during.calls >= calls_min:
        failed = (f"{percent(error_rate(during))} failed",) if during.errors else ()
        return "new", (f"new: {plural(during.calls, 'call')}", *failed)
    if not during.calls and before.calls >= calls_min:
        return "gone", (f"gone: {plural(before.calls, 'call')}",)
    n_calls = min(before.calls, during.calls)
    slower = _growth("p50", before.p50_ns, during.p50_ns, 1.5) if n_calls >= calls_min else ()
    if not slower and n_calls >= _TAIL_CALLS_MIN:
        slower = _growth("p99", before.p99_ns, during.p99_ns, 2)
    if during.errors >= _ERRORS_MIN and error_rate(during) >= 2 * error_rate(before):
        rates = f"errors {percent(error_rate(before))} → {percent(error_rate(during))}"
        return "more errors", (rates, *slower)
    return "slower" if slower else "", slower


def _growth(name: str, before: int | None, during: int | None, factor: float) -> tuple[str, ...]:
    if before is None or during is None or during < max(factor * before, before + _ADDED_MIN_NS):
        return ()
    return (f"{name} {roughly(before)} → {roughly(during)}",)
