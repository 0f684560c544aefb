"""One class for each kind of system, as a thin layer over the runtime and the checks.

They have the names and the usage of the document that docs/theory.md follows. They record the
spans that `spanproof check` judges, and ask its judges. Each takes any OpenTelemetry tracer as its
first argument. Where one takes a `trace`, that is a `Recorder` that keeps or writes its spans, or
whatever `spanproof.check` takes.
"""

from spanproof.framework.clocks import CausalConsistencyTracker, VectorClock
from spanproof.framework.consensus import PaxosTracer, RaftTracer
from spanproof.framework.happens_before import (
    CausalityViolation,
    HappensBeforeAnalyzer,
    ViolationType,
)
from spanproof.framework.memory import DataRace, Guard, LockTracer
from spanproof.framework.messages import ChannelTracer, Strategy, SupervisorTracer, TracedActor
from spanproof.framework.parallel import ParallelPerformanceTracer
from spanproof.framework.pi import PiCalculusContext
from spanproof.framework.turing import TuringMachineTracer
from spanproof.runtime.consensus import LogEntry, Promise
from spanproof.topics.metrics.aggregator import SimdMetricAggregator

__all__ = [
    "CausalConsistencyTracker",
    "CausalityViolation",
    "ChannelTracer",
    "DataRace",
    "Guard",
    "HappensBeforeAnalyzer",
    "LockTracer",
    "LogEntry",
    "ParallelPerformanceTracer",
    "PaxosTracer",
    "PiCalculusContext",
    "Promise",
    "RaftTracer",
    "SimdMetricAggregator",
    "Strategy",
    "SupervisorTracer",
    "TracedActor",
    "TuringMachineTracer",
    "VectorClock",
    "ViolationType",
]
