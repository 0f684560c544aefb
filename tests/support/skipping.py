"""Lists the tests that a run skipped, with the remedy."""

from __future__ import annotations

import textwrap
from collections import Counter, defaultdict

import pytest


def report_skipped(reporter: pytest.TerminalReporter) -> None:
    """Counts and names the skipped tests, reason by reason."""
    reasons = defaultdict(lambda: defaultdict(Counter))
    for report in reporter.stats.get("skipped", ()):
        module, _, name = report.nodeid.partition("[")[0].partition("::")
        reasons[report.longrepr[2].removeprefix("Skipped: ")][module][name or "all of it"] += 1
    for reason, modules in sorted(reasons.items()):
        reporter.section(f"{sum(names.total() for names in modules.values())} skipped: {reason}")
        for module, names in sorted(modules.items()):
            named = (name if n == 1 else f"{name}×{n}" for name, n in sorted(names.items()))
            line = f"{module}: {', '.join(named)}"
            reporter.line(
                textwrap.fill(line, 100, subsequent_indent="    ", break_long_words=False)
            )
