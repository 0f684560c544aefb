"""A table comes back from Parquet as it was, and no other file passes for one."""

from __future__ import annotations

import io
import random
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData
from tests.oracles.tables import table_of
from tests.support.paths import OURS
from tests.support.properties import count_examples, examples
from tests.support.strategies import traces_data

from spanproof.errors import LimitError, TraceError
from spanproof.formats.otlp.protobuf_reader import decode
from spanproof.formats.otlp.protobuf_writer import encode
from spanproof.formats.otlp.wire import Wire
from spanproof.formats.parquet import file as parquet
from spanproof.formats.parquet import footer, nesting
from spanproof.formats.parquet.file import (
    list_row_groups,
    read_mixed,
    read_row_groups,
    write_parquet,
)
from spanproof.formats.parquet.rows import as_trace_errors, read_rows, split_into_rows
from spanproof.formats.readers import read_file
from spanproof.table import Table
from spanproof.table.batches import Batches
from spanproof.table.identity import raw_ids
from spanproof.table.mixed import Mixed
from spanproof.table.schema import TRACES as TRACES_SIGNAL
from spanproof.vocabulary.otlp import Message

DATA = OURS / "otel"
TRACES = (DATA / "synthetic" / "coverage" / "traces.pb").read_bytes()


def read_parquet(source, **limits):
    return read_mixed(source, **limits).traces


@pytest.fixture
def path(tmp_path):
    return tmp_path / "table.parquet"


def coverage() -> Table:
    unknown = (DATA / "synthetic" / "coverage" / "unknown-fields.pb").read_bytes()
    wire = Wire.of([TRACES, unknown])
    wire.ours = False
    return decode(wire)


def write_first_layout(table: Table, path: Path, n_rows: int | None = None) -> None:
    """As the releases 0.1.0 and 0.2.0 wrote it."""
    metadata = footer.pack_batches([table]) | {footer.FORMAT: b"1"}
    metadata[footer.CHECKSUM] = footer._checksum(metadata, [TRACES_SIGNAL])
    schema = nesting.schema_of(TRACES_SIGNAL).with_metadata(metadata)
    rows = pa.Table.from_arrays(nesting.columns_of(table), schema=schema)
    pq.write_table(rows, path, row_group_size=n_rows)


@pytest.mark.integration
@settings(
    max_examples=count_examples(50), suppress_health_check=[HealthCheck.function_scoped_fixture]
)
@given(messages=st.lists(traces_data(), max_size=2))
def test_what_is_written_is_read_back(path, messages):
    table = table_of(*messages)
    write_parquet(table, path)
    assert read_parquet(path).equals(table)


def test_residue_comes_back_and_an_opened_file_will_do(path):
    table = coverage()
    assert table.residue.num_rows
    write_parquet(table, path)
    with path.open("rb") as file:
        back = read_parquet(file)
    assert back.equals(table)
    assert back.residue.equals(table.residue)


def test_an_empty_table(path):
    write_parquet(Table.empty(), path)
    assert read_parquet(path).equals(Table.empty())


@pytest.mark.integration
def test_many_row_groups_with_dictionaries_of_their_own(path, monkeypatch):
    monkeypatch.setattr(parquet, "_ROW_GROUP", 3)
    table = Table.concat([coverage(), coverage().keep(coverage().numbers("spans", "kind") > 2)])
    write_parquet(table, path)
    assert pq.ParquetFile(path).num_row_groups > 3
    assert read_parquet(path).equals(table)


def test_a_kept_part_with_sliced_buffers(path):
    table = coverage().keep(coverage().numbers("spans", "kind") != 1)
    table = table.replacing(
        span_attributes=pa.RecordBatch.from_arrays(
            [pa.concat_arrays([c[:2], c]).slice(2) for c in table.span_attributes.columns],
            schema=table.span_attributes.schema,
        )
    )
    write_parquet(table, path)
    assert read_parquet(path).equals(table)


def test_rows_can_be_queried_by_anybody(path):
    """One row a span, its lists in place, texts plain once the Arrow schema is put aside."""
    message = TracesData()
    resource_spans = message.resource_spans.add()
    attribute = resource_spans.resource.attributes.add(key="service.name")
    attribute.value.string_value = "cart"
    spans = resource_spans.scope_spans.add().spans
    spans.add(name="bare")
    span = spans.add(name="full", trace_id=bytes(range(16)), start_time_unix_nano=7)
    span.attributes.add(key="n").value.int_value = 3
    span.attributes.add(key="nothing")
    event = span.events.add(name="e", time_unix_nano=8)
    event.attributes.add(key="k").value.string_value = "v"
    span.links.add(span_id=b"12345678")
    write_parquet(table_of(message), path)

    bare, full = pq.read_table(path).to_pylist()
    assert (bare["name"], bare["attributes"], bare["events"], bare["links"]) == ("bare", [], [], [])
    assert (bare["service_name"], full["service_name"]) == ("cart", "cart")
    assert full["trace_id"] == bytes(range(16))
    assert [(a["key"], a["type"], a["int"]) for a in full["attributes"]] == [
        ("n", 2, 3),
        ("nothing", 8, None),
    ]
    assert full["events"][0]["attributes"][0]["str"] == "v"
    assert full["links"][0]["span_id"] == b"12345678"
    assert full["links"][0]["attributes"] == []
    schema = pq.ParquetFile(path).schema
    kinds = {column.path: column.logical_type.type for column in map(schema.column, range(49))}
    assert (kinds["name"], kinds["attributes.list.element.key"]) == ("STRING", "STRING")


def test_a_long_text_that_recurs_is_one_text(path):
    """Or a small file would unpack to a large table."""
    message = TracesData()
    spans = message.resource_spans.add().scope_spans.add().spans
    for _ in range(50):
        spans.add()
    name = pa.DictionaryArray.from_arrays(pa.array([0] * 50, pa.int32()), pa.array(["x" * 2**21]))
    table = table_of(message).with_columns("spans", {"name": name})
    write_parquet(table, path)
    group = pq.ParquetFile(path).metadata.row_group(0)
    columns = {group.column(i).path_in_schema: group.column(i) for i in range(group.num_columns)}
    assert columns["name"].total_uncompressed_size < 2**22
    assert read_parquet(path).spans["name"].nbytes < 2**22


def test_a_row_group_stores_only_its_own_texts(path, monkeypatch):
    monkeypatch.setattr(parquet, "_ROW_GROUP", 10)
    message = TracesData()
    spans = message.resource_spans.add().scope_spans.add().spans
    for i in range(100):
        spans.add(name=f"{i:01000}")
    write_parquet(table_of(message), path)
    with path.open("rb") as file:
        groups = list_row_groups(file)
    assert [group.n_rows for group in groups] == [10] * 10
    assert all(10_000 < group.unpacked_bytes < 20_000 for group in groups)


@pytest.mark.integration
def test_the_columns_of_the_first_layout_are_unchanged(path):
    released = OURS / "released" / "4138f91.parquet"
    write_parquet(read_mixed(released), path)
    old, new = (pq.read_table(file).flatten() for file in (released, path))
    assert new.select(old.column_names).schema.types == old.schema.types
    assert repr(new.select(old.column_names).to_pylist()) == repr(old.to_pylist())


# -- by row group, and rewritten


def records(tables: list[Batches]) -> str:
    """Each record with its resource, scope and residue, and without the numbers of these."""
    rows = [
        row
        for table in tables
        for batch in split_into_rows(table, 100, 2**20)
        for row in batch.to_pylist()
    ]
    for row in rows:
        del row["scope"], row["resource"]["request"]
    return repr(rows)  # NaN equals itself


@pytest.mark.integration
@pytest.mark.parametrize("layout", [1, 2])
def test_any_row_group_is_read_alone(path, monkeypatch, layout):
    monkeypatch.setattr(parquet, "_ROW_GROUP", 5)
    table = Table.concat([coverage(), coverage()])
    write_first_layout(table, path, 5) if layout == 1 else write_parquet(table, path)
    with path.open("rb") as file:
        assert [group.n_rows for group in list_row_groups(file)] == [5, 5, 5, 5, 4]
        for groups in ([1], [2, 3], [0, 4]):
            pieces = [held.traces for held in read_row_groups(file, groups, batch_bytes=2000)]
            assert len(pieces) > len(groups)
            chosen = np.isin(np.arange(len(table)) // 5, groups)
            assert records(pieces) == records([table.keep(chosen)])


@pytest.mark.integration
@pytest.mark.parametrize("stored", sorted(OURS.glob("released/*.parquet")), ids=lambda p: p.stem)
def test_stored_files_of_several_signals_are_read_by_row_group(stored):
    with stored.open("rb") as file:
        pieces = Mixed.concat(
            read_row_groups(file, range(len(list_row_groups(file))), batch_bytes=4000)
        )
    assert records(list(pieces.tables)) == records(list(read_mixed(stored).tables))


@pytest.mark.integration
@pytest.mark.parametrize("held", ["traces", "metrics", "logs", "all"])
def test_a_file_that_duckdb_rewrote(path, tmp_path, held):
    duckdb = pytest.importorskip("duckdb")
    mixed = read_file(str(DATA / "synthetic" / "coverage" / "mixed-signals.jsonl")).mixed
    tables = list(mixed.tables) if held == "all" else [getattr(mixed, held)]
    write_parquet(mixed if held == "all" else tables[0], path)
    duckdb.sql(f"COPY (SELECT 1 AS added, * FROM '{path}') TO '{tmp_path}/out.parquet'")
    assert records(list(read_file(f"{tmp_path}/out.parquet").mixed.tables)) == records(tables)


@pytest.mark.integration
def test_a_large_footer_is_compressed_and_not_held_for_row_groups(path, monkeypatch):
    monkeypatch.setattr(footer, "_COMPRESSED_FROM", 0)
    write_parquet(table := Table.concat([on_hosts("a", "b")] * 20), path)
    packed = pq.read_metadata(path).metadata[b"spanproof.table.resource_attributes"]
    assert len(packed) < table.resource_attributes.nbytes / 2
    assert read_parquet(path).equals(table)
    monkeypatch.setattr(parquet, "_FOOTER_BYTES_MIN", 0)
    monkeypatch.setattr(footer, "_unpack", None)
    with path.open("rb") as file:
        pieces = [held.traces for held in read_row_groups(file, [0], batch_bytes=5000)]
    assert records(pieces) == records([table])


def test_rewritten_rows_without_events_can_be_converted(path):
    write_parquet(table := on_hosts("a"), path)
    pq.write_table(pq.read_table(path), path)
    assert encode(read_parquet(path)) == encode(table)


def test_texts_that_are_stored_one_by_one_are_not_gathered(path, monkeypatch):
    texts = pa.array(f"{i:09}" for i in range(5000))
    rows = pa.table({"same": ["x"] * len(texts), "overflowing": texts, "plain": texts})
    pq.write_table(rows, path, use_dictionary=["same", "overflowing"], dictionary_pagesize_limit=99)
    assert parquet.find_dictionaries(pq.read_metadata(path), 0) == [0, 1]
    monkeypatch.setattr(parquet, "_GATHERED_MAX", 1000)
    assert parquet.find_dictionaries(pq.read_metadata(path), 0) == [0]


@pytest.mark.integration
@pytest.mark.parametrize("encoding", ["PLAIN", "DELTA_LENGTH_BYTE_ARRAY", "DELTA_BYTE_ARRAY"])
def test_rewritten_texts_may_have_any_encoding(path, encoding):
    write_parquet(table := on_hosts("a", "b"), path)
    options = {"use_dictionary": False, "store_schema": False}
    pq.write_table(pq.read_table(path), path, column_encoding={"name": encoding}, **options)
    assert records([read_parquet(path)]) == records([table])


def on_hosts(*hosts: str) -> Table:
    """A request for each host, with three spans."""
    messages = [TracesData() for _ in hosts]
    for message, host in zip(messages, hosts, strict=True):
        resource_spans = message.resource_spans.add()
        resource_spans.resource.attributes.add(key="process.pid").value.int_value = 7
        resource_spans.resource.attributes.add(key="host.name").value.string_value = host
        spans = resource_spans.scope_spans.add().spans
        for i in range(3):
            spans.add(name=f"{host}{i}", trace_id=host.encode() * 8, start_time_unix_nano=i)
    return table_of(*messages)


def hosts_of(table: Table) -> list[str]:
    resources = table.numbers("scopes", "resource")[table.numbers("spans", "scope")]
    return [table.attribute("resources", "host.name")[row] for row in resources]


@pytest.mark.integration
def test_sql_sees_resources_and_may_join_filter_and_sort_files(tmp_path):
    duckdb = pytest.importorskip("duckdb")
    write_parquet(on_hosts("a", "b"), tmp_path / "1.parquet")
    write_parquet(on_hosts("c"), tmp_path / "2.parquet")
    rows = f"FROM '{tmp_path}/?.parquet' WHERE host_name != 'b'"
    pids = f"SELECT DISTINCT a.int FROM (SELECT unnest(resource.attributes) a {rows}) ORDER BY 1"
    assert duckdb.sql(pids).fetchall() == [(7,), (None,)]
    duckdb.sql(f"COPY ({rows} ORDER BY start_time_unix_nano, name) TO '{tmp_path}/out.parquet'")
    back = read_parquet(tmp_path / "out.parquet")
    assert hosts_of(back) == list("acacac")
    assert [*raw_ids(back, "spans", "trace_id").values()] == [b"a" * 8, b"c" * 8] * 3


def test_a_footer_that_was_copied_to_other_rows_is_not_believed(path, tmp_path):
    write_parquet(on_hosts("a"), path)
    write_parquet(on_hosts("b"), tmp_path / "b.parquet")
    rows = pa.concat_tables(pq.ParquetFile(p).read() for p in (path, tmp_path / "b.parquet"))
    pq.write_table(rows.replace_schema_metadata(pq.read_metadata(path).metadata), path)
    back = read_parquet(path)
    assert hosts_of(back) == list("aaabbb")
    assert back.resources.num_rows == 2


@pytest.mark.integration
@examples(20)
@given(messages=st.lists(traces_data(), max_size=2))
def test_rows_alone_give_the_records_back(messages):
    table = table_of(*messages)
    back = [read_rows(rows).traces for rows in split_into_rows(table, 4, 2**20)]
    assert records(back) == records([table])


@pytest.mark.integration
@pytest.mark.parametrize(
    ("column", "value", "message"),
    [
        ("spanproof_layout", 3, "layout '3'"),
        ("flags", -1, "not in range"),
        ("span_id", b"short", "widths must match"),
        ("kind", "2", "kind is of type string"),
        ("name", None, "name is null"),
        ("resource", {"request": 0}, "resource lacks present"),
        ("residue", [{"owner": Message.SPAN, "row": 1, "field": 1, "wire": b""}], "does not have"),
    ],
)
def test_rows_with_values_that_no_table_has(column, value, message):
    (rows,) = split_into_rows(on_hosts("a"), 100, 2**20)
    rows = rows.set_column(rows.schema.get_field_index(column), column, pa.array([value] * 3))
    with pytest.raises(TraceError, match=message):
        read_rows(rows)


def test_the_first_layout_without_its_footer_has_no_resources(path):
    write_first_layout(coverage(), path)
    pq.write_table(pq.read_table(path).replace_schema_metadata(None), path)
    with pytest.raises(TraceError, match="without the columns resource, instrumentation_scope"):
        read_parquet(path)


# -- other files


@pytest.mark.parametrize("content", [b"", b"PAR1", b"PAR1" * 9, b"{}", bytes(5000)])
def test_no_parquet_at_all(path, content):
    path.write_bytes(content)
    with pytest.raises(TraceError, match="not a whole Parquet file"):
        read_parquet(path)


def test_a_strangers_parquet(path):
    pq.write_table(pa.table({"name": ["x"]}), path)
    with pytest.raises(TraceError, match="not spanproof's"):
        read_parquet(path)


def rewritten(path: Path, **metadata: bytes | None) -> None:
    """The file of a table in layout 1, which has only its footer, with other metadata."""
    write_first_layout(coverage(), path)
    rows = pq.ParquetFile(path).read_row_group(0)
    changed = {k: v for k, v in rows.schema.metadata.items() if metadata.get(k.decode(), v)}
    del changed[footer.CHECKSUM]
    changed |= {k.encode(): v for k, v in metadata.items() if v}
    if all(footer._key(TRACES_SIGNAL, batch) in changed for batch in nesting.AROUND):
        changed.setdefault(footer.CHECKSUM, footer._checksum(changed, [TRACES_SIGNAL]))
    pq.write_table(rows.replace_schema_metadata(changed), path)


def packed(batch: pa.RecordBatch) -> bytes:
    return footer._pack(batch)


@pytest.mark.integration
def test_other_layouts_and_damaged_metadata(path):
    rewritten(path, **{"spanproof.table": b"3"})
    with pytest.raises(TraceError, match="layout '3'"):
        read_parquet(path)
    rewritten(path, **{"spanproof.table.scopes": None})
    with pytest.raises(TraceError, match="without its scopes"):
        read_parquet(path)
    rewritten(path, **{"spanproof.table.scopes": b"***"})
    with pytest.raises(TraceError, match="not a whole Parquet file"):
        read_parquet(path)
    rewritten(path, **{"spanproof.table.crc32": b"00000000"})
    with pytest.raises(TraceError, match="were changed"):
        read_parquet(path)
    rewritten(path, **{"spanproof.table.scopes": packed(coverage().resources)})
    with pytest.raises(TraceError, match="other columns in its scopes"):
        read_parquet(path)


def test_rows_that_point_nowhere(path):
    table = coverage()
    rewritten(path, **{"spanproof.table.scopes": packed(table.scopes.slice(0, 1))})
    with pytest.raises(TraceError, match="does not ascend within scopes"):
        read_parquet(path)
    far = table.with_columns(
        "resources", {"request": pa.array([2**31 - 1] * table.resources.num_rows, pa.int32())}
    )
    rewritten(path, **{"spanproof.table.resources": packed(far.resources)})
    with pytest.raises(TraceError, match="requests of"):
        read_parquet(path)
    below = table.with_columns(
        "residue", {"row": pa.array([-1] * table.residue.num_rows, pa.int32())}
    )
    rewritten(path, **{"spanproof.table.residue": packed(below.residue)})
    with pytest.raises(TraceError, match="negative row"):
        read_parquet(path)


def test_columns_that_are_not_a_tables(path):
    for write, message in ((write_first_layout, "not a table's"), (write_parquet, "columns kind")):
        write(coverage(), path)
        pq.write_table(pq.read_table(path).drop_columns("kind"), path)
        with pytest.raises(TraceError, match=message):
            read_parquet(path)


def test_a_file_that_unpacks_to_too_much(path):
    write_parquet(coverage(), path)
    with pytest.raises(LimitError, match="over 1,000 bytes"):  # as `explain_failure` expects
        read_parquet(path, max_bytes=1000)
    pq.write_table(pq.read_table(path).replace_schema_metadata(None), path)
    with pytest.raises(LimitError, match="--max-bytes"):
        read_parquet(path, max_bytes=1000)


def test_a_row_group_that_claims_too_few_rows(path):
    write_parquet(on_hosts(*"abcdefg"), path)
    before, n_rows, after = path.read_bytes().rpartition(b"\x16\x2a\x26")  # Thrift: an i64, 21
    assert n_rows
    with pytest.raises(TraceError, match="do not add up"):
        list_row_groups(io.BytesIO(before + b"\x16\x02\x26" + after))


def test_a_lack_of_memory_is_not_blamed_on_the_file():
    with pytest.raises(MemoryError), as_trace_errors():
        raise pa.ArrowMemoryError


def test_metadata_that_would_not_be_read_is_not_written(path, monkeypatch):
    monkeypatch.setattr(footer, "METADATA_MAX", 100)
    with pytest.raises(LimitError, match="JSON lines"):
        write_parquet(coverage(), path)
    assert not path.exists()


def test_a_missing_file_is_the_callers_mistake(path):
    with pytest.raises(FileNotFoundError):
        read_parquet(path)


@pytest.mark.integration
def test_damage_is_told_or_does_not_matter(path):
    """Bytes changed and ends cut: an error of ours, or the same table; never another one."""
    table = coverage()
    write_parquet(table, path)
    whole = path.read_bytes()
    chance = random.Random(3)
    told, tries = 0, range(count_examples(300))
    for _ in tries:
        damaged = bytearray(whole)
        at = int(chance.random() * len(damaged))
        if chance.random() < 0.2:
            del damaged[at:]
        else:
            damaged[at] ^= 1 + int(chance.random() * 255)
        try:
            back = read_parquet(io.BytesIO(bytes(damaged)))
        except TraceError:
            told += 1
        else:
            assert back.equals(table)
    assert told > 0.4 * len(tries)


@pytest.mark.integration
def test_other_signals_have_their_own_columns(path):
    """A file of one signal has its columns, of several a struct for each; a row has one."""
    held = read_file(str(DATA / "synthetic" / "coverage" / "mixed-signals.jsonl")).mixed
    write_parquet(held.metrics, path)
    rows = pq.read_table(path).to_pylist()
    assert [row["name"] for row in rows] == held.metrics.metrics["name"].to_pylist()
    points = {len(row["bucket_counts"]) for row in rows[5]["histogram_points"]}
    assert points == {4, 1, 0}
    write_parquet(held.logs, path)
    assert [row["body"] and row["body"]["str"] for row in pq.read_table(path).to_pylist()][:2] == [
        "body", "body",
    ]  # fmt: skip
    write_parquet(held, path)
    rows = pq.read_table(path).to_pylist()
    assert {tuple(name for name, value in row.items() if value) for row in rows} == {
        ("span",), ("metric",), ("log",),
    }  # fmt: skip
    names = {"spanproof.table.signals": b"traces,profiles"}
    changed = pq.read_table(path)
    metadata = pq.read_metadata(path).metadata | {k.encode(): v for k, v in names.items()}
    pq.write_table(changed.replace_schema_metadata(metadata), path)
    with pytest.raises(TraceError, match="unknown signals"):
        read_parquet(path)
