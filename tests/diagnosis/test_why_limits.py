"""`why` finds a change however much else there is, or says that it has not looked."""

import pytest
from tests.support.field_worlds import CLIENT, INTERNAL, MS, SERVER, T0, S, World, host

import spanproof
from spanproof.findings import FINDINGS_MAX
from spanproof.page.why import describe_why

pytestmark = pytest.mark.integration

APP, OTHER = host("app"), host("other")


def serve(world, nth, route, duration_ns=10 * MS, **attributes):
    http = {"http.request.method": "GET", "http.route": route} | attributes
    start = T0 + nth * S
    return world.span(APP, f"GET {route}", SERVER, start, start + duration_ns, attributes=http)


def spell(n):
    """Digits would be taken for an id."""
    return "".join(chr(ord("a") + int(digit)) for digit in str(n))


@pytest.mark.parametrize("counts", [False, True])
@pytest.mark.parametrize(("n_values", "status"), [(10, 0), (11, 3)])
def test_values_that_were_not_compared_are_no_pass(n_values, status, counts):
    world = World(1)
    for nth in range(40 * n_values):
        root = serve(world, nth, "/home", customer=spell(nth % n_values))
        query = {"db.system": "postgresql", "db.statement": "SELECT name FROM customer"}
        world.span(APP, "query", CLIENT, root.start, root.start + MS, root, attributes=query)
    report = spanproof.why(world.table, by="customer", counts=counts, config=False)
    assert report.exit_status == status
    assert ("10 most frequent of 11 values" in report.headline) is bool(status)
    assert (describe_why(report).outcome == "Not all values were compared") is bool(status)


@pytest.mark.parametrize("fails", [False, True])
def test_one_large_failing_request_does_not_hide_a_failure_of_several(fails):
    def record(is_later):
        world = World(1)
        for nth in range(200):
            root = serve(world, nth, "/home")
            error = "boom" if fails and is_later and nth % 20 == 1 else None
            world.span(OTHER, "rare", INTERNAL, root.start, root.start + MS, root, error=error)
        error = "cancelled" if is_later else None
        for step in range(45 * 40):
            name = f"step {spell(step % 45)}"
            world.span(APP, name, INTERNAL, root.start, root.start + MS, root, error=error)
        return world.table

    report = spanproof.why(before=record(False), during=record(True), config=False)
    assert report.changed is fails


@pytest.mark.parametrize("n_usual", [7, 9])
def test_a_new_status_is_found_beside_many_usual_ones(n_usual):
    def record(last):
        world, statuses = World(1), [*range(400, 400 + n_usual), *[last] * 3]
        for nth, status in enumerate(statuses * 20):
            serve(world, nth, "/home", **{"http.response.status_code": status})
        return world.table

    assert not spanproof.why(before=record(200), during=record(200), config=False).changed
    report = spanproof.why(before=record(200), during=record(429), config=False)
    assert "HTTP 429" in report.headline


@pytest.mark.parametrize("n_known", [FINDINGS_MAX - 1, FINDINGS_MAX])
def test_a_new_finding_is_not_hidden_behind_known_ones(n_known):
    def record(n_of_last):
        world = World(1)
        for nth, n_queries in enumerate([*[40] * n_known, n_of_last]):
            root = serve(world, nth, f"/page{spell(nth)}", 300 * MS)
            for n in range(n_queries):
                text = f"SELECT * FROM table{spell(nth)} WHERE id = {n}"
                query = {"db.system": "postgresql", "db.statement": text}
                start = root.start + n * 7 * MS
                world.span(APP, "query", CLIENT, start, start + 6 * MS, root, attributes=query)
        return world.table

    report = spanproof.why(before=record(1), during=record(30), counts=True, config=False)
    assert [line.code for line in report.appeared if "n_plus" in line.code] == [
        "pattern.n_plus_one"
    ]
