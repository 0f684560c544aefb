"""Changes that are easy to miss, and systems of unusual shapes."""

from __future__ import annotations

import random

import pytest
from tests.support.field_worlds import (
    CLIENT,
    CONSUMER,
    INTERNAL,
    MS,
    PRODUCER,
    SERVER,
    T0,
    US,
    Machine,
    S,
    World,
    host,
)
from tests.support.incident_worlds import Period, compare, place
from tests.support.properties import count_examples, draw_seeds

import spanproof

pytestmark = pytest.mark.integration

API = host("api")
CPU = "k8s.pod.cpu_limit_utilization"


def why(request, n=200):
    """`request(world, start, is_during)` adds the spans of one request."""
    worlds = World(1), World(2)
    for is_during, world in enumerate(worlds):
        for nth in range(n):
            request(world, T0 + (is_during * n + nth) * 10 * S, is_during)
    return spanproof.why(before=worlds[0].table, during=worlds[1].table, config=False)


def test_a_program_that_calls_no_other():
    def request(world, at, is_during):
        end = at + (10 + 50 * is_during) * MS
        world.span(API, "render", INTERNAL, at, end, world.span(API, "GET /", SERVER, at, end + MS))

    assert place(why(request)) == ("api", "api-1", "render", "own_time")


@pytest.mark.parametrize(("factor", "spread"), [(1.3, 0.3), (1.45, 0.7)])
def test_a_shift_within_the_usual_spread(factor, spread):
    def request(world, at, is_during):
        duration = 100 * MS * factor**is_during * world.chance.lognormvariate(0, spread)
        world.span(API, "GET /", SERVER, at, at + int(duration))

    assert place(why(request, 600)) == ("api", "api-1", "GET /", "own_time")


def test_errors_that_were_frequent_already():
    def request(world, at, is_during):
        error = "no" if world.chance.random() < (0.45, 0.85)[is_during] else None
        world.span(API, "GET /", SERVER, at, at + MS, error=error)

    assert why(request).suspects[0].kind == "errors"


def test_one_stall_among_the_many_calls_of_a_request():
    def request(world, at, is_during):
        root, stalls = world.span(API, "GET /", SERVER, at, at), is_during and at // S % 100 == 0
        for nth in range(200):
            end = root.end + (5 * S if stalls and nth == 7 else 50 * US)
            root.end = world.span(API, "get", CLIENT, root.end, end, root).end

    assert place(why(request, 50))[2:] == ("get", "own_time")


def test_many_harmless_shifts_hide_no_incident():
    machines = [host(f"part{chr(97 + nth)}") for nth in range(14)]

    def request(world, at, is_during):
        root = world.span(API, "GET /", SERVER, at, at + S)
        for machine in machines:
            added = 8 * S * (at // S % 250 == 0) if machine is machines[-1] else 5 * MS
            end = root.end + 10 * MS + is_during * added
            root.end = world.span(machine, "work", SERVER, root.end, end, root).end

    assert [suspect.service for suspect in why(request).suspects] == ["partn"]


def test_many_replicas_raise_no_alarm():
    machines = [Machine("api", {"service.instance.id": f"pod{nth}"}) for nth in range(300)]
    for seed in range(count_examples(10)):
        draw = random.Random(seed)

        def request(world, at, _is_during, draw=draw):
            duration = int(20 * MS * draw.lognormvariate(0, 1.2))
            world.span(draw.choice(machines), "GET /", SERVER, at, at + duration)

        assert not why(request, 900).changed


def test_one_pause_is_a_note():
    good, bad = Period(1), Period(2)
    for span in [span for span in bad.spans if span.name == "GET /cart"][50:53]:
        span.end += 9 * S
    report = spanproof.why(before=good.table, during=bad.table, config=False)
    assert not report.changed
    assert report.notes[0].startswith("3 requests took over 10 times as long")


def test_a_backlog_behind_a_link():
    def request(world, at, is_during):
        sent = world.span(API, "send", PRODUCER, at, at + MS)
        start = sent.end + MS + is_during * (at - T0) // 100
        world.span(host("worker"), "process", CONSUMER, start, start + MS, link=sent)

    assert place(why(request)) == ("worker", "worker-1", "process", "queue")


def test_a_slow_query_in_a_new_route_is_the_cause():
    def request(world, at, is_during):
        world.span(API, "GET /", SERVER, at, at + MS)
        if is_during and (at - T0) % (50 * S) == 0:
            entry = world.span(API, "GET /export", SERVER, at + S, at + 2 * S)
            query = world.span(API, "SELECT", CLIENT, at + S + MS, at + 2 * S - MS, entry)
            query.attributes = {"db.system": "postgresql", "db.statement": "SELECT * FROM orders"}

    assert "comes from api-1: pattern.slow_query: " in repr(why(request))


def test_a_constant_lag_is_a_note():
    report = compare(offsets={"mail-1": 120 * S})
    assert not report.changed
    assert "a backlog or a clock offset" in report.notes[0]


def test_parallel_answers_without_client_spans():
    def request(world, at, is_during):
        root = world.span(API, "GET /", SERVER, at, at + (110 + 250 * is_during) * MS)
        for name in ("a", "b", "c", "d"):
            world.span(host(name), "work", SERVER, at + MS, at + 101 * MS, root)

    assert place(why(request)) == ("api", "api-1", "GET /", "own_time")


def test_a_client_span_of_another_process_has_its_own_clock():
    def request(world, at, is_during):
        root = world.span(API, "GET /", SERVER, at, at + 22 * MS)
        database = host("database", offset_ns=20 * MS * is_during)
        world.span(database, "query", CLIENT, at + MS, at + 21 * MS, root)

    assert not why(request).changed


def test_lost_context_is_not_a_dead_service():
    good, bad = Period(1), Period(2)
    for span in bad.spans:
        if span.name == "GET /stock/items":
            span.parent, span.trace = None, bad.chance.randbytes(16)
        elif span.name == "SELECT":
            span.trace = span.parent.trace
    report = spanproof.why(before=good.table, during=bad.table, config=False)
    assert "lose their trace context" in report.suspects[0].summary


def test_a_kind_of_request_that_stops():
    report = compare(export_share=1.0, before={"export_share": 0.3})
    assert report.headline.endswith("so it has stopped")


def test_new_instances_keep_the_baseline_of_their_operation():
    def request(world, at, is_during):
        attributes = {"service.instance.id": f"pod{is_during}", "service.version": f"{is_during}.0"}
        error = "no" if is_during else None
        world.span(Machine("api", attributes), "GET /", SERVER, at, at + MS, error=error)

    (suspect,) = why(request).suspects
    assert "against 0 of 200" in suspect.summary
    assert (suspect.attribute[:2], suspect.good.failed) == (("service.version", "1.0"), False)


@pytest.mark.parametrize("with_context", [True, False])
def test_errors_whose_messages_never_repeat(with_context):
    good, bad = Period(1), Period(2)
    good.logs = []
    bad.logs = [
        (span, 17, f"user {''.join(bad.chance.sample('abcdefghij', 8))} not found")
        for span in bad.spans
        if span.name == "GET /stock/items"
    ]
    before, during = (each.mixed(with_context=with_context) for each in (good, bad))
    (suspect,) = spanproof.why(before=before, during=during, config=False).suspects
    assert (suspect.service, suspect.kind) == ("stock", "log")


def test_a_full_cpu_in_all_replicas_names_none():
    before, during = ({(pod, CPU): share for pod in ("cart-1", "cart-2")} for share in (0.2, 0.98))
    report = compare({"gauges": before}, gauges=during, slow={"cart-1": S, "cart-2": S})
    assert place(report) == ("cart", None, "GET /cart/items", "resource")


@pytest.mark.parametrize(
    ("metric", "before", "during"),
    [(CPU, 0.2, 0.55), ("k8s.pod.cpu.utilization", 0.2, 0.95), ("process.cpu.utilization", 2, 3)],
)
def test_a_cpu_that_is_not_full_and_slows_nothing(metric, before, during):
    key = "stock-1", metric
    assert not compare({"gauges": {key: before}}, gauges={key: during}).changed


@pytest.mark.extended
@pytest.mark.parametrize("seed", draw_seeds(12))
def test_broken_traces_get_an_answer(seed):
    draw, periods = random.Random(seed), (Period(1, 25), Period(2, 25, down=("cart-1",)))
    for period in periods:
        for span in draw.sample(period.spans, 40):
            name, value = draw.choice(
                [
                    ("parent", draw.choice([None, span, *period.spans])),
                    ("trace", draw.choice([b"", draw.choice(period.spans).trace])),
                    ("id", draw.choice(period.spans).id),
                    ("kind", draw.randrange(6)),
                    ("end", draw.choice([span.start, span.start - S, 2**63 - 1])),
                    ("link", draw.choice(period.spans)),
                ]
            )
            setattr(span, name, value)
    before, during = (period.mixed() for period in periods)
    whole = spanproof.Mixed.concat([before, during])
    for report in (
        spanproof.why(before=before, during=during, config=False),
        spanproof.why(whole, config=False),
        spanproof.why(whole, by="service.instance.id", config=False),
    ):
        assert report.headline in report.text()
        assert report.html()


@pytest.mark.parametrize(
    ("slow", "as_before", "blamed"),
    [("ax bx", "ay", "x"), ("ax ay", "bx", "a"), ("ax xy", "ay", "x"), ("ax", "ay bx", "x")],
)
def test_the_other_links_decide_which_end_of_a_slow_link_is_blamed(slow, as_before, blamed):
    """These are the rows of the table in why/timing.py; "ax" is the link from a to x."""

    def request(world, at, is_during):
        for link in f"{slow} {as_before}".split():
            caller, callee = map(host, link)
            way = 40 * MS if is_during and link in slow else MS
            call = world.span(caller, f"ask {link}", CLIENT, at, at + 2 * way + 5 * MS)
            world.span(callee, "answer", SERVER, at + way, at + way + 5 * MS, call)

    assert [(each.service, each.kind) for each in why(request, 40).suspects] == [(blamed, "gap")]
