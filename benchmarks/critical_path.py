"""Critical paths of a million spans against CRISP's algorithm in plain Python.

    python benchmarks/run.py critical_path

The spans are those of a web shop: 25 a trace, calls one after another or side by side within
their callers, some left running. Both sides begin with the same spans in memory and end
with the exclusive time of every operation and calling context.
"""

from __future__ import annotations

import numpy as np
import pyarrow as pa

SPANS_A_TRACE = 25
SHAPES = 64
SERVICES = ("frontend", "cart", "checkout", "payment", "shipping", "currency", "email", "ad")
START_NS = 1_780_000_000_000_000_000
Columns = tuple[list[bytes], list[bytes], list[bytes | None], list[str], list[str], list[int],
                list[int]]  # fmt: skip


def made(n_spans: int, seed: int = 1):
    """(a Table, the same as `Columns`): spans in random order within their traces."""
    from spanproof.table import Table
    from spanproof.table.schema import SCHEMAS

    draw = np.random.default_rng(seed)
    n_traces = max(n_spans // SPANS_A_TRACE, 1)
    n = n_traces * SPANS_A_TRACE
    trace = np.repeat(np.arange(n_traces), SPANS_A_TRACE)
    place = np.tile(np.arange(SPANS_A_TRACE), n_traces)
    # Requests come in a few shapes; only their times differ.
    shape = np.repeat(draw.integers(0, SHAPES, n_traces), SPANS_A_TRACE) * SPANS_A_TRACE + place
    up = (draw.random(SHAPES * SPANS_A_TRACE) * np.tile(np.arange(SPANS_A_TRACE), SHAPES)).astype(
        np.int64
    )[shape]  # the place of the parent in its trace
    start, end = np.zeros((n_traces, SPANS_A_TRACE), np.int64), np.zeros((n_traces, 25), np.int64)
    end[:, 0] = draw.integers(1_000_000, 200_000_000, n_traces)
    ups = up.reshape(n_traces, SPANS_A_TRACE)
    for k in range(1, SPANS_A_TRACE):
        rows = np.arange(n_traces)
        low, high = start[rows, ups[:, k]], end[rows, ups[:, k]]
        a, b = np.sort(draw.random((2, n_traces)), axis=0)
        start[:, k] = low + ((high - low) * a).astype(np.int64)
        end[:, k] = low + ((high - low) * np.minimum(b * 1.01, 1.02)).astype(np.int64)
    base = (START_NS + trace * 1_000_000).reshape(n_traces, SPANS_A_TRACE)
    start, end = (start + base).ravel(), (end + base).ravel()
    mixed = (np.argsort(draw.random((n_traces, SPANS_A_TRACE)), axis=1)
             + np.arange(n_traces)[:, None] * SPANS_A_TRACE).ravel()  # fmt: skip
    ids = draw.integers(1, 2**63, n, dtype=np.int64).astype(">i8")
    trace_ids = draw.integers(1, 2**63, (n_traces, 2), dtype=np.int64).astype(">i8")
    parents = ids[trace * SPANS_A_TRACE + up]
    service = draw.integers(0, len(SERVICES), SHAPES * SPANS_A_TRACE)[shape]
    name = draw.integers(0, 40, SHAPES * SPANS_A_TRACE)[shape]
    mixed = mixed[np.argsort(service[mixed], kind="stable")]  # a resource's spans together
    rooted = place == 0

    def fixed(data: np.ndarray, width: int, missing: np.ndarray | None = None) -> pa.Array:
        valid = None if missing is None else pa.array(~missing).buffers()[1]
        buffers = [valid, pa.py_buffer(np.ascontiguousarray(data).tobytes())]
        return pa.Array.from_buffers(pa.binary(width), len(data), buffers)

    def text(codes: np.ndarray, texts: list[str]) -> pa.Array:
        return pa.DictionaryArray.from_arrays(codes.astype(np.int32), pa.array(texts))

    names = [f"GET /{k}" for k in range(40)]
    columns = {
        "scope": pa.array(service[mixed].astype(np.int32)),
        "trace_id": fixed(trace_ids[trace[mixed]], 16),
        "span_id": fixed(ids[mixed], 8),
        "parent_span_id": fixed(parents[mixed], 8, rooted[mixed]),
        "name": text(name[mixed], names),
        "kind": pa.array(np.full(n, 2, np.int32)),
        "start_time_unix_nano": pa.array(start[mixed]),
        "end_time_unix_nano": pa.array(end[mixed]),
        "status_code": pa.nulls(n, pa.int32()),
    }
    for field in SCHEMAS["spans"]:
        if field.name not in columns:
            plain = pa.types.is_dictionary(field.type)
            zeros = np.zeros(n, np.int32)
            columns[field.name] = text(zeros, [""]) if plain else pa.array(zeros).cast(field.type)
    one = Table.empty()
    k = len(SERVICES)
    batches = {
        "resources": [{"request": 0, "present": True, "dropped_attributes_count": 0,
                       "schema_url": ""}] * k,
        "scopes": [{"resource": i, "present": True, "name": "shop", "version": "",
                    "dropped_attributes_count": 0, "schema_url": ""} for i in range(k)],
        "resource_attributes": [{"parent_id": i, "key": "service.name", "type": 1, "str": s}
                                for i, s in enumerate(SERVICES)],
    }  # fmt: skip
    table = one.replacing(
        spans=pa.RecordBatch.from_arrays(
            [columns[f.name] for f in SCHEMAS["spans"]], schema=SCHEMAS["spans"]
        ),
        **{b: pa.RecordBatch.from_pylist(rows, schema=SCHEMAS[b]) for b, rows in batches.items()},
    )
    listed: Columns = (
        table.spans.column("trace_id").to_pylist(),
        table.spans.column("span_id").to_pylist(),
        table.spans.column("parent_span_id").to_pylist(),
        [SERVICES[i] for i in service[mixed].tolist()],
        [names[i] for i in name[mixed].tolist()],
        start[mixed].tolist(),
        end[mixed].tolist(),
    )
    return table, listed


class Node:
    """A span in the baseline's tree."""

    __slots__ = ("calls", "end", "key", "parent", "start")

    def __init__(self, parent: bytes | None, key: tuple[str, str], start: int, end: int) -> None:
        self.parent, self.key, self.start, self.end = parent, key, start, end
        self.calls: list[Node] = []


def linked(columns: Columns) -> list[list[Node]]:
    """The nodes of each trace, calls at their callers: a dictionary of ids a trace."""
    traces: dict[bytes, dict[bytes, Node]] = {}
    for trace, span, parent, service, name, start, end in zip(*columns, strict=True):
        traces.setdefault(trace, {})[span] = Node(parent, (service, name), start, end)
    for spans in traces.values():
        for node in spans.values():
            if node.parent in spans:
                spans[node.parent].calls.append(node)
    return [list(spans.values()) for spans in traces.values()]


def crisp(traces: list[list[Node]]) -> tuple[dict, dict]:
    """CRISP's algorithm as one writes it in Python, without recursion: every call cut to its
    caller, the path backwards from the end, sums by operation and by calling context."""
    by_operation: dict[tuple[str, str], int] = {}
    by_context: dict[tuple, int] = {}
    for spans in traces:
        root = max((n for n in spans if n.parent is None), key=lambda n: n.end - n.start)
        low_of, high_of, kept_of = {root: root.start}, {root: root.end}, {}
        waiting = [root]
        while waiting:
            node = waiting.pop()
            low, high = low_of[node], high_of[node]
            kept = []
            for call in node.calls:
                start, end = call.start, call.end
                if start >= high or (start < low and (end <= low or end > high)):
                    continue
                low_of[call], high_of[call] = max(start, low), min(end, high)
                kept.append(call)
            kept.sort(key=lambda call: (high_of[call], low_of[call]), reverse=True)
            kept_of[node] = kept
            waiting += kept
        stack = [(root, (root.key,))]
        while stack:
            node, context = stack.pop()
            now, own = high_of[node], 0
            for call in kept_of[node]:
                if high_of[call] <= now:
                    own += now - high_of[call]
                    stack.append((call, (*context, call.key)))
                    now = low_of[call]
            own += now - low_of[node]
            by_operation[node.key] = by_operation.get(node.key, 0) + own
            by_context[context] = by_context.get(context, 0) + own
    return by_operation, by_context


def ours(identity):
    """The same: calls, paths, sums by operation and by calling context."""
    from spanproof.topics.speed.critical import critical_paths, totals_of

    totals = totals_of(critical_paths(identity))
    return totals, totals.exclusive_ns, totals.contexts()


def critical_path(n_spans: int, repeats: int) -> None:
    from measuring import Ratio, cpu, row

    from spanproof.table.identity import identify

    n = max(n_spans, 1_000_000)
    table, columns = made(n)
    n = len(table)
    identity, traces = identify(table), linked(columns)
    totals, exclusive, (_caller, _called, own) = ours(identity)
    by_operation, by_context = crisp(traces)
    found = dict(zip(totals.operations, exclusive, strict=True))
    assert {k: v for k, v in found.items() if v} == {k: v for k, v in by_operation.items() if v}
    assert sorted(filter(None, own)) == sorted(filter(None, by_context.values()))
    size = f"{n:,} spans of {n // SPANS_A_TRACE:,} traces"
    r = Ratio(lambda: cpu(lambda: ours(identity)), lambda: cpu(lambda: crisp(traces)), repeats)
    row(
        f"critical paths of {size}, parents known",
        f"{n / r.piece / 1e6:.2f} M spans/s; baseline {n / r.baseline / 1e6:.2f} M",
        f"{r.of(lambda a, b: b / a)} × CRISP's algorithm in Python",
        "–",
    )
    r = Ratio(
        lambda: cpu(lambda: ours(identify(table))),
        lambda: cpu(lambda: crisp(linked(columns))),
        repeats,
    )
    row(
        "critical paths from the table: parents found by their ids on both sides",
        f"{n / r.piece / 1e6:.2f} M spans/s; baseline {n / r.baseline / 1e6:.2f} M",
        f"{r.of(lambda a, b: b / a)} × CRISP's algorithm in Python",
        "≥ 20",
    )


PARTS = {"critical_path": critical_path}
