"""What `splits` and `lost_state` decide → findings, in words."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, Final, NamedTuple

from spanproof.findings import Finding, Harm
from spanproof.findings.harm import Impact
from spanproof.journal.signs import Shows, Sign
from spanproof.topics.consensus.leadership import splits
from spanproof.topics.consensus.leadership.causes import (
    list_lines,
    list_names,
    locate,
    name_nodes,
    to_sentence,
)
from spanproof.topics.consensus.leadership.lost_state import Loss, find_losses
from spanproof.topics.consensus.leadership.secessions import Secession, find_secessions
from spanproof.topics.consensus.leadership.splits import Rival
from spanproof.topics.consensus.leadership.timeline import Timeline

_SPLIT: Final = "raft.split_cluster"
_LOST: Final = "raft.lost_state"
_IF_SPLIT: Final = (
    "check now whether those nodes have a leader, and add their logs; keep them stopped until "
    "their data directories are empty"
)
_IF_UNTIMELY: Final = "check now whether the nodes that it left behind have a leader"
_IF_UNINTENDED: Final = (
    "if that was not intended, keep the data directories on volumes that outlive a restart"
)
_GRADES: Final = {Harm.ERROR: "error", Harm.DAMAGE: "warning", Harm.MINOR: "note"}
"""Part of a subject, so that a baseline with a possible fault does not excuse a proven one."""


class _Hazard(NamedTuple):
    """`signs` begin with the line that the finding is about."""

    code: str
    harm: Harm
    node: str
    message: str
    signs: Sequence[Sign]
    details: Sequence[str]
    evidence: dict[str, Any]
    advice: str = ""


def find_hazards(timeline: Timeline, cluster: str, path: str) -> list[Finding]:
    """`path`: the cluster's file, if there are several inputs."""
    if timeline.is_of_events:  # such a log shows the nodes' disks, and its properties say more
        return []
    hazards = [*_list_splits(timeline), *map(_describe_loss, find_losses(timeline))]
    hazards += (_describe_new_run(sign) for sign in timeline.signs if sign.shows is Shows.NEW_RUN)
    return [_to_finding(hazard, cluster, path) for hazard in hazards]


def _in_term(term: int) -> str:
    return f" term {term}" if term >= 0 else ""


def describe_secession(timeline: Timeline, secession: Secession) -> str:
    """ "node a was forced into a cluster of its own (line 3)"."""
    others = sorted(secession.voters - {secession.node})
    whose = f"with {list_names(others)}" if len(secession.voters) > 1 else "of its own"
    how = "was forced into" if secession.is_forced else "started again in"
    where = locate([timeline.signs[secession.start]])
    return f"node {secession.node} {how} a cluster {whose} ({where})"


def _list_splits(timeline: Timeline) -> Iterator[_Hazard]:
    """A proven split is reported once, although each side may have been forced."""
    secessions = find_secessions(timeline)
    for secession in secessions:
        if rival := splits.find_rival(timeline, secession, {one.won for one in secessions}):
            yield _describe_split(timeline, secession, rival)
            return
    for secession in (one for one in secessions if one.is_forced):
        if others := splits.list_unaccounted(timeline, secession):
            yield _describe_risk(timeline, secession, others)
            return
    forced = {one.node for one in secessions if one.is_forced}
    for secession in secessions:
        has_joined = not (secession.is_forced or forced.isdisjoint(secession.voters))
        if not has_joined and (others := splits.list_untimely(timeline, secession)):
            yield _describe_doubt(timeline, secession, others)
            return


def _describe_split(timeline: Timeline, secession: Secession, rival: Rival) -> _Hazard:
    node, won = secession.node, timeline.signs[secession.won]
    message = (
        f"the cluster is split: node {node} leads{_in_term(won.term)} while node {rival.leader} "
        f"leads{_in_term(rival.term)} ({locate([won])} and {locate([rival.sign])})"
    )
    details = [
        to_sentence(describe_secession(timeline, secession)),
        "Both sides can take writes, and neither gets the other's.",
    ]
    signs = [won, timeline.signs[secession.start], rival.sign]
    evidence = {"nodes": [node, rival.leader], "voters": sorted(secession.voters)}
    return _Hazard(_SPLIT, Harm.ERROR, node, message, signs, details, evidence)


def _describe_risk(timeline: Timeline, secession: Secession, others: list[str]) -> _Hazard:
    node, message = secession.node, describe_secession(timeline, secession)
    detail = f"The logs do not show that {name_nodes(others)} stopped, so the cluster may be split."
    signs = [timeline.signs[secession.start], timeline.signs[secession.won]]
    evidence = {"nodes": [node], "voters": sorted(secession.voters)}
    return _Hazard(_SPLIT, Harm.DAMAGE, node, message, signs, [detail], evidence, _IF_SPLIT)


def _describe_doubt(timeline: Timeline, secession: Secession, others: list[str]) -> _Hazard:
    nodes = [secession.node, *others]
    message = f"whether the cluster is split depends on the clocks of {name_nodes(nodes)}"
    details = [
        to_sentence(describe_secession(timeline, secession)),
        "The logs do not show how far the clocks differ, and so whether the others had stopped.",
    ]
    signs = [timeline.signs[secession.start], timeline.signs[secession.won]]
    evidence = {"nodes": nodes[:1], "voters": sorted(secession.voters), "clocks": nodes}
    return _Hazard(_SPLIT, Harm.MINOR, nodes[0], message, signs, details, evidence, _IF_UNTIMELY)


def _describe_loss(loss: Loss) -> _Hazard:
    node, where = loss.node, locate([loss.sign])
    before = locate([loss.earlier]) if loss.earlier else ""
    evidence: dict[str, Any] = {"cause": loss.kind}
    if loss.kind == "term_fell":
        what = f"its term fell from {loss.earlier_term} to {loss.term} at a restart"
        where = f"{before} and {where}"
        evidence |= {"term": loss.term, "earlier_term": loss.earlier_term}
        detail = (
            f"Term {loss.proof.term} had been on its disk ({locate([loss.proof])})."
            if loss.proof
            else "Its data directory was emptied or restored, unless it crashed before those "
            "terms were on disk."
        )
    elif loss.kind == "started_blank":
        what = "it started again with an empty log and no members"
        detail = f"It was a member before ({before}), and the logs do not show its removal."
    elif loss.kind == "log_emptied":
        what = "its log is empty again"
        detail = f"It had caught up before ({before}), and the logs do not show its removal."
    else:
        what = "it started with an empty data directory, but has already been bootstrapped"
        detail = "etcd refuses to start it, so the cluster survives one failure fewer."
    harm = Harm.ERROR if loss.proof else Harm.DAMAGE
    signs = [*filter(None, (loss.sign, loss.earlier, loss.proof))]
    if loss.clocks:
        clocks = name_nodes(loss.clocks)
        message = f"whether node {node} lost its state depends on the clocks of {clocks}"
        details = [to_sentence(f"{what} ({where})"), "It may have been new, or removed before."]
        evidence["clocks"] = list(loss.clocks)
        return _Hazard(_LOST, Harm.MINOR, node, message, signs, details, evidence, _IF_UNINTENDED)
    message = f"node {node} lost its state: {what} ({where})"
    return _Hazard(_LOST, harm, node, message, signs, [detail], evidence)


def _describe_new_run(sign: Sign) -> _Hazard:
    after = f" after term {sign.detail}" if sign.detail != "0" else ""
    message = f"the cluster started anew{after}, without its earlier terms ({locate([sign])})"
    details = [
        "That is expected after a restore from a snapshot, or if the cluster was created again.",
        "The two runs are checked separately.",
    ]
    evidence = {"cause": "started_anew"}
    return _Hazard(_LOST, Harm.MINOR, "", message, [sign], details, evidence, _IF_UNINTENDED)


def _to_finding(hazard: _Hazard, cluster: str, path: str) -> Finding:
    names = {"node": hazard.node, "cluster": cluster, "input": path}
    evidence = {
        "event": hazard.signs[0].line,
        "earlier_event": None,
        **hazard.evidence,
        "lines": list_lines(hazard.signs),
        **{key: name for key, name in names.items() if name},
    }
    return Finding(
        code=hazard.code,
        impact=Impact(hazard.harm),
        message=f"{cluster}: {hazard.message}" if cluster else hazard.message,
        evidence=evidence,
        details=tuple(hazard.details),
        advice=hazard.advice,
        subject=f"{cluster} {_GRADES[hazard.harm]} {hazard.node}".strip(),
    )
