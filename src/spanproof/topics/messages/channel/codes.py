"""Codes of `channel`: messages that got lost, doubled, reordered or stuck."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm

CODES: Final[dict[str, Code]] = {
    "channel.lost": Code.of(
        Harm.ERROR,
        "a message was sent and can no longer be received",
        "The send succeeded, but no receiver will get the message.",
        "Drain the channel after closing it, or let the sender wait for a reply.",
    ),
    "channel.duplicate": Code.of(
        Harm.ERROR,
        "one message was received twice",
        "A point-to-point channel should deliver each message once. This one may be handled twice.",
        "Look for a sender that retries, and make the handler idempotent.",
    ),
    "channel.reordered": Code.of(
        Harm.ERROR,
        "a receiver got one sender's messages out of order",
        "A channel promises order between one sender and one receiver. An earlier state may "
        "overwrite a later one.",
        "Look for retries, priorities, or several routes between the two.",
    ),
    "channel.stalled": Code.of(
        Harm.ERROR,
        "deadlock: tasks wait for each other on channels",
        "Each waits on a full or empty channel whose other end only the others use. Tasks that "
        "need them hang too.",
        "Give one channel more capacity, or select between sending and receiving.",
    ),
    "channel.starved_receiver": Code.of(
        Harm.DAMAGE,
        "a receiver waits, but all senders have ended",
        "The receiver will wait forever, and keeps its resources.",
        "Close the channel when the last sender ends, or wait with a time-out.",
        absence=("waiting receiver", "served by a task outside the window"),
    ),
    "channel.abandoned_sender": Code.of(
        Harm.DAMAGE,
        "a sender waits, but all receivers have ended",
        "The channel has no capacity for the message. The sender will wait forever, and keeps its "
        "resources.",
        "Cancel the senders, or close the channel, when the last receiver ends.",
        absence=("waiting sender", "served by a task outside the window"),
    ),
    "channel.growth": Code.of(
        Harm.DAMAGE,
        "a channel fills faster than it is emptied",
        "As long as this goes on, memory and the delay of each message grow with it.",
        "Bound the channel so that senders wait, or add receivers.",
    ),
    "channel.use_after_close": Code.of(
        Harm.ERROR,
        "a task sent on a closed channel",
        "The message is not delivered, and the sender gets an error.",
        "Let only the last sender close the channel, once it has sent everything.",
    ),
    "channel.starved_branch": Code.of(
        Harm.DAMAGE,
        "a branch of a select was ready many times and never taken",
        "That channel's messages are not handled while the others are busy.",
        "Choose fairly among ready branches, or give that channel its own task.",
    ),
    "channel.out_of_scope": Code.of(
        Harm.MINOR,
        "a task used a private channel that it was never given",
        "The task got the name in an untraced way, such as a global variable. The trace cannot "
        "show which other tasks have it, or in what order they ran.",
        "Send the name over a channel, or pass it to the task at its start.",
    ),
}
