"""Turns: the places where a request may ask for a slot, get it and release it.

    a span for the wait     no span for it          before the request
    GET ━━━━━━━━━━━━━━      GET ━━━━━━━━━━━━━━      CLIENT ━━━━━━━━━━━━━━
      acquire ━━━━━           ········                ········
      work         ━━━        work    ━━━━━━          SERVER  ━━━━━━

Names are only compared, never read. So every span is a guess at a turn in several *forms*, and the
turns of a form that would share their slots are a *group*. slots.py tests a group's times.
"""

from __future__ import annotations

from collections.abc import Iterator
from enum import IntEnum
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, is_among
from spanproof.calls.requests import Requests
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.table.indexing import take
from spanproof.vocabulary.instrumentations import STEPS, Role
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS

N_RELEASES: Final = 5
_REQUEST_PARTS: Final = 5  # a wait matters if it takes one of so many parts of its request


class Form(IntEnum):
    """What a span is in its turn. Of two forms that fit, the earlier says more."""

    WAIT = 0  # the wait itself
    AFTER_WAIT = 1  # the work after a wait that has a span only if no slot is free
    AFTER_GAP = 2  # the work after a wait without a span
    CALL = 3  # the same, for all calls of one library
    FIRST_STEP = 4  # the same, for the first steps of all requests
    REQUEST = 5  # a request that waited before its SERVER span
    ANSWER = 6  # the same, for the requests of one calling process


class Turns(NamedTuple):
    """Turns of one form: their spans, the spans in whose own time they wait, and for how long."""

    form: Form
    rows: Int32
    waiter: Int32
    wait_ns: Int64

    def only(self, chosen: Mask) -> Turns:
        at = rows_where(chosen)
        return Turns(self.form, take(self.rows, at), take(self.waiter, at), take(self.wait_ns, at))

    def find_grants(self, requests: Requests) -> Int64:
        return take(requests.end if self.form is Form.WAIT else requests.start, self.rows)


def hash_groups(requests: Requests, form: Form, rows: Int32, owners: Int64) -> Int64:
    """Return the group of each span, given the hash of its process or its service."""
    shared = np.zeros(rows.size, np.int64)
    if form <= Form.AFTER_GAP:
        shared = requests.hashes.of_texts(requests.masked_name.take(rows))
    elif form is Form.CALL:
        shared = requests.hashes.of_texts(requests.attributes.library.take(rows))
    elif form is Form.ANSWER:
        shared = requests.hashes.of_processes(requests.parent[rows])
    return hash_columns(owners, np.full(rows.size, form, np.int64), shared)


def list_long_waits(requests: Requests, least_ns: int) -> Iterator[Turns]:
    """Yield the turns whose wait would matter. Only the children of slow spans are looked at."""
    steps = Siblings(requests, requests.under(requests.duration >= least_ns))
    for form in Form:
        turns = steps.list_turns(form, least_ns)
        entry = take(requests.entry, turns.rows)
        matters = turns.wait_ns * _REQUEST_PARTS >= take(requests.duration, entry)
        matters &= turns.find_grants(requests) + MS <= take(requests.end, entry)  # work follows
        if form is Form.WAIT:
            matters &= requests.n_children[turns.rows] == 0
        yield turns.only(matters)


class Siblings:
    """The chosen spans, with the children of each parent in the order of their starts."""

    def __init__(self, requests: Requests, chosen: Mask) -> None:
        self._requests = requests
        chosen = chosen & requests.ordinary
        self._served = rows_where(chosen & (requests.local_parent < 0) & requests.is_served)
        rows = rows_where(chosen & (requests.local_parent >= 0))
        self._groups = groups = requests.by_start(Groups.by(rows, take(requests.parent, rows)))
        # These arrays are by place among the groups.
        self._rows, self._parent = groups.rows, take(requests.parent, groups.rows)
        self._is_first = mask_of(groups.bounds[:-1], rows.size)
        self._start, self._end = take(requests.start, self._rows), take(requests.end, self._rows)

    def list_turns(self, form: Form, least_ns: int = 0) -> Turns:
        """Return the turns of a form that wait for at least so long."""
        requests = self._requests
        if form >= Form.REQUEST:
            rows, caller, wait = self._arrivals
            is_turn = (caller != rows) | (form is Form.REQUEST)
            return Turns(form, rows, caller, wait).only(is_turn & (wait >= least_ns))
        if form is Form.WAIT:
            wait = self._awaited_ns
        elif form is Form.AFTER_WAIT:
            wait = np.roll(self._awaited_ns, 1) * ~self._is_first
        else:
            wait = self._gap
        at = rows_where(wait >= least_ns)
        rows, parent, wait = take(self._rows, at), take(self._parent, at), take(wait, at)
        if form is Form.WAIT:  # one that gave up got no slot
            failed, is_last = requests.attributes.failed, take(np.roll(self._is_first, -1), at)
            gave_up = take(failed, rows) | (is_last & take(failed, parent))
            return Turns(form, rows, rows, wait).only(~gave_up)
        if form is Form.AFTER_WAIT:
            before = self._rows[at - 1]
            wait *= requests.of_kind(SpanKind.INTERNAL)[before] & (requests.n_children[before] == 0)
            return Turns(form, rows, before, wait).only(wait >= least_ns)
        turns = Turns(form, rows, parent, wait)
        if form is Form.CALL:
            return turns.only(take(requests.is_call, rows) & ~self._continues[at])
        if form is Form.FIRST_STEP:
            return turns.only(take(self._is_first, at) & (take(requests.local_parent, parent) < 0))
        return turns

    def list_releases(self, turns: Turns) -> list[Int64]:
        """Return `N_RELEASES` guesses at when each turn releases its slot.

        That is at the end of its first step, of the steps that the same library records from there
        on (a transaction), of the last step, of the parent, or of the request. A call's first
        step lasts for as long as it is known to keep its connection.
        """
        requests, groups = self._requests, self._groups
        if turns.form >= Form.REQUEST or not turns.rows.size:
            return [take(requests.end, turns.rows)] * N_RELEASES
        place = take(self._place, turns.rows)
        last = groups.bounds[1:][groups.number[place]] - 1
        first = np.minimum(place + (turns.form is Form.WAIT), last)
        of_run = self._ends_of_runs[np.searchsorted(self._ends_of_runs, first)]
        if turns.form is Form.CALL and self._continues.any():
            ends_of_uses = rows_where(~np.roll(self._continues, -1))
            first = ends_of_uses[np.searchsorted(ends_of_uses, first)]
        ends = [self._end[at] for at in (first, of_run, last)]
        ends += [requests.end[above[turns.rows]] for above in (requests.parent, requests.entry)]
        granted = turns.find_grants(requests)
        return [np.maximum(end, granted) for end in ends]

    @cached_property
    def _arrivals(self) -> tuple[Int32, Int32, Int64]:
        """(requests, their calls or else themselves, the difference of the two durations)."""
        requests, rows = self._requests, self._served
        is_called = mask_of(requests.only_servers, len(requests))[rows]
        caller = np.where(is_called, requests.parent[rows], rows)
        lost = requests.measure_transits(caller, rows)
        return rows, caller, lost.clip(0)

    @cached_property
    def _awaited_ns(self) -> Int64:
        """The duration, or 0 if the next sibling starts meanwhile. Starts may be rounded down."""
        wait = self._end - self._start
        wait[:-1] *= self._is_first[1:] | (self._start[1:] + MS >= self._end[:-1])
        return wait

    @cached_property
    def _gap(self) -> Int64:
        """The time since the sibling before it ended, or else since its parent started."""
        since = np.roll(self._end, 1)
        since[self._is_first] = take(self._requests.start, self._parent[self._is_first])
        return (self._start - since).clip(0)

    @cached_property
    def _continues(self) -> Mask:
        """Whether it uses the connection of the sibling before it, by the roles of the two."""
        spellings, groups = self._requests.attributes.spellings, self._groups
        if not spellings.has_role(*STEPS, Role.BEGIN):
            return np.zeros(self._rows.size, np.bool_)
        role = spellings.role[self._rows]
        follows = np.roll(is_among(role, (Role.PREPARE, Role.CHECK, Role.CONNECT)), 1)
        # The last span before it that begins or ends a transaction, or else the first sibling.
        is_mark = is_among(role, (Role.BEGIN, Role.COMMIT, Role.ROLLBACK)) | self._is_first
        mark = np.roll(np.maximum.accumulate(np.where(is_mark, groups.places.rows, 0)), 1)
        return (follows | (role == Role.ROWS) | (role[mark] == Role.BEGIN)) & ~self._is_first

    @cached_property
    def _place(self) -> Int32:
        place = np.empty(len(self._requests), np.int32)
        place[self._rows] = np.arange(self._rows.size, dtype=np.int32)
        return place

    @cached_property
    def _ends_of_runs(self) -> Int32:
        library = self._requests.attributes.library.take(self._rows).codes
        return self._groups.split(library[1:] == library[:-1]).bounds[1:] - 1
