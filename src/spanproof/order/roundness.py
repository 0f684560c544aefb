"""Counts of round times by service, by resource and in all, over the whole input.

What they mean for a span's resolution is decided in resolution.py.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Int32, Int64, Integers
from spanproof.table import Table, views
from spanproof.table.batches import offsets
from spanproof.table.hashes import hash_columns, hash_texts
from spanproof.table.identity import Identity
from spanproof.table.part import Survey
from spanproof.table.resources import same_resource
from spanproof.vocabulary.attributes import SERVICE_NAME

_ENOUGH: Final = 255  # a survey counts no further, so that it needs one byte for a count

Counter = Callable[[Table], Int64]
"""Gives int64[traits, resources]: how many spans of each row of `resources` have each trait."""


class Counts(NamedTuple):
    """The spans with each trait, counted exactly up to 255.

    service, resource  int64[traits, resources]  of that row's service, and of equal resources
    in_all             int64[traits]
    """

    service: Int64
    resource: Int64
    in_all: Int64


class _Hashed(NamedTuple):
    """`counts`: uint8[traits, keys]. The keys ascend."""

    keys: Int64
    counts: Bytes

    @staticmethod
    def of(keys: Int64, counts: Integers) -> _Hashed:
        distinct, group = np.unique(keys, return_inverse=True)
        sums = _add_up(counts, group, distinct.size)
        return _Hashed(distinct, np.minimum(sums, _ENOUGH).astype(np.uint8))

    def plus(self, other: _Hashed) -> _Hashed:
        return _Hashed.of(np.append(self.keys, other.keys), np.hstack([self.counts, other.counts]))

    def look_up(self, keys: Int64) -> Int64:
        at = np.searchsorted(self.keys, keys)
        at[np.append(self.keys, -1)[at] != keys] = -1
        return np.pad(self.counts, ((0, 0), (0, 1)))[:, at].astype(np.int64)


Surveyed = tuple[_Hashed, _Hashed]
"""By service, and by resource."""


def make_survey(name: str, counter: Counter) -> Survey[Surveyed]:
    """The survey that `count_in_whole` needs in a part."""
    return Survey(name, partial(_take, counter), _merge)


def count_in_whole(identity: Identity, counter: Counter, survey: Survey[Surveyed]) -> Counts:
    """The counts of the whole input, for the resources of these spans."""
    table = identity.table
    if table.part is not None:
        services, resources = survey.of(identity)
        return Counts(
            services.look_up(hash_services(table)),
            resources.look_up(hash_resources(table)),
            services.counts.sum(axis=1, dtype=np.int64),
        )
    counts = table.remember(_count, counter)
    groups = (identity.resource_service + 1, same_resource(table))
    by_service, by_resource = (_add_up(counts, group, 0)[:, group] for group in groups)
    return Counts(by_service, by_resource, counts.sum(axis=1, dtype=np.int64))


def _count(table: Table, counter: Counter) -> Int32:
    return counter(table).astype(np.int32)


def _take(counter: Counter, identity: Identity) -> Surveyed:
    table = identity.table
    counts = counter(table)
    return _Hashed.of(hash_services(table), counts), _Hashed.of(hash_resources(table), counts)


def _merge(first: Surveyed, second: Surveyed) -> Surveyed:
    return first[0].plus(second[0]), first[1].plus(second[1])


def _add_up(counts: Integers, group: Integers, n: int) -> Int64:
    return np.array([np.bincount(group, trait, n) for trait in counts], np.int64)


def hash_services(table: Table) -> Int64:
    """int64[resources]: equal in every part for equal service names."""
    return _hash_values(table.attribute("resources", SERVICE_NAME))


def _hash_values(values: list[object]) -> Int64:
    numbers: dict[object, int] = {}
    codes = [numbers.setdefault(value, len(numbers)) for value in values]
    return hash_texts(map(repr, numbers))[np.array(codes, np.intp)]


def hash_resources(table: Table) -> Int64:
    """int64[resources]: equal in every part for what `same_resource` finds equal."""
    batch, n = table.resource_attributes, table.resources.num_rows
    owner = table.numbers("resource_attributes", "parent_id")
    attributes = hash_columns(
        np.arange(owner.size) - offsets(owner, n)[owner],
        *(_hash_strings(table, "resource_attributes", name) for name in ("key", "str")),
        *(views.values(batch.column(name)) for name in ("type", "int", "bool")),
        views.values(batch.column("double")).view(np.int64),
        *(_hash_values(batch.column(name).to_pylist()) for name in ("bytes", "ser")),
    )
    sums = _hash_strings(table, "resources", "schema_url")
    np.add.at(sums, owner, attributes)
    return hash_columns(sums)


def _hash_strings(table: Table, batch: str, column: str) -> Int64:
    codes, texts = table.codes(batch, column)
    used, place = np.unique(codes, return_inverse=True)
    there = used >= 0
    hashes = np.zeros(used.size, np.int64)
    hashes[there] = hash_texts(views.taken(texts, used[there]).to_pylist())
    return hashes[place]
