"""Actor: did supervisors do what their strategies say, and is every message handled?

Sound of what was recorded: a decision is held against the rule that was recorded with it, a
mailbox against its own depths, an ask cycle against the moment when one gave up. Starvation and
growth have thresholds, which their pages name. Complete for what the spans tell; traces without
these attributes, or with spans missing, are unknown and not accused. O(spans log spans).
Source: Erlang/OTP, supervisor; Agha 1986; Sen 1968.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from operator import add
from typing import Final

from spanproof.findings import Judgement
from spanproof.order import Order
from spanproof.recording import Recording
from spanproof.recording.extracts import judge_processes
from spanproof.recording.steps import Steps, collect, together
from spanproof.topics.messages.actor import asks, mailboxes, supervision
from spanproof.topics.messages.actor.codes import CODES
from spanproof.topics.messages.actor.decisions import Decisions
from spanproof.topics.messages.actor.losses import Missing
from spanproof.topics.messages.actor.recorded import Recorded
from spanproof.topics.messages.shape import Fault
from spanproof.vocabulary import concurrency as names

_NO_SPANS: Final = "there are no actor spans"


def analyse(limit: int | None) -> Steps[Judgement]:
    """`judge` on the spans of threads and actors."""
    judging = judge_processes(partial(judge, limit=limit), limit, [_NO_SPANS])
    answer, n_events = yield from together([judging, collect(_count_events, add)])
    judgement: Judgement = answer
    return replace(judgement, covered=judgement.covered | {"events": n_events})


def _count_events(recording: Recording) -> int:
    return len(recording.spans.events)


def judge(recording: Recording, *, limit: int | None = None) -> Judgement:
    """Every code of `actor`; at most `limit` findings each, all of them counted."""
    order = recording.order
    recorded = Recorded(order, recording.operations, lambda: recording.runs.of)
    missing = Missing(recording.operations, recorded)
    shapes = _every(order, recorded, missing)
    findings = (fault.finding(code, CODES) for code, shape in shapes for fault in shape)
    handled, lost = recorded.handles.size, recorded.has(names.RESULT, names.DEAD_LETTER).sum()
    judgement = Judgement.of(
        "actor",
        findings,
        limit,
        covered={
            "spans": len(recorded),
            "events": len(order.table.events),
            "actors": len(recorded.by_actor(recorded.handles)),
            "messages": int(handled),
            "decisions": int(recorded.named(names.ACTOR_SUPERVISION).size),
        },
        figures={"actor.dead_letters": int(lost)},
    )
    lacking = missing.reasons if len(recorded) else [_NO_SPANS]
    return replace(judgement, lacking="; ".join(lacking))


def _every(
    order: Order, recorded: Recorded, missing: Missing
) -> Iterator[tuple[str, Iterator[Fault]]]:
    decisions = Decisions(order.table, recorded)
    yield "actor.supervision", supervision.against_rules(recorded, decisions, missing)
    yield "actor.never_recovers", supervision.unrecovered(recorded, decisions, missing)
    yield "actor.restart_storm", supervision.storms(recorded, decisions)
    yield "actor.ask_cycle", asks.cycles(order, recorded, missing.stale)
    yield "actor.starvation", mailboxes.starving(recorded, missing.whole)
    yield "actor.mailbox_growth", mailboxes.growing(recorded)
    yield "actor.dead_letter", mailboxes.dead_letters(recorded)
