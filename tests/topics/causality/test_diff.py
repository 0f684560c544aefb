"""Comparing two traces: which span is which, and which pairs are ordered otherwise."""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Sequence

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.oracles import comparison as oracle
from tests.support.notation import Sketch, parse, table_of, trace_id
from tests.support.paths import OURS
from tests.support.properties import examples

from spanproof.errors import UsageError
from spanproof.order import build
from spanproof.order.comparison import Change, Comparison, compare
from spanproof.order.siblings import in_sequence
from spanproof.topics.causality.diff import report as wording
from spanproof.topics.causality.diff.answer import diff
from spanproof.topics.causality.diff.report import DiffReport

pytestmark = pytest.mark.kernels

GRAPHS = OURS / "otel" / "synthetic" / "graphs"
EXAMPLES = 60
NAMES = "abcdefghij"
MODERN_NS = 1_700_000_000_000_000_000


def compared(a: Iterable[Sketch] | str, b: Iterable[Sketch] | str, **options) -> Comparison:
    return compare(build(table_of(a)), build(table_of(b)), **options)


def sketch(chance, name: str, names: Sequence[str]) -> Sketch:
    start = chance.randint(1, 15)
    parent = ("t", chance.choice(names)) if chance.random() < 0.7 else None
    links = tuple(("t", chance.choice(names)) for _ in range(chance.choice((0, 0, 0, 1))))
    end = start + chance.choice((0, 1, 3, 8))
    return Sketch(name, chance.choice("xy"), start, end, ("t", name), parent, links)


@st.composite
def two_traces(draw, *, circular: bool = True) -> tuple[list[Sketch], list[Sketch]]:
    """A trace, and the same with some spans left out, begun anew or added."""
    chance = draw(st.randoms(use_true_random=False))
    names = NAMES[: draw(st.integers(1, len(NAMES)))]

    def above(i: int) -> Sequence[str]:
        return [*names, "absent"] if circular else [*names[:i], "absent"]

    a = [sketch(chance, name, above(i)) for i, name in enumerate(names)]
    b = [
        sketch(chance, span.name, above(i)) if chance.random() < 0.2 else span
        for i, span in enumerate(a)
        if chance.random() < 0.9
    ]
    a = [span for span in a if chance.random() < 0.95]
    chance.shuffle(b)
    return a, b


def unordered(pairs: dict[str, set[tuple[int, int]]]) -> dict[str, set[frozenset[int]]]:
    return {kind: set(map(frozenset, found)) for kind, found in pairs.items()}


def found(comparison: Comparison) -> dict[str, set[tuple[int, int]]]:
    return {change.value: {tuple(p) for p in comparison.pairs[change]} for change in Change}


# -- against the definitions


@examples(EXAMPLES)
@given(two_traces())
def test_changes_are_those_of_the_definition(traces):
    a, b = traces
    got = compared(a, b, by="id")
    partner = oracle.by_id(a, b)
    assert {i: k for i, k in enumerate(got.partner.tolist()) if k >= 0} == partner
    assert got.vanished.tolist() == [i for i in range(len(a)) if i not in partner]
    assert got.appeared.tolist() == [k for k in range(len(b)) if k not in partner.values()]
    assert set(got.moved.tolist()) == oracle.moved(a, b, partner)
    wanted = oracle.changes(a, b, partner)
    assert {c.value: n for c, n in got.n_changed.items()} == {k: len(v) for k, v in wanted.items()}
    for change, pairs in got.pairs.items():
        assert {frozenset(pair) for pair in pairs} <= unordered(wanted)[change.value]
        for i, k in pairs:  # the first is the earlier one; on a circle both are
            if change is Change.SERIALISED:
                assert got.b.happens_before(partner[i], partner[k])
            else:
                assert got.a.happens_before(i, k)


@examples(EXAMPLES)
@given(two_traces(circular=False))
def test_the_pairs_told_are_direct_and_no_parent_explains_them(traces):
    a, b = traces
    got = compared(a, b, by="id")
    partner = oracle.by_id(a, b)
    every = oracle.changes(a, b, partner)
    wanted = oracle.told(every, a, b, partner, oracle.moved(a, b, partner))
    assert unordered(found(got)) == unordered(wanted)
    assert {c.value: n for c, n in got.n_pairs.items()} == {k: len(v) for k, v in wanted.items()}


kinds = st.lists(st.integers(0, 5).map(lambda shape: (shape, shape % 2)), max_size=9)


@examples(EXAMPLES)
@given(kinds, kinds)
def test_siblings_are_aligned_as_well_as_can_be(a, b):
    pairs = sorted(in_sequence(a, b))
    assert all(a[i] == b[k] for i, k in pairs)
    assert all(i < x and k < y for (i, k), (x, y) in itertools.pairwise(pairs))
    labels = 0  # of the others, those that can be paired without crossing these
    for (i, k), (x, y) in itertools.pairwise([(-1, -1), *pairs, (len(a), len(b))]):
        between = [[(0, label) for _, label in part] for part in (a[i + 1 : x], b[k + 1 : y])]
        labels += oracle.best_alignment(*between)[0]
    assert (len(pairs), labels) == oracle.best_alignment(a, b)
    assert sorted((k, i) for i, k in in_sequence(b, a)) == pairs


# -- laws


def counts(comparison: Comparison) -> dict[str, int]:
    return {
        "vanished": comparison.vanished.size,
        "appeared": comparison.appeared.size,
        "moved": comparison.moved.size,
        "renamed": comparison.renamed.size,
        **{change.value: n for change, n in comparison.n_changed.items()},
    }


def apart(spans: list[Sketch]) -> list[Sketch]:
    """The same spans, no two of which start together: rows then say nothing."""
    return [s._replace(start=20 * s.start + i, end=20 * s.end + i) for i, s in enumerate(spans)]


def named_anew(spans: list[Sketch]) -> list[Sketch]:
    """Other ids, the same names."""

    def other(key: tuple[str, str] | None) -> tuple[str, str] | None:
        return key and ("u", f"{key[1]}2")

    return [
        s._replace(id=other(s.id), parent=other(s.parent), links=tuple(map(other, s.links)))
        for s in spans
    ]


@examples(EXAMPLES)
@given(two_traces(), st.sampled_from(["auto", "id", "place"]))
def test_a_trace_differs_in_nothing_from_itself(traces, by):
    for spans in traces:
        if spans:
            again = compared(spans, spans, by=by)
            assert again.same
            assert not any(counts(again).values())
            assert not again.shifts_ns.any()


@pytest.mark.integration
@examples(EXAMPLES)
@given(two_traces(), st.randoms(use_true_random=False), st.sampled_from(["id", "place"]))
def test_rows_ids_and_the_epoch_change_nothing(traces, chance, by):
    a, b = map(apart, traces)
    before = counts(compared(a, b, by=by))
    a = chance.sample(a, len(a))
    if by == "place":
        b = named_anew(b)
    later = build(table_of(b, shift_ns=MODERN_NS))
    now = compare(build(table_of(a, shift_ns=MODERN_NS)), later, by=by)
    assert counts(now) == before


@examples(EXAMPLES)
@given(two_traces(), st.sampled_from(["id", "place"]))
def test_the_other_way_round_it_is_mirrored(traces, by):
    a, b = map(apart, traces)
    there, back = compared(a, b, by=by), compared(b, a, by=by)
    assert {(i, k) for i, k in enumerate(there.partner.tolist()) if k >= 0} == {
        (i, k) for k, i in enumerate(back.partner.tolist()) if i >= 0
    }
    mirror = {"vanished": "appeared", "serialised": "parallelised"}
    mirror |= {other: one for one, other in mirror.items()}
    assert counts(there) == {mirror.get(kind, kind): n for kind, n in counts(back).items()}
    assert there.n_pairs[Change.REVERSED] == back.n_pairs[Change.REVERSED]
    assert there.n_pairs[Change.SERIALISED] == back.n_pairs[Change.PARALLELISED]


@examples(EXAMPLES)
@given(two_traces(circular=False), st.data(), st.sampled_from(["id", "place"]))
def test_a_subtree_that_is_gone_has_vanished_and_nothing_else(traces, data, by):
    """Where no span of it carried order between others: the spans are of different resources."""
    spans = [s._replace(host=f"h{s.name}", links=()) for s in apart(traces[0])]
    if not spans:
        return
    gone = {data.draw(st.sampled_from(spans)).id}
    for span in spans:  # parents stand before their children
        if span.parent in gone:
            gone.add(span.id)
    rest = [span for span in spans if span.id not in gone]
    got = compared(spans, rest if by == "id" else named_anew(rest), by=by)
    assert {spans[row].id for row in got.vanished} == gone
    assert {kind for kind, n in counts(got).items() if n} == {"vanished"}


def test_as_many_spans_before_another_are_not_the_same_ones():
    a = "r@web 1-99; x@db 2-3 <r; y@db 2-6 <r; z@db 4-9 <r"
    b = "r@web 1-99; x@db 2-6 <r; y@db 2-3 <r; z@db 4-9 <r"
    assert {k: n for k, n in counts(compared(a, b)).items() if n} == {
        "serialised": 1,
        "parallelised": 1,
    }


# -- which span is which, where ids do not say it


def by_place(a: str, b: str) -> tuple[Comparison, set[tuple[str, str]]]:
    """The second trace has other ids; and the names of partners."""
    spans_a, spans_b = parse(a), named_anew(parse(b))
    got = compared(spans_a, spans_b)
    assert got.by == "place"
    partners = enumerate(got.partner.tolist())
    return got, {(spans_a[i].id[1], spans_b[k].id[1][:-1]) for i, k in partners if k >= 0}


@pytest.mark.integration
def test_one_missing_of_ten_calls_is_one_missing_whichever_it_was():
    calls = [
        f"get=g{i}@web {10 * i}-{10 * i + 5} <r; op{i}=o{i}@db {10 * i + 1}-{10 * i + 2} <g{i}"
        for i in range(1, 11)
    ]
    for gone in range(10):
        rest = calls[:gone] + calls[gone + 1 :]
        whole = "; ".join(["root=r@web 1-200", *calls])
        got, partners = by_place(whole, "; ".join(["root=r@web 1-200", *rest]))
        assert {kind: n for kind, n in counts(got).items() if n} == {"vanished": 2}
        assert all(one == other for one, other in partners)


def test_a_call_that_changed_below_keeps_its_place():
    a = "r@web 1-99; g=g1@web 2-9 <r; x@db 3-4 <g1; y@db 5-6 <g1; g=g2@web 12-19 <r; z@db 13-14 <g2"
    b = "r@web 1-99; g=g2@web 12-19 <r; z@db 13-14 <g2; v@db 15-16 <g2"
    got, partners = by_place(a, b)
    assert partners == {("r", "r"), ("g2", "g2"), ("z", "z")}
    assert (got.vanished.size, got.appeared.size, got.moved.size) == (3, 1, 0)


def test_a_span_put_between_moves_what_is_below_it():
    a = "r@web 1-99; a@web 2-9 <r; b@web 12-19 <r; c@db 13-14 <b"
    b = "r@web 1-99; wrap@web 1-98 <r; a@web 2-9 <wrap; b@web 12-19 <wrap; c@db 13-14 <b"
    got, partners = by_place(a, b)
    assert partners == {(name, name) for name in "rabc"}
    assert {kind: n for kind, n in counts(got).items() if n} == {"appeared": 1, "moved": 2}


def test_a_new_name_above_the_same_spans_is_a_new_name():
    a = "old=r@web 1-99; a@web 2-9 <r; b@web 12-19 <r"
    got, partners = by_place(a, a.replace("old", "new"))
    assert partners == {(name, name) for name in "rab"}
    assert got.same
    assert got.renamed.tolist() == [0]


def test_children_whose_parent_was_not_recorded_have_not_moved():
    a = "r@web 1-99; a@web 2-9 <r; b@web 12-19 <r"
    got, partners = by_place(a, "a@web 2-9 <r; b@web 12-19 <r")
    assert partners == {("a", "a"), ("b", "b")}
    assert {kind: n for kind, n in counts(got).items() if n} == {"vanished": 1}


# -- which traces, and how it is told


def told(a: str, b: str, **options) -> DiffReport:
    return diff(table_of(a), table_of(b), **options)


@pytest.mark.integration
def test_traces_are_chosen_by_number_id_and_name():
    many = "t/a@x 1-9; u/a@x 1-9; u/b@x 2-3 <a; v/a@x 1-9"
    assert [t.id_a for t in told(many, "u/a@x 1-9").traces] == [trace_id("u").hex()]
    assert len(told("w/a@x 1-9", "t/a@x 1-9").traces) == 1  # the only ones
    both = told(many, "t/a@x 1-9; w/c@x 1-9; v/a@x 1-9")
    assert [t.id_a for t in both.traces] == [trace_id("t").hex(), trace_id("v").hex()]
    assert (both.only_a, both.only_b) == ((trace_id("u").hex(),), (trace_id("w").hex(),))
    assert both.exit_status == 1
    named = told(many, many, trace=trace_id("t").hex()[:9], trace_b=trace_id("u").hex().upper())
    assert named.traces[0].counts["appeared"] == 1
    with pytest.raises(UsageError) as raised:
        told("t/a@x 1-9; u/c@x 1-9", "v/b@x 1-9; w/c@x 1-9")
    assert f"--trace {trace_id('u').hex()} --trace-b {trace_id('w').hex()}" in raised.value.hint
    with pytest.raises(UsageError, match="no spans"):
        told("", "a@x 1-9")


@pytest.mark.integration
@pytest.mark.parametrize("path", sorted(GRAPHS.glob("*.jsonl")), ids=lambda path: path.stem)
def test_strange_traces_differ_in_nothing_from_themselves(path):
    for match in ("auto", "place"):
        assert diff(path, path, match=match).exit_status == 0


def test_too_many_pairs_are_unknown_unless_all_is_as_before(monkeypatch):
    monkeypatch.setattr("spanproof.order.comparison.PAIRED_MAX", 2)
    a = "r@x 1-99; a@x 2-5 <r; b@x 6-9 <r"
    assert told(a, a).exit_status == 0
    assert told(a, a.replace("2-5", "3-4")).exit_status == 0
    unknown = told(a, a.replace("2-5", "2-7"))
    assert unknown.exit_status == 3
    assert wording.text(unknown).startswith("unknown: ")


def test_names_are_shown_as_they_are_and_do_no_harm():
    spans = parse("r@x 1-99; a@x 2-5 <r")
    spans[1] = spans[1]._replace(name="\x1b[31m\u202e", host="\n")
    report = diff(table_of(spans), table_of(spans[:1]))
    assert "\\n · \\x1b[31m\\u202e" in wording.text(report)
    assert not any(ord(c) < 32 and c != "\n" for c in wording.text(report))


def test_a_trace_taken_out_keeps_its_own_resources_alone():
    table = table_of("t/a@x 1-9; u/b@y 2-3; t/c@z 4-5")
    mask = np.array([True, False, True])
    part = table.keep(mask, emptied=False)
    part.validate()
    assert part.attribute("resources", "service.name") == ["x", "z"]
    whole = table.keep(mask)
    assert part.spans.drop_columns("scope").equals(whole.spans.drop_columns("scope"))
    assert build(part).identity.service.tolist() == [0, 1]
