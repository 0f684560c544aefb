"""Each kind of cause is named at its place, and what only looks like one is not."""

from __future__ import annotations

import pytest
from tests.support.field_worlds import CLIENT, INTERNAL, MS, SERVER, T0, S, World, host
from tests.support.incident_worlds import INSTANCES, Period, compare, place

import spanproof

pytestmark = pytest.mark.integration

STOCK = ("stock", "stock-1", "GET /stock/items")
CPU = ("stock-1", "k8s.pod.cpu_limit_utilization")
MEMORY = ("stock-1", "k8s.pod.memory_limit_utilization")


@pytest.mark.extended
@pytest.mark.parametrize(
    ("faults", "expected"),
    [
        ({"slow": {"stock-1": 40 * MS}}, (*STOCK, "own_time")),
        ({"slow": {"stock-1": 4 * MS}}, (*STOCK, "own_time")),
        ({"slow": {"cart-2": 40 * MS}}, ("cart", "cart-2", "GET /cart/items", "own_time")),
        (
            {"slow": {"cart-1": 40 * MS, "cart-2": 40 * MS}},
            ("cart", None, "GET /cart/items", "own_time"),
        ),
        ({"delay": {"stock-1": 20 * MS}}, (*STOCK, "gap")),
        ({"delay": {"cart-1": 20 * MS}}, ("cart", "cart-1", None, "gap")),
        ({"delay": {"web-1": 20 * MS}}, ("web", "web-1", None, "gap")),
        ({"backlog_ns": 20 * MS}, ("mail", "mail-1", "process", "queue")),
        ({"failing": {"stock-1": 0.1}}, (*STOCK, "errors")),
        ({"down": ("stock-1",)}, ("stock", "stock-1", None, "silent")),
        ({"down": ("cart-2",)}, ("cart", "cart-2", None, "silent")),
        ({"n_queries": 12}, (*STOCK, "calls")),
        ({"n_queries": 0}, (*STOCK, "calls")),
        ({"messages": {"stock-1": "no shelf {}"}}, (*STOCK, "log")),
    ],
    ids=str,
)
def test_the_only_suspect_is_the_place_of_the_fault(faults, expected):
    report = compare(**faults)
    assert place(report) == expected, report
    assert (report.exit_status, len(report.suspects)) == (1, 1), report


def test_a_call_that_appears():
    report = compare({"n_queries": 0}, n_queries=1)
    assert place(report) == (*STOCK, "calls")
    assert "now calls SELECT" in report.headline


def test_the_evidence_leads_from_the_symptom_to_the_place():
    report = compare(slow={"stock-1": 40 * MS})
    (suspect,) = report.suspects
    assert report.headline.startswith("GET /cart went from 3")
    assert report.headline.endswith("of the added time is spent inside stock-1 · GET /stock/items")
    assert suspect.time_share > 0.95
    assert (suspect.path[0], suspect.path[-1]) == (("web", "GET /cart"), ("stock", STOCK[2]))
    assert suspect.bad.duration_ns - suspect.good.duration_ns == pytest.approx(80 * MS, abs=2 * MS)
    assert suspect.bad.trace_id in {
        span.trace.hex() for span in Period(2, slow={"stock-1": 1}).spans
    }
    assert suspect.good.trace_id in {span.trace.hex() for span in Period(1).spans}


def test_timeouts_of_callers_count_for_the_slow_callee():
    report = compare(slow={"stock-1": 300 * MS}, timeout_ns=100 * MS)
    (suspect,) = report.suspects
    assert (place(report), suspect.failure_share) == ((*STOCK, "own_time"), 1.0)
    assert any("timed out" in each for each in suspect.consequences)


def test_a_rare_long_delay_outranks_a_frequent_short_one():
    good, bad = Period(1), Period(2, slow={"web-1": 4 * MS})
    for span in [span for span in bad.spans if span.name == "GET /cart/items"][::30]:
        for later in (each for each in bad.spans if each.trace == span.trace):
            later.start += 2 * S * (later.start > span.start)
            later.end += 2 * S * (later.end > span.start)
    report = spanproof.why(before=good.table, during=bad.table, config=False)
    assert [suspect.service for suspect in report.suspects] == ["cart", "web"]
    assert report.suspects[0].evidence[0].surprise < report.suspects[1].evidence[0].surprise


def test_two_faults_are_both_named():
    report = compare(slow={"cart-2": 30 * MS}, failing={"stock-1": 0.3})
    assert [(each.service, each.kind) for each in report.suspects] == [
        ("stock", "errors"),
        ("cart", "own_time"),
    ]


def test_a_full_cpu_is_the_reason_for_its_instance_being_slow():
    report = compare({"gauges": {CPU: 0.1}}, gauges={CPU: 0.97}, slow={"stock-1": 40 * MS})
    assert place(report) == (*STOCK, "resource")
    assert report.headline.endswith("whose CPU is at its limit")


def test_usage_is_measured_against_its_limit():
    usage, limit = (("stock-1", f"jvm.memory.{name}") for name in ("used", "limit"))
    before = {"gauges": {usage: 2e8, limit: 1e9}}
    report = compare(before, gauges={usage: 9.5e8, limit: 1e9}, slow={"stock-1": 40 * MS})
    assert "jvm.memory.used rose from 20 % to 95 %" in report.suspects[0].summary


def test_full_memory_without_harm_is_a_note():
    report = compare({"gauges": {MEMORY: 0.2}}, gauges={MEMORY: 0.97})
    assert not report.changed
    assert any("memory is at its limit" in note for note in report.notes)


def test_a_message_without_a_span_is_compared_by_service():
    good, bad = Period(1), Period(2, messages={"stock-1": "no shelf {}"})
    before, during = (each.mixed(with_context=False) for each in (good, bad))
    report = spanproof.why(before=before, during=during, config=False)
    assert place(report) == ("stock", "stock-1", None, "log")


def test_a_changed_mix_blames_no_service():
    report = compare(export_share=0.6)
    assert [(each.service, each.kind) for each in report.suspects] == [(None, "mix")]
    assert "GET /export" in report.headline


@pytest.mark.extended
@pytest.mark.parametrize(
    "faults",
    [
        {"slow": {"stock-1": 40 * MS}},
        {"failing": {"stock-1": 0.1}},
        {"down": ("stock-1",)},
        {"n_queries": 12},
        {"messages": {"stock-1": "no shelf {}"}},
        {"export_share": 0.6},
    ],
)
def test_the_text_states_the_evidence_once(faults):
    report = compare(**faults)
    assert report.text().count(report.suspects[0].evidence[0].text) == 1
    assert "quotes_cause" not in report.json()


@pytest.mark.parametrize(
    ("faults", "expected"),
    [
        ({"slow_customer": "ben"}, ("customer", "ben")),
        ({"versions": {"stock-1": "1.1"}}, ("service.version", "1.1")),
        ({"slow_share": 0.3}, None),
    ],
    ids=str,
)
def test_the_attribute_that_sets_bad_requests_apart(faults, expected):
    attribute = compare(slow={"stock-1": 60 * MS}, **faults).suspects[0].attribute
    assert (attribute and attribute[:2]) == expected


@pytest.mark.extended
@pytest.mark.parametrize(
    ("before", "during"),
    [
        ({}, {}),
        ({}, {"offsets": {"cart-1": -3600 * S, "stock-1": 7 * MS, "mail-1": 2 * S}}),
        ({"slow": {"stock-1": 40 * MS}}, {}),
        ({"failing": {"stock-1": 0.3}}, {}),
        ({"failing": {"stock-1": 0.1}}, {"failing": {"stock-1": 0.1}}),
        ({"messages": {"stock-1": "no shelf {}"}}, {}),
        ({"slow": {"cart-2": 40 * MS}}, {"slow": {"cart-2": 40 * MS}}),
        ({"gauges": {CPU: 0.02}}, {"gauges": {CPU: 0.3}}),
        ({"gauges": {CPU: 0.9}}, {"gauges": {CPU: 0.95}}),
        ({}, {"versions": dict.fromkeys(INSTANCES, "2.0")}),
    ],
    ids=str,
)
def test_nothing_changed_for_the_worse(before, during):
    report = compare(before, **during)
    assert (report.exit_status, report.suspects, report.too_few) == (0, (), ""), report


def test_clock_offsets_change_no_byte():
    faults = {"slow": {"stock-1": 40 * MS}, "delay": {"cart-1": 9 * MS}, "backlog_ns": 20 * MS}
    offsets = {"cart-1": -3600 * S, "cart-2": 5 * MS, "stock-1": 2 * S, "mail-1": -S}
    assert compare(offsets=offsets, **faults).json() == compare(**faults).json()


def test_a_clock_that_is_set_makes_no_queue():
    good, bad = Period(1), Period(2)
    for span in [span for span in bad.spans if span.on.service == "mail"][40:]:
        span.start, span.end = span.start + 2 * S, span.end + 2 * S
    assert not spanproof.why(before=good.table, during=bad.table, config=False).changed


def test_a_lost_answer_is_not_its_caller_s_time():
    good, bad = Period(1), Period(2, slow={"stock-1": 80 * MS})
    lost = {id(span) for span in [span for span in bad.spans if span.name == STOCK[2]][::7]}
    bad.spans = [span for span in bad.spans if id(span) not in lost]
    report = spanproof.why(before=good.table, during=bad.table, config=False)
    assert [suspect.service for suspect in report.suspects] == ["stock"]


def test_a_wrapper_beside_its_call_is_not_blamed():
    def record(callee_ns):
        world, gateway, shop = World(callee_ns), host("gateway"), host("shop")
        for at in range(T0, T0 + 40 * S, S):
            end = at + callee_ns + 3 * MS
            root = world.span(gateway, "/*", SERVER, at, end + MS)
            world.span(gateway, "filter", INTERNAL, at, end, root)
            call = world.span(gateway, "GET", CLIENT, at + MS, end - MS // 10, root)
            world.span(shop, "GET /items", SERVER, at + 2 * MS, end - MS, call)
        return world.table

    report = spanproof.why(before=record(20 * MS), during=record(200 * MS), config=False)
    assert [suspect.service for suspect in report.suspects] == ["shop"]
    assert report.symptom.operation == "GET /items"


@pytest.mark.parametrize(("n_before", "n_during"), [(120, 6), (6, 120), (120, 0), (0, 0)])
def test_too_few_requests_are_no_pass(n_before, n_during):
    before, during = Period(1, n_before).mixed(), Period(2, n_during).mixed()
    report = spanproof.why(before=before, during=during, config=False)
    assert (report.changed, report.exit_status) == (False, 3)
    assert "at least 10 are needed" in report.too_few


def test_requests_without_a_baseline_are_no_pass():
    report = compare({"export_share": 1.0}, export_share=0.0)
    assert (report.exit_status, report.too_few[:13]) == (3, "only 0 of 120")


def test_the_table_has_each_operation_s_figures():
    bad = Period(2, slow={"cart-2": 40 * MS, "cart-1": 40 * MS}, failing={"stock-1": 0.2})
    report = spanproof.why(before=Period(1).table, during=bad.table, config=False)
    rows = {row.operation: row for row in report.operations}
    spans = [span for span in bad.spans if span.name == "GET /cart/items"]
    durations = sorted(span.end - span.start for span in spans)
    quantiles = (durations[-(-percent * len(spans) // 100) - 1] for percent in (50, 99))
    n_errors = sum(span.error is not None for span in spans)
    assert rows["GET /cart/items"].during == (len(spans), n_errors, *quantiles)
    assert [rows[name].change for name in (STOCK[2], "SELECT")] == ["more errors", ""]


def test_the_frames_add_up_to_the_mean_request():
    bad = Period(2, slow={"stock-1": 40 * MS}, offsets={"cart-1": S})
    report = spanproof.why(before=Period(1).table, during=bad.table, config=False)
    mean_ns = sum(span.end - span.start for span in bad.spans if not span.parent) / bad.n
    assert sum(frame.own_during_ns for frame in report.frames) == pytest.approx(mean_ns, abs=100)
