"""What a deadlock in the database says about its two requests, their locks and its doubts."""

import pytest
from tests.support.rule_scenes import API, WEB, Scene, at_line

DEADLOCK = "deadlock detected"


def write(step):
    """A step in lower case updates that table. `a=1` has the probe's hash 1 for its values."""
    table, _equals, values = step.partition("=")
    statement = f"UPDATE {table} SET n = ?" if table.islower() else table
    return statement, {"spanproof.query.values_hash": values} if values else {}


def run(scene, steps, path, *, error=None, about=None, request=None, **options):
    """Add a request with these steps, which waits in the last. `!` marks one that fails."""
    request = request or scene.serve(0, 1200, path, **options)
    *earlier, last = steps.split(", ")
    for nth, step in enumerate(earlier):
        statement, values = write(step.rstrip("!"))
        start, failure = 2 * nth + (1 if error else 2), "bad" if step.endswith("!") else None
        scene.query(request, start, 1, statement, values | (about or {}), error=failure)
    statement, values = write(last)
    scene.query(
        request, 100 if error else 102, 1000, statement, values | (about or {}), error=error
    )
    return request


def lock(victim, other=None, path="/b", **options):
    scene = Scene("pattern.database_deadlock")
    run(scene, victim, "/a", error=DEADLOCK)
    if other:
        run(scene, other, path, **options)
    return scene


def list_locks(finding, letter):
    steps = finding.evidence["steps"]
    return [step["statement"].split()[1] for step in steps if step["step"] == f"{letter} locks"]


@pytest.mark.parametrize(
    ("path", "on", "name"),
    [("/b", WEB, "GET /b"), ("/a", WEB, "another GET /a"), ("/a", API, "api · GET /a")],
)
def test_the_other_request_is_named_so_that_it_differs_from_the_victim(path, on, name):
    finding = lock("a, b", "b, a", path, on=on).find()
    assert finding.message == f"web · GET /a deadlocks in the database with {name}"


def test_a_request_can_deadlock_with_itself():
    scene = Scene("pattern.database_deadlock")
    request = run(scene, "BEGIN, a, b", "/a", error=DEADLOCK, about={"spanproof.db.connection": 1})
    run(scene, "BEGIN, b, a", "/a", request=request, about={"spanproof.db.connection": 2})
    assert scene.find().message.endswith("with another transaction of the same request")


def test_the_example_is_a_victim_whose_request_fails():
    scene = lock("a, b")
    run(scene, "a, b", "/a", error=DEADLOCK, status=500)
    assert scene.find().message.endswith(", and fails with status 500 (2 deadlocks in all)")


@pytest.mark.parametrize(
    ("steps", "held"),
    [
        ("BEGIN, a, c, b", ["a", "c"]),
        ("BEGIN, a, COMMIT, BEGIN, c, b", ["c"]),
        ("BEGIN, a, SAVEPOINT s, c, ROLLBACK TO s, b", ["a"]),
        ("a, x!, c, b", ["c"]),
        ("BEGIN, a, x!, c, b", ["a", "c"]),
    ],
)
def test_a_victim_holds_what_its_transaction_has_not_given_up(steps, held):
    assert list_locks(lock(steps).find(), "A") == held


def test_without_a_begin_a_probed_connection_holds_nothing():
    scene = Scene("pattern.database_deadlock")
    run(scene, "a, b", "/a", error=DEADLOCK, about={"spanproof.db.connection": 1})
    assert list_locks(scene.find(), "A") == []


def test_of_many_locks_that_one_is_shown_for_which_the_other_waits():
    assert list_locks(lock("a, c, d, e, b", "b, a").find(), "A") == ["a", "d", "e"]


@pytest.mark.parametrize(
    ("victim", "other", "doubts"),
    [
        ("BEGIN, a, b", None, ["The other"]),
        ("BEGIN, a, b", "BEGIN, b, a", ["B is"]),
        ("BEGIN, a, b", "b, a", ["B is", "No BEGIN"]),
        ("b", None, ["The other"]),
        ("BEGIN, a, c, d, b", None, ["The other"]),
        ("BEGIN, a, c, d, e, b", None, ["The other", "Only 3"]),
    ],
)
def test_each_doubt_is_named_only_if_it_applies(victim, other, doubts):
    details = lock(victim, other).find().details[1:]
    assert [" ".join(line.split()[:2]) for line in details if not line[0].isdigit()] == doubts


@pytest.mark.parametrize(
    ("victim", "other", "advice"),
    [
        ("a, b", "b, a", "lock a and b in the same order in both transactions"),
        ("a, a", "a, a", "lock the rows of a in one order"),
        ("a, a", None, ""),
        ("BEGIN, a, COMMIT", "BEGIN, a, COMMIT", ""),
    ],
)
def test_the_advice_is_about_the_order_of_tables_or_of_rows(victim, other, advice):
    assert lock(victim, other).find().advice.partition(":")[0] == advice


@pytest.mark.parametrize(
    ("victim", "other", "about", "is_party"),
    [
        ("a", "a", {}, True),
        ("b, a", "c, a", {}, True),
        ("b, a", "a", {}, False),
        ("a, b", "b, a", {"db.namespace": "shop"}, True),
        ("a, b", "b, a", {"db.system.name": "mysql"}, False),
    ],
)
def test_the_other_request_must_be_able_to_close_the_cycle(victim, other, about, is_party):
    assert len(lock(victim, other, about=about).find().evidence["parties"]) == 1 + is_party


def test_equal_values_decide_between_requests_that_fit_by_their_tables():
    scene = lock("a=1, a=2", "a=3, a=4")
    run(scene, "a=2, a=1", "/c")
    finding = scene.find()
    assert finding.message.endswith("with GET /c")
    assert finding.details[1:6] == (
        "1. A locks: UPDATE a SET n = ?",
        "2. B locks: the same statement",
        "3. A waits: the same statement, with the values of step 2",
        "4. B waits: the same statement, with the values of step 1",
        "B is inferred from the times and tables of its queries.",
    )


def test_requests_that_fit_equally_well_are_counted():
    scene = lock("a, b", "b, a")
    run(scene, "b, a", "/c")
    assert scene.find().evidence["candidates"] == 2


def test_each_line_is_labelled_with_its_steps_and_the_aborted_one_comes_first():
    scene = lock("a, b", "b, a")
    for span, line in zip(scene.spans[1:3] + scene.spans[4:5], (3, 4, 3), strict=True):
        span.attributes |= at_line(line)
    finding = scene.find()
    labels = [(frame.line, frame.label) for frame in finding.frames]
    assert labels == [(4, "A waits"), (3, "A locks, B locks")]
    assert finding.roles == ("A is aborted", "A locks", "B locks", "B waits")
