"""Why a level is violated: the fewest operations that show it, the pattern's name, a sentence.

Decides wording. Refuses to know how a level is judged: it asks again about less.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final

from spanproof.findings import Verdict
from spanproof.history import History, operation
from spanproof.history.operations import NOTHING, Outcome
from spanproof.topics.stores.cores import minimal
from spanproof.topics.stores.decision import Answer, entry, violated
from spanproof.topics.stores.sessions.causal import CIRCLE
from spanproof.topics.stores.sessions.reads_writes import ReadsWrites, with_sources
from spanproof.topics.stores.sessions.result import Shown
from spanproof.vocabulary.consistency import GUARANTEES

Ask = Callable[[str, ReadsWrites], Shown]

FEW: Final = 64  # operations, to begin with
TOLD: Final = 12  # operations that a sentence can hold
# Of the operations that are left, the first level that they violate names the pattern.
PATTERNS: Final = {
    "weak-read-your-writes": (
        "own write missed",
        "a session must read its own write or a later one",
    ),
    "read-your-writes": (
        "own write missed",
        "a session must not read a value that it has overwritten",
    ),
    "monotonic-reads": (
        "non-monotonic read",
        "a session must not read a value that it has already seen overwritten",
    ),
    "monotonic-writes": (
        "writes out of order",
        "a client that sees a session's later write must see its earlier ones",
    ),
    "writes-follow-reads": (
        "reply before question",
        "a client that sees a write must see what the writer had read before",
    ),
    "cc": ("", "the read misses a write that causally precedes it"),
    "pram": ("writes out of order", "no order of all writes explains what this session read"),
    "cache": (
        "conflicting orders",
        "the reads require contradictory orders of the writes to one key",
    ),
    "ccv": ("CyclicCF", "no single order of the writes explains what the sessions read"),
    "cm": (
        "CyclicHB",
        "no order of the writes that respects causality explains this session's reads",
    ),
    "sequential": ("no common order", "no single order of these operations explains all answers"),
}
JOINT: Final = (
    "guarantees in conflict",
    "each guarantee alone allows that, but no order of the writes satisfies all of them",
)


def explained(history: History, level: str, told: ReadsWrites, shown: Shown, ask: Ask) -> Answer:
    """The answer "violated", with a core of which no operation can be left out.

    The accused is the read that was answered last: until then, all could be explained.
    """

    def violates(rows: Sequence[int]) -> bool:
        return ask(level, with_sources(told, rows)).verdict is Verdict.VIOLATED

    accused, few = shown.accused.tolist(), FEW
    while few < len(accused) and not violates(accused[:few]):
        few *= 4
    core = minimal(sorted(accused[:few]), violates)
    least = with_sources(told, core.kept)
    name, why = _pattern(level, least, ask)
    rows = tuple(least.row.tolist())
    reads = least.row[least.seen != NOTHING].tolist()
    last = max(reads or rows, key=lambda row: (history.returned[row], history.invoke[row], row))
    return violated(
        level, shown.algorithm, f"{_story(history, rows)}: {why}",
        (last, *(row for row in rows if row != last)), anomaly=name, evidence={"least": core.least},
    )  # fmt: skip


def out_of_thin_air(history: History, told: ReadsWrites, read: int) -> Answer:
    """A read (an access) of what nobody wrote; the level is still to be filled in."""
    row, key, seen = int(told.row[read]), int(told.key[read]), int(told.seen[read])
    failed = (
        (history.outcome == Outcome.FAIL)
        & (history.key == key)
        & ((history.arg == seen) | (history.new == seen))
    )
    failed &= history.ret == NOTHING
    rows = (row, *failed.nonzero()[0][:1].tolist())
    if len(rows) > 1:
        why, name = "that write failed, and no other operation wrote the value", "aborted read"
    else:
        why, name = "no client wrote that value", "ThinAirRead"
    return violated("", "values", f"{_story(history, rows)}: {why}", rows, anomaly=name)


def _pattern(level: str, least: ReadsWrites, ask: Ask) -> tuple[str, str]:
    """The weakest promise that these operations break, and what it would have asked of them."""
    if ask("cc", least).algorithm == CIRCLE:
        return "CyclicCO", "each of these operations would have to come before itself"
    for weaker, (name, why) in PATTERNS.items():
        if level not in PATTERNS and weaker not in GUARANTEES:
            return JOINT
        if weaker == "read-your-writes" and level != weaker:  # others have their own name for it
            continue
        if weaker == level or ask(weaker, least).verdict is Verdict.VIOLATED:
            return name or _missed(least), why
    return "", ""


def _missed(least: ReadsWrites) -> str:
    """The name that Bouajjani et al. 2017 give to a read that its own causes contradict."""
    initial = ((least.seen == least.initial) & (least.seen != NOTHING)).any()
    return "WriteCOInitRead" if initial else "WriteCORead"


def _story(history: History, rows: Sequence[int]) -> str:
    """What each session did, in its order: "session A wrote x = 1, then y = 1; session B …"."""
    parts: dict[str, list[str]] = {}
    for row in rows[:TOLD]:
        who, what = _told(history, row)
        parts.setdefault(who, []).append(what)
    if len(rows) > TOLD:
        parts["and"] = [f"{len(rows) - TOLD} more operations"]
    return "; ".join(f"{who} {', then '.join(did)}" for who, did in parts.items())


def _told(history: History, row: int) -> tuple[str, str]:
    op = operation(history, row)
    key, value = op.key, op.arg
    if history.object == "kv":
        key, value = op.arg if isinstance(op.arg, list) else (op.arg, None)
    name = "the value" if key is None else key
    who = f"session {op.process}"
    if op.f in {"read", "get"}:
        return who, f"read {entry(key, _value(op.ret))}"
    if op.f == "cas":
        return who, f"changed {name} from {_value(op.arg[0])} to {_value(op.arg[1])}"
    if op.f == "delete":
        return who, f"deleted {name}"
    return who, f"wrote {entry(key, _value(value))}"


def _value(value: Any) -> str:
    text = "nil" if value is None else str(value)
    return text if len(text) <= 40 else text[:39] + "…"
