"""Raft's safety properties over a long run, over etcd's own trace, and over its server's logs.

    python benchmarks/run.py consensus server_logs

The first baseline is one pass in plain Python over the same events as tuples. It checks six of the
thirteen properties, with dictionaries and a hash of each log prefix.
"""

from __future__ import annotations

import gzip
import json
import re
import tempfile
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from datetime import date, timedelta
from pathlib import Path

from measuring import SHARED, Ratio, cpu, missing, row

import spanproof
from spanproof.experiments.trials import trial
from spanproof.protocols.catalogue import protocol
from spanproof.simulation.traces import journal_of
from spanproof.topics.consensus import raft
from spanproof.topics.consensus.breaches import Breaches
from spanproof.vocabulary.consensus import Kind

VOTED, LEADS, APPENDED, APPLIED, TERM = map(
    int,
    (
        Kind.VOTE_GRANTED,
        Kind.BECAME_LEADER,
        Kind.APPENDED_LOCALLY,
        Kind.ENTRY_APPLIED,
        Kind.TERM_CHANGED,
    ),
)
RESTARTED = int(Kind.RESTARTED)
RECORDED = Path(__file__).parents[1] / "tests/data/clusters/etcd/follower-cut-off"
N_ROTATIONS = 100


def plain(events: list[tuple[int, ...]]) -> int:
    votes, leaders, entries, applied, terms = {}, {}, {}, {}, {}
    logs, n, highest = defaultdict(dict), 0, (0, None)
    for _row, kind, node, term, index, peer, mark, value in events:
        if kind == APPENDED:
            logs[node][index] = prefix = hash((logs[node].get(index - 1), mark, value))
            n += entries.setdefault((index, mark), prefix) != prefix
        elif kind == APPLIED:
            n += applied.setdefault(index, (mark, value)) != (mark, value)
            highest = highest if highest[0] >= index else (index, logs[node][index])
        elif kind == VOTED:
            n += votes.setdefault((node, term), peer) != peer
        elif kind == LEADS:
            n += leaders.setdefault(term, node) != node
            n += logs[node].get(highest[0]) != highest[1]
        elif kind in (TERM, RESTARTED):
            n += kind == TERM and term < terms.get(node, 0)
            terms[node] = term
    return n


def judged(journal) -> int:
    fresh = replace(journal)  # without what it has worked out of itself
    found = Breaches(fresh, 100)
    raft.judge(fresh, found)
    return found.counts.total()


def consensus(_n_spans: int, repeats: int) -> None:
    faults = "duration=200s,requests=200,partition=0.3,loss=0.01"
    journal = journal_of(next(trial(protocol("raft"), nodes=5, faults=faults).worlds(1)))
    events, n = journal.rows(*Kind), len(journal)
    assert judged(journal) == plain(events) == 0
    r = Ratio(lambda: cpu(lambda: judged(journal)), lambda: cpu(lambda: plain(events)), repeats)
    row(
        f"13 properties of Raft, {n:,} events of 5 nodes in columns",
        f"{n / r.piece / 1e6:.0f} M events/s; baseline {n / r.baseline / 1e6:.1f} M",
        f"{r.of(lambda a, b: b / a)} × plain Python on 6 of them",
        "≥ 5 M/s",
    )
    if missing(path := SHARED / "distributed/raft-etcd/example.ndjson.gz"):
        return
    r = Ratio(
        lambda: cpu(lambda: spanproof.check(path, only="consensus")),
        lambda: cpu(lambda: list(map(json.loads, gzip.decompress(path.read_bytes()).splitlines()))),
        repeats,
    )
    row(
        "etcd's `example.ndjson.gz`, 4,888 lines, file to report",
        f"{r.piece * 1e3:.0f} ms; baseline {r.baseline * 1e3:.0f} ms",
        f"{r.of(lambda a, b: a / b)} × the time of gunzip and `json.loads` alone",
        "< 50 ms",
    )


def _write_member(node: str, terms: range) -> Iterator[str]:
    """A recorded log of etcd, again and again with later times and terms."""
    recorded = gzip.decompress((RECORDED / f"{node}.log.gz").read_bytes()).decode()
    for term in terms:
        day = date(2030, 1, 1) + timedelta(days=term)
        text = re.sub(r'"ts":"\d{4}-\d\d-\d\d', f'"ts":"{day}', recorded)
        yield re.sub(
            r"(?<=term )\d+|(?<=term: )\d+", lambda n, k=term: str(int(n[0]) + 9 * k), text
        )


def server_logs(_n_spans: int, repeats: int) -> None:
    with tempfile.TemporaryDirectory() as folder:
        paths = []
        for node in "abc":
            for nth, text in enumerate(_write_member(node, range(N_ROTATIONS))):
                paths.append(Path(folder, f"{node}.log.{N_ROTATIONS - nth}"))
                paths[-1].write_text(text)
        lines = [line for path in paths for line in path.read_bytes().splitlines()]
        assert len(spanproof.check(paths).leadership) == 1
        r = Ratio(
            lambda: cpu(lambda: spanproof.check(paths)),
            lambda: cpu(lambda: list(map(json.loads, lines))),
            repeats,
        )
    row(
        f"etcd's logs of 3 members in {len(paths)} rotated files, {len(lines):,} lines, to report",
        f"{len(lines) / r.piece / 1e3:.0f} k lines/s; "
        f"baseline {len(lines) / r.baseline / 1e3:.0f} k",
        f"{r.of(lambda a, b: a / b)} × the time of `json.loads` alone",
        "none",
    )


PARTS = {"consensus": consensus, "server_logs": server_logs}
