"""`spanproof run cap`: the same requests and the same partition for several stores."""

from __future__ import annotations

import argparse
from typing import Final

from spanproof.cli import experiments, options, protocols, usage
from spanproof.cli.answers import Answer, Forms
from spanproof.cli.progress import doing

_N_MAX, _RATE_MAX = 9, 2000
_EPILOG: Final = """\
The stores are raft, lww, crdt, `quorum[:R:W]` and `quorum-no-write-back[:R:W]`. R and W default to
a majority.

The simulation has three windows of 3 seconds each: healthy, partitioned and healed. A read is
stale if a newer write was acknowledged before the read began. An acknowledged write is lost if its
key ends with an older value. Afterwards, an OTLP pipeline is measured in real processes, over the
loopback interface.

To see which consistency levels one store met, write the traces and check its history:
  spanproof run cap --traces cap.jsonl && spanproof consistency cap.jsonl --id lww

Exit status: 0 every store met its guarantee, 1 a store did not, 2 usage.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "run cap",
        "Demonstrate the CAP theorem (Gilbert and Lynch): during a partition, a store cannot be "
        "both linearizable and available. Both are measured from the spans of clients on each "
        "side.",
        _EPILOG,
    )
    parser.add_argument(
        "--stores",
        metavar="STORE,…",
        help="the stores to compare (default: seven, covering every kind)",
    )
    parser.add_argument(
        "--nodes", type=options.rows, default=5, metavar="N", help="nodes (default: 5)"
    )
    parser.add_argument(
        "--rate",
        type=options.rows,
        default=300,
        metavar="N",
        help="requests per second (default: 300)",
    )
    parser.add_argument(
        "--deadline",
        default="500ms",
        metavar="TIME",
        help="how long a client waits (default: 500ms)",
    )
    parser.add_argument(
        "--seed", type=protocols.seed, default=0, metavar="S", help="random seed (default: 0)"
    )
    parser.add_argument(
        "--pipeline",
        choices=("spanproof", "sdk", "none"),
        default="spanproof",
        help="the exporter of the OTLP pipeline. spanproof: its recorder (default); sdk: "
        "OpenTelemetry's SDK, if installed; none: skip the pipeline",
    )
    parser.add_argument(
        "--verbose", action="store_true", help="show every window, and the consistency levels"
    )
    experiments.add_outputs(parser, "the clients' spans")
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.errors import UsageError
    from spanproof.experiments.cap import report
    from spanproof.experiments.cap.measures import measured
    from spanproof.experiments.cap.pipeline import pipeline
    from spanproof.experiments.cap.schedule import Schedule
    from spanproof.experiments.cap.svg import svg
    from spanproof.simulation.conditions import MS, SECOND, nanoseconds
    from spanproof.table import Table

    output = experiments.output(args)
    deadline_ns = nanoseconds(args.deadline, "--deadline")
    if not (3 <= args.nodes <= _N_MAX and 10 <= args.rate <= _RATE_MAX):
        raise UsageError(f"--nodes must be from 3 to {_N_MAX}, and --rate from 10 to {_RATE_MAX}")
    if not 100 * MS <= deadline_ns <= 2 * SECOND:
        raise UsageError("--deadline must be from 100ms to 2s")
    if args.pipeline == "sdk":
        _expect_sdk()
    schedule = Schedule(args.nodes, args.seed, args.rate, deadline_ns)
    named = map(schedule.store, args.stores.split(",") if args.stores else schedule.defaults)
    stores = []
    for store in {store.label: store for store in named}.values():
        doing(store.label)
        stores.append(measured(schedule, store))
    doing("OTLP pipeline")
    result = report.Result(
        schedule, stores, None if args.pipeline == "none" else pipeline(args.pipeline)
    )
    experiments.write_extras(
        args, lambda: svg(result), lambda: Table.concat([each.spans for each in stores])
    )
    forms: Forms = {
        "text": lambda: report.text(result, verbose=args.verbose),
        "json": lambda: report.content(result),
        "svg": lambda: svg(result),
    }
    return output.write(Answer(forms, int(bool(result.broken))))


def _expect_sdk() -> None:
    from importlib import import_module

    from spanproof.errors import UsageError
    from spanproof.guards.installing import advise_installing

    try:
        import_module("opentelemetry.exporter.otlp.proto.http.trace_exporter")
    except ImportError:
        hint = advise_installing("opentelemetry-exporter-otlp-proto-http")
        raise UsageError("--pipeline sdk needs OpenTelemetry's exporter", hint) from None
