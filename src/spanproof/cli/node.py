"""`spanproof node PROTOCOL`: one node of a replicated key-value store, in a real process."""

from __future__ import annotations

import argparse
import os
from typing import TYPE_CHECKING, Final

from spanproof.cli import options, protocols, usage
from spanproof.cli.terminal import complain

if TYPE_CHECKING:
    from spanproof.runtime.nodes.driver import Plan

STORES: Final = ("raft", "multi-paxos", "abd", "quorum", "lww", "crdt")
_EPILOG: Final = """\
protocols:
  raft, multi-paxos  linearizable read, write and cas; they need a majority
  abd                linearizable read and write, without a leader
  quorum             tunable: --set r=R,w=W,write_back=true|false
  lww, crdt          available and convergent; crdt adds counters and sets

Clients can connect to any node, with `spanproof kv` or by sending a line of JSON:
  {"type": "write", "key": "x", "value": 1}

To test a cluster of these nodes under network partitions:
  spanproof maelstrom lin-kv --nemesis partition -- spanproof node raft --maelstrom

Exit status: 0 stopped by a signal or by the end of its input, 1 the node failed, 2 usage.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "node",
        "Run one node of a replicated key-value store. It uses the simulator's protocol code over "
        "TCP, with an fsync before every answer. The port has no authentication, so keep it on a "
        "private network.",
        _EPILOG,
    )
    parser.add_argument("protocol", choices=STORES, metavar="PROTOCOL", help=", ".join(STORES))
    parser.add_argument(
        "--id", type=options.rows, metavar="N", help="this node's id among the peers"
    )
    parser.add_argument(
        "--peers",
        metavar="[ID=][HOST:]PORT,…",
        help="all nodes, including this one (default ids: 1, 2, …; default host: 127.0.0.1)",
    )
    parser.add_argument(
        "--data",
        metavar="DIR",
        help="the directory for the node's log; its process id goes to DIR/pid",
    )
    parser.add_argument(
        "--listen",
        metavar="[HOST:]PORT",
        help="listen here instead of at the node's own address in --peers",
    )
    parser.add_argument(
        "--timeout",
        default="150ms",
        metavar="TIME",
        help="the shortest election timeout; allow for several round trips and fsyncs (default: "
        "150ms)",
    )
    protocols.add_variant(parser)
    parser.add_argument(
        "--traces",
        metavar="FILE",
        help="append the node's events to FILE, for `spanproof check`: .jsonl or .otlp",
    )
    group = parser.add_argument_group("Maelstrom")
    group.add_argument(
        "--maelstrom",
        action="store_true",
        help="use Maelstrom's protocol on standard input and output; {node} in --data and "
        "--traces is replaced by the node's name",
    )
    group.add_argument(
        "--object",
        choices=("set", "counter"),
        help="the object that a read without a key refers to (crdt; default: by the workload, "
        "else set)",
    )
    return parser


def _plan(args: argparse.Namespace) -> Plan:
    from spanproof.experiments.trials import trial
    from spanproof.runtime.nodes.driver import Plan
    from spanproof.simulation.conditions import MS, nanoseconds

    protocol = protocols.protocol_of(args.protocol)
    settings = {**protocol.in_service, **dict(args.set)}
    setup = trial(protocol, faults="none", settings=settings, mutant=args.mutant or "").setup(0)
    return Plan(protocol, setup.settings, setup.mutant, nanoseconds(args.timeout, "--timeout", MS))


def run(args: argparse.Namespace) -> int:
    import asyncio
    import gc

    from spanproof.errors import SpanproofError, UsageError
    from spanproof.findings.printable import printable

    if os.name != "posix":
        raise UsageError("spanproof node needs Linux or macOS")
    if args.maelstrom and (odd := [n for n in ("id", "peers", "listen") if getattr(args, n)]):
        raise UsageError(f"--{odd[0]} cannot be used with --maelstrom", "Maelstrom names the nodes")
    if not args.maelstrom and not (args.id and args.peers and args.data):
        hint = "for example, --id 1 --peers 7101,7102,7103 --data data/1, or --maelstrom"
        raise UsageError("a node needs --id, --peers and --data", hint)
    plan = _plan(args)
    gc.freeze()
    try:
        asyncio.run(_serve(args, plan))
    except (SpanproofError, BrokenPipeError):
        raise
    except Exception as error:  # noqa: BLE001 - of the protocol's code, or of the disk
        what = "its disk failed" if isinstance(error, OSError) else type(error).__name__
        complain(f"spanproof: the node stopped: {what}: {printable(str(error), 300)}\n")
        return 1
    return 0


async def _serve(args: argparse.Namespace, plan: Plan) -> None:
    import asyncio
    import signal
    from contextlib import ExitStack, suppress

    serving = asyncio.ensure_future((_on_streams if args.maelstrom else _on_sockets)(args, plan))
    loop = asyncio.get_running_loop()
    with ExitStack() as stack, suppress(asyncio.CancelledError):
        for number in (signal.SIGINT, signal.SIGTERM):
            loop.add_signal_handler(number, serving.cancel)
            stack.callback(loop.remove_signal_handler, number)
        await serving


async def _on_streams(args: argparse.Namespace, plan: Plan) -> None:
    from spanproof.runtime.nodes.streams import Streams
    from spanproof.vocabulary.maelstrom import DATA, WORKLOAD

    data = args.data or os.environ.get(DATA, "")
    if args.data and "{node}" not in data:
        data += "/{node}"
    keyless = args.object or ("counter" if "counter" in os.environ.get(WORKLOAD, "") else "set")
    await Streams(plan, data, args.traces or "", keyless, _say).serve()


async def _on_sockets(args: argparse.Namespace, plan: Plan) -> None:
    from contextlib import closing

    from spanproof.errors import UsageError
    from spanproof.runtime.nodes import addresses
    from spanproof.runtime.nodes.driver import Driver
    from spanproof.runtime.nodes.sockets import Station

    peers = addresses.peers(args.peers)
    if args.id not in peers:
        raise UsageError(
            f"--id {args.id} is not among the peers", f"the peers are {', '.join(map(str, peers))}"
        )
    listen = addresses.address(args.listen) if args.listen else peers[args.id]
    with closing(Driver(plan, args.id, tuple(peers), args.data, args.traces or "")) as driver:
        if driver.disk and driver.disk.n_cut:
            _say(
                f"note: removed {driver.disk.n_cut:,} bytes of a torn write from {driver.disk.path}"
            )
        await Station(driver, peers, _say).serve(listen)


def _say(what: str) -> None:
    from contextlib import suppress

    from spanproof.findings.printable import printable

    with suppress(OSError):  # a node serves on when nobody reads its log
        os.write(2, f"{printable(what, 400)}\n".encode())
