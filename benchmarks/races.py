"""Data races in five million events, against FastTrack in plain Python.

    python benchmarks/run.py races

Threads take one of 64 locks and read or write a few of the 20,000 locations that belong to it;
one section of 2,000 uses another lock's locations. RAPID (Java) was measured on another machine
with traces of this kind, from STD text: 0.53 M events/s with 16 threads, 0.23 M with 128
(HBEpoch, whose algorithm is the same). It does not run here, so plain Python is the baseline.
"""

from __future__ import annotations

import numpy as np
import pyarrow as pa
from measuring import Ratio, cpu, row

from spanproof.execution import Execution, Op

N_EVENTS = 5_000_000
N_SLICE = 200_000  # for the baseline; both are measured in events a second
N_LOCKS = 64
N_LOCATIONS = 20_000
CARELESS = 1 / 2000


def trace(n_events: int, n_threads: int, seed: int = 1) -> Execution:
    """Sections of two to ten accesses, one behind the other; the first thread forks the rest."""
    draw = np.random.default_rng(seed)
    n_sections = n_events // 8
    size = draw.integers(2, 11, n_sections) + 2
    lock = draw.integers(0, N_LOCKS, n_sections)
    owner = np.where(draw.random(n_sections) < CARELESS, (lock + 1) % N_LOCKS, lock)
    n = int(size.sum())
    place = np.arange(n) - np.repeat(np.cumsum(size) - size, size)
    is_lock = (place == 0) | (place == np.repeat(size, size) - 1)
    access = np.where(draw.random(n) < 0.3, Op.WRITE, Op.READ)
    locking = np.where(place == 0, Op.ACQUIRE, Op.RELEASE)
    location = draw.integers(0, N_LOCATIONS // N_LOCKS, n) * N_LOCKS + np.repeat(owner, size)
    forked = np.arange(1, n_threads)
    thread = np.repeat(draw.integers(0, n_threads, n_sections), size)
    object_ = np.where(is_lock, np.repeat(lock, size), location)
    nothing = np.full(n + forked.size, -1, np.int32)
    return Execution(
        thread=np.concatenate([0 * forked, thread]).astype(np.int32),
        op=np.concatenate([0 * forked + Op.FORK, np.where(is_lock, locking, access)]).astype("u1"),
        object=np.concatenate([forked, object_]).astype(np.int32),
        lock=nothing,
        token=nothing,
        place=np.concatenate([0 * forked, object_ % 3000]).astype(np.int32),
        threads=pa.array([f"T{t}" for t in range(n_threads)]),
        variables=pa.array([f"V{x}" for x in range(N_LOCATIONS)]),
        locks=pa.array([f"L{x}" for x in range(N_LOCKS)]),
        places=pa.array([str(x) for x in range(3000)]),
    )


def fasttrack(text: str) -> int:
    """Flanagan & Freund 2009, fig. 5, on lists and dictionaries: how many races."""
    clocks: dict[str, dict[str, int]] = {}
    locks: dict[str, dict[str, int]] = {}
    writes: dict[str, tuple[str, int]] = {}
    reads: dict[str, dict[str, int]] = {}
    races = 0

    def join(into: dict[str, int], known: dict[str, int]) -> None:
        for thread, time in known.items():
            if into.get(thread, 0) < time:
                into[thread] = time

    for line in text.splitlines():
        thread, operation, _place = line.split("|")
        op, name = operation[:-1].split("(")
        clock = clocks.setdefault(thread, {thread: 1})
        if op in ("r", "w"):
            by, time = writes.get(name, (thread, 0))
            race = time > clock.get(by, 0)
            if op == "r":
                reads.setdefault(name, {})[thread] = clock[thread]
            else:
                race |= any(time > clock.get(by, 0) for by, time in reads.pop(name, {}).items())
                writes[name] = (thread, clock[thread])
            races += race
        elif op == "acq":
            join(clock, locks.get(name, {}))
        elif op == "rel":
            locks[name] = dict(clock)
            clock[thread] += 1
        elif op == "fork":
            join(clocks.setdefault(name, {name: 1}), clock)
            clock[thread] += 1
        else:
            join(clock, clocks[name])
    return races


def races(_n_spans: int, repeats: int) -> None:
    from spanproof.formats.std.reader import execution_of
    from spanproof.formats.std.writer import to_text
    from spanproof.topics.threads.race.happens_before import room, unordered
    from spanproof.topics.threads.race.judge import judge_execution

    for n_threads in (16, 128):
        made = trace(N_EVENTS, n_threads)
        text = to_text(made)
        part = text[: text.index(b"\n", len(text) * N_SLICE // len(made))].decode()
        n, n_part = len(made), part.count("\n") + 1
        read = execution_of(part)
        assert (unordered(read, room(read)).event.size > 0) == (fasttrack(part) > 0)

        def whole(text: bytes = text) -> None:
            execution = execution_of(text)
            unordered(execution, room(execution))

        pieces = {
            "STD text → FastTrack": (whole, "≥ 4 M events/s"),
            "arrays → FastTrack": (lambda e=made: unordered(e, room(e)), "≥ 50 M events/s"),
            "arrays → all detectors": (lambda e=made: judge_execution(e, limit=100), ""),
        }
        for name, (piece, goal) in pieces.items():
            r = Ratio(lambda p=piece: cpu(p), lambda t=part: cpu(lambda: fasttrack(t)), repeats)
            row(
                f"{name}, {n / 1e6:.1f} M events, {n_threads} threads",
                f"{n / r.piece / 1e6:.1f} M events/s; baseline {n_part / r.baseline / 1e6:.2f} M",
                f"{r.of(lambda a, b, k=n / n_part: b * k / a)} × plain Python",
                goal,
            )


PARTS = {"races": races}
