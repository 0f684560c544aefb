"""Sound deadlock prediction on a lock-heavy trace, against a plain Python version of it.

The trace: threads that nest two to four of 1,000 locks in one order; now and then both of
one of 40 pairs, in either order. Two events of three are on locks.
"""

from __future__ import annotations

import random
from collections import deque

import numpy as np
import pyarrow as pa
from measuring import Ratio, cpu, row

from spanproof.execution import Execution, Op

N_LOCKS = 1000
N_PAIRS = 40  # of locks, that are taken in both orders


def trace(n_events: int, n_threads: int, share_paired: float = 0.002) -> Execution:
    """Threads interleaved at random; whoever wants a lock that is taken lets others go first.

    A block in the other order runs in one go, once its locks are free: so nothing deadlocks.
    """
    rng = random.Random(n_threads)
    todo: list[deque[tuple[int, int]]] = [deque() for _ in range(n_threads)]
    owner = [-1] * N_LOCKS
    steps = []
    while len(steps) < n_events:
        thread = rng.randrange(n_threads)
        mine = todo[thread]
        if not mine:
            locks = _locks(rng, share_paired)
            if locks[0] > locks[1]:
                if owner[locks[0]] < 0 and owner[locks[1]] < 0:
                    steps += [(thread, op, on) for op, on in _block(rng, locks)]
                continue
            mine.extend(_block(rng, locks))
        op, on = mine[0]
        if op == Op.ACQUIRE:
            if owner[on] >= 0:
                continue
            owner[on] = thread
        elif op == Op.RELEASE:
            owner[on] = -1
        mine.popleft()
        steps.append((thread, op, on))
    thread, op, on = np.array(steps, np.int32).T
    nothing = np.full(len(steps), -1, np.int32)
    return Execution(
        thread=thread.copy(),
        op=op.astype(np.uint8),
        object=on.copy(),
        lock=nothing,
        token=nothing,
        place=nothing,
        threads=pa.array([f"T{t}" for t in range(n_threads)]),
        locks=pa.array([f"l{i}" for i in range(N_LOCKS)]),
        variables=pa.array([f"x{i}" for i in range(N_LOCKS)]),
    )


def _locks(rng: random.Random, share_paired: float) -> list[int]:
    if rng.random() < share_paired:
        low = 2 * rng.randrange(N_PAIRS)
        return rng.choice(([low, low + 1], [low + 1, low]))
    return sorted(rng.sample(range(N_LOCKS), rng.choice((2, 2, 3, 4))))


def _block(rng: random.Random, locks: list[int]) -> list[tuple[int, int]]:
    """Every lock guards a variable, which is read or written under it."""
    return [
        *((Op.ACQUIRE, lock) for lock in locks),
        *((rng.choice((Op.READ, Op.WRITE)), lock) for lock in locks),
        *((Op.RELEASE, lock) for lock in reversed(locks)),
    ]


def plain(execution: Execution) -> int:
    """SPDOffline for pairs of threads, in plain Python: how many pairs deadlock.

    With vector clocks of thread order and reads-from, as published; of each lock only the last
    section is remembered, which is all that the closure asks for.
    """
    n_threads = len(execution.threads)
    clock = [[0] * n_threads for _ in range(n_threads)]
    written: dict[int, list[int]] = {}
    held: list[list[int]] = [[] for _ in range(n_threads)]
    open_: dict[int, list] = {}
    sections: list[list[list]] = [[] for _ in range(n_threads)]  # [taken, number, lock, released]
    requests: dict[tuple[int, int, tuple[int, ...]], list[tuple[int, list[int]]]] = {}
    columns = execution.thread.tolist(), execution.op.tolist(), execution.object.tolist()
    for at, (t, op, on) in enumerate(zip(*columns, strict=True)):
        mine = clock[t]
        if op == Op.READ and on in written:
            mine[:] = map(max, mine, written[on])
        before = mine.copy()
        mine[t] += 1
        if op == Op.WRITE:
            written[on] = mine.copy()
        elif op == Op.ACQUIRE:
            if held[t]:
                requests.setdefault((t, on, tuple(held[t])), []).append((mine[t], before))
            held[t].append(on)
            open_[on] = [mine[t], at, on, None]
            sections[t].append(open_[on])
        elif op == Op.RELEASE:
            held[t].remove(on)
            open_[on][3] = mine.copy()
    wanting: dict[tuple[int, int], list[tuple[int, int, tuple[int, ...]]]] = {}
    for key in requests:
        for lock in key[2]:
            wanting.setdefault((lock, key[1]), []).append(key)
    pairs = set()
    for (has, asks), keys in wanting.items():
        for a in keys:
            for b in wanting.get((asks, has), ()):
                apart = a[0] < b[0] and not set(a[2]) & set(b[2])
                if apart and _meet(requests[a], requests[b], a[0], b[0], sections):
                    pairs.add((a[0], asks, b[0], has))
    return len(pairs)


def _meet(first: list, second: list, t: int, u: int, sections: list[list[list]]) -> bool:
    """Moves past whatever must come before, until both can stand before their requests."""
    i = k = 0
    past = [0] * len(sections)
    place = [0] * len(sections)
    last: dict[int, list] = {}
    while i < len(first) and k < len(second):
        past = _closed(list(map(max, past, first[i][1], second[k][1])), sections, place, last)
        if not past:
            return False
        if first[i][0] > past[t] and second[k][0] > past[u]:
            return True
        while i < len(first) and first[i][0] <= past[t]:
            i += 1
        while k < len(second) and second[k][0] <= past[u]:
            k += 1
    return False


def _closed(past: list[int], sections: list, place: list[int], last: dict[int, list]) -> list[int]:
    """With the end of every section but the last of each lock; [] where one never ends."""
    changed = True
    while changed:
        changed = False
        for t, mine in enumerate(sections):
            while place[t] < len(mine) and mine[place[t]][0] <= past[t]:
                new = mine[place[t]]
                place[t] += 1
                early, late = sorted((new, last.get(new[2], new)), key=lambda section: section[1])
                last[new[2]] = late
                if early is not late:
                    if early[3] is None:
                        return []
                    past = list(map(max, past, early[3]))
                    changed = True
    return past


def deadlocks(_n_spans: int, repeats: int) -> None:
    from spanproof.topics.threads.deadlock.judge import judge_execution

    piece = trace(10_000, 16, share_paired=0.05)
    found = judge_execution(piece).counts.get("deadlock.predicted", 0)
    assert found == plain(piece), "the baseline finds other deadlocks"
    r = Ratio(
        lambda: cpu(lambda: judge_execution(piece, limit=100)),
        lambda: cpu(lambda: plain(piece)),
        repeats,
    )
    row(
        f"deadlocks happened and predicted, {len(piece):,} events of 16 threads",
        f"{r.piece * 1000:.0f} ms; baseline {r.baseline * 1000:.0f} ms",
        f"{r.of(lambda a, b: b / a)} × SPDOffline in plain Python",
        "≥ 5",
    )
    for n_threads in (16, 128):
        whole = trace(1_000_000, n_threads)
        r = Ratio(
            lambda e=whole: cpu(lambda: judge_execution(e, limit=100)),
            lambda e=whole: cpu(lambda: _counted(e)),
            repeats,
        )
        counts = judge_execution(whole, limit=0).counts
        row(
            f"deadlocks, 1,000,000 events of {n_threads} threads on 1,000 locks, "
            f"{counts['deadlock.lock_order']} circles of locks",
            f"{r.piece:.2f} s",
            f"{r.of(lambda a, b: a / b)} × a plain Python loop that only counts the events",
            "≤ 5 s; SPDOffline (Java) on 1.2 M lock-heavy events 24.3 s (Tunç et al. 2023)",
        )


def _counted(execution: Execution) -> int:
    n = 0
    for _thread, op in zip(execution.thread.tolist(), execution.op.tolist(), strict=True):
        n += op == Op.ACQUIRE
    return n


PARTS = {"deadlocks": deadlocks}
