"""The law of parts: an engine in this process, and the differences between two reports."""

import json
import pickle
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

import pyarrow as pa

import spanproof
from spanproof.formats.how import How
from spanproof.recording import Recording
from spanproof.recording.contents import readings_of
from spanproof.report.json_report import render
from spanproof.report.plan import make_plan
from spanproof.report.run import follow_plan
from spanproof.scale.engine import Stage
from spanproof.scale.parted import Parted


class _Task:
    def __init__(self, engine: "InProcessEngine", stage: Stage, number: int) -> None:
        self._messages, self._reads, self.number = engine.messages, stage.reads, number

    def size(self, channel: str) -> int:
        return sum(message.size for message in self.receive(channel))

    def receive(self, channel: str) -> Iterator[pa.Buffer]:
        assert channel in self._reads
        return iter(self._messages[channel][self.number])

    def send(self, channel: str, to: int, message: pa.Buffer) -> None:
        self._messages[channel][to].append(message)


class InProcessEngine:
    """Pickles work and results as a real engine does. `collected` has each stage's result bytes."""

    n_workers = 1

    def __init__(self, task_bytes: int = 10**10) -> None:
        self.task_bytes, self.collected = task_bytes, []
        self.messages = defaultdict(lambda: defaultdict(list))

    def run(self, stage: Stage) -> Iterator[Any]:
        work = pickle.loads(pickle.dumps(stage.work))
        results = [pickle.dumps(work(_Task(self, stage, n))) for n in range(stage.n_tasks)]
        self.collected.append((stage.name, sum(map(len, results))))
        return map(pickle.loads, results)

    def reserve(self, n_bytes: int) -> int | None:
        return n_bytes if n_bytes > self.task_bytes else None

    def discard(self, channel: str) -> None:
        self.messages.pop(channel, None)


class _Feed:
    """One task for each input of a source that fits in memory."""

    reads = ()

    def __init__(self, source: Any, how: How) -> None:
        self._readings = readings_of(Recording(source).source, False, how)
        self.input_numbers = range(len(self._readings))
        self.table_bytes = sum(read.table.nbytes for read in self._readings)

    def read(self, task):
        yield self._readings[task.number]

    def join(self, readings):
        return [one for (one,) in readings]


def in_parts(source, n_parts, *, config=False, engine=None, **options) -> Parted:
    """Paths, a table or a document, cut into so many parts."""
    how = How(**options)
    engine = engine or InProcessEngine()
    return Parted(engine, _Feed(source, how), config=config, how=how, n_parts=n_parts)


def plan_of(config=False, **options):
    """The plan of `check` with these options."""
    arguments = spanproof.check.__kwdefaults__ | options
    return make_plan(
        config, **{k: v for k, v in arguments.items() if k not in ("config", "trace", "draw")}
    )


def check_in_parts(source, n_parts, *, config=False, reading=None, engine=None, **options):
    """The report of `check` with these options."""
    parted = in_parts(source, n_parts, config=config, engine=engine, **(reading or {}))
    return follow_plan(plan_of(config, **options), parted)


def differences(source, n_parts, *, config=False, reading=None, **options) -> list[str]:
    """Where the JSON report of `check` on parts is not that of the whole."""
    whole = spanproof.check(Recording(source, config=config, **(reading or {})), **options)
    parts = check_in_parts(source, n_parts, config=config, reading=reading, **options)
    return compare(as_data(whole), as_data(parts))


def as_data(report) -> dict[str, Any]:
    """The JSON report, without the statistics that only the engine in memory has."""
    data = json.loads(render(report))
    figures = data["figures"]
    figures.pop("order.temporal_pairs", None)
    for edges in (figures.get("order.edges"), *(c["covered"].get("edges") for c in data["checks"])):
        if isinstance(edges, dict):
            edges.pop("temporal", None)
    return data


def compare(whole: Any, parts: Any, path: str = "") -> list[str]:
    if isinstance(parts, dict) and parts.get("causality.reversed_pairs_exact") is False:
        assert parts["causality.reversed_pairs"] <= whole["causality.reversed_pairs"]
        parts = parts | {key: whole[key] for key in parts if "reversed_pairs" in key}
    if isinstance(whole, dict) and isinstance(parts, dict):
        keys = dict.fromkeys([*whole, *parts])
        return [d for k in keys for d in compare(whole.get(k), parts.get(k), f"{path}.{k}")]
    if isinstance(whole, list) and isinstance(parts, list) and len(whole) == len(parts):
        pairs = enumerate(zip(whole, parts, strict=True))
        return [d for k, pair in pairs for d in compare(*pair, f"{path}[{k}]")]
    return [] if whole == parts else [f"{path}: {whole!r:.200} in the whole, but {parts!r:.200}"]
