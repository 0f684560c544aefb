"""A possessive repeat of a group matches as `regex` matches it, and in little memory."""

import re
import tracemalloc
from itertools import product

import pytest
import regex

from spanproof.calls import gen_ai, statements
from spanproof.formats.pieces import json_text
from spanproof.formats.printed import relaxed
from spanproof.guards import reading
from spanproof.guards.repeats import repeat_possessively
from spanproof.mcp import tags
from spanproof.probe import tables
from spanproof.topics.processes.cspm import tokens

pytestmark = pytest.mark.integration


@pytest.mark.parametrize("body", ["ab?c", "a++|bc", "(?!ab).", "(a)|b|c"])
@pytest.mark.parametrize("rest", ["", "a", "c$"])
def test_it_matches_as_another_engine_does(body, rest):
    ours = re.compile(repeat_possessively(body) + rest)
    theirs = regex.compile(f"(?>(?:{body})*){rest}")
    short = ["".join(letters) for n in range(6) for letters in product("abc", repeat=n)]
    long = [unit * n + "a" for unit in ("ac", "bc") for n in (499, 500, 999, 1000, 1001, 2000)]
    for text in short + long:
        found, expected = ours.match(text), theirs.match(text)
        assert (found and found.span()) == (expected and expected.span()), text


@pytest.mark.parametrize(
    ("pattern", "start", "unit", "end"),
    [
        (gen_ai._LANGCHAIN_INPUT, '{"input_str": "', r"a\"", '"'),
        (statements._STRING, "'", "a''", "'"),
        (tables._TOKEN, "'", r"a\'", "'"),
        (json_text._NOT_FINITE, b'"', rb"a\"", b'"'),
        (relaxed._TOKEN, b"`", rb"a\`", b"`"),
        (reading._PIECE, '"', r"a\"", '"'),
        (reading._PIECE, '"""', 'a"', '""'),
        (reading._PIECE, "'''", "a'", "''"),
        (tags._GAP, "", " _", ""),
        (tokens._TOKEN, '"', r"a\"", '"'),
    ],
    ids=range(10),
)
def test_a_long_text_is_matched_in_little_memory(pattern, start, unit, end):
    compiled, text = re.compile(pattern), start + unit * 50_000 + end
    tracemalloc.start()
    try:
        found = compiled.match(text)
        _now, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert found.end() == len(text)
    assert peak_bytes < 1_000_000  # a single atomic group takes ten times as much
