"""`spanproof check` on recorded operations: only broken promises are errors."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest
from tests.support.history_files import path, trace
from tests.support.history_worlds import CODES_HERE, PROMISED, examples
from tests.support.span_worlds import REGISTER, Span, judged, reads, traced, write

from spanproof import check
from spanproof.findings import Harm, Severity, Verdict
from spanproof.formats.histories.spans_writer import spans_of
from spanproof.history import History, operation
from spanproof.history.recorded.accesses import accesses
from spanproof.runtime import locks
from spanproof.runtime.memory import TracedCell, TracedDict, shown
from spanproof.runtime.recorder import Recorder
from spanproof.table import Table
from spanproof.table.identity import identify
from spanproof.vocabulary import concurrency as names

A, B = {"who": "a"}, {"who": "b"}
STALE = (write(0, 10, also=A), write(20, 30, 2, also=A), reads(40, 50, also=B))


@pytest.mark.integration
@pytest.mark.parametrize("code", CODES_HERE)
def test_the_operations_offend_and_are_mended(code: str) -> None:
    level = PROMISED[code][1]
    offending, mended = (judged(spans_of(h, level=level)) for h in examples(code))
    assert set(offending.counts) == {code}, offending
    assert all(finding.rows for finding in offending.findings)
    assert (mended.counts, mended.lacking) == ({}, "")


def test_a_level_that_nobody_promised_is_no_error() -> None:
    """The strongest one that holds is a figure."""
    told = judged(traced(STALE), mappings=[REGISTER])
    assert (told.counts, told.lacking) == ({}, "")
    assert told.figures["consistency.levels"]["test"].startswith("sequential")
    promised = judged(traced(STALE), mappings=[replace(REGISTER, level="linearizable")])
    assert promised.counts == {"consistency.linearizable": 1}
    (finding,) = promised.findings
    assert (finding.severity, finding.evidence["promised"]) == (Severity.ERROR, True)
    assert sorted(finding.rows) == [0, 1, 2]


def test_what_a_single_client_notices_is_damage_without_a_promise() -> None:
    spans = [write(0, 1, also=A), reads(2, 3, 1, also=B), reads(4, 5, 0, also=B)]
    told = judged(traced(spans), mappings=[REGISTER])
    assert told.counts == {"consistency.session": 1}
    assert told.findings[0].impact.harm is Harm.DAMAGE


def test_a_promise_that_nobody_can_check_is_unknown() -> None:
    blind = Span(0, 1, {"f": "write", "k": "x"})
    told = judged(traced([blind]), mappings=[replace(REGISTER, level="linearizable")])
    assert told.lacking == "test: 1 operation does not record the value written"
    half = judged(
        traced([blind, write(2, 3, key="y")]), mappings=[replace(REGISTER, level="linearizable")]
    )
    assert half.lacking.startswith("test: cannot decide whether linearizable holds: 1 operation")


def test_a_trace_cannot_name_a_module_to_import() -> None:
    odd = {"spanproof.history.function": "read", "spanproof.history.object": "os:system"}
    told = judged(traced([Span(0, 1, odd)]))
    assert not told.counts
    assert told.lacking.startswith("spanproof.history.object is 'os:system'")


def test_a_promise_that_says_nothing_of_the_object_is_unknown() -> None:
    told = judged(traced(STALE), mappings=[replace(REGISTER, level="serializable")])
    assert told.lacking == "test: 'serializable' does not apply to a register"
    assert not told.counts


def test_nothing_is_no_pass() -> None:
    assert judged(Table.empty()).lacking == "there are no spans"
    assert judged(traced([Span(0, 1, {})])).lacking.startswith("no span describes a store")
    assert judged(traced([Span(0, 1, {})]), mappings=[REGISTER]).lacking == (
        "test: no span is an operation"
    )


@pytest.mark.integration
def test_the_check_runs_where_a_trace_or_a_mapping_tells_of_operations(tmp_path: Path) -> None:
    bare = check(traced(STALE))
    assert "consistency" not in [result.check for result in bare.checks]
    file = tmp_path / "names.toml"
    file.write_text(
        '[history.orders]\nf = "attr:f"\nkey = "attr:k"\narg = "attr:v"\nret = "attr:v"\n'
        'level = "linearizable"\n'
    )
    mapped = check(traced(STALE), config=str(file), ignore=["convention"])
    assert (mapped.verdict, mapped.counts) == (Verdict.VIOLATED, {"consistency.linearizable": 1})
    other = check(traced([Span(0, 1, {})]), config=str(file))
    assert "consistency" not in [result.check for result in other.checks]


# -- shared variables


def test_accesses_of_shared_variables_are_operations() -> None:
    recorder = Recorder()
    tracer = recorder.get_tracer("test")
    cell, table = TracedCell(5, name="x", tracer=tracer), TracedDict(name="d", tracer=tracer)

    def work() -> None:
        for _ in range(3):
            cell.value += 1
            table["k"] = cell.update(lambda value: value + 1)

    threads = [locks.Thread(target=work, tracer=tracer) for _ in range(2)]
    for thread in threads:
        thread.start()
        thread.join()
    told = accesses(identify(recorder.table()))
    assert told is not None
    assert isinstance(told.history, History)
    found = [operation(told.history, i) for i in range(len(told.history))]
    assert [op.f for op in found].count("read") == 6
    assert found[-1][:3] == ("write", 5, None)  # what it held at first
    assert len({op.key for op in found}) == 2
    judgement = judged(recorder.table())
    assert (judgement.counts, judgement.lacking) == ({}, "")
    assert judgement.figures == {"consistency.levels": {"shared variables": "linearizable"}}


def test_what_a_variable_holds_is_told_without_telling_secrets() -> None:
    assert [shown(value) for value in (1, -2.5, True, None)] == ["1", "-2.5", "True", "None"]
    assert shown("secret") == shown("secr" + "et") != shown("other")
    assert "secret" not in shown("secret")
    big, thing = 10**9999, object()
    assert shown(big) == shown(10**9999)
    assert len(shown(big)) < 40
    assert shown(thing) == shown(thing) != shown(object)


def test_a_variable_that_was_changed_untold_is_left_out() -> None:
    recorder = Recorder()
    table = TracedDict({"k": 1}, name="d", tracer=recorder.get_tracer("test"))
    table["k"] = 2
    del table["k"]
    told = accesses(identify(recorder.table()))
    assert told is not None
    assert len(told.history) == 0
    assert recorder.table().attribute("spans", names.MEMORY_VALUE).count("2") == 1


@pytest.mark.integration
@pytest.mark.parametrize("code", CODES_HERE)
def test_the_spans_of_the_transcripts_are_those_of_the_pages(code: str) -> None:
    """`python -m tests.support.history_files` writes them."""
    assert path(code).read_bytes() == trace(code)
