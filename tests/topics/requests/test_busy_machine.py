"""Spans on which a probe has noted what a busy machine took are judged by their own time."""

import json

import pytest
from tests.support.field_worlds import CLIENT, INTERNAL, SERVER, host
from tests.support.request_worlds import Script

import spanproof
from spanproof.findings import Harm, Verdict

WEB = host("web")
NONE, MINOR, NAMED = [], [True], [False]


def busy(**times):
    return {f"spanproof.busy.{key}_ms": ms for key, ms in times.items() if ms}


def request(world, length, start=0, route="/a", **times):
    attributes = {"http.request.method": "GET", "http.route": route} | busy(**times)
    return world.add(WEB, f"GET {route}", SERVER, start, length, None, attributes)


def query(world, parent, start, length, text="SELECT a FROM b WHERE c = ?", more=(), **times):
    attributes = {"db.system.name": "postgresql", "db.query.text": text, **dict(more)}
    return world.add(
        WEB, text.split()[0], CLIENT, start, length, parent, attributes | busy(**times)
    )


def are_minor(world, rule):
    return [finding.harm is Harm.MINOR for finding in world.findings(f"pattern.{rule}")]


def list_notes(report):
    return [note for check in report.checks for note in check.assumed]


LENGTHS = [
    (1000, 0, 0, NAMED),
    (1000, 500, 0, NAMED),
    (1000, 501, 0, NONE),
    (1000, 0, 500, NAMED),
    (1000, 0, 501, MINOR),
    (1000, 200, 750, MINOR),
    (1000, 201, 750, NONE),  # the other thread has waited as long, and for its turn
    (1000, 10**15, 10**15, NONE),
]


@pytest.mark.parametrize(
    ("lost", "unclear", "expected"), [(0, 950, NAMED), (500, 450, NAMED), (501, 0, NONE)]
)
def test_a_query_is_slow_by_all_but_the_waits_for_a_processor(lost, unclear, expected):
    world, times = Script(0), {"lost": lost, "unclear": unclear}
    query(world, request(world, 1000, **times), 0, 1000, **times)
    assert are_minor(world, "slow_query") == expected


@pytest.mark.integration
@pytest.mark.parametrize("is_sampled", [False, True])
@pytest.mark.parametrize(("length", "lost", "unclear", "expected"), LENGTHS)
def test_a_gap_is_long_by_its_own_time(length, lost, unclear, expected, is_sampled):
    world = Script(0)
    root = request(world, length + 1, lost=lost + 1, unclear=unclear)
    if is_sampled:
        attributes = {"spanproof.sampled": "code"} | busy(lost=lost, unclear=unclear)
        world.add(WEB, "resize", INTERNAL, 0, length, root, attributes)
    query(world, root, length, 1, lost_before=lost, unclear_before=unclear)
    assert are_minor(world, "gap") == expected


def test_a_slow_query_is_not_hidden_by_the_delay_of_its_request():
    world = Script(0)
    query(world, request(world, 9000, lost=8000), 0, 900, lost=100)
    [finding] = world.findings("pattern.slow_query")
    assert finding.evidence["query_ns"] == 800 * 10**6


def test_one_clear_case_is_enough():
    world = Script(0)
    query(world, request(world, 1001), 1000, 1)
    query(world, request(world, 2001, 3000, unclear=1900), 5000, 1, unclear_before=1900)
    assert are_minor(world, "gap") == NAMED


@pytest.mark.parametrize(
    ("lost", "unclear", "callee", "expected"),
    [
        (200, 0, None, NAMED),
        (201, 0, None, NONE),
        (5, 280, None, NAMED),  # the server sleeps
        (50, 200, (160, 150), NAMED),
        (50, 200, (160, 151), NONE),  # it computes, and has a probe
        (190, 0, (290, 190), NAMED),  # both wait at the same time
    ],
)
def test_a_call_in_a_transaction_is_long_by_its_own_time(lost, unclear, callee, expected):
    world = Script(0)
    root = request(world, 400)
    call = {"http.request.method": "POST", "url.full": "http://mail/send"}
    query(world, root, 0, 1, "BEGIN")
    sent = world.add(WEB, "POST", CLIENT, 2, 300, root, call | busy(lost=lost, unclear=unclear))
    if callee:
        world.add(host("mail"), "POST /send", SERVER, 3, callee[0], sent, busy(lost=callee[1]))
    query(world, root, 310, 1, "COMMIT")
    assert are_minor(world, "call_in_transaction") == expected


@pytest.mark.parametrize(
    ("lost", "unclear", "expected"), [(0, 0, NAMED), (1600, 0, NONE), (0, 1600, NAMED)]
)
def test_reads_in_turn_are_slow_by_their_own_time(lost, unclear, expected):
    world = Script(0)
    root = request(world, 6100)
    for nth, name in enumerate(("users", "books", "prices")):
        call = {"http.request.method": "GET", "url.full": f"http://api/{name}"}
        world.add(
            WEB, "GET", CLIENT, 2001 * nth, 2000, root, call | busy(lost=lost, unclear=unclear)
        )
    assert are_minor(world, "serial_calls") == expected


@pytest.mark.integration
@pytest.mark.parametrize("rule", ["n_plus_one", "duplicate_query"])
@pytest.mark.parametrize(
    ("times", "expected"),
    [
        ({}, NONE),
        ({"lost_before": 200}, NONE),
        ({"lost_before": 201}, NAMED),
        ({"lost_before": 100, "unclear_before": 190}, NONE),  # its sleep is in doubt, as any is
    ],
)
def test_a_poll_pauses_by_itself(rule, times, expected):
    world = Script(0)
    root = request(world, 4000)
    for nth in range(12):
        query(world, root, 301 * nth, 1, more={"spanproof.query.values_hash": "1"}, **times)
    assert are_minor(world, rule) == expected


@pytest.mark.parametrize(("lost", "expected"), [(1, NAMED), (99, NONE)])
def test_a_few_calls_in_a_loop_are_slow_by_all_but_the_waits_for_a_processor(lost, expected):
    world = Script(0)
    root = request(world, 510, lost=5 * lost)
    for nth in range(5):
        query(world, root, 101 * nth, 100, lost=lost, unclear=99 - lost)
    assert are_minor(world, "n_plus_one") == expected


@pytest.mark.parametrize(("unclear", "expected"), [(0, NONE), (38, NAMED)])
def test_a_delayed_commit_makes_no_poll_of_a_loop(unclear, expected):
    world = Script(0)
    root = request(world, 2000)
    for nth in range(12):
        query(world, root, 121 * nth, 1, "UPDATE b SET a = ? WHERE c = ?")
        query(world, root, 121 * nth + 2, 40, "COMMIT", unclear=unclear)
    assert are_minor(world, "n_plus_one") == expected


@pytest.mark.integration
@pytest.mark.parametrize("rule", ["n_plus_one", "duplicate_query"])
@pytest.mark.parametrize(("n_rows", "has_origin"), [(12, True), (1, True), (12, False)])
def test_a_load_with_a_known_origin_is_no_poll(rule, n_rows, has_origin):
    world = Script(0)
    root = request(world, 4000)
    load = {
        "spanproof.query.values_hash": "1",
        "spanproof.orm.name": "django",
        "spanproof.orm.origin_rows": n_rows,
        "spanproof.orm.load": json.dumps({"path": [{"name": "a", "kind": "join"}]}),
    }
    if has_origin:
        load["spanproof.orm.origin"] = json.dumps({"orm": "django", "model": "Deal"})
    for nth in range(12):
        query(world, root, 301 * nth, 1, more=load)
    assert are_minor(world, rule) == (NAMED if has_origin else NONE)


@pytest.mark.parametrize(("lost", "expected"), [(0, NONE), (1500, NAMED)])
def test_delayed_work_after_the_answer_still_belongs_to_its_request(lost, expected):
    world = Script(0)
    root = request(world, 10)
    for nth in range(12):
        query(world, root, 2000 + 2 * nth, 1, lost_before=lost * (nth == 0))
    assert are_minor(world, "n_plus_one") == expected


@pytest.mark.parametrize(("lost", "expected"), [(0, NAMED), (200, NAMED), (201, NONE)])
def test_a_stall_of_the_machine_is_no_hold(lost, expected):
    world = Script(0)
    for start in range(0, 4000, 1000):
        query(world, request(world, 320, start, "/books"), start + 1, 312)
        request(world, 300, start + 10, "/login", lost=lost)
    assert are_minor(world, "blocked_server") == expected


@pytest.mark.parametrize(
    ("times", "expected"), [({}, NAMED), ({"lost": 300}, NONE), ({"unclear": 380}, NAMED)]
)
def test_tasks_that_wait_for_a_processor_are_no_pool(times, expected):
    world = Script(0)
    root = request(world, 401, **times)
    for nth in range(8):
        world.add(WEB, "resize", INTERNAL, 100 * (nth // 2), 100, root)
    assert are_minor(world, "queue") == expected


@pytest.mark.parametrize(("unclear", "expected"), [(0, NAMED), (250, MINOR)])
def test_a_blocked_loop_in_doubt_is_minor(tmp_path, unclear, expected):
    numbers = {"spanproof.blocked_loop.ms": 300} | busy(unclear=unclear)
    attributes = [{"key": key, "value": {"intValue": n}} for key, n in numbers.items()]
    span = {"traceId": "1" * 32, "spanId": "1" * 16, "name": "GET /", "kind": 2}
    span |= {"startTimeUnixNano": 10**18, "endTimeUnixNano": 10**18 + 10**9}
    spans = [span | {"events": [{"attributes": attributes}]}]
    (path := tmp_path / "spans.json").write_text(
        json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]})
    )
    report = spanproof.check(path, only="pattern.blocked_server")
    assert [finding.harm is Harm.MINOR for finding in report.findings] == expected
    assert len(list_notes(report)) == (expected == MINOR)


@pytest.mark.parametrize(
    ("length", "lost", "is_busy"), [(150, 100, 1), (151, 100, 0), (100, 99, 0), (9000, 0, 0)]
)
def test_the_report_says_once_that_the_machine_was_busy(length, lost, is_busy):
    world = Script(0)
    for start in (0, 10_000):
        request(world, length, start, lost=lost)
    report = spanproof.check(world.table)
    notes = list_notes(report)
    assert (len(notes), report.verdict) == (is_busy, Verdict.HOLDS)
    assert [report.text().count(note) for note in notes] == [1] * is_busy
