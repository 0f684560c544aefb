"""Plays scenarios against a real Collector, and records what became of every unit.

No conclusion rests on a pause. A unit is missing only after the backends have recovered and all
queues have drained, and a shutdown hangs only while the Collector provably goes on retrying.
"""

import asyncio
import os
from collections import Counter
from contextlib import AsyncExitStack, suppress
from pathlib import Path
from typing import NamedTuple

from tests.collector import configurations, waiting
from tests.collector.backends import SERVERS, Backend
from tests.collector.clients import CONNECTIONS, Clients
from tests.collector.configurations import MOST_FINITE_ATTEMPTS
from tests.collector.disks import small_disk
from tests.collector.program import collector_in
from tests.collector.scenarios import Scenario
from tests.collector.units import NOISE, WANTED
from tests.support.ports import reserve_port

N_AT_ONCE = 10
_N_REQUESTS = 12 + os.cpu_count()  # `batch` takes one for each core before its callers wait
_SLOW_TRACE_S = 10
_RETRIES_OF_A_HANG = 50  # they take five seconds, more than twice the longest wait that ends


class Run(NamedTuple):
    """`copies` and `given_up` are by exporter. A unit that it gave up may still have a copy."""

    scenario: Scenario
    folder: Path
    attempts: list
    copies: dict
    given_up: dict
    hung: bool


def play_all(scenarios, program, folder):
    async def play_in_turn(scenario, turns):
        async with turns, asyncio.timeout(waiting.PATIENCE_S * 2):
            return await _play(scenario, program, folder / scenario.name)

    async def play_together():
        turns = asyncio.Semaphore(N_AT_ONCE)
        plays = (play_in_turn(scenario, turns) for scenario in scenarios)
        return await asyncio.gather(*plays, return_exceptions=True)

    runs = waiting.run(play_together())
    errors = [
        f"{folder / scenario.name} did not come to an end: {run!r}"
        for scenario, run in zip(scenarios, runs, strict=True)
        if not isinstance(run, Run)
    ]
    assert not errors, "\n".join(errors)
    return runs


async def _play(scenario, program, folder):
    (disk := folder / "queues").mkdir(parents=True)
    async with AsyncExitStack() as stack:
        backends = {}
        for name in scenario.config["exporters"]:
            backend = Backend({kind for kind, exporter in scenario.faults if exporter == name})
            serve = SERVERS[name.partition("/")[0]]
            backends[name] = await stack.enter_async_context(serve(backend))
        port = reserve_port()
        collector, make_room = stack.enter_context(collector_in(folder, program)), None
        if "disk" in scenario.kinds:
            disk, make_room = stack.enter_context(small_disk(disk, collector))
        ports = {name: backend.port for name, backend in backends.items()}
        collector.configure(configurations.wire(scenario.config, port, ports, disk))
        await collector.start()
        (protocol,) = scenario.config["receivers"]["otlp"]["protocols"]
        async with CONNECTIONS[protocol](port) as export:
            clients = Clients(export, scenario.deadline_s if "deadline" in scenario.kinds else None)
            await _send(scenario, collector, clients)
            if "slow trace" in scenario.kinds:
                await _send_slow_trace(clients, backends.values())
            hung = await _inject(scenario.kinds, collector, clients, backends.values())
        await _stop(collector, is_disk_full=bool(make_room))
        given_up = {name: _list_given_up(one, scenario.kinds) for name, one in backends.items()}
        if make_room:
            make_room()
        await _drain_disk(scenario.config, collector)
    copies = {name: backend.copies for name, backend in backends.items()}
    return Run(scenario, folder, clients.attempts, copies, given_up, hung)


def _list_given_up(backend, kinds):
    """A kill or a full disk can leave a failed unit in a stored queue, for the next start."""
    failed = {*backend.refusals, *backend.rejected} if kinds & {"crash", "disk"} else set()
    return backend.unanswered | {unit for unit in failed if not backend.copies[unit]}


async def _send(scenario, collector, clients):
    """Every fifth request is noise. A request that gets no answer soon holds up no other."""
    for nth in range(_N_REQUESTS):
        if "memory" in scenario.kinds and nth == _N_REQUESTS // 2:
            await collector.wait_for_line("Refusing data")
        task = clients.start(NOISE if nth % 5 == 2 else WANTED, scenario.span_bytes)
        await asyncio.wait([task], timeout=0.1)


async def _send_slow_trace(clients, backends):
    """Only its last span is wanted. It comes when a later trace has been sampled, or earlier."""
    trace = 1 << 64
    await clients.start(NOISE, trace=trace)
    await clients.start()
    later = clients.attempts[-1].number
    with suppress(TimeoutError):
        async with asyncio.timeout(_SLOW_TRACE_S):
            await waiting.until(lambda: all(one.copies[later] for one in backends), "it is sampled")
    await clients.start(trace=trace)


async def _inject(kinds, collector, clients, backends):
    """Let the faults take their course, and end any outage. Return whether a shutdown hung."""
    hung = False
    if "deadline" in kinds:
        await clients.finish()
    if "outage" in kinds:
        await _wait_in_outage(kinds, backends)
    if "shutdown" in kinds:
        await clients.cancel("given up")  # no real client waits for a whole grace period
        await collector.begin_shutdown()
        hung = await _is_hanging(collector, backends)
    if kinds & {"shutdown", "crash"}:
        collector.kill()
        await clients.cancel("refused")
    for backend in backends:
        backend.is_down = False
    await clients.finish()
    return hung


def _count_refusals(backends):
    """By backend and unit."""
    return Counter({(one, unit): n for one in backends for unit, n in one.refusals.items()})


async def _wait_in_outage(kinds, backends):
    """Until only endless retries are left, or no more calls come. A stop need not wait for that."""
    enough = 1 if kinds & {"shutdown", "crash"} else 2 * MOST_FINITE_ATTEMPTS
    can_starve = kinds & {"memory", "eviction", "deadline", "disk"}  # no data may get that far
    seen, quiet_s = Counter(), 0.0
    while max(seen.values(), default=0) < enough:
        await asyncio.sleep(0.1)
        before, seen = seen, _count_refusals(backends)
        quiet_s = quiet_s + 0.1 if seen == before else 0.0
        if quiet_s > (1.5 if seen or can_starve else 30):
            return


async def _is_hanging(collector, backends):
    """Whether it retries one unit again and again after SIGTERM, and does nothing else.

    An exporter that has been stopped no longer retries, so this shutdown has not reached it.
    """
    progress, base = None, Counter()

    def has_retried_in_vain():
        nonlocal progress, base
        refusals = _count_refusals(backends)
        if (now := (len(refusals), sum(one.n_answered for one in backends))) != progress:
            progress, base = now, refusals
        return max((refusals - base).values(), default=0) >= _RETRIES_OF_A_HANG

    await waiting.until(lambda: collector.has_ended() or has_retried_in_vain(), "it stops or hangs")
    return not collector.has_ended()


async def _stop(collector, *, is_disk_full):
    """A stop flushes what is in memory."""
    if not collector.has_ended():
        # On a full disk, a queue's size also counts the writes that failed, until its next start.
        gauge = "in_flight_requests" if is_disk_full else "queue_size"
        await collector.wait_for_empty_queues(gauge)
        await collector.stop()


async def _drain_disk(config, collector):
    """A stored queue keeps its data until the next start."""
    stored = [name for name, q in configurations.list_queues(config).items() if "storage" in q]
    for _ in {name == "queue_batch" for name in stored}:  # once for each of two queues in a row
        await collector.start()
        await collector.wait_for_empty_queues()
        await collector.stop()
