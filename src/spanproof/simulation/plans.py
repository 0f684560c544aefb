"""A run on time: faults and requests at their rates, then a calm network until all has settled."""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Iterator
from heapq import heapify
from typing import Final

from spanproof.protocols import TIMEOUT_NS, Node, View
from spanproof.simulation.conditions import SECOND
from spanproof.simulation.disk import SURVIVALS
from spanproof.simulation.faults import KINDS, LEADER, PPM, SHAPES, Fault
from spanproof.simulation.host import CALL, CALM, FAULT, REQUEST, SETTLE, SYNC, TIMER
from spanproof.simulation.streams import Stream
from spanproof.simulation.world import World

CALM_MAX_NS: Final = 100 * TIMEOUT_NS
_POLL_NS: Final = TIMEOUT_NS // 2
_N_QUIET: Final = 3  # polls that must see the same
_LASTS_MAX: Final = 5 * TIMEOUT_NS
_RATES: Final = (
    "crash",
    "partition",
    "omission",
    "pause",
    "slow",
    "slow_disk",
    "lossy",
    "jump",
    "lying_fsync",
    "byzantine",
)


def plan(world: World) -> None:
    """Put the faults and requests of the whole run on the heap; each kind has its own stream."""
    conditions, seed = world.setup.conditions, world.setup.seed
    for at, fault in (*conditions.planned, *_drawn(world)):
        world.at(at, -1, FAULT, fault)
    for at in range(0, conditions.duration if conditions.drift else 0, SECOND):
        for fault in drifts(world.ids, conditions.drift, Stream(seed, f"clocks {at}")):
            world.at(at, -1, FAULT, fault)
    if conditions.timing == "partial":
        world.at(conditions.gst, -1, CALL, World.stabilise)
    stream = Stream(seed, "workload")
    for at in _times(stream, conditions.requests, conditions.duration):
        world.at(at, -1, CALL, lambda world: ask(world, world.setup.protocol.request, stream))


def drifts(ids: tuple[int, ...], drift: float, stream: Stream) -> Iterator[Fault]:
    """A new rate for each clock; the extremes are the likeliest."""
    most = round(drift * PPM)
    for node in ids:
        yield Fault(
            "drift", node, amount=stream.one_of((-most, most, stream.below(2 * most + 1) - most))
        )


def ask(
    world: World, workload: Callable[[View], tuple[int, tuple[object, ...]] | None], stream: Stream
) -> None:
    if (nodes := world.nodes) and (asked := workload(View(nodes, world.asked, stream.below))):
        world.perform((world.now, 0, asked[0], REQUEST, asked[1], 0))


def _times(stream: Stream, rate: float, until: int) -> Iterator[int]:
    at = 0
    while rate and (at := at + 1 + stream.below(int(2 * SECOND / rate))) < until:
        yield at


def _drawn(world: World) -> Iterator[tuple[int, Fault]]:
    conditions, seed, ids = world.setup.conditions, world.setup.seed, world.ids
    for name in _RATES:
        stream = Stream(seed, f"faults {name}")
        for at in _times(stream, getattr(conditions, name), conditions.duration):
            fault = _fault(name.replace("_", "-"), stream, ids)
            is_pinned = name == "omission" and conditions.omits != "any"
            yield at, fault._replace(how=conditions.omits) if is_pinned else fault
    stream = Stream(seed, "faults flap")
    for at in _times(stream, conditions.flap, conditions.duration):
        fault = _fault("partition", stream, ids)._replace(lasts=1 + stream.below(TIMEOUT_NS))
        yield from ((at + 2 * nth * fault.lasts, fault) for nth in range(4))
    stream = Stream(seed, "faults stop")
    minority = stream.shuffled(ids)[: (len(ids) - 1) // 2]
    for at, node in zip(
        _times(stream, conditions.stop, conditions.duration), minority, strict=False
    ):
        yield at, Fault("crash", node, "none")


def _fault(kind: str, stream: Stream, ids: tuple[int, ...]) -> Fault:
    node = stream.one_of((LEADER, stream.one_of(ids)))
    lasts = 1 + stream.below(stream.one_of((TIMEOUT_NS // 10, _LASTS_MAX)))
    if kind == "partition":
        shape = stream.one_of(SHAPES)
        group = () if shape == "isolate" else tuple(stream.shuffled(ids)[: max(len(ids) // 2, 1)])
        return Fault(kind, node, shape, group=group, lasts=1 + stream.below(_LASTS_MAX))
    if kind == "crash":
        return Fault(kind, node, stream.one_of(SURVIVALS), stream.below(2**32), lasts=lasts)
    if kind == "jump":
        return Fault(kind, node, amount=stream.below(4 * TIMEOUT_NS) - 2 * TIMEOUT_NS)
    hows, unit = KINDS[kind]
    amount = {"ns": 1 + stream.below(2 * TIMEOUT_NS), "ppm": PPM // 2}.get(unit, 0)
    return Fault(
        kind,
        node,
        stream.one_of(hows[:-1]) if hows else "",
        amount,
        lasts=1 + stream.below(_LASTS_MAX),
    )


def deafened(world: World) -> int:
    """The node that receives nothing on the calm network, if the others are a majority; or −1."""
    deaf = len(world.ids) > 2 and Stream(world.setup.seed, "deaf").chance(
        world.setup.conditions.deaf
    )
    return world.leader() if deaf else -1


def calm(world: World, deaf: int = -1) -> None:
    """End all faults, restart what may restart, and run until the protocol has settled or
    `CALM_MAX_NS` have passed. Then the correct nodes note that they had time enough."""
    protocol, stream = world.setup.protocol, Stream(world.setup.seed, "calm")
    world.steps.append((world.now, 0, -1, CALM, deaf, 0))
    coming_back = _restarting(world)
    world.heap[:] = [e for e in world.heap if e[3] >= 0 or e[3] in (TIMER, SYNC)]
    heapify(world.heap)
    world.stabilise()
    world.loss = world.duplicate = 0
    world.blocked = set()
    for host in world.hosts.values():
        host.omits, host.byzantine = "receive" if host.id == deaf else "none", "none"
        host.slow = host.slow_disk = host.loss = 0
        host.review()
        if host.paused or (host.node is None and host.id in coming_back):
            world.perform(
                (world.now, 0, -1, FAULT, Fault("resume" if host.paused else "restart", host.id), 0)
            )
    world.troubled = deaf >= 0 or len(world.nodes) < len(world.ids)
    if protocol.settled is None:
        world.run(world.now + 2 * TIMEOUT_NS)
        return
    seen: Hashable = None
    n_quiet, probed, deadline = 0, False, world.now + CALM_MAX_NS
    while n_quiet < _N_QUIET and world.now < deadline:
        if seen is None or not probed:  # once more when all looks done: the cluster must still work
            probed = seen is not None
            ask(
                world,
                lambda view: protocol.last(
                    view._replace(nodes=_hearing(world, deaf) or view.nodes)
                ),
                stream,
            )
        world.run(world.now + _POLL_NS)
        nodes = _hearing(world, deaf)
        before, seen = seen, protocol.settled(nodes) if nodes else None
        n_quiet = n_quiet + 1 if seen is not None and seen == before else 0
    if reads := list(protocol.last_reads(View(_hearing(world, deaf), world.asked, stream.below))):
        for node, request in reads:
            world.perform((world.now, 0, node, REQUEST, request, 0))
        world.run(world.now + 2 * TIMEOUT_NS)
    correct = protocol.correct(_hearing(world, deaf))
    for node in correct:
        world.steps.append((world.now, 0, node.id, SETTLE, (_N_QUIET * _POLL_NS, len(correct)), 0))


def _restarting(world: World) -> Collection[int]:
    """All, if the protocol is made for restarts and none is to stop for good; else those whose
    crash was to end."""
    setup = world.setup
    if "crash" in setup.protocol.tolerates(setup.settings) and not setup.conditions.stop:
        return world.ids
    return {e[4].node for e in world.heap if e[3] == FAULT and e[4].kind == "restart"}


def _hearing(world: World, deaf: int) -> list[Node]:
    return [node for node in world.nodes if node.id != deaf]
