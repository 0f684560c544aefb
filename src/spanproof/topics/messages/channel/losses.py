"""What the counts of channels show to be missing, beyond what those of tasks do.

Decides on which channels silence proves nothing. Refuses to know what is wrong with any.
"""

from __future__ import annotations

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.execution.losses import Losses
from spanproof.execution.numbering import dense
from spanproof.findings.durations import plural
from spanproof.topics.messages.channel.traffic import Traffic
from spanproof.vocabulary import concurrency as names

__all__ = ["Missing"]


class Missing:
    """O(n log n).

    whole    bool[n]  nothing is known to be missing of its process, nor an id on its channel
    reasons           what is missing
    """

    def __init__(self, traffic: Traffic) -> None:
        records, sent, received = traffic.records, traffic.sent, traffic.received
        uses = records.named(names.CHANNEL_SEND) | records.named(names.CHANNEL_RECV)
        losses = Losses(records, traffic.make, uses & ~(traffic.send | traffic.receive))
        for what, rows in (
            ("sends", _counted_more(traffic.channel, uses | traffic.close, traffic.number, sent)),
            ("sends", received[traffic.origin < 0]),
            ("receives", _given_out(traffic)),
            ("receives", _gone(traffic)),
        ):
            losses.note(rows, f"{what} are missing")
        self.reasons = [str(losses)] if losses.lossy.any() else []
        nameless = uses & traffic.through & (traffic.message < 0)
        if n := int(nameless.sum()):
            self.reasons.append(
                f"the message has no number or id ({names.MESSAGE_SEQ}, {names.MESSAGE_ID}) in "
                f"{plural(n, 'span')}, so sends and receives cannot be matched"
            )
        self.whole: Mask = ~losses.lossy[records.process]
        self.whole &= ~traffic.any_of(nameless)[traffic.channel]


def _given_out(traffic: Traffic) -> Int64:
    """Receives that count more messages than were received, of a broadcast by their reader."""
    outlet = dense(traffic.channel, traffic.reader)
    given = traffic.records.numbers(names.MESSAGE_RECEIVE_SEQ)
    return _counted_more(outlet, traffic.receive, given, traffic.received)


def _gone(traffic: Traffic) -> Int64:
    """Sends and closes by whose depth more messages had left than were received.

    Where a later message was received, or the end, the channel itself may have lost them.
    """
    last = np.zeros(traffic.n_channels, np.int64)
    np.maximum.at(last, traffic.channel[traffic.received], traffic.number[traffic.received])
    gone = traffic.number - traffic.depth
    says = (traffic.send | traffic.close) & (traffic.depth >= 0) & ~traffic.broadcast
    says &= ~traffic.any_of(traffic.receive & traffic.refused)[traffic.channel]
    return np.flatnonzero(says & (gone > last[traffic.channel]))


def _counted_more(chain: Int64, counts: Mask, number: Int64, there: Int64) -> Int64:
    """Those that `counts` whose number is greater than how many of their chain are `there`."""
    n_there = np.bincount(chain[there], minlength=int(chain.max(initial=0)) + 1)
    return np.flatnonzero(counts & (number > n_there[chain]))
