"""The table `occurrences`: a window's are replaced, and each trace counts in only one window."""

from __future__ import annotations

import heapq
import sqlite3
from collections.abc import Container, Mapping
from dataclasses import replace
from functools import reduce
from typing import Final

import msgspec
import numpy as np

from spanproof.arrays import Numbers
from spanproof.serve.faults import tables
from spanproof.serve.faults.cases import CaseIndex, are_among, parse_ids, spell_ids
from spanproof.serve.faults.occurrences import FOLDED, NO_CASES, Occurrence, summarize
from spanproof.serve.faults.summaries import Summary

CASES_MAX: Final = 1_000_000
ROWS_MAX: Final = 50_000
ROWS_OF_A_FAULT_MAX: Final = 2_000  # late spans make the judge add them all up again
_CARDS_MAX: Final = 2  # of a fault, since the open window may take its own back
_CASES_OF_A_ROW: Final = 20  # take as much room as a row without any


class OccurrenceTable:
    """Commits nothing. `changed` collects the faults whose rows have changed."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection, self._execute = connection, connection.execute
        self._index = CaseIndex()
        self._closed: dict[str, Summary | None] = {}  # the sums of closed windows, by fault
        self.changed: set[str] = set()

    def replace(
        self,
        window: int,
        part: str,
        new: Mapping[str, Occurrence],
        own: Numbers,
        stopped: Container[str] = (),
    ) -> None:
        """Replace those of one part of a window's checks. `own` are the ids of its traces.

        In these traces, and in the series that it has new points of, the new findings replace the
        earlier ones. An earlier one also goes if its trace alone would have shown it again. In the
        window's context, the earlier ones stay. So do those of the checks that were `stopped`.
        """
        query = "SELECT id FROM occurrences WHERE window = ? AND part = ?"
        numbers = [number for (number,) in self._execute(query, (window, part))]
        kept = dict(new)
        for number, previous in tables.read_occurrences(self._connection, numbers):
            if _name_check(previous) in stopped:
                continue
            self._delete(number, previous.fault, is_closed=False)
            if previous.fault in kept:
                kept[previous.fault] = _keep_arrivals(kept[previous.fault], previous)
        for number, earlier in self._find_overlapping(part, new, own):
            if _name_check(earlier) in stopped:
                continue
            one = self._settle(number, earlier, kept.get(earlier.fault), own)
            if one is None:
                kept.pop(earlier.fault, None)
            else:
                kept[earlier.fault] = one
        for one in kept.values():
            if rest := self._remove_folded(one, own):
                self.add(rest)

    def extend(self, window: int, part: str, new: Mapping[str, Occurrence]) -> None:
        """Add those of further traces. What the window has of a fault says more than they do.

        So its description and its card stay, and so does whether others explain it.
        """
        query = "SELECT summary FROM occurrences WHERE (fault, window, part) = (?, ?, ?) LIMIT 1"
        for one in new.values():
            if not (row := self._execute(query, (one.fault, window, part)).fetchone()):
                self.add(one)
                continue
            known = tables.decode_summary(row[0])
            if bool(known.n_unexplained) == bool(one.summary.n_unexplained):
                summary = msgspec.structs.replace(one.summary, description=known.description)
                self.add(replace(one, summary=summary, card=None))

    def list_faults(self, window: int, part: str) -> set[str]:
        query = "SELECT fault FROM occurrences WHERE window = ? AND part = ?"
        return {fault for (fault,) in self._execute(query, (window, part))}

    def find_traces(self, part: str, trace_ids: Numbers) -> set[str]:
        """Those that a stored occurrence has, in hex."""
        stored = (one.list_ids() for _number, one in self._find_overlapping(part, {}, trace_ids))
        return {name for ids in stored for name in spell_ids(ids[are_among(ids, trace_ids)])}

    def add(self, one: Occurrence) -> None:
        tables.insert_occurrence(self._connection, one)
        self.changed.add(one.fault)
        if one.card:
            self._execute(
                "UPDATE occurrences SET card = NULL WHERE id IN (SELECT id FROM occurrences WHERE "
                "fault = ? AND card NOT NULL ORDER BY is_refuted, window DESC LIMIT -1 OFFSET ?)",
                (one.fault, _CARDS_MAX),
            )

    def add_up(self, fault: str, open_window: int, shown_from: int) -> Summary | None:
        """Its occurrences from that position on; if it has none there, those before it."""
        query = "SELECT summary FROM occurrences WHERE fault = ? AND window {} ? AND position >= ?"

        def read(comparison: str, since: int) -> list[Summary]:
            rows = self._execute(
                f"{query.format(comparison)} ORDER BY window, id", (fault, open_window, since)
            )
            return [tables.decode_summary(data) for (data,) in rows]

        if fault not in self._closed:
            self._closed[fault] = _add(read("<", shown_from))
        shown = [*filter(None, [self._closed[fault]]), *read(">=", shown_from)]
        return _add(shown or (read("<=", 0) if shown_from else []))

    def close_window(self, window: int, shown_from: int) -> None:
        query = (
            "SELECT fault, summary FROM occurrences WHERE window = ? AND position >= ? ORDER BY id"
        )
        for fault, data in self._execute(query, (window, shown_from)).fetchall():
            if fault in self._closed:
                parts = self._closed[fault], tables.decode_summary(data)
                self._closed[fault] = _add([*filter(None, parts)])

    def forget_sums(self) -> None:
        """Call it when `shown_from` changes."""
        self._closed.clear()

    def forget(self, fault: str) -> None:
        self._execute("DELETE FROM occurrences WHERE fault = ?", (fault,))
        self._closed.pop(fault, None)
        self.changed.add(fault)

    def compact(self, open_window: int, share: float = 1) -> bool:
        """Fold the oldest rows of the faults that have most, so that rare faults keep theirs.

        With `share`, keep at most that much of what closed windows have. Returns whether it folded.
        """
        sizes: dict[str, list[tuple[int, int]]] = {}
        for fault, number, n_cases in self._execute(
            "SELECT fault, id, n_cases FROM occurrences INDEXED BY occurrences_by_fault "
            "WHERE window > ? AND window < ? ORDER BY fault, window DESC",
            (FOLDED, open_window),
        ):
            sizes.setdefault(fault, []).append((number, n_cases))
        folded = {fault: rows[ROWS_OF_A_FAULT_MAX:] for fault, rows in sizes.items()}
        sizes = {fault: rows[:ROWS_OF_A_FAULT_MAX] for fault, rows in sizes.items()}
        for weigh, most in (
            (lambda n_cases: n_cases, CASES_MAX),
            (lambda _n_cases: 1, ROWS_MAX),
            (lambda n_cases: n_cases + _CASES_OF_A_ROW, None),
        ):
            largest = sorted((-sum(weigh(n) for _, n in rows), f) for f, rows in sizes.items())
            total = -sum(weight for weight, _fault in largest)
            excess = total - (total * share if most is None else most)
            while excess > 0:
                weight, fault = largest[0]
                folded[fault].append(row := sizes[fault].pop())
                excess -= weigh(row[1])
                heapq.heapreplace(largest, (weight + weigh(row[1]), fault))
        for fault, rows in folded.items():
            if rows:
                self._fold(fault, [number for number, _n_cases in rows])
        return any(folded.values())

    def _settle(
        self, number: int, earlier: Occurrence, one: Occurrence | None, own: Numbers
    ) -> Occurrence | None:
        """Take the replaced cases out of an earlier row. Return the new one without those left."""
        taken = own
        if one is not None:
            one = _keep_arrivals(one, earlier)
            taken = np.append(own, _list_changed_series(one, earlier))
        if not earlier.is_of_trace:
            taken = taken[are_among(taken, one.list_ids())] if one else taken[:0]
        rest = earlier.remove(taken, are_refuted=True)
        if rest is not earlier:
            self._delete(number, earlier.fault, is_closed=True)
            if rest is not None:
                self.add(rest)
        if one is not None and rest is not None:
            one = one.remove(rest.list_ids(), are_refuted=False)
        return one

    def _fold(self, fault: str, numbers: list[int]) -> None:
        """Their cases stay counted, but can no longer be found by trace, nor be withdrawn."""
        query = "SELECT id FROM occurrences WHERE fault = ? AND window = ?"
        numbers = [*(number for (number,) in self._execute(query, (fault, FOLDED))), *numbers]
        summaries, drawn = [], None
        for number, one in tables.read_occurrences(self._connection, numbers):
            summaries.append(one.summary)
            if drawn is None or (one.card and (not drawn.card or one.window > drawn.window)):
                drawn = one
            self._delete(number, fault, is_closed=True)
        if drawn is not None:
            summary = reduce(Summary.plus, summaries)
            self.add(replace(drawn, window=FOLDED, summary=summary, places=[], cases=NO_CASES))

    def _remove_folded(self, one: Occurrence, own: Numbers) -> Occurrence | None:
        """Without cases in the context that a folded row may have counted."""
        query = "SELECT max(last_time) FROM occurrences WHERE fault = ? AND window = ?"
        (last_time,) = self._execute(query, (one.fault, FOLDED)).fetchone()
        old = one.cases["trace"][one.cases["time_ns"] <= (last_time or 0)]
        return one.remove(old[~are_among(old, own)], are_refuted=False) if old.size else one

    def _find_overlapping(
        self, part: str, new: Mapping[str, Occurrence], own: Numbers
    ) -> list[tuple[int, Occurrence]]:
        ids = np.concatenate([own, *(one.list_ids() for one in new.values())])
        rows = tables.read_occurrences(
            self._connection, self._index.find_rows(self._connection, ids)
        )
        return [(number, one) for number, one in rows if one.part == part]

    def _delete(self, number: int, fault: str, *, is_closed: bool) -> None:
        self._execute("DELETE FROM occurrences WHERE id = ?", (number,))
        self.changed.add(fault)
        if is_closed:
            self._closed.pop(fault, None)


def _name_check(one: Occurrence) -> str:
    return one.summary.description.code.partition(".")[0]


def _add(summaries: list[Summary]) -> Summary | None:
    return reduce(Summary.plus, summaries) if summaries else None


def _keep_arrivals(one: Occurrence, earlier: Occurrence) -> Occurrence:
    """Findings that no trace dates are not seen anew just because they were checked again."""
    if not any(place.digest for place in one.places):
        return one
    by_id = {place.id: place for place in earlier.places}
    places = []
    for place in one.places:
        before = earlier.places[0] if one.summary.is_group else by_id.get(place.id)
        if place.digest and before:
            last = before.last if before.digest in ("", place.digest) else place.last
            places.append(msgspec.structs.replace(place, first=before.first, last=last))
        else:
            places.append(place)
    return replace(one, places=places, summary=summarize(one.summary, places, one.cases))


def _list_changed_series(one: Occurrence, earlier: Occurrence) -> Numbers:
    digests = {place.id: place.digest for place in earlier.places}
    return parse_ids(
        place.id
        for place in one.places
        if not place.span_ids and digests.get(place.id, place.digest) != place.digest
    )
