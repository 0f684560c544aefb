"""A history as text: how spans became operations, and the operations in their order.

Decides how lines are laid out. What is told of each operation stands in wording.py.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

import numpy as np

from spanproof.drawing.tables import table
from spanproof.findings.printable import printable
from spanproof.history import NEVER, History, Transactions
from spanproof.history.recorded import Recorded
from spanproof.topics.stores.report.wording import call, extent, when, who

Name = Callable[[int], str]


def render(
    title: str,
    history: History | Transactions,
    notes: Sequence[str] = (),
    recorded: Recorded | None = None,
    name: Name | None = None,
    explain: int = 0,
) -> str:
    """The history in lines; with `explain`, only so many operations, each with its span, and so
    many spans of each rule that left any out. `name` says what a span row is called."""
    lines = [f"{printable(title)}: {extent(history)}"]
    by_key = recorded.left_out if recorded is not None and explain else {}
    left_out = {spans.describe(key): spans for key, spans in by_key.items()}
    for note in notes:
        lines.append(f"  {printable(note)}")
        of_rule = left_out.get(note)
        if of_rule is not None and name is not None:
            lines += (f"    {printable(name(row))}" for row in of_rule.rows[:explain])
            if (more := of_rule.n - explain) > 0:
                lines.append(f"    … {more:,} more")
    shown = min(len(history), explain or len(history))
    spans = name if explain and history.row.size else None
    lines += table(list(_rows(history, shown, spans)), "<")
    if more := len(history) - shown:
        lines.append(f"  … {more:,} more")
    return "\n".join(lines) + "\n"


def _rows(history: History | Transactions, n: int, name: Name | None) -> Iterator[list[str]]:
    """Who, what, from when to when, and the span that tells it."""
    timed = isinstance(history, History) or bool(history.begin.size)
    begin, end = (
        (history.invoke, history.returned)
        if isinstance(history, History)
        else (history.begin, history.commit)
    )
    order = np.argsort(begin, kind="stable") if isinstance(history, History) else np.arange(n)
    for row in order[:n].tolist():
        told = [who(history, row), call(history, row)]
        if timed:
            returned = int(end[row])
            told += [
                when(history, int(begin[row])),
                "never" if returned == NEVER else when(history, returned),
            ]
        if name is not None:
            told.append(printable(name(int(history.row[row]))))
        yield told
