"""Raft's safety properties over a long run, and over etcd's own trace.

    python benchmarks/run.py consensus

The baseline is one pass in plain Python over the same events as tuples. It checks six of the
thirteen properties, with dictionaries and a hash of each log prefix.
"""

from __future__ import annotations

import gzip
import json
from collections import defaultdict
from dataclasses import replace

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


PARTS = {"consensus": consensus}
