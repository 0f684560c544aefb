"""The service, the level and the values of records, as the page shows and searches them."""

from __future__ import annotations

from typing import Final, get_args

import numpy as np

from spanproof.arrays import Int64, Integers
from spanproof.page.documents.logs import LogLevel
from spanproof.table import Table, views
from spanproof.table.batches import Batches
from spanproof.table.logs import Logs
from spanproof.vocabulary.attributes import SERVICE_NAME
from spanproof.vocabulary.logs import SeverityNumber
from spanproof.vocabulary.otlp import SpanKind

UNKNOWN_SERVICE: Final = "unknown_service"
KINDS: Final = {kind.name.lower(): int(kind) for kind in SpanKind if kind}
LEVELS: Final[tuple[LogLevel, ...]] = get_args(LogLevel)
"""Level n, from 1, has the severity numbers from 4n − 3 to 4n."""

# The names of Python's logging, syslog, java.util.logging, .NET and zap.
_OTHER_LEVELS: Final[dict[LogLevel, tuple[str, ...]]] = {
    "trace": ("finest",),
    "debug": ("fine", "finer", "config"),
    "info": ("information", "informational", "notice"),
    "warn": ("warning",),
    "error": ("err", "severe"),
    "fatal": ("critical", "crit", "alert", "emergency", "emerg", "panic"),
}
_LEVEL_NUMBERS: Final = {
    **{severity.name.lower(): (severity + 3) // 4 for severity in SeverityNumber if severity},
    **{name: LEVELS.index(level) + 1 for level, names in _OTHER_LEVELS.items() for name in names},
}


def find_level(name: str) -> int:
    """From 1 to 6, or 0 if the name is unknown."""
    return _LEVEL_NUMBERS.get(name.strip().lower(), 0)


def read_services(table: Batches) -> tuple[Integers, list[str]]:
    """The number of each record's service, and the names of those numbers."""
    keys, names = table.codes("resource_attributes", "key")
    codes, texts = table.codes("resource_attributes", "str")
    rows = keys == views.code_of(names, SERVICE_NAME)
    by_resource = np.full(table.resources.num_rows, -1)
    by_resource[table.numbers("resource_attributes", "parent_id")[rows]] = codes[rows]
    used, numbers = np.unique(by_resource, return_inverse=True)
    services = [(texts[code].as_py() if code >= 0 else "") for code in used.tolist()]
    scopes = table.numbers(table.signal.records, "scope")
    resources = table.numbers("scopes", "resource")[scopes]
    return numbers[resources], [name or UNKNOWN_SERVICE for name in services]


def read_kinds(table: Table) -> Integers:
    """A span of an unknown kind counts as internal."""
    kinds = table.numbers("spans", "kind")
    return np.where(np.isin(kinds, list(KINDS.values())), kinds, SpanKind.INTERNAL)


def read_levels(logs: Logs) -> Int64:
    """From 1 to 6 by the severity's number, or else by its text; 0 if neither is known."""
    number = logs.numbers("logs", "severity_number").astype(np.int64)
    codes, texts = logs.codes("logs", "severity_text")
    used, places = np.unique(codes, return_inverse=True)
    by_text = np.array([*map(find_level, views.taken(texts, used).to_pylist())], np.int64)
    return np.where((number > 0) & (number <= 24), (number + 3) // 4, by_text[places])


def spell_value(value: str | bytes | float) -> str:
    if isinstance(value, bytes):
        return value.hex()
    return str(value).lower() if isinstance(value, bool) else str(value)
