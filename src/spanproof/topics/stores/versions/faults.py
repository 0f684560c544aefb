"""Anomalies of one or two transactions, which no order of versions can mend.

Decides which level each of them breaks first, and says them in words.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

from spanproof.topics.stores.versions.observed import Fault, Versions
from spanproof.topics.stores.versions.sentences import Teller


class Kind(NamedTuple):
    """`breaks`: the weakest levels that forbid it."""

    breaks: tuple[str, ...]
    words: Callable[[Teller, Fault], str]


def shown_by(versions: Versions, name: str) -> tuple[int, ...]:
    """The operations that are enough to see it, the accused first."""
    _times, accused, other = versions.faults[name]
    if name == "thin air":
        return (accused,)
    if name != "non-repeatable read":
        return accused, other
    found = versions.seen[[accused, other]].tolist()
    return accused, *(version for version in found if version < versions.owner.size)


def _duplicate(tell: Teller, fault: Fault) -> str:
    return f"{tell.who(fault.accused)}, which contains {tell.value(fault.other)} twice"


def _incompatible(tell: Teller, fault: Fault) -> str:
    return (
        f"{tell.who(fault.accused)} and {tell.who(fault.other)}: neither list is a prefix of the "
        "other"
    )


def _torn(tell: Teller, fault: Fault) -> str:
    written, writer = tell.value(fault.other), tell.owner(fault.other)
    return (
        f"{tell.who(fault.accused)}, which has {written} but not the element that T{writer} "
        "appended just before it"
    )


def _aborted(tell: Teller, fault: Fault) -> str:
    return f"{tell.who(fault.accused)}, but {tell.who(fault.other)} and aborted"


def _dirty(tell: Teller, fault: Fault) -> str:
    value, writer = tell.value(fault.other), tell.name(tell.owner(fault.other))
    return (
        f"{tell.who(fault.accused)}, in which other elements follow {value}, although its writer "
        f"{writer} aborted"
    )


def _internal(tell: Teller, fault: Fault) -> str:
    when = "had" if fault.other < fault.accused else "only later"
    return f"{tell.who(fault.accused)}, but it {when} {tell.did(fault.other)}"


def _intermediate(tell: Teller, fault: Fault) -> str:
    key = tell.key_in_text(fault.other)
    return f"{tell.who(fault.accused)}, but {tell.who(fault.other)} and then wrote {key} again"


def _unrepeatable(tell: Teller, fault: Fault) -> str:
    return f"{tell.who(fault.accused)} after it had {tell.did(fault.other)}"


def _lost(tell: Teller, fault: Fault) -> str:
    a, b = tell.who(fault.other), tell.who(fault.accused)
    return f"{a} and {b}, after both had read the same version of {tell.key_in_text(fault.accused)}"


_EVERY: Final = ("read-uncommitted",)
_COMMITTED: Final = ("read-committed",)
_ISOLATED: Final = ("snapshot-isolation", "repeatable-read")
KINDS: Final = {
    "thin air": Kind(_EVERY, Teller.thin_air),
    "duplicate elements": Kind(_EVERY, _duplicate),
    "incompatible order": Kind(_EVERY, _incompatible),
    "torn append": Kind(_EVERY, _torn),
    "dirty update": Kind(_COMMITTED, _dirty),
    "G1a": Kind(_COMMITTED, _aborted),
    "internal": Kind(_COMMITTED, _internal),
    "G1b": Kind(_COMMITTED, _intermediate),
    "non-repeatable read": Kind(_ISOLATED, _unrepeatable),
    "lost update": Kind(_ISOLATED, _lost),
}
