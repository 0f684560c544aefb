"""What actors hand on: a message to its receiver, an answer to who asked.

Decides what came before the handling of a message, and before an ask went on. Refuses to know
mailboxes and supervision.
"""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from spanproof.execution.events import Op
from spanproof.execution.records import Records
from spanproof.execution.steps import Maker, Space, Steps
from spanproof.vocabulary import concurrency as names


def letters(records: Records, make: Maker) -> Iterator[Steps]:
    """Sending is an operation of the sender, though told by the span of the handling."""
    handle = records.named(names.ACTOR_HANDLE) | records.named(names.ACTOR_SIGNAL)
    sender = make.objects.key(Space.TASK, names.ACTOR_SENDER)
    seq = records.numbers(names.ACTOR_SENDER_SEQ)
    sent = handle & (sender >= 0) & (seq >= 0)
    if not sent.any():
        return
    mailbox = make.objects.key(Space.MAILBOX, names.ACTOR_ID)
    waited = np.maximum(records.numbers(names.WAIT_TIME_US), 0) * 1000
    own = np.arange(len(records))
    yield make(
        sent, 0, Op.POST, make.start - waited, task=sender, seq=seq, object=mailbox, signal=own
    )
    lost = records.has(names.RESULT, names.DEAD_LETTER) | records.has(names.RESULT, names.DROPPED)
    yield make(sent & ~lost, 1, Op.TAKE, make.start, object=mailbox, signal=own)

    # The answer ends the very operation that asked; the span of the handling tells both.
    answered = records.numbers(names.ACTOR_ANSWERED_SEQ)
    answers = sent & (answered >= 0)
    answer = make.objects.key(Space.ANSWER, names.ACTOR_ID)
    yield make(answers, 0, Op.POST, make.done, seq=answered, object=answer, signal=own)
    yield make(answers, 1, Op.TAKE, make.done, task=sender, seq=seq, object=answer, signal=own)
