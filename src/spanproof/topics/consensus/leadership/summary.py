"""A timeline → its terms, its leaders and the time without one: as data, and in a sentence."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from itertools import pairwise
from typing import Any, Final

from spanproof.findings.durations import plural, roughly
from spanproof.findings.printable import abridge
from spanproof.journal.signs import Shows
from spanproof.topics.consensus.leadership.causes import (
    Cause,
    find_causes,
    list_names,
    locate,
    name_nodes,
)
from spanproof.topics.consensus.leadership.hazards import describe_secession
from spanproof.topics.consensus.leadership.lagging import ERROR_MAX
from spanproof.topics.consensus.leadership.losses import list_losses
from spanproof.topics.consensus.leadership.quorum import find_last_leader, find_led_nodes
from spanproof.topics.consensus.leadership.secessions import find_secessions
from spanproof.topics.consensus.leadership.timeline import AT_ONCE_NS, Gap, Reign, Timeline

_LEADERS_MAX: Final = 100


def summarise(timeline: Timeline, *, has_notes: bool) -> dict[str, Any]:
    """An entry of a report's `leadership`. O(signs)."""
    terms = [sign.term for sign in timeline.signs if sign.term >= 0]
    leaders = _list_leaders(timeline)
    gaps: dict[str, list[Gap]] = {node: [] for node in timeline.nodes}
    for gap in timeline.gaps:
        gaps[gap.node].append(gap)
    timed = {sign.node for sign in timeline.signs if sign.time_ns}
    nodes = {node: _count(own, is_timed=node in timed) for node, own in gaps.items()}
    cut_off = {node: cause for node, own in gaps.items() if (cause := _find_cut(timeline, own))}
    forced = [one for one in find_secessions(timeline) if one.is_forced]
    parts = [_describe_terms(terms), _describe_leaders(leaders), *_describe_gaps(timeline, nodes)]
    parts += (
        f"node {n} was cut off from the others ({locate(c.signs)})" for n, c in cut_off.items()
    )
    parts += (describe_secession(timeline, secession) for secession in forced)
    if not timeline.shows_wins:
        parts[1] = "the leaders are unknown, because became_leader was not recorded"
    elif not has_notes:
        parts += _describe_health(timeline, is_bare=not (leaders or timeline.gaps))
    if len(nodes) == 1:
        parts.append(f"this is only what node {timeline.nodes[0]} knew")
    return {
        "summary": "; ".join(parts),
        "first_term": min(terms, default=None),
        "last_term": max(terms, default=None),
        "leaders": [
            {"node": reign.leader or None, "term": reign.term if reign.term >= 0 else None}
            for reign in leaders[-_LEADERS_MAX:]
        ],
        "losses": list_losses(timeline),
        "nodes": nodes,
        "cut_off": list(cut_off),
        "forced": [secession.node for secession in forced],
    }


def _find_cut(timeline: Timeline, gaps: list[Gap]) -> Cause | None:
    """Of a node's longest gap: why it got no messages, if the others had a leader meanwhile."""
    gap = max(gaps, key=lambda gap: len(gap.campaigns), default=None)
    if gap is None or len(gap.campaigns) < 2:  # one may follow any failover or start
        return None
    if not (find_led_nodes(timeline, gap.node, gap.campaigns)):
        return None
    end = len(timeline.signs) if gap.is_open else gap.end
    causes = find_causes(timeline, max(timeline.look_back(gap.begin), gap.since), end, gap.node)
    return causes[0] if causes and causes[0].is_of_reach else None


def _describe_health(timeline: Timeline, *, is_bare: bool) -> Iterator[str]:
    """`is_bare`: the log shows nothing else, so that every cause is worth knowing."""
    causes = find_causes(timeline, 0, len(timeline.signs))
    yield from (cause.sentence for cause in causes if cause.is_of_health or is_bare)
    if failed := [sign for sign in timeline.signs if sign.shows is Shows.SNAPSHOT_FAILED]:
        who = name_nodes(sign.peer or sign.node for sign in failed)
        error = f": {abridge(failed[0].detail, ERROR_MAX)}" if failed[0].detail else ""
        yield f"a transfer of a snapshot to {who} failed{error} ({locate(failed)})"


def _ends_leaderless(gap: Gap) -> bool:
    return gap.is_open and not gap.may_follow


def _count(gaps: list[Gap], *, is_timed: bool) -> dict[str, Any]:
    durations = [ns for gap in gaps if (ns := gap.duration_ns) is not None]
    return {
        "elections": sum(len(gap.campaigns) for gap in gaps),
        "leaderless_ns": sum(durations) if is_timed and len(durations) == len(gaps) else None,
        "ends_leaderless": any(map(_ends_leaderless, gaps)),
    }


def _list_leaders(timeline: Timeline) -> list[Reign]:
    """Each once: all that have a term, or else the longest list that one node has."""
    by_term = {(reign.term, reign.leader): reign for reign in timeline.reigns if reign.term >= 0}
    named = [reign for reign in timeline.reigns if reign.leader]
    termed = sorted((reign for reign in by_term.values() if reign.leader), key=lambda r: r.term)
    own = [reign for reign in named if reign.leader == reign.node]
    if all(reign.term >= 0 for reign in named):
        return termed or timeline.reigns[-1:]
    n_seen = Counter(reign.node for reign in named)
    fullest = max(n_seen, key=n_seen.__getitem__)
    seen = [reign for reign in named if reign.node == fullest]
    # A follower that finds its leader again has seen no election.
    again = {b for a, b in pairwise(seen) if a.leader == b.leader and not b.is_announced}
    return max(termed, own, [reign for reign in seen if reign not in again], key=len)


def _describe_terms(terms: list[int]) -> str:
    if not terms:
        return "the lines name no term"
    first, last = min(terms), max(terms)
    return f"term {first}" if first == last else f"terms {first} to {last}"


def _describe_leaders(reigns: list[Reign]) -> str:
    if not reigns:
        return "no line names a leader"
    last = reigns[-1]
    if not last.leader:
        return "there was a leader, but no line names it"
    term = f" in term {last.term}" if last.term >= 0 else ""
    if len(reigns) == 1:
        return f"leader {last.leader}{term}"
    names = list_names(reign.leader for reign in reigns)
    return f"{len(reigns):,} elections won (by {names}), the last by {last.leader}{term}"


def _describe_gaps(timeline: Timeline, nodes: dict[str, dict[str, Any]]) -> Iterator[str]:
    """Of the node that waited longest, by its own clock."""
    last = [gap for gap in timeline.gaps if _ends_leaderless(gap)]
    if len(last) < len(timeline.gaps):
        node = max(nodes, key=lambda name: nodes[name]["leaderless_ns"] or 0)
        if ns := nodes[node]["leaderless_ns"]:
            yield (
                f"node {node} was leaderless longest, {roughly(ns)} in all by its own clock"
                if len(nodes) > 1
                else f"leaderless for {roughly(ns)} in all"
            )
        elif n_elections := sum(own["elections"] for own in nodes.values()):
            why = "the lines have no usable times" if ns is None else "too short to measure"
            yield f"{plural(n_elections, 'election')} started ({why})"
    if last:
        yield _describe_end(timeline, last)


def _describe_end(timeline: Timeline, gaps: list[Gap]) -> str:
    """Of the gaps with which the nodes' logs end."""
    longest = max(gaps, key=lambda gap: (gap.duration_ns or 0, len(gap.campaigns)))
    ns, n = longest.duration_ns, len(longest.campaigns)
    length = f" after {plural(n, 'election')}" if n else ""
    length = f" for {roughly(ns)}" if ns and ns > AT_ONCE_NS else length
    who = name_nodes(gap.node for gap in gaps)
    if reign := find_last_leader(timeline, longest.node):
        leader = f"leader {reign.leader}" if reign.leader else "a leader"
        return f"{who} ended leaderless{length}, but the log of {reign.node} ends with {leader}"
    where = f" ({who})" if len(timeline.nodes) > 1 else ""
    return f"at the end no leader{length}{where}"
