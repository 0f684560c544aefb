"""Stretches: periods into which a long group of spans is cut, so that each fits in memory.

A rule that compares the spans of one operation, process or endpoint first surveys these groups. It
learns where nothing can be found, and where to cut the groups with more than `stretch-spans` spans.
The cuts are quantiles of the times of a sample that is drawn by id. They therefore depend on the
spans alone, a whole is cut exactly as its parts are, and neither bursts nor wrong times make a
stretch much longer than the others.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.calls.requests import Requests
from spanproof.recording.recording import Recording
from spanproof.recording.steps import Columns, Sent, Steps, reduce_groups, scatter
from spanproof.rules.cases import group_rows, stack_rows, take_rows
from spanproof.table.grouping import Groups, mask_of
from spanproof.table.hashes import hash_columns, id_words
from spanproof.table.indexing import take
from spanproof.vocabulary.thresholds import Threshold, Thresholds

STRETCH_SPANS: Final = Threshold(
    "stretch-spans", 100_000, "approximate maximum of spans that are compared at once", 2
)
_SAMPLED: Final = 100  # spans of a stretch, so that the sizes of stretches vary by about a tenth
_BUCKETS: Final = 2**16
_BUCKET_SIZE: Final = 2**63 // _BUCKETS
_FACTORS: Final = np.array([0x9E3779B97F4A7C15, 0xBF58476D1CE4E5B9], np.uint64)  # of SplitMix64


class Members(NamedTuple):
    """The spans of a part that belong to groups, in classes of spans that are alike.

    rows     int32[m]
    number   int32[m]  the class
    classes  by class: "group", a hash, and whatever else the rule surveys
    time     int64[n]  by row: the time that decides a span's stretch
    """

    rows: Int32
    number: Int32
    classes: Columns
    time: Int64

    @staticmethod
    def of(rows: Int32, number: Int32, time: Int64, survey: Callable[[Int32], Columns]) -> Members:
        """`number` is dense. `survey` gives the columns of `classes` for one row of each."""
        examples = np.empty(int(number.max(initial=-1)) + 1, np.int32)
        examples[number] = rows
        return Members(rows, number, survey(examples), time)


Promising = Callable[[Groups, Columns, Thresholds], Mask]
"""Whether anything can be found in each group of classes. Their column "n" counts the spans."""


class Stretches(NamedTuple):
    """The result of a survey, whose size does not depend on the number of short groups.

    wanted  buckets of hashes that hold a promising group; empty if there is none
    cuts    for each long group, the last time of each stretch but the final one
    """

    wanted: frozenset[int]
    cuts: dict[int, Int64]
    limits: Thresholds

    def plus(self, other: Stretches) -> Stretches:
        return Stretches(self.wanted | other.wanted, self.cuts | other.cuts, self.limits)

    def select(self, members: Members) -> tuple[Members, Int64]:
        """(the members of promising groups and of a few others, a hash of each one's stretch)."""
        group = members.classes["group"]
        wanted = mask_of(np.fromiter(self.wanted, np.intp), _BUCKETS)[group // _BUCKET_SIZE]
        if not wanted.all():
            chosen = wanted[members.number]
            members = members._replace(rows=members.rows[chosen], number=members.number[chosen])
        if not self.cuts:
            return members, take(group, members.number)
        # Each class has a hash for each of its stretches.
        n = self.count_in(group)
        first, of_stretch = np.cumsum(n, dtype=np.int32) - n, np.repeat(np.arange(n.size), n)
        hashes = hash_columns(group[of_stretch], np.arange(of_stretch.size) - first[of_stretch])
        return members, take(hashes, take(first, members.number) + self._count_cuts_before(members))

    def count_in(self, groups: Int64) -> Int32:
        """How many stretches each of these groups has."""
        return np.array([len(self.cuts.get(key, ())) + 1 for key in groups.tolist()], np.int32)

    def _count_cuts_before(self, members: Members) -> Integers:
        long = {key: nth for nth, key in enumerate(self.cuts)}
        of_class = [long.get(key, len(long)) for key in members.classes["group"].tolist()]
        group = take(np.array(of_class, np.int32), members.number)
        times = np.concatenate(list(self.cuts.values()))
        bounds = np.cumsum([0, *map(len, self.cuts.values()), 0], dtype=np.int32)
        cuts = Groups(np.arange(times.size, dtype=np.int32), bounds)
        return cuts.search(times, group, take(members.time, members.rows)) - take(bounds, group)


def survey_groups(members: Callable[[Requests], Members], promising: Promising) -> Steps[Stretches]:
    """One round over the parts, which sends a row for each class and for each sampled span."""
    rows, limits = yield from scatter(partial(_send_counts, members))
    return (yield from reduce_groups(rows, partial(_plan, promising, limits), Stretches.plus))


def _send_counts(find_members: Callable[[Requests], Members], part: Recording) -> Sent:
    requests, limits = part.requests, part.thresholds
    members = requests.remember(find_members)
    sampled = np.flatnonzero(requests.remember(_draw_sample, limits[STRETCH_SPANS])[members.rows])
    columns = stack_rows(
        members.classes | {"n": np.bincount(members.number)},
        take_rows(members.classes, members.number[sampled])
        | {"time": members.time[members.rows[sampled]]},
    )
    return Sent(columns["group"], columns, limits)


def _draw_sample(requests: Requests, stretch_spans: int) -> Mask:
    """By row. Both ids count, since either may repeat, and they may be equal."""
    trace = id_words(requests.identity.table, "spans", "trace_id").view(np.uint64)
    mixed = (trace[:, 0] + trace[:, 1]) * _FACTORS[0] + requests.tiebreak.view(np.uint64)
    mixed ^= mixed >> np.uint64(32)
    mixed *= _FACTORS[1]
    return np.asarray(mixed <= np.uint64((2**64 - 1) // max(stretch_spans // _SAMPLED, 1)))


def _plan(promising: Promising, limits: Thresholds, rows: Columns) -> Stretches:
    if not rows["group"].size:
        return Stretches(frozenset(), {}, limits)
    groups = group_rows(rows["group"])
    keys, sizes = rows["group"][groups.first], groups.sum(rows["n"][groups.rows])
    cuts = {}
    for long in np.flatnonzero(sizes > limits[STRETCH_SPANS]).tolist():
        own, n_stretches = groups.members(long), -(-int(sizes[long]) // limits[STRETCH_SPANS])
        if (sample := np.sort(rows["time"][own[rows["n"][own] == 0]])).size:
            cuts[int(keys[long])] = sample[np.arange(1, n_stretches) * sample.size // n_stretches]
    wanted = keys[promising(groups, rows, limits)] // _BUCKET_SIZE
    return Stretches(frozenset(wanted.tolist()), cuts, limits)
