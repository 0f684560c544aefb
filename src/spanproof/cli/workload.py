"""`spanproof workload STORE`: run test clients against a store, and check their traces."""

from __future__ import annotations

import argparse
from functools import partial
from typing import Final

from spanproof.cli import experiments, options, usage
from spanproof.cli.consistency import add_output, answer_of
from spanproof.cli.progress import doing

STORES: Final = ("sqlite", "postgresql", "redis", "replicas")
_EPILOG: Final = """\
Each client is a thread with its own connection. Its requests and answers are recorded as OTLP
spans, and the verdict is based on those spans alone. Keep them with --traces to examine them with
`spanproof consistency`.

stores, and the objects that each supports:
  sqlite      register, list-append, transactions; uses a temporary file
  postgresql  register, list-append, transactions; at --url
  redis       register, list-append; at --url
  replicas    register; a built-in replicated store for trying out faults

The folder examples/stores has scripts that start PostgreSQL and Redis locally.

faults:
  kill   closes connections
  lag    makes followers apply writes late (replicas only)
  split  creates two leaders (replicas only)

Exit status: 0 the store kept its promise, 1 it did not, 2 usage or an unreachable store, 3
unknown.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "workload",
        "Run concurrent test clients against a store, and check its answers.",
        _EPILOG,
    )
    parser.add_argument("store", choices=STORES, metavar="STORE", help=", ".join(STORES))
    parser.add_argument("--url", default="", help="the store's URL, or the SQLite file")
    parser.add_argument(
        "--replica", default="", metavar="URL", help="read from this replica (redis)"
    )
    parser.add_argument(
        "--object", default="", metavar="KIND", help="the type of object that clients use"
    )
    parser.add_argument(
        "--isolation",
        default="",
        metavar="LEVEL",
        help="the isolation level that transactions request",
    )
    parser.add_argument(
        "--level",
        default="",
        help="the level to check (default: the one that the store's documentation promises)",
    )
    parser.add_argument(
        "--interleaved",
        action="store_true",
        help="instead of random operations, try to provoke each isolation anomaly in turn",
    )
    parser.add_argument(
        "--clients",
        type=options.rows,
        default=8,
        metavar="N",
        help="concurrent clients (default: 8)",
    )
    parser.add_argument(
        "--operations",
        type=options.rows,
        default=2000,
        metavar="N",
        help="operations of all clients together (default: 2000)",
    )
    parser.add_argument(
        "--keys",
        type=options.rows,
        default=4,
        metavar="N",
        help="objects in use at a time (default: 4)",
    )
    parser.add_argument(
        "--faults", default="", metavar="NAME,…", help="faults to inject during the run"
    )
    parser.add_argument("--seed", type=int, default=0, metavar="N", help="random seed (default: 0)")
    options.add_traces(add_output(parser), "the clients' requests")
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.stores.workload import workload

    experiments.check_traces(args.traces)
    output = options.output(args, args.traces or [])
    histories = workload(
        args.store,
        url=args.url,
        replica=args.replica,
        kind=args.object,
        isolation=args.isolation,
        level=args.level,
        interleaved=args.interleaved,
        clients=args.clients,
        operations=args.operations,
        keys=args.keys,
        faults=[name for name in args.faults.split(",") if name],
        seed=args.seed,
        output=args.traces,
        progress=doing,
    )
    answer = answer_of(histories, args.why, args.around, options.ascii_only(args))
    if args.interleaved and not args.why:
        from spanproof.runtime.stores.interleavings import INTERLEAVINGS
        from spanproof.topics.stores.report import interleaved

        forbidden_by = {name: tried.forbidden_by for name, tried in INTERLEAVINGS.items()}
        lines = partial(interleaved.lines, histories, forbidden_by)
        answer = answer._replace(forms={**answer.forms, "text": lambda: "\n".join(lines()) + "\n"})
    return output.write(answer)
