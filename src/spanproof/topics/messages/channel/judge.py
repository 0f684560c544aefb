"""Channel: did every message arrive once and in order, and can every end go on?

Sound: a message that may have been in flight or received unseen, a wait that somebody unseen
may end, are no findings. Growth and starvation have thresholds, which their pages name.
Complete for traces that number their messages. O(operations log operations).
Source: Hoare 1978, Communicating Sequential Processes; Holt 1972 (knots); Sen 1968 (growth).
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Final

from spanproof.arrays import Mask
from spanproof.findings import Finding, Judgement
from spanproof.findings.durations import plural
from spanproof.recording import Recording
from spanproof.recording.extracts import judge_processes
from spanproof.recording.steps import Steps
from spanproof.topics.messages.channel.codes import CODES
from spanproof.topics.messages.channel.delivery import duplicate, reordered, use_after_close
from spanproof.topics.messages.channel.fate import Fate, ended, lost
from spanproof.topics.messages.channel.flow import growing, starved_branch
from spanproof.topics.messages.channel.losses import Missing
from spanproof.topics.messages.channel.scope import out_of_scope
from spanproof.topics.messages.channel.traffic import Traffic
from spanproof.topics.messages.channel.unread import Unread
from spanproof.topics.messages.channel.waits import Waits, abandoned, stalled
from spanproof.topics.messages.shape import Shape
from spanproof.vocabulary import concurrency as names
from spanproof.vocabulary.windows import OUTSIDE

_NO_SPANS: Final = "there are no channel spans"


def analyse(limit: int | None) -> Steps[Judgement]:
    """`judge` on the spans of threads and channels."""
    return judge_processes(partial(judge, limit=limit), limit, [_NO_SPANS])


def judge(recording: Recording, *, limit: int | None = None) -> Judgement:
    """Every code of `channel`; at most `limit` findings each, all of them counted."""
    traffic = Traffic(recording.operations)
    if not len(traffic):
        return Judgement(
            check="channel",
            covered={"spans": 0, "events": 0},
            lacking=_why_none(traffic),
        )
    missing = Missing(traffic)
    fate = Fate(traffic, missing.whole, complete=recording.threads.complete)
    unread = Unread(traffic, missing.whole, complete=recording.threads.complete)
    waits = Waits(traffic, ended(traffic), missing.whole)
    findings: list[Finding] = []
    counts: dict[str, int] = {}
    for code, shape in _every(traffic, fate, unread, waits, missing.whole):
        room = None if limit is None else max(limit - counts.get(code, 0), 0)
        findings += [shape.tell(one).finding(code, CODES) for one in shape.found[:room]]
        if len(shape.found):
            counts[code] = counts.get(code, 0) + len(shape.found)
    return Judgement(
        check="channel",
        findings=tuple(findings),
        counts=counts,
        covered={
            "spans": len(traffic),
            "events": int(traffic.close.sum()),
            "channels": int(traffic.any_of(traffic.send | traffic.receive).sum()),
            "messages": int(traffic.sent.size),
        },
        figures={
            "channel.in_flight": int((~fate.lost).sum()) + unread.n_in_flight,
            "channel.waiting": len(waits.ends),
        },
        lacking="; ".join([*missing.reasons, *_open(fate, unread, waits)]),
    )


def _why_none(traffic: Traffic) -> str:
    records, ways = traffic.records, (names.CHANNEL_SEND, names.CHANNEL_RECV)
    if len(records) and (n := sum(int(records.named(way).sum()) for way in ways)):
        return f"the channel ({names.CHANNEL_NAME}) is not named in {plural(n, 'span')}"
    return _NO_SPANS


def _every(
    traffic: Traffic, fate: Fate, unread: Unread, waits: Waits, whole: Mask
) -> Iterator[tuple[str, Shape]]:
    yield "channel.lost", lost(traffic, fate)
    yield "channel.lost", unread.shape()
    yield "channel.duplicate", duplicate(traffic)
    yield "channel.reordered", reordered(traffic)
    yield "channel.use_after_close", use_after_close(traffic)
    if not traffic.records.is_window:  # else a task that is not in it may end the waits
        yield "channel.stalled", stalled(waits)
    yield "channel.starved_receiver", abandoned(waits, sends=False)
    yield "channel.abandoned_sender", abandoned(waits, sends=True)
    yield "channel.growth", growing(traffic)
    yield "channel.starved_branch", starved_branch(traffic, whole)
    yield "channel.out_of_scope", out_of_scope(traffic, whole)


def _open(fate: Fate, unread: Unread, waits: Waits) -> Iterator[str]:
    """What the end of the recording leaves open."""
    if n := int(fate.unsure.sum()):
        yield (
            f"{plural(n, 'message')} remained in a closed channel whose receiver is not known to "
            "have ended; that is a loss if the recording is complete (--recording complete)"
        )
    if n := int(fate.outside.sum()):
        yield f"{plural(n, 'message')} had no receiver, but {OUTSIDE}"
    if unread.n_unsure:
        yield f"a subscriber's receives may be missing, for {plural(unread.n_unsure, 'message')}"
    if waits.traffic.records.is_window and (n := sum(map(len, waits.groups))):
        yield f"{plural(n, 'task')} waited for each other on channels, but {OUTSIDE}"
    if waits.unseen:
        yield f"{plural(waits.unseen, 'send')} waited on a channel with no recorded receiver"
