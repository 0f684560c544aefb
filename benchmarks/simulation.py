"""The simulator against other event loops; the explorer against a plain search; guided search.

    python benchmarks/run.py simulation exploration guided

seedloop and simloop need Python 3.12; a peer that is not installed is left out. Each asyncio peer
runs the same coroutines: a sleep for the delay, then a queue.
"""

from __future__ import annotations

import asyncio
import heapq
import random
import runpy
import statistics
import sys
import time
from collections import deque
from functools import partial
from importlib.util import find_spec
from itertools import chain, count
from pathlib import Path

from measuring import Ratio, cpu, row

from spanproof.experiments.trials import smallest, trial
from spanproof.experiments.verdicts import judged
from spanproof.protocols import Node, Protocol
from spanproof.protocols.catalogue import protocol
from spanproof.simulation.clocks import Timing
from spanproof.simulation.exploration import Bounds, explored
from spanproof.simulation.traces import table_of
from spanproof.simulation.world import World

PAIRS, LEAST_NS, MOST_NS = 8, 10**6, 10**7
EXAMPLES = Path(__file__).parents[1] / "examples/protocols"


class Player(Node):
    def on_start(self, io):
        if self.id % 2:
            io.send(self.id + 1, 1)

    def on_message(self, io, source, message):
        if message < self.settings.hops:
            io.send(source, message + 1)


def ours(n: int, *, traced: bool = True) -> World:
    game = Protocol(name="ping-pong", node=Player, settings={"hops": (n // PAIRS,)})
    world = World(trial(game, nodes=2 * PAIRS, faults="none").setup(0), traced=traced)
    world.run(2**62)
    assert world.n_deliveries == n
    return world


def bare(n: int) -> list:
    draw, order, trace, hops = random.Random(0).random, count(), [], n // PAIRS
    heap = [(0, next(order), 2 * pair, 2 * pair + 1, 1) for pair in range(PAIRS)]

    def handle(now, node, source, message):
        if message < hops:
            delay = LEAST_NS + int(draw() * (MOST_NS - LEAST_NS))
            heapq.heappush(heap, (now + delay, next(order), source, node, message + 1))

    while heap:
        now, _order, node, source, message = event = heapq.heappop(heap)
        trace.append(event)
        handle(now, node, source, message)
    return trace


def with_simpy(n: int) -> None:
    import simpy

    env, delay = simpy.Environment(), partial(random.Random(0).uniform, LEAST_NS, MOST_NS)

    def player(inbox, outbox):
        for _ in range(n // PAIRS // 2):
            message = yield inbox.get()
            yield env.timeout(delay())
            outbox.put(message + 1)

    for _ in range(PAIRS):
        a, b = simpy.Store(env), simpy.Store(env)
        env.process(player(a, b))
        env.process(player(b, a))
        a.put(1)
    env.run()


async def game(n: int) -> None:
    delay = partial(random.Random(0).uniform, LEAST_NS / 1e9, MOST_NS / 1e9)

    async def player(inbox, outbox):
        for _ in range(n // PAIRS // 2):
            message = await inbox.get()
            await asyncio.sleep(delay())
            outbox.put_nowait(message + 1)

    pairs = [(asyncio.Queue(), asyncio.Queue()) for _ in range(PAIRS)]
    for first, _second in pairs:
        first.put_nowait(1)
    await asyncio.gather(*(player(*ends) for a, b in pairs for ends in ((a, b), (b, a))))


def with_seedloop(n: int) -> None:
    import seedloop

    seedloop.replay(lambda _world: game(n), seed=0)


def with_detangle(n: int) -> None:
    import detangle

    detangle.run(partial(game, n), seed=0, max_steps=100 * n)


def with_simloop(n: int) -> None:
    import simloop

    loop = simloop.SimLoop(seed=0)
    loop.run_until_complete(game(n))
    loop.close()


def simulation(_n_spans: int, repeats: int) -> None:
    def compare(work, piece, baseline, name, n, goal="–"):
        r = Ratio(lambda: cpu(lambda: piece(n)), lambda: cpu(lambda: baseline(n)), repeats)
        rates = f"{n / r.piece / 1e3:,.0f} k deliveries/s; baseline {n / r.baseline / 1e3:,.0f} k"
        row(work, rates, f"{r.of(lambda a, b: b / a)} × {name}", goal)

    heap = "a bare heap with delays and a trace"
    compare("simulated ping-pong, traced", ours, bare, heap, 320_000, "≥ 500 k/s")
    compare("the same, not traced", partial(ours, traced=False), bare, heap, 320_000)
    compare(
        "the same, traced and made into spans", lambda n: table_of(ours(n), ""), bare, heap, 32_000
    )
    peers = {
        "SimPy": with_simpy,
        "seedloop": with_seedloop,
        "detangle": with_detangle,
        "simloop": with_simloop,
    }
    for name, peer in peers.items():
        if find_spec(name.lower()):
            compare(f"the same, traced, beside {name}", ours, peer, name, 32_000)
        else:
            print(f"left out: {name} is not installed", file=sys.stderr)
    raft = trial(protocol("raft"), nodes=5, faults="duration=20s,requests=200")
    n = next(raft.worlds(0)).n_deliveries // PAIRS * PAIRS
    compare("Raft, 5 nodes with disks, traced", lambda _n: next(raft.worlds(0)), bare, heap, n)


def plain_commit(n: int) -> int:
    """Gray & Lamport's specification, searched breadth first."""
    start = ("w" * n, "init", frozenset(), frozenset())
    seen, queue = {start}, deque([start])
    while queue:
        managers, decision, heard, sent = state = queue.popleft()
        following = []
        if decision == "init":
            following += [
                (managers, "a", heard, sent),
                *((managers, decision, heard | {m}, sent) for m in sent),
            ]
            following += [(managers, "c", heard, sent)] * (len(heard) == n)
        for m in range(n):
            for new in ("pa" if managers[m] == "w" else "") + (
                decision if decision != "init" else ""
            ):
                changed = managers[:m] + new + managers[m + 1 :]
                following.append((changed, decision, heard, sent | {m} if new == "p" else sent))
        for state in following:
            if state not in seen:
                seen.add(state)
                queue.append(state)
    return len(seen)


def plain_election(n: int, terms: int) -> int:
    """The election of examples/protocols/election.py, searched breadth first."""
    start = (((0, frozenset(), False),) * n, frozenset())  # no message is sent twice
    seen, queue = {start}, deque([start])
    while queue:
        nodes, flying = queue.popleft()
        steps = []
        for at, (term, _votes, _leads) in enumerate(nodes):
            asks = {(to, at, term + 1, "ask") for to in range(n) if to != at}
            steps += [(at, (term + 1, frozenset([at]), False), flying | asks)] * (term < terms)
        for message in flying:
            at, source, its_term, kind = message
            term, votes, leads = nodes[at]
            if kind == "ask" and its_term > term:
                rest = flying - {message} | {(source, at, its_term, "vote")}
                steps.append((at, (its_term, frozenset(), False), rest))
            elif kind == "vote" and its_term == term and not leads:
                node = (term, votes | {source}, 2 * len(votes) + 2 > n)
                steps.append((at, node, flying - {message}))
        for at, node, rest in steps:
            if (state := ((*nodes[:at], node, *nodes[at + 1 :]), rest)) not in seen:
                seen.add(state)
                queue.append(state)
    return len(seen)


def exploration(_n_spans: int, repeats: int) -> None:
    def search(of: Protocol, nodes: int, **bounds):
        setup = trial(of, nodes=nodes, faults="none", settings=of.space.settings).setup(0)

        def piece() -> int:
            found = explored(setup, Bounds(**bounds), lambda _n: None)
            assert found.finished
            assert not found.counterexample
            return found.n_states

        return piece

    def beside_plain(work, piece, plain, goal):
        n = piece()
        assert n == plain()
        r = Ratio(lambda: cpu(piece), lambda: cpu(plain), repeats)
        row(
            work.format(n),
            f"{n / r.piece / 1e3:.0f} k states/s; baseline {n / r.baseline / 1e3:.0f} k",
            f"{r.of(lambda a, b: b / a)} × a search written for this protocol, without properties",
            goal,
        )

    election = runpy.run_path(str(EXAMPLES / "election.py"))["ELECTION"]
    lease = runpy.run_path(str(EXAMPLES / "leases.py"))["EARLY"]
    beside_plain(
        "explore two-phase commit, 6 participants, {:,} states, with liveness",
        search(protocol("two-phase-commit"), 6, network="duplicating"),
        partial(plain_commit, 6),
        "≥ 1 ×",
    )
    beside_plain(
        "explore an election, 3 nodes, 3 terms, {:,} states",
        search(election, 3, epochs=3),
        partial(plain_election, 3, 3),
        "–",
    )
    reduced, full = (search(election, 3, epochs=4, reduce=each) for each in (True, False))
    n_full, r = full(), Ratio(lambda: cpu(reduced), lambda: cpu(full), repeats)
    row(
        "the same with 4 terms, with partial-order reduction",
        f"{reduced():,} states in {r.piece:.2f} s; "
        f"baseline {n_full:,} states in {r.baseline:.2f} s",
        f"{r.of(lambda a, b: b / a)} × the full search",
        "–",
    )
    timed = search(lease, 5, timing=Timing(MOST_NS), states=10**7)
    n, r = timed(), Ratio(lambda: cpu(timed), lambda: cpu(full), repeats)
    row(
        f"explore a lease with clocks, 4 clients, {n:,} states",
        f"{n / r.piece / 1e3:.0f} k states/s; baseline {n_full / r.baseline / 1e3:.0f} k",
        f"{r.of(lambda a, b: n / a / (n_full / b))} × the rate of the election, without clocks",
        "–",
    )


def guided(_n_spans: int, repeats: int) -> None:
    for nodes in (3, 5):
        search = trial(protocol("raft"), nodes=nodes, mutant="figure-8", strategy="guided")
        seconds, steps = [], []
        for seed in range(2 * repeats):
            begun = time.process_time()
            found = search.run(seed)
            steps.append(len(smallest(found.world, found.sought).taken))
            seconds.append(time.process_time() - begun)
        blind = trial(protocol("raft"), nodes=nodes, mutant="figure-8")
        deadline, n_found = time.process_time() + sum(seconds), 0
        for n_runs, world in enumerate(chain.from_iterable(map(blind.worlds, count())), 1):  # noqa: B007
            n_found += judged(world, blind.until).first_of(blind.until) is not None
            if time.process_time() > deadline:
                break
        row(
            f"figure 8, guided, {nodes} nodes, found and shrunk; {len(seconds)} seeds",
            f"median {statistics.median(seconds):.1f} s, at most {max(seconds):.1f} s; "
            f"{min(steps)} to {max(steps)} steps",
            f"{len(seconds)} found; in as long, {n_runs:,} random runs find {n_found}",
            "< 60 s, < 40 steps",
        )


PARTS = {"simulation": simulation, "exploration": exploration, "guided": guided}
