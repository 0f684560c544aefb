"""The fix of each kind fits the ORM and the database, as "Fix it" and "Advice" promise."""

import pytest
from tests.support.race_worlds import make_step
from tests.support.racy_views import (
    ROWS,
    add_unique_tag,
    stage_kind,
    visit,
    visit_unless_changed,
)
from tests.support.staged_races import cure, make_change, make_outcome, make_race, stage

from spanproof.diagnosis.races.fixes import advise
from spanproof.diagnosis.races.kinds import Cause, Kind, find_cause
from spanproof.probe.races.model import (
    BUSY,
    CACHE,
    DJANGO,
    NEUTRAL,
    POSTGRESQL,
    READ,
    SQLALCHEMY,
    SQLITE,
    WRITE,
    Setup,
)

SHARED_ROW = "first lock a row that both share"
AT_THE_READ, OWN_QUERY = "lock the row of card at the stale read", "in a query of its own"


def advise_on(race):
    return advise(find_cause(race), cure(race))


@pytest.mark.parametrize(
    ("kind", "orm", "helps"),
    [
        (Kind.LOST_UPDATE, DJANGO, ['update(visits=F("visits") + amount)', "checks the value"]),
        (Kind.LOST_UPDATE, SQLALCHEMY, ["row.visits = member.c.visits + ", "with_for_update("]),
        (Kind.FULL_ROW_SAVE, DJANGO, ['A changes: save(update_fields=["name"])', "a caller"]),
        (Kind.FULL_ROW_SAVE, SQLALCHEMY, ["leave password out of the UPDATE", "or lock the row"]),
        (Kind.CHECK_THEN_UPDATE, DJANGO, ["repeat the check in its filter(…)", "or lock the row"]),
        (Kind.CHECK_THEN_UPDATE, SQLALCHEMY, ["repeat the check in its where(…)", "or lock"]),
        (Kind.CHECK_THEN_INSERT, DJANGO, ["constraint on tag (name)", "catch IntegrityError"]),
        (Kind.CHECK_THEN_INSERT, SQLALCHEMY, ["constraint on tag (name)", "begin_nested()"]),
        (Kind.WRITE_SKEW, DJANGO, [SHARED_ROW, "pg_advisory_xact_lock()"]),
        (Kind.WRITE_SKEW, SQLALCHEMY, ["with_for_update(of=its model)", "pg_advisory_xact_lock()"]),
        (Kind.STALE_READ, DJANGO, [f"{AT_THE_READ}, using select_for_update(), in one"]),
        (Kind.STALE_READ, SQLALCHEMY, [f"{AT_THE_READ}, using with_for_update(of=Model), and"]),
        (Kind.MIXED_WRITES, DJANGO, ["the writes of A into one transaction.atomic()"]),
        (Kind.MIXED_WRITES, SQLALCHEMY, ["into one transaction, with one commit"]),
        (Kind.PARTIAL_WRITE, DJANGO, ["in one transaction, and roll it back"]),
        (Kind.SKIPPED_WORK, DJANGO, ["wait for the other one, or say so: answer 409"]),
        (Kind.DEADLOCK, DJANGO, ["take the locks in one order"]),
        (Kind.UNHANDLED_CONFLICT, DJANGO, ["repeat the transaction or answer 409"]),
    ],
)
def test_each_kind_gets_its_fix(kind, orm, helps):
    for words, line in zip(helps, advise_on(stage_kind(kind, orm=orm)).helps, strict=True):
        assert words in line


@pytest.mark.parametrize("kind", Kind)
def test_only_a_fix_by_a_lock_warns_of_transactions_and_of_sqlite(kind):
    on_postgresql, on_sqlite = (
        advise_on(stage_kind(kind, system=system)).notes for system in (POSTGRESQL, SQLITE)
    )
    if kind in (Kind.LOST_UPDATE, Kind.CHECK_THEN_UPDATE, Kind.WRITE_SKEW, Kind.STALE_READ):
        [of_transactions, of_sqlite] = on_sqlite
        assert on_postgresql == [of_transactions]
        assert of_transactions.startswith("transaction.atomic() alone does not cure")
        assert "(select_for_update()) does nothing on SQLite" in of_sqlite
    else:
        assert on_postgresql == on_sqlite == []


def test_a_locked_database_gets_a_lock_instead_of_a_repetition():
    advice = advise_on(stage(ROWS, lambda db: visit_unless_changed(db, 500, BUSY), system=SQLITE))
    assert '"transaction_mode": "IMMEDIATE"' in advice.helps[0]
    assert len(advice.notes) == 2


@pytest.mark.parametrize(
    ("orm", "words"),
    [
        (DJANGO, 'Member.objects.filter(pk=row.pk).update(n_visits=F("n_visits") + amount)'),
        (SQLALCHEMY, "row.n_visits = Member.n_visits + amount"),
    ],
)
def test_the_fix_has_the_names_of_the_code(orm, words):
    attributes = {("card", "used"): "Card.used", ("member", "visits"): "Member.n_visits"}
    race = stage(ROWS, visit, orm=orm)._replace(attributes=attributes)
    assert words in advise_on(race).helps[0]


def test_a_lost_update_that_is_no_sum_gets_only_a_lock():
    def double(db):
        db.update("member", visits=db.get("member").visits * 2)

    [fix] = advise_on(stage(ROWS, double)).helps
    assert fix.startswith("lock the row of member at the stale read")


def test_a_check_before_a_deletion_uses_its_row_count():
    def spend(db):
        if db.get("card"):
            db.delete("card")
            db.insert("credit", amount=10)

    assert advise_on(stage(ROWS, spend)).helps[0].startswith("stop if the DELETE removes no row")


@pytest.mark.parametrize(
    ("orm", "system", "has_begun", "words"),
    [
        (SQLALCHEMY, SQLITE, False, "on_conflict_do_nothing()"),
        (SQLALCHEMY, SQLITE, True, "session.begin_nested()"),
        (SQLALCHEMY, POSTGRESQL, False, "session.begin_nested()"),
        (DJANGO, SQLITE, False, "catch IntegrityError outside it"),
    ],
)
def test_a_duplicate_key_is_handled_without_a_new_constraint(orm, system, has_begun, words):
    race = stage(ROWS, add_unique_tag, orm=orm, system=system, has_begun=has_begun)
    [fix] = advise_on(race).helps
    assert words in fix


def test_a_swallowed_duplicate_must_change_the_answer():
    [fix] = advise_on(stage(ROWS, lambda db: add_unique_tag(db, on_duplicate=201))).helps
    assert "stop and answer as the check does" in fix


def advise_on_steps(read, write=None, *, kind=Kind.STALE_READ, before=(), version=(5, 1), **facts):
    """Return the main fix for a write that acts on this read, in the ORM of the read."""
    write = write or make_step(WRITE, "card", orm=read.orm, system=read.system)
    cause = Cause(kind, write, read, "card", first_read=read)._replace(**facts)
    race = make_race(steps=[*before, *filter(None, (read, write))])._replace(setup=Setup(version))
    return advise(cause, race).helps[0]


@pytest.mark.parametrize("systems", [(CACHE, POSTGRESQL), (POSTGRESQL, CACHE)])
def test_a_race_on_a_cache_gets_one_command(systems):
    read, write = map(make_step, (READ, WRITE))
    fix = advise_on_steps(read._replace(system=systems[0]), write._replace(system=systems[1]))
    assert "in one command" in fix


@pytest.mark.parametrize(
    ("read", "words"),
    [
        (make_step(READ, "card", "member"), f"{AT_THE_READ}, using select_for_update(),"),
        (make_step(READ, "member", "card"), OWN_QUERY),
        (make_step(READ, "card", text="SELECT DISTINCT a FROM card"), OWN_QUERY),
        (make_step(READ, "card", text="SELECT a FROM card GROUP BY a"), OWN_QUERY),
        (make_step(READ, "card", text="SELECT a FROM card JOIN b"), "select_for_update(),"),
        (make_step(READ, "card", text="SELECT a FROM card LEFT OUTER JOIN b"), 'of=("self",)'),
    ],
)
def test_the_lock_on_postgresql_fits_the_read(read, words):
    assert words in advise_on_steps(read)


@pytest.mark.parametrize(
    ("condition", "changes", "words"),
    [
        ('"card"."member_id" = %s', [], SHARED_ROW),
        ('"card"."id" = %s', [], SHARED_ROW),
        ('"card"."member_id" = %s', [make_change("card", {"a": 1}, {"a": 2})], SHARED_ROW),
        ('"card"."id" = %s', [make_change("card", {"a": 1}, {"a": 2})], AT_THE_READ),
    ],
)
def test_no_lock_of_a_row_keeps_a_new_one_out(condition, changes, words):
    read = make_step(READ, "card", text=f"SELECT a FROM card WHERE {condition}")
    steps = read, make_step(WRITE, "card", verb="INSERT", worker="B"), make_step(WRITE, "card")
    cause = Cause(Kind.STALE_READ, steps[-1], read, "card", first_read=read)
    assert words in advise(cause, make_race(make_outcome(*changes), steps=steps)).helps[0]


def test_a_lock_needs_no_known_read():
    assert AT_THE_READ in advise_on_steps(None, make_step(WRITE, "card"))
    write = make_step(WRITE, "card", orm=SQLALCHEMY, system=SQLITE)
    assert "BEGIN IMMEDIATE" in advise_on_steps(None, write)
    assert SHARED_ROW in advise_on_steps(None, make_step(WRITE), kind=Kind.CHECK_THEN_INSERT)


@pytest.mark.parametrize(
    ("orm", "words"), [(DJANGO, '.order_by("pk").select_for_update()'), (SQLALCHEMY, "order_by()")]
)
def test_a_loop_locks_all_its_rows_first_and_in_order(orm, words):
    fix = advise_on_steps(make_step(READ, "card", orm=orm), is_in_loop=True)
    assert fix.startswith("before the loop, lock all its rows of card")
    assert words in fix


BEGIN = make_step(NEUTRAL, verb="BEGIN")


@pytest.mark.parametrize(
    ("orm", "has_begun", "setup", "words"),
    [
        (DJANGO, False, {"version": (5, 1)}, 'set "transaction_mode": "IMMEDIATE"'),
        (DJANGO, False, {"version": (5, 0)}, '.filter(pk__isnull=True).update(id=F("id"))'),
        (SQLALCHEMY, False, {}, 'run session.execute(text("BEGIN IMMEDIATE"))'),
        (SQLALCHEMY, False, {"before": [BEGIN]}, 'where your code sends "BEGIN"'),
        (SQLALCHEMY, True, {}, 'UPDATE "card" SET "rowid" = "rowid" WHERE 0'),
        (SQLALCHEMY, True, {"before": [make_step(WRITE, "log")]}, "WHERE 0"),
    ],
)
def test_the_lock_on_sqlite_fits_the_setup(orm, has_begun, setup, words):
    read = make_step(READ, "card", orm=orm, system=SQLITE, has_begun=has_begun)
    assert words in advise_on_steps(read, **setup)


@pytest.mark.parametrize(("table", "locked"), [("card", "card"), ("", "member")])
def test_an_empty_update_takes_a_table_of_the_database(table, locked):
    write = make_step(WRITE, orm=SQLALCHEMY, system=SQLITE)
    before = [make_step(READ, "key", system=CACHE, has_begun=True), make_step(READ, "member")]
    assert f'UPDATE "{locked}"' in advise_on_steps(None, write, before=before, table=table)


VIEWS, MIXINS = "/app/views.py", "/env/site-packages/rest_framework/mixins.py"
DECORATORS = "/env/site-packages/django/utils/decorators.py"
EDIT, GET, SAVE = (VIEWS, 1, "edit"), (VIEWS, 8, "get"), (VIEWS, 9, "save")


@pytest.mark.parametrize(
    ("at_read", "at_write", "ending"),
    [
        ([EDIT, GET], [EDIT, (VIEWS, 9, "get")], "around get() in views.py"),
        ([EDIT, GET], [(VIEWS, 2, "edit"), GET], "around edit() in views.py"),
        ([EDIT, GET], [EDIT, SAVE], "around edit() in views.py"),
        ([(MIXINS, 1, "update")], [(MIXINS, 2, "update"), SAVE], "the view's inherited update()"),
        ([(DECORATORS, 1, "inner")], [(DECORATORS, 2, "inner")], "the view and its decorators"),
        ([(VIEWS, 1, "<lambda>")], [(VIEWS, 1, "<lambda>")], "with the write"),
        ([("/app/middleware.py", 1, "__call__")], [EDIT], "so repeat it in there"),
        ([], [EDIT], "with the write"),
        ([EDIT], [], "with the write"),
    ],
)
def test_a_transaction_of_django_goes_around_the_caller_of_both(at_read, at_write, ending):
    read = make_step(READ, "card", callers=tuple(at_read))
    write = make_step(WRITE, "card", callers=tuple(at_write))
    assert advise_on_steps(read, write).endswith(ending)
    fix = advise_on_steps(read._replace(orm=SQLALCHEMY), write._replace(orm=SQLALCHEMY))
    assert fix.endswith("commit only after the write")
