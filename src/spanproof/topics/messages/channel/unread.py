"""What became of a topic's messages that a subscriber was to get, and was not seen to receive.

Each subscription is judged as `fate` judges a channel. What still waited when it unsubscribed is
lost too. No loss is what was declared: by a subscription that may miss messages, or by the event
`spanproof.message.dropped` on the send, or on the receive that follows the gap.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.execution.attributes import NONE
from spanproof.findings.durations import plural
from spanproof.table import views
from spanproof.topics.messages.channel.fate import (
    at_rest,
    ended,
    find_uncounted,
    may_drain,
    seen_until,
)
from spanproof.topics.messages.channel.subscriptions import subscriptions
from spanproof.topics.messages.channel.traffic import NUMBER_MAX, Traffic
from spanproof.topics.messages.shape import Fault, Shape
from spanproof.vocabulary import concurrency as names

__all__ = ["Unread"]

_NEVER: Final = np.iinfo(np.int64).max
_ROWS_MAX: Final = 10


class Unread:
    """g gaps: messages in a row that one subscriber did not receive. O(n log n).

    lost      bool[g]   the others were in flight, or may have been
    size      int64[g]  how many messages each has
    n_unsure            messages that only a receive which is not recorded can have taken
    """

    def __init__(self, traffic: Traffic, whole: Mask, *, complete: bool) -> None:
        """`whole`, bool[n]: where nothing is known to be missing; `complete`: nor is the end."""
        self._traffic = traffic
        self.lost, self.size, self.n_unsure = np.zeros(0, np.bool_), np.zeros(0, np.int64), 0
        if not traffic.broadcast.any():
            return
        self._subscriptions, self._subscriber = subscriptions(traffic)
        dropped = _say_dropped(traffic)
        sent = traffic.sent[~dropped[traffic.sent] & (traffic.number[traffic.sent] >= 0)]
        self._keys, once = np.unique(traffic.message[sent], return_index=True)
        self._sends = sent[once]
        of, begin, end, then = self._gaps()
        kept = (then < 0) | ~dropped[then]
        self._of, self._begin, self._end, self._then = of[kept], begin[kept], end[kept], then[kept]
        self._judge(whole, complete=complete)

    @property
    def n_in_flight(self) -> int:
        """Messages that are not known to be lost, once for each subscriber."""
        return int(self.size[~self.lost].sum())

    def _place(self, operation: Int64, number: Int64) -> Int64:
        """Where the sends after that number begin, of the operation's topic."""
        key = self._traffic.key(self._traffic.channel[operation], np.clip(number, 0, NUMBER_MAX))
        return np.searchsorted(self._keys, key, side="right")

    def _gaps(self) -> tuple[Int64, Int64, Int64, Int64]:
        """(subscription, begin and end among the sends, the receive that follows or −1)."""
        traffic, subscribed = self._traffic, self._subscriptions
        width = self._keys.size + 1  # subscribers lie one behind the other, each with all sends
        low, high = (
            subscribed.subscriber * width + self._place(subscribed.first, number)
            for number in (subscribed.after, subscribed.until)
        )
        rows = traffic.received[self._subscriber[traffic.received] >= 0]
        rows = rows[np.isin(traffic.message[rows], self._keys)]
        place = self._subscriber[rows] * width + np.searchsorted(self._keys, traffic.message[rows])
        taken, once = np.unique(place, return_index=True)
        begin = np.union1d(low, taken + 1)
        of = np.searchsorted(low, begin, side="right") - 1
        begin, of = begin[of >= 0], of[of >= 0]
        following = np.searchsorted(taken, begin)
        end = np.minimum(np.append(taken, _NEVER)[following], high[of])
        then = np.where(end < high[of], np.append(rows[once], NONE)[following], NONE)
        gap = begin < end
        return of[gap], begin[gap] % width, end[gap] % width, then[gap]

    def _judge(self, whole: Mask, *, complete: bool) -> None:
        traffic, last = self._traffic, self._then < 0
        first, left = self._subscriptions.first[self._of], self._subscriptions.left[self._of]
        channel, gone = traffic.channel[first], ended(traffic)
        close = np.full(traffic.n_channels, NONE, np.int64)
        close[traffic.channel[traffic.close]] = np.flatnonzero(traffic.close)
        self._closed = close[channel] >= 0
        self._stop = stop = np.where(last, np.where(left >= 0, left, close[channel]), NONE)

        # Who stops says how many messages waited: those before them were taken, if unseen.
        counted = (stop >= 0) & (traffic.depth[stop] >= 0) & (traffic.number[stop] >= 0)
        waited = self._place(first, traffic.number[stop] - np.maximum(traffic.depth[stop], 0))
        begin = np.where(counted, np.clip(waited, self._begin, self._end), self._begin)
        unseen = begin > self._begin
        self.n_unsure, self._begin = int((begin - self._begin).sum()), begin
        self.size = self._end - begin

        until, all_gone = self._receivers(gone)
        who = self._subscriber[first]
        next_step = np.where(last, left, self._then)
        passed = (next_step >= 0) & (traffic.end[next_step] <= until[who]) & whole[first]
        certain = passed | (counted & (left >= 0))
        deserted = (all_gone[who] | self._closed | (left >= 0)) & ~certain
        deserted &= (at_rest(traffic) & whole)[first]
        unsure = deserted & ~all_gone[who] & may_drain(traffic, gone)[channel] & (not complete)
        unsure |= deserted & unseen  # who took those may have taken the rest
        if traffic.records.is_window:  # a receive outside it may have taken them
            doubted = passed & find_uncounted(traffic)[channel] & ~(counted & (left >= 0))
            unsure, certain = deserted | doubted, certain & ~doubted
        self.n_unsure += int(self.size[unsure].sum())
        self.lost = (certain | (deserted & ~unsure)) & (self.size > 0)

    def _receivers(self, gone: Mask) -> tuple[Int64, Mask]:
        """Of each subscriber: (until when all who receive for it are known, they have ended)."""
        traffic, n = self._traffic, int(self._subscriber.max(initial=0)) + 1
        rows = np.flatnonzero(traffic.receive & (self._subscriber >= 0))
        who, task = self._subscriber[rows], traffic.task[rows]
        until = np.full(n, _NEVER)
        np.minimum.at(until, who, seen_until(traffic, gone)[task])
        return until, (until < _NEVER) & (np.bincount(who[~gone[task]], minlength=n) == 0)

    def shape(self) -> Shape:
        """One for each gap that nobody can receive any more."""
        return Shape(np.flatnonzero(self.lost), self._tell)

    def _tell(self, gap: int) -> Fault:
        traffic, stop = self._traffic, int(self._stop[gap])
        sends = self._sends[self._begin[gap] : self._end[gap]]
        first, last = (int(traffic.number[send]) for send in sends[[0, -1]])
        own = self._subscriptions.first[self._of[gap]]
        code = traffic.records.codes(names.CHANNEL_SUBSCRIBER)[own]
        subscriber = traffic.records.texts[int(code)].as_py()
        passed, left = bool(self._then[gap] >= 0), stop >= 0 and bool(traffic.unsubscribe[stop])
        closed = bool(self._closed[gap])
        if passed:
            why = "it received later ones"
        elif left:
            why = "it unsubscribed first"
        else:
            why = "the topic was closed first" if closed else "all its receivers have ended"
        channel = traffic.channel_id(int(sends[0]))
        return Fault(
            f"{subscriber} never received {plural(sends.size, 'message')} on {channel}: {why}",
            traffic.rows(*sends[:_ROWS_MAX].tolist(), stop),
            {
                "channel": channel,
                "subscriber": subscriber,
                "sender": traffic.task_name(int(sends[0])),
                "message": first,
                "last_message": last,
                "messages": int(sends.size),
                "passed_over": passed,
                "unsubscribed": left,
                "closed": closed,
            },
        )


def _say_dropped(traffic: Traffic) -> Mask:
    """bool[n]: operations whose span has the event of a message that was dropped on purpose."""
    rows = views.find_text(*traffic.table.codes("events", "name"), names.MESSAGE_DROPPED)
    says = np.zeros(len(traffic.table), np.bool_)
    says[traffic.table.numbers("events", "parent_id")[rows]] = True
    return says[traffic.records.span]
