"""The figures that benchmarks/run.py kept, as a page and as the README's few lines.

Decides what stands where. Refuses to know how anything is measured.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

FIGURES: Final = Path(__file__).parents[1] / "benchmarks/figures.json"


class Chapter(NamedTuple):
    title: str
    parts: tuple[str, ...]  # of benchmarks/run.py
    says: str = ""


CHAPTERS: Final = (
    Chapter(
        "Reading, and starting",
        (
            "protobuf",
            "json",
            "signals",
            "clickhouse",
            "memory",
            "start",
            "first_run",
            "large",
            "kernel_call",
        ),
        "Whole processes write their text to no terminal; on one, rich is loaded as well.",
    ),
    Chapter("The causal order", ("order", "causes", "graphs", "pairs", "critical_path")),
    Chapter(
        "Findings about requests",
        ("requests",),
        "Processor time and peak memory of the whole command, on protobuf. Without findings, it "
        "includes the\nline about where most time goes. `python benchmarks/run.py requests` "
        "measures these.",
    ),
    Chapter(
        "Recording",
        ("recording", "encoding", "fastotel", "locks", "contention"),
        "An uncontended traced lock writes two spans.",
    ),
    Chapter(
        "Threads, channels, actors",
        ("races", "deadlocks", "channels", "actors"),
        "RAPID's HBEpoch (Java) reads and judges such STD text at 0.53 M events/s with 16 threads "
        "and 0.23 M with 128,\nmeasured elsewhere.",
    ),
    Chapter(
        "Histories",
        (
            "linear_logs",
            "history_logs",
            "history_appends",
            "linear_together",
            "linear_register",
            "linear_rules",
            "linear_specification",
            "levels",
            "isolation",
            "versions",
        ),
        "Porcupine (Go) was measured elsewhere, on two cores as well; it gives up on queues and "
        "stacks of 10,000\noperations, with 10 to 18 GB.",
    ),
    Chapter("Machines", ("turing", "busy_beaver", "universal", "meta_tracing")),
    Chapter(
        "Parallel execution, and metrics",
        ("executing", "fitting", "aggregates", "metric_groups", "metric_histograms"),
    ),
    Chapter(
        "Transition systems: minimisation and explanations",
        ("minimisation", "weak_minimisation", "explanations"),
        "mCRL2 202607 runs beside it where `ltsconvert` is on the PATH. Both reduce a system "
        "that is in memory,\nand must find quotients of the same size.",
    ),
    Chapter(
        "Refinement, CSPm and π",
        ("refinement", "cspm", "pi"),
        "mCRL2's `ltscompare` is timed as a whole process; spanproof reads the same files in a "
        "running interpreter.",
    ),
    Chapter(
        "Conformance, and the Collector",
        ("conformance", "collector"),
        "Traces have 8 chains. The first figure, which the goal is for, covers all three questions "
        "and the repair;\nthe whole command also starts Python and reads JSON.",
    ),
    Chapter(
        "Consensus, and the simulator",
        ("consensus", "simulation", "exploration", "guided", "store", "flp"),
        "In ping-pong, eight pairs of nodes answer each other over links with a random delay. "
        "Tracing keeps\nevery delivery with its cause; spans are made of that afterwards, "
        "if a file is asked for.\nThe store's client asks a follower, over the loopback interface; "
        "pysyncobj has its default settings.",
    ),
    Chapter(
        "Installing and testing",
        ("installing", "ci"),
        "Each command runs once in a fresh clone, with an empty cache of kernels and a nearby "
        "package index, on two\ncores of an AMD EPYC. The baseline is the same command of the "
        "release 125cdd4, whose `./run test` runs the\nslow tests too. Ratios vary by a tenth "
        "between runs. `python benchmarks/run.py installing ci` measures these.",
    ),
)

HEAD: Final = "| work | measured | ratio: median (least to most) | goal |\n|---|---|---|---|\n"


def page() -> str:
    """Every figure, by chapter; each says on what it was measured where that differs."""
    kept = json.loads(FIGURES.read_text("utf-8"))
    placed = {part for chapter in CHAPTERS for part in chapter.parts}
    if kept.keys() - placed:
        raise ValueError(f"no chapter has {kept.keys() - placed}")
    text = (
        "# Speed\n\nPrinted by `python benchmarks/run.py --keep`. A piece and its baseline take "
        "turns in one run; the\nratio is what to read, since machines are noisy. *Goal* is what "
        "was set before measuring.\n"
    )
    for chapter in CHAPTERS:
        text += f"\n## {chapter.title}\n\n"
        if chapter.says:
            text += f"{chapter.says}\n\n"
        parts = [kept[part] for part in chapter.parts if part in kept]
        text += HEAD + "".join(_line(row) for part in parts for row in part["rows"])
        text += "\nMeasured on " + " and ".join(_machines(parts)) + ".\n"
    return text


def _line(row: list[str]) -> str:
    return f"| {' | '.join(cell or '–' for cell in row)} |\n"


def _machines(parts: list[dict[str, str]]) -> Iterator[str]:
    yield from dict.fromkeys(part["machine"] for part in parts)
