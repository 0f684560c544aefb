"""`--what-if`: which spans a question means, and how much sooner the roots would have ended."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Mask, Nanoseconds
from spanproof.calls.label_words import shorten
from spanproof.calls.labels import Labels
from spanproof.errors import UsageError, suggestion
from spanproof.recording import Recording
from spanproof.recording.derived import Derived
from spanproof.recording.steps import Steps, collect
from spanproof.topics.speed.critical.contexts import Operation
from spanproof.topics.speed.critical.operations import OPERATIONS_MAX
from spanproof.topics.speed.critical.report import WhatIf
from spanproof.topics.speed.critical.totals import Totals, number_operations, totals_of
from spanproof.topics.speed.critical.work_span import WHOLE, WorkSpan

_ASKED: Final = re.compile(r"(?P<name>.+)=\s*(?P<percent>\d+(?:\.\d+)?)\s*%", re.DOTALL)
_N_SPELLINGS: Final = 4  # of an operation, by its name and again by its label
_UNKNOWN: Final = 2 * _N_SPELLINGS


class Change(NamedTuple):
    """One question. `spelling` is the first way to write operations in which some are `wanted`."""

    asked: str
    wanted: str
    stays: int  # millionths of the time
    spelling: int = _UNKNOWN


def parse_change(text: str) -> Change:
    """Raises UsageError."""
    match = _ASKED.fullmatch(text.strip())
    if match is None or float(match["percent"]) > 100:
        raise UsageError(
            f"{text!r} is not a valid value for --what-if",
            "write 'SERVICE · OPERATION=50%' for 50% less own time; 100% at most",
        )
    stays = WHOLE - round(float(match["percent"]) * WHOLE / 100)
    return Change(text, match["name"].strip(), stays)


def find_spellings(changes: Sequence[Change], labels: Derived[Labels]) -> Steps[list[Change]]:
    """The changes with their spellings. Raises UsageError for an operation that does not occur."""
    if not changes:
        return []
    spellings = yield from collect(partial(_find_first, changes, labels), _merge_first)
    found = [c._replace(spelling=k) for c, k in zip(changes, spellings, strict=True)]
    if unknown := [change.wanted for change in found if change.spelling == _UNKNOWN]:
        known = yield from collect(partial(_list_known, labels), _merge_known)
        otherwise = "run without --what-if to list the operations"
        hint = suggestion(unknown[0], known, otherwise, quoted=True)
        raise UsageError(f"there is no operation {unknown[0]!r}", hint)
    return found


def estimate_gains(
    changes: Sequence[Change], totals: Totals, work: WorkSpan, idle: Mask
) -> tuple[Nanoseconds, list[WhatIf]]:
    """(the gain of each trace from all changes together; the gain of each change)."""
    if not changes:
        return np.zeros(work.calls.n_traces, np.int64), []
    together, answers = np.full(idle.size, WHOLE, np.int64), []
    for change in changes:
        is_label, spelling = divmod(change.spelling, _N_SPELLINGS)
        named = totals if is_label else totals_of(totals.paths)
        meant = [_spell(each, spelling) == change.wanted for each in named.operations]
        alone = np.where(np.array(meant, np.bool_)[named.label] & ~idle, change.stays, WHOLE)
        together = np.minimum(together, alone)
        gains = work.what_if(alone)
        n_gaining = int((gains > 0).sum())
        answers.append(WhatIf(asked=change.asked, gain_ns=sum(gains.tolist()), traces=n_gaining))
    return work.what_if(together), answers


def _spell(operation: Operation, spelling: int) -> str:
    """With its service and without; then both again as a table shows them."""
    name = shorten(operation.name) if spelling >= 2 else operation.name
    return name if spelling % 2 else " · ".join(filter(None, (operation.service, name)))


def _spell_all(labels: Derived[Labels], part: Recording) -> Iterator[set[str]]:
    """The operations of a part, in each spelling."""
    for grouping in (None, labels(part)):
        operations = number_operations(part.identity, grouping)[1]
        for spelling in range(_N_SPELLINGS):
            yield {_spell(operation, spelling) for operation in operations}


def _find_first(changes: Sequence[Change], labels: Derived[Labels], part: Recording) -> list[int]:
    spellings = list(enumerate(_spell_all(labels, part)))
    having = ([k for k, names in spellings if change.wanted in names] for change in changes)
    return [min(some, default=_UNKNOWN) for some in having]


def _merge_first(one: list[int], other: list[int]) -> list[int]:
    return [*map(min, one, other)]


def _list_known(labels: Derived[Labels], part: Recording) -> list[str]:
    in_full = (names for k, names in enumerate(_spell_all(labels, part)) if k % _N_SPELLINGS < 2)
    return sorted(set[str]().union(*in_full))


def _merge_known(one: list[str], other: list[str]) -> list[str]:
    return sorted({*one, *other})[:OPERATIONS_MAX]
