"""How spans become operations: what a `[history.NAME]` of `spanproof.toml` says, as data.

Decides what can be said. Refuses to know files, and how any of it is carried out.
"""

from __future__ import annotations

from collections.abc import Mapping as Map
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

from spanproof.errors import UsageError
from spanproof.history.operations import Assumed

ATTRIBUTE: Final = "attr"
RESOURCE: Final = "resource"
EVENT: Final = "event"
FIELD: Final = "span"
WORD: Final = "word"
FIELDS: Final = ("name", "kind", "status", "message", "trace", "parent")
_HINT: Final = (
    "write attr:KEY, resource:KEY, event:NAME/attr:KEY, word:N/attr:KEY or span:"
    + "|".join(FIELDS)
    + "; join several with + to form one name"
)


class Part(NamedTuple):
    """One place at which a span has a value.

    of    ATTRIBUTE or RESOURCE: `key` is the attribute. EVENT: that of the last event called
          `about`. WORD: word number `about`, from 0, of an attribute that is a command; with a $
          behind, only if it is the last. FIELD: `key` is one of FIELDS
    """

    of: str
    key: str
    about: str = ""

    def __str__(self) -> str:
        if self.of in (EVENT, WORD):
            return f"{self.of}:{self.about}/{ATTRIBUTE}:{self.key}"
        return f"{self.of}:{self.key}"


Source = tuple[Part, ...]
"""Values that make one name together; mostly it is one."""


def source(text: str) -> Source:
    """What `attr:session.id` or `resource:host.name+attr:thread.id` names. Raises UsageError."""
    return tuple(_part(part, text) for part in text.split("+"))


def _part(text: str, whole: str) -> Part:
    of, colon, key = text.strip().partition(":")
    if colon and key and of in (ATTRIBUTE, RESOURCE):
        return Part(of, key)
    if of == FIELD and key in FIELDS:
        return Part(of, key)
    if of in (EVENT, WORD):
        about, slash, rest = key.partition(f"/{ATTRIBUTE}:")
        digits = about.removesuffix("$")
        number = digits.isascii() and digits.isdigit() and len(digits) < 4
        if slash and about and rest and (of == EVENT or number):
            return Part(of, rest, about)
    raise UsageError(f"{whole!r} is not a field or attribute of a span", _HINT)


class Condition(NamedTuple):
    """The value is one of these: texts may have * and ?; others are equal, or are no condition."""

    part: Part
    accepted: tuple[Any, ...]


Predicate = tuple[Condition, ...]
"""All of them hold."""


class Outcomes(NamedTuple):
    """What a span in error means, by the first that applies: `ok`, `fail`, `info`, then the table
    of outcomes.py, then `default`."""

    ok: tuple[Condition, ...] = ()
    fail: tuple[Condition, ...] = ()
    info: tuple[Condition, ...] = ()
    default: str = "info"


BY_TABLE: Final = Outcomes()


class Grouping(NamedTuple):
    """Which spans are one transaction.

    id      what those of one share; none: those between `begin` and `commit` under one parent
    begin, commit, abort  the spans that say so; a transaction without an end may have committed
    """

    id: Source = ()
    begin: Predicate = ()
    commit: Predicate = ()
    abort: Predicate = ()


OUTERMOST: Final = "outermost"
SELF: Final = "self"
UNKNOWN: Final = "unknown"
NULL: Final = "null"
CLOCKS: Final = ("order", "trust", "host")


@dataclass(frozen=True, slots=True, kw_only=True)
class Mapping:
    """One history.

    select     spans that take part; without a `kind`, those of clients, producers, consumers
    process    who asked: the first of these that a span has
    key        which object: the same
    f, names   what was asked: the same; and what that is called here, "" if it is of no interest
    strict     "object": whatever `names` does not name may have changed its object; "all": any
               object; "": it is left out
    arg, ret   with what, and what was answered, by function, "" for all others. An argument of
               several sources is the tuple of them
    missing    what an answer that is not there means: "null", or "unknown"
    call       "outermost": a span within another of the same function and key is a part of that
               call; "self": each span is one; a source: those that share it are one
    complete   no operation is missing
    unique     no key gets an earlier value again, and no element is added twice
    exact      values are as written: 1 and "1" are two
    initial    what every object holds at first; `...`: as the object says
    level      what clients were promised, with commas between several; "" if nothing
    settling_ns  so long after the last write every replica was to have heard of it; −1: no word
    clock      "order": clocks differ as far as the spans allow; "trust": they are one; "host":
               nothing is known between hosts
    widen_ns   operations may have taken effect so long before their span, or after it
    """

    name: str
    object: str
    f: tuple[Source, ...]
    names: Map[str, str] = field(default_factory=dict)
    strict: str = ""
    select: Predicate = ()
    process: tuple[Source, ...] = ()
    key: tuple[Source, ...] = ()
    arg: Map[str, tuple[Source, ...]] = field(default_factory=dict)
    ret: Map[str, Source] = field(default_factory=dict)
    missing: str = UNKNOWN
    call: str | Source = OUTERMOST
    complete: bool = False
    unique: bool = False
    exact: bool = False
    initial: Any = ...
    level: str = ""
    settling_ns: int = -1
    outcome: Outcomes = BY_TABLE
    clock: str = "order"
    widen_ns: int = 0
    transaction: Grouping | None = None
    assumed: frozenset[Assumed] = frozenset()  # what nobody said of the history
    found_at: str = ""  # file:line of `object`, if nobody named that file: it may import nothing
