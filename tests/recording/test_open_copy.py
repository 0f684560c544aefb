"""A span written at its start and again at its end is one span, however "no end" is written."""

from __future__ import annotations

import json

import numpy as np
import pyarrow as pa
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.few_ids import NOW_NS
from tests.support.notation import Sketch, table_of
from tests.support.printed_spans import AT_NS, CHILD, GIST, ROOT, TRACE, gist, go, python
from tests.support.printed_spans import resource_spans as otlp_group
from tests.support.properties import examples

import spanproof
from spanproof.recording.rules import normalise
from spanproof.recording.rules.open_copy import drop_open_copies
from spanproof.table.identity import identify
from spanproof.vocabulary.dialects import Dialect

GO_ZERO_NS = -62_135_596_800 * 10**9 % 2**64  # the year 1, as an unsigned number


def otlp(row, **changed):
    group = otlp_group(row)
    spans = group["scopeSpans"][0]["spans"]
    spans[0] = {key: value for key, value in (spans[0] | changed).items() if value is not ...}
    return {"resourceSpans": [group]}


def zipkin(row, **more):
    span_id, parent, name, kind, _code, start, _end = row
    span = {
        "traceId": TRACE,
        "id": span_id,
        "name": name,
        "timestamp": AT_NS // 1000 + start * 1000,
    }
    span |= {"kind": {2: "SERVER", 3: "CLIENT"}[kind], "localEndpoint": {"serviceName": "shop"}}
    return span | ({"parentId": parent} if parent else {}) | more


def javascript(row, duration):
    span = zipkin(row, kind=row[3] - 1, duration=duration, attributes={}, status={"code": 0})
    del span["localEndpoint"]
    return span


def lines(write):
    return "\n".join(json.dumps(write(row)) for row in GIST)


OPEN = {
    "otlp-absent": lines(lambda row: otlp(row, endTimeUnixNano=...)),
    "otlp-null": lines(lambda row: otlp(row, endTimeUnixNano=None)),
    "otlp-0": lines(lambda row: otlp(row, endTimeUnixNano="0")),
    "otlp-start": lines(lambda row: otlp((*row[:6], row[5]))),
    "otlp-year-1": lines(lambda row: otlp(row, endTimeUnixNano=str(GO_ZERO_NS))),
    "python": lines(lambda row: python(row) | {"end_time": None}),
    "go": lines(lambda row: go(row) | {"EndTime": "0001-01-01T00:00:00Z"}),
    "javascript": lines(lambda row: javascript(row, -1000000.001)),
    "zipkin-absent": json.dumps([zipkin(row) for row in GIST]),
    "zipkin-0": json.dumps([zipkin(row, duration=0) for row in GIST]),
}


@pytest.mark.integration
@pytest.mark.parametrize("ended_first", [False, True])
@pytest.mark.parametrize("form", OPEN)
def test_the_ended_copy_in_another_file_is_the_span(tmp_path, form, ended_first):
    (tmp_path / "open").write_text(OPEN[form])
    (tmp_path / "ended").write_text(lines(otlp))
    paths = sorted(map(str, tmp_path.iterdir()), reverse=not ended_first)
    recording = spanproof.Recording(paths)
    assert gist(recording.spans) == GIST
    assert recording.repairs == {"open_copy": 2}
    assert recording.identity.parent.tolist() == [-1, 0]
    assert recording.input_of(0).endswith("ended")
    assert spanproof.check(recording, only="structure").counts == {}


@pytest.mark.integration
@pytest.mark.parametrize(
    ("form", "later_ns", "n_spans"),
    [("python", 999, 2), ("python", -999, 2), ("python", 1000, 3), ("otlp-0", 1, 3)],
)
def test_starts_are_compared_in_the_coarser_unit(tmp_path, form, later_ns, n_spans):
    (tmp_path / "open").write_text(OPEN[form])
    ended = otlp(GIST[0], startTimeUnixNano=str(AT_NS + later_ns))
    (tmp_path / "ended").write_text(json.dumps(ended))
    assert len(spanproof.Recording(str(tmp_path / "*")).spans) == n_spans


@pytest.mark.parametrize(
    "changed",
    [{"name": "other"}, {"parentSpanId": "03" * 8}, {"traceId": "cd" * 16}, {"spanId": ROOT}],
)
def test_another_span_replaces_nothing(changed):
    documents = [otlp(GIST[1], endTimeUnixNano="0"), otlp(GIST[1], **changed)]
    assert "open_copy" not in spanproof.Recording(documents).repairs


def test_the_halves_of_a_zipkin_call_are_no_copies():
    client = zipkin(GIST[1])
    server = client | {"kind": "SERVER", "shared": True, "duration": 5}
    spans = spanproof.Recording([client, server]).spans
    assert spans.numbers("spans", "kind").tolist() == [3, 2]
    assert spans.spans.column("parent_span_id")[1].as_py().hex() == CHILD


@pytest.mark.parametrize(
    ("ends", "left", "rules"),
    [
        (["", "", 9], [9], {"open_copy": 2}),
        (["", 9, 9], [9], {"open_copy": 1, "duplicate_exact": 1}),
        (["", 8, 9], [8, 9], {"open_copy": 1, "duplicate_conflict": 2}),
        (["", 5], [5], {"open_copy": 1}),
        (["", 4], [4], {"open_copy": 1, "end_before_start": 1}),
        (["", ""], [0], {"duplicate_exact": 1, "no_end": 1}),
    ],
)
def test_what_is_wrong_with_the_other_copies_is_still_found(ends, left, rules):
    after, touched = normalise(table_of("; ".join(f"a@web 5-{end}" for end in ends)))
    assert after.numbers("spans", "end_time_unix_nano").tolist() == left
    assert {each.rule: each.count for each in touched} == rules


def rank(span):
    return 0 if not span.end else 1 if span.end < span.start else 2 + (span.end > span.start)


def replaces(a, b):
    same = (a.id, a.parent, a.name, a.start) == (b.id, b.parent, b.name, b.start)
    return same and (a.kind == 2) == (b.kind == 2) and rank(a) > rank(b)


copies = st.builds(
    Sketch,
    name=st.sampled_from("aab"),
    host=st.sampled_from("xy"),
    start=st.sampled_from([2, 2, 2, 3]),
    end=st.sampled_from([0, 0, 1, 2, 3, 9]),
    id=st.sampled_from([("t", "a"), ("t", "a"), ("t", "b"), ("u", "a")]),
    parent=st.sampled_from([None, None, None, ("t", "r")]),
    kind=st.sampled_from([1, 1, 3, 2]),
)


@pytest.mark.integration
@given(st.lists(copies, min_size=6, max_size=25), st.booleans())
@examples(150)
def test_the_rule_agrees_with_comparing_all_pairs(spans, micro):
    """Counted in microseconds, the starts lie one apart, and so are still not the same."""
    unit = 1000 if micro else 1
    scaled = [span._replace(start=span.start * unit, end=span.end * unit) for span in spans]
    dialect = pa.array([int(Dialect.MICROSECONDS) * micro] * len(spans), pa.uint16())
    table = table_of(scaled, shift_ns=NOW_NS).with_columns("spans", {"dialect": dialect})
    kept = [not any(replaces(other, span) for other in spans) for span in spans]
    change = drop_open_copies(identify(table))
    if change is None:
        assert all(kept)
        return
    assert change.table.equals(table.keep(np.array(kept)))
    assert change.count == kept.count(False)
    left = [span for span, stays in zip(spans, kept, strict=True) if stays]
    replacing = [i for i, span in enumerate(left) if any(replaces(span, b) for b in spans)]
    assert change.rows.tolist() == replacing
