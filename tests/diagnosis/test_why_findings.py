"""Which new findings of `check` are causes for `why`: their harm decides."""

from __future__ import annotations

import numpy as np
import pytest
from tests.support.field_worlds import CLIENT, MS, SERVER, T0, S, World, host

import spanproof
from spanproof.diagnosis.why.findings import NewFinding
from spanproof.findings import Harm

pytestmark = pytest.mark.integration

SETTINGS = "SELECT value FROM settings"


def record(**routes):
    """For each route, how often each of its requests makes the same query."""
    world, app, now = World(1), host("app"), T0
    for nth in range(40):
        for route, n_queries in routes.items():
            http = {"http.request.method": "GET", "http.route": f"/{route}"}
            root = world.span(app, f"GET /{route}", SERVER, now, 0, attributes=http)
            query, n = {"db.system": "postgresql", "db.statement": SETTINGS}, n_queries(nth)
            for _ in range(n):
                end = now + 80 * MS // n  # no route is slower than another
                now = world.span(app, "query", CLIENT, now, end, root, attributes=query).end
            root.end = now + MS
            now += S
    return world.table


def once(_nth):
    return 1


def list_causes(during, config=False):
    report = spanproof.why(before=record(home=once), during=during, config=config)
    return [one.kind for one in report.suspects]


@pytest.mark.parametrize(("n_affected", "causes"), [(40, ["finding"]), (2, []), (0, [])])
def test_a_finding_in_a_new_route_is_a_cause_unless_it_is_rare(tmp_path, n_affected, causes):
    (settings := tmp_path / "a.toml").write_text('check.ignore = ["pattern.n_plus_one"]')
    during = record(home=once, new=lambda nth: 5 if nth < n_affected else 1)
    assert list_causes(during, str(settings)) == causes


@pytest.mark.parametrize("harm", Harm)
def test_only_a_proven_error_is_a_cause_by_itself_in_an_old_route(monkeypatch, harm):
    def find_new(_plan, _during, _open_before, offset):
        rows = np.array([offset], np.int32)
        return [NewFinding("pattern.slow_query", harm, "it is new", "", rows, 0)], []

    monkeypatch.setattr("spanproof.report.why.run.find_new", find_new)
    assert list_causes(record(home=once)) == (["finding"] if harm is Harm.ERROR else [])
