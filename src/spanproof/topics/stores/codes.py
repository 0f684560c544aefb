"""Codes of `consistency`: what a history does not allow its clients to rely on."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Severity

CODES: Final[dict[str, Code]] = {
    "consistency.linearizable": Code(
        Severity.ERROR,
        "no moments at which the operations took effect explain their answers",
        "A client was told something that was already over, or that never was: what is built on "
        "the newest state, such as a lock or a balance, goes wrong.",
        "Read from the leader or a quorum, or ask for a weaker level if that is what was promised.",
    ),
    "consistency.sequential": Code(
        Severity.ERROR,
        "no single order of the operations explains their answers",
        "Sessions saw events in orders that exclude each other.",
        "Send the operations of one object through one place that orders them.",
    ),
    "consistency.causal": Code(
        Severity.ERROR,
        "an effect was seen without its cause",
        "An answer was read by somebody who did not get to see the question.",
        "Carry what a session has seen with its requests, and let a replica wait until it has it.",
    ),
    "consistency.session": Code(
        Severity.ERROR,
        "a session went back behind what it had seen or written itself",
        "Users see their own changes vanish and come back.",
        "Keep a session on one replica, or carry the last version that it has seen.",
    ),
    "consistency.convergence": Code(
        Severity.ERROR,
        "writing has stopped, and clients do not read the same",
        "Replicas may disagree for ever: nothing is left that would bring them together.",
        "Decide between concurrent writes by a rule that every replica follows.",
    ),
    "consistency.isolation": Code(
        Severity.ERROR,
        "transactions saw each other as their isolation level forbids",
        "Sums do not add up, updates are lost, and rules that each transaction keeps are broken "
        "by two at once.",
        "Raise the isolation level, or lock what was read: the evidence names the anomaly.",
    ),
    "consistency.invariant": Code(
        Severity.ERROR,
        "what every answer should keep to was broken",
        "Money, elements or counts appeared or vanished.",
        "Look at the first answer that is off, and at what ran beside it.",
    ),
    "consistency.mapping": Code(
        Severity.WARNING,
        "operations of one session overlap",
        "A session does one thing after the other, so what was taken for a session is none; "
        "nothing is said about sessions.",
        "Name another attribute for the session in spanproof.toml.",
    ),
}
