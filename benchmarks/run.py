"""Every figure of the documentation, each a ratio to a baseline measured in the same run.

    python benchmarks/run.py [--spans 200000] [--repeats 5] [--keep] [NAME …]

Names: protobuf, json, clickhouse, filter, memory, start, first_run, real, kernel_call,
order, causes, graphs, pairs, critical_path, requests, precision, why, why_real, why_recorded,
shop_start, shop, deadlocks, races,
actors, channels, locks, recording, encoding, fastotel, history_logs, history_appends, isolation,
levels, linear_logs, linear_together, linear_register, linear_rules, linear_specification,
versions, turing, busy_beaver, universal, meta_tracing, aggregates, metric_groups,
metric_histograms, signals, minimisation, weak_minimisation, explanations, refinement, cspm, pi,
cspm_large, conformance, collector, consensus, simulation, exploration, guided, store, flp, pytest,
probe, replays, growth, server_logs.
Only when named, since they take long: engines, real_engine, hundred_million, serve, serve_latency,
serve_large, serve_queries, serve_fetching, serve_checks, serve_indexing, serve_memory,
page, mcp, web, backends, why_large, why_simulated, cspm_scripts, installing, ci, dev_races,
large_races, node_probe, java_extension, collector_log.

A measured piece and its baseline take turns, in processor time of one
thread or wall time of a whole process; the median of the ratios is the figure, smallest and largest
stand beside it, since machines are noisy.

protobuf, json, memory, real, real_engine, history_logs, linear_logs, cspm, cspm_large, precision,
why, why_recorded, collector_log, the five parts from serve_queries on, and a row of versions and
consensus read others' files in ../shared/data. Without it they are left out, and --keep leaves
their figures.
"""

from __future__ import annotations

import argparse
import os
import platform
import resource
import subprocess
import sys
import tempfile
from collections.abc import Callable
from importlib.metadata import version
from json import dumps, loads
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))
sys.path.insert(0, str(Path(__file__).parent))

from measuring import ENVIRONMENT, LEFT_OUT, PYTHON, ROWS, Ratio, cpu, row

FIGURES = Path(__file__).with_name("figures.json")


def protobuf(n_spans: int, repeats: int) -> None:
    import baselines
    import real_spans

    from spanproof.formats.otlp.protobuf_reader import decode

    if real_spans.are_missing():
        return
    data = b"".join(real_spans.list_requests(n_spans))  # joined messages merge
    r = Ratio(
        lambda: cpu(lambda: decode(_wire(data))),
        lambda: cpu(lambda: baselines.protobuf_loop(data)),
        repeats,
    )
    row(
        f"protobuf, {n_spans:,} real spans ({len(data) / 1e6:.0f} MB) → Arrow tables",
        f"{n_spans / r.piece / 1e6:.2f} M spans/s; baseline {n_spans / r.baseline / 1e6:.2f} M",
        f"{r.of(lambda a, b: b / a)} × official classes + loop",
        "≥ 5",
    )


def json(n_spans: int, repeats: int) -> None:
    import baselines
    import corpus
    import numpy as np
    import real_spans

    from spanproof.formats.otlp import json_reader as otlp_json
    from spanproof.formats.otlp.protobuf_reader import decode

    if real_spans.are_missing():
        return
    data = corpus.to_json(real_spans.list_requests(n_spans))
    view = np.frombuffer(data, np.uint8)
    r = Ratio(
        lambda: cpu(lambda: decode(otlp_json.to_wire(view, lines=True))),
        lambda: cpu(lambda: baselines.json_loop(data)),
        repeats,
    )
    row(
        f"OTLP/JSON lines, the same spans ({len(data) / 1e6:.0f} MB) → Arrow tables",
        f"{n_spans / r.piece / 1e6:.2f} M spans/s; baseline {n_spans / r.baseline / 1e6:.2f} M",
        f"{r.of(lambda a, b: b / a)} × orjson + loop",
        "≥ 1.5",
    )


def clickhouse(n_spans: int, repeats: int) -> None:
    import otel_traces

    from spanproof.formats.readers import read_bytes

    for name, (data, loop) in otel_traces.exports(n_spans).items():
        r = Ratio(
            lambda data=data: cpu(lambda: read_bytes("otel_traces", data)),
            lambda data=data, loop=loop: cpu(lambda: loop(data)),
            repeats,
        )
        row(
            f"ClickHouse's {name}, {n_spans:,} rows ({len(data) / 1e6:.0f} MB) → Arrow tables",
            f"{n_spans / r.piece / 1e6:.2f} M spans/s; baseline {n_spans / r.baseline / 1e6:.2f} M",
            f"{r.of(lambda a, b: b / a)} × a loop over rows",
            "≥ 1",
        )


def _wire(data: bytes):
    import numpy as np

    from spanproof.formats.otlp.wire import Wire

    view = np.frombuffer(data, np.uint8)
    return Wire(data=view, starts=np.zeros(1, np.int64), ends=np.array([view.size], np.int64))


def memory(n_spans: int, _repeats: int) -> None:
    import corpus
    import real_spans

    if real_spans.are_missing():
        return
    requests = real_spans.list_requests(max(n_spans, 200_000))
    for name, made in (("protobuf", b"".join(requests)), ("OTLP/JSON", corpus.to_json(requests))):
        with tempfile.NamedTemporaryFile(suffix=".traces") as file:
            file.write(made)
            file.flush()
            above = _peak(file.name) - _peak("")
        row(
            f"peak memory, reading {len(made) / 1e6:.0f} MB of {name}",
            f"{above / 1e6:.0f} MB above the bare process",
            f"{above / len(made):.2f} × the unpacked input",
            "≤ 4",
        )


def _peak(path: str) -> int:
    """Peak bytes of a process that reads the file; of one that only loads what reads it."""
    needed = ("otlp_protobuf", "json_otlp", "dictionary", "gather")
    kernels = "import " + ", ".join(f"spanproof.kernels.{name}" for name in needed)
    read = f"spanproof.read({path!r})" if path else "None"
    # Linux: the process's own high-water mark, since ru_maxrss may be its parent's.
    code = f"""
import numpy, pyarrow, resource, spanproof
{kernels}
table = {read}
try:
    with open("/proc/self/status") as status:
        print(next(int(line.split()[1]) for line in status if line.startswith("VmHWM")))
except OSError:
    print(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss)
"""
    told = subprocess.run(
        [PYTHON, "-c", code], capture_output=True, text=True, check=True, env=ENVIRONMENT
    )
    return int(told.stdout) * (1 if platform.system() == "Darwin" else 1024)


def _parts() -> dict[str, Callable[[int, int], None]]:
    import actors
    import aggregation
    import backends
    import bisimulation
    import busy_beaver
    import channels
    import collector
    import conformance
    import consensus
    import critical_path
    import cspm
    import cspm_large
    import deadlocks
    import dev_races
    import engines
    import growth
    import incidents
    import installing
    import isolation
    import java_extension
    import large_races
    import levels
    import linearizable
    import locks
    import mcp_tools
    import node_probe
    import nodes
    import page
    import parallel
    import pi
    import plugin
    import precision
    import races
    import real_check
    import recorder
    import refinement
    import replays
    import serve_checks
    import serve_real
    import services
    import shop
    import signals
    import starting
    import turing
    import universal
    import versions
    import web

    import formats
    import order
    import probe
    import rules
    import serve
    import simulation

    own = {"protobuf": protobuf, "json": json, "clickhouse": clickhouse, "memory": memory}
    own |= starting.PARTS | real_check.PARTS | growth.PARTS
    for module in (
        actors,
        aggregation,
        backends,
        channels,
        order,
        parallel,
        critical_path,
        services,
        incidents,
        precision,
        shop,
        deadlocks,
        dev_races,
        formats,
        large_races,
        levels,
        linearizable,
        locks,
        web,
        races,
        plugin,
        probe,
        node_probe,
        java_extension,
        recorder,
        replays,
        rules,
        isolation,
        versions,
        turing,
        busy_beaver,
        universal,
        signals,
        bisimulation,
        refinement,
        cspm,
        cspm_large,
        pi,
        conformance,
        collector,
        consensus,
        simulation,
        nodes,
        engines,
        serve,
        serve_real,
        serve_checks,
        page,
        mcp_tools,
        installing,
    ):
        own |= module.PARTS
    return own


PARTS = _parts()
LONG = (
    "engines",
    "real_engine",
    "hundred_million",
    "backends",
    "serve",
    "serve_latency",
    "serve_large",
    "serve_queries",
    "serve_fetching",
    "serve_checks",
    "serve_indexing",
    "serve_memory",
    "page",
    "mcp",
    "web",
    "why_large",
    "why_simulated",
    "cspm_scripts",
    "collector_log",
    "installing",
    "ci",
    "dev_races",
    "large_races",
    "node_probe",
    "java_extension",
)
DEFAULT = [name for name in PARTS if name not in LONG]


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter
    )
    parser.add_argument("names", nargs="*", choices=[[], *PARTS], default=[])
    parser.add_argument("--spans", type=int, default=200_000)
    parser.add_argument("--repeats", type=int, default=5)
    parser.add_argument(
        "--keep",
        action="store_true",
        help="write the figures into figures.json, which docs/generate.py makes a page of",
    )
    args = parser.parse_args()
    for name in [name for name in os.environ if name.startswith("OTEL_")]:
        del os.environ[name]  # else recorders would send, and the SDK might sample
    libraries = ", ".join(f"{name} {version(name)}" for name in ("numpy", "numba", "pyarrow"))
    machine = (
        f"{platform.machine()}, {os.cpu_count()} cores, {platform.system()}; "
        f"Python {platform.python_version()}, {libraries}"
    )
    print(f"{machine}\n")
    print("| work | measured | ratio: median (least to most) | goal |\n|---|---|---|---|")
    for name in args.names or DEFAULT:
        ROWS.clear()
        LEFT_OUT.clear()
        PARTS[name](args.spans, args.repeats)
        if args.keep and not LEFT_OUT:
            _keep(name, machine)
    print(
        f"\npeak of this process: {resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // 1024} MB"
    )


def _keep(part: str, machine: str) -> None:
    """The part's figures take the place of those from an earlier run."""
    kept = loads(FIGURES.read_text("utf-8")) if FIGURES.exists() else {}
    kept[part] = {"machine": machine, "rows": ROWS}
    text = dumps({name: kept[name] for name in PARTS if name in kept}, ensure_ascii=False, indent=1)
    FIGURES.write_text(text + "\n", "utf-8")


if __name__ == "__main__":
    main()
