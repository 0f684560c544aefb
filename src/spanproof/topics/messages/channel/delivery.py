"""Messages that came twice, came in another order, or went to a closed channel."""

from __future__ import annotations

import numpy as np

from spanproof.topics.messages.channel.traffic import Traffic
from spanproof.topics.messages.shape import Fault, Shape

__all__ = ["duplicate", "reordered", "use_after_close"]


def duplicate(traffic: Traffic) -> Shape:
    """Receives of a message that somebody (of a broadcast: the same reader) had received before."""
    received = traffic.received
    key, reader = traffic.message[received], traffic.reader[received]
    order = np.lexsort((traffic.end[received], reader, key))
    again = (np.diff(key[order]) == 0) & (np.diff(reader[order]) == 0)

    def tell(at: int) -> Fault:
        first, second = (int(received[order[i]]) for i in (at, at + 1))
        who, channel = [traffic.task_name(i) for i in (first, second)], traffic.channel_id(second)
        by = " and ".join(who) if who[0] != who[1] else f"{who[0]}, twice"
        return Fault(
            f"a message on {channel} was received by {by}",
            traffic.rows(second, first, int(traffic.origin[order[at]])),
            {"channel": channel, "message": int(traffic.number[second]), "receivers": who},
        )

    return Shape(np.flatnonzero(again), tell)


def reordered(traffic: Traffic) -> Shape:
    """Receives directly after that of a later message from the same sender, by the same task.

    The sender's own numbers say what is later, else the channel's.
    """
    known = traffic.origin >= 0
    received, sends = traffic.received[known], traffic.origin[known]
    known = traffic.known[sends] & traffic.known[received] & (traffic.seq[received] >= 0)
    received, sends = received[known], sends[known]
    own = traffic.sender_seq[sends]
    number = own if (own >= 0).all() else traffic.number[sends]
    groups = (
        traffic.task[sends],
        traffic.task[received],
        traffic.reader[received],
        traffic.channel[received],
    )
    order = np.lexsort((traffic.seq[received], *groups))
    falls = np.diff(number[order]) < 0
    for group in groups:
        falls &= np.diff(group[order]) == 0

    def tell(at: int) -> Fault:
        later, earlier = int(order[at]), int(order[at + 1])
        sender, receiver = (traffic.task_name(i[earlier]) for i in (sends, received))
        channel, message, after = (
            traffic.channel_id(received[earlier]),
            int(number[earlier]),
            int(number[later]),
        )
        return Fault(
            f"on {channel}, {receiver} received message {message:,} from {sender} after message "
            f"{after:,}",
            traffic.rows(received[earlier], received[later], sends[earlier], sends[later]),
            {
                "channel": channel,
                "sender": sender,
                "receiver": receiver,
                "message": message,
                "after": after,
            },
        )

    return Shape(np.flatnonzero(falls), tell)


def use_after_close(traffic: Traffic) -> Shape:
    """Sends that a closed channel refused, or that it took all the same."""
    closes = np.flatnonzero(traffic.close)
    close = np.full(traffic.n_channels, -1, np.int64)
    close[traffic.channel[closes[::-1]]] = closes[::-1]  # the first of each channel
    of_send = close[traffic.channel]
    taken = (of_send >= 0) & (traffic.number[of_send] >= 0)
    taken &= traffic.number > traffic.number[of_send]

    def tell(send: int) -> Fault:
        closed, channel = int(of_send[send]), traffic.channel_id(send)
        sender, closer = traffic.task_name(send), traffic.task_name(closed)
        waited = closed >= 0 and bool(traffic.start[send] < traffic.start[closed])
        did = "was still waiting to send" if waited else "sent"
        by = f"{closer} had closed" if closed >= 0 else "was closed"
        return Fault(
            f"{sender} {did} on {channel}, which {by}",
            traffic.rows(send, closed),
            {"channel": channel, "sender": sender, "closed_by": closer, "waited": waited},
        )

    return Shape(np.flatnonzero(traffic.send & (traffic.refused | taken)), tell)
