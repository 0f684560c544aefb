"""Codes of `actor`: supervision, mailboxes, and questions in a circle."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm

CODES: Final[dict[str, Code]] = {
    "actor.supervision": Code.of(
        Harm.ERROR,
        "a supervisor did not follow its strategy",
        "Children that depend on each other are left in an inconsistent state, or the restart "
        "limit is not enforced.",
        "Compare `expected` with `recorded` in the evidence, and fix the supervisor.",
    ),
    "actor.never_recovers": Code.of(
        Harm.ERROR,
        "a supervisor gave up, and no other took over",
        "Its children are gone, and their work is no longer done.",
        "Add a supervisor above it, or let the process exit and restart.",
    ),
    "actor.restart_storm": Code.of(
        Harm.ERROR,
        "a supervisor keeps restarting its children",
        "Restarting does not remove the cause, and each restart loses the children's state and "
        "messages.",
        "Fix the reason for the failures, or add a delay before each retry.",
    ),
    "actor.ask_cycle": Code.of(
        Harm.ERROR,
        "actors wait for each other's replies in a cycle",
        "Each can reply only after it gets a reply, so all hang until one gives up.",
        "Replace one `ask` with a send, and handle the reply as a message.",
    ),
    "actor.starvation": Code.of(
        Harm.DAMAGE,
        "one actor kept others from running",
        "One actor blocked the event loop. The other actors waited, and so did their callers.",
        "Move long computations to a thread or process, or yield in between.",
    ),
    "actor.mailbox_growth": Code.of(
        Harm.DAMAGE,
        "a mailbox fills faster than it is emptied",
        "Messages wait longer and longer, and memory grows until the process is killed.",
        "Give the mailbox a capacity, or spread the work over more actors.",
    ),
    "actor.dead_letter": Code.of(
        Harm.DAMAGE,
        "messages for a stopped actor were lost",
        "No actor handled them, and `tell` reported no error.",
        "Watch the actor, use `ask`, or drain its mailbox before it stops.",
    ),
}
