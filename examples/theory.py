"""The 13 classes of the framework document, and its definition of a data race, each used once.

python examples/theory.py && spanproof check theory.jsonl

The check fails: the program has one data race, so that `DataRace` has something to find, and an
actor that crashes.
docs/theory.md lists the document's sections.
"""

import asyncio
import logging
import threading
from functools import partial
from pathlib import Path

from opentelemetry.trace import Tracer

from spanproof.framework import (
    CausalConsistencyTracker,
    ChannelTracer,
    DataRace,
    HappensBeforeAnalyzer,
    LockTracer,
    LogEntry,
    ParallelPerformanceTracer,
    PaxosTracer,
    PiCalculusContext,
    Promise,
    RaftTracer,
    SimdMetricAggregator,
    Strategy,
    SupervisorTracer,
    TracedActor,
    TuringMachineTracer,
    VectorClock,
)
from spanproof.runtime import Recorder, TracedCell
from spanproof.runtime.locks import Thread

NODES = ["a", "b", "c"]


class EvenLength(TuringMachineTracer):
    """Accepts a word whose length is even."""

    def transition(self, state: str, symbol: str) -> tuple[str, str, str]:
        if symbol == "_":
            return ("accept" if state == "even" else "reject"), symbol, "R"
        return ("odd" if state == "even" else "even"), symbol, "R"


class Mailer(TracedActor[str]):
    """An actor whose first run fails."""

    restarts = 0

    async def handle(self, message: str) -> str:
        return f"sent to {message}"

    async def run(self) -> str:
        if not self.restarts:
            raise ConnectionError("the mail server is away")
        return "done"

    def reset(self) -> None:
        self.restarts += 1


class Write:
    """An operation that runs on one node, and is then sent to the node db."""

    async def execute(self) -> None:
        pass

    def remote_node(self) -> str:
        return "db"

    def data(self) -> bytes:
        return b"stock=3"


def run_a_machine(tracer: Tracer) -> None:
    machine = EvenLength(tracer, tape="abba", head=0, state="even")
    print("3.1.2 TuringMachineTracer:", machine.run(100), "after", machine.steps, "steps")


async def pass_messages(tracer: Tracer) -> None:
    context = PiCalculusContext(tracer)
    await context.new_channel("ids")
    await context.send("ids", 17)
    print("3.2.3 PiCalculusContext: received", await context.receive("ids"))


def share_memory(tracer: Tracer, recorder: Recorder) -> None:
    locks, mutex = LockTracer(tracer), threading.Lock()
    guard = locks.lock(mutex, "stock")
    locks.unlock(guard)
    print("3.3.1 LockTracer: deadlocks:", locks.detect_deadlock(recorder))

    total = TracedCell(0, name="total", tracer=tracer)

    def add_one() -> None:
        total.value += 1

    threads = [Thread(target=add_one, tracer=tracer) for _ in range(2)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    print("3.3.1 DataRace: races on", [race.x for race in DataRace.found_in(recorder)])


async def use_channels_and_actors(tracer: Tracer) -> None:
    channel = ChannelTracer(tracer, "jobs")
    await channel.send("print")
    print("3.3.2 ChannelTracer: received", await channel.recv())

    mailer = Mailer(tracer)
    print("3.3.3 TracedActor:", await mailer.traced_handle("Ada"))
    result = await SupervisorTracer(tracer, Strategy.Restart).supervise(mailer)
    print("3.3.3 SupervisorTracer:", result, "after", mailer.restarts, "restart")


async def work_in_parallel(tracer: Tracer) -> None:
    tasks = [partial(asyncio.sleep, 0.01, number) for number in range(4)]
    results = await ParallelPerformanceTracer(tracer).trace_parallel(tasks, baseline="measure")
    print("3.4.1 ParallelPerformanceTracer: results", results)

    aggregator, values = SimdMetricAggregator(tracer), [0.25] * 1000
    sums = aggregator.simd_sum(values), aggregator.scalar_sum(values)
    print("3.4.2 SimdMetricAggregator: the SIMD and scalar sums are", sums)


async def count_events(tracer: Tracer) -> None:
    sender, receiver = VectorClock(), VectorClock()
    sender.tick("web")
    receiver.merge(sender)
    receiver.tick("db")
    print(
        "4.2.1 VectorClock: the send happens before the receipt:", sender.happens_before(receiver)
    )

    class Tracker(CausalConsistencyTracker):
        async def send_with_metadata(self, node: str, data: bytes, metadata: bytes) -> None:
            await trackers[node].receive_operation(data, metadata)

    trackers = {node: Tracker(tracer, node) for node in ("web", "db")}
    await trackers["web"].trace_operation(Write())
    print("4.2.1 CausalConsistencyTracker: db has", trackers["db"].vector_clock)


async def agree(tracer: Tracer) -> None:
    """The peers are in this process. Yours would be reached over a network."""

    class Paxos(PaxosTracer):
        async def send_prepare(self, acceptor: str, n: int) -> Promise | None:
            return acceptors[acceptor].on_prepare(n)

        async def send_accept(self, acceptor: str, n: int, value: str) -> bool:
            return acceptors[acceptor].on_accept(n, value)

    acceptors = {node: Paxos(tracer, node, NODES) for node in NODES}
    promises = await acceptors["a"].prepare(1)
    is_chosen = await acceptors["a"].accept(1, "blue")
    print("4.3.1 PaxosTracer:", len(promises), "promises; blue is chosen:", is_chosen)

    class Raft(RaftTracer):
        async def request_vote(self, node: str, _term: int) -> bool:
            return node == "b"

        async def send_append_entries(self, follower: str, _entry: LogEntry) -> bool:
            return follower == "b"

    leader = Raft(tracer, "a", NODES)
    is_elected = await leader.start_election(1)
    is_committed = await leader.replicate_log(LogEntry(index=1, term=1))
    print("4.3.2 RaftTracer: elected:", is_elected, "and committed:", is_committed)


def order_spans(tracer: Tracer, recorder: Recorder) -> None:
    with tracer.start_as_current_span("order") as order, tracer.start_span("pay") as pay:
        pass
    analyzer = HappensBeforeAnalyzer(tracer)
    is_before = analyzer.happens_before(analyzer.build_hb_graph(recorder), order, pay)
    violations = analyzer.detect_causality_violations(recorder)
    print("4.4.1 HappensBeforeAnalyzer: order before pay:", is_before, "violations:", violations)


async def main() -> None:
    logging.getLogger("spanproof.actors").disabled = True  # the mailer fails on purpose
    recorder = Recorder({"service.name": "theory"}, path="theory.jsonl")
    tracer = recorder.get_tracer("theory")
    run_a_machine(tracer)
    await pass_messages(tracer)
    share_memory(tracer, recorder)
    await use_channels_and_actors(tracer)
    await work_in_parallel(tracer)
    await count_events(tracer)
    await agree(tracer)
    order_spans(tracer, recorder)
    recorder.shutdown()
    print("wrote theory.jsonl")


if __name__ == "__main__":
    Path("theory.jsonl").unlink(missing_ok=True)  # a recorder appends
    asyncio.run(main())
