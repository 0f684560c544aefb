"""`show` gives equal siblings one row, and hides nothing that differs, failed or has a finding."""

from __future__ import annotations

import random

import numpy as np
import pytest
from tests.oracles import siblings as plain
from tests.support.span_worlds import Span, traced
from tests.support.terminal import render_waterfall

from spanproof.drawing.waterfall.siblings import group_siblings
from spanproof.report.picture import waterfall
from spanproof.vocabulary.otlp import SpanKind

MS = 10**6
ROOT = Span(0, 100 * MS, {}, "list", SpanKind.SERVER)


def query(at: int, ms: int = 1, table: str = "books", **more) -> Span:
    statement = {"db.query.text": f"SELECT * FROM {table} WHERE id = {at}"}
    return Span(at * MS, (at + ms) * MS, statement, "SELECT", parent=1)._replace(**more)


def counts(spans: list[Span], **options) -> list[int]:
    drawing, _n = waterfall(traced(spans), group=True, **options)
    return [bar.repeats.n if bar.repeats else 1 for bar in drawing.bars]


@pytest.mark.integration
def test_groups_agree_with_the_plain_twin():
    draw, n_grouped = random.Random(29), 0
    for _ in range(300):
        parent, path = [], []
        for i in range(draw.randrange(1, 30)):
            del path[draw.choice((0, *[1] * 6, *[2] * 8, 3, 3)) :]
            parent.append(path[-1] if path else -1)
            path.append(i)
        key = draw.choices((-1, 0, 1), (1, 20, 4), k=len(parent))
        first = group_siblings(np.array(parent, np.int32), np.array(key))
        rows = [np.flatnonzero(first == i).tolist() for i in np.unique(first)]
        assert rows == plain.rows(parent, key)
        assert [row[0] for row in rows] == np.unique(first).tolist()
        n_grouped += any(len(row) > 1 and parent[parent[row[0]]] >= 0 for row in rows)
    assert n_grouped > 30


@pytest.mark.integration
def test_a_row_has_the_count_the_range_and_the_sum():
    table = traced([ROOT, query(10, 2), query(20, 5), query(60, 3)])
    row, figures = render_waterfall(waterfall(table, group=True)[0]).splitlines()[2:4]
    assert row.startswith("  3 × (no service) · SELECT * FROM books WHERE")
    assert row.split()[-4:] == ["10", "ms", "53", "ms"]
    assert figures.strip() == "2 ms to 5 ms each, 10 ms in total"
    assert render_waterfall(waterfall(table, group=True)[0], ascii_only=True).count("3 x ") == 1
    assert len(waterfall(table)[0].bars) == 4


def test_the_bar_is_filled_where_a_span_runs():
    drawing, _n = waterfall(traced([ROOT, query(0, 10), query(5, 20), query(75, 25)]), group=True)
    running = drawing.bars[1].repeats.running
    assert running == bytes([1] * 512 + [0] * 1024 + [1] * 512)


@pytest.mark.integration
@pytest.mark.parametrize(
    "odd",
    [
        query(50, error=True),
        query(50, table="loans"),
        query(50, end=0),
        query(50, end=MS),
        query(50, kind=SpanKind.PRODUCER),
        query(-5),  # before its parent: a finding
        query(50)._replace(more={**query(50).more, "http.response.status_code": 503}),
    ],
)
def test_a_span_that_differs_keeps_its_row(odd):
    assert sorted(counts([ROOT, query(10), query(20), odd, query(60)])) == [1, 1, 3]


def test_a_difference_in_the_subtree_keeps_the_rows_above_it():
    items = [
        Span(at * MS, (at + 9) * MS, {}, "item", SpanKind.INTERNAL, 1) for at in (0, 10, 20, 30)
    ]
    below = [query(10 * i + 1, parent=i + 2, error=i == 3) for i in range(4)]
    assert counts([ROOT, *items, *below]) == [1, 3, 3, 1, 1]


def test_a_cut_keeps_the_failed_span_and_counts_the_rest():
    spans = [ROOT, *(query(at) for at in range(4)), query(5, table="a"), query(9, error=True)]
    drawing, _n = waterfall(traced(spans), group=True, room=3)
    assert [bar.error for bar in drawing.bars] == [False, False, True]
    assert "… 1 more span of this trace not shown" in render_waterfall(drawing)


def test_the_calls_of_an_n_plus_one_share_a_row_that_has_the_finding():
    spans = [ROOT, *(query(2 * at, 2) for at in range(40)), query(90, error=True)]
    bars = waterfall(traced(spans), group=True)[0].bars
    assert [(bar.repeats and bar.repeats.n, bar.codes, bar.error) for bar in bars] == [
        (None, ("pattern.n_plus_one",), False),
        (40, ("pattern.n_plus_one",), False),
        (None, (), True),
    ]


def test_a_cycle_of_parents_is_drawn():
    assert counts([ROOT._replace(parent=2), query(1), query(2), query(3), query(4)]) == [1, 1, 3]
