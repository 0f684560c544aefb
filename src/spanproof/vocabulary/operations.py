"""The names under which operations on shared objects are recorded, on whatever span they are.

Decides the spelling, once, for those who write it and those who read it, and what each attribute
says. A client span of a database or an RPC has most of it in OpenTelemetry's conventions; what
those leave out (the answer, above all) is said by these. Refuses to know what a level means.
"""

from __future__ import annotations

from typing import Final

PREFIX: Final = "spanproof.history."

ID: Final = "spanproof.history.id"
OBJECT: Final = "spanproof.history.object"
INITIAL: Final = "spanproof.history.initial"
COMPLETE: Final = "spanproof.history.complete"
LEVEL: Final = "spanproof.history.level"
SETTLING: Final = "spanproof.history.settling_ns"
SESSION: Final = "spanproof.history.session"
KEY: Final = "spanproof.history.key"
FUNCTION: Final = "spanproof.history.function"
ARGUMENT: Final = "spanproof.history.argument"
RESULT: Final = "spanproof.history.result"
OUTCOME: Final = "spanproof.history.outcome"
HEARD: Final = "spanproof.history.heard"
TRANSACTION: Final = "spanproof.history.transaction"

_RECOMMENDED: Final = "recommended"
_SAID_ONCE: Final = "if not said elsewhere"

LEVELS: Final = {
    FUNCTION: "required, but for transactions",
    TRANSACTION: "required for transactions",
    OBJECT: _SAID_ONCE,
    KEY: "if there is more than one object",
    ARGUMENT: "if it has one",
    RESULT: "if it has one; without it nothing is said of the answer",
    SESSION: _RECOMMENDED,
    OUTCOME: "if the span's status does not say it",
    HEARD: "for strong eventual consistency",
    ID: "if there are several histories",
    INITIAL: "if it is not what the object usually holds",
    COMPLETE: "if so",
    LEVEL: "if one was promised",
    SETTLING: "if one was promised",
}
"""How much each is needed, in the words of the conventions."""

MEANINGS: Final = {  # attribute: (type, what it says, example)
    ID: ("string", "the history that the operation is part of", "orders"),
    OBJECT: ("string", "what the operation was asked of: register, kv, queue, …", "register"),
    INITIAL: ("any", "what every object of the history holds at first", "0"),
    COMPLETE: (
        "boolean",
        "no operation is missing, so that a value without a write is a violation",
        "true",
    ),
    LEVEL: ("string", "the level that clients were promised", "linearizable"),
    SETTLING: (
        "int",
        "so long after the last write, every replica has heard of it",
        "5000000000",
    ),
    SESSION: ("string", "the client, which asks one thing at a time", "client-7"),
    KEY: ("string", "which object", "cart:17"),
    FUNCTION: ("string", "what was asked, by the object's own word", "write"),
    ARGUMENT: ("any", "with what; of a `cas` both, what is expected and what is written", "3"),
    RESULT: ("any", "what was answered; an empty value is nil", "3"),
    OUTCOME: (
        "string",
        "ok; fail: it certainly had no effect; info: the outcome is unknown",
        "info",
    ),
    HEARD: ("boolean", "it links to every update that had reached its replica", "true"),
    TRANSACTION: (
        "any[][]",
        "its operations in order, each r, w or append, a key and the value, if that is known",
        '[["r", "x", 0], ["w", "y", 1]]',
    ),
}
