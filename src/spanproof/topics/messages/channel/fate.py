"""What became of messages that nobody was seen to receive: lost, or in flight at the end.

Lost is what can be received no more. Either the channel's next message was received and every
known receiver went on after that, so that this one was passed over; or the process came to rest,
so that nobody can start a receiver any more, and all its receivers had ended, or it was closed and
none of them can have drained it unseen. A process whose operations are missing proves none of this.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.topics.messages.channel.traffic import Traffic
from spanproof.topics.messages.shape import Fault, Shape
from spanproof.vocabulary import concurrency as names

__all__ = ["Fate", "at_rest", "ended", "find_uncounted", "lost", "may_drain", "seen_until"]

_NEVER: Final = np.iinfo(np.int64).max


class Fate:
    """m messages that nobody was seen to receive; those of topics are `unread`'s.

    send      int64[m]  their sends
    passed    bool[m]   passed over by every receiver
    deserted  bool[m]   nobody is left to receive them
    unsure    bool[m]   the channel was closed, and its receivers' last operations may be missing
    outside   bool[m]   it would be lost, but a receive outside the window may have taken it
    """

    def __init__(self, traffic: Traffic, whole: Mask, *, complete: bool) -> None:
        """`whole`, bool[n]: where nothing is known to be missing; `complete`: nor is the end."""
        taken = np.isin(traffic.message[traffic.sent], traffic.message[traffic.received])
        self.send = traffic.sent[~taken & ~traffic.broadcast[traffic.sent]]
        none = np.zeros(self.send.size, np.bool_)
        self.passed = self.deserted = self.unsure = self.outside = none
        if not self.send.size:
            return
        channel = traffic.channel[self.send]
        gone, receivers = ended(traffic), traffic.receive & traffic.known
        until = np.full(traffic.n_channels, _NEVER - 1)
        np.minimum.at(
            until, traffic.channel[receivers], seen_until(traffic, gone)[traffic.task[receivers]]
        )
        self.passed = _next_received(traffic, self.send) <= until[channel]
        self.passed &= whole[self.send]
        unended = traffic.any_of(traffic.receive & ~gone[traffic.task])
        closed = traffic.any_of(traffic.close)
        over = (traffic.any_of(receivers) & ~unended) | closed
        self.deserted = over[channel] & (at_rest(traffic) & whole)[self.send]
        if not complete:
            self.unsure = self.deserted & ~self.passed & may_drain(traffic, gone)[channel]
            self.deserted &= ~self.unsure
        if traffic.records.is_window:
            seeming = self.lost | self.unsure
            self.passed &= ~find_uncounted(traffic)[channel]
            self.deserted, self.unsure, self.outside = none, none, seeming & ~self.passed

    @property
    def lost(self) -> Mask:
        """bool[m]: the others were in flight, or may have been."""
        return self.passed | self.deserted


def ended(traffic: Traffic) -> Mask:
    """bool[tasks]: known to have ended."""
    found = np.zeros(traffic.n_tasks, np.bool_)
    runs = traffic.records.named(names.TASK_RUN) & traffic.known & (traffic.end != 0)
    found[traffic.task[runs]] = True
    return found


def find_uncounted(traffic: Traffic) -> Mask:
    """bool[channels]: those that do not number their receives, so that a missing one is unseen."""
    uncounted = np.zeros(traffic.task.size, np.bool_)
    given = traffic.records.numbers(names.MESSAGE_RECEIVE_SEQ)
    uncounted[traffic.received] = given[traffic.received] < 0
    return traffic.any_of(uncounted)


def may_drain(traffic: Traffic, gone: Mask) -> Mask:
    """bool[channels]: those with a receiver that is not known to have stopped receiving.

    It has if it ended, was told that the channel is closed, or closed it as its last use of it.
    """
    rows = np.flatnonzero(traffic.receive | traffic.close)
    rows = rows[np.lexsort((traffic.seq[rows], traffic.task[rows], traffic.channel[rows]))]
    others = (np.diff(traffic.channel[rows]) != 0) | (np.diff(traffic.task[rows]) != 0)
    last = np.zeros(traffic.task.size, np.bool_)
    last[rows[np.append(others, True)[: rows.size]]] = True
    return traffic.any_of(last & traffic.receive & ~traffic.refused & ~gone[traffic.task])


def seen_until(traffic: Traffic, gone: Mask) -> Int64:
    """int64[tasks]: until when everything that each has done is known."""
    until = np.zeros(traffic.n_tasks, np.int64)
    np.maximum.at(until, traffic.task, np.maximum(traffic.start, traffic.end))
    until[gone] = _NEVER - 1
    return until


def _next_received(traffic: Traffic, sends: Int64) -> Int64:
    """int64[sends]: when the next message of the same channel that was received was; or never."""
    numbered = traffic.received[traffic.number[traffic.received] >= 0]
    received = numbered[np.argsort(traffic.message[numbered], kind="stable")]
    at = np.searchsorted(traffic.message[received], traffic.message[sends])
    following = np.append(received, 0)[at]
    same = (at < received.size) & (traffic.channel[following] == traffic.channel[sends])
    return np.where(same & (traffic.number[sends] >= 0), traffic.end[following], _NEVER)


def at_rest(traffic: Traffic) -> Mask:
    """bool[n]: in the operation's process nothing was going on when the recording ended."""
    process = traffic.records.process
    busy = np.zeros(int(process.max(initial=0)) + 1, np.bool_)
    busy[process[traffic.end == 0]] = True
    return ~busy[process]


def lost(traffic: Traffic, fate: Fate) -> Shape:
    """Messages that were sent and that nobody can receive any more."""
    closed = traffic.any_of(traffic.close)

    def tell(at: int) -> Fault:
        send, passed = int(fate.send[at]), bool(fate.passed[at])
        channel, sender = traffic.channel_id(send), traffic.task_name(send)
        was_closed = bool(closed[traffic.channel[send]])
        if passed:
            why = "later messages overtook it"
        elif was_closed:
            why = "the channel was closed with the message in it"
        else:
            why = "all its receivers have ended"
        return Fault(
            f"a message from {sender} on {channel} was never received: {why}",
            traffic.rows(send),
            {
                "channel": channel,
                "sender": sender,
                "message": int(traffic.number[send]),
                "passed_over": passed,
                "closed": was_closed,
            },
        )

    return Shape(np.flatnonzero(fate.lost), tell)
