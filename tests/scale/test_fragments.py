"""Tables that are cut into messages and joined again have the records that were sent."""

import numpy as np
import pyarrow as pa
import pytest
from tests.support.paths import ROOT

import spanproof
from spanproof.formats.otlp.wire import block, key_value, number
from spanproof.scale.fragments import cut_rows, cut_table, join_rows, join_tables, types_of
from spanproof.table import Table, views
from spanproof.table.contents import span_contents
from spanproof.table.parts import compacted, concat_parts, merged_by_position, share_scopes, take

SHOP = ROOT / "examples/shop/recorded/healthy.jsonl.gz"


def with_residue() -> Table:
    """Ids of other lengths, which stand in the residue, on spans and links."""
    spans = [
        {
            "traceId": f"{n % 5 + 1:016x}",
            "spanId": f"{n + 1:016x}" if n % 3 else f"span number {n}",
            "links": [{"traceId": "abcd", "spanId": f"link number {n}"}] * (n % 3),
        }
        for n in range(40)
    ]
    return spanproof.Recording({"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]}).spans


def assert_same_spans(table: Table, whole: Table) -> None:
    contents = span_contents(concat_parts([whole, table]))
    assert (contents[len(whole) :] == contents[table.positions]).all()


@pytest.mark.integration
@pytest.mark.parametrize("n_parts", [1, 3, 50])
@pytest.mark.parametrize("read", [lambda: spanproof.read(SHOP), with_residue])
def test_each_part_receives_its_spans_from_all_senders(read, n_parts):
    whole = read()
    to = np.random.default_rng(n_parts).integers(0, n_parts, len(whole))
    messages = [
        message
        for rows in np.array_split(np.arange(len(whole)), 4)
        for message in cut_table(share_scopes(whole), rows, to[rows])
    ]
    parts = [
        join_tables(Table, (message for receiver, message in messages if receiver == part), {})
        for part in range(n_parts)
    ]
    for k, part in enumerate(parts[:4]):
        assert part.positions.tolist() == np.flatnonzero(to == k).tolist()
        assert_same_spans(part, whole)
    again = merged_by_position([*parts, parts[0]])
    assert again.positions.tolist() == list(range(len(whole)))
    assert_same_spans(again, whole)


@pytest.mark.parametrize("unknown", [b"", number(99, 7)], ids=["plain", "with a residue"])
def test_repeated_resources_are_kept_once(unknown):
    def request(k):
        span = block(1, bytes([k + 1] * 16)) + block(2, bytes([k + 1] * 8))
        resource = key_value(1, "service.name", "abc"[k % 3]) + unknown
        return block(1, block(1, resource) + block(2, block(2, span)))

    whole = spanproof.Recording(b"".join(map(request, range(12)))).spans
    shared = share_scopes(whole)
    assert (whole.resources.num_rows, shared.resources.num_rows) == (12, 3)
    assert shared.residue.num_rows == 3 * bool(unknown)
    assert_same_spans(shared, whole)


@pytest.mark.integration
@pytest.mark.parametrize("signal", ["logs", "metrics"])
def test_logs_and_metrics_arrive_unchanged(signal):
    whole = getattr(spanproof.read_mixed(SHOP), signal)
    assert len(whole) > 4
    to = np.arange(len(whole)) % 2
    messages = dict(cut_table(whole, np.arange(len(whole)), to))
    expected = [whole.keep(to == part, emptied=False) for part in (0, 1)]
    joined = join_tables(type(whole), messages.values(), {})
    assert joined.equals(type(whole).concat(expected, [0, 0]))


def test_a_compacted_table_has_only_the_texts_of_its_spans():
    whole = spanproof.read(SHOP)
    few = compacted(take(whole, np.array([7, 3])))
    assert_same_spans(few, whole)
    column = few.span_attributes.column("str")
    assert set(column.dictionary.to_pylist()) == set(views.listed(column)) - {None}
    assert few.resources.num_rows <= 2


def test_narrow_rows_keep_their_types_and_order():
    columns = {"a": np.arange(9), "b": np.arange(9) % 2 == 0, "c": np.arange(9, dtype=np.uint8)}
    messages = dict(cut_rows(columns, np.arange(9) % 3 * 2))
    assert sorted(messages) == [0, 2, 4]
    rows = join_rows(types_of(columns), [messages[2], messages[0]])
    assert types_of(rows) == types_of(columns) == types_of(join_rows(types_of(columns), []))
    assert rows["a"].tolist() == rows["c"].tolist() == [1, 4, 7, 0, 3, 6]
    assert rows["b"].tolist() == [False, True, False, True, False, True]


@pytest.mark.skipif(not hasattr(pa.MemoryPool, "num_allocations"), reason="needs a newer pyarrow")
def test_the_work_of_arrow_does_not_grow_with_the_pairs_of_parts():
    """Every part sends to every other, so sixteen times the messages must not mean more arrays."""
    whole = share_scopes(spanproof.read(SHOP))
    pool, everyone = pa.default_memory_pool(), np.arange(len(whole))

    def count_allocations(n_parts):
        before, to = pool.num_allocations(), everyone % n_parts
        join_tables(Table, [message for _, message in cut_table(whole, everyone, to)], {})
        columns = {"row": everyone}
        join_rows(types_of(columns), [message for _, message in cut_rows(columns, to)])
        return pool.num_allocations() - before

    assert count_allocations(128) < count_allocations(8) + 60


def test_a_message_has_few_bytes_beyond_those_of_its_records():
    whole = spanproof.Recording({"resourceSpans": [{"scopeSpans": [{"spans": [{}]}]}]}).spans
    one = np.zeros(1, np.int64)
    ((_, spans),), ((_, rows),) = cut_table(whole, one, one), cut_rows({"row": one}, one)
    assert spans.size < 1600
    assert rows.size == 16


@pytest.mark.parametrize("n_messages", [1, 3])
def test_joined_columns_are_aligned_and_read_only(n_messages):
    columns = {kind: np.arange(7).astype(kind) for kind in ("u1", "i4", "?", "f8", "u2", "i8")}
    messages = [message for _, message in cut_rows(columns, np.arange(7) % n_messages)]
    for values in join_rows(types_of(columns), messages).values():
        assert (values.flags.aligned, values.flags.writeable) == (True, False)
