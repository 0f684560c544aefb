"""Critical paths, total work and span, slack, drag and what-if estimates.

Decides which calls a span waited for, as far as kinds and times tell; that is an assumption
(docs/latency.md), and nothing here is a verdict. Refuses to know files,
wording and pictures.
"""

from spanproof.calls.paths import Paths, Until, critical_paths, critical_rows
from spanproof.calls.trees import Calls, calls_of
from spanproof.topics.speed.critical.totals import Totals, totals_of
from spanproof.topics.speed.critical.work_span import WorkSpan, work_span

__all__ = [
    "Calls",
    "Paths",
    "Totals",
    "Until",
    "WorkSpan",
    "calls_of",
    "critical_paths",
    "critical_rows",
    "totals_of",
    "work_span",
]
