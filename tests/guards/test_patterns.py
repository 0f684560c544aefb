"""A user's pattern matches what Python's `re` matches, and ends."""

from __future__ import annotations

import random
import re
from concurrent.futures import ThreadPoolExecutor

import pytest
from tests.support.properties import count_examples
from tests.support.transcript import Folder

from spanproof import UsageError
from spanproof.guards import patterns
from spanproof.guards.patterns import Pattern, PatternTimeoutError

PIECES = (
    *"aab .^$|*+?", "ab", "A", r"\w", r"\b", r"\n", "[^a]", "[{]", "{d}", "{1,2}", "{,1}", "{}",
    r"\{", "(a|b)", "(?P<n>a*)", r"\1", "(?=a)", "(?<!b)", "(?i:A)", "(?>a+)", r"\N{SPACE}",
)  # fmt: skip
ENDLESS = "(?:a|aa)+$"
LINE = "a" * 90 + "!"


@pytest.fixture(autouse=True)
def impatient(monkeypatch):
    monkeypatch.setattr(patterns, "SECONDS_MAX", 0.02)


def test_matches_are_those_of_re():
    draw, n_matches = random.Random(30), 0
    for _ in (tries := range(count_examples(1500))):
        expression = "".join(draw.choices(PIECES, k=draw.randint(1, 5)))
        flags = draw.choice([0, re.MULTILINE, re.IGNORECASE, re.VERBOSE, re.DOTALL | re.ASCII])
        try:
            twin = re.compile(expression, flags)
        except re.error:
            with pytest.raises(UsageError):
                Pattern(expression, "", flags)
            continue
        pattern = Pattern(draw.choice([twin, expression]) if not flags else twin, "")
        for _ in range(8):
            text, begin = "".join(draw.choices([*"aabA \né", "{d}", "{}"], k=7)), draw.randrange(2)
            ours, theirs = pattern.search(text, begin), twin.search(text, begin)
            assert (ours and (ours.span(), ours.groups())) == (
                theirs and (theirs.span(), theirs.groups())
            ), (expression, flags, text)
            n_matches += bool(theirs)
    assert n_matches > len(tries) * 2 / 3


def test_it_ends_in_any_thread_and_still_answers_easy_lines():
    pattern = Pattern(ENDLESS, "it")
    with ThreadPoolExecutor(1) as pool, pytest.raises(PatternTimeoutError):
        pool.submit(pattern.search, LINE).result()
    assert pattern.search("aaa")


def test_a_huge_repeat_is_refused_before_it_takes_the_memory():
    with pytest.raises(UsageError, match="repetitions"):
        Pattern("(?=x|(a{1000}){100000})", "it")
    assert Pattern("a{0,100000000}", "it").search("a")


@pytest.mark.integration
@pytest.mark.parametrize(
    "option",
    [
        "--log-map map.toml",
        "--monitor mine.py:MINE",
        f"--log-regex '(?<host>{ENDLESS})(?<clock>)(?<event>)'",
    ],
)
def test_a_line_that_a_pattern_gave_up_on_is_named(option, tmp_path):
    (tmp_path / "map.toml").write_text(
        f"[[rule]]\nevent = 'restarted'\npattern = '(?P<node>{ENDLESS})'"
    )
    (tmp_path / "mine.py").write_text(
        "from dataclasses import replace\nfrom spanproof.topics.monitors.shipped import MONITORS\n"
        f"MINE = replace([*MONITORS.values()][0], pattern='(?P<k>{ENDLESS})', key='k')"
    )
    (tmp_path / "a.log").write_text(f"aa\n{LINE}\n")
    folder = Folder(tmp_path)
    for more, statuses in (("", {2}), ("--keep-going", {2, 3})):
        answer = folder.run(f"spanproof check a.log {option} {more}")
        assert answer.status in statuses
        assert re.search(r"line 2.*takes too long", answer.out + answer.err)
