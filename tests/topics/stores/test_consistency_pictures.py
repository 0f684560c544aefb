"""Pictures of histories: what they show is what happened, and all of it can be read."""

from __future__ import annotations

import re
from itertools import pairwise
from xml.etree import ElementTree as ET

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from rich.cells import cell_len
from tests.support.html_page import Page
from tests.support.properties import examples

from spanproof.findings import Verdict
from spanproof.history import NEVER, Operation, Transaction, history_of, transactions_of
from spanproof.topics.stores.decision import holds, unknown, violated
from spanproof.topics.stores.lattice import settled
from spanproof.topics.stores.report import html, strip, text
from spanproof.topics.stores.report.lattice_svg import lay_out
from spanproof.topics.stores.report.model import Judged, highest, roots, worth_telling
from spanproof.topics.stores.report.places import bands
from spanproof.topics.stores.report.selection import draw
from spanproof.topics.stores.report.svg import svg
from spanproof.vocabulary.consistency import EDGES, LEVELS, OPERATIONS, TRANSACTIONS

SVG = "{http://www.w3.org/2000/svg}"
STALE = [
    Operation("write", 1, None, 0, 10, "web"),
    Operation("read", None, 1, 5, 20, "app"),
    Operation("read", None, 0, 30, 40, "db"),
    Operation("write", 2, None, 12, None, "web", "info"),
]


IMPLIED = (
    "cm, ccv, cc, cache, pram, monotonic-reads, read-your-writes, weak-read-your-writes, "
    "monotonic-writes and writes-follow-reads"
)


def judged(history, *answers, lattice=OPERATIONS, name="told"):
    told = settled(answers, EDGES[lattice])
    found = {level: told[level] for level in LEVELS[lattice] if level in told}
    return Judged(id=name, path="file", history=history, answers=found, asked=(answers[0].level,))


def stale():
    history = history_of("register", STALE)
    reason = "db read 0 after web's write of 1 had returned"
    return judged(
        history,
        violated("linearizable", "cluster rule", reason, (2, 0), anomaly="stale read"),
        holds("sequential", "search", np.array([2, 0, 1])),
        unknown("eventual", "times", "no read follows the last write"),
    )


# -- what is in a picture


@st.composite
def histories(draw_):
    """Sequential processes with short operations, some without an end."""
    operations = []
    for process in range(draw_(st.integers(1, 5))):
        now = draw_(st.integers(0, 5))
        for _ in range(draw_(st.integers(0, 6))):
            end = now + draw_(st.integers(0, 6))
            lost = draw_(st.integers(0, 9)) == 0
            outcome, returned = ("info", None) if lost else ("ok", end)
            operations.append(Operation("write", end, None, now, returned, process, outcome))
            now = end + draw_(st.integers(1, 4))
    return history_of("register", operations)


@given(histories())
@examples(60)
def test_what_was_over_before_another_began_is_so_in_the_picture(history):
    if not len(history):
        return
    order = np.argsort(history.invoke, kind="stable")
    drawing = draw(history, holds("linearizable", "made so", order))
    assert len(drawing.bars) == len(history)
    for a in drawing.bars:
        for b in drawing.bars:
            before = history.returned[a.row] < history.invoke[b.row]
            assert before == (a.end is not None and a.end < b.begin)
            if a is not b and a.line == b.line:
                assert a.end is not None or b.end is not None
    by_point = sorted(drawing.bars, key=lambda bar: bar.point)
    assert [bar.row for bar in by_point] == order.tolist()
    assert all(b.begin < b.point and (b.end is None or b.point < b.end) for b in drawing.bars)


@given(histories(), st.integers(40, 120))
@examples(60)
def test_every_operation_is_read_once_however_wide_the_terminal_is(history, width):
    if not len(history):
        return
    order = np.argsort(history.invoke, kind="stable")
    drawing = draw(history, holds("linearizable", "made so", order))
    lines = [line.plain for line in strip.lines(drawing, width)]
    assert all(cell_len(line) <= width for line in lines)
    whole = "".join(lines)
    assert [bar.told for bar in drawing.bars if bar.told not in whole] == []
    assert whole.count("●") == len(drawing.bars)


@given(histories(), st.integers(20, 60))
@examples(60)
def test_a_long_picture_goes_on_below_and_names_have_room(history, width):
    drawing = draw(history, unknown("linearizable", "made so", "too long"))
    rooms = [len(bar.told) + 3 for bar in drawing.bars]
    parts = bands(drawing, rooms, 2, width)
    assert [part.first for part in parts[1:]] == [p.first + len(p.at) for p in parts[:-1]]
    assert all(a < b for part in parts for a, b in pairwise((*part.at, part.width + 1)))
    assert max(part.width for part in parts) <= width
    for bar, room in zip(drawing.bars, rooms, strict=True):
        pieces = [piece for part in parts if (piece := part.piece(drawing, bar, room))]
        assert [piece.begins for piece in pieces] == [True, *[False] * (len(pieces) - 1)]
        assert [piece.ends for piece in pieces] == [*[False] * (len(pieces) - 1), True]
        assert pieces[-1].name is not None


def test_an_order_that_time_forbids_is_told_by_numbers():
    drawing = draw(stale().history, stale().answers["sequential"])
    assert {bar.row: bar.number for bar in drawing.bars if bar.number} == {2: 1, 0: 2, 1: 3}
    assert all(bar.point is None for bar in drawing.bars)


def test_a_pointer_shows_what_an_operation_found_and_left():
    history = history_of(
        "queue", [Operation("enq", 7, None, 0, 1), Operation("deq", None, 7, 2, 3)]
    )
    drawing = draw(history, holds("linearizable", "made so", np.array([0, 1])))
    assert "before: []\nafter: [7]" in drawing.bars[0].title
    assert "before: [7]\nafter: []" in drawing.bars[1].title
    late = history_of("register", STALE)  # of a replica that lags behind
    found = draw(late, holds("ccv", "made so", np.array([0, 1, 2])))
    assert ["before" in bar.title for bar in found.bars] == [True, True, False, False]


def test_a_long_history_is_drawn_around_what_violates_the_level():
    many = [Operation("write", i, None, 10 * i, 10 * i + 5, i % 3) for i in range(2000)]
    many[1500] = Operation("read", None, 7, 15_000, 15_005, "late")
    answer = violated("linearizable", "made so", "7 was gone", (1500, 7, 8))
    drawing = draw(history_of("register", many), answer, around=4)
    assert {bar.row for bar in drawing.bars} == {7, 8, 1500, 1498, 1499, 1501, 1502}
    assert [bar.row for bar in drawing.bars if bar.role == "accused"] == [1500]
    assert sum(drawing.hidden.values()) == 1496
    assert drawing.left_out == ("1,993 more operations not drawn",)


def test_an_unknown_end_leaves_the_line_to_others():
    operations = [
        Operation("write", 1, None, 0, None, "web", "info"),
        Operation("read", None, 0, 5, 9, "web"),
    ]
    drawing = draw(history_of("register", operations), holds("cc", "made so", np.array([1, 0])))
    assert drawing.lines == ("web", "")
    assert [bar.line for bar in drawing.bars] == [0, 1]


# -- the lattice


@pytest.mark.parametrize("lattice", [name for name in LEVELS if EDGES[name]])
def test_what_is_stronger_stands_above(lattice):
    edges = tuple((edge.stronger, edge.weaker) for edge in EDGES[lattice])
    levels, layout = lay_out(tuple(LEVELS[lattice]), edges)
    row = {name: box.y for names, box in zip(levels, layout.boxes, strict=True) for name in names}
    assert set(row) == set(LEVELS[lattice])
    for a, b in edges:
        assert row[a] < row[b] or {(a, b), (b, a)} <= set(edges)


def test_a_level_without_lines_stands_among_the_weak():
    edges = tuple((edge.stronger, edge.weaker) for edge in EDGES[OPERATIONS])
    levels, layout = lay_out(tuple(stale().answers), edges)
    assert layout.boxes[levels.index(["eventual"])].y > layout.height / 2


def test_equal_levels_share_a_box_and_an_implied_line_is_not_drawn():
    edges = ("a", "bb"), ("b", "bb"), ("bb", "b"), ("b", "c"), ("c", "d"), ("a", "d"), ("d", "x")
    levels, layout = lay_out(("a", "bb", "b", "c", "d"), edges)
    assert levels == [["a"], ["b", "bb"], ["c"], ["d"]]
    assert [len(route.points) for route in layout.routes] == [2, 2, 2]


def test_the_strongest_that_holds_and_the_weakest_that_does_not():
    assert highest(stale()) == ["sequential"]
    assert roots(stale()) == ["linearizable"]
    skew = judged(
        transactions_of("transactions", []),
        violated("strong-session-serializable", "x", "why", ()),
        holds("strong-session-snapshot-isolation", "x"),
        lattice=TRANSACTIONS,
    )
    assert (highest(skew), roots(skew)) == (["snapshot-isolation"], ["serializable"])


def test_a_simple_proof_comes_before_a_strong_one():
    history = history_of("register", STALE)
    few = violated("linearizable", "x", "a stale read", (2, 0))
    many = violated("cc", "x", "a long way round", (2, 1, 0))
    assert worth_telling(judged(history, few, many)) == ["linearizable", "cc"]
    assert worth_telling(judged(history, many, few)) == ["cc"]  # nobody asked
    assert worth_telling(judged(history, violated("linearizable", "x", "why", (2, 1, 0)))) == [
        "linearizable"
    ]


# -- in every form


def test_the_text_says_what_holds_then_what_does_not_then_what_is_lacking():
    assert text.render([stale()]).splitlines() == [
        "failed: not linearizable, but sequential",
        "",
        "told: 4 operations by 3 processes on a register",
        "",
        (
            "holds sequential: all sessions see one order of operations, "
            "which keeps each session's own order"
        ),
        f"  also holds: {IMPLIED}",
        "",
        (
            "violated linearizable: each operation takes effect at one instant "
            "between its call and its return"
        ),
        "  stale read: db read 0 after web's write of 1 had returned",
        "",
        "  app    ├─read → 1───┤",
        "  db                    ┣━read → 0 ✗━┫",
        "  web  ┣━write(1)━┫ ├╌write(2) → ?╌╌╌╌╌▶",
        "",
        "unknown eventual: once writes stop, all clients read the same value",
        "  no read follows the last write",
    ]


def test_views_are_of_keys_where_each_has_its_own_order():
    operations = [Operation("write", 1, None, 0, 1, "web", key=key) for key in "xy"]
    views = {0: np.array([0]), 1: np.array([1])}
    cache = judged(history_of("register", operations), holds("cache", "made so", views=views))
    for level in ("cache", "monotonic-reads"):  # which follows from it
        told = text.render([cache], why=[level])
        assert "  key x saw: write(x, 1)\n  key y saw: write(y, 1)\n" in told
    pram = judged(history_of("register", operations), holds("pram", "made so", views={0: views[0]}))
    assert "  web saw: write(x, 1)\n" in text.render([pram], why=["read-your-writes"])


def test_ascii_is_ascii():
    assert text.render([stale()], why=["sequential"], ascii_only=True).isascii()


def ring():
    evidence = {
        "cycle": [
            {"before": 0, "after": 1, "kind": "rw", "key": "y", "why": "T0 read y first"},
            {"before": 1, "after": 0, "kind": "rw", "key": "x", "why": "T1 read x first"},
        ]
    }
    history = transactions_of(
        "transactions",
        [
            Transaction([("r", "y", 0), ("w", "x", 1)], "ann"),
            Transaction([("r", "x", 0), ("w", "y", 1)], "bob"),
        ],
    )
    reason = "each missed what the other wrote"
    answer = violated("serializable", "ring", reason, (0, 1), evidence=evidence)
    return judged(history, answer, lattice=TRANSACTIONS)


def test_a_ring_is_drawn_as_one():
    assert text.render([ring()]).splitlines()[-4:] == [
        "  ┏▶ T0: r(y) → 0, w(x, 1)",
        "  ┃    ↓ rw y",
        "  ┗━ T1: r(x) → 0, w(y, 1)",
        "       ↑ rw x",
    ]
    assert {"rw y", "rw x"} <= set(texts(svg([ring()])))


HOSTILE = "\x1b[31m<script>alert(1)</script>\u202e&\x00"


def hostile():
    history = history_of(
        "kv",
        [
            Operation("put", [HOSTILE, f"{HOSTILE}\udcff"], None, 0, 10, HOSTILE),
            Operation("get", "k" * 500, "語" * 300, 5, 20, None),
        ],
    )
    answer = violated("linearizable", HOSTILE, HOSTILE, (1, 0), anomaly=HOSTILE)
    return judged(history, answer, name=HOSTILE)


def texts(picture):
    return [element.text for element in ET.fromstring(picture).iter(f"{SVG}text")]


@pytest.mark.integration
@pytest.mark.parametrize("width", [320, 480, 1100])
@pytest.mark.parametrize("make", [stale, ring, hostile])
def test_an_svg_is_sound_within_its_width_and_fetches_nothing(make, width):
    picture = svg([make()], width=width)
    root = ET.fromstring(picture)
    assert not [e for e in root.iter() if e.tag in (f"{SVG}script", f"{SVG}image", f"{SVG}a")]
    assert "http" not in picture.replace("http://www.w3.org/2000/svg", "")
    assert not re.search(r"[\x00-\x08\x1b\u202e]", picture)
    smaller = {e for group in root.iter(f"{SVG}g") if group.get("transform") for e in group.iter()}
    for element in set(root.iter(f"{SVG}text")) - smaller:
        x, length = float(element.get("x")), cell_len(element.text) * 6.7
        assert x >= 0
        if element.get("class") != "st-head":
            assert x + length <= width + 1, element.text


def test_a_page_is_whole_and_runs_nothing():
    page = html.render([stale(), ring(), hostile()])
    Page(page)
    assert "<script" not in page
    assert "default-src 'none'" in page
    assert "&lt;script&gt;alert(1)" in page
    assert not re.search(r"https?:", page)
    for told in ("stale read", "write(2) → ?", "✗ linearizable", "no read follows"):
        assert told in page


def test_every_verdict_has_a_sign_of_its_own():
    picture = texts(svg([stale()]))
    assert {"✓ sequential", "✗ linearizable", "? eventual"} <= set(picture)
    assert Verdict.of([stale().verdict]) is Verdict.VIOLATED
    assert NEVER in stale().history.returned
