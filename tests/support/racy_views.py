"""A small bug for each kind of race, as a function for `staged_races.stage`."""

from tests.support.staged_races import make_crash, stage

from spanproof.diagnosis.races.kinds import Kind
from spanproof.probe.races.model import DEADLOCK

ROWS = {
    "member": [{"visits": 3, "name": "first", "password": "old secret"} for _ in range(2)],
    "card": {"used": False},
    "job": {"busy": False},
}


def visit(db):
    member = db.get("member")
    member.visits += 1
    member.save("visits")


def rename(db):
    member = db.get("member")
    member.name = "second"
    member.save()


def reset(db):
    db.update("member", password="new secret")


def redeem(db, refusal=409):
    if db.get("card").used:
        return refusal
    db.update("card", used=True)
    db.insert("credit", amount=10)
    return 200


def add_tag(db):
    if not db.exists("tag", name="red"):
        db.insert("tag", name="red")


def add_unique_tag(db, on_duplicate=None):
    if db.exists("tag", name="red"):
        return 409
    if not db.insert("tag", name="red", is_unique=True):
        return on_duplicate or make_crash("IntegrityError")
    return 201


def book_last_seat(db):
    if db.count("seat") >= 1:
        return 409
    db.insert("seat", row=1)
    return 200


def show(db):
    if not db.exists("card", used=False):
        return 404
    return 200 if db.get("card") else make_crash("DoesNotExist")


def cancel(db):
    db.delete("card")


def name_all(name):
    def view(db):
        db.update("member", 1, name=name)
        db.update("member", 2, name=name)

    return view


def visit_unless_changed(db, answer, error=""):
    """Give this answer if another request has come in between."""
    visits = db.get("member").visits
    if db.update("member", where={"visits": visits}, visits=visits + 1):
        return 200
    db.fail(error)
    return answer


def rent(db, refusal=409):
    visits = db.get("member").visits
    db.insert("locker", size=1)
    return 200 if db.update("member", where={"visits": visits}, visits=visits + 1) else refusal


def visit_if_free(db, if_busy=lambda _db: 200):
    if db.get("job").busy:
        return if_busy(db)
    db.update("job", busy=True)
    db.add("member", "visits")
    db.update("job", busy=False)
    return 200


def stage_kind(kind, *, paused="A", **of_all_steps):
    """Return a race of this kind, in which `paused` is the one that waits."""
    conflict = make_crash("Conflict", "raise Conflict")
    functions = {
        Kind.LOST_UPDATE: [visit],
        Kind.FULL_ROW_SAVE: [rename, reset],
        Kind.CHECK_THEN_UPDATE: [redeem],
        Kind.CHECK_THEN_INSERT: [add_tag],
        Kind.WRITE_SKEW: [book_last_seat],
        Kind.STALE_READ: [show, cancel],
        Kind.MIXED_WRITES: [name_all("Ada"), name_all("Ben")],
        Kind.PARTIAL_WRITE: [rent],
        Kind.SKIPPED_WORK: [visit_if_free],
        Kind.DEADLOCK: [lambda db: visit_unless_changed(db, 409, DEADLOCK)],
        Kind.UNHANDLED_CONFLICT: [lambda db: visit_unless_changed(db, conflict)],
    }[kind]
    ordered = functions if paused == "A" else reversed(functions)
    pause = 2 if kind is Kind.SKIPPED_WORK else 1
    return stage(ROWS, *ordered, pause=pause, paused=paused, **of_all_steps)
