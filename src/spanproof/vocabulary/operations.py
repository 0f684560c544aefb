"""The names under which operations on shared objects are recorded, on whatever span they are.

Decides the spelling, once, for those who write it and those who read it, and what each attribute
says. A client span of a database or an RPC has most of it in OpenTelemetry's conventions; what
those leave out (the answer, above all) is said by these. Refuses to know what a level means.
"""

from __future__ import annotations

from typing import Final

ID: Final = "spanproof.history.id"
OBJECT: Final = "spanproof.history.object"
INITIAL: Final = "spanproof.history.initial"
COMPLETE: Final = "spanproof.history.complete"
UNIQUE: Final = "spanproof.history.unique"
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
_SAID_ONCE: Final = "if not given elsewhere"

LEVELS: Final = {
    FUNCTION: "required, except for transactions",
    TRANSACTION: "required for transactions",
    OBJECT: _SAID_ONCE,
    KEY: "if there is more than one object",
    ARGUMENT: "if it has one",
    RESULT: "if it has one; without it, the result is unknown",
    SESSION: _RECOMMENDED,
    OUTCOME: "if the span's status does not show it",
    HEARD: "for strong eventual consistency",
    ID: "if there are several histories",
    INITIAL: "if it differs from the object's default",
    COMPLETE: "if true",
    UNIQUE: "if true",
    LEVEL: "if one was promised",
    SETTLING: "if one was promised",
}
"""How much each is needed, in the words of the conventions."""

MEANINGS: Final = {  # attribute: (type, what it says, example)
    ID: ("string", "the history that the operation is part of", "orders"),
    OBJECT: ("string", "the type of the object: register, kv, queue, …", "register"),
    INITIAL: ("any", "the initial value of every object in the history", "0"),
    COMPLETE: (
        "boolean",
        "no operation is missing, so that a value without a write is a violation",
        "true",
    ),
    UNIQUE: (
        "boolean",
        "no key gets an earlier value again, so that a stale read fails a window of the run",
        "true",
    ),
    LEVEL: ("string", "the level that clients were promised", "linearizable"),
    SETTLING: (
        "int",
        "the time after the last write by which every replica has received it",
        "5000000000",
    ),
    SESSION: ("string", "the client, which runs one operation at a time", "client-7"),
    KEY: ("string", "the key of the object", "cart:17"),
    FUNCTION: ("string", "the name of the operation", "write"),
    ARGUMENT: ("any", "the argument; for a `cas`, both the expected and the new value", "3"),
    RESULT: ("any", "the result; an empty value means nil", "3"),
    OUTCOME: (
        "string",
        (
            "`ok`, `fail` if the operation certainly had no effect, or `info` if the outcome is "
            "unknown"
        ),
        "info",
    ),
    HEARD: ("boolean", "the span links to every update that had reached its replica", "true"),
    TRANSACTION: (
        "any[][]",
        (
            "the transaction's operations in order. Each is r, w or append, a key, and the value "
            "if it is known"
        ),
        '[["r", "x", 0], ["w", "y", 1]]',
    ),
}
