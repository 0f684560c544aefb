"""A missing parent is looked for in the service where its operation has it in other traces."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.notation import Sketch, table_of
from tests.support.properties import examples

import spanproof
from spanproof.findings import faults
from spanproof.findings.verdicts import total
from spanproof.table.identity import identify
from spanproof.topics.causality.structure.orphans import count_parents, find_usual_parent

pytestmark = pytest.mark.integration

ORPHAN = "o/get@db 2-3 <gone"


def whole(trace, caller="web"):
    return f"{trace}/call@{caller} 1-4; {trace}/get@db 2-3 <call"


def orphan_finding(*parts):
    report = spanproof.check(table_of(";".join([*parts, ORPHAN])), only="structure.missing_parent")
    (finding,) = report.findings
    return finding


@pytest.mark.parametrize(
    ("others", "usual"),
    [
        ([whole("a"), whole("b")], "web"),
        ([whole("a"), whole("b"), "c/get@db 1-2"], "web"),  # a root has no parent to count
        ([whole("a"), whole("b"), whole("c", "job").replace("get", "put")], "web"),
        ([whole("a"), whole("b"), whole("c", "job").replace("@db", "@cache")], "web"),
        ([], None),
        ([whole("a")], None),
        ([whole("a"), "a/get=again@db 3-4 <call"], None),  # two spans, one trace
        ([whole("a"), whole("b"), whole("c", "job")], None),
        ([whole("a"), whole("b"), whole("c", "db")], None),
        ([whole("a", "db"), whole("b", "db")], None),
        ([whole("a"), whole("b"), "b/other=call@job 1-5"], None),  # b's parent is a guess
    ],
)
def test_it_takes_two_traces_and_one_other_service(others, usual):
    finding = orphan_finding(*others)
    assert finding.evidence.get("usual_parent", "none") == (usual or "none")
    assert finding.message.endswith(f"its parent in {usual}" if usual else "is missing")


def test_of_several_children_the_named_one_counts():
    assert "usual_parent" in orphan_finding(whole("a"), whole("b"), "o/x@db 3-4 <gone").evidence
    assert "usual_parent" not in orphan_finding(whole("a"), whole("b"), "o/x@db 1-2 <gone").evidence


def test_the_identity_is_that_of_the_release():
    named = orphan_finding(whole("a"), whole("b"))
    assert faults.identify(named) == faults.identify(orphan_finding()) == "9f190ec40b460d5b"


@st.composite
def traces(draw):
    """Traces of up to three spans; the parent 3 is missing."""
    return [
        Sketch(
            name=draw(st.sampled_from("ffg")),
            host=draw(st.sampled_from(["xxxy", "yyyz", "zzzx"][i])),
            start=1,
            end=2,
            id=(f"t{trace}", str(i)),
            parent=(f"t{trace}", str(draw(st.sampled_from([i - 1, 0, 3])))) if i else None,
        )
        for trace in range(draw(st.integers(2, 6)))
        for i in range(draw(st.integers(1, 3)))
    ]


@given(traces().flatmap(st.permutations))
@examples(150)
def test_it_agrees_with_its_definition_in_any_order(spans):
    host = {span.id: span.host for span in spans}
    for span in spans:
        alike = [s for s in spans if s[:2] == span[:2] and s.parent in host]
        services = {host[s.parent] for s in alike}
        holds = (
            len({s.id[0] for s in alike}) >= 2 and len(services) == 1 and services != {span.host}
        )
        usual = find_usual_parent(counts(spans), (span.host, span.name))
        assert usual == (services.pop() if holds else None)


def counts(spans):
    operations = frozenset((host, name) for host in "xyz" for name in "fg")
    return count_parents(identify(table_of(spans)), operations)


@given(traces())
@examples(100)
def test_the_counts_of_parts_add_up(spans):
    one, other = ([s for s in spans if int(s.id[0][1:]) % 2 == odd] for odd in (0, 1))
    assert total([counts(one), counts(other)]) == counts(spans)
