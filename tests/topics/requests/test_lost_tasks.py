"""Tasks that start just after their request, the parts of one lost query, and the advice."""

import random
from itertools import pairwise

import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, SERVER, Machine
from tests.support.parts import differences
from tests.support.properties import count_examples
from tests.support.request_worlds import asks
from tests.support.rule_scenes import WEB, Scene, at_line
from tests.support.spelled import Spelled

import spanproof
from spanproof.topics.requests.lost.followers import ROOTS_MAX

GO, JAVA, RUST = (
    Machine("web", {"telemetry.sdk.language": name}) for name in ("go", "java", "rust")
)
OTELSQL = "github.com/XSAM/otelsql"
UPTRACE = "github.com/uptrace/opentelemetry-go-extra/otelsql"
TRACING = {"busy_ns": 1, "idle_ns": 1}


def arrivals(n=12, pace_ms=500, seed=0):
    chance = random.Random(seed)
    return [pace_ms * nth + chance.randrange(pace_ms // 2) for nth in range(n)]


def spawn(starts, after_ms=3, path="/a", *, scene=None, every=1, kind=SERVER):
    """Each request takes 5 ms, and `after_ms` counts from its end."""
    scene = scene or Scene("propagation.lost")
    for nth, start in enumerate(starts):
        scene.serve(start, 5, path).kind = kind
        if nth % every == 0:
            scene.add(WEB, "put", CLIENT, start + 5 + after_ms, 15)
    return scene


def add_roots(scene, starts):
    for start in starts:
        scene.add(WEB, "put", CLIENT, start, 15)
    return scene


@pytest.mark.parametrize(
    ("n", "options", "n_lost"),
    [
        (12, {"after_ms": 0}, 12),
        (12, {"after_ms": 39}, 12),
        (12, {"after_ms": 40}, 12),
        (3, {}, 3),
        (2, {}, None),
        (24, {"every": 3}, 8),
        (12, {"kind": CONSUMER}, None),
    ],
)
def test_a_task_that_starts_just_after_its_request_is_lost(n, options, n_lost):
    found = spawn(arrivals(n), **options).find_all()
    assert [one.evidence["roots"] for one in found] == ([n_lost] if n_lost else [])


def test_a_task_is_the_same_finding_inside_its_request_and_after_it():
    inside, after = (spawn(arrivals(), after_ms).find() for after_ms in (-2, 3))
    assert (inside.impact.revision, after.impact.revision) == (1, 1)
    assert inside.identity == after.identity


@pytest.mark.parametrize(("n_roots", "revision"), [(ROOTS_MAX - 1, 1), (ROOTS_MAX, 3)])
def test_only_a_crowd_of_tasks_after_a_request_is_newer_than_the_release(n_roots, revision):
    scene = spawn(arrivals())
    add_roots(scene, [start + 8 for start in arrivals() for _ in range(n_roots - 1)])
    assert scene.find().impact.revision == revision


def test_a_task_of_two_routes_is_one_finding_that_names_both():
    scene = spawn(arrivals(), -2)
    finding = spawn([start + 260 for start in arrivals()], 3, "/b", scene=scene).find()
    assert finding.evidence["roots"] == 24
    assert finding.details == ("It occurs in 2 routes: GET /a, GET /b.",)
    assert finding.identity == spawn(arrivals(), -2).find().identity


@pytest.mark.parametrize("after_ms", [-2, 3])
def test_other_roots_of_the_same_name_do_not_hide_a_task(after_ms):
    scene = add_roots(spawn(arrivals(), after_ms), [start + 150 for start in arrivals()])
    assert scene.find().evidence["roots"] == 12


def test_a_few_of_many_roots_after_a_few_of_many_requests_are_not_enough():
    scene = spawn(arrivals(60), every=2)
    assert scene.is_found()
    assert not add_roots(scene, range(400, 30_000, 500)).is_found()


@pytest.mark.parametrize(
    ("ticks", "is_found"),
    [
        (range(8, 20_000, 1000), True),  # nothing tells this from a task
        (range(8, 20_000, 250), False),
        (range(8, 30_000, 1000), False),
    ],
)
def test_a_timer_in_step_with_the_requests_shows_in_its_other_ticks(ticks, is_found):
    scene = Scene("propagation.lost")
    for start in range(0, 20_000, 1000):
        scene.serve(start, 5)
    assert add_roots(scene, ticks).is_found() == is_found


def test_a_timer_is_steadier_than_the_requests_that_it_seems_to_follow():
    scene, chance = Scene("propagation.lost"), random.Random(0)
    for start in range(0, 20_000, 1000):
        scene.serve(start + chance.randrange(20), 5)
    assert not add_roots(scene, range(30, 20_000, 1000)).is_found()


@pytest.mark.parametrize("seed", range(count_examples(12)))
def test_a_worker_that_is_busy_at_the_same_times_as_the_server_is_no_finding(seed):
    scene, chance = Scene("propagation.lost"), random.Random(seed)
    for burst in range(0, 100_000, 20_000):
        for _ in range(30):
            scene.serve(burst + chance.randrange(2000), 3, chance.choice(("/a", "/b", "/c")))
        add_roots(scene, [burst + chance.randrange(2000) for _ in range(10 + 5 * seed)])
    assert not scene.is_found()


@pytest.mark.parametrize(
    ("statement", "is_found"), [("SELECT a FROM t", True), ("ROLLBACK", False)]
)
def test_a_pool_may_reset_a_connection_after_the_request(statement, is_found):
    scene = spawn(arrivals())
    for root in scene.spans[1::2]:
        root.attributes |= {"db.system.name": "postgresql", "db.query.text": statement}
    assert scene.is_found() == is_found


def lose(*names, on=GO, library=OTELSQL, about=None):
    """Each request has a root of each name. Those with "query" in it have the statement."""
    scene = Scene("propagation.lost")
    for start in arrivals():
        scene.serve(start, 20, on=on)
        for nth, name in enumerate(names):
            own = {"db.system.name": "mysql"} | (about or {})
            own |= {"db.query.text": "SELECT a FROM t"} if "query" in name else {}
            scene.add(on, name, CLIENT, start + 1 + nth, 1, None, own, library=library)
    return scene


@pytest.mark.parametrize(
    "names",
    [
        ("sql.connector.connect", "sql.conn.reset_session", "sql.conn.query", "sql.rows"),
        ("sql.conn.query", "sql.conn.prepare", "sql.stmt.query"),
        ("sql.conn.begin_tx", "sql.conn.query", "sql.tx.commit"),
    ],
)
def test_one_lost_query_is_one_finding(names):
    assert lose(*names).find().message.startswith("12 spans like SELECT a FROM t in")


@pytest.mark.parametrize(
    ("library", "names"),
    [(OTELSQL, ("sql.conn.begin_tx", "sql.tx.commit")), (UPTRACE, ("db.Begin", "tx.Commit"))],
)
def test_a_transaction_that_alone_lacks_its_context_is_one_finding(library, names):
    finding = lose(*names, library=library).find()
    assert finding.message.startswith("12 transactions in web")
    assert "db.BeginTx(ctx" in finding.advice
    assert "BeginTx" not in lose(names[1], library=library).find().advice


def test_the_route_with_the_most_cases_is_named():
    scene = spawn(arrivals(), path="/common")
    for start in arrivals(6):
        scene.serve(start + 260, 5, "/rare")
        scene.add(WEB, "put", CLIENT, start + 266, 90)
    finding = scene.find()
    assert finding.evidence["roots"] == 18
    assert "/common" in finding.message


@pytest.mark.parametrize(("after_ms", "is_found"), [(99, True), (249, True), (250, False)])
def test_a_task_may_start_late(after_ms, is_found):
    assert spawn(arrivals(12, 3000), after_ms).is_found() == is_found


def leave_bursts(starts):
    """After each request, six inserts and an update without a parent."""
    scene, chance = Scene("propagation.lost"), random.Random(0)
    for start in starts:
        scene.serve(start, 15)
        delay = chance.randrange(20, 90)
        for nth, text in enumerate(["INSERT INTO t VALUES (?)"] * 6 + ["UPDATE u SET a = ?"]):
            about = {"db.system.name": "sqlite", "db.query.text": text}
            scene.add(WEB, text.split()[0], CLIENT, start + delay + 20 * nth, 4, None, about)
    return scene


def test_the_queries_of_a_task_without_a_span_are_one_finding():
    finding = leave_bursts(arrivals(30, 1500)).find()
    assert finding.evidence["roots"] == 180
    assert finding.details == ("The same requests also lose UPDATE u SET a = ?.",)


@pytest.mark.parametrize(
    ("others", "is_found"), [((0, 60_000), True), ((0,), False), ((60_000,), False)]
)
def test_steady_late_roots_are_a_timer_unless_the_process_runs_without_them(others, is_found):
    scene = spawn(range(10_000, 30_000, 1000), 80)
    for start in others:
        scene.serve(start, 5, "/other")
    assert scene.is_found() == is_found


@pytest.mark.parametrize("period_ms", [100, 200, 250])
def test_a_timer_that_writes_only_after_a_change_is_no_task(period_ms):
    scene = Scene("propagation.lost")
    for start in arrivals(30, 3000):
        scene.serve(start, 5)
        add_roots(scene, [(start + 45) // period_ms * period_ms + period_ms])
    assert not scene.is_found()


def test_a_long_poll_that_each_request_ends_is_no_task():
    scene, starts = Scene("propagation.lost"), arrivals(20, 3000)
    for start, following in pairwise(starts):
        scene.serve(start, 5)
        scene.add(WEB, "receive", CLIENT, start + 80, following - start - 1)
    assert not scene.is_found()


def test_the_receipt_of_a_job_is_no_task_of_the_request_that_queued_it():
    scene = spawn(starts := arrivals(20, 3000), 80)
    assert scene.is_found()
    for start in starts:
        scene.add(WEB, "process", CONSUMER, start + 20, 60)
    assert not scene.is_found()


def test_a_task_is_named_with_its_own_line_whether_or_not_its_call_fills_it():
    scene = Scene("propagation.lost")
    for nth, start in enumerate(arrivals()):
        scene.serve(start, 40).attributes |= at_line(1)
        task = scene.add(WEB, "send_mail", INTERNAL, start + 1, 20, None, at_line(2))
        scene.get(task, start + 1, 20 if nth % 3 else 5).attributes |= at_line(3)
    finding = scene.find()
    assert "like send_mail in" in finding.message
    assert str(finding.source) == "views.py:2"


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ({}, "db.QueryContext(ctx"),
        ({"library": "gorm.io/plugin/opentelemetry"}, "db.WithContext(ctx)"),
        ({"library": "github.com/uptrace/bun"}, "not context.Background()"),
        ({"on": JAVA, "library": "org.springframework.boot"}, "ContextPropagatingTaskDecorator"),
        ({"on": JAVA, "library": "io.opentelemetry.jdbc"}, "Context.taskWrapping"),
        ({"on": RUST, "library": "app", "about": TRACING}, ".in_current_span()"),
        ({"on": RUST, "library": "app"}, ".with_current_context()"),
    ],
)
def test_the_advice_is_for_the_library_of_the_root(options, words):
    assert words in lose("query", **options).find().advice


@pytest.mark.parametrize("is_tower", [True, False])
def test_a_callee_with_the_middleware_of_tower_is_told_to_read_the_header(is_tower):
    web, api = Spelled("rust"), Spelled("rust")
    for start in arrivals():
        web.add("web", "GET", CLIENT, start, start + 10, None, asks("api/b"))
    api.spans = web.spans.copy()  # so that the ids go on
    for start in arrivals():
        about = TRACING | {"method": "GET", "uri": "/b"}
        request = api.add("api", "request", INTERNAL, start + 1, start + 9, None, about)
        if is_tower:
            api.note(request, "finished processing request", start + 9, {"status": "200"})
    del api.spans[: len(web.spans)]
    data = web.data + b"\n" + api.data.replace(b'"shop"', b'"api"')
    (finding,) = spanproof.check(data, only="propagation").findings
    advice = finding.advice
    assert ("TraceLayer" in advice, "set_text_map_propagator" in advice) == (is_tower, not is_tower)


@pytest.mark.integration
def test_parts_give_the_findings_of_the_whole(tmp_path):
    world = Spelled("go")
    for nth, start in enumerate(arrivals(24)):
        world.serve("/a" if nth % 2 else "/b", start, start + 5)
        world.query(OTELSQL, "SELECT a FROM t", start + 3 + nth % 2 * 5, start + 20, None)
    (file := tmp_path / "spans.json").write_bytes(world.data)
    assert world.findings("propagation.lost")[0].evidence["roots"] == 24
    assert differences(str(file), 3) == []
