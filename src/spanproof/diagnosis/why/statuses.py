"""Answers that refuse or redirect a request, such as HTTP 401, although no server span fails.

A status begins where no answer below has it. If as many requests succeed as before, the refused
ones are additional traffic, and no service is to blame for them.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.calls.forests import subtree_maxima
from spanproof.diagnosis.why.changes import MOST, Change, Split, find_dominant, find_only
from spanproof.diagnosis.why.failures import read_grpc_codes
from spanproof.diagnosis.why.model import Kind
from spanproof.diagnosis.why.scan import Level, scan_operations
from spanproof.diagnosis.why.scene import Scene
from spanproof.findings.durations import plural
from spanproof.table.grouping import mask_of, rows_where
from spanproof.vocabulary.calls import GRPC_CODES
from spanproof.vocabulary.otlp import SpanKind

_REFUSED: Final = Level(0.04, baseline_min=5, traces_min=8)
_GRPC: Final = 1000  # is added to gRPC's codes
_NOT_MODIFIED: Final = 304
_SERVED_SHARE: Final = 0.85  # of the earlier successes in a second
_REDIRECT_WEIGHT: Final = 0.5
_CREDENTIALS: Final = "check what changed in its authentication: a key, a certificate or a secret"
_MISSING: Final = "check its routes and its data, and the paths or ids that callers ask for"
_LIMITED: Final = "check its rate limit or quota, and which callers use it up"
_ADVICE: Final = {
    **dict.fromkeys(("HTTP 401", "HTTP 403", "HTTP 407"), _CREDENTIALS),
    **dict.fromkeys(("UNAUTHENTICATED", "PERMISSION_DENIED"), _CREDENTIALS),
    **dict.fromkeys(("HTTP 404", "HTTP 405", "HTTP 410", "NOT_FOUND"), _MISSING),
    **dict.fromkeys(("HTTP 429", "RESOURCE_EXHAUSTED"), _LIMITED),
}
_OTHER_ADVICE: Final = "find out whether its rules or the callers' requests changed"


def find_refusals(split: Split, failures: list[Change]) -> Iterator[Change]:
    """Yield the places where a status begins more often. Each explains its callers' failures."""
    scene = split.scene
    status = read_statuses(scene)
    is_server = split.is_compared & scene.is_entry & (scene.kind != SpanKind.CLIENT)
    rows = rows_where(is_server)
    values, counts = np.unique(status[split.divide(rows)[1]], return_counts=True)
    frequent = values[(values > 0) & (counts >= _REFUSED.traces_min)]
    for value in frequent.tolist():
        has_it = status == value
        # A gateway repeats the status of the server behind it, so only the deepest one is blamed.
        below = subtree_maxima(np.where(scene.is_message, -1, scene.parent), has_it & is_server)
        passes_on = mask_of(scene.parent[(below > 0) & (scene.parent >= 0)], len(scene))
        begins = has_it & ~passes_on
        for hit in scan_operations(split, rows, begins[rows].view(np.int8), [_REFUSED]):
            bad, peers = rows[hit.bad], rows[hit.members]
            yield _describe(split, failures, value, bad, peers, begins, hit.surprise)


def read_statuses(scene: Scene) -> Int64:
    """By row: a status that is neither a success nor a failure, or 0."""
    http = scene.attributes.http_status.astype(np.int64)
    status = np.where((http >= 300) & (http < 500) & (http != _NOT_MODIFIED), http, 0)
    rows = rows_where(scene.attributes.rpc_method.present & scene.is_entry)
    grpc = read_grpc_codes(scene, rows)
    status[rows[grpc > 0]] = _GRPC + grpc[grpc > 0]
    return np.where(scene.failed, 0, status)


def _describe(
    split: Split,
    failures: list[Change],
    value: int,
    bad: Int32,
    peers: Int32,
    begins: Mask,
    surprise: float,
) -> Change:
    scene, (before, during) = split.scene, split.divide(peers)
    name = GRPC_CODES[value - _GRPC] if value > _GRPC else f"HTTP {value}"
    operation = find_dominant(scene.operation[bad])
    subject = scene.operations.name(operation) if operation >= 0 else "it"
    text = (
        f"{subject} answers {name} to {bad.size:,} of {plural(during.size, 'request')}, "
        f"against {begins[before].sum():,} of {before.size:,}"
    )
    service = int(scene.service[bad[0]])
    if _is_additional(split, before[~begins[before]], during[~begins[during]]):
        text = f"in {scene.places.services[service]}, {text}, but serves as many others as before"
        return Change(kind=Kind.ERRORS, service=-1, text=text, rows=bad, is_note=True)
    is_caller = mask_of(scene.parent[bad], len(scene) + 1)
    return Change(
        kind=Kind.ERRORS,
        service=service,
        instance=find_only(scene.instance[during]),
        operation=operation,
        text=text,
        surprise=surprise,
        rows=bad,
        peers=peers,
        alike=peers[begins[peers]],
        fails=True,
        weight=_REDIRECT_WEIGHT if value < 400 else 1.0,
        explains=tuple(
            each for each in failures if each.rows.size and is_caller[each.rows].mean() > MOST
        ),
        advice=_ADVICE.get(name, _OTHER_ADVICE),
    )


def _is_additional(split: Split, served_before: Int32, served_during: Int32) -> bool:
    """Whether as many requests succeed in a second as before."""
    if split.seconds is None:
        return False
    before, during = split.seconds
    return bool(served_during.size / during >= _SERVED_SHARE * served_before.size / before > 0)
