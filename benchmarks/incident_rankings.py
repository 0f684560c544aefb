"""Two naive rankings of a case's services, best first, as baselines for a diagnosis.

Both look at each service's spans alone, and know nothing of who calls whom. Ties go by name.
"""

from __future__ import annotations

from collections import defaultdict
from statistics import fmean

import numpy as np
from benchmarks.incident_cases import Case
from benchmarks.incident_tables import STATUS_ERROR

from spanproof.table import Table


def rank_by_errors(case: Case) -> list[str]:
    """By the number of added error spans."""
    before, during = (
        _by_service(table, table.numbers("spans", "status_code") == STATUS_ERROR)
        for table in (case.before.traces, case.during.traces)
    )
    return _ranked({s: sum(during.get(s, ())) - sum(before.get(s, ())) for s in before | during})


def rank_by_latency(case: Case) -> list[str]:
    """By the rise in mean span duration. It is zero for a service that one period lacks."""
    before, during = (
        _by_service(table, _durations(table)) for table in (case.before.traces, case.during.traces)
    )
    rises = {s: fmean(during[s]) - fmean(before[s]) for s in before if s in during}
    return _ranked(dict.fromkeys(before | during, 0.0) | rises)


def _durations(table: Table) -> np.ndarray:
    start = table.numbers("spans", "start_time_unix_nano")
    return table.numbers("spans", "end_time_unix_nano") - start


def _by_service(table: Table, values: np.ndarray) -> dict[str, list[int]]:
    names = table.attribute("resources", "service.name")
    resources = table.numbers("scopes", "resource")[table.numbers("spans", "scope")]
    grouped = defaultdict(list)
    for resource, value in zip(resources.tolist(), values.tolist(), strict=True):
        grouped[names[resource]].append(value)
    return dict(grouped)


def _ranked(scores: dict[str, float]) -> list[str]:
    return sorted(scores, key=lambda service: (-scores[service], service))
