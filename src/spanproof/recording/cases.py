"""How the checks of requests work in parts.

A rule about single traces tallies each part, and the tallies add up. A rule that compares traces
sends narrow rows of numbers to meet in groups, and tallies its cases there by keys
(`order/span_keys.py`). If it found any, it returns to the parts to describe the worst ones.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import partial, reduce
from operator import or_
from typing import Any, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Numbers
from spanproof.errors import LimitError
from spanproof.findings.cases import Cases
from spanproof.findings.verdicts import total
from spanproof.order.requests import Requests
from spanproof.order.tallies import Example, Tally, add_tallies, merge_tallies, sum_cases
from spanproof.recording.recording import Recording
from spanproof.recording.steps import Columns, Steps, collect, together
from spanproof.table.grouping import Groups
from spanproof.table.interning import Numbering
from spanproof.vocabulary.thresholds import Thresholds

Facts = dict[str, Any]
Description = tuple[tuple[str, ...], Facts]
"""What one span adds to the key of its case's group, and to the facts of the case."""
Describe = Callable[[Requests, int, Facts], Description]
"""Is given the span's row in its part, and the facts that the narrow rows showed."""


class Found(NamedTuple):
    """What some rules found: a tally by rule, counts for `covered`, and why any did not finish."""

    tallies: dict[str, Tally]
    covered: dict[str, int]
    lacking: str = ""

    def plus(self, other: Found) -> Found:
        tallies = {
            rule: merge_tallies(self.tallies.get(rule, {}), other.tallies.get(rule, {}))
            for rule in self.tallies | other.tallies
        }
        lacking = "; ".join(filter(None, (self.lacking, other.lacking)))
        return Found(tallies, total((self.covered, other.covered)), lacking)


class Across(NamedTuple):
    """A rule that compares traces. `subject` names what it looks for, in a sentence."""

    name: str
    subject: str
    search: Callable[[], Steps[tuple[Tally, dict[str, int]]]]


def apply_rules(
    within: Callable[[Recording], dict[str, Tally]], across: Iterable[Across]
) -> Steps[tuple[Found, Thresholds]]:
    """The rules about single traces, and those that compare traces, in shared rounds."""
    digests = collect(partial(_digest, within), _merge_digests)
    (found, limits), *others = yield from together([digests, *map(_attempt, across)])
    return reduce(Found.plus, others, found), limits


def _digest(
    within: Callable[[Recording], dict[str, Tally]], part: Recording
) -> tuple[Found, Thresholds]:
    covered = part.requests.coverage() | ({"selected_traces": 1} if part.trace else {})
    return Found(within(part), covered), part.thresholds


def _merge_digests(
    first: tuple[Found, Thresholds], second: tuple[Found, Thresholds]
) -> tuple[Found, Thresholds]:
    return first[0].plus(second[0]), first[1]


def _attempt(rule: Across) -> Steps[Found]:
    try:
        found, covered = yield from rule.search()
    except LimitError as error:
        lacking = f"the search for {rule.subject} was skipped: {error.found} ({error.hint})"
        return Found({rule.name: {}}, {}, lacking)
    return Found({rule.name: found}, covered)


# -- narrow rows


def identify_spans(requests: Requests, rows: Integers) -> Columns:
    """The columns by which `tally_rows` ranks and finds a span."""
    return {"id": requests.tiebreak[rows], "position": requests.positions[rows]}


def take_rows(columns: Columns, rows: Integers) -> Columns:
    return {name: column[rows] for name, column in columns.items()}


def sort_rows(columns: Columns) -> Columns:
    """In the order of the input, whichever parts they came from."""
    position = columns["position"]
    if (position[1:] >= position[:-1]).all():
        return columns
    return take_rows(columns, np.argsort(position, kind="stable"))


def stack_rows(*tables: Columns) -> Columns:
    """One after another, with zeros in the columns that a table lacks."""
    sizes = [next(iter(table.values())).size for table in tables]
    types = {name: column.dtype for table in tables for name, column in table.items()}
    return {
        name: np.concatenate(
            [table.get(name, np.zeros(n, dtype)) for table, n in zip(tables, sizes, strict=True)]
        )
        for name, dtype in types.items()
    }


def number_rows(*keys: Integers) -> Int32:
    """A dense number for each combination of keys, which are −1 or more."""
    words = np.stack(keys, axis=1, dtype=np.int64)
    words += 2  # all zeros would be no key
    return Numbering(8 * len(keys)).numbers(words.reshape(-1), np.ones(len(words), np.bool_))


def group_rows(*keys: Integers) -> Groups:
    """The places of equal keys, ascending within each group."""
    number = number_rows(*keys)
    places = np.arange(number.size, dtype=np.int32)
    return Groups.numbered(places, number, int(number.max(initial=-1)) + 1)


# -- cases among narrow rows


def tally_rows(
    cases: Columns,
    describe: Callable[[int], tuple[Iterable[int], Facts]],
    gather: Callable[[Int32], Cases],
    *,
    sizes: Sequence[Numbers] = (),
    **counts: Numbers,
) -> Tally:
    """As `tally`, of rows with the columns of `identify_spans` and a key, "group".

    `describe` gives a case's positions and facts. The groups lack names until `describe_cases`.
    `gather` is as for `sum_cases`.
    """

    def example(case: int) -> tuple[Example, str]:
        positions, facts = describe(case)
        return Example((str(cases["group"][case]),), tuple(map(int, positions)), facts), ""

    ranks = [*sizes, cases["id"], cases["position"]]
    return sum_cases(group_rows(cases["group"]), ranks, example, gather, **counts)


def describe_cases(found: Tally, own: Describe, *others: tuple[int, Describe]) -> Steps[Tally]:
    """Name the groups of `tally_rows`, by asking the parts that hold their worst cases.

    `own` describes the span of the case's row. Each of `others` describes the span at an index of
    the case's positions.
    """
    if not found:
        return {}
    totals = list(found.values())
    positions = [[one.rank[-1], *(one.worst.rows[at] for at, _ in others)] for one in totals]
    describers = [own, *(describe for _, describe in others)]
    known = [one.worst.facts for one in totals]
    ask = partial(_describe_spans, np.array(positions, np.int64), known, describers)
    answers = yield from collect(ask, or_)
    named = []
    for nth, one in enumerate(totals):
        keys, facts, languages = zip(
            *(answers[nth, k] for k in range(len(describers))), strict=True
        )
        worst = Example(sum(keys, ()), one.worst.rows, reduce(or_, facts))
        named.append({worst.key: one._replace(worst=worst, language=languages[0])})
    return add_tallies(named)


def _describe_spans(
    positions: Int64, known: list[Facts], describers: list[Describe], part: Recording
) -> dict[tuple[int, int], tuple[tuple[str, ...], Facts, str]]:
    rows, answers = part.find_rows(positions), {}
    for nth, k in np.argwhere(rows >= 0).tolist():
        requests, row = part.requests, int(rows[nth, k])
        answers[nth, k] = (*describers[k](requests, row, known[nth]), requests.language(row))
    return answers
