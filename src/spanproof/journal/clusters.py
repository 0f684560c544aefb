"""Which logs belong to one cluster, and their journals as one."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace

import numpy as np

from spanproof.journal.events import NUMBERS, STORED, Journal, Writer


def clusters_of(logs: Mapping[str, Sequence[Journal]]) -> list[tuple[str, Journal]]:
    """(path, journal) of each cluster in the logs by path; "" for one of several files.

    Logs are of one run if no node is in two of them, and each has one node or names its cluster.
    """
    by_name: defaultdict[str, list[tuple[str, Journal]]] = defaultdict(list)
    for path, journals in logs.items():
        for journal in journals:
            by_name[journal.cluster].append((path, journal))
    found = []
    for parts in by_name.values():
        choices = (parts, [(path, _by_alias(journal)) for path, journal in parts])
        together = next((dict(each) for each in choices if _are_one_run(each)), None)
        found += [("", _join(together))] if together else parts
    return found


def _are_one_run(parts: list[tuple[str, Journal]]) -> bool:
    names = [log.nodes[node] for _path, log in parts for node in log.actors]
    fit = all(log.cluster or len(log.actors) == 1 or _has_only_signs(log) for _path, log in parts)
    return fit and 1 < len(parts) == len(dict(parts)) and len(set(names)) == len(names)


def _has_only_signs(journal: Journal) -> bool:
    return bool(journal.signs) and not journal.actors


def _by_alias(journal: Journal) -> Journal:
    """For nodes that are named after their files, as in a/raft.log and b/raft.log."""
    if not journal.alias or len(journal.actors) != 1 or journal.alias in journal.nodes:
        return journal
    nodes = list(journal.nodes)
    nodes[journal.actors[0]] = journal.alias
    return replace(journal, nodes=nodes)


def _join(journals: Mapping[str, Journal]) -> Journal:
    """By time, each node's events still in order. An event of no node gets its file's first."""
    writer = Writer()
    tables, paths = [], dict[int, str]()
    for path, journal in journals.items():
        nodes = np.array([*(writer.nodes[name] for name in journal.nodes), -1])
        values = np.array([*(writer.values[value] for value in journal.values), -1])
        columns = {name: getattr(journal, name) for name in STORED}
        if journal.large:
            columns |= {name: np.array(journal.listed(name), object) for name in NUMBERS}
        own = np.where(journal.node < 0, [*journal.actors, -1][0], journal.node)
        columns |= {"node": nodes[own], "peer": nodes[journal.peer]}
        columns |= {"value": values[journal.value], "cause": np.full(len(journal), -1)}
        tables.append(columns)
        paths |= dict.fromkeys(nodes[journal.actors].tolist(), path)
    times = np.concatenate([np.maximum.accumulate(columns["time"]) for columns in tables])
    rows = np.stack([np.concatenate([columns[name] for columns in tables]) for name in STORED])
    writer.rows = rows[:, np.argsort(times, kind="stable")].T.tolist()
    parts = list(journals.values())
    return writer.journal(
        sum(part.n_records for part in parts),
        declared=frozenset.intersection(*(part.declared for part in parts)),
        answers=parts[0].answers,
        paths=paths,
        cluster=parts[0].cluster,
        from_log=True,
        signs=[sign._replace(path=path) for path, part in journals.items() for sign in part.signs],
        doubts={
            kind: f"{path}: {why}" if kind in part.doubts_at_lines else why
            for path, part in reversed(list(journals.items()))
            for kind, why in part.doubts.items()
        },
    )
