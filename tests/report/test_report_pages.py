"""The examples on the pages: the first of a page has its fault, the second has none.

The judge here is the definition in plain Python, for traces of a handful of spans.
"""

from __future__ import annotations

import re
from typing import NamedTuple

import pytest
from tests.oracles import skew
from tests.support import notation
from tests.support.finding_pages import list_codes_with

from spanproof.formats.std.reader import execution_of
from spanproof.report.pages import page
from spanproof.topics.threads.deadlock import judge as deadlock
from spanproof.topics.threads.race import judge as race

pytestmark = pytest.mark.integration

# A reversed edge is a fact, and what `skew` says of it comes with it.
TOGETHER = {"causality.reversed_edge", "skew.impossible", "skew.contradiction", "skew.explained"}
SPAN = re.compile(r"(\w+)@(\w+) (\d+)-(\d+)(?: <(\w+))?((?: ~\w+)*)(?: \|((?:[a-z]+\d+)+))?")
EXAMPLE = re.compile(r"```text\n(.+?)\n```", re.DOTALL)


class Span(NamedTuple):
    name: str
    host: str
    start: int
    end: int
    parent: str | None
    links: list[str]
    clock: dict[str, int]


def parse(text: str) -> list[Span]:
    spans = []
    for part in text.split("; "):
        match = SPAN.fullmatch(part)
        assert match, part
        name, host, start, end, parent, links, clock = match.groups()
        counts = {node: int(n) for node, n in re.findall(r"([a-z]+)(\d+)", clock or "")}
        links = re.findall(r"\w+", links)
        spans.append(Span(name, host, int(start), int(end), parent, links, counts))
    return spans


def faults(spans: list[Span]) -> set[str]:
    """Every code that the spans deserve."""
    found = set()
    names = [s.name for s in spans]
    start = {s.name: s.start for s in spans}
    if "0" in names:
        found.add("structure.invalid_id")
    spans = [s for s in spans if s.name != "0"]
    if len(set(names)) < len(names):
        found.add("structure.duplicate_span_id")
    if any(s.end < s.start for s in spans):
        found.add("structure.end_before_start")
    if any(s.parent and s.parent not in names for s in spans):
        found.add("structure.missing_parent")
    if any(s.parent == s.name for s in spans):
        found.add("structure.self_parent")
    parents = {(s.parent, s.name) for s in spans if s.parent and s.parent != s.name}
    edges = parents | {(link, s.name) for s in spans for link in s.links if link != s.name}
    if any(a == b for a, b in closure(parents)):
        found.add("structure.parent_cycle")
    elif any(a == b for a, b in closure(edges)):
        found.add("causality.cycle")
    by_name = {s.name: s for s in spans}
    reach = closure(edges)
    for a, b in reach - {(b, a) for a, b in reach}:
        if a in by_name and by_name[a].clock and by_name[b].clock:
            node = by_name[a].host
            if by_name[b].clock.get(node, 0) < by_name[a].clock[node]:
                found.add("causality.stale_clock")
    for cause, effect in edges:
        if (effect, cause) not in reach and cause in start and start[effect] < start[cause]:
            found.add("causality.reversed_edge")
    return found


def of_clocks(text: str) -> set[str]:
    """The code of `skew` that the spans deserve. Their times are so few that no drift matters."""
    spans = notation.parse(text)
    hosts = sorted({span.host for span in spans})
    rules = skew.rules(spans)
    if skew.distances(hosts, [r for r in rules if r.kind in skew.DEFINITE]) is None:
        return {"skew.impossible"}
    if skew.distances(hosts, rules) is None:
        return {"skew.contradiction"}
    return {"skew.explained"} if any(skew.raw(rules).values()) else set()


def closure(edges: set[tuple[str, str]]) -> set[tuple[str, str]]:
    while more := {(a, d) for a, b in edges for c, d in edges if b == c} - edges:
        edges = edges | more
    return edges


@pytest.mark.parametrize("code", list_codes_with("Spans", "causality", "structure", "skew"))
def test_the_example_offends_and_is_mended(code: str) -> None:
    offending, mended = EXAMPLE.findall(page(code))
    found = faults(parse(offending)) | of_clocks(offending)
    assert code in found
    assert found == {code} or found <= TOGETHER
    assert faults(parse(mended)) | of_clocks(mended) == set()


@pytest.mark.parametrize("code", list_codes_with("Events", "race", "deadlock"))
def test_the_events_offend_and_are_mended(code: str) -> None:
    """STD events, in one line; `exact` where the code needs it."""
    check = code.partition(".")[0]
    options = {"exact": 30} if code == "race.predictable" else {}
    offending, mended = (
        {"race": race, "deadlock": deadlock}[check].judge_execution(
            execution_of("\n".join(events.split())), **options
        )
        for events in EXAMPLE.findall(page(code))
    )
    assert code in offending.counts
    assert not mended.counts
