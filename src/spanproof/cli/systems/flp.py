"""`spanproof run flp`: the impossibility of consensus, carried out on a protocol's code."""

from __future__ import annotations

import argparse
import json
import time
from functools import partial
from typing import TYPE_CHECKING, Final

from spanproof.cli import experiments, options, protocols, usage
from spanproof.cli.answers import Answer, Forms
from spanproof.cli.progress import doing
from spanproof.findings.printable import shell_line

if TYPE_CHECKING:
    from spanproof.protocols import Protocol

_ALIASES: Final = {"rotating-coordinator": "chandra-toueg"}
_OURS: Final = ("paxos", "ben-or", "chandra-toueg")
_N_MAX, _WINDOW_MAX, _SELF_CHECK = 9, 20, 10_000
_EPILOG: Final = """\
protocols:
  paxos                 nodes 1 and 2 propose; the adversary fires their timers
  rotating-coordinator  or chandra-toueg; the adversary picks suspected nodes
  ben-or                the adversary flips the coins
  wait-for-all          a naive protocol that lacks termination
  all-but-one           a naive protocol that lacks agreement
  always-zero           a naive protocol that lacks validity
  FILE.py:NAME          your own, with binary=Binary(…)

A configuration is 0-valent or 1-valent if only that decision can still be reached, and bivalent if
both can. The number of configurations per second is printed to standard error.

Exit status: 0 the flaw was found, or the certificate was accepted; 1 the certificate was rejected;
2 usage; 3 no flaw was found within the window.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "run flp",
        "Demonstrate the FLP theorem (Fischer, Lynch and Paterson): no deterministic consensus "
        "protocol always terminates if one node may crash. Search a protocol's configurations for "
        "a failing run.",
        _EPILOG,
    )
    parser.add_argument(
        "--protocol", metavar="P", help="the protocol to search; --help lists them (default: paxos)"
    )
    parser.add_argument("--nodes", type=options.rows, metavar="N", help="nodes (default: 3)")
    parser.add_argument(
        "--window",
        type=options.rows,
        metavar="W",
        help="how many rounds one node may be ahead of another (default: 1)",
    )
    parser.add_argument(
        "--max-configurations",
        type=options.rows,
        metavar="N",
        help="refuse a graph with more than N configurations (default: 1000000)",
    )
    parser.add_argument(
        "--runs",
        type=options.rows,
        metavar="N",
        help="runs of each workaround (default: 100)",
    )
    parser.add_argument(
        "--seed", type=protocols.seed, metavar="S", help="the first seed (default: 0)"
    )
    parser.add_argument(
        "--save",
        metavar="FILE",
        help="write the certificate to FILE (default: PROTOCOL-N.certificate.json)",
    )
    parser.add_argument(
        "--replay", metavar="CERTIFICATE", help="check this certificate instead of searching"
    )
    parser.add_argument(
        "--steps", type=options.rows, metavar="N", help="replay at least N steps (default: 1000000)"
    )
    experiments.add_outputs(parser, "the adversary's run")
    return parser


def _protocol(name: str, *, from_file: bool = False) -> Protocol:
    """A certificate names no code: `from_file` allows only our own."""
    from spanproof.cli.loading import loaded
    from spanproof.errors import UsageError
    from spanproof.protocols import Protocol, catalogue
    from spanproof.protocols.binary.naive import NAIVE

    name = _ALIASES.get(name, name)
    if name in _OURS or name in NAIVE:
        return NAIVE.get(name) or catalogue.protocol(name)
    if from_file:
        raise UsageError(
            f"the certificate is for {name!r:.40}, which is not built in",
            "add --protocol FILE.py:NAME",
        )
    return loaded(name, Protocol, "a binary consensus protocol", [*_OURS, *_ALIASES, *NAIVE])


def _check_search(args: argparse.Namespace, n_nodes: int) -> None:
    from spanproof.errors import UsageError

    if args.steps:
        raise UsageError("--steps applies only to a replay", "add --replay CERTIFICATE")
    if not 2 <= n_nodes <= _N_MAX or (args.window or 1) > _WINDOW_MAX:
        raise UsageError(f"--nodes must be from 2 to {_N_MAX}, and --window at most {_WINDOW_MAX}")


def run(args: argparse.Namespace) -> int:
    from spanproof.cli.loading import owned
    from spanproof.errors import UsageError
    from spanproof.experiments.flp import replayer, report
    from spanproof.experiments.flp.escapes import escapes, played
    from spanproof.experiments.flp.proof import CONFIGURATIONS_MAX, certificate, proved, setup_for
    from spanproof.experiments.flp.svg import svg
    from spanproof.recording.output import written
    from spanproof.simulation.traces import table_of

    if args.replay:
        return _replay(args)
    output = experiments.output(args)
    name, n_nodes, seed = args.protocol or "paxos", args.nodes or 3, args.seed or 0
    _check_search(args, n_nodes)
    protocol = _protocol(name)
    setup, began = setup_for(protocol, n_nodes), time.perf_counter()
    path = replay = None
    with owned(name):
        most = args.max_configurations or CONFIGURATIONS_MAX
        proof = proved(setup, args.window or 1, most, lambda n: doing(f"{n:,} configurations"))
        rate = len(proof.graph.rows) / (time.perf_counter() - began)
        if proof.endless:
            saved = certificate(proof)
            try:
                replayer.replayed(json.loads(saved), protocol, _SELF_CHECK)
            except replayer.RefusedError as error:
                hint = "check `round` and `use` in the protocol's Binary"
                raise UsageError(f"the run that was found does not replay: {error}", hint) from None
        ways_out = list(escapes(proof, range(seed, seed + (args.runs or 100)), doing))
    if proof.endless:
        path = args.save or protocols.file_name(protocol.name, n_nodes, ending="certificate")
        with written(path) as file:
            file.write(saved.encode())
        own = ["--protocol", name] if ".py:" in name else []
        replay = shell_line("spanproof", "run", "flp", *own, "--replay", path)
    shown = proof.wrong or proof.endless
    moments = [*shown.prefix, *shown.cycle] if shown else []
    picture = partial(svg, proof, ways_out)
    experiments.write_extras(
        args, picture, lambda: table_of(played(setup, moments).world, setup.digest("flp"))
    )
    forms: Forms = {
        "text": lambda: report.text(proof, ways_out, replay),
        "json": lambda: report.content(proof, ways_out, path),
        "svg": picture,
    }
    status = output.write(Answer(forms, 0 if proof.lacks else 3))
    output.inform(f"{rate:,.0f} configurations/s")
    return status


def _replay(args: argparse.Namespace) -> int:
    from spanproof.cli.loading import owned
    from spanproof.errors import UsageError
    from spanproof.experiments.flp import replayer
    from spanproof.findings.printable import printable

    for name in ("window", "max_configurations", "runs", "seed", "save", "picture", "traces"):
        if getattr(args, name) is not None:
            raise UsageError(
                f"--{name.replace('_', '-')} cannot be used with --replay", "remove it"
            )
    output = options.output(args, args.replay, ("text", "json"))
    saved = replayer.read(args.replay)
    protocol = _protocol(args.protocol or saved["protocol"], from_file=not args.protocol)
    if (protocol.name, args.nodes or saved["nodes"]) != (saved["protocol"], saved["nodes"]):
        raise UsageError(
            f"{args.replay} is a certificate for {saved['protocol']!r:.40} on {saved['nodes']} "
            "nodes"
        )
    if protocol.binary is None:
        raise UsageError(f"{protocol.name} is not declared as a binary consensus protocol")
    content: dict[str, object] = {"schema": "spanproof.flp-replay/1"}
    try:
        with owned(args.protocol or ""):
            n_steps = args.steps or replayer.STEPS
            done = replayer.replayed(saved, protocol, n_steps, lambda n: doing(f"step {n:,}"))
    except replayer.RefusedError as error:
        content |= {"accepted": False, "reason": str(error)}
        text = f"refused: {printable(str(error), 400)}\n"
    else:
        content |= {"accepted": True, **done._asdict()}
        stopped = saved.get("stopped") in protocol.ids(saved["nodes"])
        who = f"every node but {saved['stopped']}" if stopped else "every node"
        text = (
            f"accepted: no node decides in {done.steps:,} steps of {printable(protocol.name)}\n"
            f"  {who} takes a step in each of {done.laps:,} cycles; {done.delivered:,} messages "
            f"arrive, and none waits for more than {done.longest_wait:,} steps\n"
        )
    forms: Forms = {"text": lambda: text, "json": lambda: content}
    return output.write(Answer(forms, int(not content["accepted"])))
