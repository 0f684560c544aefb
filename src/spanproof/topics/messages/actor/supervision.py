"""Supervision that went wrong: against its rules, in a storm of restarts, or for good.

A storm is more restarts than were allowed, or all that were allowed, again and again: at least
`MANY` ended in giving up; or `MOST` fell into one period; or three periods in a row each had as
many as the limit lets pass. Supervision did not recover if a supervisor gave up and nothing at
its place, nor above it, has run since.
"""

from __future__ import annotations

from bisect import insort
from collections import Counter
from collections.abc import Iterator
from typing import Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.findings.durations import duration, plural
from spanproof.topics.messages.actor.decisions import Decisions
from spanproof.topics.messages.actor.losses import Missing
from spanproof.topics.messages.actor.recorded import Recorded
from spanproof.topics.messages.actor.rules import Decision, surely_wrong, wrong
from spanproof.topics.messages.shape import Fault
from spanproof.vocabulary import concurrency as names
from spanproof.vocabulary.windows import OUTSIDE

MANY: Final = 3
MOST: Final = 10
_PERIODS: Final = 3
_SECOND_NS: Final = 10**9
_ROWS_MAX: Final = 100
_REASONS_MAX: Final = 3


def against_rules(recorded: Recorded, decisions: Decisions, missing: Missing) -> Iterator[Fault]:
    """One for each thing that a supervisor did otherwise than its strategy says."""
    if decisions.n_unread:
        spans = plural(decisions.n_unread, f"{names.ACTOR_SUPERVISION} span")
        missing.note(
            f"the supervisor ({names.ACTOR_ID}) or its decision ({names.SUPERVISOR_DECISION}) "
            f"is not named in {spans}"
        )
    for life in decisions.lives:
        earlier_ns: list[int] = []
        not_started: set[str] = set()  # in a restart, and not since
        for place in life:
            decision = decisions.of[place]
            if decision.child in not_started:  # that is tried again, whatever the reason was
                decision = decision._replace(retried=True)
            not_started -= {decision.child, *decision.starts}
            not_started |= {decision.not_started} - {""}
            if not decision.all_told:
                missing.note("the end of a supervisor's action is missing")
            rules = wrong if missing.whole[place] else surely_wrong
            mistakes = list(rules(decision, earlier_ns))
            name = recorded.told(int(recorded.actor[place])) if mistakes else ""
            if missing.is_window and mistakes:
                what, mistakes = mistakes[0].what, list(surely_wrong(decision, earlier_ns))
                if not mistakes:
                    missing.note(f"{name}: {what}, but {OUTSIDE}")
            for mistake in mistakes:
                evidence = {
                    "supervisor": name,
                    "strategy": decision.strategy,
                    "child": decision.child,
                    "reason": decision.reason,
                    "expected": mistake.expected,
                    "recorded": mistake.recorded,
                }
                rows = recorded.rows[[place]]
                yield Fault(f"{name} ({decision.strategy}): {mistake.what}", rows, evidence)
            if decision.verb == "restart":
                insort(earlier_ns, decision.at_ns)


def storms(recorded: Recorded, decisions: Decisions) -> Iterator[Fault]:
    """One for each life of a supervisor that had a storm."""
    for life in decisions.lives:
        wanted = [place for place in life if _wants_restart(decisions.of[place])]
        found = [decisions.of[place] for place in wanted]
        if len(found) < MANY or not (why := _storm(found)):
            continue
        name = recorded.told(int(recorded.actor[wanted[0]]))
        span_ns = found[-1].at_ns - found[0].at_ns
        children, reasons = (
            dict(Counter(told).most_common(_REASONS_MAX))
            for told in ([d.child for d in found], [d.reason for d in found])
        )
        yield Fault(
            f"{name} had to restart {', '.join(children)} {plural(len(found), 'time')} "
            f"in {duration(span_ns)}: {why}",
            recorded.rows[wanted[:_ROWS_MAX]],
            {
                "supervisor": name,
                "restarts": len(found),
                "children": children,
                "reasons": reasons,
                "intensity": found[0].intensity,
                "period_s": found[0].period_s,
                "from_ns": found[0].at_ns,
                "to_ns": found[-1].at_ns,
                "gave_up": found[-1].verb == "escalate",
            },
        )


def _wants_restart(decision: Decision) -> bool:
    """Whether it restarted the child, or would have but for the limit."""
    return decision.verb != "stop" and decision.rule()[0] != "escalate"


def _storm(found: list[Decision]) -> str:
    """Why these restarts are a storm; "" where they are none."""
    limit, period_ns = found[0].intensity, max(found[0].period_s, 1) * _SECOND_NS
    if found[-1].verb == "escalate" and max(found[-1].counted, 0) >= MANY:
        return "over its limit, so it gave up"
    at = np.array([decision.at_ns for decision in found], np.int64)
    in_period = _within(at, at, period_ns)
    if in_period.max() >= MOST:
        return f"{in_period.max()} of them in one period of {found[0].period_s} s"
    if limit < 0:
        return ""
    full = [_within(at, at + k * period_ns, period_ns) >= max(limit, 1) for k in range(_PERIODS)]
    if np.logical_and.reduce(full).any():
        return f"at its limit, in {_PERIODS} consecutive periods"
    return ""


def _within(at: Int64, begin: Int64, period_ns: int) -> Int64:
    """How many moments lie in the period that begins at each of these."""
    return np.searchsorted(at, begin + period_ns) - np.searchsorted(at, begin)


def unrecovered(recorded: Recorded, decisions: Decisions, missing: Missing) -> Iterator[Fault]:
    """One for each supervisor that gave up for good, the topmost alone.

    A place is known by its name, since another process may take it over; but not in another run.
    """
    lives = sorted(decisions.lives, key=lambda life: decisions.of[life[-1]].at_ns)
    last = {
        recorded.place(int(recorded.actor[life[-1]])): life[-1]
        for life in lives
        if decisions.of[life[-1]].verb == "escalate"
    }
    if not last:
        return
    begun_ns, decided_ns = _last_begun(recorded), _last_decided(recorded, decisions)
    stopped_ns = _last_decided(recorded, decisions, by_rule="stop")
    for (system, name), place in last.items():
        above, _slash, own = name.rpartition("/")
        if (system, above) in last or begun_ns.get((system, name), 0) >= recorded.end[place]:
            continue
        if stopped_ns.get((system, above, own), 0) >= recorded.end[place]:
            continue  # the one above has a rule that it stays ended
        if not missing.whole[place]:
            continue  # its next life may be what is missing
        if above and decided_ns.get((system, above, own), 0) < recorded.start[place]:
            missing.note(f"the decision of {above} after {own} gave up is missing")
            continue
        if missing.is_window:
            missing.note(f"{name} gave up and no other supervisor took over, but {OUTSIDE}")
            continue
        decision = decisions.of[place]
        yield Fault(
            f"{name} gave up when {decision.child} ended ({decision.reason}), and no other "
            "supervisor took over",
            recorded.rows[[place]],
            {
                "supervisor": name,
                "child": decision.child,
                "reason": decision.reason,
                "children": [child.id for child in decision.children],
                "ended_ns": int(recorded.end[place]),
            },
        )


def _last_begun(recorded: Recorded) -> dict[tuple[int, str], int]:
    """When a life last began at each place."""
    runs = recorded.named(names.TASK_RUN)
    runs = runs[np.argsort(recorded.start[runs], kind="stable")]
    last = dict(zip(recorded.actor[runs].tolist(), recorded.start[runs].tolist(), strict=True))
    begun_ns: dict[tuple[int, str], int] = {}
    for actor, start_ns in last.items():
        place = recorded.place(actor)
        begun_ns[place] = max(start_ns, begun_ns.get(place, 0))
    return begun_ns


def _last_decided(
    recorded: Recorded, decisions: Decisions, by_rule: str = ""
) -> dict[tuple[int, str, str], int]:
    """Until when each supervisor last dealt with the end of each child, by their names.

    With `by_rule`, only where that was decided, as its rule for the error says.
    """
    decided_ns: dict[tuple[int, str, str], int] = {}
    for place, decision in decisions.of.items():
        if by_rule and not by_rule == decision.verb == decision.rule()[0]:
            continue
        key = *recorded.place(int(recorded.actor[place])), decision.child
        decided_ns[key] = max(int(recorded.end[place]), decided_ns.get(key, 0))
    return decided_ns
