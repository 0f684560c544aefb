"""The kinds in "Fix it" of docs/test-a-race.md, each beside the races that only look like it."""

import pytest
from tests.support.race_worlds import make_step
from tests.support.racy_views import (
    ROWS,
    add_tag,
    add_unique_tag,
    name_all,
    redeem,
    rename,
    rent,
    reset,
    stage_kind,
    visit,
    visit_if_free,
    visit_unless_changed,
)
from tests.support.staged_races import make_crash, stage

from spanproof.diagnosis.races.kinds import Kind, add_loading, find_cause
from spanproof.probe.races.model import (
    BUSY,
    CACHE,
    COMMIT,
    NOT_SERIALIZABLE,
    POSTGRESQL,
    READ,
    RESULT,
    WRITE,
    Answer,
    Ending,
    Schedule,
    name_other,
)


def diagnose(first, second=None, *, rows=ROWS, **schedule):
    return find_cause(add_loading(stage(rows, first, second, **schedule)))


@pytest.mark.parametrize("paused", "AB")
@pytest.mark.parametrize(
    ("kind", "write", "stale_table"),
    [
        (Kind.LOST_UPDATE, "UPDATE member", "member"),
        (Kind.FULL_ROW_SAVE, "UPDATE member", "member"),
        (Kind.CHECK_THEN_UPDATE, "UPDATE card", "card"),
        (Kind.CHECK_THEN_INSERT, "INSERT tag", "tag"),
        (Kind.WRITE_SKEW, "INSERT seat", "seat"),
        (Kind.STALE_READ, "SELECT card", "card"),
        (Kind.MIXED_WRITES, "UPDATE member", None),
        (Kind.PARTIAL_WRITE, "INSERT locker", None),
        (Kind.SKIPPED_WORK, "SELECT job", None),
        (Kind.DEADLOCK, "UPDATE member", None),
        (Kind.UNHANDLED_CONFLICT, "UPDATE member", "member"),
    ],
)
def test_each_kind_is_found_with_its_read_and_its_write(kind, write, stale_table, paused):
    cause = find_cause(stage_kind(kind, paused=paused))
    assert cause.kind is kind
    assert f"{cause.write.verb} {cause.write.tables[0]}" == write
    assert cause.write.worker == (name_other(paused) if kind is Kind.SKIPPED_WORK else paused)
    assert (cause.read.tables[0] if cause.read else None) == stale_table
    assert not cause.is_caught
    assert not cause.is_in_loop


# Crashes


@pytest.mark.parametrize(
    ("answer", "error", "is_unhandled"),
    [
        (500, BUSY, True),
        (500, NOT_SERIALIZABLE, True),
        (500, "DataError", False),
        (200, BUSY, False),
        (make_crash("StaleDataError"), "", True),
        (make_crash("PendingRollbackError", message="It was: StaleDataError"), "", True),
        (make_crash("Conflict", "save()", "raise Conflict"), "", True),
        (make_crash("Conflict", "if not n: raise Conflict"), "", True),
        (make_crash("KeyError", "raise Conflict(explain())", "texts[code]"), "", False),
        (make_crash("KeyError"), "", False),
    ],
)
def test_a_conflict_is_unhandled_if_it_is_noticed_and_crashes(answer, error, is_unhandled):
    cause = diagnose(lambda db: visit_unless_changed(db, answer, error))
    assert cause.kind is (Kind.UNHANDLED_CONFLICT if is_unhandled else Kind.LOST_UPDATE)


@pytest.mark.parametrize(
    ("answer", "error", "verb"),
    [
        (500, BUSY, "UPDATE"),
        (make_crash("StaleDataError"), "", "UPDATE"),
        (make_crash("Conflict", "raise Conflict"), "", "SELECT"),
    ],
)
def test_a_conflict_is_at_its_write_although_the_error_page_reads(answer, error, verb):
    def view(db):
        status = visit_unless_changed(db, answer, error)
        db.get("card")
        return status

    cause = diagnose(view)
    assert (cause.kind, cause.write.verb) == (Kind.UNHANDLED_CONFLICT, verb)


def test_a_conflict_that_ends_in_a_refusal_is_handled():
    def view(db):
        db.insert("locker", size=1)
        return visit_unless_changed(db, 409, BUSY)

    assert diagnose(view, pause=2).kind is Kind.PARTIAL_WRITE


def test_stale_data_without_an_update_is_at_the_last_step():
    def compare(db):
        is_same = db.get("member").visits == db.get("member").visits
        db.get("card")
        return 200 if is_same else make_crash("StaleDataError")

    cause = diagnose(compare, visit)
    assert (cause.kind, cause.write.tables) == (Kind.UNHANDLED_CONFLICT, ("card",))


@pytest.mark.parametrize("answer", [409, make_crash("Conflict", "raise Conflict")])
def test_an_answer_that_a_serial_order_gives_too_does_not_name_the_kind(answer):
    def rent_once(db):
        if db.get("member").visits > 3:
            return answer
        db.insert("locker", size=1)
        return 200 if db.update("member", where={"visits": 3}, visits=4) else answer

    assert diagnose(rent_once).kind is Kind.CHECK_THEN_UPDATE


def test_a_crash_before_any_statement_is_no_conflict():
    def compare(db):
        is_same = db.peek("member", 1) == db.peek("member", 2)
        return 200 if is_same else make_crash("Conflict", "raise Conflict")

    assert diagnose(name_all("Ada"), compare).kind is Kind.MIXED_WRITES


@pytest.mark.parametrize(
    ("find_number", "kind"),
    [
        (lambda db: db.count("ride"), Kind.WRITE_SKEW),
        (lambda db: None if db.count("ride") else 0, Kind.CHECK_THEN_INSERT),
        (lambda db: int(db.exists("ride", number=0)), Kind.CHECK_THEN_INSERT),
        (lambda db: db.get("member").visits, Kind.CHECK_THEN_INSERT),
    ],
    ids=["the next number", "a limit", "a lookup", "no read of the table"],
)
def test_a_duplicate_key_is_write_skew_only_if_both_computed_it(find_number, kind):
    def add_ride(db):
        if (number := find_number(db)) is None:
            return 409
        if not db.insert("ride", number=number, is_unique=True):
            return 500
        return db.add("member", "visits")

    cause = diagnose(add_ride)
    assert (cause.kind, cause.table, cause.is_caught) == (kind, "ride", False)


def test_a_duplicate_that_the_code_swallows_is_caught():
    cause = diagnose(lambda db: add_unique_tag(db, on_duplicate=201))
    assert (cause.kind, cause.is_caught) == (Kind.CHECK_THEN_INSERT, True)


def test_a_swallowed_duplicate_of_the_next_number_is_still_write_skew():
    def add_ride(db):
        db.insert("ride", number=db.count("ride"), is_unique=True)

    cause = diagnose(add_ride)
    assert (cause.kind, cause.is_caught) == (Kind.WRITE_SKEW, False)


# Giving up


@pytest.mark.parametrize(
    ("answer", "is_partial"),
    [
        (409, True),
        (Answer((Ending(RESULT, "False"),)), True),
        (Answer((Ending(RESULT, "None"),)), False),
        (202, False),
    ],
)
def test_a_write_is_partial_only_after_a_refusal(answer, is_partial):
    assert (diagnose(lambda db: rent(db, answer)).kind is Kind.PARTIAL_WRITE) is is_partial


def test_a_partial_write_is_the_one_that_stays():
    def view(db):
        status = visit_unless_changed(db, 409)
        db.insert("locker", size=1)
        return status

    cause = diagnose(view)
    assert (cause.kind, cause.table) == (Kind.PARTIAL_WRITE, "locker")


@pytest.mark.parametrize(
    ("if_busy", "is_skipped"),
    [
        (lambda db: db.run(WRITE, "tries", system=CACHE), True),
        (lambda db: db.run(WRITE, verb="NOTIFY"), True),
        (lambda db: db.add("member", "visits", 0), False),
        (lambda db: db.send("mail") or 409, False),
        (lambda _db: 503, False),
    ],
    ids=["a cache", "no table", "a write", "a refusal", "a failure"],
)
def test_work_is_skipped_only_without_a_write_and_without_a_word(if_busy, is_skipped):
    cause = diagnose(lambda db: visit_if_free(db, if_busy), pause=2)
    assert (cause.kind is Kind.SKIPPED_WORK) is is_skipped


def test_a_request_that_can_have_nothing_to_do_skips_no_work():
    def start(db):
        db.update("job", busy=True)
        db.update("card", used=True)

    def report(db):
        is_busy, is_used = db.get("job").busy, db.get("card").used
        if not is_busy:
            db.insert("report", size=1)
        if is_busy != is_used:
            db.send("mail")

    assert diagnose(start, report).kind is Kind.MIXED_WRITES


# Overwritten values


def test_a_full_row_save_names_what_it_undoes_and_what_it_changes_in_that_row():
    def view(db):
        rename(db)
        db.update("card", used=True)

    cause = diagnose(view, reset)
    assert (cause.undone, cause.columns, cause.is_shared) == ("password", ("name",), False)


def test_a_save_that_both_use_is_shared():
    def edit(db, **values):
        member = db.get("member")
        vars(member).update(values)
        member.save()

    cause = diagnose(lambda db: edit(db, name="second"), lambda db: edit(db, visits=9))
    assert (cause.kind, cause.is_shared) == (Kind.FULL_ROW_SAVE, True)


def test_the_request_that_comes_second_can_make_the_full_row_save():
    """So it is if it has read before the first one commits, and has then waited for its lock."""
    race = stage(ROWS, reset, rename, paused="B", is_in_transaction=True)
    read, update, save = race.run.steps
    steps = update, read, save._replace(loaded_before=1), make_step(COMMIT)
    cause = find_cause(race._replace(run=race.run._replace(schedule=Schedule("A", 1), steps=steps)))
    assert (cause.kind, cause.write.worker, cause.read) == (Kind.FULL_ROW_SAVE, "B", read)


def test_a_value_that_is_reset_on_purpose_is_no_full_row_save():
    def visit_and_set(password):
        def view(db):
            visit(db)
            db.update("member", password=password)

        return view

    cause = diagnose(visit_and_set("old secret"), visit_and_set("new secret"))
    assert (cause.kind, cause.columns) == (Kind.LOST_UPDATE, ("visits",))


@pytest.mark.parametrize(("key", "pause"), [(1, 1), (2, 3)])
def test_in_a_loop_the_save_of_the_stale_object_is_blamed(key, pause):
    def rename_all(db):
        for number in (1, 2):
            member = db.get("member", number)
            member.name = "second"
            member.save()

    def reset_member(db):
        db.update("member", key, password="new secret")

    race = stage(ROWS, rename_all, reset_member, pause=pause)
    cause, steps = find_cause(race), race.run.list_steps("A")
    assert cause.read is steps[pause - 1]
    assert cause.write is steps[pause]
    assert cause.is_in_loop


def test_an_update_without_an_object_is_blamed_before_the_save_of_a_fresh_one():
    def view(db):
        db.update("member", name="second", password=db.get("member").password)
        db.get("member", 2).save()
        db.update("card", password="none")

    race = stage(ROWS | {"card": {"password": "none"}}, view, reset)
    assert find_cause(race).write is race.run.list_steps("A")[1]


@pytest.mark.parametrize(
    ("old", "change", "is_counter"),
    [
        (3, lambda old: old + 1, True),
        (0.1, lambda old: old + 0.1, True),
        (3, lambda old: old * 2, False),
        ("a", lambda old: old + "b", False),
        (None, lambda old: (old or 0) + 1, False),
        (3, lambda old: None if old else 1, False),
    ],
)
def test_a_lost_update_is_of_a_counter_if_the_changes_add_up(old, change, is_counter):
    def view(db):
        db.update("member", value=change(db.get("member").value))

    cause = diagnose(view, rows={"member": {"value": old}})
    assert (cause.kind, cause.columns) == (Kind.LOST_UPDATE, ("value",))
    assert cause.is_counter is is_counter


def test_a_number_that_a_check_depends_on_is_no_counter():
    def view(db):
        visits = db.get("member").visits
        db.update("member", visits=visits + 1)
        if visits == 3:
            db.insert("gift", size=1)

    cause = diagnose(view)
    assert (cause.kind, cause.is_counter) == (Kind.LOST_UPDATE, False)


def test_no_update_is_lost_if_the_database_computes_the_value():
    def double(db):
        db.add("member", "visits", db.get("member").visits)

    assert diagnose(double).kind is Kind.STALE_READ


def test_no_update_is_lost_if_the_second_should_have_changed_nothing():
    def visit_once(db):
        return 409 if db.get("member").visits > 3 else visit(db)

    assert diagnose(visit_once).kind is Kind.CHECK_THEN_UPDATE


def test_no_update_is_lost_if_the_last_write_rightly_wins():
    def rename_with_note(name):
        def view(db):
            old = db.get("member").name
            db.update("member", name=name)
            db.insert("note", old=old)

        return view

    assert diagnose(rename_with_note("Ada"), rename_with_note("Ben")).kind is Kind.STALE_READ


def test_no_update_is_lost_if_the_other_has_not_made_one():
    def rate(db):
        db.update("member", visits=4 if db.get("member").name == "first" else 5)

    def promote(db):
        db.update("member", name="second")
        db.update("member", where={"visits": 4}, visits=10)

    assert diagnose(rate, promote).kind is Kind.STALE_READ


def test_an_object_that_the_test_has_loaded_is_a_stale_read():
    def view(db):
        visits = db.peek("member")["visits"]
        db.run(READ, "page", system=CACHE)
        db.update("member", visits=visits + 1)

    cause = diagnose(view, pause=0)
    assert cause.kind is Kind.LOST_UPDATE
    assert (cause.read.tables, cause.read.system, cause.read.path) == (("member",), POSTGRESQL, "")
    assert diagnose(view, pause=1).read is None


# Checks


@pytest.mark.parametrize(("key", "kind"), [(1, Kind.CHECK_THEN_UPDATE), (2, Kind.WRITE_SKEW)])
def test_a_check_before_updates_of_different_rows_is_write_skew(key, kind):
    def go_home(db, doctor):
        if db.count("doctor", is_on_call=True) < 2:
            return 409
        db.update("doctor", doctor, is_on_call=False)
        return db.add("member", "visits")

    rows = ROWS | {"doctor": [{"is_on_call": True}, {"is_on_call": True}]}
    assert diagnose(lambda db: go_home(db, 1), lambda db: go_home(db, key), rows=rows).kind is kind


@pytest.mark.parametrize("paused", "AB")
@pytest.mark.parametrize(("key", "kind"), [(1, Kind.WRITE_SKEW), (9, Kind.STALE_READ)])
def test_an_update_beside_an_insert_is_write_skew_if_it_finds_a_row(key, kind, paused):
    def summarise(db):
        n_members = db.count("member")
        db.update("member", key, name="counted")
        db.insert("report", n_members=n_members)

    def join(db):
        db.insert("member", visits=db.count("report"))

    functions = (summarise, join) if paused == "A" else (join, summarise)
    assert diagnose(*functions, paused=paused).kind is kind


def test_a_lookup_that_stops_no_insert_is_no_check():
    def add(db):
        db.insert("tag", name="pink" if db.exists("tag", name="red") else "red")

    assert diagnose(add).kind is Kind.WRITE_SKEW


def test_the_lock_must_come_before_the_first_check_of_the_table():
    def view(db):
        db.run(READ, "member", "tag")
        db.exists("tag", name="red")
        add_tag(db)

    race = stage(ROWS, view, pause=3)
    cause, (_join, first, last, _insert) = find_cause(race), race.run.list_steps("A")
    assert (cause.first_read, cause.read) == (first, last)


def test_the_lock_for_an_update_comes_at_the_read_that_it_acts_on():
    def view(db):
        db.get("card")
        return redeem(db)

    race = stage(ROWS, view, pause=2)
    assert find_cause(race).first_read is race.run.list_steps("A")[1]


def test_the_write_to_a_table_that_ends_wrong_is_blamed_first():
    def view(db):
        db.get("card")
        if not db.exists("tag", name="red"):
            db.update("card", used=True)
            db.insert("tag", name="red")

    assert diagnose(view, pause=2).table == "tag"


def test_a_write_that_the_check_should_stop_is_blamed_before_one_that_is_always_made():
    def view(db):
        db.get("member")
        is_used = db.get("card").used
        db.update("member", name="seen")
        if not is_used:
            db.update("card", used=True)
            db.insert("credit", amount=10)

    cause = diagnose(view, pause=2)
    assert (cause.kind, cause.table) == (Kind.CHECK_THEN_UPDATE, "card")


def test_an_insert_that_the_other_has_seen_is_not_the_fault():
    def view(db):
        add_tag(db)
        n_uses = db.get("tag").n_uses
        db.get("card")
        db.add("tag", "n_uses", n_uses)

    cause = diagnose(view, rows=ROWS | {"tag": {"n_uses": 3}}, pause=3)
    assert (cause.kind, cause.write.verb) == (Kind.STALE_READ, "UPDATE")


def test_a_stale_read_can_lead_to_a_write_of_another_table():
    def bill(db):
        db.insert("bill", visits=db.get("member").visits)

    def discount(db):
        db.update("member", visits=db.count("bill"))

    cause = diagnose(bill, discount)
    assert (cause.kind, cause.table, cause.write.tables) == (Kind.STALE_READ, "member", ("bill",))


@pytest.mark.parametrize(
    ("is_in_transaction", "between", "is_split"),
    [(False, READ, True), (True, COMMIT, True), (True, READ, False)],
)
def test_interleaved_writes_are_split_if_a_part_is_committed(is_in_transaction, between, is_split):
    def view(db):
        db.update("member", 1, name="Ada")
        db.run(between)
        db.update("member", 2, name="Ada")
        db.run(COMMIT)

    race = stage(ROWS, view, name_all("Ben"), pause=2, is_in_transaction=is_in_transaction)
    cause = find_cause(race)
    assert (cause.kind, cause.is_split) == (Kind.MIXED_WRITES, is_split)
    assert cause.write is race.run.list_steps("A")[2]


def test_a_read_before_the_pause_commits_nothing():
    def view(db):
        visits = db.peek("member")["visits"]
        db.get("card")
        db.update("member", visits=visits + 1)

    cause = diagnose(view)
    assert (cause.kind, cause.is_split) == (Kind.MIXED_WRITES, False)
