"""A timeline → notes on endless elections, a node without a leader, flapping, and lagging nodes.

These are heuristics, with one finding of each code for a cluster, or for a lagging node. A start,
a failover, a transfer and a rolling restart stay below their thresholds.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import Any, Final, NamedTuple

from spanproof.findings import Finding
from spanproof.findings.durations import plural, roughly
from spanproof.journal.signs import Shows, Sign
from spanproof.topics.consensus.codes import CODES
from spanproof.topics.consensus.leadership.causes import (
    Cause,
    find_causes,
    list_lines,
    locate,
    name_nodes,
    to_sentence,
)
from spanproof.topics.consensus.leadership.lagging import find_lagging
from spanproof.topics.consensus.leadership.quorum import find_led_nodes, may_others_have_leader
from spanproof.topics.consensus.leadership.timeline import (
    AT_ONCE_NS,
    SECOND_NS,
    SILENCE_NS,
    TIMEOUT_NS,
    Gap,
    Reign,
    Timeline,
    elapsed_ns,
    is_after,
)

_ELECTIONS_AT_END: Final = 2  # in a log that shows no leader afterwards
_SPLIT_VOTE_NS: Final = 2 * SECOND_NS  # a few elections within this time are ordinary
_ELECTIONS: Final = 5  # before a leader is found
_ELECTIONS_NS: Final = 10 * SECOND_NS
_ELECTIONS_AT_START: Final = 30  # without times; a node waits for its peers to start
_WAIT_NS: Final = 60 * SECOND_NS  # without a leader, and without elections
_WAIT_AT_START_NS: Final = 300 * SECOND_NS
_REQUESTS: Final = 3  # of one candidate, in the log of a voter
_CHANGES: Final = 3  # with a further sign of trouble
_CHANGES_ALONE: Final = 6  # more than a rolling restart of five nodes needs
_CHANGES_APART_NS: Final = 600 * SECOND_NS
_SHORT_REIGN_NS: Final = 5 * SECOND_NS
_SHORT_REIGNS_APART_NS: Final = 60 * SECOND_NS
_CAUSES_SHOWN: Final = 4
_CUT_OFF: Final = (
    "the cluster works without this node, so check the network between it and the others: routes, "
    "addresses, firewall and certificates"
)
_RECOVER: Final = (
    "if a majority is gone for good, and no other node has a leader, follow your product's "
    "procedure to recover from a lost quorum"
)
_STATES: Final = (Shows.NO_LEADER, Shows.QUORUM_LOST, Shows.NO_PEERS, Shows.NOT_VOTER)


class _Case(NamedTuple):
    """`begin` and `end`: the timeline's signs that may show the cause. The highest `rank` leads."""

    code: str
    node: str
    message: str
    signs: Sequence[Sign]
    begin: int
    end: int
    rank: tuple[bool, int]
    evidence: dict[str, Any]


def find_notes(timeline: Timeline, cluster: str, path: str) -> list[Finding]:
    """O(signs). `path`: the cluster's file, if there are several inputs."""
    cases = [case for gap in timeline.gaps if (case := _judge_gap(timeline, gap))]
    known = {case.node for case in cases}
    cases += (case for case in _find_candidates(timeline) if case.node not in known)
    by_code: defaultdict[str, list[_Case]] = defaultdict(list)
    for case in sorted(cases, key=lambda case: case.rank, reverse=True):
        by_code[case.code].append(case)
    if flapping := _find_flapping(timeline):
        by_code[flapping.code].append(flapping)
    notes = [_write(timeline, own, cluster, path) for own in by_code.values()]
    for node, cause, details in find_lagging(timeline):
        first, last = cause.signs[0], cause.signs[-1]
        message = f"{name_nodes([node])} does not catch up: {cause.sentence}{_during(first, last)}"
        evidence = {"duration_ns": elapsed_ns(first, last)}
        case = _Case("raft.lagging_node", node, message, cause.signs, 0, 0, (True, 0), evidence)
        note = _to_finding(case, [cause], details, cluster, path)
        notes.append(replace(note, subject=f"{cluster} node {node}".strip()))
    return notes


def _is_brief(n_elections: int, first: Sign, last: Sign) -> bool:
    ns = elapsed_ns(first, last)
    return n_elections < _ELECTIONS and ns is not None and ns < _SPLIT_VOTE_NS


def _during(first: Sign, last: Sign, word: str = "in") -> str:
    ns = elapsed_ns(first, last)
    return f" {word} {roughly(ns)}" if ns else ""


def _judge_gap(timeline: Timeline, gap: Gap) -> _Case | None:
    n_lost = _count_lost(gap)
    if gap.is_before_leader and n_lost <= _ELECTIONS_AT_END:  # its excerpt ends sooner
        return None
    end = len(timeline.signs) if gap.is_open else gap.end
    is_repeated = _is_surely_open(gap) and n_lost >= _ELECTIONS_AT_END
    if found := _find_endless_elections(timeline, gap, end, is_repeated=is_repeated):
        code = "raft.endless_elections"
    elif found := _find_wait(gap):
        code = "raft.no_leader"
    else:
        return None
    signs, message = found
    evidence = {"elections": n_lost, "duration_ns": gap.duration_ns, "ends_leaderless": gap.is_open}
    rank, begin = (gap.is_open, len(signs)), max(timeline.look_back(gap.begin), gap.since)
    return _Case(code, gap.node, message, signs, begin, end, rank, evidence)


def _find_endless_elections(
    timeline: Timeline, gap: Gap, end: int, *, is_repeated: bool
) -> tuple[list[Sign], str] | None:
    campaigns, n_lost = gap.campaigns, _count_lost(gap)
    goes_on = is_repeated and not _is_brief(n_lost, campaigns[0], gap.signs[-1])
    if goes_on or _is_endless(gap, n_lost):
        return campaigns[:n_lost], _describe_elections(gap, campaigns[:n_lost])
    if _is_surely_open(gap) and campaigns and (since := _describe_old_entry(timeline, gap, end)):
        return campaigns, since
    return None


def _find_wait(gap: Gap) -> tuple[list[Sign], str] | None:
    campaigns = gap.campaigns
    states = [sign for sign in gap.signs if sign.shows in _STATES]
    if (gap.is_open and states) or (_is_surely_open(gap) and campaigns):
        return sorted([*campaigns, *states], key=lambda sign: sign.line), _describe_open_gap(gap)
    wait_ns = _WAIT_AT_START_NS if gap.is_at_start else _WAIT_NS
    if states and (gap.duration_ns or 0) >= wait_ns:
        return states, f"node {gap.node} had no leader{_during(gap.signs[0], gap.signs[-1], 'for')}"
    return None


def _count_lost(gap: Gap) -> int:
    n_campaigns = len(gap.campaigns)
    return n_campaigns - 1 if gap.signs[-1].shows is Shows.LEADS else n_campaigns


def _is_surely_open(gap: Gap) -> bool:
    """A node that became a follower last may have a leader, unless that has proved false before."""
    return gap.is_open and (not gap.may_follow or gap.n_followed > 0)


def _is_endless(gap: Gap, n_lost: int) -> bool:
    if gap.duration_ns is None:
        return n_lost >= (_ELECTIONS_AT_START if gap.is_at_start else _ELECTIONS)
    least_ns = SILENCE_NS if gap.is_at_start else _ELECTIONS_NS
    return n_lost >= _ELECTIONS and gap.duration_ns >= least_ns


def _describe_open_gap(gap: Gap) -> str:
    if gap.may_follow:
        return f"node {gap.node} lost its leader, and the log ends before it shows a new one"
    is_long = is_after(gap.signs[0], gap.signs[-1], AT_ONCE_NS)
    during = _during(gap.signs[0], gap.signs[-1], "for") if is_long else ""
    return f"node {gap.node} has no leader{during} at the end of its log"


def _describe_elections(gap: Gap, campaigns: list[Sign]) -> str:
    terms = [sign.term for sign in campaigns if sign.term >= 0]
    elections = {sign.term for sign in gap.signs if sign.shows is Shows.ELECTION} - {-1}
    terms = terms if len(elections) < len(campaigns) else sorted(elections)[: len(campaigns)]
    noun, which = "election", ""
    if len(terms) > 1 and min(terms) == max(terms):
        noun, which = "pre-vote", f", all in term {terms[0]},"
    elif len(terms) > 1:
        which = f", from term {min(terms)} to {max(terms)},"
    started = f"node {gap.node} started {plural(len(campaigns), noun)}"
    during = _during(gap.signs[0], gap.signs[-1])
    return f"{started}{during}{which} " + ("and won none" if gap.is_open else "without winning one")


def _describe_old_entry(timeline: Timeline, gap: Gap, end: int) -> str:
    """Elections before the excerpt. A new leader appends an entry at once (etcd-io/raft,
    `becomeLeader`), so no leader of the terms since has reached the node."""
    for sign in reversed(timeline.signs[gap.begin : end]):
        if (sign.shows, sign.node) == (Shows.LAST_ENTRY, gap.node):
            if (n_terms := sign.term - int(sign.detail)) <= _ELECTIONS:
                break
            return (
                f"node {gap.node} campaigns in term {sign.term}, and has had no entry from a "
                f"leader in the {n_terms:,} terms since term {sign.detail}"
            )
    return ""


def _find_candidates(timeline: Timeline) -> Iterator[_Case]:
    """Endless elections as a voter sees them: requests of one node, and no new leader."""
    runs: list[list[int]] = []
    last: dict[tuple[str, str, str], list[int]] = {}
    begins: defaultdict[str, list[int]] = defaultdict(list)
    for reign in timeline.reigns:
        if reign.is_announced:
            begins[reign.node].append(reign.begin)
    for at, sign in enumerate(timeline.signs):
        if Shows.GRANTS <= sign.shows <= Shows.REFUSES_STRANGER:
            run, own = last.get(key := (sign.node, sign.peer, sign.detail)), begins[sign.node]
            if (
                run is None
                or is_after(timeline.signs[run[-1]], sign, SILENCE_NS)
                or bisect_right(own, run[-1]) < bisect_right(own, at)
            ):
                runs.append(run := [])
            last[key] = run
            run.append(at)
    named = set()
    for run in sorted(runs, key=len, reverse=True):
        signs = [timeline.signs[at] for at in run]
        voter, node = signs[0].node, signs[0].peer
        is_last = bisect_right(begins[voter], run[-1]) == len(begins[voter])
        is_last &= not is_after(signs[-1], timeline.ends[voter], TIMEOUT_NS)
        is_last &= not _is_brief(len(run), signs[0], signs[-1])
        duration_ns = elapsed_ns(signs[0], signs[-1])
        is_long = len(run) >= _ELECTIONS and (duration_ns is None or duration_ns >= _ELECTIONS_NS)
        if node not in named and (is_long or (is_last and len(run) >= _REQUESTS)):
            named.add(node)
            message = (
                f"node {node} asked {name_nodes([voter])} for its {signs[0].detail} "
                f"{len(run):,} times{_during(signs[0], signs[-1])} without winning"
            )
            evidence = {"elections": len(run), "duration_ns": duration_ns, "voter": voter}
            rank, code = (False, len(run)), "raft.endless_elections"
            yield _Case(code, node, message, signs, run[0], run[-1] + 1, rank, evidence)


def _find_flapping(timeline: Timeline) -> _Case | None:
    """The longest series of lost leaders: as one node saw it, or as the leaders themselves did."""
    views: defaultdict[str, list[Reign]] = defaultdict(list)
    for reign in _find_unplanned(timeline):
        views[reign.node].append(reign)
        views[""] += [reign] * (reign.leader == reign.node)
    series: list[tuple[str, list[Reign]]] = []
    for node, reigns in views.items():
        last = None
        for reign in sorted(reigns, key=lambda reign: reign.end or 0):
            sign = timeline.signs[reign.end or 0]
            was_stable = is_after(timeline.signs[reign.begin], sign, _CHANGES_APART_NS)
            if last is None or was_stable or is_after(last, sign, _CHANGES_APART_NS):
                series.append((node, []))
            series[-1][1].append(reign)
            last = sign
    series.sort(key=lambda each: (len(each[1]), bool(each[0])), reverse=True)
    cases = (_judge_series(timeline, *each) for each in series if len(each[1]) > 1)
    return next(filter(None, cases), None) or _find_short_reigns(timeline)


def _find_short_reigns(timeline: Timeline) -> _Case | None:
    """Leaders that were lost within seconds of their election, whichever node saw each."""
    signs, short = timeline.signs, dict[int, Reign]()
    for reign in _find_unplanned(timeline):
        length_ns = elapsed_ns(signs[reign.begin], signs[reign.end or 0])
        if reign.is_announced and reign.term >= 0 and 0 < (length_ns or 0) < _SHORT_REIGN_NS:
            short.setdefault(reign.term, reign)
    for pair in pairwise(sorted(short.values(), key=lambda reign: reign.end or 0)):
        first, last = (reign.end or 0 for reign in pair)
        around = signs[pair[0].begin : last + 1]
        is_restart = any("refused" in sign.detail or sign.shows is Shows.START for sign in around)
        if not (is_restart or is_after(signs[first], signs[last], _SHORT_REIGNS_APART_NS)):
            return _describe_series(timeline, "", list(pair))
    return None


def _find_unplanned(timeline: Timeline) -> Iterator[Reign]:
    """The reigns that ended, but not with a transfer or their leader's restart."""
    own = [reign for reign in timeline.reigns if reign.is_planned and reign.leader == reign.node]
    terms, begins = {reign.term for reign in own} - {-1}, [reign.begin for reign in own]
    clocks = {reign.node: timeline.signs[reign.begin].clock for reign in own}
    for reign in timeline.reigns:
        if reign.end is None or reign.is_planned or reign.term in terms:
            continue
        clock = timeline.signs[reign.end].clock
        if reign.term < 0 and clocks.get(reign.leader, clock) != clock:
            continue  # only the clocks could tell it from its leader's planned end
        at = bisect_right(begins, reign.end)
        before = own[max(at - 2, 0) : at]  # its successor may lead already
        if reign.term >= 0 or all((other.restart or 0) < reign.end for other in before):
            yield reign


def _judge_series(timeline: Timeline, node: str, reigns: list[Reign]) -> _Case | None:
    case = _describe_series(timeline, node, reigns)
    around = timeline.signs[case.begin : case.end]
    shown = Counter(sign.shows for sign in around)
    leaders = [reign.leader for reign in reigns if reign.leader]
    is_troubled = bool(shown[Shows.SLOW_DISK] or shown[Shows.LATE_HEARTBEAT])
    is_restarted = any("refused" in sign.detail for sign in around)
    is_timed = case.evidence["duration_ns"] is not None
    is_troubled |= is_timed and len(set(leaders)) < len(leaders) and not is_restarted
    if shown[Shows.QUORUM_LOST] < 2 and len(reigns) < (_CHANGES if is_troubled else _CHANGES_ALONE):
        return None
    return case


def _describe_series(timeline: Timeline, node: str, reigns: list[Reign]) -> _Case:
    ends = [reign.end or 0 for reign in reigns]
    signs = [timeline.signs[at] for at in ends]
    begin, end = timeline.look_back(ends[0]), ends[-1] + 1
    duration_ns = elapsed_ns(signs[0], signs[-1])
    leaders = [reign.leader for reign in reigns if reign.leader]
    if not node:
        who = "the cluster lost its leader"
    elif all(reign.leader == node for reign in reigns):
        who = f"node {node} lost the leadership"
    else:
        who = f"node {node} lost its leader"
    terms = sorted({reign.term for reign in reigns})
    which = f", from term {terms[0]} to {terms[-1]}" if 0 <= terms[0] < terms[-1] else ""
    message = (
        f"leadership is flapping: {who} {len(reigns):,} times{_during(signs[0], signs[-1])}{which}"
    )
    evidence = {"changes": len(reigns), "duration_ns": duration_ns, "leaders": sorted(set(leaders))}
    return _Case("raft.flapping_leader", "", message, signs, begin, end, (False, 0), evidence)


def _write(timeline: Timeline, cases: list[_Case], cluster: str, path: str) -> Finding:
    case = cases[0]
    causes = find_causes(timeline, case.begin, case.end, case.node)
    if not case.node:  # every election has some refusals
        causes = [
            one for one in causes if one.name not in ("leader_alive", "stale_log", "rejected")
        ]
    details = [to_sentence(cause.sentence) for cause in causes[:_CAUSES_SHOWN]]
    details = details or ["The log does not show the cause."]
    led = find_led_nodes(timeline, case.node, case.signs) if case.node else []
    if led:
        details.append(f"Meanwhile {name_nodes(led)} had a leader, so the others had a quorum.")
    if case.node and causes and causes[0].is_of_reach:
        causes[0] = causes[0]._replace(advice=_advise_on_reach(timeline, case, causes[0], led))
    if len(cases) > 1:
        others = name_nodes(other.node for other in cases[1:])
        details.append(f"The log has {plural(len(cases) - 1, 'more such period')}, of {others}.")
    return _to_finding(case, causes, details, cluster, path)


def _to_finding(
    case: _Case, causes: list[Cause], details: list[str], cluster: str, path: str
) -> Finding:
    evidence = {
        **({"node": case.node} if case.node else {}),
        "event": case.signs[0].line,
        "earlier_event": None,
        **case.evidence,
        "lines": list_lines(case.signs),
        "causes": [_to_data(cause) for cause in causes],
        **({"cluster": cluster} if cluster else {}),
        **({"input": path} if path else {}),
    }
    message = f"{case.message} ({locate(case.signs)})"
    return Finding(
        code=case.code,
        severity=CODES[case.code].severity,
        message=f"{cluster}: {message}" if cluster else message,
        evidence=evidence,
        details=tuple(details),
        advice=causes[0].advice if causes else "",
        subject=cluster or "leadership",
    )


def _advise_on_reach(timeline: Timeline, case: _Case, cause: Cause, led: list[str]) -> str:
    """A recovery splits a cluster whose other nodes still have a leader."""
    may_have_leader = may_others_have_leader(timeline, case.node, case.signs[0])
    is_lasting = case.evidence.get("ends_leaderless", False)
    if led and (may_have_leader or not is_lasting):
        return _CUT_OFF
    if may_have_leader or not is_lasting or cause.name != "unreachable":
        return cause.advice
    return f"{cause.advice}; {_RECOVER}"


def _to_data(cause: Cause) -> dict[str, Any]:
    peers = sorted({sign.peer for sign in cause.signs} - {""})
    return {"cause": cause.name, "peers": peers, "lines": list_lines(cause.signs)}
