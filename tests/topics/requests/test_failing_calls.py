"""The account of a failing call, messages as calls, and what a rate counts."""

from __future__ import annotations

import json

import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, MS, PRODUCER, SERVER, host
from tests.support.parts import differences
from tests.support.request_worlds import Script, asks, moved

import spanproof
from spanproof import Harm
from spanproof.report.groups import symptoms
from spanproof.report.known import baseline_of
from spanproof.report.text import render

WEB, API, MAILER = host("web"), host("api"), host("mailer")
QUERY = {"db.system": "postgresql", "db.query.text": "SELECT a FROM rates"}


def serves(route, status=200):
    return {"http.request.method": "GET", "http.route": route, "http.response.status_code": status}


def first_line(world, only="status"):
    return symptoms(spanproof.check(world.table, only=only, fail_on="never"))


def origin(world):
    assert differences(world.table, 3, only="status") == []
    (finding,) = spanproof.check(world.table, only="status.origin").findings
    return finding


def why(before, during):
    return spanproof.why(before=before.table, during=during.table, config=False).suspects[0]


def quotes(limit=100, work=150, pauses=(), error="timed out", lag=1, seed=0):
    """Forty requests call `api`, which begins `lag` ms later. Without `work`, it is not traced."""
    world, fails = Script(seed), not work or lag + work > limit
    waited = limit if fails else lag + work + 1
    for nth in range(40):
        at, tries = 10_000 * (nth + 40 * seed), (*pauses, 0) if fails else (0,)
        length = waited * len(tries) + sum(tries) + 1
        entry = world.add(WEB, "GET", SERVER, at, length, None, serves("/quote", 200 + 300 * fails))
        for pause in tries:
            asked = asks("api/rate", 200 * (not fails))
            call = world.add(
                WEB, "GET", CLIENT, at, waited, entry, asked, error=error if fails else None
            )
            if work:
                answer = world.add(API, "GET", SERVER, at + lag, work, call, serves("/rate"))
                world.add(API, "SELECT", CLIENT, at + lag, work - 2, answer, QUERY)
            at += waited + pause
    return world


@pytest.mark.integration
def test_a_timeout_has_its_path_limit_callee_and_attempts():
    world = quotes(pauses=(20, 40, 80))
    finding = origin(world)
    assert finding.evidence["account"] == {
        "path": ["web · GET /quote", "api · GET /rate"],
        "timeout_ns": 100 * MS,
        "callee_ns": 150 * MS,
        "attempts": 4,
        "first_pause_ns": 20 * MS,
        "last_pause_ns": 80 * MS,
    }
    assert "148 ms in api · SELECT a FROM rates" in finding.details[1]
    assert "grow from 20 ms to 80 ms, and none succeeds" in finding.details[2]
    assert first_line(world) == (
        "100 % of 40 requests fail in calls to api: web hits a timeout after 100 ms, "
        "but api · GET /rate takes 150 ms, with 4 attempts for each call"
    )
    assert origin(moved(world, {"api": 7000 * MS})).details == finding.details


@pytest.mark.integration
@pytest.mark.parametrize(
    ("fault", "advice"),
    [
        ({}, "raise the timeout in web to well over 150 ms"),
        ({"error": "socket hang up"}, "raise the timeout in web to well over 150 ms"),
        ({"work": 900}, "make api · SELECT a FROM rates faster"),
        ({"work": 10, "lag": 300}, "the time passes outside the span of api"),
        ({"work": 10, "lag": 95, "error": "ECONNRESET"}, "api gets these calls and completes them"),
        ({"work": 10, "lag": 300, "error": "CANCELLED"}, "the time passes outside the span"),
        ({"work": 0, "error": "PoolTimeout"}, "the pool is exhausted"),
        ({"work": 0}, "find out why api needs over 100 ms"),
        ({"work": 0, "error": "connect ETIMEDOUT"}, "check that the other end runs"),
        ({"work": 0, "error": "Connection refused (timeout=5)"}, "check that api runs"),
    ],
)
def test_the_advice_follows_from_the_spans(fault, advice):
    assert origin(quotes(**fault)).advice.startswith(advice)


@pytest.mark.integration
def test_the_callees_errors_in_calls_that_were_given_up_are_no_second_finding():
    world = quotes()
    for answer in [span for span in world.spans if span.on is API and span.kind == SERVER][:5]:
        answer.error = "the client is gone"
    finding = origin(world)
    assert (len(finding.series), finding.rate[:2]) == (2, (40, 40))


@pytest.mark.parametrize(
    ("n_slow", "are_occasional"), [(4, []), (8, [True]), (25, [True]), (26, [False])]
)
def test_a_query_that_is_slow_for_a_while(n_slow, are_occasional):
    world = Script()
    for nth in range(50):
        length = 900 if nth < n_slow else 2
        entry = world.add(API, "GET", SERVER, 1000 * nth, length + 1, None, serves("/rate"))
        world.add(API, "SELECT", CLIENT, 1000 * nth, length, entry, QUERY)
    found = world.findings("pattern.slow_query")
    assert [one.impact.is_occasional for one in found] == are_occasional


@pytest.mark.parametrize(("length", "harm"), [(1, Harm.MINOR), (50, Harm.TIME_LOST)])
def test_a_pool_of_tasks_matters_only_if_it_costs_time(length, harm):
    world = Script()
    entry = world.add(API, "GET", SERVER, 0, 4 * length, None, serves("/rate"))
    for nth in range(8):
        world.add(API, "evaluate", INTERNAL, nth // 2 * length, length, entry)
    assert [one.harm for one in world.findings("pattern.queue")] == [harm]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("spread", "usual_status", "is_found"), [(0, 200, True), (40, 200, False), (0, 0, False)]
)
def test_a_timeout_that_leaves_no_error(spread, usual_status, is_found):
    world = Script()
    for nth in range(30):
        length, status = (300 + spread * nth, 0) if nth >= 10 else (20, usual_status)
        entry = world.add(WEB, "GET", SERVER, 2000 * nth, length + 2, None, serves("/a"))
        world.add(WEB, "GET", CLIENT, 2000 * nth, length, entry, asks("ads/x", status))
    assert differences(world.table, 3) == []
    found = spanproof.check(world.table).findings
    expected = "web hits a timeout after 300 ms in GET ads/x"
    assert [one.brief for one in found] == [expected] * is_found


def test_an_error_in_the_traces_does_not_hide_the_failed_requests():
    world = quotes()
    world.add(WEB, "early", INTERNAL, -500, 1, world.spans[0])
    line = render(spanproof.check(world.table)).partition("\n")[0]
    assert line.startswith("failed: 2 errors")
    assert "requests fail in calls to api" in line


@pytest.mark.integration
@pytest.mark.parametrize(
    ("error", "attributes"),
    [
        ('column "deadline" does not exist', QUERY),
        ("no such column: session_timeout", QUERY),
        ("current transaction is aborted", QUERY),
        ("the request was cancelled", asks("pay/x", 402)),
        ("Gateway Timeout", asks("pay/x", 504)),
    ],
)
def test_an_answer_is_no_timeout_whatever_its_words(error, attributes):
    world = Script()
    for at in range(0, 1000, 100):
        entry = world.add(WEB, "GET", SERVER, at, 22, None, serves("/a", 500))
        world.add(WEB, "call", CLIENT, at, 20, entry, attributes, error=error)
    assert first_line(world).endswith(error)


def test_the_loser_of_a_race_is_no_timeout():
    world = Script()
    for at in range(0, 20_000, 1000):
        entry = world.add(WEB, "GET", SERVER, at, 105, None, serves("/a"))
        world.add(WEB, "GET", CLIENT, at, 100, entry, asks("near/x"))
        world.add(WEB, "GET", CLIENT, at, 102, entry, asks("far/x", 0))
    assert not world.findings("status")


def test_a_limit_around_a_call_is_that_of_the_call():
    """As with asyncio.wait_for, the call is cancelled and has no status."""
    world = Script()
    entry = world.add(WEB, "GET", SERVER, 0, 102, None, serves("/a", 500), error="TimeoutError")
    call = world.add(WEB, "GET", CLIENT, 1, 100, entry, asks("api/rate", 0))
    world.add(API, "GET", SERVER, 2, 400, call, serves("/rate"))
    assert "in calls to api: web hits a timeout after 100 ms, but api" in first_line(world)


def test_a_callee_that_answers_504_in_time_is_no_timeout_of_its_caller():
    world = Script()
    entry = world.add(WEB, "GET", SERVER, 0, 102, None, serves("/a", 500))
    call = world.add(WEB, "GET", CLIENT, 1, 100, entry, asks("api/rate", 504))
    world.add(API, "GET", SERVER, 2, 98, call, serves("/rate", 504))
    assert first_line(world) == "1 request fails in api: HTTP 504 from GET /rate"


@pytest.mark.integration
def test_why_tells_a_shorter_limit_from_a_slower_callee():
    shorter = why(quotes(limit=1000), quotes(seed=1))
    assert shorter.service == "web"
    assert shorter.advice.startswith("raise the timeout in web again")
    assert why(quotes(limit=1000), quotes(work=0, seed=1)).service == "api"
    slower = why(quotes(work=20), quotes(seed=1))
    assert slower.service == "api"
    assert "web hits a timeout after 100 ms" in " ".join(slower.consequences)


# -- messages

SHAPES = ("parent", "created", "beside", "link", "id")


def send(world, entry, at, length, shape, queue="mails", **more):
    """Return a function that adds the consumer of this message."""
    named = {"messaging.destination.name": queue}
    named |= {"messaging.message.id": f"m{at}"} if shape == "id" else {}
    above = world.add(WEB, "create", PRODUCER, at, 0, entry, named) if shape == "created" else entry
    sent = world.add(WEB, "publish", PRODUCER, at, length, above, named, **more)
    parent = {"parent": sent, "created": above, "beside": above}.get(shape)
    link = sent if shape == "link" else None
    return lambda on, lag, work: world.add(
        on, "process", CONSUMER, at + lag, work, parent, named, link=link
    )


def replies(shape, work, *, send_waits, seed=0, queue="_INBOX.x{}y"):
    world, waited = Script(seed), min(work + 2, 500)
    for nth in range(40):
        at, error = 2000 * (nth + 40 * seed), "timeout" if work > 500 else None
        entry = world.add(WEB, "GET /plan", SERVER, at, waited + 1, error=error)
        sent = (waited, error) if send_waits else (1, None)
        job = send(world, entry, at, sent[0], shape, error=sent[1])(API, 1, work)
        inbox = {"messaging.destination.name": queue.format(at)}
        world.add(API, "publish", PRODUCER, at + work, 1, job, inbox)
    return world


@pytest.mark.integration
@pytest.mark.parametrize(
    ("shape", "send_waits"), [*((shape, True) for shape in SHAPES[:3]), ("parent", False)]
)
def test_a_message_that_awaits_a_reply_is_a_call(shape, send_waits):
    slow = replies(shape, 800, send_waits=send_waits, seed=1)
    assert origin(slow).evidence["account"]["callee_ns"] == 800 * MS
    assert "fail in calls to api: web hits a timeout" in first_line(slow)
    healthy = replies(shape, 20, send_waits=send_waits)
    for during in (slow, replies(shape, 300, send_waits=send_waits, seed=1)):
        assert why(healthy, during).service == "api"


@pytest.mark.integration
def test_a_consumer_may_reply_to_a_queue_with_a_usual_name():
    slow = replies("parent", 800, send_waits=False, queue="plans.responses")
    assert origin(slow).evidence["account"]["callee_ns"] == 800 * MS
    assert "no span processes" not in render(spanproof.check(slow.table))


def mails(shape, consumer_of, lag=3, seed=0, queue="mails"):
    """Sixty messages in 30 s."""
    world = Script(seed)
    for nth in range(60):
        at = 500 * (nth + 60 * seed)
        entry = world.add(WEB, "POST /signup", SERVER, at, 5)
        process = send(world, entry, at + 1, 2, shape, queue)
        if consumer := consumer_of(nth):
            process(consumer, lag, 40)
    return world


@pytest.mark.integration
@pytest.mark.parametrize("queue", ["mails", "survey.responses"])
@pytest.mark.parametrize("shape", SHAPES)
def test_a_consumer_that_stops_is_named(shape, queue):
    world = mails(shape, lambda nth: nth < 20 and MAILER, queue=queue)
    assert differences(world.table, 3, only="pattern") == []
    (finding,) = world.findings("pattern")
    assert (finding.code, finding.evidence["messages"]) == ("pattern.backlog", 40)
    assert finding.message.startswith(f"mailer stopped processing {queue} at ")
    dead = mails(shape, lambda _nth: None, seed=1, queue=queue)
    assert why(mails(shape, lambda _nth: MAILER, queue=queue), dead).service == "mailer"
    assert f"no span processes the 60 messages to {queue}" in render(spanproof.check(dead.table))


@pytest.mark.integration
@pytest.mark.parametrize(
    ("queue", "kind", "has_sender", "mark", "is_reply"),
    [
        ("a.responses", SERVER, False, {}, False),
        ("a.responses", CONSUMER, False, {}, True),
        ("a.responses", SERVER, True, {}, True),  # a handler of messages that is called a server
        ("a.responses", SERVER, False, {"messaging.message.conversation_id": "c"}, True),
        ("a.responses", SERVER, False, {"messaging.destination.temporary": True}, True),
        ("a.responses", SERVER, False, {"messaging.destination.temporary": "true"}, True),
        ("a.responses", SERVER, False, {"messaging.destination.temporary": False}, False),
        ("a.results", CONSUMER, False, {"messaging.message.conversation_id": "c"}, False),
        ("_INBOX.a", SERVER, False, {}, True),
        ("a", SERVER, False, {"rabbitmq.destination.routing_key": "amq.gen-x"}, True),
    ],
)
def test_a_usual_name_of_replies_needs_a_second_sign(queue, kind, has_sender, mark, is_reply):
    world, named = Script(), {"messaging.destination.name": queue} | mark
    for at in range(0, 1000, 100):
        sent = world.add(WEB, "ask", PRODUCER, at, 1) if has_sender else None
        world.add(API, "send", PRODUCER, at + 3, 1, world.add(API, "run", kind, at, 5, sent), named)
    text = " ".join(render(spanproof.check(world.table, only="pattern")).split())
    assert (f"messages to {queue}" not in text) == is_reply


@pytest.mark.integration
@pytest.mark.parametrize(
    ("key", "counts"),
    [
        ("azure.servicebus.message.delivery_count", True),
        ("messaging.gcp_pubsub.message.delivery_attempt", True),
        ("shop.delivery_count", False),
    ],
)
def test_a_broker_counts_the_attempts_of_a_consumer(key, counts):
    world = Script()
    for nth in range(12):
        run = world.add(MAILER, "run", CONSUMER, 100 * nth, 9, None, {key: 1 + nth % 4}, error="")
        world.add(MAILER, "GET", CLIENT, 100 * nth, 5, run, asks("ads/x", 503), error="")
    assert ("counts up to attempt 4" in str(origin(world).details)) == counts


@pytest.mark.integration
@pytest.mark.parametrize(
    "world",
    [
        pytest.param(mails("parent", lambda nth: nth < 49 and MAILER), id="not yet exported"),
        pytest.param(mails("parent", lambda nth: MAILER if nth < 20 else API), id="taken over"),
        pytest.param(mails("link", lambda n: n < 40 and n % 5 == 0 and MAILER), id="sampled"),
        pytest.param(mails("parent", lambda nth: nth < 20 and MAILER, lag=20_000), id="delayed"),
        pytest.param(mails("parent", lambda _nth: MAILER, lag=-20_000), id="a slow clock"),
    ],
)
def test_a_consumer_that_only_seems_to_stop(world):
    assert not world.findings("pattern.backlog")
    assert "no span processes" not in render(spanproof.check(world.table, only="pattern"))


@pytest.mark.parametrize(("library", "found"), [("taskiq.otel", ["broadcast"]), ("nats", [])])
def test_a_broadcast_is_a_fault_only_for_tasks(library, found):
    world = Script()
    for at in range(0, 5000, 500):
        process = send(world, world.add(WEB, "POST /signup", SERVER, at, 5), at + 1, 2, "parent")
        for worker in (MAILER, host("mailer", "second")):
            process(worker, 3, 40).library = library
    assert [one.evidence["how"] for one in world.findings("pattern")] == found


# -- rates


@pytest.mark.integration
def test_a_rate_counts_the_requests_that_entered():
    world = Script()
    for nth in range(40):
        entry = world.add(WEB, "GET", SERVER, at := 1000 * nth, 900, None, serves("/a"))
        for k in range(3 * (nth < 10)):
            call = world.add(WEB, "GET", CLIENT, at + 100 * k, 90, entry, asks(f"api/{k}"))
            answer = world.add(API, "GET", SERVER, at + 100 * k, 80, call, serves("/b"))
            world.add(API, "GET", CLIENT, at + 100 * k, 9, answer, asks("ads/x", 503))
    assert (
        first_line(world)
        == "errors in calls to ads, in 25 % of 40 requests: HTTP 503 from GET ads/x"
    )
    assert origin(world).rate[:2] == (10, 40)


@pytest.mark.parametrize(("shape", "share"), [("parent", "requests"), ("link", "deliveries")])
def test_a_job_that_fails_is_no_request_that_fails(shape, share):
    world = mails(shape, lambda _nth: MAILER)
    for job in [span for span in world.spans if span.kind == CONSUMER][:6]:
        job.error = "no address"
    assert first_line(world) == f"jobs fail in mailer, in 10 % of 60 {share}: no address"
    world.spans[-1].error = "too large"
    assert f"in 12 % of 60 {share}" in first_line(world)


def fallbacks(has_error, error="bad template", status=0):
    world = Script()
    for nth in range(60):
        entry = world.add(WEB, "GET", SERVER, at := 100 * nth, 20, None, serves("/a"))
        world.add(WEB, "GET", SERVER, at + 50, 20, None, serves("/other"))
        if has_error(nth):
            kind, asked = (CLIENT, asks("ads/x", status)) if status else (INTERNAL, {})
            world.add(WEB, "ads", kind, at + 1, 5, entry, asked, error=error)
    return world


@pytest.mark.integration
@pytest.mark.parametrize(
    ("world", "harm"),
    [
        (fallbacks(lambda nth: nth % 10), Harm.HYGIENE),
        (fallbacks(lambda nth: nth > 40), Harm.HYGIENE),
        (fallbacks(lambda nth: nth < 12), Harm.MINOR),
        (fallbacks(lambda nth: nth % 2), Harm.MINOR),
        (fallbacks(bool, "Profile.DoesNotExist"), Harm.MINOR),
        (fallbacks(bool, "NEXT_REDIRECT"), Harm.MINOR),
        (fallbacks(bool, "context canceled"), Harm.MINOR),
        (fallbacks(bool, "", 401), Harm.HYGIENE),
        (fallbacks(bool, "", 404), Harm.MINOR),
    ],
)
def test_an_error_in_nearly_every_request_is_minor_only_if_expected(world, harm):
    assert origin(world).harm is harm


def early_child():
    world = Script()
    child = world.add(WEB, "render", INTERNAL, 0, 20, world.add(WEB, "GET", SERVER, 0, 30))
    child.parent.start += 700_123
    child.start += 200_321
    return world


@pytest.mark.integration
@pytest.mark.parametrize(
    "world", [early_child(), fallbacks(bool), mails("parent", lambda n: n < 20 and MAILER)]
)
def test_what_the_release_found_fails_a_baseline_of_any_age(world, tmp_path):
    known, written = tmp_path / "known.json", json.loads(baseline_of([])[0])
    for revisions in (written["revisions"], {}):
        known.write_text(json.dumps(written | {"revisions": revisions}))
        report = spanproof.check(world.table, baseline=known, fail_on="note")
        assert report.verdict.exit_status == 1
