"""What `dev` stores and says of a race."""

import pytest
from tests.support.race_worlds import make_answer, make_step
from tests.support.racy_views import (
    ROWS,
    add_tag,
    add_unique_tag,
    redeem,
    rename,
    reset,
    stage_kind,
    visit,
    visit_unless_changed,
)
from tests.support.staged_races import (
    cure,
    make_change,
    make_crash,
    make_new_row,
    make_outcome,
    make_race,
    make_visit,
    stage,
)

from spanproof.diagnosis.races.kinds import Kind
from spanproof.diagnosis.races.proofs import describe_overwrite, write_proof
from spanproof.probe.races.model import BUSY, DJANGO, READ, SQLALCHEMY, WRITE, Raised
from spanproof.probe.races.serving.messages import Failure

PLACE = {"path": "views.py", "line": 1}
VISITS = make_visit("POST /a", trace_id="of A"), make_visit("PUT /b", trace_id="of B")
TWICE = VISITS[0], VISITS[0]


def prove(race, visits=TWICE, *, lasting=None, n_before=0):
    return write_proof(race, lasting, visits, n_before)


def prove_outcomes(raced, a_first, b_first=None):
    return prove(make_race(raced, a_first, b_first, steps=[make_step(WRITE, "card")]))


def test_the_gift_card_of_the_manual():
    proof = prove(stage(ROWS, redeem, **PLACE))
    assert proof.message == (
        "POST /a twice at once: both get past the check that stops the second with 409; "
        "credit gets 2 new rows instead of 1"
    )
    assert proof.outcomes == [
        "One after the other, A answers 200 and B answers 409. In this schedule, both answer 200.",
        "Afterwards, credit gets 2 new rows instead of 1.",
    ]
    assert [(row.request, row.text, row.role) for row in proof.schedule if row.role] == [
        ("A", "SELECT card (stale)", "read"),
        ("A", "UPDATE card", "write"),
    ]
    assert proof.notes == [
        "Note: transaction.atomic() alone does not cure this, since both can still read first."
    ]
    assert "create the rows that the requests need: card (id 1)." in proof.test
    assert "django_db" in proof.test


@pytest.mark.parametrize(
    ("paused", "pair"), [("A", "POST /a during PUT /b"), ("B", "PUT /b during POST /a")]
)
def test_a_proof_belongs_to_the_request_that_writes(paused, pair):
    proof = prove(stage(ROWS, visit, paused=paused), VISITS)
    assert proof.message == f"{pair}: member.visits (id 1) is 4 instead of 5"
    assert (" during ".join(proof.routes), proof.trace_id) == (pair, f"of {paused}")
    assert proof.requests == ("POST /a", "PUT /b")


@pytest.mark.parametrize(
    ("kind", "gist", "table"),
    [
        (Kind.DEADLOCK, "they deadlock, and the database aborts one", "member"),
        (Kind.UNHANDLED_CONFLICT, "one answers 500 with Conflict", "member"),
        (Kind.SKIPPED_WORK, "member.visits (id 1) is 4 instead of 5", "job"),
        (
            Kind.FULL_ROW_SAVE,
            (
                "it writes an old value back; member.password (id 1) has a wrong value, "
                "which is not shown"
            ),
            "member",
        ),
        (
            Kind.MIXED_WRITES,
            "member.name (id 2) is Ada and member.name (id 1) is Ben, which no serial order gives",
            "member",
        ),
    ],
)
def test_the_gist_says_what_goes_wrong(kind, gist, table):
    proof = prove(stage_kind(kind))
    assert (proof.kind, proof.gist, proof.table) == (kind.value, gist, table)
    assert "secret" not in repr(proof)


def test_a_crash_without_an_exception_has_the_error_of_the_database():
    def gist(error):
        return prove(stage(ROWS, lambda db: visit_unless_changed(db, 500, error))).gist

    assert (gist(BUSY), gist("")) == ("one answers 500 with database is locked", "one answers 500")


def test_a_crash_says_what_it_leaves_but_not_its_message():
    crash = make_crash("KeyError", message="hunter2")
    proof = prove_outcomes(make_outcome(make_new_row("seat", row=1), a=crash), make_outcome())
    assert proof.gist == (
        "one answers 500 with KeyError, and leaves a part of its changes: "
        "seat gets 1 new row instead of 0"
    )
    assert "hunter2" not in repr(proof)


@pytest.mark.parametrize(("error", "words"), [(None, ""), (Raised("Twice", "x"), " with Twice")])
def test_lasting_damage_names_the_request_that_fails(error, words):
    proof = prove(stage(ROWS, visit), lasting=Failure(make_visit("GET /c").request, error))
    assert proof.gist == f"afterwards GET /c fails{words}"
    assert proof.outcomes[-1].startswith(f"From then on, GET /c fails{words}.")


def test_a_harmless_race_says_why_it_is_harmless():
    def log(db):
        db.update("audit", n=db.get("audit").n + 1)

    assert prove(stage({"audit": {"n": 0}}, log)).gist == (
        "only a log, a session or a record of use differs; audit.n (id 1) is 1 instead of 2"
    )
    proof = prove(stage(ROWS, lambda db: add_unique_tag(db, on_duplicate=201)))
    assert proof.gist == "the rows are right, but an answer is not that of a serial order"
    assert len(proof.outcomes) == 1


def test_a_harmful_race_is_shown_without_its_logs():
    def view(db):
        db.update("audit", n=db.get("audit").n + 1)
        visit(db)

    def visit_first(db):
        member = db.get("member")
        db.update("audit", n=member.visits)
        db.update("member", visits=member.visits + 1)

    proof = prove(stage(ROWS | {"audit": {"n": 0}}, visit_first, view))
    assert proof.outcomes[1:] == ["Afterwards, member.visits (id 1) is 4 instead of 5."]


def test_a_refusal_that_looks_like_success_is_not_named():
    def view(db):
        return 201 if redeem(db) == 200 else 200

    assert prove(stage(ROWS, view)).gist.startswith(
        "both get past the check that stops the second;"
    )


@pytest.mark.parametrize(
    ("raced", "a_first", "b_first", "sentence"),
    [
        ((200, 200), (200, 200), (200, 200), "As in a serial order, both answer 200."),
        (
            (200, 200),
            (200, 404),
            (200, 200),
            (
                "One after the other, A answers 200 and B answers 404 (with B first, both answer "
                "200). In this schedule, both answer 200."
            ),
        ),
        (
            (make_answer(302, "/a"), make_answer(302, "/b")),
            (make_answer(302, "/c"), make_answer(302, "/b")),
            (make_answer(302, "/c"), make_answer(302, "/b")),
            (
                "One after the other, A answers 302 to /c and B answers 302. "
                "In this schedule, A answers 302 to /a and B answers 302."
            ),
        ),
        (
            (make_answer(302), make_answer(302, "/b")),
            (make_answer(302, "/c"), 409),
            (make_answer(302, "/c"), 409),
            (
                "One after the other, A answers 302 to /c and B answers 409. "
                "In this schedule, both answer 302."
            ),
        ),
    ],
)
def test_the_answers_are_compared_in_one_sentence(raced, a_first, b_first, sentence):
    outcomes = (make_outcome(a=a, b=b) for a, b in (raced, a_first, b_first))
    assert prove_outcomes(*outcomes).outcomes[0] == sentence


def set_code(value):
    return make_outcome(make_change("card", {"code": "a"}, {"code": value}))


@pytest.mark.parametrize(
    ("outcomes", "gist"),
    [
        ([make_outcome(effects=["mail"] * n) for n in (2, 1)], "mail is sent 2 times instead of 1"),
        ([make_outcome(effects=["mail"] * n) for n in (1, 0)], "mail is sent 1 time instead of 0"),
        ([*map(set_code, "bcd")], "card.code (id 1) is b instead of c or d"),
        ([*map(set_code, "a…")], "card.code (id 1) is a instead of a new value"),
        (
            [make_outcome(make_new_row("seat", row=row)) for row in (1, 2)],
            "the new rows have seat.row 1 instead of 2",
        ),
        (
            [*(make_outcome(make_new_row("seat", row=row)) for row in (1, 2)), make_outcome()],
            "the new rows have seat.row 1 instead of 2 or none",
        ),
    ],
)
def test_a_wrong_value_stands_beside_the_right_ones(outcomes, gist):
    assert prove_outcomes(*outcomes).gist == gist


def test_at_most_three_wrong_values_are_stated_with_the_names_of_the_code():
    old, new = (dict.fromkeys("abcd", value) for value in (0, 1))
    race = make_race(make_outcome(make_change("card", old, new)), steps=[make_step(WRITE)])
    outcomes = prove(race._replace(attributes={("card", "c"): "Card.cents"})).outcomes
    assert outcomes[3:] == ["Afterwards, Card.cents (id 1) is 1 instead of 0."]


@pytest.mark.parametrize(
    ("kind", "orm", "key"),
    [
        (Kind.LOST_UPDATE, DJANGO, "member in views.py visit"),
        (Kind.CHECK_THEN_UPDATE, DJANGO, "card in views.py redeem"),
        (Kind.LOST_UPDATE, SQLALCHEMY, "member.visits"),
        (Kind.CHECK_THEN_UPDATE, SQLALCHEMY, "card in views.py redeem"),
        (Kind.DEADLOCK, SQLALCHEMY, "member in POST /a"),
    ],
)
def test_a_finding_is_known_without_its_line(kind, orm, key):
    assert prove(stage_kind(kind, orm=orm, **PLACE)).key == key


@pytest.mark.parametrize(("orm", "function"), [(DJANGO, "flush"), (SQLALCHEMY, "load")])
def test_in_sqlalchemy_the_read_stands_for_a_write_that_comes_at_any_flush(orm, function):
    read = make_step(READ, "card", orm=orm, function="load")
    write = make_step(WRITE, "credit", orm=orm, function="flush")
    theirs = make_step(WRITE, "card", worker="B")
    proof = prove(make_race(steps=[read, theirs, write]))
    assert (proof.key, proof.table) == (f"credit in /app/views.py {function}", "card")
    proof = prove(make_race(steps=[read, theirs, write._replace(tables=())]))
    assert proof.key == f"card in /app/views.py {function}"


@pytest.mark.parametrize(
    ("handler", "orm", "outermost", "is_shown"),
    [
        ("api.py", DJANGO, "redeem", True),
        ("views.py", DJANGO, "redeem", False),
        ("", DJANGO, "redeem", False),
        ("api.py", DJANGO, "process_request", False),
        ("api.py", SQLALCHEMY, "__call__", True),
    ],
)
def test_the_view_is_named_if_it_leads_to_a_race_elsewhere(handler, orm, outermost, is_shown):
    race = stage(ROWS, redeem, orm=orm, callers=(("app.py", 1, outermost),), **PLACE)
    proof = prove(race, [make_visit(handler=(handler, 5))] * 2)
    assert proof.handler == ((handler, 5) if is_shown else None)


def test_a_race_is_at_its_read_if_its_write_is_right():
    def spend(db):
        if db.get("member").visits > 2:
            db.add("member", "visits", -1)

    assert prove(stage(ROWS, spend)).is_at_read
    assert prove(stage_kind(Kind.STALE_READ)).is_at_read
    assert not prove(stage(ROWS, redeem)).is_at_read


def test_a_race_that_only_adds_rows_needs_those_that_it_reads():
    def close(db):
        db.exists("session", key="a")
        db.exists("card", used=False)
        if not db.exists("event", kind="closed"):
            db.insert("event", kind="closed")
        db.exists("member", name="first")

    assert "the rows that the requests need: card." in prove(stage(ROWS, close, pause=3)).test


def test_get_or_create_is_mentioned_only_if_the_code_has_it():
    def view(db):
        return db.get_or_create("tag", name="red")

    assert "_or_create" not in prove(stage(ROWS, add_tag)).advice
    assert "(your get_or_create() does so already)" in prove(cure(stage(ROWS, view))).advice


def test_notes_name_the_repetitions_and_a_file_that_dev_does_not_watch():
    race = stage_kind(Kind.DEADLOCK, path="/elsewhere/views.py")
    [repeated, unwatched] = prove(race, n_before=1200).notes
    assert repeated == "A was first sent 1,200 times, so that one place was left."
    assert "notices edits only in the folder" in unwatched


def test_the_list_of_fields_keeps_the_time_of_the_update():
    def view(db):
        member = db.get("member")
        member.name = "second"
        vars(member).update(updated_at="2030-01-02 10:00")  # as `auto_now` does
        member.save()
        db.update("card", used=True)

    rows = ROWS | {"member": {"name": "first", "password": "a", "updated_at": "2030-01-01 10:00"}}
    assert 'update_fields=["name", "updated_at"]' in prove(stage(rows, view, reset)).advice


def test_a_counter_is_named_although_the_request_changes_other_columns():
    def view(db):
        db.update("member", name="seen", visits=db.get("member").visits + 1)

    assert 'F("visits")' in prove(stage({"member": {"name": "", "visits": 3}}, view)).advice


def test_an_overwritten_column_has_a_note_for_a_worse_proof():
    note = describe_overwrite(stage(ROWS, rename, reset), None, VISITS)
    assert note.startswith("This write is a full-row save too: POST /a during PUT /b: it writes")
    assert note.endswith(
        'So also write only the columns that it changes: save(update_fields=["name"]).'
    )
    assert describe_overwrite(stage(ROWS, visit), None, VISITS) == ""


def test_that_note_has_only_the_first_clause_of_a_lock():
    race = stage(ROWS, rename, reset, **PLACE)
    read, theirs, write = race.run.steps
    steps = read._replace(callers=(("app.py", 1, "__call__"),)), theirs._replace(line=2), write
    race = race._replace(run=race.run._replace(steps=steps))
    assert "with the write; the read is outside the view" in prove(race).advice
    assert describe_overwrite(race, None, VISITS).endswith("with the write.")
