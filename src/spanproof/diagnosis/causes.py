"""Which findings account for which, across checks, and their order: worst first.

A judge says what its findings explain where that is part of its proof. What only two checks
know together is joined here, from the evidence of listed findings.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Container, Iterator, Sequence
from dataclasses import replace
from typing import Any, Final, NamedTuple

from spanproof.findings import Finding, Harm, Judgement
from spanproof.findings.durations import duration, plural
from spanproof.findings.standings import Standing, rank_kind, weigh_fault
from spanproof.findings.verdicts import find_harm
from spanproof.topics.registry import BUILT_IN, Registry

_ORIGIN: Final = "status.origin"
_ABANDONED: Final = "pattern.abandoned_work"
_BLOCKED: Final = "pattern.blocked_server"
_SLOW: Final = "pattern.slow_query"
_POISON: Final = "pattern.poison_message"
_DEADLOCK: Final = "pattern.database_deadlock"
_NO_CONNECTION: Final = "pattern.pool_timeout"
_LARGE: Final = "pattern.large_result"
_RESET: Final = "metric.silent_reset"
_CYCLE: Final = "causality.cycle"
_STALLS: Final = {
    "channel": ("channel.stalled", "channel.starved_receiver", "channel.abandoned_sender"),
    "actor": ("actor.ask_cycle",),
}
_EFFECTS: Final = {  # each with its possible causes, the best first
    "pattern.gap": (
        "pattern.n_plus_one",
        _BLOCKED,
        "pattern.queue",
        _LARGE,
        _NO_CONNECTION,
        _ORIGIN,
    ),
    "pattern.call_in_transaction": ("pattern.sent_before_commit",),
    _SLOW: (
        _DEADLOCK,
        "pattern.n_plus_one",
        "pattern.queue",
        _ABANDONED,
        _LARGE,
        "pattern.multiplied_rows",
        "pattern.missing_index",
        _BLOCKED,
    ),
    "pattern.unbounded_result": (_LARGE,),
    "pattern.duplicate_query": ("pattern.n_plus_one",),
    "pattern.queue": ("pattern.n_plus_one", _BLOCKED, "pattern.backlog"),
    "pattern.many_attempts": ("pattern.retry_storm",),
    "status.mismatch": (_ABANDONED,),
    # Abandoned work explains only the timeouts that fail no request.
    _ORIGIN: (_DEADLOCK, _NO_CONNECTION, _ABANDONED),
    _NO_CONNECTION: ("pattern.held_connection", "pattern.second_connection"),
}
_AFTER_NS: Final = 60 * 10**9  # calls that begin to fail later have another cause

Join = tuple[int, list[int]]
"""(place of a cause, places of findings of one code that it accounts for)"""


class Folded(NamedTuple):
    """Listed findings, worst first; and code → cause's code → findings explained, listed or
    not."""

    findings: list[Finding]
    explained: dict[str, dict[str, int]]


def fold_causes(
    judgements: Sequence[Judgement],
    registry: Registry = BUILT_IN,
    *,
    only_proved: bool = False,
    spared: Container[str] = (),
    is_local: bool = False,
) -> Folded:
    """The findings of all, each with what it explains or is explained by. O(n log n).

    With `only_proved`, findings about requests explain none of their kind: each may need a fix.
    Those of `spared` codes fail no build, so they hide no finding about requests that may fail it.
    `is_local` chooses the order for the requests of a developer (findings/standings.py).
    """
    counts = {code: n for each in judgements for code, n in each.counts.items()}
    findings = [finding for each in judgements for finding in each.findings]
    explained: dict[str, Counter[str]] = {code: Counter() for code in counts}
    for each in judgements:
        for code in each.explains.keys() & counts.keys():
            explained[code].update({c: n for c, n in each.explains[code].items() if c in counts})
        if each.causes:
            findings = _link_causes(findings, each, counts)
    findings = [
        replace(f, explains={c: n for c, n in f.explains.items() if c in counts})
        if f.explains
        else f
        for f in findings
    ]
    for place, effects in list(_joined(findings, only_proved=only_proved)):
        free = [at for at in effects if not findings[at].explained_by]
        if not free:
            continue
        code, why = findings[free[0]].code, findings[place]
        if code in _EFFECTS and why.code in spared and code not in spared:
            continue
        why = _describe_effects(why, [findings[at] for at in free])
        findings[place] = replace(
            why, explains=why.explains | {code: why.explains.get(code, 0) + len(free)}
        )
        explained[code][why.code] += len(free)
        for at in free:
            findings[at] = replace(findings[at], explained_by=why.code, cause=place)
    standings = [_find_standing(finding, registry, is_local=is_local) for finding in findings]
    return Folded(_sort(findings, standings), {code: dict(n) for code, n in explained.items() if n})


def _describe_effects(cause: Finding, effects: list[Finding]) -> Finding:
    """Return the cause with what these effects, which have one code, add to it."""
    first = effects[0]
    if first.code == _RESET:
        return _went_away(cause, [effect.evidence for effect in effects])
    if cause.code == _POISON:
        return _add_error(cause, first)
    is_first_error = first.code == _ORIGIN and _ORIGIN not in cause.explains
    if cause.code == _NO_CONNECTION and is_first_error:
        return replace(cause, details=(*cause.details, f"The error: {first.message}"))
    if cause.code == _ABANDONED and is_first_error:  # its timeouts
        return replace(cause, details=(*cause.details, *first.details), brief=first.brief)
    if first.code in _EFFECTS and cause.code != _ORIGIN:  # a timeout has told of its gap
        return _add_cost(cause, first)
    return cause


def _link_causes(
    findings: list[Finding], judgement: Judgement, counts: dict[str, int]
) -> list[Finding]:
    """With the causes that this judgement states, as far as their codes are counted."""
    keys = [(f.code, f.rows, str(f.evidence.get("edge", ""))) for f in findings]
    places = {key: at for at, key in enumerate(keys) if key[0] in judgement.counts}
    return [
        replace(finding, explained_by=cause[0], cause=places.get(cause))
        if (cause := judgement.causes.get(key)) and cause[0] in counts
        else finding
        for finding, key in zip(findings, keys, strict=True)
    ]


def _sort(findings: list[Finding], standings: list[Standing]) -> list[Finding]:
    """Worst first, and effects last, each with the harm of its cause and that one's new index.

    Findings that stand equal keep their order, but those of one code stay together. Those that
    are newer than the baseline follow the others, so that a short report shows what fails it.
    """
    first: dict[tuple[object, ...], int] = {}
    ranks = []
    for at, (finding, standing) in enumerate(zip(findings, standings, strict=True)):
        key = bool(finding.explained_by), finding.impact.is_later, standing
        ranks.append((*key, first.setdefault((*key, finding.code), at), at))
    order = [rank[-1] for rank in sorted(ranks)]
    moved = {at: nth for nth, at in enumerate(order)}

    def relink(finding: Finding) -> Finding:
        if (root := finding.cause) is None:
            return finding
        cause = moved[root]
        while (above := findings[root].cause) is not None:
            root = above
        return replace(
            finding,
            cause=cause,
            impact=finding.impact._replace(harm=standings[root].harm, is_rare=False),
        )

    return [relink(findings[at]) for at in order]


def _find_standing(finding: Finding, registry: Registry, *, is_local: bool) -> Standing:
    about, n_cases = registry.about(finding.code), finding.cases.n if finding.cases else 1
    harm = find_harm(finding.severity, about, finding.impact)
    return Standing(
        kind=rank_kind(harm, about, is_local=is_local),
        minus_weight=-weigh_fault(finding.code, harm, finding.impact, n_cases, is_local=is_local),
        explains_nothing=not (finding.explains or about.cause),
        harm=harm,
    )


def _joined(findings: list[Finding], *, only_proved: bool) -> Iterator[Join]:
    places: dict[str, list[int]] = {}
    for at, finding in enumerate(findings):
        places.setdefault(finding.code, []).append(at)
    inferred = () if only_proved else (_effects, _retries)
    for join in (_cycles, _steps, _deadlocks, _stalls, _resets, *inferred):
        yield from join(findings, places)


def _cycles(findings: list[Finding], places: dict[str, list[int]]) -> Iterator[Join]:
    """A cycle of parents is a cycle of causes too, and some edge of a cycle is reversed."""
    cycles = {frozenset(findings[at].rows): at for at in places.get(_CYCLE, ())}
    cause_of = dict(cycles)
    for at in places.get("structure.parent_cycle", ()):
        if (spans := frozenset(findings[at].rows)) in cycles:
            cause_of[spans] = at
            yield at, [cycles[spans]]
    on = {row: at for spans, at in cause_of.items() for row in spans}
    edges: dict[int, list[int]] = {}
    for at in places.get("causality.reversed_edge", ()) if on else ():
        effect, cause = findings[at].rows
        if effect in on and on[effect] == on.get(cause):
            edges.setdefault(on[effect], []).append(at)
    yield from edges.items()


def _steps(findings: list[Finding], places: dict[str, list[int]]) -> Iterator[Join]:
    """A span that runs while its clock is set back may end before it starts."""
    for at in (*places.get("skew.impossible", ()), *places.get("skew.contradiction", ())):
        step = findings[at].evidence.get("step")
        if step is None or step["size_ns"][1] is None or step["size_ns"][1] > 0:
            continue
        from spanproof.order.runs import drop_run  # only checks of clocks need that module

        least, clock = step["size_ns"][0], drop_run(step["clock"])
        spans = (
            (one, findings[one].evidence) for one in places.get("structure.end_before_start", ())
        )
        yield (
            at,
            [
                one
                for one, evidence in spans
                if evidence["clock"] == clock and (least is None or evidence["by_ns"] <= -least)
            ],
        )


def _deadlocks(findings: list[Finding], places: dict[str, list[int]]) -> Iterator[Join]:
    """Of findings about the same locks at the same places, the surest explains the others."""

    def places_of(at: int) -> frozenset[tuple[str, str]]:
        told = findings[at].evidence
        asks = {(one["asks_for"], one.get("place")) for one in told.get("asks", ())}
        waits = ((one.get("waits_for"), one.get("since_place")) for one in told.get("waits", ()))
        return frozenset(asks).union(waits)

    first: dict[frozenset[tuple[str, str]], int] = {}
    for code in ("deadlock.actual", "deadlock.predicted", "deadlock.lock_order"):
        for at in places.get(code, ()):
            cause = first.setdefault(places_of(at), at)
            if findings[cause].code != code and places_of(at):
                yield cause, [at]


def _stalls(findings: list[Finding], places: dict[str, list[int]]) -> Iterator[Join]:
    """A program that stands still at a channel or an actor: their checks say more."""
    hangs = (*places.get("deadlock.actual", ()), *places.get("deadlock.standstill", ()))
    seen = [at for at in hangs if "standstill" in findings[at].evidence]
    for how, codes in _STALLS.items():
        there = [at for at in seen if findings[at].evidence["waits"][0]["how"] == how]
        yield from ((places[code][0], there) for code in codes if code in places)


def _effects(findings: list[Finding], places: dict[str, list[int]]) -> Iterator[Join]:
    """Findings about requests that share an operation with a finding that says more about it."""
    for effect, causes in _EFFECTS.items():
        for code in causes if effect in places else ():
            owners = {
                n: at for at in reversed(places.get(code, ())) for n in findings[at].operations
            }
            for at in places[effect]:
                # A blocked loop makes a query seem slow now and then, but not most of the time.
                if (effect, code) == (_SLOW, _BLOCKED) and not findings[at].impact.is_occasional:
                    continue
                if shared := [owners[name] for name in findings[at].operations if name in owners]:
                    yield min(shared), [at]


def _retries(findings: list[Finding], places: dict[str, list[int]]) -> Iterator[Join]:
    """The errors of a poison message are one, unless other messages have them too."""
    for at in places.get(_POISON, ()):
        poison = findings[at]
        own = [k for k in places.get(_ORIGIN, ()) if findings[k].operations & poison.operations]
        if sum(findings[k].evidence["spans"] for k in own) == poison.evidence["all_failures"]:
            yield at, own


def _add_error(poison: Finding, origin: Finding) -> Finding:
    details = (*poison.details, f"The error: {origin.message}", *origin.details)
    return replace(
        poison, details=details, source=origin.source or poison.source, brief=origin.brief
    )


def _add_cost(cause: Finding, effect: Finding) -> Finding:
    """An effect that costs more than its cause is named, and gives the cause its place."""
    if effect.impact.cost_ns <= cause.impact.cost_ns:
        return cause
    impact = cause.impact._replace(cost_ns=effect.impact.cost_ns)
    named = [f"Also, {effect.message}."] * (effect.impact.harm is not Harm.MINOR)
    return replace(cause, impact=impact, details=(*named, *cause.details))


def _resets(findings: list[Finding], places: dict[str, list[int]]) -> Iterator[Join]:
    """The counters of a callee fall when it stops or restarts."""
    if not {_ORIGIN, _RESET} <= places.keys():
        return
    from spanproof.calls.reasons import alike

    resets: dict[str, list[int]] = {}
    for at in places[_RESET]:
        for name in {alike(name) for name in findings[at].evidence.get("source", {}).values()}:
            resets.setdefault(name, []).append(at)
    for at in places[_ORIGIN]:
        told = findings[at].evidence
        theirs = resets.get(alike(told["callee"]), ()) if told["callee"] else ()
        yield at, [one for one in theirs if _then(findings[one].evidence, told["first_unix_ns"])]


def _then(reset: dict[str, Any], failing_ns: int) -> bool:
    """Whether calls began to fail while the counter fell, or soon after."""
    before, after = (point["time_unix_ns"] for point in reset["points"])
    return bool(before <= failing_ns <= after + _AFTER_NS)


def _went_away(origin: Finding, resets: list[dict[str, Any]]) -> Finding:
    """The finding of failing calls, with what the callee's counters did."""
    from spanproof.calls.reasons import alike

    callee, since_ns = origin.evidence["callee"], origin.evidence["first_unix_ns"]
    key, name = next(one for one in resets[0]["source"].items() if alike(one[1]) == alike(callee))
    apart_ns = since_ns - min(reset["points"][-1]["time_unix_ns"] for reset in resets)
    cpu = all("cpu" in reset["metric"].lower() for reset in resets)
    zero = not any(reset["points"][-1]["value"] for reset in resets)
    source = f"{key.split('.')[-2]} {name}"
    detail = (
        f"{duration(abs(apart_ns))} {'earlier' if apart_ns >= 0 else 'later'}, "
        f"{plural(len(resets), 'CPU counter' if cpu else 'counter')} of {source} fell"
        f"{' to 0' if zero else ''} ({_RESET})."
    )
    is_gone = origin.evidence["unreachable"]
    return replace(
        origin,
        message=f"{callee} went away: {origin.sequel}" if is_gone else origin.message,
        details=(*origin.details, detail),
        advice=f"find out why {source} stopped or restarted",
        evidence=origin.evidence
        | {"counters_fell": [reset["metric"] for reset in resets], "source": {key: name}},
    )
