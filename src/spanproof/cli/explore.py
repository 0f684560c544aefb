"""`spanproof explore PROTOCOL`: every interleaving of a small configuration."""

from __future__ import annotations

import argparse
import math
import sys
import time
from typing import TYPE_CHECKING, Final

from spanproof.cli import options, protocols, usage
from spanproof.cli.answers import Answer, Forms
from spanproof.cli.progress import doing

if TYPE_CHECKING:
    from spanproof.simulation.clocks import Timing

_PROGRESS_S: Final = 0.1  # between two measurements
_DELAY_MIN_NS: Final = 1000  # as in a schedule
_EPILOG: Final = """\
Any message may overtake another or never arrive, and without --delay any timer may fire at any
time. A bound of 0 means no limit. With its default bounds, each protocol takes a few seconds. The
number of states per second is printed to standard error.

Exit status: 0 passed within the bounds, 1 failed, 2 usage, 3 unknown.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "explore",
        "Explore all interleavings of a few nodes, and check the protocol's properties in every "
        "state.",
        _EPILOG,
    )
    parser.add_argument(
        "protocol", metavar="PROTOCOL", help=f"{', '.join(protocols.PROTOCOLS)}, or FILE.py:NAME"
    )
    protocols.add_setup(parser)
    bounds = parser.add_argument_group("bounds")
    for option, what in (
        ("terms", "the highest term or ballot round (default: the protocol's)"),
        (
            "messages",
            "messages in flight; beyond that, any may be lost (default: the protocol's)",
        ),
        ("depth", "the most steps in a run (default: the protocol's)"),
        ("crashes", "crashes followed by a restart (default: none)"),
        ("stops", "crashes without a restart (default: none)"),
        ("max-states", "states to keep in memory (default: 2000000; with --delay, 10000000)"),
    ):
        bounds.add_argument(f"--{option}", type=protocols.seed, metavar="N", help=what)
    parser.add_argument(
        "--network",
        choices=("unordered", "duplicating"),
        help="whether a message can arrive more than once (default: the protocol's)",
    )
    parser.add_argument(
        "--symmetry",
        nargs="?",
        const="exact",
        choices=("exact", "sorted"),
        help="count states that differ only in the nodes' names as one. exact: all such states; "
        "sorted: those that sorting the nodes finds",
    )
    parser.add_argument(
        "--reduce",
        action="store_true",
        help="skip orders of steps that no property can tell apart (partial-order reduction)",
    )
    clocks = parser.add_argument_group("clocks")
    for option, metavar, what in (
        ("delay", "TIME", "timers fire on time; messages arrive within TIME or never"),
        ("drift", "FRACTION", "the largest drift of a clock, such as 0.01 (default: 0)"),
        ("horizon", "TIME", "check only this much of each run; needed if nodes read io.now"),
        ("tick", "TIME", "the unit of time (default: one that divides the delay and the timers)"),
    ):
        clocks.add_argument(f"--{option}", metavar=metavar, help=what)
    options.add_output(parser, ("text", "json"))
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.cli.loading import owned
    from spanproof.experiments import explorations
    from spanproof.experiments.trials import trial
    from spanproof.simulation.bounds import STATES_MAX, TIMED_STATES_MAX, Bounds
    from spanproof.simulation.exploration import explored

    output = options.output(args)
    timing = _timing(args)
    protocol = protocols.protocol_of(args.protocol)
    space = protocol.space
    settings = {**space.settings, **dict(args.set)}
    setup = trial(
        protocol, nodes=args.nodes, faults="none", settings=settings, mutant=args.mutant or ""
    ).setup(0)
    depth, states = (0, TIMED_STATES_MAX) if timing else (space.depth, STATES_MAX)
    bounds = Bounds(
        epochs=space.epochs if args.terms is None else args.terms,
        messages=space.messages if args.messages is None else args.messages,
        depth=depth if args.depth is None else args.depth,
        crashes=args.crashes or 0,
        stops=args.stops or 0,
        states=states if args.max_states is None else args.max_states or sys.maxsize,
        network=args.network or space.network,
        symmetry=args.symmetry or "",
        reduce=args.reduce,
        timing=timing,
    )
    began = time.perf_counter()
    with owned(args.protocol):
        found = explored(setup, bounds, _Progress().show)
        rate = found.n_states / (time.perf_counter() - began)
        replay = explorations.replayed(found)
    path = args.save or protocols.file_name(protocol.name, setup.mutant, "explored")
    failed, command = found.counterexample, None
    if failed and replay:
        command = protocols.saved(replay, failed.name, args.protocol, path)
    forms: Forms = {
        "text": lambda: explorations.text(found, replay, command),
        "json": lambda: explorations.content(found, command),
    }
    status = output.write(Answer(forms, explorations.verdict_of(found).exit_status))
    output.inform(f"{rate:,.0f} states/s")
    return status


def _timing(args: argparse.Namespace) -> Timing | None:
    from spanproof.errors import UsageError
    from spanproof.simulation.clocks import TICKS_MAX, Timing
    from spanproof.simulation.conditions import nanoseconds, number
    from spanproof.simulation.faults import PPM

    if args.delay is None:
        if given := [name for name in ("drift", "horizon", "tick") if vars(args)[name] is not None]:
            raise UsageError(f"--{given[0]} needs --delay", "for example, add --delay 10ms")
        return None
    delay_ns, horizon_ns, tick_ns = (
        nanoseconds("0" if vars(args)[name] is None else vars(args)[name], f"--{name}")
        for name in ("delay", "horizon", "tick")
    )
    if delay_ns < _DELAY_MIN_NS:
        raise UsageError("--delay must be at least 1us", "for example, --delay 10ms")
    if tick_ns and (delay_ns % tick_ns or delay_ns > TICKS_MAX * tick_ns):
        raise UsageError(
            f"--tick must divide --delay into at most {TICKS_MAX:,} equal parts",
            "for example, --delay 10ms --tick 2ms",
        )
    drift = number("--drift", "0" if args.drift is None else args.drift, 0.9)
    return Timing(delay_ns, math.ceil(round(drift * PPM, 6)), horizon_ns, tick_ns)


class _Progress:
    """The states, their rate and the memory. A search that starts again counts from 0."""

    def __init__(self) -> None:
        self._began_s = self._shown_s = time.monotonic()
        self._n_states = 0

    def show(self, n_states: int) -> None:
        now_s = time.monotonic()
        if n_states < self._n_states:
            self._began_s = self._shown_s
        self._n_states = n_states
        if now_s - self._shown_s < _PROGRESS_S:
            return
        from spanproof.scale.machine import measure_resident_memory

        self._shown_s, n_bytes = now_s, measure_resident_memory()
        memory = f", {n_bytes / 1e6:,.0f} MB" if n_bytes else ""
        doing(
            f"exploring: {n_states:,} states, {n_states / (now_s - self._began_s):,.0f}/s{memory}"
        )
