"""What got better: findings that vanished, and lost context that was repaired."""

from __future__ import annotations

import json

import pytest
from tests.support.field_worlds import CLIENT, MS, SERVER, T0, S, World, host
from tests.support.shared import shared
from tests.support.stored import SHOP

import spanproof

pytestmark = pytest.mark.integration

LOOKUP = {"db.system": "postgresql", "db.statement": "SELECT name FROM groups WHERE id = %s"}
AUDIT = {"db.system": "postgresql", "db.statement": "INSERT INTO audit (who) VALUES (%s)"}


def compare(before, during):
    return spanproof.why(before=before, during=during, config=False)


def heal(fault):
    return compare(SHOP / f"{fault}.jsonl.gz", SHOP / "healthy.jsonl.gz")


def record(n=40, *, is_lost=False, query_ms=20, own_ms=30, n_audits=0, looping=()):
    """Each request makes one query, or 20 if it is among `looping`."""
    world, app = World(n), host("app")
    http = {"http.request.method": "GET", "http.route": "/users"}
    for nth in range(n):
        now = T0 + nth * S
        root = world.span(app, "GET /users", SERVER, now, 0, attributes=http)
        for ms in [query_ms] * (20 if nth in looping else 1):
            parent = None if is_lost else root
            now = world.span(app, "find", CLIENT, now, now + ms * MS, parent, attributes=LOOKUP).end
        for _ in range(n_audits):
            now = world.span(app, "audit", CLIENT, now, now + MS, root, attributes=AUDIT).end
        root.end = now + int((own_ms + world.chance.random()) * MS)
    return world.table


@pytest.mark.parametrize(
    ("fault", "code", "absent_route"),
    [
        ("retry-storm", "pattern.retry_storm", ""),
        ("n-plus-one", "pattern.n_plus_one", "catalogue · GET /reviews"),
        ("small-pool", "pattern.queue", "catalogue · GET /offers/<int:number>"),
    ],
)
def test_a_finding_vanishes_although_no_route_changed(fault, code, absent_route):
    report = heal(fault)
    assert (report.exit_status, report.routes, report.appeared) == (0, (), ())
    [line] = json.loads(report.json())["vanished"]
    assert (line["code"], line["absent_route"]) == (code, absent_route)
    assert f"\nvanished: {code}: " in report.text()
    assert ("may not be fixed" in report.text()) == bool(absent_route)


@pytest.mark.parametrize(
    ("n_looping", "n_during", "is_listed"),
    [(1, 200, False), (12, 12, False), (12, 200, True), (20, 12, True)],
)
def test_a_finding_is_not_listed_if_chance_explains_its_absence(n_looping, n_during, is_listed):
    report = compare(record(200, looping=range(n_looping)), record(n_during))
    assert [each.code for each in report.vanished] == ["pattern.n_plus_one"] * is_listed


def test_a_hiccup_of_the_machine_is_no_vanished_finding():
    folder = shared("field/incidents-real")
    report = compare(folder / "lock-job-before.jsonl.gz", folder / "quiet-a1-during.jsonl.gz")
    assert (report.suspects, report.vanished) == ((), ())


def test_repaired_context_is_no_change_in_any_form():
    report = heal("lost-context")
    assert (report.exit_status, report.suspects, report.routes) == (0, (), ())
    assert report.headline.endswith("; lost context was repaired")
    assert json.loads(report.json())["repairs"] == [
        {
            "call": {"service": "web", "operation": "GET catalogue /products/<name>"},
            "caller": {"service": "web", "operation": "GET /"},
        }
    ]
    assert "\nrepaired: web · GET catalogue /products/<name> no longer starts" in report.text()


def test_a_repair_is_not_taken_for_lost_traffic():
    report = compare(record(is_lost=True), record())
    assert (report.exit_status, len(report.repairs)) == (0, 1)
    assert not any("traffic" in note for note in report.notes)


@pytest.mark.parametrize(
    ("more", "kind"), [({"n_audits": 1}, "calls"), ({"query_ms": 80}, "own_time")]
)
def test_a_repair_hides_no_other_change(more, kind):
    report = compare(record(is_lost=True), record(**more))
    assert (len(report.repairs), [each.kind for each in report.suspects]) == (1, [kind])


def test_a_job_that_requests_now_wait_for_is_no_repair():
    report = compare(record(is_lost=True, own_ms=-15), record(own_ms=5))
    assert (report.repairs, report.suspects[0].kind) == ((), "calls")
