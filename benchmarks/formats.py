"""Files of histories → columns, against the loop over lines that everybody writes first.

The baselines pair invocations with completions as well, but keep what they read as Python's own
objects: text, lists and dictionaries.
"""

from __future__ import annotations

import random
import re
import tempfile
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

from measuring import SHARED, Ratio, cpu, missing, row

DATA = SHARED / "consistency" / "porcupine"
LOGGED = re.compile(r"INFO +jepsen\.util - (\d+)\s+:(\w+)\s+:(\w+)\s+(.*)")
MAP = re.compile(r'\{:process (\d+), :type :(\w+), :f :(\w+), :key "(.*?)", :value (.*)\}')


def paired(events: Iterable[tuple[Any, str, Any]]) -> list[list[Any]]:
    """[invocation, completion] of each operation; an event is (process, type, all of it)."""
    found: list[list[Any]] = []
    running: dict[Any, int] = {}
    for process, kind, event in events:
        if kind == "invoke":
            running[process] = len(found)
            found.append([event, None])
        elif process in running:
            found[running.pop(process)][1] = event
    return found


def by_lines(path: Path, form: re.Pattern[str]) -> list[list[Any]]:
    """One expression a line."""
    with path.open(encoding="utf-8") as file:
        lines = (form.match(line) for line in file)
        return paired((line[1], line[2], line.groups()) for line in lines if line)


def logs(_spans: int, repeats: int) -> None:
    """Porcupine's corpus, unpacked: files as its users have them."""
    from spanproof.formats.histories import read_histories
    from spanproof.formats.source import open_source

    if missing(DATA):
        return
    with tempfile.TemporaryDirectory() as folder:
        files = []
        for packed in sorted(DATA.glob("*/*.*")):
            file = Path(folder) / packed.name.removesuffix(".gz")
            file.write_bytes(open_source(str(packed)).data.tobytes())
            files.append(
                (file, *((LOGGED, "cas-register"), (MAP, "kv"))[packed.parent.name == "kv"])
            )
        n = sum(len(by_lines(file, form)) for file, form, _kind in files)
        _row(
            f"{len(files)} of Porcupine's logs, {n:,} operations → columns",
            lambda: [read_histories(str(file), kind=kind) for file, _form, kind in files],
            lambda: [by_lines(file, form) for file, form, _kind in files],
            repeats,
            "< 80 ms",
        )


def appends(_spans: int, repeats: int) -> None:
    """List-append, 100,000 transactions on 20 sessions, JSON lines as elle-cli has them."""
    import orjson

    from spanproof.formats.histories.reading import histories_of

    chance, lists, lines = random.Random(1), dict[int, list[int]](), list[bytes]()
    for i in range(100_000):
        ops: list[list[Any]] = []
        for _ in range(chance.randrange(1, 5)):
            key = i // 500 * 8 + chance.randrange(10)
            held = lists.setdefault(key, [])
            if chance.random() < 0.5:
                held.append(len(held) + 1)
                ops.append(["append", key, len(held)])
            else:
                ops.append(["r", key, held[:]])
        asked = [[f, key, None if f == "r" else value] for f, key, value in ops]
        lines += (
            orjson.dumps(
                {"type": kind, "f": "txn", "process": i % 20, "time": 2 * i + t, "value": v}
            )
            for t, (kind, v) in enumerate((("invoke", asked), ("ok", ops)))
        )
    data = b"\n".join(lines)

    def loop() -> list[list[Any]]:
        events = map(orjson.loads, data.splitlines())
        return paired((event["process"], event["type"], event) for event in events)

    _row(
        f"100,000 transactions of list-append ({len(data) / 1e6:.0f} MB of JSON) → columns",
        lambda: histories_of(data, kind="list-append"),
        loop,
        repeats,
        "a few seconds",
    )


def _row(
    work: str, piece: Callable[[], object], baseline: Callable[[], object], repeats: int, goal: str
) -> None:
    r = Ratio(lambda: cpu(piece), lambda: cpu(baseline), repeats)
    row(
        work,
        f"{1000 * r.piece:.0f} ms; baseline {1000 * r.baseline:.0f} ms",
        f"{r.of(lambda a, b: b / a)} × a loop over lines that keeps objects",
        goal,
    )


PARTS = {"history_logs": logs, "history_appends": appends}
