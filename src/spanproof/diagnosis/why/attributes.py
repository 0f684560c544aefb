"""The attribute that sets the harmed requests apart from the others at the same place."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from functools import cache
from typing import Any, Final

import numpy as np

from spanproof.arrays import Int32, Integers
from spanproof.diagnosis.why.changes import BEFORE, DURING, Change, Split
from spanproof.diagnosis.why.model import Attribute
from spanproof.diagnosis.why.scene import Scene
from spanproof.diagnosis.why.statistics import fisher_surprise
from spanproof.findings.credentials import hide_value
from spanproof.table import Table, views

_SAMPLE_MAX: Final = 200  # traces of each group
_DEPTH_MAX: Final = 30
_BAD_SHARE_MIN: Final = 0.8
_GOOD_SHARE_MAX: Final = 0.3
_GOOD_MIN: Final = 5
# What describes the outcome or the operation sets bad spans apart by definition.
_TRIVIAL: Final = re.compile(
    r"status|^error|^exception\.|^otel\.|^thread\.|^code\.|^db\.|^rpc\.|^url\.|^spanproof\.|"
    r"^http\.(?!request\.header)|resend|retry|^service\.name$|^telemetry\.|port$|^process\.(?!runtime)"
)
RELEASE: Final = re.compile(r"version|revision|release|image\.tag")


def spell(value: Any) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def find_attribute(split: Split, change: Change) -> Attribute | None:
    """Of the change's spans, their ancestors and the resources of those.

    If all requests of the second period are harmed, only a version can differ from the first.
    """
    scene, side = split.scene, split.side[change.peers]
    is_harmed = np.isin(scene.trace[change.peers], scene.trace[change.rows])
    bad = _count_values(scene, _sample(scene, change.rows))
    for period in (DURING, BEFORE):
        others = _sample(scene, change.peers[(side == period) & ~is_harmed])
        if others.size < _GOOD_MIN:
            continue
        good, n_bad = _count_values(scene, others), _sample(scene, change.rows).size
        needed = split.surprise_min(len(bad))
        candidates = [
            (service, key, value)
            for (service, key, value), n in bad.items()
            if n >= _BAD_SHARE_MIN * n_bad
            and good[service, key, value] <= _GOOD_SHARE_MAX * others.size
            and (period == DURING or (service == change.service and RELEASE.search(key)))
            and fisher_surprise(good[service, key, value], others.size, n, n_bad) >= needed
        ]
        if candidates:
            best = min(
                candidates,
                key=lambda c: (
                    round(good[c] / others.size - bad[c] / n_bad, 1),
                    not RELEASE.search(c[1]),
                    c[1] != "service.instance.id",
                    c,
                ),
            )
            shares = round(bad[best] / n_bad, 3), round(good[best] / others.size, 3)
            return Attribute(best[1], best[2], *shares)
    return None


def _sample(scene: Scene, rows: Int32) -> Int32:
    """One span of each trace, evenly spaced."""
    rows = rows[np.unique(scene.trace[rows], return_index=True)[1]]
    return rows[:: -(-rows.size // _SAMPLE_MAX) or 1]


def _count_values(scene: Scene, rows: Int32) -> Counter[tuple[int, str, str]]:
    """For each service, key and value, how many of the spans have it at or above them."""
    levels, owners = (
        [np.where(scene.answer[rows] >= 0, scene.answer[rows], rows)],
        [np.arange(rows.size)],
    )
    while levels[-1].size and len(levels) < _DEPTH_MAX:
        parent = scene.parent[levels[-1]]
        levels.append(parent[parent >= 0])
        owners.append(owners[-1][parent >= 0])
    spans, owner = np.concatenate(levels), np.concatenate(owners).tolist()
    services, found = scene.service[spans].tolist(), set[tuple[int, int, str, str]]()
    for batch, parents in (
        ("span_attributes", spans),
        ("resource_attributes", scene.identity.resource[spans]),
    ):
        distinct, number = np.unique(parents, return_inverse=True)
        pairs: list[list[tuple[str, str]]] = [[] for _ in distinct]
        for nth, key, value in _list_attributes(scene.table, batch, distinct):
            pairs[nth].append((key, value))
        for one, service, nth in set(zip(owner, services, number.tolist(), strict=True)):
            found.update((one, service, *pair) for pair in pairs[nth])
    return Counter(each[1:] for each in found)


def _list_attributes(table: Table, batch: str, owners: Integers) -> Iterator[tuple[int, str, str]]:
    """(index into `owners`, key, value) of their texts, integers and booleans."""
    parents = table.numbers(batch, "parent_id")
    low, high = (
        np.searchsorted(parents, owners.astype(np.int32), side) for side in ("left", "right")
    )
    nth = np.repeat(np.arange(owners.size), high - low)
    rows = np.arange(nth.size) + (low - (np.cumsum(high - low) - (high - low)))[nth]
    codes, keys = table.codes(batch, "key")
    is_wanted = np.array([not _TRIVIAL.search(key) for key in keys.to_pylist()], np.bool_)[
        codes[rows]
    ]
    chosen = views.computed("take", getattr(table, batch), views.column(rows[is_wanted]))
    hide = cache(hide_value)
    columns = [views.listed(chosen.column(name)) for name in ("key", "str", "int", "bool")]
    for owner, key, *values in zip(nth[is_wanted].tolist(), *columns, strict=True):
        if (value := next((each for each in values if each is not None), None)) is not None:
            yield owner, key, hide(key, spell(value))
