"""Browsers and phones: one service name, and a clock for each visitor.

A device is recognised by `telemetry.sdk.language=webjs`, or by device attributes in a service that
names no host and answers no call. It has a clock for each `session.id`, else for each device id,
else for each trace. A device is the reference clock only if the user chooses it.

Source: OpenTelemetry semantic conventions for browser, device, app and session.
"""

from __future__ import annotations

from operator import or_
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.order import recorded
from spanproof.order.hosts import HOST_KEYS
from spanproof.table import Table, views
from spanproof.table.identity import Identity
from spanproof.table.part import Survey
from spanproof.vocabulary.attributes import (
    DEVICE,
    SDK_LANGUAGE,
    SERVICE_NAME,
    VISITOR,
)
from spanproof.vocabulary.otlp import SpanKind

_BROWSER_SDK: Final = "webjs"
# OpenTelemetry's document-load instrumentation, and Sentry's and Elastic's names for the same.
_PAGE_LOADS: Final = ("documentLoad", "documentFetch", "pageload", "page-load")


def on_devices(identity: Identity) -> Mask:
    """bool[n]: spans that a visitor's device timed. O(resources) where there is none.

    Servers copy `session.id` from baggage, so what names a host or answers calls is no device.
    """
    browser, hinted = find_signs(identity)
    if not hinted.any():
        return browser
    return browser | (hinted & ~of_services(identity, SERVING.of(identity)))


def of_services(identity: Identity, services: frozenset[object]) -> Mask:
    """bool[n]: spans with one of these values for `service.name`."""
    names = identity.table.attribute("resources", SERVICE_NAME)
    return np.array([name in services for name in names], np.bool_)[identity.resource]


def _find_serving(identity: Identity) -> frozenset[object]:
    kind = identity.table.numbers("spans", "kind")
    serves = (kind == SpanKind.SERVER) | (kind == SpanKind.CONSUMER)
    names = identity.table.attribute("resources", SERVICE_NAME)
    rows = np.flatnonzero(np.bincount(identity.resource[serves]))
    return frozenset(names[row] for row in rows.tolist())


SERVING: Final = Survey("services that answer calls", _find_serving, or_)


def find_signs(identity: Identity) -> tuple[Mask, Mask]:
    """bool[n]: (spans of browsers; spans that are of devices unless their service answers)."""
    table = identity.table
    languages = table.attribute("resources", SDK_LANGUAGE)
    browser = np.array([language == _BROWSER_SDK for language in languages], np.bool_)
    keys = table.codes("resource_attributes", "key")[1]
    hinted = np.zeros(browser.size, np.bool_)
    for key in (*VISITOR, *DEVICE):
        if views.code_of(keys, key) >= 0:
            hinted |= [value is not None for value in table.attribute("resources", key)]
    found = hinted[identity.resource]
    for key in VISITOR:
        codes, values = recorded.codes(table, key)
        if values:
            found |= codes >= 0
    if found.any():
        hosts = zip(*(table.attribute("resources", key) for key in HOST_KEYS), strict=True)
        found &= ~np.array([*map(any, hosts)], np.bool_)[identity.resource]
    sure = browser[identity.resource] if browser.any() else np.zeros(len(table), np.bool_)
    own, texts = recorded.texts(table, SDK_LANGUAGE)  # Zipkin knows no resources
    if _BROWSER_SDK in texts:
        sure |= own == texts.index(_BROWSER_SDK)
    return sure, found


def rank_visitor(clock: str) -> tuple[int, str]:
    """Orders the names of devices' clocks: sessions first, and traces last."""
    kinds = (nth for nth, key in enumerate(VISITOR) if f" in {_word(key)} " in clock)
    return next(kinds, len(VISITOR)), clock


def _word(key: str) -> str:
    return key.removesuffix(".id").rpartition(".")[2]


def visitors(identity: Identity, rows: Int32) -> tuple[Int32, list[str]]:
    """(int32[rows]: whose device timed each; "session 7", "device 3f" or "trace 5b…")."""
    table = identity.table
    who = np.full(rows.size, -1, np.int32)
    names: dict[str, int] = {}
    for key in VISITOR:
        word = _word(key)
        for codes, values in (recorded.codes(table, key), _of_resources(identity, key)):
            known = [names.setdefault(f"{word} {v}", len(names)) if v else -1 for v in values]
            if known:
                who = np.where(who < 0, np.array([*known, -1], np.int32)[codes[rows]], who)
    left = np.flatnonzero(who < 0)
    _traces, first, number = np.unique(
        identity.trace[rows[left]], return_index=True, return_inverse=True
    )
    who[left] = number + len(names)
    ids = views.taken(table.spans.column("trace_id"), rows[left][first]).to_pylist()
    return who, [*names, *(f"trace {(raw or b'').hex()}" for raw in ids)]


def _of_resources(identity: Identity, key: str) -> tuple[Int32, list[str]]:
    values = identity.table.attribute("resources", key)
    if all(value is None for value in values):
        return identity.resource, []
    return identity.resource, ["" if value is None else str(value) for value in values]


def page_loads(identity: Identity, parent: Int32, child: Int32) -> Mask:
    """bool[m]: children that are the load of the page which their parent served.

    The browser learns of its parent from the page, and dates the span back to the navigation.
    """
    named = _named(identity.table, child)
    if named.any():
        named &= identity.service[parent] != identity.service[child]
    device = on_devices(identity)
    if device.any():
        served = identity.table.numbers("spans", "kind")[parent] == SpanKind.SERVER
        named |= served & device[child] & ~device[parent]
    return named


def _named(table: Table, rows: Int32) -> Mask:
    codes, names = table.codes("spans", "name")
    there = [code for name in _PAGE_LOADS if (code := views.code_of(names, name)) >= 0]
    return np.isin(codes[rows], there) if there else np.zeros(rows.size, np.bool_)
