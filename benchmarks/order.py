"""The causal order of a million spans: built, violations counted, clocks solved, asked.

    python benchmarks/run.py order causes graphs

Baselines: the same in plain Python loops, networkx, rustworkx, and comparing all pairs.
"""

from __future__ import annotations

import math
import subprocess

import numpy as np

SPANS = 1_000_000
QUERIES = 10_000_000


def judged(table):
    """What `spanproof check` needs to know of times: the order, reversed pairs, skew."""
    from tests.support.skew import solve

    from spanproof.order import build
    from spanproof.order.pairs import reversed_pairs
    from spanproof.table.identity import identify

    identity = identify(table)
    pairs, exact = reversed_pairs(build(identity))
    skew = solve(identity)
    assert exact
    assert skew.feasible_all
    return pairs, skew


def in_python(table) -> int:
    """Constraints between clocks by loops: parents by a dictionary, the least of each pair of
    hosts, Bellman and Ford's rounds; reversed edges counted, not pairs."""
    columns = [
        table.spans.column(name).to_pylist()
        for name in ("trace_id", "span_id", "parent_span_id", "start_time_unix_nano",
                     "end_time_unix_nano", "kind", "scope")
    ]  # fmt: skip
    spans = list(zip(*columns, strict=True))
    rows = {(span[0], span[1]): span for span in spans}
    least: dict[tuple[int, int], int] = {}
    n_reversed = 0
    for trace, _id, up, start, end, kind, host in spans:
        parent = rows.get((trace, up))
        if parent is None:
            continue
        _trace, _own, _up, begun, ended, above, other = parent
        n_reversed += start < begun
        least[other, host] = min(least.get((other, host), start - begun), start - begun)
        if kind == 2 and above == 3:
            least[host, other] = min(least.get((host, other), ended - end), ended - end)
    offset = dict.fromkeys({host for pair in least for host in pair}, 0)
    for _round in offset:
        changed = False
        for (a, b), slack in least.items():
            if offset[a] + slack < offset[b]:
                offset[b] = offset[a] + slack
                changed = True
        if not changed:
            break
    assert not changed
    return n_reversed


def order(n_spans: int, repeats: int) -> None:
    from measuring import Ratio, cpu, row
    from tables import calls

    n = max(n_spans, SPANS)
    small = calls(1, n // 10, 64)
    for what, shape, goal in (
        (f"one trace of {n:,} spans, 64 processes", (1, n, 64), "≤ 2 s, ≤ 1.5 GB"),
        (f"{n // 20:,} traces of 21 spans", (n // 20, 21, 64), "≤ 1.5 s"),
    ):
        table = calls(*shape)
        r = Ratio(
            lambda t=table: cpu(lambda: judged(t)), lambda: cpu(lambda: in_python(small)), repeats
        )
        times = len(table) / len(small)
        row(
            f"{what}: order, violations, clocks",
            f"{r.piece:.2f} s; baseline {r.baseline * times:.1f} s",
            f"{r.of(lambda a, b, k=times: k * b / a)} × Python loops (a tenth of the spans)",
            goal,
        )
    sizes = [n // 100, n // 10, n]
    tables = [calls(1, size, 64) for size in sizes]
    took = [min(cpu(lambda t=table: judged(t)) for _ in range(repeats)) for table in tables]
    slope = math.log(took[-1] / took[0]) / math.log(sizes[-1] / sizes[0])
    row(
        "the same trace, from a hundredth of it on",
        ", ".join(f"{k:,} spans {t * 1000:.0f} ms" for k, t in zip(sizes, took, strict=True)),
        f"time grows as spans to the power of {slope:.2f}",
        "near 1",
    )
    _peak(n)
    _questions(calls(1, n, 64), repeats)


def causes(n_spans: int, repeats: int) -> None:
    """What it costs to name causes, where every clock is off and one span in six starts early."""
    from measuring import Ratio, cpu, row
    from tables import calls
    from tests.support.skew import solve

    import spanproof

    table = calls(1, max(n_spans, SPANS), 64)

    def verdict_alone():
        recording = spanproof.Recording(table)
        return spanproof.check(recording, only="causality,structure"), solve(recording.identity)

    r = Ratio(lambda: cpu(lambda: spanproof.check(table)), lambda: cpu(verdict_alone), repeats)
    row(
        f"`check` with causes, {len(table):,} spans in memory, 64 clocks that are all off",
        f"{r.piece:.2f} s; baseline {r.baseline:.2f} s",
        f"{r.of(lambda a, b: a / b)} × the time of the same checks without causes",
        "≤ 1.2",
    )


def _peak(n: int) -> None:
    """Peak memory of a process that does nothing else."""
    from measuring import PYTHON, row

    code = f"""
import sys
sys.path.insert(0, {str(__file__.rpartition("/")[0])!r})
from order import judged
from tables import calls
def peak():
    with open("/proc/self/status") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmHWM"))
table = calls(1, {n}, 64)
open("/proc/self/clear_refs", "w").write("5")  # the table's making does not count
before = peak()
judged(table)
print(before, peak())
"""
    told = subprocess.run([PYTHON, "-c", code], capture_output=True, text=True, check=True)
    before, after = (int(kb) / 1e6 for kb in told.stdout.split())
    row(
        f"peak memory of that, {n:,} spans",
        f"{after:.2f} GB",
        f"{after / before:.2f} × the process with the table alone",
        "≤ 1.5 GB",
    )


def _questions(table, repeats: int) -> None:
    import networkx as nx
    from measuring import Ratio, cpu, row

    from spanproof.order.event_order import build_events

    order = build_events(table)
    points = len(order.points)
    a, b = np.random.default_rng(1).integers(0, points, (2, QUERIES)).astype(np.int32)
    index = order.index
    few = 20
    graph = nx.DiGraph()
    for edges in order.edges:
        graph.add_edges_from(zip(edges.cause.tolist(), edges.effect.tolist(), strict=True))
    pairs = list(zip(a[:few].tolist(), b[:few].tolist(), strict=True))
    assert [nx.has_path(graph, *p) for p in pairs] == order.happens_before(
        a[:few], b[:few]
    ).tolist()
    r = Ratio(
        lambda: cpu(lambda: order.happens_before(a, b)),
        lambda: cpu(lambda: [nx.has_path(graph, *pair) for pair in pairs]),
        repeats,
    )
    row(
        f"{QUERIES:,} questions of happens-before among {points:,} points, by {index.name}",
        f"{r.piece:.2f} s",
        f"{r.of(lambda x, y: (y / few) / (x / QUERIES))} × networkx, {few} questions",
        "≤ 1 s",
    )


def graphs(_n_spans: int, repeats: int) -> None:
    """20,000 spans, parents and some links: descendants, topological order, longest path."""
    import networkx as nx
    import rustworkx as rx
    from measuring import Ratio, cpu, row

    from spanproof.order.graph import Graph, graph_of, topological

    n, times = 20_000, 50
    draw = np.random.default_rng(1)
    effect = np.arange(1, n, dtype=np.int32)
    cause = (effect * draw.random(n - 1) ** 0.5).astype(np.int32)
    late = draw.integers(n // 2, n, n // 10).astype(np.int32)
    cause = np.concatenate([cause, draw.integers(0, n // 2, n // 10).astype(np.int32)])
    effect = np.concatenate([effect, late])
    edges = list(zip(cause.tolist(), effect.tolist(), strict=True))

    def asked(graph: Graph) -> tuple[int, int, int]:
        order = topological(graph.out_ptr, graph.effect, forward=True)
        return int(graph.after(graph.node[[0]]).sum()), order.size, int(graph.levels().max())

    def of_networkx() -> nx.DiGraph:
        return nx.DiGraph(edges)

    def asked_networkx(graph: nx.DiGraph) -> tuple[int, int, int]:
        order = list(nx.topological_sort(graph))
        return len(nx.descendants(graph, 0)), len(order), nx.dag_longest_path_length(graph)

    def of_rustworkx() -> rx.PyDiGraph:
        graph = rx.PyDiGraph(multigraph=False)
        graph.add_nodes_from(range(n))
        graph.add_edges_from_no_data(edges)
        return graph

    def asked_rustworkx(graph: rx.PyDiGraph) -> tuple[int, int, int]:
        order = rx.topological_sort(graph)
        return len(rx.descendants(graph, 0)), len(order), rx.dag_longest_path_length(graph)

    ours = graph_of(n, cause, effect)
    what = "descendants of the root, topological order, longest path"
    for name, made, ask, goal in (
        ("networkx", of_networkx, asked_networkx, "≥ 100"),
        ("rustworkx", of_rustworkx, asked_rustworkx, "≥ 5"),
    ):
        theirs = made()
        assert asked(ours) == ask(theirs)
        for extra, piece, baseline in (
            ("", lambda: asked(ours), lambda a=ask, g=theirs: a(g)),
            (
                ", the graph made of its edges first",
                lambda: asked(graph_of(n, cause, effect)),
                lambda a=ask, m=made: a(m()),
            ),
        ):
            r = Ratio(
                lambda f=piece: cpu(lambda: [f() for _ in range(times)]) / times,
                lambda f=baseline: cpu(f),
                repeats,
            )
            row(
                f"{n:,} spans, {len(edges):,} edges: {what}{extra}",
                f"{r.piece * 1000:.2f} ms; baseline {r.baseline * 1000:.1f} ms",
                f"{r.of(lambda x, y: y / x)} × {name}",
                goal,
            )


def pairs(_n_spans: int, repeats: int) -> None:
    """5,000 spans, every pair compared as textbooks define happens-before."""
    from measuring import Ratio, cpu, row
    from tables import calls

    from spanproof.order import build
    from spanproof.order.pairs import reversed_pairs
    from spanproof.table.identity import identify

    table, times = calls(1, 5_000, 8), 20
    identity = identify(table)
    start, end = (table.numbers("spans", f"{x}_time_unix_nano").tolist() for x in ("start", "end"))
    parent, host = identity.parent.tolist(), identity.resource.tolist()

    def textbook() -> tuple[int, int]:
        """Ask of every pair whether a is before b, and of those whether they are timed so."""
        caused = [set() for _ in parent]
        for span, above in enumerate(parent):
            while above >= 0:  # its parent, the parent's parent, …
                caused[above].add(span)
                above = parent[above]  # noqa: PLW2901 - walking up

        def causes(a: int, b: int) -> bool:
            return b in caused[a]

        def precedes(a: int, b: int) -> bool:
            return host[a] == host[b] and end[a] < start[b]

        spans = range(len(parent))
        earlier = sum(precedes(a, b) for a in spans for b in spans)
        return earlier, sum(causes(a, b) and start[b] < start[a] for a in spans for b in spans)

    def ours() -> tuple[int, int]:
        order = build(identity)
        return order.precedence.pairs, reversed_pairs(order)[0]

    assert ours() == textbook()
    r = Ratio(
        lambda: cpu(lambda: [ours() for _ in range(times)]) / times, lambda: cpu(textbook), repeats
    )
    row(
        f"{len(table):,} spans: ordered pairs, and those timed the wrong way",
        f"{r.piece * 1000:.1f} ms; baseline {r.baseline:.1f} s",
        f"{r.of(lambda x, y: y / x)} × comparing all pairs",
        "≥ 1,000",
    )


PARTS = {"order": order, "causes": causes, "graphs": graphs, "pairs": pairs}
