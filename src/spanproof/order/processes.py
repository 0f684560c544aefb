"""Which sequential process a span ran in, as far as the trace tells: what a line in a diagram is.

A task that names itself (`spanproof.proc`), else a thread (`thread.id`), of one service
instance; else the instance alone. Refuses to know whether its spans overlap.
"""

from __future__ import annotations

import numpy as np

from spanproof.arrays import Int32
from spanproof.order import recorded
from spanproof.table.identity import Identity
from spanproof.table.resources import same_resource
from spanproof.vocabulary.attributes import PROC, SERVICE_NAME, THREAD_ID


def processes_of(identity: Identity) -> tuple[Int32, list[str]]:
    """(int32[n]: process of each span, dense, by first appearance; their names, all different).

    O(spans · log processes + attributes).
    """
    table = identity.table
    resource = same_resource(table)[identity.resource]
    task, tasks = recorded.codes(table, PROC)
    thread, threads = recorded.codes(table, THREAD_ID)
    if tasks or threads:
        within = np.where(task >= 0, task, np.where(thread >= 0, thread + len(tasks), -1))
        key = resource.astype(np.int64) * (len(tasks) + len(threads) + 1) + within + 1
        _keys, first, number = np.unique(key, return_index=True, return_inverse=True)
    else:
        size = np.bincount(resource, minlength=int(resource.max(initial=-1)) + 1)
        seen = np.flatnonzero(size)
        dense = np.cumsum(size > 0) - 1
        number = dense[resource]
        first = np.full(seen.size, resource.size, np.int64)
        np.minimum.at(first, number, np.arange(resource.size))
    rank = np.empty(first.size, np.int32)
    rank[np.argsort(first, kind="stable")] = np.arange(first.size, dtype=np.int32)
    services = table.attribute("resources", SERVICE_NAME)
    names = []
    for row in np.sort(first).tolist():
        service = services[identity.resource[row]]
        parts = ["" if service is None else str(service)]
        if task[row] >= 0:
            parts.append(tasks[task[row]])
        elif thread[row] >= 0:
            parts.append(f"thread {threads[thread[row]]}")
        names.append("/".join(filter(None, parts)) or "process")
    return rank[number], _apart(names)


def _apart(names: list[str]) -> list[str]:
    """Namesakes numbered from the second on; never with a name that another has."""
    taken, count, found = set(names), dict.fromkeys(names, 0), []
    for name in names:
        k = count[name] + 1
        told = name
        while k > 1 and (told := f"{name}#{k}") in taken:
            k += 1
        count[name] = k
        taken.add(told)
        found.append(told)
    return found
