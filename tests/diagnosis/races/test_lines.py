"""The lines that name a race whose statements pass through wrappers and helpers."""

import linecache

import pytest
from tests.support.race_worlds import make_step
from tests.support.racy_views import ROWS, reset
from tests.support.staged_races import cure, make_race, make_visit, stage

from spanproof.diagnosis.races.proofs import write_proof
from spanproof.diagnosis.races.text import describe_race, shorten_path
from spanproof.probe.races.model import DEADLOCK, LOCK, READ, SQLALCHEMY, WRITE

FILE = shorten_path(__file__)


def prove(race):
    return write_proof(race, None, (make_visit(), make_visit("PUT /b")))


def read_line(path, line, *_function):
    return linecache.getline(path, line).strip()


def quote_blamed(race):
    """Return the source of the read and of the write, each with that of its helper."""
    rows = (row for row in prove(race).schedule if row.role)
    return [(read_line(row.path, row.line), row.inner and read_line(*row.inner)) for row in rows]


def load(db, table):
    return db.get(table)


def store(row):
    row.save()


def spend(db):
    card = load(db, "card")
    if card.used:
        return 409
    card.used = True
    store(card)
    db.insert("credit", amount=10)
    return 200


THROUGH_HELPERS = [
    ('card = load(db, "card")', "return db.get(table)"),
    ("store(card)", "row.save()"),
]


def test_the_read_and_the_write_are_named_in_the_function_that_they_share():
    race = stage(ROWS, spend)
    assert quote_blamed(race) == THROUGH_HELPERS
    proof = prove(race)
    assert {row.function for row in proof.schedule} == {"spend"}
    assert proof.key == f"card in {FILE} spend"
    assert "that query is in load() in test_lines.py" in proof.advice
    [read, sender, *_] = (line.split() for line in describe_race(race).splitlines()[3:])
    assert (read[-2:], sender[:2], sender[-1]) == (
        ["load(db,", '"card")'],
        ["sent", "by"],
        "db.get(table)",
    )


def test_without_helpers_the_lines_and_the_key_stay():
    def view(db):
        member = db.get("member")
        db.update("member", visits=member.visits + 1)

    proof = prove(stage(ROWS, view))
    assert not any(row.inner for row in proof.schedule)
    assert proof.key == f"member in {FILE} view"
    assert "that query" not in proof.advice


def test_a_service_that_has_both_is_not_named_by_its_callers():
    def view(db):
        return spend(db)

    assert quote_blamed(stage(ROWS, view)) == THROUGH_HELPERS
    assert prove(stage(ROWS, view)).key == prove(stage(ROWS, spend)).key


def test_one_line_can_call_both():
    def view(db):
        use(db, load(db, "member"))

    def use(db, member):
        db.update("member", visits=member.visits + 1)

    assert {own for own, _inner in quote_blamed(stage(ROWS, view))} == {
        'use(db, load(db, "member"))'
    }


def test_the_line_of_a_decorator_does_not_stand_for_the_view():
    def with_member(handle):
        def decorated(db):
            member = load(db, "member")
            return handle(db, member)

        return decorated

    @with_member
    def view(db, member):
        db.update("member", visits=member.visits + 1)

    assert [own for own, _inner in quote_blamed(stage(ROWS, view))] == [
        'member = load(db, "member")',
        'db.update("member", visits=member.visits + 1)',
    ]


def rename(member):
    member.name = "second"
    member.save()


def edit(db):
    member = load(db, "member")
    rename(member)


def test_a_save_that_one_edit_fixes_for_all_callers_is_one_finding_at_that_line():
    proof = prove(race := stage(ROWS, edit, reset))
    assert quote_blamed(race)[1] == ("member.save()", None)
    assert proof.key == f"member in {FILE} rename"
    assert 'update_fields=["name"]' in proof.advice


def test_a_save_of_any_object_is_named_by_its_caller_and_gets_no_list_of_fields():
    def view(db):
        member = load(db, "member")
        member.name = "second"
        store(member)

    proof = prove(stage(ROWS, view, reset))
    assert proof.key == f"member in {FILE} view"
    assert proof.advice.startswith("lock the row of member")


def wrap(race, *wrappers):
    """Return it as it is recorded if each statement passes through these lines."""

    def wrap_run(run):
        place = dict(zip(("path", "line", "function"), wrappers[-1], strict=True))
        steps = (step._replace(callers=step.callers + wrappers, **place) for step in run.steps)
        return run._replace(steps=tuple(steps))

    serial = {name: wrap_run(run) for name, run in race.serial.items()}
    return race._replace(run=wrap_run(race.run), serial=serial)


@pytest.mark.parametrize("functions", [(spend,), (edit, reset)])
def test_wrappers_change_nothing(functions):
    race = stage(ROWS, *functions)
    wrapped = wrap(race, ("/app/guard.py", 3, "guard"), ("/app/tags.py", 18, "wrapper"))
    plain, proof = prove(race), prove(wrapped)
    assert (proof.schedule, proof.key, proof.advice) == (plain.schedule, plain.key, plain.advice)
    assert describe_race(wrapped) == describe_race(race)


def at(*callers, **fields):
    """Each caller is "file:line function". A file in lib/ is installed."""
    frames = tuple(
        (f"/env/site-packages/{path[4:]}" if path.startswith("lib/") else path, int(line), function)
        for path, line, function in (caller.replace(":", " ").split() for caller in callers)
    )
    return dict(
        zip(("path", "line", "function"), frames[-1], strict=True), callers=frames, **fields
    )


def name_blamed(read, write, *others):
    steps = make_step(READ, "card", **read), make_step(WRITE, "card", worker="B"), *others
    proof = prove(make_race(steps=[*steps, make_step(WRITE, "card", **write)]))
    return [f"{shorten_path(row.path)}:{row.line}" for row in proof.schedule if row.role]


@pytest.mark.parametrize(
    ("read", "write", "lines"),
    [
        pytest.param(
            at("lib/shop/views.py:5 pay", "lib/shop/base.py:20 find"),
            at("lib/shop/views.py:9 pay", "lib/shop/base.py:30 save"),
            ["shop/views.py:5", "shop/views.py:9"],
            id="an installed application",
        ),
        pytest.param(
            at("lib/rest_framework/mixins.py:18 create", "api.py:4 validate", "db.py:2 find"),
            at("lib/rest_framework/mixins.py:19 create", "api.py:8 perform", "db.py:6 add"),
            ["api.py:4", "api.py:8"],
            id="they part in a framework",
        ),
        pytest.param(
            at("lib/django/contrib/auth/__init__.py:7 authenticate", "lib/axes/db.py:2 find"),
            at("lib/django/contrib/auth/__init__.py:9 authenticate", "lib/axes/db.py:6 count"),
            ["axes/db.py:2", "axes/db.py:6"],
            id="they part in one of Django's applications",
        ),
        pytest.param(
            at("api.py:3 get_card", "db.py:2 find"),
            at("mid.py:1 __call__", "lib/fastapi/routing.py:7 app", "api.py:8 pay", "db.py:6 add"),
            ["api.py:3", "api.py:8"],
            id="a dependency and a view below a middleware",
        ),
        pytest.param(
            at("api.py:3 pay", "db.py:2 find"),
            at("api.py:8 pay", "db.py:6 add", orm=SQLALCHEMY),
            ["api.py:3", "api.py:8"],
            id="without their source",
        ),
    ],
)
def test_where_the_callers_part(read, write, lines):
    assert name_blamed(read, write) == lines


def test_another_step_is_named_beyond_a_funnel_but_not_beyond_a_line_of_its_own():
    others = [
        make_step(WRITE, table, **at(f"api.py:{line} pay", f"db.py:{inner} {function}"))
        for table, line, inner, function in (
            ("fee", 4, 40, "put"),
            ("tip", 5, 40, "put"),
            ("log", 6, 50, "note"),
            ("log", 7, 50, "note"),
        )
    ]
    steps = make_step(READ, "card", **at("api.py:3 pay")), make_step(WRITE, "card", worker="B")
    proof = prove(
        make_race(steps=[*steps, make_step(WRITE, "card", **at("api.py:8 pay")), *others])
    )
    assert [row.line for row in proof.schedule[3:]] == [4, 5, 50, 50]


def test_a_deadlock_is_named_by_the_function_that_orders_the_locks():
    first, second = (at(f"api.py:{line} transfer", "db.py:2 lock") for line in (3, 4))
    steps = make_step(LOCK, "card", **first), make_step(LOCK, "card", error=DEADLOCK, **second)
    assert [row.line for row in prove(make_race(steps=steps)).schedule] == [3, 4]


class Model:
    def __init__(self, db):
        self.db = db

    def save(self, number):
        self.db.insert("refund", number=number)


class Refund(Model):
    def save(self):
        number = self.db.count("refund") + 1
        super().save(number)


def test_a_save_that_reads_first_is_the_function_that_they_share():
    race = stage(ROWS, lambda db: Refund(db).save())
    assert quote_blamed(race)[1][0] == "super().save(number)"
    assert prove(race).key == f"refund in {FILE} Refund.save"


def test_the_insert_and_the_update_of_one_function_are_two_findings():
    def count_failure(db):
        if attempt := db.get("attempt"):
            db.update("attempt", n=attempt.n + 1)
        elif not db.exists("attempt", n=1):
            db.insert("attempt", n=1)

    insert, update = (
        prove(stage(rows, count_failure, pause=pause))
        for rows, pause in (({}, 2), ({"attempt": {"n": 1}}, 1))
    )
    assert insert.key != update.key


def test_an_insert_and_an_update_that_one_lock_ends_are_one_finding():
    def invite(db):
        n_seats = db.count("seat")
        if n_seats > 1:
            return 409
        db.update("seat", n=db.peek("seat")["n"] + 1)
        db.insert("seat", n=n_seats)
        return 200

    def book(db):
        db.insert("seat", n=db.count("seat"))

    update, insert = (prove(stage({"seat": {"n": 0}}, view)) for view in (invite, book))
    assert (update.kind, insert.kind) == ("check, then update", "write skew")
    assert update.key.replace("invite", "book") == insert.key


def test_a_constant_that_is_passed_to_a_helper_makes_the_constraint_partial():
    def has(db, table, **where):
        return db.exists(table, **where)

    def view(db, member=7):
        if not has(db, "plan", member=member, kind="gold"):
            db.insert("plan", member=member, kind="gold")

    advice = prove(cure(stage({}, view))).advice
    assert 'on plan (member), with condition=Q(kind="gold")' in advice
