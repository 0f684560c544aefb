"""Runs of a job that only ask to be run again later. They have neither failed nor done the work.

Celery polls a chord in this way (celery/app/builtins.py, `unlock_chord`). The text of its exception
`Retry` is "Retry in 1.0s", followed by a colon and the error if there is one (exceptions.py).
"""

from __future__ import annotations

import re
from typing import Final

from spanproof.arrays import Mask
from spanproof.table.attribute_columns import AttributeColumns
from spanproof.table.table import Table
from spanproof.table.texts import Texts
from spanproof.vocabulary import calls as names
from spanproof.vocabulary.otlp import SpanKind

_WITHOUT_ERROR: Final = r"(?:Retry: )?Retry (?:in [\d.]+s|at [\d :.+-]+)"


def find_postponed(table: Table, attributes: AttributeColumns) -> Mask:
    """Return, by row, whether the probe's mark, the status or the reason of a retry says so."""
    found = table.numbers("spans", "kind") == int(SpanKind.CONSUMER)
    if (rows := found.nonzero()[0]).size:
        status, test = Texts(*table.codes("spans", "status_message")), re.compile(_WITHOUT_ERROR)
        found[rows] = (
            attributes.has(names.POSTPONED)[rows]
            | status.take(rows).matches(test.fullmatch)
            | attributes.texts(names.RETRY_REASON).take(rows).matches(test.fullmatch)
        )
    return found
