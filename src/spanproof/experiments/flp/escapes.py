"""The adversary's run in the simulator, and the three ways around the theorem, measured there.

A run counts as decided if every live node decides and the judges find nothing in its trace.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from statistics import fmean
from typing import Any, Final

from spanproof.experiments.flp.adversary import Moment
from spanproof.experiments.flp.proof import Proof
from spanproof.experiments.trials import trial
from spanproof.experiments.verdicts import judged
from spanproof.protocols import Protocol
from spanproof.protocols.binary.ben_or import BEN_OR
from spanproof.protocols.binary.chandra_toueg import CHANDRA_TOUEG
from spanproof.simulation.faults import Fault
from spanproof.simulation.host import CALM, FAULT, REQUEST, TIMER
from spanproof.simulation.plans import calm
from spanproof.simulation.schedules import Replay, Step
from spanproof.simulation.setup import Setup
from spanproof.simulation.streams import Stream
from spanproof.simulation.world import World
from spanproof.vocabulary.consensus import Kind

_DECISIONS: Final = (Kind.VALUE_DECIDED, Kind.VALUE_CHOSEN)
_COIN_NODES: Final = (3, 5, 7)


def played(setup: Setup, moments: Iterable[Moment]) -> Replay:
    """With the adversary's coins; afterwards they are fair."""
    replay = Replay(setup)
    for node, event, coins, *_ in moments:
        if event is None:
            continue
        stream, (source, what) = replay.world.hosts[node].stream, event
        fair, stream.next = stream.next, partial(next, iter(coins), 0)
        if source >= 0:
            replay.take(Step("deliver", node, type(what).__name__, source, message=what))
        else:
            replay.take(Step("timer" if source == TIMER else "request", node, what))
        stream.next = fair
    return replay


def escapes(
    proof: Proof, seeds: range, progress: Callable[[str], None]
) -> Iterator[dict[str, Any]]:
    def measured(kind: str, run: Callable[[int], World]) -> dict[str, Any]:
        progress(f"measuring the workaround {kind}")
        return _measured(kind, map(run, seeds))

    n = max(proof.setup.n_nodes, 3)
    if proof.endless and proof.endless.stopped is None:
        yield measured("gst", partial(_until_gst, proof))
    coins = {
        each: measured("coin", partial(_fair_coin, each)) for each in sorted({n, *_COIN_NODES})
    }
    yield coins[n] | {"mean_rounds_by_nodes": {str(k): v["mean_rounds"] for k, v in coins.items()}}
    yield measured("detector", partial(_with_detector, n))


def _until_gst(proof: Proof, seed: int) -> World:
    """The adversary has its way up to some step of the cycle; then all messages arrive in time."""
    assert proof.endless is not None
    _inputs, prefix, cycle, _stopped = proof.endless
    lap = cycle[: 1 + Stream(seed, "gst").below(len(cycle))]
    replay = played(replace(proof.setup, seed=seed), [*prefix, *lap])
    world = replay.world
    world.heap += [(world.arrival(), *e[1:]) for events in replay.flying.values() for e in events]
    replay.take(Step("calm", -1))
    return world


def _split(protocol: Protocol, n_nodes: int, seed: int, faults: Sequence[Fault] = ()) -> World:
    """Half of the inputs are 0, and until the network calms any message may be late."""
    setup = trial(protocol, nodes=n_nodes, faults="timing=asynchronous,reorder=0.2").setup(seed)
    world = World(setup)
    for node in world.ids:
        world.at(0, node, REQUEST, ("propose", node % 2))
    for fault in faults:
        world.at(Stream(seed, "crash").below(setup.conditions.delay), -1, FAULT, fault)
    world.run(setup.conditions.gst)
    calm(world)
    return world


def _fair_coin(n_nodes: int, seed: int) -> World:
    return _split(BEN_OR, n_nodes, seed)


def _with_detector(n_nodes: int, seed: int) -> World:
    """The first f coordinators crash."""
    crashes = [Fault("crash", node + 1, "none") for node in range((n_nodes - 1) // 2)]
    return _split(CHANDRA_TOUEG, n_nodes, seed, crashes)


def _measured(kind: str, worlds: Iterable[World]) -> dict[str, Any]:
    n_runs, n_decided, rounds, waits_ns = 0, 0, [], []
    for world in worlds:
        binary, n_runs = world.setup.protocol.binary, n_runs + 1
        assert binary is not None
        if judged(world).violations or None in map(binary.decision, world.nodes):
            continue
        n_decided += 1
        for _kind, _node, number, *_, step in [n for n in world.notes if n[0] in _DECISIONS][:1]:
            gst = next(each[0] for each in world.steps if each[3] == CALM)
            rounds.append(number // binary.stride)
            waits_ns.append(world.steps[step - 1][0] - gst)
    found = {
        "kind": kind,
        "protocol": world.setup.protocol.name,
        "nodes": world.setup.n_nodes,
        "runs": n_runs,
        "decided": n_decided,
        "mean_rounds": round(fmean(rounds), 2) if rounds else None,
    }
    longest_ms = round(max(waits_ns) / 1e6, 1) if waits_ns else None
    return found | ({"max_ms_after_gst": longest_ms} if kind == "gst" else {})
