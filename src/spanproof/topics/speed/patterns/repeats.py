"""N+1: one request makes calls of one shape one after another."""

from __future__ import annotations

import re
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.findings import ROWS_MAX
from spanproof.order.requests import shorten
from spanproof.order.tallies import Example, Tally, tally
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.table.texts import MASK
from spanproof.topics.speed.patterns.retries import LONG_POLL_NS
from spanproof.topics.speed.patterns.scene import Scene
from spanproof.topics.speed.patterns.shapes import Basis, Shapes, shapes_of
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS

_READ: Final = r"(?i)\s*(?:SELECT|H?GET|HGETALL)\b"
_PLACEHOLDER: Final = r"\?|%[s(]|[$@]\w|(?<![\w:]):\w"


def tally_repeats(scene: Scene) -> Tally:
    """By service, entry name and shape. A case is a request; its cost, the calls' critical time."""
    requests, limits = scene.requests, scene.limits
    least = min(limits.n_plus_one_calls, limits.n_plus_one_many)
    calls = requests.of_kind(SpanKind.CLIENT) & ~requests.attributes.failed & requests.ordinary
    rows = rows_where(calls & (requests.local_parent >= 0))
    rows = rows[_are_in_busy_requests(scene, rows)]
    if not rows.size:
        return {}
    shapes = shapes_of(requests, rows)
    place = np.full(len(requests), -1, np.int32)
    place[rows] = np.arange(rows.size)
    above = np.append(shapes.number, -1)[place[requests.parent[rows]]]
    counted = (shapes.number >= 0) & (shapes.number != above)
    loops = Groups.by(rows[counted], requests.entry[rows[counted]], shapes.number[counted])
    loops = requests.by_start(loops.keep(loops.sizes >= least))
    loops = loops.keep(_are_long(scene, loops))
    places = place[loops.first]
    urls = shapes.url.codes[place[loops.rows]]
    n_urls = loops.count_distinct(urls)
    per_item = (shapes.basis[places] != Basis.URL) | (n_urls >= least)
    per_item |= _are_repeated_lookups(scene, loops, urls, n_urls)
    loops = loops.keep(per_item & ~shapes.repeat_by_design(places))
    loops = loops.keep(~_are_doubled(scene, loops, shapes, place))
    entries, places = requests.entry[loops.first], place[loops.first]
    cost = loops.sum(requests.duration[loops.rows] * scene.on_critical_path(loops.rows))
    texts = {
        Basis.STATEMENT: shapes.statement,
        Basis.URL: shapes.url_template,
        Basis.NAME: shapes.name,
    }

    def describe(loop: int) -> Example:
        entry, members, at = int(entries[loop]), loops.members(loop), int(places[loop])
        basis, first = Basis(shapes.basis[at]), int(members[0])
        call = requests.attributes.describe(first)
        shape = call if basis is Basis.RPC else texts[basis].at(at).replace(MASK, "?")
        method = requests.attributes.method.at(first) if basis is Basis.URL else ""
        peer = "" if basis in (Basis.RPC, Basis.NAME) else requests.attributes.peer.at(first)
        facts = {
            "service": requests.service(entry),
            "operation": requests.label(entry),
            "call": shorten(call),
            "shape": basis.name.lower(),
            "calls": int(members.size),
            "worst_cost_ns": int(cost[loop]),
            "request_ns": int(requests.duration[entry]),
        }
        if n_distinct := _count_distinct_reads(scene, members, basis):
            facts["distinct_calls"] = n_distinct
        key = (requests.service(entry), requests.template(entry), f"{method} {shape}".strip(), peer)
        return Example(key, [entry, *members[:ROWS_MAX]], facts)

    keys = requests.identity.service[entries], requests.operation.codes[entries]
    return tally(
        requests,
        entries,
        (*keys, shapes.number[places]),
        describe,
        marked=(loops.first, entries),
        sizes=(loops.sizes, cost),
        n_spans=loops.sizes,
        cost_ns=cost,
    )


def _are_in_busy_requests(scene: Scene, calls: Int32) -> Mask:
    """Calls of requests that would reach a threshold if all their calls had one shape."""
    entry, limits = scene.requests.entry[calls].astype(np.intp), scene.limits
    n, time = np.bincount(entry), np.bincount(entry, scene.requests.duration[calls])
    slow = (n >= limits.n_plus_one_calls) & (time >= limits.n_plus_one_ms * MS)
    return np.asarray((slow | (n >= limits.n_plus_one_many))[entry])


def _are_long(scene: Scene, loops: Groups) -> Mask:
    requests, limits = scene.requests, scene.limits
    own_start, in_turn = requests.cover(loops)
    covered = loops.sum(requests.end[loops.rows] - own_start)
    share = limits.n_plus_one_share * requests.duration[requests.entry[loops.first]]
    slow = (covered >= limits.n_plus_one_ms * MS) & (covered >= share)
    return (slow & (in_turn >= limits.n_plus_one_calls)) | (in_turn >= limits.n_plus_one_many)


def _are_repeated_lookups(scene: Scene, loops: Groups, urls: Int32, n_urls: Int64) -> Mask:
    """Loops that GET a few URLs again and again, because their items share them.

    Retries, and pages at one URL, never return to a URL after another one. Polls and heartbeats
    do, but they pause between rounds or wait in the call. Pauses in fewer than half of the rounds
    are put down to chance, such as garbage collection.
    """
    requests, rows, later = scene.requests, loops.rows, loops.position > 0
    n_changes = loops.sum(later & (urls != np.roll(urls, 1)))
    pauses = requests.start[rows] - requests.end[np.roll(rows, 1)]
    n_pauses = loops.sum(later & (pauses >= scene.limits.n_plus_one_pause_ms * MS))
    # There are sizes / n_urls rounds, and a poller pauses before each one but the first.
    unpaused = 2 * n_pauses * n_urls < loops.sizes - n_urls
    brief = loops.max(requests.duration[rows]) < LONG_POLL_NS
    reads = requests.attributes.method.take(loops.first).matches(lambda m: m.upper() == "GET")
    return np.asarray(reads & (n_changes >= n_urls) & unpaused & brief)


def _count_distinct_reads(scene: Scene, calls: Int32, basis: Basis) -> int:
    """How many of a loop's reads differ; 0 for writes, and where the spans omit the arguments."""
    attributes, first = scene.requests.attributes, int(calls[0])
    if basis is Basis.URL and attributes.method.at(first).upper() == "GET":
        texts = attributes.url.take(calls).otherwise(attributes.path.take(calls))
    elif basis is Basis.STATEMENT:
        texts = attributes.statement.take(calls)
        if not re.match(_READ, texts.at(0)) or re.search(_PLACEHOLDER, texts.at(0)):
            return 0
    else:
        return 0
    n_distinct = len(set(texts.codes.tolist()))
    return n_distinct if n_distinct > 1 else 0  # a single text may have had its values removed


def _are_doubled(scene: Scene, loops: Groups, shapes: Shapes, place: Int32) -> Mask:
    """Loops that another layer of instrumentation shows too: the outer one stays, unless it has
    only a name."""
    parent, n = scene.requests.parent[loops.rows], len(scene.requests)
    named = shapes.basis[place[loops.rows]] == Basis.NAME
    inner = mask_of(loops.rows[~named], n)[parent]
    outer = named & mask_of(parent, n)[loops.rows]
    return loops.sum(inner | outer) == loops.sizes
