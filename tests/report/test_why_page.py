"""The document of `spanproof why`: hostile text, the laws of its pictures, and empty parts."""

from __future__ import annotations

import random
from dataclasses import replace
from itertools import combinations, pairwise, permutations

import msgspec
import pytest
from tests.support.properties import draw_seeds
from tests.support.stored import SHOP

import spanproof
from spanproof.diagnosis.why.model import (
    Attribute,
    Diagnosis,
    Evidence,
    Example,
    Figures,
    FindingLine,
    Frame,
    Histogram,
    Kind,
    Link,
    OperationRow,
    Period,
    Step,
    Suspect,
    Symptom,
)
from spanproof.drawing.layers import Edge, Size, arrange, arrange_sideways
from spanproof.page.documents.why import Why
from spanproof.page.figures import percent
from spanproof.page.graph import NARROW, WIDE
from spanproof.page.why import ROWS_MAX, describe_why
from spanproof.page.why_graph import rank_calls

MS = 10**6
START = 1_772_373_900 * 10**9
FAST = Figures(200, 0, 10 * MS, 40 * MS)
SLOW = Figures(200, 0, 100 * MS, 900 * MS)
FAILING = Figures(200, 50, 10 * MS, 40 * MS)
NO_CALLS = Figures(0, 0, None, None)
HOSTILE = "\"'></title></style></svg><script>x</script><img src=x>{{7*7}}\x1b\u202e\ud800"


def incident(t="") -> Diagnosis:
    """A diagnosis with every part. `t` is appended to each of its texts."""
    web, shop, pay, old = (name + t for name in ("web", "shop", "pay", "old"))
    suspect = Suspect(
        service=pay,
        instance="pay-7f9" + t,
        operation="charge" + t,
        kind=Kind.OWN_TIME,
        summary="charge takes longer" + t,
        time_share=0.94,
        failure_share=0.25,
        requests=180,
        evidence=(Evidence(Kind.RESOURCE, "the CPU is at its limit" + t, 170, 12.5),),
        consequences=("shop times out" + t,),
        path=(Step(web, "GET /" + t), Step(shop, "order" + t), Step(pay, "charge" + t)),
        attribute=Attribute("region" + t, "eu" + t, 0.97, 0.02),
        good=Example("a" * 32 + t, "b" * 16 + t, 10 * MS, failed=False),
        bad=Example("c" * 32 + t, "d" * 16 + t, 900 * MS, failed=True),
        advice="profile pay" + t,
    )
    histogram = Histogram((MS, 10 * MS, 100 * MS, 1000 * MS), (100, 100, 0), (0, 5, 15))
    return Diagnosis(
        changed=True,
        too_few="",
        headline="GET / became slower" + t,
        before=Period("before" + t, START, START + 60_000 * MS, 200, 0, 900, 10, 20),
        during=Period("during" + t, START + 60_000 * MS, START + 120_000 * MS, 20, 5, 90, 0, 0),
        moment_ns=START + 60_000 * MS,
        symptom=Symptom(web, "GET /" + t, FAST, SLOW, histogram),
        suspects=(suspect,),
        operations=(OperationRow(pay, "charge" + t, FAST, SLOW, "slower" + t),),
        links=(
            Link(web, shop, FAST, FAILING),
            Link(shop, pay, FAST, SLOW),
            Link(shop, old, FAST, NO_CALLS),
            Link(pay, pay, FAST, SLOW),
            Link(pay, web, FAST, FAST),
        ),
        frames=(
            Frame(-1, web, "GET /" + t, 10 * MS, 10 * MS),
            Frame(0, old, "lookup" + t, 15 * MS, 0),
            Frame(0, shop, "order" + t, 10 * MS, 10 * MS),
            Frame(2, pay, "charge" + t, 5 * MS, 80 * MS),
        ),
        appeared=(FindingLine("pattern.queue" + t, "calls wait" + t, "pool.py:3" + t),),
        notes=("logs were not compared" + t,),
    )


def with_services(n: int, seed: int) -> Diagnosis:
    """The incident among `n` more services, with long names, cycles and self-calls."""
    rng, base = random.Random(seed), incident()
    names = ["web", "shop", "pay", *(f"{'very-long-' * rng.randrange(5)}s{i}" for i in range(n))]
    pairs = {(rng.choice(names[:i]), names[i]) for i in range(3, len(names))}
    pairs |= {(rng.choice(names), rng.choice(names[3:])) for _ in range(n)}
    during = [FAST] * 12 + [SLOW, FAILING, NO_CALLS]
    links = [Link(*pair, FAST, rng.choice(during)) for pair in sorted(pairs)]
    return replace(base, links=(*base.links, *links))


def encode(diagnosis: Diagnosis) -> str:
    """The JSON, which must have the document's types."""
    data = msgspec.json.encode(document := describe_why(diagnosis))
    assert msgspec.json.decode(data, type=Why) == document
    return data.decode()


def overlap(a, b) -> bool:
    across = a.x < b.x + b.width and b.x < a.x + a.width
    return across and a.y < b.y + b.height and b.y < a.y + a.height


# -- the page


def test_a_card_shows_everything_about_its_suspect():
    text = encode(incident())
    for part in (
        *("pay · charge", "pay-7f9", '[0.94,"of the added time"]'),
        *('[0.25,"of the added failures"]', "the CPU is at its limit", "170 requests, p ≤ 1e-12"),
        *(
            "shop times out",
            '["shop","order"]',
            "region = eu in 97 % of the affected requests and 2 %",
        ),
        *('900000000,"failed":true', "a" * 32, "c" * 32, "profile pay"),
        *("1 min from 2026-03-01 14:05:00 UTC", "logs were not compared"),
        '"appeared","subject":"pattern.queue","text":"calls wait (at pool.py:3)"',
    ):
        assert part in text


def test_hostile_text_is_made_printable():
    text = encode(replace(incident(HOSTILE), too_few="few" + HOSTILE))
    assert r"<script>x</script><img src=x>{{7*7}}\\x1b\\u202e\\ud800" in text
    assert not any(part in text for part in (r"\u001b", "\u202e"))


@pytest.mark.integration
def test_the_bytes_do_not_depend_on_the_order_of_links():
    diagnosis = with_services(40, 1)
    assert encode(diagnosis) == encode(replace(diagnosis, links=diagnosis.links[::-1]))


@pytest.mark.parametrize(
    ("changed", "too_few", "expected"),
    [(True, "", "warning"), (False, "", "passed"), (False, "only 2", "unknown")],
)
def test_each_answer_renders_without_any_part(changed, too_few, expected):
    empty = Period("before", None, None, 0, 0, 0, 0, 0)
    why = describe_why(
        Diagnosis(changed=changed, too_few=too_few, headline="", before=empty, during=empty)
    )
    assert (why.tone, why.too_few) == (expected, too_few)
    assert why.graph is why.durations is why.flames is None


def test_a_period_without_requests_and_a_suspect_without_a_service_encode():
    base = incident()
    bare = Suspect(
        **dict.fromkeys(("service", "instance", "operation")),
        kind=Kind.MIX,
        summary="",
        time_share=0,
        failure_share=0,
        requests=0,
        evidence=(Evidence(Kind.MIX, "more searches", 0, None),),
    )
    text = encode(
        replace(
            base,
            suspects=(bare,),
            links=(),
            symptom=Symptom("", "", FAST, NO_CALLS, Histogram((0, 0), (3,), (0,))),
            operations=(OperationRow("", "", FAST, NO_CALLS, "gone"),),
            frames=(Frame(-1, "", "", 5, 0),),
        )
    )
    assert "None" not in text
    for part in ("All traffic", "No calls between services", "No requests were timed", "[1,2]"):
        assert part in text


def test_a_long_table_counts_what_it_leaves_out():
    rows = [OperationRow("s", str(i), FAST, SLOW, "slower") for i in range(ROWS_MAX + 2)]
    rows.append(OperationRow("s", "rare", FAST, FAST, "too few"))
    why = describe_why(replace(incident(), operations=tuple(rows)))
    assert len(why.operations) == ROWS_MAX
    assert "not listed: 3 operations, of which 2 changed" in why.notes


def test_only_none_and_all_read_as_0_and_100_percent():
    shown = [percent(share) for share in (0, 0.0001, 0.025, 0.94, 0.999, 1)]
    assert shown == ["0 %", "< 0.1 %", "2.5 %", "94 %", "99.9 %", "100 %"]


# -- better and worse


def compare(before, during):
    paths = (str(SHOP / f"{name}.jsonl.gz") for name in (before, during))
    return spanproof.why(before=next(paths), during=next(paths), config=False)


@pytest.mark.integration
def test_a_repaired_run_has_no_suspect_and_says_what_vanished():
    why = describe_why(compare("demo", "healthy"))
    assert (why.suspects, why.worse) == ([], [])
    assert [(each.tone, each.word, each.subject) for each in why.better] == [
        ("passed", "repaired", "web · GET catalogue /products/<name>"),
        ("passed", "vanished", "pattern.retry_storm"),
        ("plain", "no failures", "Failed requests"),  # one failure before proves little
        ("plain", "not seen", "pattern.n_plus_one"),  # nobody asked for /reviews again
    ]


@pytest.mark.integration
@pytest.mark.parametrize("fault", ["lost-context", "retry-storm"])
def test_the_end_of_a_fault_is_green(fault):
    why = describe_why(compare(fault, "healthy"))
    assert (why.tone, why.outcome) == ("passed", "It got better")


@pytest.mark.integration
def test_a_broken_run_says_what_appeared_and_is_red_only_where_requests_fail():
    why = describe_why(compare("healthy", "demo"))
    assert {each.subject: each.tone for each in why.worse} == {
        "pattern.retry_storm": "error",
        "pattern.n_plus_one": "warning",
        "web · GET /": "warning",  # it makes fewer calls only because it loses its context
    }
    assert not why.better


@pytest.mark.integration
def test_a_slowdown_is_amber_and_its_end_green():
    slower, faster = (describe_why(compare(*p)) for p in permutations(("healthy", "slow")))
    assert (slower.tone, slower.suspects[0].tone, slower.better) == ("warning", "warning", [])
    assert {each.tone for each in (*slower.graph.wide.nodes, *slower.graph.wide.edges)} == {
        "plain",
        "warning",
    }
    assert (faster.tone, faster.outcome) == ("passed", "It got better")
    assert ("faster", "catalogue · ask price service") in [
        (each.word, each.subject) for each in faster.better
    ]
    assert {edge.tone for edge in faster.graph.wide.edges} == {"plain", "passed"}


def test_nothing_is_praised_as_faster_while_more_requests_fail():
    why = describe_why(
        replace(incident(), operations=(OperationRow("a", "b", SLOW, FAST, "faster"),))
    )
    assert (why.tone, why.suspects[0].tone, why.better) == ("error", "error", [])


# -- the service graph


@pytest.mark.integration
@pytest.mark.parametrize("room", [WIDE, NARROW], ids=["wide", "narrow"])
@pytest.mark.parametrize("n", [0, 3, 20, 100])
def test_the_graph_keeps_the_path_counts_the_rest_and_has_no_overlap(n, room):
    both = describe_why(with_services(n, n)).graph
    graph = both.wide if room is WIDE else both.narrow
    path = {end for edge in graph.edges if edge.is_on_path for end in (edge.caller, edge.callee)}
    tones = {node.service: node.tone for node in graph.nodes if node.service in path}
    assert tones == {"web": "plain", "shop": "plain", "pay": "error"}
    assert sum(edge.is_on_path for edge in graph.edges) == 2
    assert len(graph.nodes) == min(n + 4, room.services)
    assert (f"{n + 4 - room.services} services" in graph.left_out) == (n + 4 > room.services)
    boxes = [node.box for node in graph.nodes] + [a.label for a in graph.edges if a.label]
    assert not any(overlap(a, b) for a, b in combinations(boxes, 2))
    assert all(0 <= box.x <= graph.width - box.width for box in boxes)
    assert all(0 <= box.y <= graph.height - box.height for box in boxes)


@pytest.mark.parametrize("seed", draw_seeds(20))
def test_an_edge_joins_its_boxes_and_passes_behind_no_other(seed):
    rng = random.Random(seed)
    sizes = [Size(rng.randrange(50, 200), 40) for _ in range(rng.randrange(2, 10))]
    labels = [None, None, Size(90, 18)]
    edges = [Edge(*rng.sample(range(len(sizes)), 2), rng.choice(labels)) for _ in range(seed % 20)]
    layout = arrange_sideways(sizes, edges, 900, 300) if seed % 2 else arrange(sizes, edges, 400)
    obstacles = layout.boxes + [route.label for route in layout.routes if route.label]
    for edge, route in zip(edges, layout.routes, strict=True):
        for i, (x, y) in ((edge.source, route.points[0]), (edge.target, route.points[-1])):
            box = layout.boxes[i]
            box, across, along = (box.mirror(), y, x) if seed % 2 else (box, x, y)
            assert box.x < across < box.x + box.width
            assert along in (box.y, box.y + box.height)
        for (x0, y0), (x1, y1) in pairwise(route.points):
            piece = type(box)(min(x0, x1), min(y0, y1), abs(x1 - x0), abs(y1 - y0))
            assert not any(overlap(piece, other) for other in obstacles if other != route.label)


def test_the_path_points_ahead_even_in_a_cycle():
    graph = describe_why(incident()).graph
    x = {node.service: node.box.x for node in graph.wide.nodes}
    y = {node.service: node.box.y for node in graph.narrow.nodes}
    assert x["web"] < x["shop"] < x["pay"]
    assert y["web"] < y["shop"] < y["pay"]


@pytest.mark.parametrize(
    ("before", "during", "change", "label"),
    [
        (FAST, SLOW, "slower", "+90 ms"),
        (FAST, FAST._replace(p99_ns=90 * MS), "slower", "p99 +50 ms"),
        (FAST, FAILING, "more errors", "25 % failed"),
        (NO_CALLS, FAILING, "more errors", "25 % failed"),
        (NO_CALLS, FAST, "new", "new"),
        (FAST, NO_CALLS, "gone", "gone"),
        (FAST, SLOW._replace(calls=2), "", ""),
        (FAILING, FAILING, "", ""),
        (SLOW, FAST, "", ""),
    ],
)
def test_a_link_is_marked_with_its_figures_unless_nothing_changed(before, during, change, label):
    diagnosis = replace(incident(), links=(Link("a", "b", before, during),))
    [call] = rank_calls(diagnosis)
    assert (call.change, call.label) == (change, label)
    assert not rank_calls(replace(diagnosis, changed=False))[0].change


def test_few_calls_mark_a_link_only_at_a_suspect():
    links = tuple(Link("a", callee, FAST, SLOW._replace(calls=8)) for callee in ("pay", "b"))
    assert [call.change for call in rank_calls(replace(incident(), links=links))] == [
        "slower",
        "",
    ]


# -- distributions and the flame graph


def test_durations_have_the_counts_and_figures_of_both_periods():
    durations = describe_why(incident()).durations
    assert durations.counts == ([100, 100, 0], [0, 5, 15])
    assert [each.p50_ns for each in durations.figures] == durations.bounds_ns[1:3]


def test_a_frame_has_the_width_of_its_period_and_the_colour_of_its_own_change():
    flames = describe_why(incident()).flames
    during = [(f.operation, f.depth, f.width, f.shade) for f in flames.during.frames]
    assert during == [("GET /", 0, 100, 0), ("order", 1, 90, 0), ("charge", 2, 80, 3)]
    [gone] = [frame for frame in flames.before.frames if frame.is_in_one_period]
    assert (gone.operation, gone.width, gone.shade, gone.change) == ("lookup", 37.5, -2, "−15 ms")
    assert [each.during_ns - each.before_ns for each in flames.changes] == [75 * MS, -15 * MS]


def test_a_vanished_frame_is_listed_even_if_it_is_too_narrow_to_draw():
    frames = (Frame(-1, "a", "root", 1000 * MS, 1001 * MS), Frame(0, "b", "tiny", 10, 0))
    flames = describe_why(replace(incident(), frames=frames)).flames
    assert [(change.name, change.state) for change in flames.changes] == [("b · tiny", "gone")]
    assert flames.before.left_out == "Too narrow or too deep to draw: 1 frame."
    assert not flames.during.left_out
