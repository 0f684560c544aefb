"""Which logs of events belong to one cluster, and their journals as one.

The ordinary logs of servers have more evidence, and are joined by `formats/journals/identity/`.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import numpy as np

from spanproof.journal.events import NUMBERS, STORED, Journal, Writer


def clusters_of(logs: Mapping[str, Sequence[Journal]]) -> list[tuple[str, Journal]]:
    """(path, journal) of each cluster in the logs by path; "" for one of several files.

    Logs are of one run if each has one node, and no node is in two of them.
    """
    parts = [(path, journal) for path, journals in logs.items() for journal in journals]
    apart = [part for part in parts if part[1].signs]  # a server's, whose runs are known
    events = [part for part in parts if not part[1].signs]
    return [("", _join(dict(events))), *apart] if _are_one_run(events) else parts


def _are_one_run(parts: list[tuple[str, Journal]]) -> bool:
    names = [log.nodes[node] for _path, log in parts for node in log.actors]
    fit = all(len(log.actors) == 1 for _path, log in parts)
    return fit and 1 < len(parts) == len(dict(parts)) and len(set(names)) == len(names)


def _join(journals: Mapping[str, Journal]) -> Journal:
    """By time, each node's events still in order. An event of no node gets its file's first."""
    writer = Writer()
    tables, paths = [], list[str]()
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
        paths += [path] * len(journal)
    times = np.concatenate([np.maximum.accumulate(columns["time"]) for columns in tables])
    rows = np.stack([np.concatenate([columns[name] for columns in tables]) for name in STORED])
    order = np.argsort(times, kind="stable")
    writer.rows = rows[:, order].T.tolist()
    parts = list(journals.values())
    return writer.journal(
        sum(part.n_records for part in parts),
        declared=frozenset.intersection(*(part.declared for part in parts)),
        answers=parts[0].answers,
        paths=[paths[row] for row in order.tolist()],
        from_log=True,
        doubts={
            kind: f"{path}: {why}" if kind in part.doubts_at_lines else why
            for path, part in reversed(list(journals.items()))
            for kind, why in part.doubts.items()
        },
    )
