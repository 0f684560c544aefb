"""What there is to say of a file beside its tables, added up over its pieces and shares."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from spanproof.errors import LimitError, TraceError
from spanproof.findings.skipped import UNKNOWN_KEY
from spanproof.formats.incomplete import IncompleteError
from spanproof.formats.pieces.piece import shift_lines
from spanproof.formats.reading import Reading
from spanproof.formats.unknown_keys import NAMES_MAX, OTHERS, count_misspelt, report_misspelt
from spanproof.table import Table


@dataclass(slots=True)
class Summary:
    """Of one share. Its lines are counted from its own beginning."""

    notes: Counter[str] = field(default_factory=Counter)
    signals: Counter[str] = field(default_factory=Counter)
    of_storage: list[TraceError] = field(default_factory=list)  # compression, frames
    errors: dict[object, TraceError] = field(default_factory=dict)
    misspelt: Counter[tuple[str, str]] = field(default_factory=Counter)
    reasons: dict[str, TraceError] = field(default_factory=dict)  # why an answer is incomplete
    n_lines: int = 0
    has_zero_id: bool = False  # a span whose id is spelt "0"

    def add(self, notes: Counter[str], left_out: Iterable[TraceError]) -> None:
        """An error in what several pieces repeat is kept once."""
        self.notes += notes
        misspelt, errors = count_misspelt(left_out)
        self.misspelt += misspelt
        for error in errors:
            if isinstance(error, IncompleteError):
                self.reasons.setdefault(error.found, error)
            else:
                self.errors.setdefault((error.found, error.place or len(self.errors)), error)

    def subtract(self, notes: Counter[str], left_out: Iterable[TraceError]) -> None:
        """Take back what was counted once more because a piece repeats it."""
        self.notes -= notes
        self.misspelt -= count_misspelt(left_out)[0]


@dataclass(frozen=True, slots=True, kw_only=True)
class Ending(Reading):
    """The last reading of a share. It has no records."""

    summary: Summary


def join_shares(endings: Sequence[Ending]) -> Reading:
    """The reading of a whole file, but for its tables."""
    total, first = Summary(), endings[0]
    for own in (ending.summary for ending in endings):
        errors = (*own.errors.values(), *own.reasons.values())
        total.add(own.notes, (shift_lines(error, total.n_lines) for error in errors))
        total.signals += own.signals
        total.misspelt += own.misspelt
        total.of_storage += own.of_storage
        total.n_lines += own.n_lines
        total.has_zero_id |= own.has_zero_id
    if total.has_zero_id and total.notes["zero_parent"]:
        found = 'a span has the id "0", so the parent "0" cannot be resolved in pieces'
        raise LimitError(found, "", "use --engine memory", first.path)
    for name in total.notes.keys() & {"envelope", "byte_order_mark"}:  # they count nothing
        total.notes[name] = 1
    for name in [name for name in total.notes if name.startswith(UNKNOWN_KEY)][NAMES_MAX:]:
        n = total.notes.pop(name)
        total.notes[UNKNOWN_KEY + OTHERS] += n
    misspelt = (report_misspelt(*names, n) for names, n in total.misspelt.items())
    left_out = (*total.of_storage, *total.errors.values(), *misspelt, *total.reasons.values())
    return Reading(
        path=first.path,
        format=first.format,
        compression=first.compression,
        stored_bytes=first.stored_bytes,
        table=Table.empty(),
        notes=total.notes,
        signals=total.signals,
        left_out=tuple(error.within(first.path) for error in left_out),
    )
