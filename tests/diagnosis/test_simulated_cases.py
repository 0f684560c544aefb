"""The simulated incidents are deterministic, and their labels hold in the spans."""

import pickle
from functools import cache
from random import Random
from statistics import median
from typing import NamedTuple

import pytest
from benchmarks import incident_cases
from benchmarks.incident_cases import STRUCK_MIN, make_incident, make_quiet
from benchmarks.incident_faults import ADDED_NS_MIN
from benchmarks.incident_rankings import rank_by_errors, rank_by_latency
from benchmarks.incident_tables import STATUS_ERROR

pytestmark = pytest.mark.integration


class Row(NamedTuple):
    service: str
    instance: str
    name: str
    trace: bytes
    duration: int
    failed: bool


@cache
def case_of(kind):
    return incident_cases._make(Random(1), [kind], mix_changed=False)


def rows(period):
    table = period.traces
    services = table.attribute("resources", "service.name")
    instances = table.attribute("resources", "service.instance.id")
    resources = table.numbers("scopes", "resource").tolist()
    keys = ("scope", "name", "trace_id", "start_time_unix_nano", "end_time_unix_nano")
    columns = [table.spans.column(key).to_pylist() for key in keys]
    failures = (table.numbers("spans", "status_code") == STATUS_ERROR).tolist()
    return [
        Row(services[resources[s]], instances[resources[s]], name, trace, end - start, failed)
        for s, name, trace, start, end, failed in zip(*columns, failures, strict=True)
    ]


def at_cause(case):
    """The spans at the labelled place, before and during."""
    [cause] = case.causes
    return [
        [
            row
            for row in rows(period)
            if row.service == cause.service
            if cause.instance in (None, row.instance) and cause.operation in (None, row.name)
        ]
        for period in (case.before, case.during)
    ]


def test_a_seed_gives_the_same_case_and_it_can_be_pickled():
    first, second = make_incident(6), make_incident(6)
    assert pickle.dumps(first) == pickle.dumps(second)
    copy = pickle.loads(pickle.dumps(first))
    assert copy.causes == first.causes != ()
    assert copy.during.traces.equals(first.during.traces)


def test_a_quiet_pair_has_no_cause_and_no_trace_is_in_both_periods():
    case = make_quiet(15)
    before, during = rows(case.before), rows(case.during)
    assert case.causes == ()
    assert 0.5 < len(during) / len(before) < 2
    assert not {row.trace for row in before} & {row.trace for row in during}


def test_a_slow_query_is_slower_at_the_labelled_place():
    before, during = at_cause(case_of("slow_query"))
    rise = median(row.duration for row in during) - median(row.duration for row in before)
    assert rise > ADDED_NS_MIN / 2


def test_errors_begin_at_the_labelled_place():
    before, during = at_cause(case_of("errors"))
    assert sum(row.failed for row in before) < STRUCK_MIN <= sum(row.failed for row in during)


def test_a_crashed_instance_exports_nothing():
    before, during = at_cause(case_of("crash"))
    assert before
    assert not during


def test_the_naive_rankings_list_each_service_once():
    case = case_of("crash")
    services = sorted({row.service for row in rows(case.before) + rows(case.during)})
    assert sorted(rank_by_errors(case)) == sorted(rank_by_latency(case)) == services
