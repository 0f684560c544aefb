"""The keys of a cache, as rows that two runs can be compared by.

Most keys are copies of rows, which the next request fills again. Nearly every such cache can be
left stale by some interleaving, so comparing all keys would find a race in nearly every route.
`choose_keys` says which ones are state of their own.
"""

from __future__ import annotations

import os
import pickletools
import re
from _blake2 import blake2s
from collections.abc import Iterable
from contextlib import suppress
from typing import Final

from ..files import APPLICATION
from ..places import rank_path
from .model import CACHE, CACHE_KEY, CACHE_VALUE, READ, WRITE, Change, Outcome, Run, Step, Value

_VERSION: Final = r"^([^:]*):\d+:"  # Django puts a prefix and a version before each key
_WORD: Final = r"[a-z]{1,15}"
_PARTS: Final = rf"(?:{_WORD}(?:[-_./]{_WORD})*:)+"  # as far as they have only words
_WORDS: Final = rf"(?:{_WORD}[-_./|])+"  # of a first part that has more
_NAME_MAX: Final = 80
_SHOWN_BYTES_MAX: Final = 10**4
_PICKLED: Final = b"\x80"  # the first opcode, from protocol 2 on
_BOOKKEEPING: Final = ("PROTO", "FRAME", "BINGET", "LONG_BINGET", "BINPUT", "LONG_BINPUT")
_CONSTANTS: Final = {"NEWTRUE": "true", "NEWFALSE": "false", "NONE": "null"}
_OF_QUEUES: Final = ("rq:", "celery-task", "dramatiq:")  # their jobs are counted as effects


def name_key(key: object) -> str:
    """Return its first words, as in "tries:?". Its end may be a token, a code or a user's name."""
    text = re.sub(_VERSION, r"\1:", read_key(key)).lstrip(":")[:_NAME_MAX]
    if re.fullmatch(_WORD, text):
        return text
    start = re.match(_PARTS, text) or re.match(_WORDS, text)
    return f"{start[0]}?" if start else "?"


def read_key(key: object) -> str:
    return os.fsdecode(bytes(key)) if isinstance(key, (bytes, memoryview)) else str(key)


def is_of_session(pattern: str) -> bool:
    return "session" in pattern.lower()


def is_of_queue(key: str) -> bool:
    return key.startswith(_OF_QUEUES)


def describe_change(key: object, old: Value, new: Value) -> Change:
    """The pattern of the key is its table."""
    identity = ((CACHE_KEY, _hash(os.fsencode(read_key(key)))),)
    return Change(name_key(key), identity, {CACHE_VALUE: old}, {CACHE_VALUE: new})


def show_value(data: bytes | None) -> Value:
    """Return it as words, of which a mask can hide those that vary. A pickle is not loaded."""
    if data is None:
        return None
    if len(data) > _SHOWN_BYTES_MAX:
        return f"#{_hash(data)}"
    if data.startswith(_PICKLED):
        with suppress(ValueError):  # it only begins like one
            return " ".join(
                _CONSTANTS.get(code.name) or str(argument)
                for code, argument, _position in pickletools.genops(data)
                if code.name in _CONSTANTS or not (argument is None or code.name in _BOOKKEEPING)
            )
    return data.decode(errors="replace")


def _hash(data: bytes) -> str:
    return blake2s(data, digest_size=8).hexdigest()


def is_own_write(step: Step) -> bool:
    """Return whether the application writes a key itself, unlike a framework's throttle."""
    if step.system != CACHE or step.action != WRITE:
        return False
    if step.tables and all(map(is_of_session, step.tables)):
        return False
    return rank_path(step.path) <= APPLICATION


def list_read_keys(steps: Iterable[Step]) -> set[str]:
    """Return the patterns of those that these steps read, be it in a pipeline that also writes."""
    patterns: set[str] = set()
    for step in (one for one in steps if one.system == CACHE):
        patterns.update(step.tables if step.action == READ else ())
        patterns.update(map(name_key, step.access.read if step.access else ()))
    return patterns


def choose_keys(orders: list[list[Run]]) -> set[tuple[str, object]]:
    """Return the keys to compare, each as its `Change.row`. `orders` has the runs of each order.

    If no row changes, those are all that the application writes. Beside rows, they are the
    *counters*, if any: the keys that the second function reads and changes after the first has.
    """
    runs = [run for order in orders for run in order]
    own = _list_own_patterns(runs)
    # A key that some repetition lacks has a random name.
    stable = [set.intersection(*(_list_keys(run.outcome) for run in order)) for order in orders]
    keys = {key for key in set().union(*stable) if key[0] in own}
    outcomes = (outcome for run in runs for outcome in (run.outcome, run.alone) if outcome)
    if all(change.is_in_cache for outcome in outcomes for change in outcome.changes):
        return keys
    return keys.intersection(_list_counters(runs))


def _list_own_patterns(runs: list[Run]) -> set[str]:
    writes = [step for run in runs for step in run.steps if step.action == WRITE]
    own_writes = [*filter(is_own_write, writes)]
    own = {table for step in own_writes for table in step.tables}
    if any(step.access is None for step in own_writes):  # a script need not declare its keys
        changed = {table for run in runs for table, _key in _list_keys(run.outcome)}
        own |= changed.difference(*(step.tables for step in writes))
    return {pattern for pattern in own if not (is_of_session(pattern) or is_of_queue(pattern))}


def _list_keys(outcome: Outcome) -> set[tuple[str, object]]:
    return {change.row for change in outcome.changes if change.is_in_cache}


def _list_counters(runs: list[Run]) -> Iterable[tuple[str, object]]:
    for run in runs:
        assert run.alone
        first = {one.row: one.new[CACHE_VALUE] for one in run.alone.changes if one.is_in_cache}
        read = list_read_keys(step for step in run.steps if step.worker != run.schedule.first)
        for change in run.outcome.changes:
            old, new = first.get(change.row), change.new.get(CACHE_VALUE)
            if change.table in read and None not in (old, new) and old != new:
                yield change.row
