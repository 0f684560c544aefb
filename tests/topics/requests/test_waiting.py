"""Work that waits for a pool or a slot, and messages that wait, fail or are processed again."""

import numpy as np
import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, MS, PRODUCER, host
from tests.support.request_worlds import thresholds
from tests.support.rule_scenes import API, WEB, Scene

from spanproof import Harm
from spanproof.topics.requests.queue import sizes

WORKER, SECOND = host("worker"), host("worker", "second")
LENGTHS = (100, 130, 90, 120, 80, 110, 105)


def list_turns(n, k, lengths=(100,), pace_ms=10):
    """Yield when each of n requests asks for one of k slots, gets it, and gives it up."""
    free = [0] * k
    for nth in range(n):
        asked = pace_ms * nth
        granted = max(asked, min(free))
        free[free.index(min(free))] = released = granted + lengths[nth % len(lengths)]
        yield asked, granted, released


def wait_inside(n=30, k=2, kind=INTERNAL, below=None, name="resize"):
    scene = Scene("pattern.queue")
    for asked, granted, released in list_turns(n, k):
        span = scene.add(WEB, name, kind, asked, released - asked)
        if below:
            below(scene, span, asked, granted, released)
    return scene


def list_lines(scene):
    return [each for each in scene.find_all() if each.evidence["how"] == "inside"]


@pytest.mark.parametrize(
    ("n", "k", "servers"), [(20, 1, 1), (19, 1, None), (30, 3, 3), (30, 30, None)]
)
def test_twenty_spans_that_end_in_turn_are_a_queue(n, k, servers):
    found = [finding.evidence["servers"] for finding in list_lines(wait_inside(n, k))]
    assert found == ([servers] if servers else [])


@pytest.mark.parametrize(
    ("k", "advice"), [(1, "look for a lock"), (2, "find what limits them to 2")]
)
def test_a_queue_costs_its_waits_and_names_its_size(k, advice):
    finding = wait_inside(k=k).find()
    waits = [granted - asked for asked, granted, _released in list_turns(30, k)]
    assert finding.message.startswith(f"{30 - k} spans of web · resize wait their turn, {k} at a")
    assert finding.advice.startswith(advice)
    assert finding.impact.cost_ns == sum(waits) * MS
    assert finding.cases.n == 30 - k
    assert finding.details[0].startswith("Without waiting, one takes 100 ms; the longest wait is")
    assert finding.details[0].endswith(" s. They wait inside web; the spans do not show for what.")


def answer_late(scene, call, _asked, granted, released):
    scene.serve(granted, released - granted, on=API, parent=call)


@pytest.mark.parametrize(
    ("below", "side", "words"),
    [
        (None, "unknown", "in a pool of web or inside the callee"),
        (answer_late, "caller", "before api takes them"),
    ],
)
def test_the_callees_span_shows_on_which_side_calls_wait(below, side, words):
    (finding,) = list_lines(wait_inside(kind=CLIENT, below=below))
    assert finding.evidence["side"] == side
    assert words in finding.details[0]


def test_of_a_queue_and_its_callers_only_the_queue_is_named():
    def work(scene, span, asked, _granted, released):
        scene.add(WEB, "scale", INTERNAL, asked, released - asked, span)
        scene.add(WEB, "log", INTERNAL, asked, 1, span)

    assert [line.evidence["operation"] for line in list_lines(wait_inside(below=work))] == ["scale"]


def wait_for_slots(shape, n=40, k=2, path="/a", pace_ms=30):
    scene = Scene("pattern.queue")
    for nth, (asked, granted, released) in enumerate(list_turns(n, k, LENGTHS, pace_ms)):
        if shape == "workers":
            call = scene.add(API, f"GET {chr(97 + nth % 5)}", CLIENT, asked, released - asked + 1)
            scene.serve(granted, released - granted, path, parent=call)
            continue
        request = scene.serve(asked, released - asked + 1, f"{path}/{chr(97 + nth % 5)}")
        if shape == "span":
            scene.add(WEB, "acquire", INTERNAL, asked, granted - asked, request)
        scene.add(WEB, "work", INTERNAL, granted, released - granted, request)
    return scene


@pytest.mark.parametrize(
    ("shape", "words", "advice"),
    [
        ("span", "spans of web · acquire only wait", "find what limits them to 2"),
        ("gap", "spans of web · work start late", "find what limits them to 2"),
        ("workers", "requests to web wait", "look for a limit of 2 on the workers of web"),
    ],
)
def test_a_wait_that_ends_with_other_work_is_one_for_a_slot(shape, words, advice):
    finding = wait_for_slots(shape).find()
    assert (finding.evidence["how"], finding.evidence["servers"]) == ("slot", 2)
    assert words in finding.message
    assert finding.advice.startswith(advice)


@pytest.mark.parametrize("options", [{"n": 10}, {"k": 40}, {"pace_ms": 60}])
@pytest.mark.parametrize("shape", ["span", "gap", "workers"])
def test_few_or_short_waits_show_no_limit(shape, options):
    assert not wait_for_slots(shape, **options).is_found()


def run_tasks(n=6, k=2, length=100, delay_ms=0):
    scene, free = Scene("pattern.queue"), [0] * k
    request = scene.serve(0, n * (length + delay_ms))
    for _ in range(n):
        start = min(free)
        free[free.index(start)] = start + length + delay_ms
        scene.add(WEB, "resize", INTERNAL, start, length, request)
    return scene


@pytest.mark.parametrize(
    ("options", "servers"),
    [
        ({}, 2),
        ({"n": 5}, None),
        ({"k": 1}, None),
        ({"k": 3}, None),
        ({"n": 9, "k": 3}, 3),
        ({"delay_ms": 10}, 2),
        ({"delay_ms": 11}, None),
    ],
)
def test_tasks_that_follow_each_other_in_three_rounds_share_a_pool(options, servers):
    found = [finding.evidence["servers"] for finding in run_tasks(**options).find_all()]
    assert found == ([servers] if servers else [])


@pytest.mark.parametrize(("length", "harm"), [(5, None), (4, Harm.MINOR)])
def test_a_pool_that_costs_a_request_under_ten_milliseconds_is_minor(length, harm):
    assert run_tasks(length=length).find().impact.harm is harm


@pytest.mark.parametrize(
    ("ends", "depends"),
    [
        ([100 * nth + 100 for nth in range(30)], True),
        ([nth + 100 for nth in range(30)], False),
        ([200 - nth for nth in range(30)], False),
        ([100, 200, 300], False),
        ([100, 300, 200, 400, 500], False),
    ],
)
def test_in_a_queue_enough_spans_take_longer_the_more_they_find_open(ends, depends):
    assert sizes.depends_on_load(np.arange(len(ends)), np.array(ends), thresholds()) == depends


@pytest.mark.parametrize(
    ("steps", "is_in_step"), [([100] * 17, True), ([100] * 16, False), ([60, 140] * 9, False)]
)
def test_spans_that_start_at_once_are_a_queue_if_many_end_evenly(steps, is_in_step):
    end = np.cumsum(steps)
    assert sizes.ends_in_step(np.zeros_like(end), end, 1) == is_in_step


@pytest.mark.parametrize(
    ("work_ms", "n_processes", "n_with_work", "servers"),
    [(99, 1, 10, 2), (49, 1, 10, None), (99, 2, 10, None), (99, 1, 4, None)],
)
def test_the_work_below_a_queue_shows_its_size_if_it_fills_the_service_time(
    work_ms, n_processes, n_with_work, servers
):
    asked, granted, released = np.array([*list_turns(10, 2)]).T * MS + 1
    has_work = np.arange(10) < n_with_work
    line = {"start": asked, "end": released, "work_process": np.arange(10) % n_processes}
    line |= {"work_start": granted * has_work, "work_end": (granted + work_ms * MS) * has_work}
    assert sizes.measure_servers(line) == servers


def deliver(code, *runs, about=None, n_messages=1, workers=(WORKER,), library=""):
    """Each run of each message is its start, its length and its error."""
    scene = Scene(code)
    for number in range(n_messages):
        now, named = 100_000 * number, {"messaging.message.id": f"m{number}"} | (about or {})
        sent = scene.add(WEB, "send", PRODUCER, now, 1, None, named)
        for nth, (start, length, error) in enumerate(runs):
            on = workers[nth % len(workers)]
            scene.add(
                on, "run", CONSUMER, now + start, length, sent, named, error=error, library=library
            )
    return scene


@pytest.mark.parametrize(
    ("runs", "how"),
    [
        ([(5, 50, None), (900, 50, None)], "again"),
        ([(5, 50, "bad"), (900, 50, None)], None),
        ([(5, 2000, None), (505, 2000, None)], "timeout"),
        ([(5, 2000, "bad"), (505, 2000, None)], "timeout"),
        ([(5, 2000, "bad"), (504, 2000, None)], None),
        ([(5, 50, None)], None),
    ],
)
def test_a_message_is_processed_twice_if_two_runs_succeed_or_overlap(runs, how):
    findings = deliver("pattern.processed_twice", *runs).find_all()
    assert [finding.evidence["how"] for finding in findings] == ([how] if how else [])


@pytest.mark.parametrize(
    ("n_runs", "n_messages", "start", "details"),
    [
        (2, 1, "1 message is processed twice", ()),
        (3, 2, "2 messages are processed more than once", ("That makes 6 deliveries in all.",)),
    ],
)
def test_repeated_messages_are_counted_with_their_deliveries(n_runs, n_messages, start, details):
    runs = [(900 * nth + 5, 50, None) for nth in range(n_runs)]
    finding = deliver("pattern.processed_twice", *runs, n_messages=n_messages).find()
    assert finding.message.startswith(start)
    assert finding.details == details
    assert finding.impact.cost_ns == 50 * MS * (n_runs - 1) * n_messages


@pytest.mark.parametrize(
    ("system", "length", "advice"),
    [
        ("bullmq", 2000, "make the timeout longer than the longest run: the worker's lockDuration"),
        ("bullmq", 50, "raise the worker's lockDuration, and skip messages"),
        ("rq", 2000, "enqueue each job_id only once"),
    ],
)
def test_the_advice_for_a_repeated_message_is_that_of_its_library(system, length, advice):
    runs, about = [(5, length, None), (900, length, None)], {"messaging.system": system}
    assert deliver("pattern.processed_twice", *runs, about=about).find().advice.startswith(advice)


@pytest.mark.parametrize(
    ("second_ms", "options", "how"),
    [
        (6, {}, None),
        (6, {"library": "taskiq.otel"}, "broadcast"),
        (6, {"about": {"messaging.consumer.group.name": "mail"}}, "again"),
        (300, {}, None),
        (300, {"workers": (WORKER,)}, "again"),
        (900, {"n_messages": 1}, "again"),
    ],
)
def test_a_copy_for_each_replica_is_a_broadcast_and_only_tasks_mind(second_ms, options, how):
    options = {"workers": (WORKER, SECOND), "n_messages": 3} | options
    scene = deliver("pattern.processed_twice", (5, 50, None), (second_ms, 50, None), **options)
    assert [finding.evidence["how"] for finding in scene.find_all()] == ([how] if how else [])


@pytest.mark.parametrize(
    ("errors", "n_messages", "start", "ending"),
    [
        (["bad"] * 5, 1, "one message to worker · run fails 5 times", "and no attempt succeeds."),
        (["bad"] * 5 + [None], 2, "2 messages to worker · run fail", "until an attempt succeeds."),
    ],
)
def test_a_poison_message_says_whether_an_attempt_succeeds(errors, n_messages, start, ending):
    runs = [(100 * nth + 5, 50, error) for nth, error in enumerate(errors)]
    finding = deliver("pattern.poison_message", *runs, n_messages=n_messages).find()
    assert finding.message.startswith(start)
    assert finding.details[0].endswith(ending)


def fall_behind(n=20, pace_ms=200, step_ms=400, work_ms=400, *, is_linked=True):
    scene = Scene("pattern.backlog")
    for nth in range(n):
        named = {"messaging.destination.name": "mail", "messaging.message.id": f"m{nth}"}
        sent = scene.add(WEB, "send", PRODUCER, pace_ms * nth, 1, None, named)
        scene.add(
            WORKER, "run", CONSUMER, step_ms * nth + 1, work_ms, sent if is_linked else None, named
        )
    return scene


@pytest.mark.parametrize(
    ("options", "n_waiting"),
    [
        ({}, 15),
        ({"is_linked": False}, 15),
        ({"n": 15}, 10),
        ({"n": 14}, None),
        ({"pace_ms": 400}, None),
        ({"work_ms": 200}, 15),
        ({"work_ms": 150}, None),
        ({"work_ms": 5000}, None),
    ],
)
def test_ten_messages_that_wait_a_second_for_a_busy_consumer_are_a_backlog(options, n_waiting):
    found = [finding.evidence["messages"] for finding in fall_behind(**options).find_all()]
    assert found == ([n_waiting] if n_waiting else [])


def stop(consumers, pace_ms=1000, queues=("mail",)):
    """Each letter is the service that processes a message; `-` is none."""
    scene = Scene("pattern.backlog")
    for queue in queues:
        for nth, service in enumerate(consumers):
            named = {"messaging.destination.name": queue}
            sent = scene.add(WEB, "send", PRODUCER, pace_ms * nth, 1, None, named)
            if service != "-":
                scene.add(host(service), "run", CONSUMER, pace_ms * nth + 2, 9, sent, named)
    return scene


@pytest.mark.integration
@pytest.mark.parametrize(
    ("consumers", "pace_ms", "is_found"),
    [
        ("a" * 5 + "-" * 10, 1000, True),
        ("a" * 4 + "-" * 10, 1000, False),
        ("a" * 5 + "-" * 9, 1000, False),
        ("a" * 5 + "-" * 10, 600, False),
        ("-a" * 5 + "-" * 10, 1000, True),
        ("--a" * 5 + "-" * 10, 1000, False),
        ("a" * 5 + "b" * 10, 1000, False),
        ("a" * 5 + "-" * 8 + "bb", 1000, False),
        ("b" + "a" * 9 + "b" * 10, 1000, False),
        ("b" + "a" * 9 + "-" * 9 + "b", 1000, True),
        ("-" * 15, 1000, False),
    ],
)
def test_a_consumer_has_stopped_if_nobody_takes_over_its_messages(consumers, pace_ms, is_found):
    assert stop(consumers, pace_ms).is_found() == is_found


def test_a_stopped_consumer_is_one_finding_for_all_its_queues():
    finding = stop("a" * 5 + "-" * 10, queues=("mail", "sms")).find()
    assert finding.headline == "a stopped processing mail"
    assert finding.details[0].startswith("It had processed 5, and web goes on sending")
    assert finding.details[1] == "It also stopped processing sms."


def test_the_queries_below_a_queue_give_the_size_that_its_uneven_times_do_not():
    def measure(*, has_queries):
        scene = Scene("pattern.queue")
        for asked, granted, released in list_turns(60, 5, LENGTHS, 2):
            span = scene.add(WEB, "load", INTERNAL, asked, released - asked)
            if has_queries:
                scene.query(span, granted, released - granted - 1, "SELECT a FROM t")
                scene.add(WEB, "log", INTERNAL, asked, 1, span)
        return scene.find().evidence["servers"]

    assert (measure(has_queries=False), measure(has_queries=True)) == (None, 5)


@pytest.mark.parametrize(("system", "is_found"), [("rq", False), ("kafka", True)])
def test_jobs_that_are_enqueued_at_once_are_a_batch_but_messages_are_not(system, is_found):
    scene = fall_behind(pace_ms=1)
    for span in scene.spans:
        span.attributes["messaging.system"] = system
    assert scene.is_found() == is_found


def test_each_queue_of_a_consumer_has_its_own_backlog():
    mail, sms = fall_behind(), fall_behind()
    for span in sms.spans:
        span.attributes["messaging.destination.name"] = "sms"
    assert mail.find().identity != sms.find().identity
