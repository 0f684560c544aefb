"""spanproof checks OpenTelemetry traces, and returns a verdict with the evidence for it.

    >>> import spanproof
    >>> report = spanproof.check("examples/shop/recorded/one-clock-set.jsonl.gz")
    >>> report.verdict
    <Verdict.VIOLATED: 'violated'>

Importing this loads nothing heavy; each name is imported when it is first used.

PYTEST_DONT_REWRITE: pytest need not warn if this was imported before it.
"""

import sys

# pytest would rewrite the assertions of every module here, because one of them is its plugin
# (`Config._mark_plugins_for_rewrite`). If its import hook is loading this one, take the mark off.
if _marked := getattr(__spec__.loader, "_must_rewrite", None):
    _marked.discard(__name__)

# Started as the command, by its script or by -m: this is the first of our code that runs.
if "".join(sys.orig_argv[-len(sys.argv) :][:1]).rpartition("/")[2] == "spanproof":

    def _end(kind: type[BaseException], error: BaseException, trace: "Any") -> None:
        """Ctrl-C while the command loads needs no traceback."""
        if kind is KeyboardInterrupt:
            sys.stderr.write("spanproof: interrupted\n")
            sys.exit(130)
        sys.__excepthook__(kind, error, trace)

    sys.excepthook = _end

from importlib import import_module
from typing import TYPE_CHECKING, Any, Final

from spanproof.version import VERSION

if TYPE_CHECKING:
    from spanproof.errors import LimitError, SpanproofError, TraceError, UsageError
    from spanproof.findings import Code, Finding, Harm, Judgement, Severity, Verdict
    from spanproof.formats.filter import Filter
    from spanproof.order import Order, build
    from spanproof.order.event_order import EventOrder, build_events
    from spanproof.recording import Recording
    from spanproof.recording.assumptions import Threads
    from spanproof.recording.conversion import convert
    from spanproof.recording.remotes import remote
    from spanproof.recording.spans import Span
    from spanproof.recording.tables import read, read_mixed
    from spanproof.report.model import Report
    from spanproof.report.picture import draw
    from spanproof.report.run import check
    from spanproof.report.why.run import why
    from spanproof.rules.check import Check
    from spanproof.runtime.causal import CausalConsistencyTracker
    from spanproof.runtime.vector_clock import LamportClock, VectorClock
    from spanproof.table import Table
    from spanproof.table.mixed import Mixed
    from spanproof.topics.causality.diff.answer import diff
    from spanproof.topics.causality.order.answer import causal_order
    from spanproof.topics.clocks.answer import skew
    from spanproof.topics.metrics.answer import metric_report
    from spanproof.topics.monitors.monitor import Monitor, Violation
    from spanproof.topics.registry import CODES
    from spanproof.topics.speed.critical.answer import critical_path
    from spanproof.topics.speed.scaling.answer import scaling
    from spanproof.topics.stores.answer import consistency
    from spanproof.topics.stores.decision import Budget
    from spanproof.topics.stores.linearizable.specification import Spec

__version__: Final = VERSION
"""The version of spanproof."""

_HOME: Final = {
    "Budget": "spanproof.topics.stores.decision",
    "CODES": "spanproof.topics.registry",
    "CausalConsistencyTracker": "spanproof.runtime.causal",
    "Check": "spanproof.rules.check",
    "Code": "spanproof.findings",
    "EventOrder": "spanproof.order.event_order",
    "Filter": "spanproof.formats.filter",
    "Finding": "spanproof.findings",
    "Judgement": "spanproof.findings",
    "LamportClock": "spanproof.runtime.vector_clock",
    "LimitError": "spanproof.errors",
    "Mixed": "spanproof.table.mixed",
    "Monitor": "spanproof.topics.monitors.monitor",
    "Order": "spanproof.order",
    "Recording": "spanproof.recording",
    "Report": "spanproof.report.model",
    "Harm": "spanproof.findings",
    "Severity": "spanproof.findings",
    "Span": "spanproof.recording.spans",
    "SpanproofError": "spanproof.errors",
    "Spec": "spanproof.topics.stores.linearizable.specification",
    "Table": "spanproof.table",
    "Threads": "spanproof.recording.assumptions",
    "TraceError": "spanproof.errors",
    "UsageError": "spanproof.errors",
    "VectorClock": "spanproof.runtime.vector_clock",
    "Verdict": "spanproof.findings",
    "Violation": "spanproof.topics.monitors.monitor",
    "build": "spanproof.order",
    "build_events": "spanproof.order.event_order",
    "causal_order": "spanproof.topics.causality.order.answer",
    "check": "spanproof.report.run",
    "consistency": "spanproof.topics.stores.answer",
    "convert": "spanproof.recording.conversion",
    "critical_path": "spanproof.topics.speed.critical.answer",
    "diff": "spanproof.topics.causality.diff.answer",
    "draw": "spanproof.report.picture",
    "metric_report": "spanproof.topics.metrics.answer",
    "read": "spanproof.recording.tables",
    "read_mixed": "spanproof.recording.tables",
    "remote": "spanproof.recording.remotes",
    "scaling": "spanproof.topics.speed.scaling.answer",
    "skew": "spanproof.topics.clocks.answer",
    "why": "spanproof.report.why.run",
}

__all__ = [
    "CODES",
    "Budget",
    "CausalConsistencyTracker",
    "Check",
    "Code",
    "EventOrder",
    "Filter",
    "Finding",
    "Harm",
    "Judgement",
    "LamportClock",
    "LimitError",
    "Mixed",
    "Monitor",
    "Order",
    "Recording",
    "Report",
    "Severity",
    "Span",
    "SpanproofError",
    "Spec",
    "Table",
    "Threads",
    "TraceError",
    "UsageError",
    "VectorClock",
    "Verdict",
    "Violation",
    "__version__",
    "build",
    "build_events",
    "causal_order",
    "check",
    "consistency",
    "convert",
    "critical_path",
    "diff",
    "draw",
    "metric_report",
    "read",
    "read_mixed",
    "remote",
    "scaling",
    "skew",
    "why",
]


def __getattr__(name: str) -> Any:
    if name not in _HOME:
        raise AttributeError(f"module 'spanproof' has no attribute {name!r}")
    value = getattr(import_module(_HOME[name]), name)
    globals()[name] = value
    return value


def __dir__() -> list[str]:
    return sorted(__all__)
