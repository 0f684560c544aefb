"""Every system of the framework document has its calls, and a command that runs.

The document is "OTLP unified theory, part 2: computability, concurrency and distributed systems".
docs/theory.md lists its sections, and test_theory.py runs the commands of that page.
"""

from __future__ import annotations

import re
from pathlib import Path
from pkgutil import resolve_name
from typing import NamedTuple

import pytest
from tests.support.transcript import Folder


class System(NamedTuple):
    section: str  # of the document
    title: str  # starts with the number of the system
    calls: list[str]  # names below `spanproof`
    command: str | None


SYSTEMS = [
    System(
        "3.1.1–2",
        "1.1 Turing machine",
        [
            "machines.turing.parse",
            "runtime.turing.TuringMachineTracer.step",
            "runtime.turing.TuringMachineTracer.run",
        ],
        "spanproof run turing examples/machines/palindrome.yaml",
    ),
    System(
        "3.1.1–2",
        "1.1 bounded halting, and proofs beyond it",
        ["machines.turing.run", "machines.deciders.decide"],
        "spanproof run busy-beaver 3x2",
    ),
    System(
        "3.1.3",
        "1.2 universal machine",
        ["topics.machines.universal.simulate"],
        "spanproof run universal 1RB1LB_1LA1RZ",
    ),
    System(
        "3.1.3",
        "1.2 meta-tracing",
        ["emit.meta.meta_trace"],
        "spanproof run meta-tracing --depth 2",
    ),
    System(
        "3.1.3",
        "1.2 self-reference",
        ["emit.meta.self_reference.refute"],
        "spanproof run self-reference examples/machines/predicates.py:simulates",
    ),
    System("3.4.1", "1.3 PRAM", ["machines.pram.run"], "spanproof run pram prefix-sum"),
    System(
        "3.2.1",
        "2.1 CCS",
        ["processes.load", "processes.equivalent", "processes.satisfies"],
        "spanproof lts compare examples/processes/export.ccs:Retrying "
        "examples/processes/export.ccs:Spec --relation weak",
    ),
    System(
        "3.2.2",
        "2.2 CSP",
        ["processes.refines"],
        "spanproof refine examples/processes/transfers.csp",
    ),
    System(
        "3.2.3",
        "2.3 π-calculus: the runtime",
        ["runtime.PiCalculusContext", "runtime.Channel.receive_with_context"],
        "python examples/concurrency/private_channel.py",
    ),
    System(
        "3.2.3",
        "2.3 π-calculus: semantics and bisimilarity",
        ["processes.equivalent"],
        "spanproof lts compare --language pi 'x(y).y<y>' 'x(z).z<z>'",
    ),
    System(
        "3.2.2",
        "2.4 conformance of a trace to a process",
        ["processes.load"],
        "spanproof conform examples/shop/recorded/healthy.jsonl.gz --spec "
        "examples/conformance/order.csp --map examples/conformance/order.toml",
    ),
    System(
        "3.2.1",
        "2.5 the Collector as a process",
        ["processes.load"],
        "spanproof collector examples/processes/collector/agent.yaml",
    ),
    System(
        "3.3.1",
        "3.1 traced locks and memory",
        [
            "framework.LockTracer.lock",
            "framework.LockTracer.unlock",
            "runtime.locks.Lock",
            "runtime.instrument",
        ],
        "spanproof record examples/concurrency/lock_order.py",
    ),
    System(
        "3.3.1",
        "3.1 deadlocks",
        ["framework.LockTracer.detect_deadlock", "check"],
        "spanproof check --only deadlock "
        "tests/data/concurrency/deadlocks/cases/abba_deadlocked.std",
    ),
    System(
        "3.3.1",
        "3.1 data races",
        ["framework.DataRace.found_in", "runtime.TracedCell", "check"],
        "spanproof check --only race examples/shop/recorded/race.jsonl.gz",
    ),
    System(
        "3.3.2",
        "3.2 message passing",
        ["framework.ChannelTracer.send", "framework.ChannelTracer.recv", "runtime.Channel"],
        "spanproof explain channel.lost",
    ),
    System(
        "3.3.3",
        "3.3 actors",
        [
            "framework.TracedActor.traced_handle",
            "framework.SupervisorTracer.supervise",
            "framework.Strategy",
            "runtime.ActorSystem.supervise",
            "runtime.Supervisor",
            "runtime.Child",
            "runtime.Actor.become",
            "runtime.Actor.spawn",
        ],
        "spanproof record examples/concurrency/restart_storm.py fixed",
    ),
    System(
        "3.4.1",
        "4.1 speed-up: tasks run in parallel",
        ["framework.ParallelPerformanceTracer.trace_parallel", "runtime.parallel.execute"],
        "spanproof run parallel wait --workers 1,2 --tasks 4 --repeats 1",
    ),
    System(
        "3.4.1",
        "4.1 speed-up: from any trace",
        ["scaling"],
        "spanproof scaling examples/parallel/importing.jsonl.gz",
    ),
    System(
        "3.4.2",
        "4.2 SIMD metric aggregation",
        ["metrics.SimdMetricAggregator"],
        "spanproof metrics examples/metrics/shop.jsonl",
    ),
    System(
        "4.1.1",
        "5.1 system model: the simulator",
        ["protocols.Node", "protocols.Protocol"],
        "spanproof run raft --faults examples/protocols/outage.toml",
    ),
    System(
        "4.1.1",
        "5.1 system model: the same nodes over sockets",
        ["runtime.nodes.Client"],
        "spanproof node --help",
    ),
    System(
        "4.2",
        "5.2 consistency",
        ["consistency"],
        "spanproof consistency examples/consistency/lost-update.jsonl",
    ),
    System(
        "4.2",
        "5.3 Lamport and vector clocks",
        ["VectorClock", "LamportClock", "CausalConsistencyTracker"],
        "python -c \"import spanproof as s; web = s.VectorClock({'web': 1}); "
        "print(web.happens_before(web.tick('db')))\"",
    ),
    System(
        "4.4",
        "5.3 happens-before graph",
        ["framework.HappensBeforeAnalyzer.build_hb_graph", "build", "causal_order"],
        "spanproof order examples/shop/recorded/one-clock.jsonl.gz",
    ),
    System(
        "4.4",
        "5.3 happens-before of two spans",
        [
            "framework.HappensBeforeAnalyzer.happens_before",
            "framework.HappensBeforeAnalyzer.concurrent",
            "Order",
        ],
        'python -c "import spanproof as s; o = '
        "s.build(s.read('examples/shop/recorded/one.jsonl.gz')); "
        'print(o.happens_before(0, 1), o.concurrent(0, 1))"',
    ),
    System(
        "4.4",
        "5.3 causality violations",
        [
            "framework.HappensBeforeAnalyzer.detect_causality_violations",
            "framework.ViolationType",
            "check",
        ],
        "spanproof check --only causality examples/shop/recorded/one-clock-set.jsonl.gz",
    ),
    System(
        "4.4",
        "5.3 offsets of clocks that explain violations",
        ["skew"],
        "spanproof skew examples/shop/recorded/one-clock.jsonl.gz",
    ),
    System(
        "4.1.2",
        "5.4 CAP",
        ["experiments.cap.measures.measured"],
        "spanproof run cap --stores quorum,lww --rate 20 --pipeline none",
    ),
    System(
        "4.1.3", "5.5 FLP", ["protocols.Binary"], "spanproof run flp --protocol ben-or --runs 1"
    ),
    System(
        "4.3.1",
        "5.6 Paxos",
        [
            "runtime.PaxosTracer.prepare",
            "runtime.PaxosTracer.on_prepare",
            "runtime.PaxosTracer.accept",
        ],
        "spanproof run paxos",
    ),
    System(
        "4.3.2",
        "5.7 Raft",
        ["runtime.RaftTracer.start_election", "runtime.RaftTracer.replicate_log"],
        "spanproof run raft",
    ),
    System(
        "all",
        "6 OTLP: traces from files, protobuf and JSON",
        ["read"],
        "spanproof info examples/shop/recorded/healthy.jsonl.gz",
    ),
    System(
        "all",
        "6 OTLP: traces into files",
        ["convert", "emit.Recorder"],
        "spanproof convert examples/shop/recorded/one-clock.jsonl.gz one.json",
    ),
    System(
        "all",
        "6 OTLP: metrics and logs as columns, and back without loss",
        ["read_mixed"],
        "spanproof convert examples/shop/recorded/healthy.jsonl.gz demo.parquet",
    ),
    System(
        "4.2",
        "6 OTLP: the order of log records",
        ["check"],
        "spanproof check --only log tests/data/otel/synthetic/logs/time-zone.jsonl",
    ),
    System(
        "all",
        "6 OTLP: exporting over HTTP",  # there is no receiver, and no gRPC
        ["runtime.Recorder.flush"],
        None,  # needs a server: see tests/runtime/test_recorder_endpoint.py
    ),
]
EVERY_SYSTEM = {
    *("1.1", "1.2", "1.3", "2.1", "2.2", "2.3", "2.4", "2.5", "3.1", "3.2", "3.3"),
    *("4.1", "4.2", "5.1", "5.2", "5.3", "5.4", "5.5", "5.6", "5.7", "6"),
}
EVERY_SECTION = {
    *("3.1.1–2", "3.1.3", "3.2.1", "3.2.2", "3.2.3", "3.3.1", "3.3.2", "3.3.3", "3.4.1", "3.4.2"),
    *("4.1.1", "4.1.2", "4.1.3", "4.2", "4.3.1", "4.3.2", "4.4", "all"),
}


def test_the_table_covers_every_system_and_section() -> None:
    assert {system.title.split()[0] for system in SYSTEMS} == EVERY_SYSTEM
    assert {system.section for system in SYSTEMS} == EVERY_SECTION


@pytest.mark.extended
@pytest.mark.parametrize("system", SYSTEMS, ids=lambda system: re.sub(r"\W+", "-", system.title))
def test_a_system_works(system: System, tmp_path: Path) -> None:
    for call in system.calls:
        assert callable(resolve_name(f"spanproof{'.' if '.' in call else ':'}{call}"))
    if system.command:
        answer = Folder(tmp_path).run(system.command)
        assert answer.status in (0, 1), answer
        assert "Traceback" not in answer.err
        assert answer.out or "wrote " in answer.err, answer
