"""The attribute that sets the harmed requests apart from the others at the same place."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from functools import cache
from typing import Any, Final, NamedTuple
from urllib.parse import unquote_plus

import numpy as np

from spanproof.arrays import Int32, Integers
from spanproof.calls.failing import read_attempt_numbers
from spanproof.diagnosis.why.changes import BEFORE, DURING, Change, Split
from spanproof.diagnosis.why.model import Attribute
from spanproof.diagnosis.why.scene import Scene
from spanproof.diagnosis.why.statistics import fisher_surprise
from spanproof.findings.credentials import HIDDEN, hide_value
from spanproof.table import Table, views
from spanproof.table.grouping import rows_where
from spanproof.vocabulary.attributes import SERVICE_INSTANCE_ID
from spanproof.vocabulary.calls import PATH, URL

_SAMPLE_MAX: Final = 120  # traces of each group
_DEPTH_MAX: Final = 30
_BAD_SHARE_MIN: Final = 0.8
_GOOD_SHARE_MAX: Final = 0.3
_GOOD_MIN: Final = 5
# What describes the outcome or the operation sets bad spans apart by definition.
_TRIVIAL: Final = re.compile(
    r"status|^error|^exception\.|^otel\.|^thread\.|^code\.|^db\.|^rpc\.|^url\.|^spanproof\.|"
    r"^http\.(?!request\.header|user_agent|client_ip)|^asgi\.|resend|retry|^service\.name$|^telemetry\.|port$|^process\.(?!runtime)"
    r"|\.message\.delivery_(?:count|attempt)$|^response_flags$"
)
RELEASE: Final = re.compile(r"version|revision|release|image\.tag")
_ADDRESSES: Final = (*PATH, *URL, "url.query")
_PARAMETER: Final = "url.query."  # before the name of a query's parameter
_OF_CLIENT: Final = re.compile(r"^url\.query\.|user_agent|tenant")
_PLAIN: Final = re.compile(r"[\w.,-]{1,10}|[a-z_.,-]{1,30}")  # a number, a short id or words
_PRIVATE: Final = re.compile(
    r"(?i)pass|pwd|\bpin\b|otp|auth(?!or)|key|token|secret|sig|code|sess|sid|mail"
)
_PARAMETERS_MAX: Final = 30


class _Value(NamedTuple):
    service: int
    key: str
    value: str
    is_of_resource: bool


def spell(value: Any) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def find_attributes(split: Split, change: Change) -> list[Attribute]:
    """The best attribute, and the best query parameter, of its spans and those above them.

    Bad spans count by the time that they add, since victims are among them. If the second period
    has no good spans, those of the first serve; of a resource, only its version counts then.
    """
    scene, side = split.scene, split.side[change.peers]
    is_harmed = np.isin(scene.trace[change.peers], scene.trace[change.rows])
    # What is sent again and again has the same values each time, which is no evidence for them.
    fresh = rows_where(read_attempt_numbers(scene.requests, change.rows) <= 1)
    places = fresh[_sample(scene, change.rows[fresh])]
    weights = change.excess_ns[places] + 1.0 if change.excess_ns.size else np.ones(places.size)
    bad = _list_values(scene, change.rows[places])
    heavy = [c for c, own in bad.items() if weights[own].sum() >= _BAD_SHARE_MIN * weights.sum()]
    best: dict[bool, Attribute] = {}
    for period in (DURING, BEFORE) if heavy else ():
        others = change.peers[(side == period) & ~is_harmed]
        is_new = period == BEFORE and not others.size  # of a new operation, only the release counts
        if is_new:
            others = split.divide(rows_where(scene.is_entry & (scene.service == change.service)))[0]
        others = others[_sample(scene, others)]
        if others.size < _GOOD_MIN:
            continue
        good, ranked = _list_values(scene, others), []
        for each in heavy:
            k0, k1 = len(good.get(each, ())), len(bad[each])
            is_release = each.service == change.service and bool(RELEASE.search(each.key))
            # Addresses and ids of a run differ between any two periods.
            is_of_request = not each.is_of_resource and bool(k0 or _OF_CLIENT.search(each.key))
            if (
                k0 <= _GOOD_SHARE_MAX * others.size
                and (period == DURING or is_release or (is_of_request and not is_new))
                and fisher_surprise(k0, others.size, k1, places.size)
                >= split.surprise_min(len(bad))
            ):
                shares = round(k1 / places.size, 3), round(k0 / others.size, 3)
                # The widest gap between the shares wins; of similar ones a release, then an
                # instance.
                rank = (
                    round(shares[1] - shares[0], 1),
                    not is_release,
                    each.key != SERVICE_INSTANCE_ID,
                )
                ranked.append((rank, Attribute(each.key, each.value, *shares)))
        for _rank, attribute in sorted(ranked):
            best.setdefault(attribute.key.startswith(_PARAMETER), attribute)
    return [best[is_parameter] for is_parameter in sorted(best)]


def _sample(scene: Scene, rows: Int32) -> Integers:
    """The place of one span of each trace, evenly spaced."""
    places = np.unique(scene.trace[rows], return_index=True)[1]
    return places[:: -(-places.size // _SAMPLE_MAX) or 1]


def _list_values(scene: Scene, rows: Int32) -> dict[_Value, list[int]]:
    """For each value, the places of the spans that have it at or above them."""
    levels, owners = (
        [np.where(scene.answer[rows] >= 0, scene.answer[rows], rows)],
        [np.arange(rows.size)],
    )
    while levels[-1].size and len(levels) < _DEPTH_MAX:
        parent = scene.parent[levels[-1]]
        levels.append(parent[parent >= 0])
        owners.append(owners[-1][parent >= 0])
    spans, owner = np.concatenate(levels), np.concatenate(owners).tolist()
    services, places = scene.service[spans].tolist(), defaultdict[_Value, set[int]](set)
    for batch, parents in (
        ("span_attributes", spans),
        ("resource_attributes", scene.identity.resource[spans]),
    ):
        distinct, number = np.unique(parents, return_inverse=True)
        pairs: list[list[tuple[str, str]]] = [[] for _ in distinct]
        for nth, key, value in _list_attributes(scene.table, batch, distinct):
            pairs[nth].append((key, value))
        for one, service, nth in set(zip(owner, services, number.tolist(), strict=True)):
            for key, value in pairs[nth]:
                places[_Value(service, key, value, batch == "resource_attributes")].add(one)
    return {value: sorted(own) for value, own in places.items()}


def _list_attributes(table: Table, batch: str, owners: Integers) -> Iterator[tuple[int, str, str]]:
    """(index into `owners`, key, value) of their texts, integers and booleans."""
    parents = table.numbers(batch, "parent_id")
    low, high = (
        np.searchsorted(parents, owners.astype(np.int32), side) for side in ("left", "right")
    )
    nth = np.repeat(np.arange(owners.size), high - low)
    rows = np.arange(nth.size) + (low - (np.cumsum(high - low) - (high - low)))[nth]
    codes, keys = table.codes(batch, "key")
    is_wanted = np.array(
        [key in _ADDRESSES or not _TRIVIAL.search(key) for key in keys.to_pylist()], np.bool_
    )[codes[rows]]
    chosen = views.computed("take", getattr(table, batch), views.column(rows[is_wanted]))
    hide = cache(hide_value)
    columns = [views.listed(chosen.column(name)) for name in ("key", "str", "int", "bool")]
    for owner, key, *values in zip(nth[is_wanted].tolist(), *columns, strict=True):
        if (value := next((each for each in values if each is not None), None)) is not None:
            pairs = (
                _split_address(key, hide(key, spell(value)))
                if key in _ADDRESSES
                else [(key, spell(value))]
            )
            yield from ((owner, name, hide(name, text)) for name, text in pairs)


def _split_address(key: str, address: str) -> list[tuple[str, str]]:
    """The path of a request that was served, and each parameter of a query; none like a secret."""
    path, _mark, query = ("", "", address) if key == "url.query" else address.partition("?")
    pairs = (map(unquote_plus, each.partition("=")) for each in query.split("&")[:_PARAMETERS_MAX])
    parameters = [
        (_PARAMETER + name, value)
        for name, _equals, value in pairs
        if _PLAIN.fullmatch(value) and value != HIDDEN and not _PRIVATE.search(name)
    ]
    is_plain = key in PATH and all(map(_PLAIN.fullmatch, filter(None, path.split("/"))))
    return [("url.path", path), *parameters] if is_plain else parameters
