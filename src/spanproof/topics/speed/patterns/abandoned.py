"""Abandoned work: a caller gives up, and the SERVER span below it works clearly longer."""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, is_among
from spanproof.findings import ROWS_MAX
from spanproof.order.requests import Requests
from spanproof.order.tallies import Example, Tally, tally
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.topics.speed.patterns.scene import Scene
from spanproof.vocabulary.calls import GRPC_STATUS
from spanproof.vocabulary.otlp import SpanKind, StatusCode
from spanproof.vocabulary.thresholds import MS

_HTTP_TIMEOUTS: Final = (408, 499, 504)
_GRPC_TIMEOUTS: Final = (1, 4)  # CANCELLED, DEADLINE_EXCEEDED


def tally_abandoned(scene: Scene, runs: Groups) -> Tally:
    """By calling service and operation called. The cost is the work after the caller's end."""
    requests, attributes = scene.requests, scene.requests.attributes
    servers, worked = _find_abandoned(scene)
    callers, is_server = requests.parent[servers], requests.of_kind(SpanKind.SERVER)
    excess = worked - requests.duration[callers]
    if not servers.size:
        return {}
    call = np.arange(len(requests), dtype=np.int32)  # by row: the first of its attempts
    call[runs.rows] = runs.first[runs.number]
    rows = rows_where(is_server & requests.under(mask_of(call[callers], len(requests))[call]))
    tried = Groups.numbered(rows, call[requests.parent[rows]], len(requests))
    tried = tried.sort(requests.start[requests.parent], requests.tiebreak, requests.tiebreak)
    completed = tried.sum(~attributes.failed[tried.rows])[call[callers]]

    def describe(case: int) -> Example:
        caller, server = int(callers[case]), int(servers[case])
        others = tried.members(int(call[caller]))
        pairs = [row for one in others[: ROWS_MAX // 2] for row in (requests.parent[one], one)]
        facts = {
            "service": requests.service(server),
            "operation": requests.label(server),
            "caller": requests.service(caller),
            "caller_ns": int(requests.duration[caller]),
            "callee_ns": int(worked[case]),
            "completed": int(completed[case]),
        }
        key = (requests.service(caller), requests.service(server), requests.template(server))
        return Example(key, [caller, server, *pairs], facts)

    service = requests.identity.service
    keys = service[callers], service[servers], requests.operation.codes[servers]
    return tally(
        requests,
        servers,
        keys,
        describe,
        marked=(servers, callers),
        sizes=(completed, excess),
        cost_ns=excess,
    )


def _find_abandoned(scene: Scene) -> tuple[Int32, Int64]:
    """(the SERVER spans, how long each worked)."""
    requests, limits, attributes = scene.requests, scene.limits, scene.requests.attributes
    is_server, is_client = requests.of_kind(SpanKind.SERVER), requests.of_kind(SpanKind.CLIENT)
    failed, status = attributes.failed, attributes.http_status
    unanswered = is_client & (status == 0) & attributes.method.present
    # A call that is cancelled from outside, as by asyncio.wait_for, has no status of its own.
    unset = requests.identity.table.numbers("spans", "status_code") == StatusCode.UNSET
    cancelled = unanswered & unset & requests.under(failed)
    gave_up = (failed & (is_client | is_server)) | cancelled
    servers = rows_where(is_server & requests.under(gave_up & requests.ordinary))
    servers = servers[(status[servers] > 0) | ~cancelled[requests.parent[servers]]]
    callers, worked = requests.parent[servers], requests.duration[servers]
    # Node.js ends the SERVER span when its client hangs up, and the handler goes on.
    if (hung_up := unanswered[callers] & failed[callers] & ~failed[servers]).any():
        worked = np.where(hung_up, requests.busy_until[servers] - requests.start[servers], worked)
    waited = requests.duration[callers]
    least = np.maximum(limits.abandoned_ms * MS, limits.abandoned_share * waited).clip(1)
    remote = is_client[callers] | (requests.process[callers] != requests.process[servers])
    chosen = (worked - waited >= least) & remote
    chosen[chosen] = ~_are_answered(requests, callers[chosen], servers[chosen])
    return servers[chosen], worked[chosen]


def _are_answered(requests: Requests, callers: Int32, servers: Int32) -> Mask:
    """Calls that got the server's own answer; what it did afterwards was its business."""
    if not callers.size:
        return np.zeros(0, np.bool_)
    answered = np.zeros(callers.size, np.bool_)
    http, grpc = requests.attributes.http_status, requests.attributes.counts(GRPC_STATUS)
    for status, timeouts in ((http, _HTTP_TIMEOUTS), (grpc, _GRPC_TIMEOUTS)):
        got = status[callers]
        answered |= (got > 0) & (got == status[servers]) & ~is_among(got, timeouts)
    return answered | ((http[callers] > 0) & (http[callers] < 300))
