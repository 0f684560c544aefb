"""The facts of a file: against FACTS.csv of the recorded data, and against the definitions."""

from __future__ import annotations

from functools import reduce

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.oracles.identity import Plain
from tests.support.few_ids import tables
from tests.support.properties import examples
from tests.support.shared import data_file, shared_cases
from tests.support.traces import others_facts, our_facts

from spanproof.formats.readers import read_file
from spanproof.table import Table
from spanproof.table.facts import FactCounts, count_facts, facts_of
from spanproof.table.identity import MISSING, identify

pytestmark = pytest.mark.integration


def counted(rows: list[dict[str, str]]) -> list:
    return [
        pytest.param(
            row, id=row["file"], marks=[pytest.mark.compiled] if int(row["spans"]) > 500 else []
        )
        for row in rows
        if row["spans"]
    ]


@pytest.mark.parametrize("rows", [our_facts, others_facts])
def test_every_file_of_the_table_is_here(rows) -> None:
    assert [row for row in rows() if not data_file(f"otel/{row['file']}").exists()] == []
    assert len(counted(rows())) > 50


@pytest.mark.extended
@pytest.mark.parametrize(
    "row", counted(our_facts()) + shared_cases(lambda: counted(others_facts()))
)
def test_the_facts_are_those_that_an_independent_reader_counted(row: dict[str, str]) -> None:
    facts = facts_of(identify(read_file(str(data_file(f"otel/{row['file']}"))).table))
    wanted = {name: float(row[name]) for name in facts if row[name] != ""}
    if not row["format"].startswith("zipkin"):  # counted there for Zipkin only
        wanted["shared_client_server_pairs"] = facts["shared_client_server_pairs"]
    assert {name: facts[name] for name in wanted} == wanted
    assert len(wanted) == 20


@given(tables())
@examples(80)
def test_the_facts_are_those_of_the_definitions(table: Table) -> None:
    assert facts_of(identify(table)) == Plain(table).facts()


def test_a_file_without_spans_has_facts() -> None:
    facts = facts_of(identify(Table.empty()))
    assert set(facts.values()) == {0}
    assert list(facts) == [name for name in our_facts()[0] if name in facts]


@given(st.lists(tables(max_size=6), min_size=1, max_size=3), st.integers(1, 3))
@examples(30)
def test_the_counts_of_parts_merge_to_the_facts_of_each_file(files: list[Table], n: int) -> None:
    whole = identify(Table.concat(files))
    input_of_span = np.repeat(np.arange(len(files), dtype=np.int32), [len(f) for f in files])
    counts = [
        count_facts(identify(whole.table.keep(own)), input_of_span[own], len(files))
        for own in (whole.trace % n == part for part in range(n))
    ]
    owner = whole.table.numbers("links", "parent_id")
    found = np.concatenate([identify(file).target != MISSING for file in files])
    leaving = owner[found & (whole.trace[owner] % n != whole.link_trace % n)]
    elsewhere = np.bincount(input_of_span[leaving], minlength=len(files))
    merged = reduce(FactCounts.merged, counts)
    assert merged.by_input(elsewhere) == [Plain(file).facts() for file in files]
