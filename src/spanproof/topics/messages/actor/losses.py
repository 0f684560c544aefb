"""Which spans of actors lie in a process that lost some, and which questions are surely open.

Decides what the judge of actors may conclude from silence. Refuses to know what is wrong.
"""

from __future__ import annotations

import numpy as np

from spanproof.arrays import Mask
from spanproof.execution.losses import Losses
from spanproof.execution.records import Records
from spanproof.execution.steps import Maker, Space
from spanproof.topics.messages.actor.recorded import Recorded
from spanproof.vocabulary import concurrency as names

__all__ = ["Missing"]


class Missing:
    """Of the n spans of `Recorded`; O(n log n).

    whole    bool[n]  nothing is known to be missing of its process
    stale    bool[n]  a question without an end that may have been answered, the end being lost
    is_window         spans may be missing even where it is `whole`
    reasons           what is missing; whoever leaves something unjudged adds why
    """

    def __init__(self, records: Records, recorded: Recorded) -> None:
        self.whole = np.ones(len(recorded), np.bool_)
        self.stale = np.zeros(len(recorded), np.bool_)
        self.reasons: list[str] = []
        self.is_window = records.is_window
        if not len(records) or not len(recorded):
            return
        make = Maker(records)
        losses = Losses(records, make)
        self.whole = ~losses.lossy[records.process_of(recorded.rows)]
        self.stale = np.isin(recorded.rows, records.span[_stale(records, make, losses)])
        if not self.whole.all():
            self.reasons.append(str(losses))

    def note(self, reason: str) -> None:
        """Something was left unjudged for this reason."""
        if reason not in self.reasons:
            self.reasons.append(reason)


def _stale(records: Records, make: Maker, losses: Losses) -> Mask:
    """bool[records]: questions without an end whose answer is recorded, or can be missing.

    An answer takes two operations of the one asked. One alone may be the handling that goes on,
    which not every tracer tells before it ends.
    """
    asks = records.named(names.ACTOR_ASK) & make.open
    if not asks.any():
        return asks
    sender = make.objects.key(Space.TASK, names.ACTOR_SENDER)
    rows = records.numbers(names.ACTOR_ANSWERED_SEQ) >= 0
    seq = records.numbers(names.ACTOR_SENDER_SEQ)
    answered = set(zip(sender[rows].tolist(), seq[rows].tolist(), strict=True))
    actor, asked = (make.objects.key(Space.MAILBOX, k) for k in (names.ACTOR_ID, names.ACTOR_ASKED))
    gaps = losses.gaps
    many = gaps.task[gaps.missing > 1]
    lives = np.unique(np.stack([actor, make.task])[:, (actor >= 0) & (make.task >= 0)], axis=1)
    unseen = ~np.isin(asked, lives[0]) | np.isin(asked, lives[0][np.isin(lives[1], many)])
    stale = asks & unseen & losses.lossy[records.process]
    for ask in np.flatnonzero(asks).tolist():
        stale[ask] |= (int(make.task[ask]), int(make.seq[ask])) in answered
    return stale
