"""One cause, one finding, and that first: clocks by evidence, repairs, and what they explain."""

from __future__ import annotations

import json
import pickle
import random
import re
from collections import Counter
from dataclasses import replace

import pytest
from tests.field_worlds import (
    CLIENT,
    CONSUMER,
    FAULTS,
    INTERNAL,
    MS,
    PRODUCER,
    SERVER,
    T0,
    US,
    Machine,
    S,
    World,
    field_world,
    host,
    planted,
)
from tests.notation import table_of
from tests.shop_runs import RECORDED

import spanproof
from spanproof import Severity, Verdict
from spanproof.order.vouched import NOTHING
from spanproof.recording.correction import without_skew
from spanproof.report import json_report, junit, sarif

REVERSED = "causality.reversed_edge"


def calls(*pairs, times=4):
    """A world in which each caller calls its callee a few times, seconds apart."""
    world = World()
    for nth, (caller, callee) in enumerate(pairs * times):
        world.call(caller, callee, T0 + nth * S + world.chance.randint(0, MS))
    return world


def causes(world, **options):
    report = spanproof.check(world.table, **options)
    return [finding for finding in report.findings if not finding.explained_by]


def codes(world, **options):
    return [finding.code for finding in causes(world, **options)]


# -- random worlds


def assert_no_false_error(seed):
    report = spanproof.check(field_world(seed).table, limit=None)
    assert report.verdict is Verdict.HOLDS, (seed, str(report))
    if seed % 8 == 0:
        wary = spanproof.check(field_world(seed).table, distrust="service-clock,sync-end")
        assert "Passed" in wary.html()
    explains = Counter()
    for finding in report.findings:
        explains[finding.code] += finding.explains.get(REVERSED, 0)
    effects = Counter(f.explained_by for f in report.findings if f.code == REVERSED)
    assert effects == +explains == Counter(report.explained.get(REVERSED, {})), seed


def is_named_first(seed):
    world, fault = planted(seed)
    first = spanproof.check(world.table).findings[0]
    right = first.evidence.get("clock", "core-1") == "core-1" and "core" in first.message
    return (
        right
        and first.code == FAULTS[fault]
        and (fault == "time zone") == ("zone" in first.message)
    )


@pytest.mark.parametrize("n", [42, pytest.param(1000, marks=pytest.mark.long)])
def test_worlds_give_no_false_error_and_planted_faults_come_first(n):
    for seed in range(n):
        assert_no_false_error(seed)
    named = sum(map(is_named_first, range(n)))
    print(f"\n{n:,} worlds without a false error; {named:,} of {n:,} faults named first")
    assert named >= 0.95 * n


def tangle(seed):
    """Spans at random: any kinds, parents, links and times, on any sort of clock."""
    world = World(seed)
    chance = world.chance
    machines = [host("a"), host("b"), Machine("c"), Machine("d"), Machine("e", rounds=True)]
    machines.append(Machine("f", {"telemetry.sdk.language": "webjs", "session.id": "1"}))
    unit = chance.choice([US, MS, 30 * MS])
    for _nth in range(chance.randint(2, 16)):
        start = T0 + chance.randint(0, 20 * unit)
        parent, link = (chance.choice([None] * n + world.spans) for n in (1, 12))
        end = start + chance.randint(0, 9 * unit)
        world.span(
            chance.choice(machines), "op", chance.randint(1, 5), start, end, parent, link=link
        )
    return world


@pytest.mark.parametrize("n", [40, pytest.param(3000, marks=pytest.mark.long)])
def test_any_tangle_is_explained_whole_whatever_is_assumed(n):
    for seed in range(n):
        chance, table = random.Random(seed), tangle(seed).table
        kinds = chance.sample(["sync-end", "link-start", "service-clock"], 3)
        assumed = {"trust": kinds[: seed % 2], "distrust": kinds[1 : 1 + seed % 3]}
        report = spanproof.check(table, **assumed, limit=None)
        assert all(f.explained_by for f in report.findings if f.code == REVERSED), seed
        assert sum(f.explains.get(REVERSED, 0) for f in report.findings) == report.counts.get(
            REVERSED, 0
        )
        assert spanproof.check(table, **assumed, limit=1).counts == report.counts
        assert spanproof.skew(table, **assumed).verdict is report.verdict


# -- folding


def test_a_cause_comes_first_in_every_format_and_counts_stay_exact():
    world = calls((host("web"), host("db", offset_ns=-S)), times=130)
    report = spanproof.check(world.table)
    assert report.counts == {REVERSED: 130, "skew.explained": 1}
    assert report.explained == {REVERSED: {"skew.explained": 130}}
    first, *rest = json_report.content(report)["findings"]
    assert (first["code"], first["explains"]) == ("skew.explained", {REVERSED: 130})
    assert [told["explained_by"] for told in rest] == ["skew.explained"] * 100
    assert sarif.content(report)["runs"][0]["results"][0]["ruleId"] == "skew.explained"
    assert junit.render(report).index('name="skew"') < junit.render(report).index(
        'name="causality"'
    )
    assert REVERSED not in report.text()
    assert "explained by skew.explained" in report.text(every=True)


def test_without_its_cause_a_finding_stands_by_itself():
    world = calls((host("web"), host("db", offset_ns=-S)))
    assert codes(world, only="causality") == [REVERSED] * 4
    assert codes(world, only=[REVERSED, "skew.rounded"]) == [REVERSED] * 4
    assert causes(world, only="skew")[0].explains == {}


def test_an_explained_finding_weighs_as_much_as_its_cause():
    table = calls((host("web"), host("js", rounds=True)), times=12).table
    assert spanproof.check(table).counts[REVERSED]
    assert spanproof.check(table, fail_on=Severity.WARNING).verdict is Verdict.HOLDS
    assert spanproof.check(table, fail_on=Severity.NOTE).verdict is Verdict.VIOLATED


def test_a_cycle_of_parents_is_one_cause():
    first, *rest = spanproof.check(table_of("a@x 1-9 <b; b@x 2-8 <a")).findings
    assert (first.code, first.explains) == (
        "structure.parent_cycle",
        {"causality.cycle": 1, REVERSED: 1},
    )
    assert [finding.explained_by for finding in rest] == [first.code] * 2


def test_a_deadlock_explains_what_else_is_found_of_its_locks():
    report = spanproof.check(RECORDED / "deadlock.jsonl.gz", only="deadlock")
    first, *rest = report.findings
    assert first.explains == {"deadlock.predicted": 6, "deadlock.lock_order": 7}
    assert {finding.explained_by for finding in rest} == {"deadlock.actual"}


def test_one_fault_does_not_hide_another():
    """Two named hosts contradict each other; a third is merely late."""
    a, b = host("a"), host("b")
    world = calls((a, host("late", offset_ns=-S)), (a, b), (b, a))
    for span in world.spans:
        if span.kind == SERVER and span.on.service != "late":
            span.start -= 50 * MS
    assert codes(world)[:2] == ["skew.impossible", "skew.explained"]
    assert causes(world)[1].evidence["clock"] == "late-1"


# -- which clock


@pytest.mark.parametrize("offset_ns", [-2 * S, 2 * S])
def test_the_clock_that_disagrees_with_its_neighbours_is_named(offset_ns):
    web, db, hub = host("web"), host("db"), host("hub", offset_ns=offset_ns)
    (found,) = causes(calls((web, hub), (hub, db), (web, db), (web, hub), (hub, db)))
    assert found.evidence["clock"] == "hub-1"
    assert ("behind" if offset_ns < 0 else "ahead of") in found.message


def test_two_clocks_that_are_off_do_not_make_their_caller_so():
    web = host("web")
    world = calls(
        (web, host("a", offset_ns=-S)), (web, host("b", offset_ns=-3 * S)), (web, host("c"))
    )
    assert [found.evidence["clock"] for found in causes(world)] == ["b-1", "a-1"]


@pytest.mark.parametrize(("minutes", "zone"), [(60, True), (-330, True), (50, False), (15, False)])
def test_a_time_zone_is_named(minutes, zone):
    (found,) = causes(calls((host("web"), host("db", offset_ns=minutes * 60 * S))))
    assert ("time zone" in found.message) is zone


def test_rounding_explains_less_than_its_unit_and_no_more():
    world = World()
    _client, server = world.call(host("web"), host("db", rounds=True), T0 + 50 * US)
    server.start = T0 + 900 * US
    assert codes(world) == ["skew.rounded"]
    server.on.offset_ns = -5 * MS
    assert codes(world) == ["skew.explained"]


def test_a_service_may_round_some_of_its_starts():
    world, exact = World(), host("web")
    parent = world.span(exact, "a", SERVER, T0 + 300 * US, T0 + S)
    world.span(replace(exact, rounds=True), "b", INTERNAL, T0 + 400 * US, T0 + MS, parent)
    assert codes(world) == ["skew.rounded"]


@pytest.mark.parametrize("offset_ns", [-3 * S, 3 * S])
def test_a_clock_is_found_behind_replicas_and_they_are_not_blamed_for_it(offset_ns):
    cart, replicas_ = (
        host("cart", offset_ns=offset_ns),
        [Machine("gate", offset_ns=ns * MS) for ns in (-30, 30)],
    )
    off, shared = causes(calls(*((gate, cart) for gate in replicas_)))
    assert re.match(
        r"the clock of cart-1 \(cart\) is about [23][.\d]* s .* machines of gate", off.message
    )
    assert shared.code == "skew.shared_name"
    cart.offset_ns = 0
    assert codes(calls(*((gate, cart) for gate in replicas_))) == ["skew.shared_name"]


def test_more_spans_do_not_move_the_blame():
    cart = host("cart", offset_ns=-3 * S)
    world = calls((host("web"), cart))
    for nth in range(20):
        world.span(cart, "tidy", INTERNAL, T0 + nth, T0 + S)
    assert causes(world)[0].evidence["clock"] == "cart-1"


def test_a_clock_that_was_stepped_is_not_corrected():
    web = host("web")
    world = World()
    for nth in range(20):
        world.call(web, host("cart", offset_ns=-2 * S * (nth > 9)), T0 + nth * 5 * S)
    table, told = without_skew(world.table, None, NOTHING)
    assert table.spans.equals(world.table.spans)
    assert told[-1] == "not corrected: no offset fits cart-1"


# -- assumptions


def replicas(**attributes):
    web, db = (Machine(name, dict.fromkeys(attributes, name)) for name in ("web", "db"))
    return calls((web, replace(db, offset_ns=-50 * MS)), (replace(db, offset_ns=50 * MS), web))


def test_a_bare_service_name_is_one_clock_by_assumption_only():
    (found,) = causes(replicas())
    assert (found.code, found.evidence["names"]) == ("skew.shared_name", ["web", "db"])
    assert found.explains == {REVERSED: 8}
    assert codes(replicas(), trust="service-clock")[0] == "skew.impossible"
    assert codes(replicas(**{"host.name": True}))[0] == "skew.impossible"
    assert {f.severity for f in causes(replicas(), distrust="service-clock")} == {Severity.NOTE}
    assert spanproof.skew(replicas().table).verdict is Verdict.HOLDS


def test_nothing_is_corrected_of_a_name_that_no_offset_fits():
    web, late = host("web"), host("late", offset_ns=-S)
    world = calls((web, Machine("db", offset_ns=-50 * MS)), (web, Machine("db")), (web, late))
    table, told = without_skew(world.table, None, NOTHING)
    moved = table.numbers("spans", "start_time_unix_nano") != world.table.numbers(
        "spans", "start_time_unix_nano"
    )
    assert moved.tolist() == [span.on is late for span in world.spans]
    assert told[-1] == "not corrected: no offset fits db"


@pytest.mark.parametrize(
    ("above", "kind", "flags", "code"),
    [
        (SERVER, INTERNAL, False, "skew.impossible"),
        (SERVER, CLIENT, False, "skew.impossible"),
        (CLIENT, SERVER, False, "skew.shared_name"),
        (PRODUCER, CONSUMER, False, "skew.shared_name"),
        (PRODUCER, CONSUMER, True, "skew.impossible"),
    ],
)
def test_one_process_is_one_clock_whatever_its_name(above, kind, flags, code):
    world, web = World(), Machine("web", flags=flags)
    parent = world.span(web, "a", above, T0, T0 + 90 * MS)
    world.span(web, "b", kind, T0 - 30 * MS, T0 + MS, parent)
    assert codes(world) == [code]


def test_a_late_server_is_a_warning_an_error_or_nothing():
    world = calls((host("web"), host("db")))
    world.spans[-1].end += 200 * MS
    (found,) = causes(world)
    assert (found.code, found.evidence["assumes"]) == ("skew.contradiction", ["sync-end"])
    assert spanproof.check(world.table).verdict is Verdict.HOLDS
    assert codes(world, trust="sync-end") == ["skew.impossible"]
    assert codes(world, distrust="sync-end") == []
    with pytest.raises(spanproof.UsageError, match="both trusted and distrusted"):
        codes(world, trust="sync-end", distrust="sync-end")


def test_a_server_that_outlasts_its_call_does_so_on_any_machine():
    world = calls((Machine("web"), Machine("db")))
    world.spans[-1].end += 200 * MS
    assert codes(world) == ["skew.contradiction"]
    assert codes(world, trust="sync-end") == ["skew.impossible"]


def test_servers_that_always_start_a_little_early_read_the_clock_another_way():
    world = calls((host("web", "vm"), host("db", "vm")), times=6)
    for span in world.spans[1::2]:
        span.start = span.parent.start - 40 * US
    (found,) = causes(world)
    assert "read the clock in different ways" in found.message
    assert spanproof.skew(world.table).step is None
    for span in world.spans[5::2]:  # two of six are no habit
        span.start += MS
    assert codes(world) == ["skew.impossible"] * 2


# -- browsers, phones and queues


@pytest.mark.parametrize(
    "says", [{"telemetry.sdk.language": "webjs"}, {"device.manufacturer": "Acme"}]
)
def test_each_visitor_has_a_clock_and_is_corrected_by_it(says):
    web = host("web")
    world = calls(*((Machine("site", says, ns), web) for ns in (9 * S, -70 * S, 0)), times=1)
    (found,) = causes(world)
    assert (found.code, found.evidence["devices"]) == ("skew.explained", 2)
    table, _told = without_skew(world.table, None, NOTHING)
    start = table.numbers("spans", "start_time_unix_nano").tolist()
    assert start[1::2] == [span.start for span in world.spans[1::2]]
    assert all(
        0 <= server - client < 2 * MS
        for client, server in zip(start[::2], start[1::2], strict=True)
    )


def test_a_session_is_one_clock_and_a_server_with_its_id_is_no_device():
    world = calls((Machine("app", offset_ns=9 * S), Machine("web")))
    for span in world.spans:
        span.attributes["session.id"] = "7"
    assert [clock.name for clock in spanproof.skew(world.table).domains] == [
        "web",
        "app in session 7",
    ]


def test_a_page_load_and_a_receive_may_start_before_their_parent():
    world, web, worker = World(), host("web"), host("worker", "web-1")
    served = world.span(web, "GET /", SERVER, T0, T0 + 9 * MS)
    world.span(Machine("site"), "documentLoad", INTERNAL, T0 - 30 * MS, T0 + S, served)
    sent = world.span(web, "send", PRODUCER, T0 + MS, T0 + 2 * MS, served)
    poll = world.span(worker, "poll", CONSUMER, T0 - 9 * S, T0 + 3 * MS, sent)
    poll.attributes["messaging.operation.name"] = "poll"
    assert codes(world) == []
    poll.attributes.clear()
    assert codes(world) == ["skew.impossible"]


# -- moved times


@pytest.mark.parametrize(
    ("said", "by_ns"), [("40.5ms", 40_500 * US), ("1h2m3.5s", 3723 * S + 500 * MS), ("-2s", -2 * S)]
)
def test_times_that_jaeger_moved_are_judged_as_they_were(said, by_ns):
    world = calls((host("web"), host("db")), times=1)
    world.spans[1].attributes["jaeger.warnings"] = f"This span's timestamps were adjusted by {said}"
    moved, off = causes(world)
    assert (moved.code, moved.evidence["most_ns"]) == ("skew.adjusted", abs(by_ns))
    low, high = spanproof.skew(world.table).domains[1].offset_ns
    assert low <= -by_ns <= high
    assert off.code == "skew.explained"


def test_a_move_of_unknown_size_is_unknown_and_one_not_made_is_nothing():
    world = calls((host("web"), host("db")))
    world.spans[1].attributes["jaeger.warnings"] = "This span's timestamps were adjusted by a lot"
    assert spanproof.check(world.table).verdict is Verdict.UNKNOWN
    world.spans[1].attributes["jaeger.warnings"] = "not applying calculated delta of 40ms"
    assert codes(world) == []


# -- structure


@pytest.mark.parametrize(
    ("flags", "local", "where"),
    [(False, True, "unknown"), (True, True, "process"), (True, False, "elsewhere")],
)
def test_an_absent_parent_is_one_finding(flags, local, where):
    world, web = World(), host("web", flags=flags)
    absent = world.span(web if local else host("gate"), "a", SERVER, T0, T0 + S)
    for nth in range(5):
        world.span(web, "b", INTERNAL, T0 + nth, T0 + MS, absent)
    world.spans.remove(absent)
    (found,) = causes(world)
    assert (found.evidence["children"], found.evidence["where"], len(found.spans)) == (5, where, 5)


def test_what_was_left_out_makes_no_orphan(tmp_path):
    lines = [
        json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": [{"traceId": "1" * 32, **ids}]}]}]})
        for ids in ({"spanId": "b" * 16, "parentSpanId": "a" * 16}, {"spanId": "a" * 16})
    ]
    (tmp_path / "a.jsonl").write_text(f"{lines[0]}\n{lines[1][:-9]}\n")
    report = spanproof.check(tmp_path / "a.jsonl", keep_going=True, only="structure")
    assert (report.verdict, report.counts) == (Verdict.UNKNOWN, {})
    assert "1 parent may be in what was left out" in report.checks[0].reason


@pytest.mark.parametrize("half", [slice(8, None), slice(8)])
def test_either_half_of_a_trace_id_is_joined(half):
    world = calls((host("web"), host("db")), times=3)
    for span in world.spans[1::2]:
        span.trace = bytes(8) + span.trace[half]
    report = spanproof.check(world.table)
    assert (report.counts, report.n_traces) == ({"structure.cut_trace_id": 1}, 3)
    assert report.findings[0].evidence["services"] == ["db"]


def test_a_short_id_that_is_no_half_stays():
    world = calls((host("web"), host("db")), times=1)
    world.spans[1].trace = bytes(8) + b"12345678"
    assert codes(world) == ["structure.missing_parent"]


def test_copies_that_differ_in_more_than_jaegers_warning_are_different_spans():
    world = calls((host("web"), host("db")), times=1)
    world.spans.append(
        replace(world.spans[1], attributes={"jaeger.warnings": "duplicate span IDs"})
    )
    assert codes(world) == ["structure.exported_twice"]
    world.spans[-1].attributes["other"] = "value"
    assert codes(world) == ["structure.duplicate_span_id"]


# -- a report in Python


def test_a_report_shows_itself_and_has_no_truth_value():
    world = calls((host("web"), host("<db>", offset_ns=-S)), times=30)
    report = spanproof.check(world.table)
    assert f"{report}\n" == report.text()
    assert repr(report).startswith(
        "<Report passed with warnings: 60 spans, 30 traces, 2 services; skew."
    )
    assert len(repr(report)) < 400
    assert report.html() == spanproof.check(world.table, draw=True).html()
    assert "<" not in report._repr_html_().removeprefix("<iframe").removesuffix("</iframe>")
    assert pickle.loads(pickle.dumps(report)) == report
    with pytest.raises(TypeError, match=r"assert report\.verdict is"):
        bool(report)
