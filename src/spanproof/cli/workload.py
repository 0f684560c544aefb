"""`spanproof workload STORE`: let clients ask a store, and judge it from their traces."""

from __future__ import annotations

import argparse
from typing import Final

from spanproof.cli import options, usage
from spanproof.cli.consistency import FORMATS, add_telling, report
from spanproof.cli.progress import doing

STORES: Final = ("sqlite", "postgresql", "redis", "replicas")
_EPILOG: Final = """\
Each client is a thread with its own connection. Its requests and their answers go into
OTLP, as an instrumented program writes it, and the verdict comes from that file alone: keep it
with --traces, and ask `spanproof consistency` for more.

stores: sqlite (a file of its own), postgresql and redis (at --url; examples/stores starts one on
this machine), replicas (a toy whose faults are real)
objects: register; list-append and transactions of sqlite and postgresql, list-append of redis
faults: kill (ends connections); of replicas lag (followers are late) and split (two leaders)

try:
  spanproof workload sqlite
  spanproof workload replicas --faults lag
  spanproof workload postgresql --isolation repeatable-read --interleaved
  spanproof workload redis --replica redis://127.0.0.1:6380/0 --format html -o redis.html

exit status: 0 the store kept what it promises, 1 it did not, 2 usage, or the store cannot be
reached, 3 unknown
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "workload",
        "Run concurrent test clients against a store, and check its answers.",
        _EPILOG,
    )
    parser.add_argument("store", choices=STORES, metavar="STORE", help=", ".join(STORES))
    parser.add_argument("--url", default="", help="where the store listens, or the file of SQLite")
    parser.add_argument("--replica", default="", metavar="URL", help="read from there (redis)")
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
        "--level", default="", help="the level to check (default: what its documentation promises)"
    )
    parser.add_argument(
        "--interleaved",
        action="store_true",
        help="instead of random operations, try the anomalies that isolation prevents one by one",
    )
    parser.add_argument("--clients", type=options.rows, default=8, metavar="N", help="default: 8")
    parser.add_argument(
        "--operations", type=options.rows, default=2000, metavar="N", help="default: 2000, in all"
    )
    parser.add_argument(
        "--keys", type=options.rows, default=4, metavar="N", help="objects at once (default: 4)"
    )
    parser.add_argument(
        "--faults", default="", metavar="NAME,…", help="faults to inject during the run"
    )
    parser.add_argument("--seed", type=int, default=0, metavar="N", help="random seed (default: 0)")
    parser.add_argument(
        "--traces", metavar="FILE", help="keep the traces: OTLP, by the extension .jsonl or .otlp"
    )
    options.add_output(parser, FORMATS)
    add_telling(parser)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.stores.workload import workload

    form = options.output_form(args, FORMATS, args.traces or [])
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
    if args.interleaved and form == "text" and not args.why:
        from spanproof.runtime.stores.interleavings import INTERLEAVINGS
        from spanproof.topics.stores.report import interleaved
        from spanproof.topics.stores.report.sentences import overall

        forbidden_by = {name: tried.forbidden_by for name, tried in INTERLEAVINGS.items()}
        options.write(args, "\n".join(interleaved.lines(histories, forbidden_by)) + "\n")
        return overall(histories).exit_status
    return report(histories, form, args)
