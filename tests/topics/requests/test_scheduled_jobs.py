"""Scheduled jobs that run in several processes, and the bookkeeping of workers."""

import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, PRODUCER, SERVER, host
from tests.support.parts import differences
from tests.support.request_worlds import Script

TWICE = "pattern.processed_twice"
READ, MAIL = "SELECT id FROM outbox WHERE NOT sent", "POST /send"
MARK = "UPDATE outbox SET sent = true WHERE id = ?"
HOOKED = {"spanproof.job.scheduler": "apscheduler", "spanproof.job.key": "a"}
INTERVAL = HOOKED | {"spanproof.job.interval_ms": 3000}
TICKS = 0, 3000, 6000


def describe(call):
    verb, _, rest = call.partition(" ")
    if rest.startswith("/"):
        return CLIENT, {"http.request.method": verb, "url.full": f"http://api{rest}"}
    return (PRODUCER, {}) if verb == "send" else (CLIENT, {"db.query.text": call})


def run(world, process, at, calls, marks=INTERVAL, name="remind", **more):
    on = host("web", f"web-{process}")
    root = world.add(on, name, CONSUMER if marks else INTERNAL, at, 20 * len(calls), None, marks)
    for nth, call in enumerate(calls):
        kind, attributes = describe(call.format(process))
        world.add(on, call.split()[0], kind, at + 20 * nth, 19, root, attributes | more)


def schedule(calls, marks=INTERVAL, lag=5, ticks=TICKS, **more):
    world = Script()
    for at in ticks:
        for process in range(3):
            run(world, process, at + lag * process, calls, marks, **more)
    return world


def count(world):
    return [(one.n_cases, one.evidence["deliveries"]) for one in world.findings(TWICE)]


@pytest.mark.parametrize(
    "calls",
    [
        [READ, MAIL, MARK],
        [READ, MARK],  # the mail has no span
        [READ, MAIL, "DELETE FROM outbox WHERE id = ?"],
        [READ, "INSERT INTO reports (n) VALUES (?)"],
        [READ, "send"],
        [MAIL],
        ["SET last ? ? ?", MAIL],
        ['UPDATE "account" SET "total" = ("account"."total" + %s)'],
    ],
)
def test_each_process_repeats_the_effect(calls):
    assert count(schedule(calls)) == [(3, 3)]


@pytest.mark.integration
@pytest.mark.parametrize(
    "calls",
    [
        [READ, "GET /prices", "SET prices ?"],
        [READ, "UPDATE totals SET n = ?"],
        ["DELETE FROM sessions WHERE expires < ?"],
        [f"{READ} FOR UPDATE SKIP LOCKED", MAIL, MARK],
        [f"{READ} AND shard = ?", MAIL, MARK],
        ["SELECT pg_try_advisory_lock(?)", READ, MAIL, MARK],
        ["SET remind ? ? ? ?", READ, MAIL, MARK],
        ["SET remind:lock ? ? ? ?", MAIL],
        ["LPOP mails", MAIL],
        [READ, f"{MARK} AND NOT sent", MAIL],
        [READ, "INSERT INTO done (id) VALUES (?) ON CONFLICT DO NOTHING", MAIL],
        ["POST /send/{}"],
        ["POST /oauth/token"],
        ["POST /v1/metrics"],
        ["INSERT INTO load (pid, n) VALUES (?, ?)"],
    ],
)
def test_reads_locks_claims_and_a_process_s_own_calls_are_healthy(calls):
    assert count(schedule(calls)) == []


def test_data_in_a_process_s_own_memory_is_not_shared():
    assert count(schedule([MAIL], name="flush_events")) == []
    assert count(schedule([READ, MAIL], name="flush_outbox")) == [(3, 3)]
    for file, found in ((":memory:1", []), ("/app.db", [(3, 3)])):
        database = {"db.system.name": "sqlite", "db.namespace": file}
        assert count(schedule([READ, MARK], **database)) == found


def test_a_later_run_repeats_only_work_that_is_not_marked_as_done():
    assert count(schedule([READ, MAIL], lag=1000)) == [(3, 3)]
    assert count(schedule([READ, MAIL, MARK], lag=1000)) == []


def test_a_lock_without_a_span_lets_another_process_win_each_time():
    world = Script()
    for winner, at in enumerate(TICKS):
        for process in range(3):
            run(world, process, at, [READ, MAIL] if process == winner else [READ])
    assert count(world) == []


def test_a_restart_is_no_second_process():
    assert count(schedule([MAIL], lag=1000, ticks=[0])) == []


@pytest.mark.parametrize("differing", ["spanproof.job.due", "spanproof.job.key", "other"])
def test_runs_at_fixed_times_need_the_same_time_and_arguments(differing):
    world = Script()
    for n in range(2):
        run(world, n, 900 * n, [MAIL], HOOKED | {"spanproof.job.due": "9:00", differing: str(n)})
    assert count(world) == [(1, 2)] * (differing == "other")


@pytest.mark.parametrize(
    ("first", "ticks", "is_found"),
    [
        (READ, TICKS, True),
        (READ, (0, 3000), False),
        (READ, (0, 900, 6000), False),
        (READ, (0, 70, 140), False),
        ("SELECT id FROM outbox WHERE id = ?", TICKS, False),
        ("GET /next", TICKS, False),
    ],
)
def test_without_a_hook_a_job_looks_for_work_at_an_interval(first, ticks, is_found):
    assert count(schedule(["BEGIN", first, MAIL, MARK], {}, ticks=ticks)) == [(3, 3)] * is_found


@pytest.mark.integration
@pytest.mark.parametrize("marks", [INTERVAL, {}])
def test_parts_give_the_report_of_the_whole(marks):
    world = schedule([READ, MAIL, MARK], marks)
    for process in range(2):
        run(world, process, 0, ["GET /prices"], marks, "read")
    assert differences(world.table, 9, only=TWICE) == []


@pytest.mark.parametrize(
    ("kind", "statement", "more", "is_found"),
    [
        (INTERNAL, "HSET rq:worker:? ? ?", {}, False),
        (INTERNAL, "UPDATE apscheduler_jobs SET next = ? WHERE id = ?", {}, False),
        (INTERNAL, "ZADD own ? ?", {"code.file.path": "/site-packages/huey/storage.py"}, False),
        (INTERNAL, "ZADD own ? ?", {"code.file.path": "/app/rq/jobs.py"}, True),
        (INTERNAL, "HGETALL rq:job:?", {"spanproof.loop.line": "a.py:1"}, True),
        (SERVER, "HGETALL rq:job:?", {}, True),
    ],
)
def test_a_worker_s_bookkeeping_is_no_loop(kind, statement, more, is_found):
    world, on = Script(), host("worker")
    root = world.add(on, "work", kind, 0, 100)
    for at in range(0, 100, 5):
        world.add(on, "query", CLIENT, at, 4, root, {"db.query.text": statement} | more)
    assert len(world.findings("pattern.n_plus_one")) == is_found
