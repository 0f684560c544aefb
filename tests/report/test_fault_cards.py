"""The first screen of a report: the outcome, and each fault with its picture."""

import dataclasses
import json
import pickle
import re
import tomllib

import msgspec
import pytest
from tests.support import samples
from tests.support.faults import describe, describe_report
from tests.support.paths import OURS
from tests.support.shop_runs import RECORDED

import spanproof
from spanproof.findings import Severity
from spanproof.page import findings
from spanproof.page.documents.findings import Findings, SketchBar, SketchGap
from spanproof.page.faults import layout
from spanproof.page.faults.spans import Span

MS = 10**6
FAILED = {"status": {"code": 2, "message": "no such host"}}
CHECKS = "causality,skew,structure,status"


def span(n, service, times, parent=0, trace=1, **more):
    """Span "op<n>" of a service on a host of its own; times in milliseconds."""
    one = {
        "traceId": f"{trace:032x}",
        "spanId": f"{n:016x}",
        "parentSpanId": f"{parent:016x}" if parent else "",
        "name": f"op{n}",
        "startTimeUnixNano": str(samples.T0 + round(times[0] * MS)),
        "endTimeUnixNano": str(samples.T0 + round(times[1] * MS)),
    }
    names = {"service.name": service, "host.name": f"{service}-1"}
    resource = [{"key": key, "value": {"stringValue": value}} for key, value in names.items()]
    return {"resource": {"attributes": resource}, "scopeSpans": [{"spans": [one | more]}]}


def show(*spans, **options):
    return describe({"resourceSpans": list(spans)}, only=CHECKS, **options)


def read(sketch):
    return [
        " ".join(filter(None, (line.role, line.span and line.span.name, line.remark)))
        for line in sketch.lines
    ]


def late_clock(service="db", trace=1):
    return span(2 * trace - 1, "web", (50.1, 90.1), 0, trace, kind=3), span(
        2 * trace, service, (10.1, 20.1), 2 * trace - 1, trace
    )


def failing(times):
    return [
        span(n, "web", (at + 0.1, at + 1), 0, n, name="pay", **FAILED)
        for n, at in enumerate(times, 1)
    ]


ROUNDED = (span(1, "web", (10.648, 20.3)), span(2, "db", (10, 15.7), 1))


def test_the_cause_opens_the_page_with_its_picture_and_what_it_explains():
    page = show(*late_clock()).document
    assert page.title.startswith("Failed: the clock of db (db-1)")
    (card,) = page.cards
    assert (page.tone, card.advice.split()[0]) == ("error", "synchronise")
    assert read(card.sketches[0]) == ["parent op1", "child op2"]
    assert card.sketches[0].gap.text == "starts 40 ms before its parent"
    assert [(one.code, one.count) for one in card.explains] == [("causality.reversed_edge", 1)]


@pytest.mark.integration
@pytest.mark.parametrize("is_stored", [False, True])
def test_each_of_two_clocks_has_its_own_consequences(is_stored):
    spans = [*late_clock(), *late_clock("mail", 2), *late_clock("mail", 3)]
    spans += [span(n, f"punctual {n}", (50.2, 90), 1, kind=2) for n in range(10, 20)]
    report = spanproof.check({"resourceSpans": spans}, only=CHECKS)
    assert json.dumps(dataclasses.asdict(report.findings[0]))
    page = (
        describe_report(pickle.loads(pickle.dumps(report))) if is_stored else show(*spans)
    ).document
    assert {
        card.culprit.service: (
            card.n_cases,
            [one.spans[0].name for one in card.explains[0].instances],
        )
        for card in page.cards
    } == {"db": (1, ["op2"]), "mail": (2, ["op4", "op6"])}


def test_a_note_is_green_and_the_title_names_what_failed():
    assert show(*ROUNDED).document.tone == "passed"
    page = show(*ROUNDED, span(9, "mail", (1.1, 2.1), 77, 3), fail_on=Severity.WARNING).document
    assert (page.tone, [card.severity for card in page.cards]) == ("error", ["warning", "note"])
    assert page.title.startswith("Failed: the parent 000000000000004d of mail")


def test_an_error_is_drawn_from_its_root():
    above = (span(n, "web", (n + 0.1, 20 - n), n - 1) for n in range(1, 9))
    page = show(*above, span(9, "cart", (9.1, 10), 8, **FAILED)).document
    assert (page.tone, page.title) == ("error", "Failed: errors in cart: no such host")
    (sketch,) = page.cards[0].sketches
    assert read(sketch) == ["op1", "… 4 spans in between", "op6", "op7", "op8", "op9"]
    assert [bar.failed for line in sketch.lines for bar in line.bars] == [False] * 4 + [True]


def test_a_picture_names_calls_by_their_labels():
    asked = [{"key": "db.statement", "value": {"stringValue": "SELECT a FROM t WHERE id = 7"}}]
    calls = (span(n, "web", (n, n + 1), 1, kind=3, attributes=asked) for n in range(2, 12))
    spans = [span(1, "web", (0, 20), kind=2), *calls]
    for call in spans[1:]:
        call["scopeSpans"][0]["spans"][0]["name"] = "SELECT"
    (card,) = describe({"resourceSpans": spans}, only="pattern").document.cards
    assert read(card.sketches[0]) == ["op1", "SELECT a FROM t WHERE id = ?"]


def test_a_missing_parent_is_drawn_above_its_children():
    (card,) = show(*(span(n, "web", (n + 0.1, 20), 255) for n in range(1, 8))).document.cards
    assert read(card.sketches[0])[::5] == [f"missing parent {255:016x}", "… 3 more spans"]


def test_a_deadlock_has_its_wait_graph_on_its_card():
    page = describe(OURS / "concurrency/deadlocks/cases/abba_deadlocked.std").document
    assert page.title == "Failed: T1 and T2 wait for each other"
    assert page.cards[0].diagram.narrow.attributes["width"] == "480"
    assert b'"T1"' in msgspec.json.encode(page.cards[0].diagram.wide)
    assert msgspec.json.decode(msgspec.json.encode(page), type=Findings) == page


def test_a_cause_of_a_cause_holds_both():
    edge, cycle, missing, _ = samples.FINDINGS
    edge = dataclasses.replace(edge, explained_by=cycle.code, cause=2)
    cycle = dataclasses.replace(cycle, explained_by=missing.code, cause=0)
    report = dataclasses.replace(samples.report(), findings=(missing, edge, cycle), counts={})
    (card,) = describe_report(report).document.cards
    assert [one.code for one in card.explains] == [edge.code, cycle.code]


def test_what_the_outcome_does_not_cover_is_named():
    report = dataclasses.replace(samples.report(), ignored={"a.b": 1_200}, known={"c.d": 3})
    page = describe_report(report).document
    banner = " ".join(f"{one.word} {one.text}" for one in page.caveats)
    assert "unknown structure: 3 spans were dropped by the SDK" in banner
    assert "left out 1 part of the input could not be read" in banner
    assert "ignored 1,200 a.b in the baseline 3 c.d" in banner
    assert re.search("9,900 .*--all lists them", page.left_out)


def test_what_a_limit_cuts_is_named(monkeypatch):
    monkeypatch.setattr(findings, "MARKED_MAX", 4)
    monkeypatch.setattr(findings, "CARDS_MAX", 2)
    orphans = (span(n, "web", (1.1, 2.1), 99, n) for n in (11, 12, 13))
    described = show(*failing(range(5)), *orphans, limit=2)
    page, marks = described.document, described.marks
    origin, orphan = page.cards
    assert "1 unlisted finding" in orphan.timeline.note
    assert (sum(origin.timeline.counts), len(marks)) == (5, 3)
    assert "2 of the 5 cases" in origin.timeline.note
    assert "1 more fault" in page.left_out


@pytest.mark.integration
def test_a_timeline_shows_when_the_fault_began_despite_an_absurd_time():
    (card,) = show(span(99, "web", (0.1, 1), 0, 99), *failing([60_000] * 30)).document.cards
    assert card.timeline.counts == [0] * 60 + [30]
    (card,) = show(*failing([*range(30), -(10**11)]), n_parts=2).document.cards
    assert (card.n_cases, card.timeline.counts) == (31, [1] * 30)
    assert "1 case over a week" in card.timeline.note


@pytest.mark.integration
@pytest.mark.parametrize(
    ("service", "is_named"),
    [
        ('a"]\n[x]\\', True),
        ("\u202e\x7f\x00:ä😀", True),
        ("web,status", False),
        (" web", False),
        ("", False),
    ],
)
def test_hostile_names_stay_text_and_can_be_ignored(tmp_path, service, is_named):
    spans = (span(9, service, (1.1, 2.1), 77, 9, name=samples.HOSTILE, **FAILED), *failing([5]))
    described, file = show(*spans), tmp_path / "spanproof.toml"
    assert not re.search(r"(?<!\\)\\(x1b|x7f|x00|u202e)", repr(described))
    origin, other, orphan = described.document.cards
    for card, left in (
        (orphan, [origin, other]),
        (origin, [other, orphan] if is_named else [orphan]),
    ):
        file.write_text(card.ignore, "utf-8")
        assert [one.id for one in show(*spans, config=str(file)).document.cards] == [
            one.id for one in left
        ]


@pytest.mark.extended
@pytest.mark.parametrize("path", sorted(RECORDED.glob("*.jsonl.gz")), ids=lambda path: path.name)
def test_each_fault_of_the_shop_is_the_same_in_parts_and_can_be_ignored(path):
    cards, in_parts = (describe(path, n_parts=n).document.cards for n in (None, 3))
    for card, other in zip(cards, in_parts, strict=True):
        for name in ("id", "n_cases", "culprit", "explains", "ignore"):
            assert getattr(card, name) == getattr(other, name)
        left = describe(path, **tomllib.loads(card.ignore)["check"]).document.cards
        assert {one.id for one in left} <= {one.id for one in cards} - {card.id}


def timed(*times):
    return [
        Span(samples.span(f"{k:016x}", ("s", "n", ""), *one), "t") for k, one in enumerate(times)
    ]


def test_what_cannot_be_seen_has_a_lens():
    n = 700 * 10**9
    lens = layout.draw_conflict("parent_start", *timed((n, n), (n - 21_000, 7_000)))
    assert lens.gap == SketchGap(33.33, 33.33, "starts 21 µs before its parent")
    assert lens.axis == "zoomed in: 63 µs of 11 min 40 s"
    assert [line.bars for line in lens.lines] == [
        [SketchBar("bar", 66.67, 33.33, ends_later=True)],
        [SketchBar("bar", 33.33, 11.11)],
    ]


def test_a_late_end_is_marked_below_its_caller_and_a_kept_order_not_at_all():
    caller, server = timed((0, 600), (200, 800))
    late = layout.draw_conflict("sync_end", server, caller)
    assert [line.role for line in late.lines] == ["caller", "server"]
    assert late.gap == SketchGap(60.0, 40.0, "ends 400 ns after its caller")
    assert layout.draw_conflict("parent_start", caller, server) is None
    assert layout.draw_conflict("of_another_kind", server, caller) is None


def test_repeated_calls_share_a_line_unless_they_overlap():
    sketch = layout.draw_lanes(
        timed((0, 5), (5, 5), (7, 123_456), (10, 5)), [""] * 4, 0, is_cut=False
    )
    assert [(line.amount, len(line.bars)) for line in sketch.lines] == [
        ("3 spans", 3),
        ("123 µs", 1),
    ]


def test_times_that_are_missing_still_draw():
    sketch = layout.draw_together(timed((None, None), (5, None), (-9, 0), (99, 99)), 4)
    bars = [line.bars[0] for line in sketch.lines]
    assert [bar.shape for bar in bars] == ["nowhere", "open", "bar", "bar"]
    assert all(0 <= bar.left < bar.left + bar.width <= 100 for bar in bars)


@pytest.mark.integration
def test_a_card_has_a_short_title_and_its_figures():
    cards = spanproof.check(RECORDED / "demo.jsonl.gz", draw=True).documents.findings.cards
    statement = "SELECT stars FROM reviews WHERE id = ?"
    assert [(one.title, one.gist, one.statement, one.service) for one in cards] == [
        ("Retry storm in POST checkout /order/<name>", "12 attempts for one call", "", "web"),
        ("GET /cart/<name> fails", "", "HTTP 503", "cart"),
        ("Context lost in GET /", "GET catalogue /products/<name> starts a new trace", "", "web"),
        ("N+1 query in GET /reviews", "60 ×", statement, "catalogue"),
    ]
    assert (cards[3].n_affected, cards[3].n_requests, cards[3].cost_ns) == (8, 32, 122_712_736)


@pytest.mark.integration
def test_a_code_without_headings_has_its_kind_as_title_and_its_message_below():
    card = spanproof.check(RECORDED / "race.jsonl.gz", draw=True).documents.findings.cards[0]
    assert (card.title, card.gist) == ("Data race", card.message)
