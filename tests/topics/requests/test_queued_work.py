"""Messages that wait, fail or run twice, and blocked servers, at the default thresholds."""

import json

import pytest
from tests.support.field_worlds import (
    CLIENT,
    CONSUMER,
    INTERNAL,
    MS,
    PRODUCER,
    SERVER,
    Machine,
    S,
    host,
)
from tests.support.parts import differences
from tests.support.request_worlds import Script, asks

import spanproof
from spanproof.report.known import baseline_of

WEB, WORKER, SECOND = host("web"), host("worker"), host("worker", "second")
GROUP = {"messaging.consumer.group.name": "mail"}
BROADCAST = GROUP | {"messaging.rocketmq.consumption_model": "broadcasting"}
RQ = {"messaging.system": "rq", "messaging.message.id": "m"}
OFFSET = {"messaging.destination.partition.id": "0", "messaging.kafka.offset": 1}
NEW_BROADCAST = GROUP | {"rocketmq.consumption_model": "broadcasting"}
NEW_OFFSET = {"messaging.destination.partition.id": "0", "kafka.offset": 1}
NEW_RQ = {"messaging.system.name": "rq", "messaging.message.id": "m"}


def send(world, at, attributes=None, parent=None):
    return world.add(parent.on if parent else WEB, "send", PRODUCER, at, 1, parent, attributes)


def list_codes(world):
    return [finding.code for finding in world.findings("pattern") if not finding.explained_by]


@pytest.mark.parametrize(
    ("tie", "n", "is_found"),
    [
        ("parent", 5, True),
        ("parent", 4, False),
        ("link", 5, True),
        ("id", 5, True),
        ("resent", 5, True),
        ("unrelated", 9, False),
    ],
)
def test_five_failed_deliveries_of_one_message(tie, n, is_found):
    world = Script()
    sent, named = send(world, 0), {"messaging.message.id": "m"} if tie == "id" else {}
    for at in range(100, 100 * n + 1, 100):
        parent, link = (None, sent) if tie == "link" else (sent, None)
        run = world.add(WORKER, "run", CONSUMER, at, 50, parent, named, link=link, error="no")
        if tie in {"id", "resent", "unrelated"}:
            sent = send(world, at + 10, parent=run if tie == "resent" else None)
    assert list_codes(world) == ["pattern.poison_message"] * is_found


@pytest.mark.parametrize("sign", ["event", "child", "attribute"])
def test_a_delivery_may_fail_without_an_error_status(sign):
    world = Script()
    sent = send(world, 0)
    for at in range(100, 600, 100):
        retry = {"celery.retry.reason": "no"} if sign == "attribute" else {}
        events = ({"exception.type": "KeyError"},) * (sign == "event")
        run = world.add(WORKER, "run", CONSUMER, at, 50, sent, retry, exceptions=events)
        world.add(WORKER, "work", INTERNAL, at, 9, run, error="no" if sign == "child" else None)
    assert list_codes(world) == ["pattern.poison_message"]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("second", "delay", "first_more", "second_more", "how"),
    [
        (WORKER, 2000, {}, {}, "again"),
        (WORKER, 600, {}, {}, "timeout"),
        (SECOND, 600, {}, {}, "timeout"),
        (SECOND, 5, GROUP, GROUP, "again"),
        (SECOND, 60_000, {}, {}, "again"),  # after a restart
        (SECOND, 2000, {}, {}, None),  # a broadcast
        (WORKER, 5, {}, {}, None),  # the same, to replicas without names
        (WORKER, 2000, GROUP, {"messaging.consumer.group.name": "audit"}, None),
        (WORKER, 2000, {}, {"messaging.operation.type": "settle"}, None),
        (WORKER, 2000, {"bullmq.job.id": 1}, {"bullmq.job.id": 2}, None),
        (WORKER, 2000, {"messaging.kafka.offset": 1}, {"messaging.kafka.offset": 2}, None),
        (WORKER, 2000, *({"messaging.destination.name": name} for name in "ab"), None),
        (SECOND, 600, BROADCAST, BROADCAST, None),
        (WORKER, 2000, BROADCAST, BROADCAST, None),
        (WORKER, 2000, *(OFFSET | {"messaging.kafka.cluster.id": name} for name in "ab"), None),
        (WORKER, 2000, *(OFFSET | {"messaging.kafka.cluster.id": name} for name in "aa"), "again"),
        (WORKER, 2000, {"kafka.offset": 1}, {"kafka.offset": 2}, None),
        (WORKER, 2000, OFFSET, NEW_OFFSET, "again"),
        (WORKER, 2000, *(NEW_OFFSET | {"kafka.cluster.id": name} for name in "ab"), None),
        (SECOND, 600, NEW_BROADCAST, NEW_BROADCAST, None),
        (SECOND, 2000, NEW_RQ, NEW_RQ, "again"),
        (SECOND, 2000, RQ, RQ, "again"),
        (SECOND, 2000, *(RQ | {"spanproof.job.round": name} for name in "ab"), None),
    ],
)
def test_two_deliveries_of_one_message(second, delay, first_more, second_more, how):
    world = Script()
    for at in range(0, 20_000, 5000):
        sent = send(world, at)
        world.add(WORKER, "run", CONSUMER, at + 5, 1000, sent, first_more)
        world.add(second, "run", CONSUMER, at + 5 + delay, 1000, sent, second_more)
    found = [(one.code, one.evidence["how"], one.n_cases) for one in world.findings("pattern")]
    assert found == [("pattern.processed_twice", how, 4)] * bool(how)


@pytest.mark.parametrize(
    ("error", "attributes", "status", "fails"),
    [
        ("Retry: Retry in 1.0s", {}, 404, False),
        (None, {"celery.retry.reason": "Retry at 2026-01-01 09:00:00+00:00"}, 200, False),
        (None, {"spanproof.job.postponed": True}, 200, False),
        (None, {"celery.retry.reason": "Retry in 1s: KeyError()"}, 200, True),
        (None, {"celery.retry.reason": "Retry in 1s"}, 503, True),
    ],
)
def test_a_retry_without_an_error_is_no_failure_and_no_repetition(error, attributes, status, fails):
    world = Script()
    sent = send(world, 0)
    for at in range(100, 700, 100):
        run = world.add(WORKER, "run", CONSUMER, at, 50, sent, attributes, error=error)
        world.add(WORKER, "GET", CLIENT, at, 9, run, {"http.response.status_code": status})
    assert list_codes(world) == ["pattern.poison_message"] * fails
    assert fails or not world.findings("status.origin")


@pytest.mark.parametrize(
    ("system", "language", "ending"),
    [
        ("temporal", "python", "set maximum_attempts in the activity's RetryPolicy"),
        ("temporal", "java", "set maximumAttempts in the activity's RetryOptions"),
        ("temporal", "rust", "set the maximum attempts in the activity's retry policy"),
        ("arq", "python", "after about 3 attempts"),
    ],
)
def test_advice_is_for_the_library_and_its_language(system, language, ending):
    world, on = Script(), Machine("worker", {"telemetry.sdk.language": language})
    sent = send(world, 0)
    for at in range(100, 600, 100):
        world.add(on, "run", CONSUMER, at, 50, sent, {"messaging.system": system}, error="no")
    [finding] = world.findings("pattern.poison_message")
    assert finding.advice.endswith(ending)


@pytest.mark.parametrize(("pause", "is_found"), [(5, False), (200, True)])
def test_a_batch_of_jobs_is_no_backlog(pause, is_found):
    world = Script()
    for n in range(20):
        sent, fork = send(world, pause * n), host("worker", f"fork-{n}")
        world.add(fork, "run", CONSUMER, 5 + 500 * n, 490, sent, {"messaging.system": "rq"})
    assert list_codes(world) == ["pattern.backlog"] * is_found


def test_a_batch_and_a_second_span_are_no_repetition():
    world = Script()
    batch, single = send(world, 0, {"messaging.batch.message_count": 2}), send(world, 0)
    for at in (100, 2000):
        world.add(WORKER, "run", CONSUMER, at, 50, batch)
    named = {"messaging.message.id": "m"}
    outer = world.add(WORKER, "run", CONSUMER, 5000, 900, single, named)
    world.add(WORKER, "run", CONSUMER, 5700, 100, outer, named)
    assert list_codes(world) == []


@pytest.mark.parametrize(("library", "is_found"), [("instrumentation.pika", True), ("", False)])
def test_only_some_receive_spans_include_the_work(library, is_found):
    world, receives = Script(), {"messaging.operation": "receive"}
    sent = send(world, 0)
    for at in (100, 2000):
        world.add(WORKER, "receive", CONSUMER, at, 50, sent, receives, library=library)
    assert list_codes(world) == ["pattern.processed_twice"] * is_found


@pytest.mark.integration
@pytest.mark.parametrize(
    ("start", "work", "offset", "is_linked", "is_found"),
    [
        (lambda n: 300 * n, 300, 0, True, True),
        (lambda n: 300 * n, 300, -3600, True, True),
        (lambda n: 300 * n, 300, 0, False, True),
        (lambda n: 300 * n, 20, 0, True, False),  # each is delayed on purpose
        (lambda n: 100 * n + 5000, 100, 0, True, False),
        (lambda n: 100 * n, 100, 3600, True, False),
        (lambda n: 100 * n + 1500 * (n % 2), 2000, 0, True, False),  # workers that poll
    ],
)
def test_a_backlog_is_a_growing_wait_for_a_busy_consumer(start, work, offset, is_linked, is_found):
    world, worker = Script(), host("worker", offset_ns=offset * S)
    for nth in range(30):
        named = {"messaging.destination.name": "mail", "messaging.message.id": nth}
        sent = send(world, 100 * nth, named)
        world.add(worker, "run", CONSUMER, start(nth) + 5, work, sent if is_linked else None, named)
    found = [
        (one.evidence["wait_ns"], one.evidence["servers"]) for one in world.findings("pattern")
    ]
    assert found == [(5800 * MS, 1)] * is_found


@pytest.mark.integration
@pytest.mark.parametrize("place", ["consumer", "parent", "link", "sender of the id"])
@pytest.mark.parametrize(
    ("mark", "is_found"),
    [
        ({"messaging.rocketmq.message.delivery_timestamp": 1_790_000_005_600}, False),
        ({"rocketmq.message.delay_time_level": 3}, False),
        ({"rocketmq.message.delay_time_level": 0}, True),
        ({"rocketmq.message.type": "delay"}, False),
        ({"rocketmq.message.type": "fifo"}, True),
        ({"messaging.bullmq.job.delay": 0, "messaging.bullmq.job.opts.delay": 500}, False),
        ({"messaging.bullmq.job.delay": 0, "messaging.bullmq.job.opts.delay": 0}, True),
        ({"celery.eta": "2026-01-01T09:00:00"}, False),
    ],
)
def test_a_message_that_is_marked_as_delayed_waits_in_no_backlog(place, mark, is_found):
    world = Script()
    for nth in range(30):
        named = {"messaging.destination.name": "mail", "messaging.message.id": nth}
        of_send, of_run = (named, named | mark) if place == "consumer" else (named | mark, named)
        sent = send(world, 100 * nth, of_send)
        parent, link = {"link": (None, sent), "sender of the id": (None, None)}.get(
            place, (sent, None)
        )
        world.add(WORKER, "run", CONSUMER, 300 * nth + 5, 300, parent, of_run, link=link)
    assert list_codes(world) == ["pattern.backlog"] * is_found
    assert differences(world.table, 3, only="pattern") == []


@pytest.mark.parametrize("key", ["kafka.offset", "messaging.kafka.offset"])
def test_either_name_of_an_offset_tells_messages_apart(key):
    world = Script()
    for nth in range(30):
        named = {"messaging.destination.partition.id": "0", key: nth}
        send(world, 100 * nth, named)
        world.add(WORKER, "run", CONSUMER, 300 * nth + 5, 300, None, named)
    for nth in range(5):
        named = {"messaging.destination.partition.id": "1", key: 1}
        world.add(WORKER, "mail", CONSUMER, 20_000 + 2000 * nth, 50, None, named)
        world.add(WORKER, "bill", CONSUMER, 21_000 + 2000 * nth, 50, None, named, error="no")
    assert {one.code for one in world.findings("pattern")} == {
        "pattern.backlog",
        "pattern.processed_twice",
        "pattern.poison_message",
    }


def serve(world, path, start, length, parent=None):
    served = {"http.request.method": "GET", "url.path": path}
    return world.add(WORKER, f"GET {path}", SERVER, start, length, parent, served)


@pytest.mark.parametrize(
    ("n", "resumes", "has_call", "moves", "is_found"),
    [
        (3, 2, False, False, True),
        (2, 2, False, False, False),
        (9, 80, False, False, False),  # the other query is slow by itself
        (9, 2, True, False, False),  # it waits for a lock
        (9, 2, False, True, False),  # it awaits something without a span
    ],
)
def test_the_request_that_blocks_is_named_and_not_its_victims(
    n, resumes, has_call, moves, is_found
):
    world = Script()
    for at in range(0, 2000 * n, 2000):
        login, books = serve(world, "/login", at + 10, 700), serve(world, "/books", at, 800)
        world.add(WORKER, "query", CLIENT, at + 1, 709 + resumes, books)
        if has_call:
            world.add(WORKER, "update", CLIENT, at + 10, 700, login)
        for tick in range(at + 50, at + 700, 50) if moves else ():
            serve(world, "/status", tick, 1)
    assert [one.evidence["operation"] for one in world.findings("pattern")] == [
        "GET /login"
    ] * is_found


@pytest.mark.parametrize(
    ("n_quick", "n_stalls", "is_found"), [(0, 9, True), (40, 0, True), (40, 9, False)]
)
def test_stalls_of_the_whole_machine_are_not_blamed_on_a_request(n_quick, n_stalls, is_found):
    world = Script()
    for nth in range(4 + n_stalls):
        at = 2000 * nth
        if nth < 4:
            serve(world, "/login", at, 700)
        call = world.add(WEB, "GET", CLIENT, at + 20, 690, None, asks("worker/books"))
        serve(world, "/books", at + 701, 5, call)
    for nth in range(n_quick):
        serve(world, "/login", 100_000 + 50 * nth, 5)
    findings = world.findings("pattern")
    assert [one.code for one in findings if not one.explained_by] == [
        "pattern.blocked_server" if is_found else "pattern.gap"
    ]


@pytest.mark.parametrize("n_others", [0, 1])
def test_the_errors_of_a_poison_message_are_its_effect(n_others):
    world = Script()
    for nth, sent in enumerate([send(world, 0)] * 5 + [send(world, 0)] * n_others):
        world.add(WORKER, "run", CONSUMER, 100 * nth + 5, 50, sent, error="no address")
    poison, origin = world.findings("pattern,status")
    assert bool(origin.explained_by) == ("no address" in str(poison.details)) == (not n_others)


def test_a_cause_that_an_old_baseline_lacks_excuses_no_new_error(tmp_path):
    world = Script()
    for nth, sent in enumerate([send(world, 0)] * 5):
        world.add(WORKER, "run", CONSUMER, 100 * nth + 5, 50, sent, error="no address")
    known = json.loads(baseline_of(())[0])
    known["codes"].remove("pattern.poison_message")
    (path := tmp_path / "known.json").write_text(json.dumps(known))
    report = spanproof.check(world.table, baseline=path, fail_on="bug")
    assert [one.check for one in report.checks if one.verdict.exit_status] == ["status"]


def test_a_handled_call_and_an_application_s_own_id_make_no_poison_message():
    world = Script()
    for at in range(0, 5000, 1000):
        world.add(WORKER, "run", CONSUMER, at + 5, 50, send(world, at), {"app.job.id": 1}, error="")
    sent = send(world, 0)
    for at in range(5000, 10_000, 1000):
        run = world.add(WORKER, "other", CONSUMER, at, 50, sent)
        world.add(WORKER, "GET", CLIENT, at, 9, run, asks("cache/a", 404), error="")
    assert list_codes(world) == ["pattern.processed_twice"]


def test_a_message_that_fails_on_each_replica_in_turn_is_no_broadcast():
    world = Script()
    sent = send(world, 0)
    for nth in range(5):
        world.add(host("worker", f"w{nth}"), "run", CONSUMER, 100 * nth + 5, 20, sent, error="")
    assert list_codes(world) == ["pattern.poison_message"]


def test_numbers_as_ids_find_their_senders_in_any_order():
    world, queue = Script(), {"messaging.destination.name": "mail"}
    for nth in range(30):
        named = queue | {"messaging.message.id": nth}
        world.spans.insert(0, send(world, 100 * nth, named))
        world.spans.pop()
        world.add(WORKER, "run", CONSUMER, 100 * nth + 5, 90, None, named)
    assert list_codes(world) == []


def test_the_clock_of_one_sender_makes_no_backlog():
    world, senders = Script(), (WEB, host("web", "late", offset_ns=-3 * S))
    for nth in range(40):
        sent = world.add(senders[nth % 2], "send", PRODUCER, 100 * nth, 1)
        world.add(WORKER, "run", CONSUMER, 100 * nth + 5, 90, sent)
    assert list_codes(world) == []


def test_a_distant_caller_does_not_wait_for_the_server():
    world = Script()
    for at in range(0, 5000, 160):
        serve(world, "/a", at + 60, 150, world.add(WEB, "GET", CLIENT, at, 270, None, asks("w/a")))
    assert list_codes(world) == []
