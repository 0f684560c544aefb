"""More traffic as a cause: of all requests, or of the calls that one program makes by itself.

Either explains what load can do to a service: queues, refusals for overload, and mild slowdowns.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from spanproof.diagnosis.why.changes import (
    BEFORE,
    DURING,
    MOST,
    Change,
    Split,
    find_dominant,
    find_only,
)
from spanproof.diagnosis.why.failures import read_grpc_codes
from spanproof.diagnosis.why.model import Kind
from spanproof.diagnosis.why.rates import CHANGE_MIN, Rates
from spanproof.table.grouping import rows_where
from spanproof.vocabulary.calls import GRPC_CODES
from spanproof.vocabulary.otlp import SpanKind

_LOAD_FACTOR_MAX: Final = 5.0  # by which load alone is taken to slow a span
_OVERLOADED: Final = (429, 503)
_EXHAUSTED: Final = GRPC_CODES.index("RESOURCE_EXHAUSTED")
_FLOOD_FACTOR: Final = 3.0  # of one program's calls
_OTHERS_SHARE: Final = 0.2  # of the earlier calls; a load generator has no others beside it
_WEIGHT: Final = 0.1
_SURGE_ADVICE: Final = (
    "find out who sends the added requests, then add capacity or limit them; a sampler that keeps "
    "more traces looks the same"
)


def find_surge(rates: Rates, changes: list[Change], *, is_slower: bool) -> Change | None:
    """More requests in all, if they explain a change or requests are slower."""
    split, scene = rates.split, rates.split.scene
    if not rates.has_surged:
        return None
    # One operation that is slow by itself is no effect of load.
    is_general = len({each.operation for each in changes}) > 1 or all(
        each.operation < 0 or each.waits for each in changes
    )
    effects = [
        each for each in changes if is_general and not each.spreads and _is_of_load(split, each)
    ]
    if not effects and (changes or not is_slower):
        return None
    before, during = (scene.root[split.requests(side)] for side in (BEFORE, DURING))
    return Change(
        kind=Kind.MIX,
        service=-1,
        text=f"traffic rose to {rates.text}",
        rows=during,
        peers=np.append(before, during),
        weight=0.0 if effects else _WEIGHT,
        explains=tuple(effects),
        advice=_SURGE_ADVICE,
    )


def find_floods(split: Split, changes: list[Change]) -> Iterator[Change]:
    """A job or client whose own calls to a burdened service multiplied, unlike the others'."""
    scene = split.scene
    if not split.seconds:
        return
    is_call = split.is_compared & scene.is_answer & ~scene.is_message  # `holders` names a task
    for service in sorted({change.service for change in changes}):
        answers = rows_where(is_call & (scene.service == service))
        root = scene.root[scene.trace[answers]]
        is_own = (
            (root >= 0) & (scene.kind[root] != SpanKind.SERVER) & (scene.service[root] != service)
        )
        # Aligned with `answers`: the other service that began the trace by itself, or −1. A SERVER
        # root only passes its users' traffic on.
        origin = np.where(is_own, scene.service[root], -1)
        if (sender := find_dominant(origin[split.side[answers] == DURING])) < 0:
            continue
        (was, now), (others_were, others) = (
            np.divide([each.size for each in split.divide(answers[chosen])], split.seconds)
            for chosen in (origin == sender, origin != sender)
        )
        is_flood = now >= _FLOOD_FACTOR * was and others < CHANGE_MIN * others_were
        effects = [each for each in changes if each.service == service and _is_of_load(split, each)]
        if is_flood and others_were >= _OTHERS_SHARE * (was + others_were) and effects:
            peers = np.unique(root[origin == sender]).astype(np.int32)
            rows, name = split.divide(peers)[1], scene.places.services[service]
            yield Change(
                kind=Kind.CALLS,
                service=sender,
                instance=find_only(scene.instance[rows]),
                operation=find_dominant(scene.operation[rows]),
                text=f"it floods {name} with {now:,.1f} calls a second, against {was:,.1f}",
                rows=rows,
                peers=peers,
                explains=tuple(effects),
                advice=f"stop it or slow it down, and give it a limit of its own at {name}",
            )


def _is_of_load(split: Split, change: Change) -> bool:
    """Whether its service has more to do, and it is a queue, an overload or a mild slowdown."""
    scene, rows = split.scene, change.rows
    entries = rows_where(split.is_compared & scene.is_entry & (scene.service == change.service))
    was, now = np.divide([each.size for each in split.divide(entries)], split.seconds or 1)
    if now < CHANGE_MIN * was:
        return False
    if change.fails:
        is_overloaded = np.isin(scene.attributes.http_status[rows], _OVERLOADED)
        return bool((is_overloaded | (read_grpc_codes(scene, rows) == _EXHAUSTED)).mean() > MOST)
    if change.kind is Kind.QUEUE:
        return not change.held_ns
    if change.kind not in (Kind.OWN_TIME, Kind.GAP):
        return False
    was, now = (scene.own_ns[each].mean() for each in split.divide(change.peers))
    is_broad = change.kind is Kind.OWN_TIME and change.operation < 0
    return bool(now <= _LOAD_FACTOR_MAX * was or is_broad)
