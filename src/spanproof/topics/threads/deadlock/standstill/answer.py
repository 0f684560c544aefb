"""Standstills → findings: a deadlock where one is proved, else what everybody is at.

Decides what is worth telling. Each proved mistake is a finding. Without any, one finding has the
likeliest root first and all other parties below it, since one hang is one question.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np

from spanproof.execution import Execution
from spanproof.execution.records import Records
from spanproof.findings import Finding, Harm, Judgement
from spanproof.findings.harm import Impact
from spanproof.topics.threads.deadlock.codes import CODES
from spanproof.topics.threads.deadlock.deaths import Raised
from spanproof.topics.threads.deadlock.standstill import sentences
from spanproof.topics.threads.deadlock.standstill.causes import MISTAKES, Cause, cause_of
from spanproof.topics.threads.deadlock.standstill.idleness import Idleness, judge_idleness
from spanproof.topics.threads.deadlock.standstill.links import Links
from spanproof.topics.threads.deadlock.standstill.parties import Party, Standstill
from spanproof.topics.threads.deadlock.standstill.past import Past, strip_process
from spanproof.topics.threads.deadlock.standstill.process_facts import Explainer
from spanproof.topics.threads.deadlock.standstill.programs import Program
from spanproof.topics.threads.deadlock.standstill.roots import Pasts, roots_of
from spanproof.vocabulary.standstill import Doing, EndsBy

_IF_IDLE: Final = {
    Idleness.LISTENS: "nothing is wrong, unless a client should have connected",
    Idleness.MAY_REST: "unless it is a server without work, check why it waits at this line",
    Idleness.WORKS: "if it should have finished, look for an endless loop",
    Idleness.STOPPED: "if it should have ended by itself, check why it did not get past this line",
}


class _Worded(NamedTuple):
    """A finding, and the exceptions that its sentences name."""

    finding: Finding
    named: Collection[Raised] = ()
    is_idle: bool = False  # for certain, so it leaves nothing undecided


def add_standstills(
    judgement: Judgement,
    records: Records,
    execution: Execution,
    programs: Sequence[Program],
) -> tuple[Judgement, set[Raised]]:
    """Return what the events alone have shown, with what the standstills of each program add.

    Also return the exceptions that these findings name.
    """
    processes = {each.life: each for program in programs for each in program.processes}
    analyses = [_analyse(records, execution, program) for program in programs]
    by_member = {
        party: (cause, pasts)
        for causes, pasts in analyses
        for cause in causes
        for party in cause.root.members
    }
    kept: list[_Worded] = []
    known: set[tuple[int, str]] = set()
    for finding in judgement.findings:
        life = int(records.process_of(np.array(finding.rows[:1]))[0]) if finding.rows else -1
        process = processes.get(life)
        if process and process.interrupted and _came_of(finding, process):
            continue
        if not process or finding.code != "deadlock.actual":
            kept.append(_Worded(finding))
            continue
        names = list(map(strip_process, finding.evidence["members"]))
        members = [process.parties[name] for name in names if name in process.parties]
        if not any(map(_may_continue, members)):
            same = by_member.get(members[0]) if members else None
            kept.append(_reword(finding, *same) if same else _Worded(finding))
            known |= {(life, name) for name in names}
    added = [
        worded
        for program, analysis in zip(programs, analyses, strict=True)
        for worded in _findings(execution, program, *analysis, known)
    ]
    named = {raised for worded in (*kept, *added) for raised in worded.named}
    added.sort(key=lambda worded: worded.finding.impact.harm is Harm.MINOR)
    return _with_findings(judgement, [worded.finding for worded in kept], added), named


def _with_findings(judgement: Judgement, kept: list[Finding], added: list[_Worded]) -> Judgement:
    """Return the judgement with these findings instead of its own, and with their counts."""
    found = [worded.finding for worded in added]
    undecided = [CODES[worded.finding.code].undecided for worded in added if not worded.is_idle]
    counts = Counter(judgement.counts) + Counter(finding.code for finding in (*kept, *found))
    counts -= Counter(finding.code for finding in judgement.findings)
    return replace(
        judgement,
        findings=(*kept, *found),
        counts=dict(counts),
        lacking="; ".join(filter(None, (*dict.fromkeys(undecided), judgement.lacking))),
    )


def _may_continue(party: Party) -> bool:
    """An idle thread that waits for a lock is a manager's, which does so for a client."""
    is_signal = party.doing is Doing.LOCK and not party.on and bool(party.held_at)
    return is_signal or party.ends_by is EndsBy.TIME or party.doing is Doing.IDLE


def _came_of(finding: Finding, interrupted: Standstill) -> bool:
    """Whether a thread has given up, or ended with a lock, only because of the interrupt."""
    evidence = finding.evidence
    if finding.code == "deadlock.transient":
        later = evidence.get("until_time_ns", 0) > interrupted.seen_ns
        return later and strip_process(evidence["gave_up"]) in interrupted.parties
    waits = evidence["waits"] if evidence.get("kind") == "orphaned_lock" else ()
    return any(
        strip_process(name) in interrupted.parties for wait in waits for name in wait["held_by"]
    )


def _analyse(records: Records, execution: Execution, program: Program) -> tuple[list[Cause], Pasts]:
    links = Links(program)
    links.connect()
    pasts = {process: Past(records, execution, process) for process in program.processes}
    Explainer(links, pasts).explain_all()
    return [cause_of(root, pasts[root.members[0].process]) for root in roots_of(pasts)], pasts


def _reword(finding: Finding, cause: Cause, pasts: Pasts) -> _Worded:
    """Use the standstill's words for a deadlock if it knows a fact, a task or a child process."""
    lead = cause.lead
    if cause.fact or lead.blocks_loop:
        return _finding(finding.code, cause, pasts)
    if lead.process.forked or any(party.is_task for party in cause.root.members):
        other, named, _is_idle = _finding(finding.code, cause, pasts)
        return _Worded(replace(finding, message=other.message, details=other.details), named)
    if cause.kind == "self_deadlock":  # its callers show how it got there a second time
        details = tuple(sentences.details(cause, pasts))
        return _Worded(replace(finding, details=details), sentences.list_raised(cause, pasts))
    return _Worded(finding)


def _findings(
    execution: Execution,
    program: Program,
    causes: list[Cause],
    pasts: Pasts,
    known: Collection[tuple[int, str]],
) -> list[_Worded]:
    """`known`: members of deadlocks that the events alone have shown, each with its process. Of an
    execution that is complete, whatever waits does so for ever."""
    standstills = program.processes
    parent_stands = any(process.attached or not process.forked for process in standstills)
    causes = [
        cause
        for cause in sorted(causes, key=lambda cause: cause.rank)
        if _matters(cause, parent_stands)
        and not any((p.process.life, p.name) in known for p in cause.root.members)
    ]
    causes = [cause for cause in causes if not _is_over(cause, pasts)]
    proved = [cause for cause in causes if cause.kind in MISTAKES and cause.root.stuck]
    lives = {process.life for process in standstills}
    if proved or any(life in lives for life, _name in known):
        alike = {(c.kind, c.lead.place): c for c in reversed(proved)}
        first = sorted(alike.values(), key=proved.index)
        return [_finding("deadlock.actual", cause, pasts) for cause in first]
    if not causes or program.is_gone:
        return []
    stuck = causes[0].root.stuck and not any(cause.is_parked for cause in causes)
    certain = stuck or (execution.complete and pasts[causes[0].lead.process].is_whole)
    if certain:
        return [_finding("deadlock.actual", causes[0], pasts)]
    worded = _finding("deadlock.standstill", causes[0], pasts)
    return [_excuse(worded, judge_idleness(causes))]


def _excuse(worded: _Worded, idleness: Idleness | None) -> _Worded:
    """Return it as a minor finding, if the program shows no sign of a hang."""
    if idleness is None:
        return worded
    finding = replace(worded.finding, impact=Impact(Harm.MINOR), advice=_IF_IDLE[idleness])
    return _Worded(finding, worded.named, is_idle=idleness is Idleness.LISTENS)


def _is_over(cause: Cause, pasts: Pasts) -> bool:
    """Whether a member went on, not by an interrupt: then the standstill's end was lost."""
    process = cause.lead.process
    waiting = (party for party in cause.root.members if cause.root.stuck and not party.polls)
    return not process.interrupted and any(p.name in pasts[process].went_on for p in waiting)


def _matters(cause: Cause, parent_stands: bool) -> bool:
    """A child may wait for work from its parent, until that ends it."""
    lead, process = cause.lead, cause.lead.process
    if cause.kind in MISTAKES or parent_stands:
        return True
    return process.interrupted != "SIGTERM" and bool(lead.place)


def _finding(code: str, cause: Cause, pasts: Pasts) -> _Worded:
    finding = Finding.of(
        CODES,
        code,
        sentences.headline(cause, certain=code == "deadlock.actual"),
        (cause.lead.process.row,),
        sentences.evidence(cause, pasts),
        details=tuple(sentences.details(cause, pasts)),
        advice=cause.advice,
        subject=f"{cause.kind} {cause.lead.function}",
    )
    return _Worded(finding, sentences.list_raised(cause, pasts))
