"""Codes of `channel`: messages that got lost, doubled, reordered or stuck."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Severity

CODES: Final[dict[str, Code]] = {
    "channel.lost": Code(
        Severity.ERROR,
        "a message was sent and can no longer be received",
        "Its sender was told that the channel had taken it, and nobody will ever see it.",
        "Drain the channel after it is closed, and let receivers end only when it is empty; or let "
        "the sender wait for an answer.",
    ),
    "channel.duplicate": Code(
        Severity.ERROR,
        "one message was received twice",
        "Each message of a point-to-point channel is for one receiver: whoever acts on it acts "
        "twice.",
        "Look for a receiver that takes without removing, or a sender that retries; make the "
        "handling idempotent.",
    ),
    "channel.reordered": Code(
        Severity.ERROR,
        "messages of one sender reached one receiver in another order",
        "Between one sender and one receiver the order is promised: a later state may be "
        "overwritten by an earlier one.",
        "Look for retries, priorities, or several ways between the two.",
    ),
    "channel.stalled": Code(
        Severity.ERROR,
        "tasks wait for each other at channels and none can go on",
        "Each of them waits on a full or an empty channel whose other end only the others use; "
        "whoever needs them hangs as well.",
        "Give one channel room, or let one task select between sending and receiving.",
    ),
    "channel.starved_receiver": Code(
        Severity.WARNING,
        "a receiver waits for a message that nobody is left to send",
        "All tasks that sent on the channel have ended: it will wait for ever, and keeps what it "
        "holds.",
        "Close the channel when the last sender ends, or wait with a time-out.",
    ),
    "channel.abandoned_sender": Code(
        Severity.WARNING,
        "a sender waits for a receiver, and all receivers have ended",
        "There is no room for its message and nobody to make some: it will wait for ever, and "
        "keeps what it holds.",
        "Cancel the senders, or close the channel, when the last receiver ends.",
    ),
    "channel.growth": Code(
        Severity.WARNING,
        "a channel fills faster than it is emptied",
        "As long as this goes on, memory and the delay of each message grow with it.",
        "Bound the channel so that senders wait, or add receivers.",
    ),
    "channel.use_after_close": Code(
        Severity.ERROR,
        "something was sent on a closed channel",
        "The message reaches nobody; the sender gets an error in its place.",
        "Let only the last sender close the channel, once it has sent everything.",
    ),
    "channel.starved_branch": Code(
        Severity.WARNING,
        "a branch of a select was ready many times and never taken",
        "What comes over that channel is not handled while the others are busy.",
        "Choose fairly among the ready branches, or handle that channel by a task of its own.",
    ),
    "channel.out_of_scope": Code(
        Severity.NOTE,
        "a restricted name was used by a task that had not been given it",
        "The name came some way that no trace shows, such as a global variable: who else has it, "
        "and what must come before what, cannot be told.",
        "Send the name over a channel, or hand it to the task when it is started.",
    ),
}
