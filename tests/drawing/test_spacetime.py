"""Space-time diagrams: everything drawn once and where it belongs, whatever the trace says."""

from __future__ import annotations

import dataclasses
import re
from itertools import pairwise
from xml.etree import ElementTree as ET

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.oracles import spacetime as oracle
from tests.support import samples
from tests.support.few_ids import tables
from tests.support.notation import parse, table_of
from tests.support.properties import examples
from tests.support.shared import data_file

import spanproof
from spanproof.drawing.spacetime import text
from spanproof.drawing.spacetime.axis import axis
from spanproof.drawing.spacetime.edges import drop_implied
from spanproof.drawing.spacetime.layout import layout
from spanproof.drawing.spacetime.model import (
    FOLD_MEDIANS,
    FOLD_SHARE,
    FOLDS_MAX,
    Fold,
    SpaceTime,
    folds,
)
from spanproof.drawing.spacetime.picture import Picture
from spanproof.errors import UsageError

SVG = "{http://www.w3.org/2000/svg}"
NOW = 1_780_000_000 * 10**9
CALL = "a[client]@web 0-1000; b[server]@db 200-600 <a; c@db 700-900 <b; d@web 950-1000 <a ~c"
BACKWARDS = "a@web 500-1000; b@db 200-600 <a"
QUIET = "a@web 0-90000; b@db 100-300 <a; c@db 400-500 <a; d@db 89900-89950 <a"
# The third has heard of the first by the second alone.
CLOCKS = "a@x 1-2 |x1; b@y 3-4 |x1y1; c@z 5-6 |x1y1z1"


def draw(notation: str, **options: object) -> Picture:
    return spanproof.draw(table_of(notation, shift_ns=NOW), **options)


class Drawn:
    """The SVG as a reader of XML sees it."""

    def __init__(self, svg: str) -> None:
        self.root = ET.fromstring(svg)
        self.bars: dict[str, tuple[float, float]] = {}  # name: from, to
        self.arrows: dict[str, tuple[float, float]] = {}  # first line of the title: from, to
        tips = list(self.root.iter(f"{SVG}polygon"))
        n_shafts = 0
        for group in self.root.iter(f"{SVG}g"):
            title = group.findtext(f"{SVG}title")
            rect = group.find(f"{SVG}rect[@rx='2']")
            path = group.find(f"{SVG}path")
            if title is None:
                continue
            if rect is not None:
                x, width = float(rect.get("x")), float(rect.get("width"))
                assert title.split("\n")[0] not in self.bars
                self.bars[title.split("\n")[0]] = (x, x + width)
            elif path is not None:
                start = float(re.match(r"M([\d.]+) ", path.get("d"))[1])
                tip = float(tips[n_shafts].get("points").split(",")[0])
                self.arrows[title.split("\n")[0]] = (start, tip)
                n_shafts += 1
        self.folds = [
            (float(rect.get("x")) - 2, float(rect.get("x")) + float(rect.get("width")) + 2)
            for rect in self.root.iter(f"{SVG}rect")
            if rect.get("class") == "st-fold"
        ]

    def texts(self) -> list[str]:
        return [element.text for element in self.root.iter(f"{SVG}text")]


# -- positions


@pytest.mark.integration
@pytest.mark.parametrize(
    ("notation", "quiet"),
    [(CALL, []), (BACKWARDS, []), (QUIET, [(500, 89900)])],
)
def test_arrows_and_spans_lie_where_their_times_are(notation, quiet):
    spans = {s.name: s for s in parse(notation)}
    drawn = Drawn(draw(notation, critical_path=None).svg)
    first = min(s.start for s in spans.values())
    length = max(s.end for s in spans.values()) - first
    edges = min(a for a, _b in drawn.bars.values()), max(b for _a, b in drawn.bars.values())
    assert len(drawn.folds) == len(quiet)
    fold = next((b - a for a, b in drawn.folds), 0)

    def x(at: int) -> float:
        return pytest.approx(oracle.place(at - first, length, quiet, edges, fold), abs=0.02)

    assert drawn.bars == {f"{s.host} · {s.name}": (x(s.start), x(s.end)) for s in spans.values()}
    calls = {
        (s.parent[1], s.name)
        for s in spans.values()
        if s.parent and (spans[s.parent[1]].host != s.host or spans[s.parent[1]].start > s.start)
    }
    for cause, effect in calls:
        told = [
            ends for title, ends in drawn.arrows.items()
            if title.startswith(f"{spans[cause].host} · {cause} is the parent")
            or f"{effect} starts" in title
        ]  # fmt: skip
        assert (x(spans[cause].start), x(spans[effect].start)) in told


def test_an_answer_leads_from_end_to_end_and_a_link_from_start_to_start():
    drawn = Drawn(draw(CALL).svg)
    (answer,) = (ends for title, ends in drawn.arrows.items() if "waited for" in title)
    assert answer == pytest.approx((drawn.bars["db · b"][1], drawn.bars["web · a"][1]), abs=0.02)
    (link,) = (ends for title, ends in drawn.arrows.items() if "links to" in title)
    assert link == (drawn.bars["db · c"][0], drawn.bars["web · d"][0])


@given(
    st.lists(st.integers(0, 10**6), min_size=2, max_size=30, unique=True),
    st.lists(st.integers(0, 10**6), min_size=1, max_size=9),
)
def test_the_axis_is_the_definition(points, asked):
    at = sorted(points)
    found = folds([point - at[0] for point in at])
    length = at[-1] - at[0]
    laid = axis(length, found, 100, 900, 20)
    plain = [(fold.start, fold.end) for fold in found]
    for point in [*at, *asked]:
        value = min(max(point - at[0], 0), length)
        expected = oracle.place(value, length, plain, (100, 900), 20)
        assert laid.at(value) == pytest.approx(expected, abs=1e-6)
    drawn = [laid.at(point - at[0]) for point in at]
    assert all(before < after for before, after in pairwise(drawn))


@given(st.lists(st.integers(0, 40) | st.integers(0, 10**6), max_size=40))
def test_folds_hide_nothing_and_are_the_definition(points):
    found = folds(sorted(set(points)))
    assert not any(fold.start < point < fold.end for fold in found for point in points)
    assert [(fold.start, fold.end) for fold in found] == oracle.quiet(
        points, FOLD_MEDIANS, FOLD_SHARE, FOLDS_MAX
    )


# -- whatever the table says


@pytest.mark.integration
@examples(25)
@given(tables(), st.sampled_from([320, 700, 1200]), st.sampled_from([None, "time", "logical"]))
def test_any_table_is_drawn_whole(table, width, way):
    if not len(table):
        return
    picture = spanproof.draw(table, axis=way, width=width)
    diagram = picture.diagram
    root = ET.fromstring(picture.svg)
    groups = [g for g in root.iter(f"{SVG}g") if re.match(r"st-s\d", g.get("class", ""))]
    own = [stay for stay in diagram.stays if not stay.elsewhere]
    legend = any(stay.elsewhere for stay in diagram.stays)  # it shows what such a span looks like
    assert len(groups) == len(diagram.stays) + legend
    assert len({stay.span for stay in own}) <= diagram.n_spans
    missing = sum(int(n) for n in re.findall(r"(\d+) spans? without", " ".join(diagram.left_out)))
    assert len(own) + missing >= diagram.n_spans
    for message in diagram.messages:
        assert 0 <= message.sent <= diagram.length
        assert 0 <= message.received <= diagram.length
    again = spanproof.draw(table, axis=way, width=width)
    assert (again.svg, str(again)) == (picture.svg, str(picture))
    shown = [row.stay for row in text.rows(diagram) if row.what != "end"]
    assert sorted(shown) == list(range(len(diagram.stays)))
    assert text.render(diagram, ascii_only=True).isascii()


def covered(diagram: SpaceTime, width: int) -> list[tuple[str, str]]:
    """Names that stand on each other, or beyond the edge."""
    laid = layout(diagram, width, 0)
    texts = [bar.label for bar in laid.bars if bar.label]
    texts += [arrow.told for arrow in laid.arrows if arrow.told]
    found = [(t.text, "the edge") for t in texts if t.span[0] < 0 or t.span[1] > width]
    for i, one in enumerate(texts):
        for other in texts[:i]:
            apart = one.span[1] <= other.span[0] or other.span[1] <= one.span[0]
            if not apart and abs(one.y - other.y) < 12:
                found.append((one.text, other.text))
    return found


@given(tables(max_size=5), st.integers(320, 1300))
@examples(25)
def test_no_name_covers_another(table, width):
    if len(table):
        assert covered(spanproof.draw(table).diagram, width) == []


@pytest.mark.integration
@pytest.mark.parametrize(
    "path",
    [
        "synthetic/dialects/early-consumers.zipkin.json",
        "synthetic/vector-logs/actors.log",
        "zipkin/messaging-kafka.json",
        "shiviz/simple-reliable-broadcast.log",
    ],
)
@pytest.mark.parametrize("way", ["time", "logical"])
def test_no_name_covers_another_in_recorded_traces(path, way):
    diagram = spanproof.draw(data_file(f"otel/{path}"), axis=way).diagram
    assert [covered(diagram, width) for width in (320, 500, 1200)] == [[], [], []]


def hostile() -> SpaceTime:
    """Every text of a diagram is the hostile one."""
    diagram = draw(BACKWARDS).diagram
    span = dataclasses.replace(diagram.stays[0].span, name=samples.HOSTILE, span_id=samples.HOSTILE)
    return dataclasses.replace(
        diagram,
        trace_id=samples.HOSTILE,
        processes=tuple(
            dataclasses.replace(p, service=samples.HOSTILE, detail="]]>\ufffe\ud800")
            for p in diagram.processes
        ),
        stays=tuple(
            dataclasses.replace(stay, span=span, codes=(samples.HOSTILE,), elsewhere="\x00<")
            for stay in diagram.stays
        ),
    )


def test_hostile_names_stay_text():
    picture = Picture(diagram=hostile())
    svg = picture.svg
    root = ET.fromstring(svg)
    assert {element.tag.removeprefix(SVG) for element in root.iter()} <= {
        "svg", "title", "desc", "style", "rect", "text", "line", "path", "polygon", "g", "circle",
    }  # fmt: skip
    assert not re.search("[\x00-\x09\x0b-\x1f\x7f\u202a-\u202e]", svg + str(picture))
    assert "\ufffe" not in svg
    assert not re.search(r"href|url\(|@import|<script", re.sub("&lt;/?script", "", svg))
    assert svg.encode()  # no half of a pair is left


def test_a_picture_stands_alone_and_a_notebook_finds_it():
    picture = draw(CALL)
    assert picture._repr_svg_() == picture.svg
    assert re.findall(r"https?://[^\"]+", picture.svg) == ["http://www.w3.org/2000/svg"]
    assert "prefers-color-scheme:dark" in picture.svg
    root = ET.fromstring(picture.svg)
    assert root.get("role") == "img"
    assert root.findtext(f"{SVG}title").startswith("trace ")
    assert "1 of them in violations" in ET.fromstring(draw(BACKWARDS).svg).findtext(f"{SVG}desc")
    assert not any("id" in element.attrib for element in root.iter())  # pages have many pictures


# -- what is in it


@pytest.mark.integration
def test_what_is_drawn_and_why():
    diagram = draw(CALL).diagram
    assert [process.service for process in diagram.processes] == ["web", "db"]
    kinds = [
        (m.relation.label, diagram.stays[m.cause].span.name, diagram.stays[m.effect].span.name)
        for m in diagram.messages
    ]
    assert kinds == [("parent-start", "a", "b"), ("sync-end", "b", "a"), ("link-start", "c", "d")]
    assert not any(m.wrong for m in diagram.messages)
    (wrong,) = draw(BACKWARDS).diagram.messages
    assert wrong.early_ns == 300
    assert set(wrong.codes) == {"causality.reversed_edge", "skew.explained"}
    assert "300 ns early" in Drawn(draw(BACKWARDS).svg).texts()


def test_a_cut_trace_says_what_is_left_out():
    many = "; ".join(["r@a 0-900", *(f"s{i}@b {i}-{i + 1} <r" for i in range(1, 90))])
    # The last two are the ones a finding names.
    picture = draw(many + "; x@a 500-600 <r; y@b 400-410 <x", spans_max=10)
    diagram = picture.diagram
    assert len(diagram.stays) == 10
    assert {"r", "x", "y"} <= {stay.span.name for stay in diagram.stays}
    assert diagram.left_out == ("82 more spans of this trace not drawn",)
    assert "… 82 more spans of this trace not drawn" in Drawn(picture.svg).texts()
    assert "… 82 more spans of this trace not drawn" in str(picture).splitlines()
    assert "10 of 92 spans" in str(picture)


def test_a_proof_may_lead_through_several_traces():
    diagram = draw("t/a@x 900-950 ~u/b; u/b@y 990-999").diagram
    assert [(stay.span.name, bool(stay.elsewhere)) for stay in diagram.stays] == [
        ("a", False),
        ("b", True),
    ]
    assert diagram.n_spans == 1
    assert any(message.wrong for message in diagram.messages)


def test_messages_of_vector_clocks_are_not_repeated():
    diagram = draw(CLOCKS, axis="logical").diagram
    assert [(m.relation.label, m.cause, m.effect) for m in diagram.messages] == [
        ("clock", 0, 1),
        ("clock", 1, 2),
    ]


@given(st.lists(st.tuples(st.integers(0, 9), st.integers(0, 9)), max_size=20))
def test_the_reduction_is_the_definition(pairs):
    causes: dict[int, list[int]] = {}
    for a, b in dict.fromkeys((min(pair), max(pair)) for pair in pairs if pair[0] != pair[1]):
        causes.setdefault(b, []).append(a)
    found = {(a, b) for b, direct in drop_implied(causes).items() for a in direct}
    assert found == oracle.reduced(causes)


def test_a_circle_of_clocks_keeps_its_edges():
    assert drop_implied({1: [2], 2: [1], 3: [1, 2]}) == {1: [2], 2: [1], 3: [1, 2]}


def test_wrong_arguments_are_told():
    with pytest.raises(UsageError, match="no axis"):
        draw(CALL, axis="space")
    with pytest.raises(UsageError, match="no trace"):
        draw(CALL, trace="ffff")


def test_colours_are_those_of_a_terminal():
    shown = text.render(draw(BACKWARDS).diagram, colour=True)
    assert re.search("\x1b\\[31m✗ db · b starts 300 ns before its parent web · a", shown)
    assert re.sub("\x1b\\[[0-9;]*m", "", shown) == text.render(draw(BACKWARDS).diagram)


def test_folds_are_told_apart_from_time():
    diagram = draw(QUIET).diagram
    assert diagram.folds == (Fold(start=500, end=89_900),)
    assert "⋯ 89.4 µs" in Drawn(draw(QUIET).svg).texts()


def test_an_error_is_told_at_its_span_and_in_the_legend():
    drawn = Drawn(spanproof.draw(data_file("otel/synthetic/dialects/renewal.otlp.json")).svg)
    (title,) = (t.text for t in drawn.root.iter(f"{SVG}title") if "status: error" in t.text)
    assert "shelves · holds" in title
    assert "status: error" in drawn.texts()
    assert "status: error" not in draw(CALL).svg


def test_a_long_axis_counts_minutes():
    assert "2 min" in Drawn(draw(f"a@web 0-{300 * 10**9}").svg).texts()


def test_a_late_answer_points_from_the_server_to_its_client():
    diagram = draw("a[client]@web 101-503; b[server]@db 203-907 <a").diagram
    (late,) = (message for message in diagram.messages if message.early_ns)
    assert [diagram.stays[i].span.name for i in (late.cause, late.effect)] == ["b", "a"]
    assert (late.early_ns, late.codes) == (404, ("skew.contradiction",))


def test_no_answer_is_drawn_of_a_server_that_never_ended():
    diagram = draw("a[client]@web 101-503; b[server]@db 203- <a").diagram
    (call,) = diagram.messages
    assert [diagram.stays[i].span.name for i in (call.cause, call.effect)] == ["a", "b"]
