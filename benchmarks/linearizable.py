"""Linearizability by search, against the search that everybody writes first.

The baseline is Wing & Gong's with lifting and a memory (Lowe 2017; Porcupine does the same in Go),
in plain Python, on the same histories, in the same process. Porcupine's own figures were measured
on another day, on two cores as well.
"""

from __future__ import annotations

import csv
import random
import statistics
import tracemalloc
from collections import defaultdict
from collections.abc import Callable, Hashable
from typing import Any

from measuring import SHARED, Ratio, cpu, missing, row

DATA = SHARED / "consistency" / "porcupine"
LEVELS = ["linearizable"]
GETS, APPENDS, PUTS = 10, 10, 1  # how often clients of a map ask for each, as in Porcupine's logs


def plain(history: Any, *, split: bool = True, spec: Any = None) -> bool:
    """Wing & Gong's search: operations in the order of events, lifted out as they take effect."""
    from spanproof.history import operation
    from spanproof.history.building import value_of
    from spanproof.topics.stores.linearizable.objects import built_in

    parts = defaultdict(list)
    does = spec or built_in(history.object, value_of(history.values, history.initial))
    for op in (operation(history, i) for i in range(len(history))):
        if op.outcome == "fail" or (op.outcome == "info" and op.f in {"read", "get"}):
            continue
        key, arg = op.key, op.arg
        if history.object == "kv":
            key, arg = arg if isinstance(arg, list) else (arg, None)
        elif spec:
            key = spec.key(op.f, arg)
        parts[key if split else None].append((op, key, arg))
    return all(_explained(part, does.step, does.init) for part in parts.values())


def _explained(part: list[Any], step: Callable[..., Any], init: Hashable) -> bool:
    n, sure = len(part), sum(op.outcome == "ok" for op, _, _ in part)
    events = sorted(
        [(op.invoke, 0, i) for i, (op, _, _) in enumerate(part)]
        + [
            (op.returned if op.outcome == "ok" else float("inf"), 1, i)
            for i, (op, _, _) in enumerate(part)
        ]
    )
    after, before = [*range(1, 2 * n + 1), 0], [2 * n, *range(2 * n)]  # the last is the head
    at = {(i, kind): place for place, (_, kind, i) in enumerate(events)}
    state: dict[Any, Any] = {}
    seen, done, path, place = set(), 0, [], after[2 * n]
    while sure:
        _, returns, i = events[place] if place < 2 * n else (0, 1, 0)
        if not returns:
            op, key, arg = part[i]
            old = state.get(key, init)
            told = step(old, op.f, arg)
            new = next((s for ret, s in told if op.outcome != "ok" or ret == op.ret), ...)
            then = {**state, key: new}
            memo = (done | 1 << i, tuple(sorted(then.items(), key=str)))
            if new is not ... and memo not in seen:
                seen.add(memo)
                path.append((i, state))
                state, done = then, done | 1 << i
                sure -= op.outcome == "ok"
                for kind in (0, 1):
                    p = at[i, kind]
                    after[before[p]], before[after[p]] = after[p], before[p]
                place = after[2 * n]
            else:
                place = after[place]
            continue
        if not path:
            return False
        i, state = path.pop()
        done ^= 1 << i
        sure += part[i][0].outcome == "ok"
        for kind in (1, 0):
            p = at[i, kind]
            after[before[p]] = before[after[p]] = p
        place = after[at[i, 0]]
    return True


def judged(history: Any, **options: Any) -> bool:
    """The verdict of the search alone: without the operations to blame."""
    from spanproof.topics.stores.decision import Budget
    from spanproof.topics.stores.linearizable.question import question
    from spanproof.topics.stores.linearizable.search import Search

    found = Search(question(history, **options)[0], Budget()).run()
    assert not found.lacking
    return not found.violated


def _logs() -> list[tuple[Any, float]]:
    """Porcupine's histories, and the seconds that it took for each."""
    from spanproof.formats.histories import read_histories

    with (DATA / "verdicts.csv").open(encoding="utf-8") as file:
        rows = list(csv.DictReader(file))
    found = []
    for told in rows:
        kind, initial = ("kv", ...) if told["file"].startswith("kv") else ("cas-register", None)
        [path] = DATA.glob(f"{told['file']}*")
        [(_, history)] = read_histories(str(path), kind=kind, initial=initial)
        found.append((history, float(told["porcupine_us"]) / 1e6))
    return found


def logs(_spans: int, repeats: int) -> None:
    from spanproof.topics.stores.levels import decide

    if missing(DATA):
        return
    found = _logs()
    everything = [history for history, _ in found]
    easy = [history for history, seconds in found if seconds < 0.001]
    each = [cpu(lambda: [judged(h) for h in everything]) for _ in range(repeats + 1)][1:]
    blamed = [cpu(lambda: [decide(h, LEVELS) for h in everything]) for _ in range(repeats + 1)][1:]
    r = Ratio(
        lambda: cpu(lambda: [judged(h) for h in easy]),
        lambda: cpu(lambda: [plain(h) for h in easy]),
        repeats,
    )
    row(
        f"linearizable: Porcupine's {len(found)} logs (etcd, key-value), parsing apart",
        f"{1000 * statistics.median(each):.0f} ms, {1000 * statistics.median(blamed):.0f} ms with "
        f"the operations to blame; Porcupine {1000 * sum(s for _, s in found):.0f} ms",
        f"{r.of(lambda a, b: b / a)} × a plain search, on the {len(easy)} easy ones",
        "≤ 20 ms",
    )


def together(_spans: int, repeats: int) -> None:
    for fault, goal in (("", "≤ 60 ms"), ("stale", "≤ 110 ms")):
        history, small = (appending(n, 10, 10, fault=fault) for n in (1_000, 100))
        each = [cpu(lambda h=history: judged(h, split=False)) for _ in range(repeats + 1)][1:]
        r = Ratio(
            lambda h=small: cpu(lambda: judged(h, split=False)),
            lambda h=small: cpu(lambda: plain(h, split=False)),
            repeats,
        )
        row(
            f"linearizable: a map's 10 keys together, 10 clients, {len(history):,} operations, "
            f"{'one stale answer' if fault else 'correct'}",
            f"{1000 * statistics.median(each):.1f} ms",
            f"{r.of(lambda a, b: b / a)} × a plain search, on {len(small)} operations",
            goal,
        )


def few_values(_spans: int, repeats: int) -> None:
    from benchmarks.histories import generate

    history, small = (generate("register", n, clients=10, values=5) for n in (100_000, 3_000))
    from spanproof.topics.stores.levels import decide

    each = [cpu(lambda: decide(history, LEVELS)) for _ in range(repeats + 1)][1:]
    tracemalloc.start()
    decide(history, LEVELS)
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    r = Ratio(lambda: cpu(lambda: judged(small)), lambda: cpu(lambda: plain(small)), repeats)
    row(
        f"linearizable: a register of 5 values, 10 clients, {len(history):,} operations",
        f"{statistics.median(each):.2f} s, {peak / 1e6:.0f} MB; Porcupine 5.5 s, 5 GB",
        f"{r.of(lambda a, b: b / a)} × a plain search, on {len(small):,} operations",
        "≤ 0.2 s, ≤ 50 MB",
    )


def specification(_spans: int, repeats: int) -> None:
    from spanproof import Spec

    spec = Spec(init="", step=_map, key=lambda f, arg: arg if f == "get" else arg[0])
    history = appending(10_000, 10, 100, kind="a map of its user")
    r = Ratio(
        lambda: cpu(lambda: judged(history, spec=spec)),
        lambda: cpu(lambda: plain(history, spec=spec)),
        repeats,
    )
    row(
        f"linearizable: a user's specification, 10 clients, 100 keys, {len(history):,} operations",
        f"{r.piece:.2f} s",
        f"{r.of(lambda a, b: b / a)} × a plain search",
        "≤ 2 s",
    )


def _map(state: str, f: str, arg: Any) -> list[tuple[Any, str]]:
    if f == "get":
        return [(state, state)]
    return [(None, state + arg[1] if f == "append" else arg[1])]


def appending(n: int, clients: int, keys: int, *, fault: str = "", kind: str = "kv") -> Any:
    """Clients that get, append to and put texts, as those of Porcupine's key-value logs do."""
    from spanproof.history import Operation, history_of

    r, held, free = random.Random(n), defaultdict(str), [0.0] * clients
    asked = []
    for i in range(n):
        client = r.randrange(clients)
        invoke = free[client] + r.random() / 10
        effect = invoke + r.expovariate(1)
        free[client] = effect + r.expovariate(1)
        f = r.choices(["get", "append", "put"], [GETS, APPENDS, PUTS])[0]
        asked.append((effect, invoke, free[client], client, f, f"k{r.randrange(keys)}", f"x {i} y"))
    made = []
    for _, invoke, returned, client, f, key, text in sorted(asked):
        if f != "get":
            held[key] = held[key] + text if f == "append" else text
        arg, ret = (key, held[key]) if f == "get" else ([key, text], None)
        times = int(invoke * 1e6), int(returned * 1e6)
        made.append(Operation(f, arg, ret, *times, client))
    if fault:
        late = next(i for i in range(n * 9 // 10, n) if made[i].f == "get" and "y" in made[i].ret)
        made[late] = made[late]._replace(ret=made[late].ret.rpartition("x")[0])
    return history_of(kind, made, initial="")


PARTS = {
    "linear_logs": logs,
    "linear_together": together,
    "linear_register": few_values,
    "linear_specification": specification,
}
