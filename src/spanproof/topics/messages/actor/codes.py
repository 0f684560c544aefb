"""Codes of `actor`: supervision, mailboxes, and questions in a circle."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Severity

CODES: Final[dict[str, Code]] = {
    "actor.supervision": Code(
        Severity.ERROR,
        "a supervisor did not do what its strategy says",
        "Children that depend on each other are left in a state that no start would have brought "
        "about, or a limit that was to end it all does not hold.",
        "Compare what was expected with what was recorded, in the evidence, and mend the "
        "supervisor.",
    ),
    "actor.never_recovers": Code(
        Severity.ERROR,
        "a supervisor gave up, and nobody took over",
        "Its children are gone, and what they did is done by nobody.",
        "Put it under a supervisor that can replace what the child depends on, or let the process "
        "end, so that it is started anew.",
    ),
    "actor.restart_storm": Code(
        Severity.ERROR,
        "a supervisor restarts its children again and again",
        "Restarting does not remove the cause, and each round costs the children's state and "
        "their messages.",
        "Read the reasons in the evidence: mend the cause, or let the children wait before they "
        "try again.",
    ),
    "actor.ask_cycle": Code(
        Severity.ERROR,
        "actors ask each other in a circle and wait",
        "Each waits for an answer that only comes once its own is given: all hang until one gives "
        "up.",
        "Send instead of asking in one of the places, and handle the answer as a message.",
    ),
    "actor.starvation": Code(
        Severity.WARNING,
        "actors had messages and were not run, because another one was",
        "One actor held the event loop: all others in it waited, and so did whoever waits for "
        "their answers.",
        "Move what computes for long into a thread or a process, or let it pause in between.",
    ),
    "actor.mailbox_growth": Code(
        Severity.WARNING,
        "a mailbox fills faster than it is emptied",
        "Messages wait ever longer, and memory grows until the process is killed.",
        "Give the mailbox a capacity, so that senders wait, or spread the work over more actors.",
    ),
    "actor.dead_letter": Code(
        Severity.WARNING,
        "messages were sent to an actor that is not there",
        "Nobody handled them, and whoever told them was not told.",
        "Watch the actor, ask instead of telling, or let it drain its mailbox before it stops.",
    ),
}
