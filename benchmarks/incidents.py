"""How often `why` names the right place, and what it costs.

`why` was developed on the simulator's seeds below 1,000. The figures come from other seeds.
"""

from __future__ import annotations

import csv
import tempfile
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from itertools import islice
from pathlib import Path

import real_spans
import services
import shop_spans
from benchmarks.incident_scores import Score, blames_in_quiet, score_incident, score_real
from engines import measure_command
from measuring import PYTHON, SHARED, Ratio, missing, row, wall
from real_check import write_requests

import spanproof

SEEDS = range(1_000_000, 1_001_000)
N_REAL_SPANS = 1_000_000
BOUNDS = (250 * 10**6, 600 * 10**6)


def measure_simulated(_n_spans: int, _repeats: int) -> None:
    with ProcessPoolExecutor() as pool:
        scores = list(pool.map(score_incident, SEEDS, chunksize=10))
        n_blamed = sum(pool.map(blames_in_quiet, SEEDS, chunksize=10))

    def share(field: str, chosen: list[Score] = scores) -> str:
        return f"{100 * sum(getattr(each, field) for each in chosen) / len(chosen):.1f} %"

    row(
        f"`why` on {len(SEEDS):,} simulated incidents",
        f"service first in {share('service')}; with instance and operation {share('place')}",
        f"most added errors {share('by_errors')}; largest rise in latency {share('by_latency')}",
        "≥ 85 %; ≥ 75 %",
    )
    row(
        f"`why` on {len(SEEDS):,} simulated quiet pairs",
        f"a service is blamed in {n_blamed}",
        "",
        "≤ 10",
    )
    for kind in sorted({each.kind for each in scores}):
        own = [each for each in scores if each.kind == kind]
        row(
            f"`why` on {len(own)} of them: {kind}",
            f"{share('service', own)}; {share('place', own)}",
            "",
            "",
        )


def measure_recorded(_n_spans: int, _repeats: int) -> None:
    if missing(folder := SHARED / "incidents"):
        return
    cases = list(csv.DictReader((folder / "cases.csv").read_text().splitlines()))
    for title, files, is_divided, goal in (
        ("all signals", "*", True, "≥ 42"),
        ("traces alone", "traces.*", True, "≥ 33"),
        ("as one recording without a moment", "*", False, ""),
    ):
        counts: Counter[str] = Counter()
        for case in cases:
            paths = [str(folder / case["case"] / each / files) for each in ("before", "during")]
            given = {"before": paths[0], "during": paths[1]} if is_divided else {"source": paths}
            answer = spanproof.why(**given, config=False)
            named = [suspect.service for suspect in answer.suspects]
            if case["fault"] == "none":
                counts.update(quiet=1, alarms=answer.changed)
            else:
                counts.update(
                    faults=1, first=named[:1] == [case["service"]], three=case["service"] in named
                )
        row(
            f"`why` on {counts['faults']} faults of Nezha's data, {title}",
            f"first in {counts['first']}; among three in {counts['three']}; "
            f"{counts['alarms']} false alarms in {counts['quiet']}",
            "",
            goal,
        )


def measure_real(_n_spans: int, _repeats: int) -> None:
    counts = score_real()
    row(
        f"`why` on {counts['faults']} incidents of a system of real parts",
        f"the service in {counts['service']}; the operation or mechanism in "
        f"{counts['mechanism']}; {counts['alarms']} false alarms in {counts['quiet']}",
        "",
        "≥ 14; ≥ 12; 0",
    )


def measure_speed(_n_spans: int, repeats: int) -> None:
    if real_spans.are_missing():
        return
    command, requests = [PYTHON, "-m", "spanproof"], real_spans.list_requests(N_REAL_SPANS)
    middle = len(requests) // 2
    with tempfile.TemporaryDirectory() as folder:
        before, during = (str(Path(folder, name)) for name in ("before.otlp", "during.otlp"))
        write_requests(Path(before), requests[:middle])
        write_requests(Path(during), requests[middle:])
        r = Ratio(
            lambda: wall([*command, "why", "--before", before, "--during", during]),
            lambda: sum(wall([*command, "check", path]) for path in (before, during)),
            repeats,
        )
    row(
        f"`why` of one half of {N_REAL_SPANS:,} real spans against the other",
        f"{r.piece:.2f} s; baseline {r.baseline:.2f} s",
        f"{r.of(lambda a, b: a / b)} × the time of `check` on both",
        "≤ 1.5",
    )


def measure_large(n_spans: int, _repeats: int) -> None:
    """Each period has `n_spans`, and at least 300,000. Needs Linux."""
    n = max(n_spans, 300_000)
    for name, write in (("HTTP services", services.write), ("the shop", _write_shop)):
        with tempfile.TemporaryDirectory() as folder:
            before, during = Path(folder, "before.otlp"), Path(folder, "during.otlp")
            write(before, n, faults=False)
            write(during, n, faults=True)
            command = ("why", "--before", str(before), "--during", str(during))
            whole, baseline = measure_command(*command)
            for bound in BOUNDS:
                report, usage = measure_command(*command, "--memory", str(bound))
                if report["changed"] != whole["changed"]:
                    raise SystemExit(f"why has another verdict on {name} within {bound:,} bytes")
                share = report["sample"]["share"] if "sample" in report else 1
                cause = "the same" if _name_cause(report) == _name_cause(whole) else "another"
                row(
                    f"`why --memory {bound // 10**6}MB`, twice {n:,} spans of {name}",
                    f"{usage}; baseline {baseline}; {100 * share:.0f} % of the traces; "
                    f"{cause} service and operation first",
                    f"{usage.memory_bytes / bound:.2f} × the bound; "
                    f"{usage.cpu_s / baseline.cpu_s:.2f} × the processor time in memory",
                    "≤ 1 × the bound",
                )


def _write_shop(path: Path, n_spans: int, *, faults: bool) -> None:
    recorded = shop_spans.RECORDED.with_name("slow.jsonl.gz" if faults else "healthy.jsonl.gz")
    with path.open("wb") as file:
        rounds = shop_spans.rounds(recorded=recorded)
        file.writelines(islice(rounds, n_spans // shop_spans.SPANS_PER_ROUND))


def _name_cause(report: dict) -> tuple[str, str]:
    first = report["suspects"][0]
    return first["service"], first["operation"]


PARTS = {
    "why": measure_speed,
    "why_large": measure_large,
    "why_real": measure_real,
    "why_recorded": measure_recorded,
    "why_simulated": measure_simulated,
}
