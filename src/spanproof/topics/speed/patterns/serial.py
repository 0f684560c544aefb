"""Serial calls: slow GET requests of different shapes, one after another."""

from __future__ import annotations

import numpy as np

from spanproof.findings import ROWS_MAX
from spanproof.order.tallies import Example, Tally, tally
from spanproof.table.grouping import Groups, rows_where
from spanproof.topics.speed.patterns.scene import Scene
from spanproof.topics.speed.patterns.shapes import shapes_of
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS


def tally_serial(scene: Scene) -> Tally:
    """By the parent's service and name. The cost is the calls' sum less the longest."""
    requests, limits, attributes = scene.requests, scene.limits, scene.requests.attributes
    calls = requests.of_kind(SpanKind.CLIENT) & (requests.parent >= 0) & requests.ordinary
    reads = rows_where(calls & (requests.duration >= limits.serial_call_ms * MS))
    reads = reads[~attributes.failed[reads]]
    reads = reads[attributes.method.take(reads).matches(lambda method: method.upper() == "GET")]
    busy = np.bincount(requests.parent[reads], minlength=len(requests)) >= limits.serial_calls
    if not busy.any():
        return {}
    shapes, shape = shapes_of(requests, reads), np.full(len(requests), -1, np.int32)
    shape[reads] = np.where(shapes.repeat_by_design(np.arange(reads.size)), -1, shapes.number)
    rows = rows_where(calls & requests.under(busy))
    children = requests.by_start(Groups.by(rows, requests.parent[rows]))
    before, after = children.rows[:-1], children.rows[1:]
    pause = requests.start[after] - requests.end[before]
    unlike = (shape[before] >= 0) & (shape[after] >= 0) & (shape[before] != shape[after])
    runs = children.split(unlike & (pause >= 0) & (pause <= limits.serial_pause_ms * MS))
    runs = runs.keep(runs.count_distinct(shape[runs.rows]) >= limits.serial_calls)
    saving = runs.sum(requests.duration[runs.rows]) - runs.max(requests.duration[runs.rows])
    chosen = saving >= limits.serial_saving_ms * MS
    runs, saving = runs.keep(chosen), saving[chosen]
    parents = requests.parent[runs.first]

    def describe(run: int) -> Example:
        parent = int(parents[run])
        facts = {
            "service": requests.service(parent),
            "operation": requests.label(parent),
            "calls": int(runs.sizes[run]),
            "saving_ns": int(saving[run]),
        }
        key = (requests.service(parent), requests.template(parent))
        return Example(key, [parent, *runs.members(run)[:ROWS_MAX]], facts)

    keys = requests.identity.service[parents], requests.operation.codes[parents]
    cost = saving * scene.on_critical_path(runs.last)
    return tally(
        requests,
        parents,
        keys,
        describe,
        marked=(runs.first, parents),
        sizes=(saving,),
        cost_ns=cost,
    )
