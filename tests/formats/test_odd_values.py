"""In every reader, one odd value costs at most its own span, and the report says so."""

from __future__ import annotations

import json
import random
import re
from collections import Counter
from functools import cache
from typing import Any

import pyarrow as pa
import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from tests.support.odd_values import (
    HALF_PAIR,
    NOT_UTF8,
    ODD,
    Path,
    paths_in,
    replaced,
    samples,
    value_at,
)
from tests.support.pieces import read_in_pieces, read_whole, records
from tests.support.printed_spans import in_full, read

import spanproof
from spanproof.errors import TraceError
from spanproof.formats import unicode
from spanproof.formats.readers import Reading

pytestmark = pytest.mark.integration

NAMES = list(samples())
CUT = [name for name in NAMES if name.startswith(("otlp", "jaeger", "zipkin", "click", "parquet"))]
CUT = [name for name in CUT if not name.endswith((" log", " logs", "buf metrics", " hits"))]
N_CASES = 4  # for each reader, beside the two of invalid text; the extended test tries all
Case = tuple[Path, Any]


@cache
def list_cases(name: str) -> list[Case]:
    """Each odd value in the place of each value that is not made of several spans.

    Parquet's `ser` is left alone: it is decoded only when something asks for that attribute.
    So is `spanproof_layout`: a file of a newer version is refused as a whole.
    """
    value = samples()[name].value
    return [
        (path, odd)
        for path in paths_in(value)
        if repr(value_at(value, path)).count("'step ") < 2
        if path[-1] not in ("ser", "spanproof_layout")
        for odd in ODD
    ]


def find_path(name: str, value: Any) -> Path:
    whole = samples()[name].value
    return next(path for path in paths_in(whole) if value_at(whole, path) == value)


def damage(name: str, path: Path, odd: Any) -> bytes | None:
    """None where the format has no way to write it."""
    sample = samples()[name]
    try:
        return sample.write(replaced(sample.value, path, odd))
    except (TypeError, KeyError, ValueError, OverflowError, pa.ArrowException):
        return None


def list_items(reading: Reading) -> Counter[Any]:
    """Each span, log record or metric, without its resource and scope."""
    if not len(reading.table):
        return Counter(item for table in reading.mixed.tables for *_, item in records([table]))
    spans = in_full(reading.table).values()
    return Counter(repr(span | {"resource": None, "scope": None}) for span in spans)


@cache
def read_intact(name: str) -> tuple[Counter[str], Counter[Any]]:
    reading = read(samples()[name].write(samples()[name].value))
    assert (list_items(reading).total(), reading.left_out) == (3, ())
    return reading.notes, list_items(reading)


def check_case(name: str, path: Path, odd: Any) -> None:
    if (data := damage(name, path, odd)) is None:
        return
    (notes, items), reading = read_intact(name), read(data, keep_going=True)
    kept, was = list_items(reading), value_at(samples()[name].value, path)
    assert (items - kept).total() <= 1, "other spans are lost or changed"
    if sum(map(len, reading.mixed.tables)) < 3 and odd not in (None, ""):
        assert reading.left_out or reading.notes != notes, "a span is lost in silence"
    # Our Parquet repeats the service's name for other tools; the reader takes the resource's.
    is_unread = path[-1] == "_id" or (name, path[-1]) == ("parquet", "service_name")
    if odd in (NOT_UTF8, HALF_PAIR) and type(was) is str and not is_unread:
        assert reading.left_out or reading.notes["invalid_text"] == 1, "the repair is not noted"
        if was in ("x", "event") or was.startswith("step "):
            assert not reading.left_out, "the text is not repaired"
    around = repr(value_at(samples()[name].value, path[:-1]))
    if "extra" in around and "shop" not in repr(was) and len(reading.table):
        services = [
            span["resource"].get("service.name") for span in in_full(reading.table).values()
        ]
        assert services.count("shop") >= 2, "a wrong attribute costs the others of its resource"
    check_default(data, reading, is_otlp=name.startswith("otlp"))


def check_default(data: bytes, lenient: Reading, *, is_otlp: bool) -> None:
    """Without `keep_going`, the same is read, or the refusal names that option."""
    try:
        strict = read(data)
    except TraceError as error:
        refusal = error
    else:
        assert (strict.notes, len(strict.table)) == (lenient.notes, len(lenient.table))
        return
    assert "--keep-going" in refusal.hint
    assert lenient.left_out or (is_otlp and "UTF-8" in refusal.found), "a repair needs no option"


def check_pieces(name: str, path: Path, odd: Any, folder) -> None:
    if (data := damage(name, path, odd)) is not None:
        (file := folder / "spans").write_bytes(data)
        whole = read_whole([str(file)], keep_going=True)
        cut = read_in_pieces([str(file)], 64, len(data) * 2 // 3, keep_going=True)
        for outcome in (whole, cut):  # a text that is not strict JSON is placed by its lines
            outcome["left_out"] = len(outcome["left_out"])
        assert cut == whole


@pytest.mark.extended
@pytest.mark.parametrize("name", NAMES)
def test_one_odd_value_costs_at_most_its_span_and_is_reported(name):
    texts = [(find_path(name, "step 0"), NOT_UTF8), (find_path(name, "step 1"), HALF_PAIR)]
    for path, odd in texts + random.Random(name).sample(list_cases(name), N_CASES):
        check_case(name, path, odd)


@pytest.mark.parametrize("name", CUT)
def test_pieces_lose_and_report_as_much(name, tmp_path):
    check_pieces(name, find_path(name, "step 1"), NOT_UTF8, tmp_path)
    check_pieces(name, *random.Random(name).choice(list_cases(name)), tmp_path)


@pytest.mark.parametrize("name", ["otlp json", "jaeger", "zipkin lines"])
def test_a_bare_nan_costs_no_span_in_pieces_either(name, tmp_path):
    was = 0.5 if name == "otlp json" else "x"
    check_pieces(name, find_path(name, was), float("nan"), tmp_path)


@pytest.mark.extended
@pytest.mark.parametrize("name", NAMES)
def test_every_odd_value_in_every_place(name):
    for path, odd in list_cases(name):
        check_case(name, path, odd)


@pytest.mark.parametrize(
    ("name", "was", "odd"),
    [
        ("jaeger", "extra", 7),
        ("jaeger", "ab" * 16, 7),
        ("otlp json metrics", "extra", 7),
        ("otlp protobuf metrics", "step 0", 0.5),
        ("parquet", "step 1", None),
        ("skywalking", 2, "abc"),
    ],
)
def test_what_spans_share_and_what_comes_first_costs_no_others(name, was, odd):
    check_case(name, find_path(name, was), odd)


def test_a_repair_is_a_note_and_a_lost_span_is_no_pass():
    path = find_path("parquet", "step 1")
    repaired = spanproof.check(damage("parquet", path, NOT_UTF8), only="structure")
    assert repaired.verdict is spanproof.Verdict.HOLDS
    assert repaired.inputs[0].notes == {"invalid_text": 1}
    lost = spanproof.check(damage("parquet", path, None), only="structure", keep_going=True)
    assert (lost.verdict, lost.inputs[0].spans) == (spanproof.Verdict.UNKNOWN, 2)
    assert "row 2" in lost.inputs[0].left_out[0]


@pytest.mark.parametrize("number", [1e21, 2**63, "-9223372036854775809", 1.5])
def test_an_integer_that_is_none_of_64_bits_is_a_double(number):
    reading = read(damage("otlp json", find_path("otlp json", "7"), number))
    assert in_full(reading.table)["01" * 8]["attributes"]["count"] == float(number)
    assert reading.describe_skipped() == [
        "1 integer beyond 64 bits or with a fraction read as a double"
    ]
    reading = read(damage("otlp json metrics", find_path("otlp json metrics", "7"), number))
    assert reading.metrics.number_points.column("double").to_pylist() == [float(number), None, None]


@pytest.mark.parametrize("name", ["otlp json", "zipkin"])
def test_a_break_after_repaired_text_has_its_place_in_the_file(name):
    data = damage(name, find_path(name, "step 0"), NOT_UTF8 * 3).replace(b'"step 2"', b"?")
    try:
        (error,) = read(data, keep_going=True).left_out
    except TraceError as refusal:
        error = refusal
    assert error.place == f"byte {data.index(b'?')}"


PARTS = [b"a", b"\\\\", b"\\ud83d", b"\\uDE00", b"\\n", b"\xff", b"\xc3", b"\xa9", b"\xf0\x9f"]


@given(st.lists(st.lists(st.sampled_from(PARTS), max_size=5).map(b"".join), max_size=3))
@example([b"\\\\ud83d", b"\\ud83d\\uDE00", b"\xc3\xa9"])
def test_repaired_json_is_what_the_standard_library_reads(strings):
    text = b"[%b]" % b",".join(b'"%b"' % string for string in strings)
    loose = json.loads(text.decode(errors="replace"))
    wanted = [re.sub("[\ud800-\udfff]", "\ufffd", string) for string in loose]
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(unicode, "_CHUNK", 4)
        repaired = unicode.repair_json(text)
    assert json.loads(repaired.text) == wanted
    assert repaired.n_changed == sum("\ufffd" in string for string in wanted)
    assert repaired.find_original(len(repaired.text)) == len(text)
