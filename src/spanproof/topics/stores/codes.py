"""Codes of `consistency`: what a history does not allow its clients to rely on."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm

CODES: Final[dict[str, Code]] = {
    "consistency.linearizable": Code.of(
        Harm.ERROR,
        "not linearizable: no order that fits real time explains the answers",
        "A client got a stale value, or one that never existed. Anything that needs the newest "
        "state, such as a lock or a balance, can go wrong.",
        "Read from the leader or a quorum, or name the weaker level that the store promises.",
        flag="consistency",
    ),
    "consistency.sequential": Code.of(
        Harm.ERROR,
        "not sequentially consistent: no single order explains the answers",
        "Sessions saw operations in conflicting orders.",
        "Send all operations through one leader or log that orders them.",
        flag="consistency",
    ),
    "consistency.causal": Code.of(
        Harm.ERROR,
        "not causally consistent: a session saw a write but not one that it depends on",
        "A client can see a reply without the message that it answers.",
        "Send the versions that a session has seen with its requests, and let replicas wait for "
        "them.",
        flag="consistency",
    ),
    "consistency.session": Code.of(
        Harm.ERROR,
        "a session guarantee is broken, such as read-your-writes",
        "Users see their own changes vanish and come back.",
        "Keep a session on one replica, or send the last version that it has seen.",
        flag="consistency",
    ),
    "consistency.convergence": Code.of(
        Harm.ERROR,
        "writes have stopped, but clients still read different values",
        "Replicas may disagree forever: no further write will reconcile them.",
        "Resolve concurrent writes by the same rule on every replica.",
        flag="consistency",
    ),
    "consistency.isolation": Code.of(
        Harm.ERROR,
        "transactions violate their isolation level",
        "Sums can be wrong, updates can be lost, and two transactions together can break a "
        "constraint that each one checks.",
        "Raise the isolation level, or lock the rows that are read.",
        flag="consistency",
    ),
    "consistency.invariant": Code.of(
        Harm.ERROR,
        "an answer breaks an invariant, such as a bank's total",
        "Money, elements or counts appeared or vanished.",
        "Check the first wrong answer and the operations that overlap it.",
        flag="consistency",
    ),
    "consistency.mapping": Code.of(
        Harm.BROKEN_TRACE,
        "operations of one session overlap",
        "A session runs one operation at a time, so these come from several clients. Levels that "
        "depend on sessions are unknown.",
        "Name another attribute for the session in spanproof.toml.",
        flag="consistency",
    ),
}
