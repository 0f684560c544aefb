"""`why` names who causes a wait, what places share, and what is no service's fault."""

from __future__ import annotations

import heapq
import re
from functools import cache

import numpy as np
import pytest
from tests.support.contended_shop import Shop, compare
from tests.support.field_worlds import CLIENT, MS, SERVER, T0, S, World, host
from tests.support.properties import draw_seeds

import spanproof
from spanproof.diagnosis.why.overlaps import Stretches, Waits
from spanproof.table import views

pytestmark = pytest.mark.integration

POOL, WORKERS = {"n_connections": 2, "upload_ns": 500 * MS}, {"n_workers": 1}
CASES = {  # the setting of both periods, the fault; the service, the operation, and the headline
    "flooded pool": (
        POOL,
        {"rates": {"/export": 3}},
        "app",
        "GET /export",
        "export holds the conn",
    ),
    "slow holder of a pool": (
        {"n_connections": 2, "rates": {"/export": 1}},
        {"upload_ns": 1500 * MS},
        "app",
        "POST files/upload",
        "meanwhile GET /export holds the connections",
    ),
    "blocked worker": (
        WORKERS | {"rates": {"/export": 0.8}},
        {"export_ns": 600 * MS},
        "app",
        "GET /export",
        "meanwhile GET /export occupies the workers",
    ),
    "paused process": ({}, {"pause_ns": 500 * MS}, "app", None, "the process stands still"),
    "flooded consumer": (
        {},
        {"n_newsletters": 18},
        "worker",
        "run newsletter",
        "occupies the cons",
    ),
    "lock of a task": ({}, {"locker": "task"}, "cron", "recount", "recount holds a lock on stock"),
    "lock without spans": ({}, {"locker": "untraced"}, "app", "UPDATE", "holder has no span"),
    "slow link": ({}, {"link_ns": 25 * MS}, "app", None, "app to postgresql .* worker do not$"),
    "slow database": ({}, {"database_ns": 25 * MS}, "app", None, "app, worker to postgresql"),
    "lost index": ({}, {"orders_ns": 80 * MS}, "app", "SELECT id, total", "FROM orders"),
    "growing table": ({}, {"orders_growth": 0.01}, "app", "SELECT id, total", "keeps growing"),
    "cache": ({}, {"hit_rate": 0.1}, "app", "GET /books", "hit rate of its cache in redis fell"),
    "refusals": ({}, {"refusal": (401, 0.6)}, "app", None, "answers HTTP 401"),
    "tenant": ({}, {"heavy_share": 0.5}, "app", "GET /search", "tenant.id=globex"),
    "dead callee": ({}, {"pricing": "down"}, "pricing", None, "does not answer"),
    "dead consumer": (
        {},
        {"has_consumer": False},
        "worker",
        None,
        "messages are sent.*against 0 of",
    ),
}


@cache
def answer(case):
    both, fault, *_expected = CASES[case]
    return compare(both, **fault)


@pytest.mark.extended
@pytest.mark.parametrize("case", CASES)
def test_the_culprit_is_named_first(case):
    service, operation, words = CASES[case][2:]
    first = (report := answer(case)).suspects[0]
    assert first.service == service, report
    assert (first.operation or "").startswith(operation or ""), report
    assert re.search(words, report.headline), report
    assert not {"edge", "pricing"} & {each.service for each in report.suspects[1:]}, report


def test_new_redirects_are_a_change():
    assert "HTTP 302" in compare(refusal=(302, 0.6)).headline


def test_victims_follow_their_holder():
    (first, *_others) = answer("flooded pool").suspects
    assert first.consequences[0].startswith("app-1: own time of connect")
    assert first.time_share > 0.5


def test_each_mechanism_has_its_own_advice():
    cases = [*CASES, "lost index", "lock without spans"]
    advice = {case: answer(case).suspects[0].advice for case in cases}
    assert len(set(advice.values())) == len(advice)
    assert "orders may lack an index" in advice["lost index"]
    assert "which session blocks" in advice["lock without spans"]


def test_a_worker_s_holder_is_measured_by_all_its_requests():
    (holding, *_waits) = answer("blocked worker").suspects[0].consequences
    assert re.search(r"each run does so for 6\d\d ms, against 4\d\.\d ms", holding)


def test_a_tenant_s_parameter_is_named_too():
    assert "url.query.limit=4000" in answer("tenant").suspects[0].summary


@pytest.mark.parametrize(
    "query",
    ["jwt=s3cr3tV4lu3abcdef", "user%5Bpassword%5D=hunter", "sessionid=4711", "u=me%40example.org"],
)
def test_a_parameter_that_may_be_private_is_not_named(query):
    during = Shop(2, heavy_share=0.5)
    for span in (each for each in during.spans if each.attributes.get("url.query") == "limit=4000"):
        span.attributes["url.query"] = query
    report = spanproof.why(before=Shop(1).table, during=during.table, config=False)
    assert report.suspects[0].summary.endswith("(with tenant.id=globex)")


def test_a_write_that_a_release_adds_is_no_cache_miss():
    during = Shop(2, hit_rate=1)
    for read in [span for span in during.spans if span.attributes.get("db.statement") == "GET ?"]:
        attributes = read.attributes | {"db.statement": "SET ? ?"}
        during.span(
            read.on,
            "SET",
            CLIENT,
            read.end,
            read.end + MS // 10,
            read.parent,
            attributes=attributes,
        )
    report = spanproof.why(before=Shop(1, hit_rate=1).table, during=during.table, config=False)
    assert "now calls SET ? on redis" in report.headline


def record_retries(behind_ns=0, slow_ns=0, n_workers=1):
    """Six calls a second, of 40 ms, each with up to six attempts of 600 ms."""
    world, free = World(behind_ns + slow_ns), [T0 + behind_ns] * n_workers
    shop, pricing = host("shop"), host("pricing")
    starts = range(T0, T0 + 30 * S, S // 6)
    due = [(at, at, 1, world.span(shop, "GET /books", SERVER, at, 0)) for at in starts]
    while due:
        at, first, attempt, root = heapq.heappop(due)
        begin = max(at + MS, heapq.heappop(free))
        heapq.heappush(free, end := begin + world.chance.randint(35 * MS, 45 * MS) + slow_ns)
        root.end = min(end + MS, at + 600 * MS)
        root.error = "timed out" if root.end < end else None
        call = world.span(shop, "GET", CLIENT, at, root.end, root, error=root.error)
        world.span(pricing, "GET /price", SERVER, begin, end, call)
        if root.error and attempt < 6:
            heapq.heappush(due, (root.end + MS, first, attempt + 1, root))
    return world.table


def test_retries_that_alone_keep_a_service_overloaded_are_the_cause():
    report = spanproof.why(before=record_retries(), during=record_retries(4 * S), config=False)
    assert [each.service for each in report.suspects] == ["shop"], report
    assert "retries calls to pricing, with 6.0 attempts for each" in report.headline
    assert report.headline.endswith("; without the retries, pricing would keep up")
    assert report.suspects[0].advice.startswith("stop the retries")


def test_retries_of_a_service_that_is_slow_by_itself_only_add_to_it():
    before, during = (record_retries(slow_ns=ns, n_workers=99) for ns in (0, S))
    report = spanproof.why(before=before, during=during, config=False)
    assert [each.service for each in report.suspects] == ["pricing"], report
    assert report.headline.endswith("meanwhile shop retries, with 6.0 attempts for each call")


@pytest.mark.parametrize(
    ("users", "first"), [(200, "reports"), (0, None)], ids=["a job", "a load test"]
)
def test_a_program_that_floods_a_service_beside_its_users_is_named(users, first):
    def record(n_reports):
        world, stock = World(n_reports), host("stock")
        for name, n in (("reports", n_reports), ("web", users)):
            for nth in range(n):
                at = T0 + nth * 30 * S // n
                root = (
                    world.span(host(name), "GET /", SERVER, at, at + 20 * MS)
                    if name == "web"
                    else None
                )
                call, answer = world.call(host(name), stock, at, root)
                if world.chance.random() > 300 / (n_reports + users):
                    answer.attributes["http.status_code"] = call.attributes["http.status_code"] = (
                        429
                    )
                    call.error = ""
        return world.table

    report = spanproof.why(before=record(40), during=record(1000), config=False)
    assert [each.service for each in report.suspects] == [first], report


def test_a_statement_that_waits_first_does_not_hold_the_lock():
    def record(is_locked):
        world, app = World(is_locked), host("app")
        for nth, at in enumerate(range(T0, T0 + 30 * S, S // 8)):
            statement = (
                "UPDATE seats SET taken = 1",
                "SELECT * FROM seats",
                "SELECT * FROM shows",
            )[nth % 3]
            waits = is_locked and "seats" in statement and 120 <= nth < 160
            end = (T0 + 21 * S if waits else at) + world.chance.randint(MS, 2 * MS)
            root = world.span(app, f"GET /{nth % 3}", SERVER, at, end + MS)
            attributes = {"db.system": "mysql", "db.statement": statement}
            world.span(app, "query", CLIENT, at, end, root, attributes=attributes)
        return world.table

    report = spanproof.why(before=record(False), during=record(True), config=False)
    assert "waits for a lock whose holder has no span" in report.headline


def test_a_smaller_pool_has_no_holder():
    report = compare({"upload_ns": 600 * MS, "rates": {"/export": 1}}, n_connections=1)
    assert (report.suspects[0].kind, report.suspects[0].operation) == ("queue", "connect")


def test_a_smaller_pool_has_no_holder_even_if_the_mix_changes():
    report = compare(
        {"upload_ns": 400 * MS, "rates": {"/export": 0.8}}, n_connections=1, rates={"/export": 2}
    )
    assert report.suspects[0].operation == "connect", report


def test_a_surge_is_no_service_s_fault():
    report = compare(WORKERS, traffic=5)
    assert [(each.service, each.kind) for each in report.suspects] == [(None, "mix")], report
    assert "traffic rose" in report.headline


def test_a_fault_during_a_surge_is_still_named():
    assert (
        compare(traffic=2, orders_ns=80 * MS).suspects[0].operation.startswith("SELECT id, total")
    )


@pytest.mark.parametrize(
    ("fault", "note"),
    [
        ({}, ""),
        ({"traffic": 2}, "traffic rose"),
        ({"pricing": "unsampled"}, "pricing answers as before"),
        ({"traffic": 2.5, "refusal": (404, 0.6)}, "serves as many others as before"),
    ],
    ids=str,
)
def test_a_harmless_change_is_at_most_a_note(fault, note):
    report = compare(**fault)
    assert report.exit_status == 0, report
    assert note in " ".join(report.notes)


def test_a_different_mix_behind_a_proxy_blames_no_service():
    report = compare({"upload_ns": 200 * MS}, rates={"/export": 3, "/books": 1})
    assert [(each.service, each.operation) for each in report.suspects] == [(None, "GET /export")]


def test_a_fault_shows_through_a_sampler_that_prefers_slow_traces():
    during = Shop(2, orders_ns=300 * MS)
    during.keep(lambda root: root.end - root.start > 200 * MS or root.trace[0] < 30)
    report = spanproof.why(before=Shop(1).table, during=during.table, config=False)
    assert report.suspects[0].operation.startswith("SELECT id, total")


@pytest.mark.parametrize(
    ("is_declared", "failing", "status"),
    [(True, 0.03, 0), (True, 0.3, 1), (False, 0.03, 3), (False, 0.15, 1)],
)
def test_a_sampler_that_keeps_all_failures_and_fewer_successes(is_declared, failing, status):
    def record(share, threshold, kept):
        world, states = World(threshold), []
        for at in range(T0, T0 + 100 * S, 50 * MS):
            error = "timeout" if world.chance.random() < share else None
            if error or world.chance.random() < kept:
                world.span(host("web"), "GET /", SERVER, at, at + 20 * MS, error=error)
                states.append(f"a=b,ot=rv:1;th:{0 if error else threshold}" * is_declared)
        return world.table.with_columns("spans", {"trace_state": views.strings(states)})

    before, during = record(0.03, "8", 1 / 2), record(failing, "f", 1 / 16)
    report = spanproof.why(before=before, during=during, config=False)
    assert report.exit_status == status, report
    assert "sampling" in report.notes[0]


def record_ten_services(n, factor):
    world = World(3)
    for nth in range(n):
        at, slower = T0 + nth * S, factor if nth >= 0.6 * n else 1
        end = at + int((nth % 10 + 1) * 10 * MS * slower * world.chance.uniform(0.9, 1.1))
        world.span(host(f"service-{nth % 10}"), "GET /", SERVER, at, end)
    return spanproof.why(world.table, config=False)


@pytest.mark.parametrize(("n", "factor", "status"), [(120, 4, 1), (120, 1, 0)])
def test_all_requests_are_tested_together(n, factor, status):
    report = record_ten_services(n, factor)
    assert report.exit_status == status, report
    assert not status or abs(report.moment_ns - (T0 + 72 * S)) <= 3 * S


def test_where_no_test_could_be_significant_the_answer_is_unknown():
    world = World()
    for at in range(T0, T0 + 22 * S, S):
        world.span(host("web"), "GET /", SERVER, at, at + world.chance.randint(9, 11) * MS)
    report = spanproof.why(world.table, config=False)
    assert (report.exit_status, report.too_few) == (
        3,
        "no test of these 22 requests could be significant",
    )


@pytest.mark.parametrize("seed", draw_seeds(5))
def test_overlaps_equal_those_counted_tick_by_tick(seed):
    chance = np.random.default_rng(seed)

    def draw(n):
        start = chance.integers(0, 60, n)
        return Stretches(chance.integers(0, 3, n), start, start + chance.integers(1, 25, n))

    def spread(stretches):
        ticks = np.zeros((stretches.start.size, 3, 90))
        for nth, (resource, start, end) in enumerate(zip(*stretches, strict=True)):
            ticks[nth, resource, start:end] = 1
        return ticks

    waits, holds = draw(8), draw(12)
    waiting = spread(waits).sum(axis=0) / spread(waits).sum()
    assert Waits(waits).measure_overlaps(holds) == pytest.approx(
        (spread(holds) * waiting).sum(axis=(1, 2))
    )
    assert Waits(waits).measure_cover(holds) == pytest.approx(
        (spread(holds).any(axis=0) * waiting).sum()
    )
