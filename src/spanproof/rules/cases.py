"""How a rule compares traces that may lie in different parts.

It sends narrow rows of numbers to meet in groups, and tallies its cases there by hashes
(`calls/hashes.py`). If it found any, it returns to the parts to describe the worst ones.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import partial, reduce
from operator import or_
from typing import Any, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Numbers
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.findings.cases import Cases
from spanproof.recording.recording import Recording
from spanproof.recording.steps import Columns, Steps, collect
from spanproof.rules.tallies import Example, Tally, add_tallies, sum_cases
from spanproof.table.grouping import Groups
from spanproof.table.indexing import take
from spanproof.table.interning import Numbering

Facts = dict[str, Any]


class Description(NamedTuple):
    """What one span adds to the `Example` of its case."""

    facts: Facts
    key: tuple[str, ...] = ()
    operations: frozenset[tuple[str, ...]] = frozenset()


Describe = Callable[[Requests, Operation, Facts], Description]
"""Is given the span in its part, and the facts that the narrow rows showed."""


def identify_spans(requests: Requests, rows: Integers) -> Columns:
    """The columns by which `tally_rows` ranks and finds a span."""
    return take_rows({"id": requests.tiebreak, "position": requests.positions}, rows)


def take_rows(columns: Columns, rows: Integers) -> Columns:
    return {name: take(column, rows) for name, column in columns.items()}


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
            [
                table[name] if name in table else np.zeros(n, dtype)
                for table, n in zip(tables, sizes, strict=True)
            ]
        )
        for name, dtype in types.items()
    }


def number_rows(*keys: Integers) -> Int32:
    """A dense number for each combination of keys, which are −1 or more."""
    if keys[0].size <= 1:
        return np.zeros(keys[0].size, np.int32)
    words = np.stack(keys, axis=1, dtype=np.int64)
    words += 2  # all zeros would be no key
    return Numbering(8 * len(keys)).numbers(words.reshape(-1), np.ones(len(words), np.bool_))


def group_rows(*keys: Integers) -> Groups:
    """The places of equal keys, ascending within each group."""
    if not keys[0].size:
        return Groups(np.zeros(0, np.int32), np.zeros(1, np.int32))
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
    **counts: Any,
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
        own_answers, languages = zip(
            *(answers[nth, k] for k in range(len(describers))), strict=True
        )
        facts, keys, operations = zip(*own_answers, strict=True)
        worst = Example(sum(keys, ()), one.worst.rows, reduce(or_, facts))
        worst = worst._replace(operations=reduce(or_, operations))
        named.append({worst.name: one._replace(worst=worst, language=languages[0])})
    return add_tallies(named)


def _describe_spans(
    positions: Int64, known: list[Facts], describers: list[Describe], part: Recording
) -> dict[tuple[int, int], tuple[Description, str]]:
    rows, answers = part.find_rows(positions), {}
    for nth, k in np.argwhere(rows >= 0).tolist():
        span = Operation(part.requests, rows[nth, k])
        answers[nth, k] = describers[k](part.requests, span, known[nth]), span.language
    return answers
