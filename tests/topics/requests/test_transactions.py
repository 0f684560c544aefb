"""Sends before the commit, database deadlocks and integrity errors, and their look-alikes."""

import json
import shutil
import sys

import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, PRODUCER, SERVER, host
from tests.support.paths import ROOT
from tests.support.request_worlds import Script

from spanproof import cli

WEB, WORKER = host("web"), host("worker")
EARLY, DEADLOCK, ORIGIN = "pattern.sent_before_commit", "pattern.database_deadlock", "status.origin"
WRITE = "UPDATE shop_categories SET name = ?"
DUPLICATE = 'duplicate key value violates unique constraint "tag_name_key"'


def serve(world, length, status=200, path="/a", on=WEB):
    served = {"http.request.method": "POST", "url.path": path, "http.response.status_code": status}
    return world.add(on, f"POST {path}", SERVER, 0, length, None, served)


def query(world, parent, start, length, statement, more=None, error=None):
    asked = {"db.system.name": "postgresql", "db.query.text": statement} | (more or {})
    span = world.add(parent.on, statement.split()[0], CLIENT, start, length, parent, asked)
    span.error = error
    return span


def list_faults(world):
    return [one for one in world.findings("pattern,status") if not one.explained_by]


def list_codes(world):
    return [one.code for one in list_faults(world)]


def play(steps, more=None, step_ms=10):
    """`W` writes, `send` is a task, `>` marks Redis, `2@` a connection, and `!` a failure."""
    world, steps = Script(), steps.split(", ")
    request = serve(world, step_ms * len(steps))
    for nth, step in enumerate(steps):
        connection, _, text = step.strip(">!").rpartition("@")
        times, own = (step_ms * nth, step_ms - 1), dict(more or {})
        own |= {"spanproof.db.connection": int(connection)} if connection else {}
        own |= {"db.system.name": "redis"} if step[0] == ">" else {}
        if text == "send":
            world.add(WEB, "send mail", PRODUCER, *times, request, {"messaging.system": "celery"})
        else:
            error = DUPLICATE if step[-1] == "!" else None
            query(world, request, *times, WRITE if text == "W" else text, own, error)
    return world


@pytest.mark.integration
@pytest.mark.parametrize(
    "steps",
    [
        "BEGIN, W, send, COMMIT",
        "BEGIN, W, COMMIT, BEGIN, W, send, COMMIT",
        "BEGIN, SAVEPOINT a, W, RELEASE SAVEPOINT a, send, COMMIT",
        "BEGIN, W, SAVEPOINT a, W!, ROLLBACK TO a, RELEASE a, send, COMMIT",
        "SAVEPOINT a, SAVEPOINT b, W, RELEASE b, send, RELEASE a",
        "1@BEGIN, 1@W, 2@BEGIN, 2@SELECT 1, 2@COMMIT, send, 1@COMMIT",
        "BEGIN, W, >DEL menu:?, COMMIT",
        "BEGIN, W, >DEL blocks:?, COMMIT",
        ">GET menu, BEGIN, W, >DEL menu, COMMIT",
        "BEGIN, W, >SET category:? ? ? ?, COMMIT",
        "BEGIN, W, >PUBLISH news ?, COMMIT",
        "BEGIN, W, >RPUSH rq:queue:mail ?, COMMIT",
    ],
)
def test_a_send_between_a_write_and_its_commit_is_found(steps):
    assert [(one.code, one.harm.label) for one in list_faults(play(steps))] == [(EARLY, "damage")]


@pytest.mark.integration
@pytest.mark.parametrize(
    "steps",
    [
        "BEGIN, W, COMMIT, send",
        "BEGIN, send, W, COMMIT",
        "W, send, COMMIT",
        "BEGIN, W, send, ROLLBACK",
        "BEGIN, W!, send, COMMIT",
        "BEGIN, SELECT a FROM t FOR UPDATE, send, COMMIT",
        "BEGIN, W, COMMIT, BEGIN, SELECT 1, send, COMMIT",
        "BEGIN, SAVEPOINT a, W, SAVEPOINT b, ROLLBACK TO a, send, COMMIT",
        "W, SAVEPOINT a, send, RELEASE a",
        "SAVEPOINT a, W, RELEASE a, send, SAVEPOINT b, W, RELEASE b",
        "1@BEGIN, 2@W, send, 1@COMMIT",
        "1@BEGIN, 1@W, 2@BEGIN, 2@W, 1@COMMIT, send, 2@COMMIT",
        "BEGIN, BEGIN, W, W, COMMIT, BEGIN, W, send, COMMIT",
        "BEGIN, W, INSERT INTO outbox VALUES (?), COMMIT",
        "BEGIN, W, >GET category:?, >SET category:? ?, COMMIT",
        "BEGIN, W, >SET category:? ? ? ? ?, >DEL category:?, COMMIT",
        "BEGIN, W, >set category:1 [4 other arguments], COMMIT",
        "BEGIN, W, >SET category:1 x nx, COMMIT",
        "BEGIN, W, >INCR category:?, >EXPIRE category:? ?, COMMIT",
        "BEGIN, W, >SET weather ?, >LPUSH recent ?, COMMIT",
        "BEGIN, W, >DEL :?:django.contrib.sessions.?, >DEL lock:?, >DEL rateLimit:?, COMMIT",
        "BEGIN, W, >DEL category:?, COMMIT, >DEL category:?",
    ],
)
def test_a_look_alike_of_an_early_send_is_not_found(steps):
    assert list_codes(play(steps)) == []


@pytest.mark.parametrize(
    ("steps", "codes"),
    [
        ("BEGIN, W, send, COMMIT, BEGIN, W, COMMIT", [EARLY]),
        ("BEGIN, W, send, ROLLBACK, BEGIN, W, COMMIT", []),
        ("SAVEPOINT a, W, send, ROLLBACK TO a, SAVEPOINT b, W, RELEASE b", []),
        ("1@BEGIN, 1@W, send, 2@BEGIN, 2@SELECT 1, 2@COMMIT", []),
    ],
)
def test_a_send_counts_only_if_its_own_transaction_commits(steps, codes):
    """A request without any commit is dropped at once, so each of these has a later one."""
    assert list_codes(play(steps)) == codes


def test_the_deletion_of_an_unknown_key_is_minor():
    assert [one.harm.label for one in list_faults(play("BEGIN, W, >DEL ?, COMMIT"))] == ["minor"]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("on", "kind", "attributes", "is_found"),
    [
        (WEB, CLIENT, {"db.system": "redis", "db.statement": "LPUSH celery ?"}, True),
        (WEB, CLIENT, {"http.method": "POST", "http.url": "http://broker/"}, True),
        (WEB, PRODUCER, {}, True),
        (WORKER, CONSUMER, {}, True),
        (WEB, CONSUMER, {}, False),
        (WEB, CLIENT, {"db.system": "postgresql", "db.statement": "INSERT INTO job"}, False),
    ],
)
def test_what_happens_inside_a_send_adds_no_finding(on, kind, attributes, is_found):
    world = play("BEGIN, W, send, COMMIT", step_ms=200)
    world.add(on, "inner", kind, 401, 190, world.spans[3], attributes)
    assert list_codes(world) == [EARLY] * is_found


def test_a_send_during_the_write_is_another_threads():
    world = play("BEGIN, W, COMMIT")
    world.add(WEB, "send mail", PRODUCER, 12, 1, world.spans[0])
    assert list_codes(world) == []


@pytest.mark.parametrize(
    ("orm", "fix"),
    [("django", "delay_on_commit"), ("sqlalchemy", "session.commit()"), ("", "has committed")],
)
def test_the_fix_is_that_of_the_orm(orm, fix):
    (finding,) = list_faults(play("BEGIN, W, send, COMMIT", {"spanproof.orm.name": orm}))
    assert fix in finding.advice


def lock(world, tables, wait=(10, 1000), error=None, more=None, status=None, on=WEB):
    """A request that updates these tables, and waits for the last."""
    request = serve(world, sum(wait) + 2, status or (500 if error else 200), f"/{tables}", on)
    for nth, table in enumerate(tables[:-1]):
        query(world, request, 1 + nth + (not error), 1, f"UPDATE {table} SET n = ?", more)
    query(world, request, *wait, f"UPDATE {tables[-1]} SET n = ?", more, error)
    return request


def list_parties(world):
    (finding,) = world.findings(DEADLOCK)
    return [one["operation"] for one in finding.evidence["parties"]]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("error", "more", "code"),
    [
        ("DeadlockDetected: deadlock detected\nDETAIL: Process 7 waits", {}, DEADLOCK),
        ("(1213, 'Deadlock found when trying to get lock; try restarting')", {}, DEADLOCK),
        ("Verklemmung entdeckt (SQLSTATE 40P01)", {}, DEADLOCK),
        ("failed", {"db.response.status_code": "40P01"}, DEADLOCK),
        ("failed", {"db.response.status_code": 1213, "db.system.name": "mysql"}, DEADLOCK),
        ("failed", {"db.response.status_code": "40001"}, ORIGIN),
        ("Lock wait timeout exceeded; try restarting transaction", {}, ORIGIN),
        ("Duplicate entry 'deadlock detected' for key 'title'", {}, ORIGIN),
    ],
)
def test_a_deadlock_is_known_by_its_message_or_code(error, more, code):
    world = Script()
    lock(world, "ab", (10, 5), error, more)
    assert list_codes(world) == [code]


@pytest.mark.integration
@pytest.mark.parametrize("on", [WEB, WORKER])
@pytest.mark.parametrize(("status", "harm"), [(500, "damage"), (200, "time_lost")])
def test_a_deadlock_is_one_finding_with_both_orders(on, status, harm):
    world = Script()
    lock(world, "ab", error="deadlock detected", status=status)
    lock(world, "ba", (12, 1000), on=on)
    (finding,) = list_faults(world)
    assert finding.harm.label == harm
    assert finding.details[1:5] == (
        "1. A locks: UPDATE a SET n = ?",
        "2. B locks: UPDATE b SET n = ?",
        "3. A waits: the same statement",
        "4. B waits: UPDATE a SET n = ?",
    )


@pytest.mark.integration
@pytest.mark.parametrize(
    ("tables", "wait", "more"),
    [
        ("cd", (12, 1000), {}),
        ("ca", (12, 1000), {}),
        ("b", (12, 1000), {}),
        ("ba", (12, 500), {}),
        ("ba", (1005, 2), {}),
        ("ba", (12, 1000), {"db.namespace": "other"}),
        ("ba", (12, 1000), {"spanproof.db.connection": 2}),  # without a BEGIN, it holds nothing
    ],
)
def test_a_bystander_is_not_the_other_request(tables, wait, more):
    world, shop = Script(), {"db.namespace": "shop"}
    lock(world, "ab", error="deadlock detected", more=shop)
    lock(world, tables, wait, more=shop | more)
    assert list_parties(world) == ["POST /ab"]
    alone = world.findings(DEADLOCK)[0]
    assert "was not found" in " ".join(alone.details)
    lock(world, "xba", (12, 1000), more=shop)
    assert list_parties(world) == ["POST /ab", "POST /xba"]
    assert world.findings(DEADLOCK)[0].identity == alone.identity


@pytest.mark.parametrize("waits", [((10, 90), (99, 2)), ((99, 1), (10, 91))])
def test_on_mysql_either_query_may_close_the_cycle_without_a_wait(waits):
    world, mysql = Script(), {"db.system.name": "mysql"}
    lock(world, "ab", waits[0], "ER_LOCK_DEADLOCK", mysql)
    lock(world, "ba", waits[1], more=mysql)
    assert list_parties(world) == ["POST /ab", "POST /ba"]


def test_a_victim_that_two_libraries_record_is_one_deadlock_and_not_its_own_partner():
    world = Script()
    request = lock(world, "a", error="deadlock detected")
    twin = query(world, request, 11, 998, "UPDATE a SET n = ?", {"server.address": "db"})
    twin.error, twin.library = "deadlock detected", "driver"
    assert list_parties(world) == ["POST /a"]
    assert world.findings(DEADLOCK)[0].evidence["deadlocks"] == 1


def test_either_victim_gives_the_same_finding():
    world = Script()
    for at, tables in ((10, "ab"), (3000, "ba")):
        lock(world, tables, (at, 1000), "deadlock detected")
        lock(world, tables[::-1], (at + 2, 1000))
    assert [one.evidence["deadlocks"] for one in world.findings(DEADLOCK)] == [2]


def test_a_deadlock_does_not_hide_another_error_of_its_statement():
    world = Script()
    lock(world, "ab", (10, 5), "deadlock detected")
    lock(world, "ab", (20, 5), "disk full")
    assert list_codes(world) == [DEADLOCK, ORIGIN]


@pytest.mark.integration
@pytest.mark.parametrize("status", [200, 409, 500])
@pytest.mark.parametrize(
    "error", [DUPLICATE, "UNIQUE constraint failed: tag.name", "(1062, \"Duplicate entry 'a'\")"]
)
def test_an_integrity_error_is_a_finding_only_if_its_request_fails(error, status):
    world = Script()
    request = serve(world, 60, status)
    for nth in range(25):
        query(world, request, 2 * nth, 1, "INSERT INTO tag VALUES (?)", error=error)
    assert list_codes(world) == [ORIGIN] * (status == 500)


@pytest.mark.parametrize(("then", "codes"), [("ROLLBACK", [ORIGIN]), ("SELECT a FROM tag", [])])
def test_a_script_has_handled_an_integrity_error_if_it_goes_on(then, codes):
    world = Script()
    script = world.add(WEB, "import.py", INTERNAL, 0, 9)
    query(world, script, 1, 1, "INSERT INTO tag VALUES (?)", error=DUPLICATE)
    query(world, script, 3, 1, then)
    assert list_codes(world) == codes


@pytest.mark.integration
@pytest.mark.parametrize("knows_crash", [True, False])
def test_an_older_baseline_fails_only_for_a_new_crash_and_shows_it(knows_crash, tmp_path, capsys):
    check = ["check", str(ROOT / "tests/data/transactions/club.jsonl.gz"), "--fail-on", "bug"]
    cli.main([*check, "--write-baseline", str(path := tmp_path / "known.json")])
    known, later = json.loads(path.read_text("utf-8")), (EARLY, DEADLOCK)
    known["codes"] = [code for code in known["codes"] if code not in later]
    known["findings"] = [f for f in known["findings"] if knows_crash and f["code"] not in later]
    path.write_text(json.dumps(known), "utf-8")
    capsys.readouterr()
    assert cli.main([*check, "--baseline", str(path)]) == (not knows_crash)
    assert ("crashed with status 500" in capsys.readouterr().out) == (not knows_crash)


@pytest.mark.integration
def test_dev_names_the_lines_in_django(postgres_folder, redis_socket, tmp_path, monkeypatch, capfd):
    monkeypatch.chdir(tmp_path)
    shutil.copy(program := ROOT / "tests/probe/programs/with_transactions.py", "club.py")
    command = sys.executable, "club.py", postgres_folder, redis_socket
    assert (
        cli.main(["dev", "--json", "--only", f"{EARLY},{DEADLOCK},{ORIGIN}", "--", *command]) == 1
    )
    found = [f for f in json.loads(capfd.readouterr().out)["findings"] if not f.get("explained_by")]
    lines = enumerate(program.read_text("utf-8").splitlines(), 1)
    marked = [(nth, code) for nth, line in lines if (code := line.partition("# finds: ")[2])]
    assert sorted((one["location"]["line"], one["code"]) for one in found) == marked
