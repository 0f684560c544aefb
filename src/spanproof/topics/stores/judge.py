"""Consistency: can clients rely on what they were promised?

Decides what is an error. Nobody's store is broken for not being what it never claimed: only a level
that the mapping or the spans name is judged, and an invariant that the kind of object itself is.
Of all other histories the strongest level that holds is a figure, and a warning is what no level
of their lattice allows. Source: docs/reference/configuration.md; the levels' sources stand in
vocabulary/consistency.py.
"""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from operator import add
from typing import Any, Final

from spanproof.arrays import Int64, Mask
from spanproof.errors import TraceError
from spanproof.findings import Finding, Harm, Judgement, Verdict
from spanproof.findings.durations import plural
from spanproof.findings.harm import Impact
from spanproof.findings.lists import join_first
from spanproof.history import History, Outcome, Transactions, operation, transaction
from spanproof.history.recorded import Recorded, histories
from spanproof.history.recorded.reading import find_candidates
from spanproof.recording import Recording
from spanproof.recording.extracts import gather_extract, judge_positions
from spanproof.recording.steps import Steps, collect, together
from spanproof.table.identity import Identity
from spanproof.topics.stores.assumptions import assumptions
from spanproof.topics.stores.codes import CODES
from spanproof.topics.stores.decision import Answer, Assumption, Budget
from spanproof.topics.stores.lattice import strongest
from spanproof.topics.stores.levels import are_adjectives, levels_of, no_level
from spanproof.topics.stores.missing import NO_REPEATS, advise_unique, rests_on_no_repeats
from spanproof.topics.stores.recorded import Timing, decide_recorded
from spanproof.topics.stores.runs import split_by_run
from spanproof.topics.stores.servers import list_server
from spanproof.topics.stores.together import AND
from spanproof.topics.stores.untested import untested
from spanproof.vocabulary.consistency import EDGES, GUARANTEES, WORKLOADS, resolve_levels

NAME: Final = "consistency"
UNASKED: Final = Budget(steps=500_000, bytes=2**28)
"""For what nobody was promised: a figure is not worth minutes."""
CODE_OF: Final = {
    "linearizable": "linearizable",
    "sequential": "sequential",
    "cache": "sequential",
    **dict.fromkeys(("cm", "ccv", "cc", "pram"), "causal"),
    **dict.fromkeys(GUARANTEES, "session"),
    "eventual": "convergence",
    "strong-eventual": "convergence",
}
"""Of a level of single operations; those of transactions are `isolation`, of workloads
`invariant`."""
INVARIANTS: Final = {"bank": ("total-constant",)}
"""What an object is by definition, so that nobody has to promise it."""
_WEAK_RYW: Final = "weak-read-your-writes"
_SHOWN: Final = 20
_NOUN: Final = {History: "operation", Transactions: "transaction"}


def analyse(limit: int | None) -> Steps[Judgement]:
    """`judge` on the traces that have operations; on all if clocks or runs must be told apart."""
    work = partial(judge_positions, partial(judge, limit=limit))
    judging = gather_extract(_select_operations, work, whole_traces=True)
    answer, n_spans = yield from together([judging, collect(_count_spans, add)])
    judgement: Judgement = answer
    return replace(judgement, covered=judgement.covered | {"spans": n_spans})


def _select_operations(recording: Recording) -> Mask:
    return find_candidates(recording.identity, recording.mappings)


def _count_spans(recording: Recording) -> int:
    return len(recording.spans)


def judge(recording: Recording, *, limit: int | None = None) -> Judgement:
    """Every code of `consistency`, a finding for each history and code; at most `limit` of each.

    Histories are those that the mappings describe, else what the spans say of themselves, and
    accesses of shared variables. A promised level costs what its judge does; any other at most
    half a million steps.
    """
    try:
        found = recording.histories
    except TraceError as error:  # of an object that nobody knows, which no other check minds
        return Judgement(
            check=NAME,
            covered={"spans": len(recording.spans)},
            lacking=f"{error.found} ({error.hint})",
        )
    findings: list[Finding] = []
    assumed: dict[str, list[str]] = {}
    levels, lacking = {}, _nothing(found, len(recording.spans))
    read, fresh_start = partial(_read, recording), recording.vouched.fresh_start
    for recorded, timing in split_by_run(recording, found, read, _probe, fresh_start=fresh_start):
        if not len(recorded.history):
            continue
        answers = _answers(recorded, timing)
        if best := _best(recorded, answers):
            levels[recorded.title] = best
        for why in _undecided(recorded, answers, is_window=recording.is_window):
            lacking.append(f"{recorded.title}: {why}")
        for each in assumptions(recorded.history, spans=True):
            assumed.setdefault(_in_check(each), []).append(recorded.title)
        if _promised(recorded) and rests_on_no_repeats(recorded.history, answers):
            assumed.setdefault(_in_check(NO_REPEATS), []).append(recorded.title)
        for note in _apart(recorded, answers):
            assumed.setdefault(note, []).append(recorded.title)
        findings += (*_mapping(recorded), *_violations(recorded, answers))
    return Judgement.of(
        NAME,
        findings,
        limit,
        covered={
            "spans": len(recording.spans),
            "histories": len(found),
            "operations": sum(len(recorded.history) for recorded in found),
        },
        figures={"consistency.levels": levels} if levels else {},
        lacking="; ".join(lacking),
        assumed=tuple(f"{join_first(names, 1)}: {told}" for told, names in assumed.items()),
    )


def _read(recording: Recording, identity: Identity, coarse_ns: Int64) -> list[Recorded]:
    return histories(identity, recording.mappings, coarse_ns=coarse_ns, edges=recording.edges)


def _probe(recorded: Recorded, timing: Timing, budget: Budget | None = None) -> dict[str, Answer]:
    """Of what was promised, if anything was; else of the strongest level."""
    if promised := _promised(recorded):
        return decide_recorded(recorded, timing, promised, budget)
    first = list(levels_of(recorded.history.object))[:1]
    return decide_recorded(recorded, timing, first, budget or UNASKED)


def _undecided(recorded: Recorded, answers: dict[str, Answer], *, is_window: bool) -> Iterator[str]:
    """Why a promise is not known to be kept; without one, that the store never answered."""
    history, promised = recorded.history, _promised(recorded)
    yield from (no_level(x, history.object) for x in _named(recorded) if x not in answers)
    undecided = [a for a in answers.values() if promised and a.verdict is Verdict.UNKNOWN]
    may_declare = is_window and not recorded.of_one_process
    for answer in undecided:
        advice = advise_unique(history, answer) if may_declare else ""
        yield f"cannot decide whether {answer.level} holds: {answer.reason}{advice}"
    matters = promised or not (history.outcome == Outcome.OK).any()
    if matters and not undecided and (why := untested(history)):
        yield why


def _apart(recorded: Recorded, answers: dict[str, Answer]) -> list[str]:
    """That promised levels were not judged by one order."""
    if len(_promised(recorded)) < 2:
        return []
    from spanproof.topics.stores.report.model import Judged, apart

    return apart(
        Judged(id="", path="", history=recorded.history, answers=answers, asked=tuple(answers))
    )


def _in_check(assumption: Assumption) -> str:
    """With what changes it here: `check` has none of the options of `consistency`."""
    name, _space, value = assumption.option.partition(" ")
    if not name.startswith("--"):
        return str(assumption)
    here = ""
    if name == "--initial":
        (told,) = shlex.split(value)
        here = f"""initial = {'"nil"' if told == "nil" else told} in a mapping, or """
    return f"{assumption.assumed} ({here}spanproof consistency {assumption.option})"


def _nothing(found: Sequence[Recorded], n_spans: int) -> list[str]:
    """Why there is nothing to judge, where that is so."""
    if not n_spans:
        return ["there are no spans"]
    if not found:
        return ["no span describes a store operation; a mapping can select such spans"]
    empty = [recorded for recorded in found if not len(recorded.history)]
    return [
        f"{recorded.name}: " + ("; ".join(recorded.lacking) or "no span is an operation")
        for recorded in empty
        if recorded.lacking or len(empty) == len(found)
    ]


def _named(recorded: Recorded) -> list[str]:
    return resolve_levels(recorded.level.replace(",", " ").split())


def _promised(recorded: Recorded) -> list[str]:
    """What clients were told, and what an object of that kind is by definition."""
    named = [level for level in _named(recorded) if level in levels_of(recorded.history.object)]
    return list(dict.fromkeys([*named, *INVARIANTS.get(recorded.history.object, ())]))


def _answers(recorded: Recorded, timing: Timing) -> dict[str, Answer]:
    """Of what was promised, if anything was; else of every level, unless the first one holds."""
    answers = _probe(recorded, timing)
    if _promised(recorded) or all(each.verdict is Verdict.HOLDS for each in answers.values()):
        return answers
    return decide_recorded(recorded, timing, (), UNASKED)


def _best(recorded: Recorded, answers: dict[str, Answer]) -> str:
    """The strongest levels that hold, by name."""
    if untested(recorded.history):
        return ""
    lattice = next(iter(levels_of(recorded.history.object).values()))
    return ", ".join(strongest(answers, EDGES[lattice]))


def _violations(recorded: Recorded, answers: dict[str, Answer]) -> Iterator[Finding]:
    """Promises that were broken; without any, what no level allows. The first of each code."""
    promised, known = bool(_promised(recorded)), levels_of(recorded.history.object)
    told = set()
    for level, answer in answers.items():
        part = level.partition(AND)[0]
        weaker = {edge.weaker for edge in EDGES[known[part]] if edge.stronger == level}
        weakest = weaker <= {_WEAK_RYW}  # no store promises only that
        if answer.verdict is not Verdict.VIOLATED or not (promised or weakest):
            continue
        code = _code(part, known[part])
        if code in told:
            continue
        told.add(code)
        yield _finding(recorded, answer, code, promised=promised)


def _code(level: str, lattice: str) -> str:
    of = "invariant" if lattice == WORKLOADS else "isolation"
    return f"{NAME}.{CODE_OF[level] if lattice == 'operations' else of}"


def _finding(recorded: Recorded, answer: Answer, code: str, *, promised: bool) -> Finding:
    history = recorded.history
    name = f"{answer.anomaly}: " if answer.anomaly else ""
    unless = f", unless {_in_check(answer.unless)}" if answer.unless else ""
    verb = "is not" if are_adjectives([answer.level]) else "violates"
    return Finding(
        code=code,
        severity=CODES[code].severity,
        impact=Impact(None if promised else Harm.DAMAGE),
        message=f"{recorded.title} {verb} {answer.level}: {name}{answer.reason}{unless}",
        rows=_spans(history, answer.rows),
        evidence={
            "history": recorded.name,
            "level": answer.level,
            "promised": promised,
            "decided_by": answer.algorithm,
            "operations": [
                _told(history, row) | list_server(history, row) for row in answer.rows[:_SHOWN]
            ],
            **answer.evidence,
        },
    )


def _mapping(recorded: Recorded) -> Iterator[Finding]:
    """Sessions that are none."""
    history, pairs = recorded.history, recorded.overlaps
    if not len(pairs):
        return
    first, second = pairs[0].tolist()
    noun = _NOUN[type(history)]
    yield Finding.of(
        CODES,
        f"{NAME}.mapping",
        f"{recorded.title}: {plural(len(pairs), noun)} began before the previous one in the same "
        "session had ended, so session levels are unknown",
        _spans(history, (second, first)),
        {
            "history": recorded.name,
            "overlaps": len(pairs),
            "operations": [_told(history, row) for row in (first, second)],
        },
    )


def _spans(history: History | Transactions, rows: Sequence[int]) -> tuple[int, ...]:
    return tuple(dict.fromkeys(history.row[list(rows)].tolist())) if history.row.size else ()


def _told(history: History | Transactions, row: int) -> dict[str, Any]:
    """An operation as plain data."""
    if isinstance(history, Transactions):
        t = transaction(history, row)
        ops = [[f, str(key), None if value is ... else _plain(value)] for f, key, value in t.ops]
        return {"session": t.session, "operations": ops, "outcome": t.outcome}
    op = operation(history, row)
    return {
        "process": op.process,
        "key": op.key,
        "f": op.f,
        "arg": _plain(op.arg),
        "ret": _plain(op.ret),
        "outcome": op.outcome,
    }


def _plain(value: Any) -> Any:
    """As JSON can have it."""
    if isinstance(value, list | tuple):
        return [_plain(each) for each in value]
    if value is None or isinstance(value, bool | int | float | str):
        return value
    return str(value)
