"""The span index has what decoding gives, and mends itself."""

import random
import threading
from contextlib import closing

import numpy as np
import pytest
from tests.support.judged_store import make_chain, read_shop_requests
from tests.support.properties import draw_seeds

from spanproof.calls.attributes import CallAttributes
from spanproof.calls.labels import label_alone
from spanproof.calls.requests import Requests
from spanproof.formats.otlp import wire
from spanproof.formats.otlp.outline import read_outline
from spanproof.formats.otlp.protobuf_reader import collect
from spanproof.formats.store.directory import SEGMENT
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.retention import Retention
from spanproof.formats.store.segments import HEADER_BYTES
from spanproof.formats.store.writer import StoreWriter
from spanproof.serve.query import columns, operations
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.query.operations import SpanScanner
from spanproof.serve.query.periods import PeriodSpans
from spanproof.table import Table
from spanproof.table.hashes import id_words
from spanproof.table.identity import identify

pytestmark = pytest.mark.integration

GROUP = b"\xa3\x06" + wire.block(5, b"no name") + b"\xab\x06\xac\x06" + b"\xa4\x06"


def write(directory, *files):
    """A segment for each list of requests."""
    for requests in files:
        with closing(StoreWriter(directory, Retention(), notify=print)) as writer:
            for data in requests:
                writer.append("traces", data, read_outline("traces", data)).result(60)


def open_index(directory):
    return SpanIndex(directory, StoreReader(directory))


def make_odd_request(chance):
    """Fields in any order, repeated, and among unknown ones."""

    def join(*fields):
        unknown = GROUP, wire.number(90, 2**63), wire.fixed32(91, 1), wire.number(5, 1)
        fields = [*fields, *chance.sample(unknown, chance.randrange(3))]
        chance.shuffle(fields)
        return b"".join(fields)

    def make_span():
        statuses = (wire.block(15, join(wire.number(3, code))) for code in (1, 2))
        attributes = [
            ("http.status_code", chance.choice([200, 503, "500"])),
            ("db.statement", "SELECT " + "a, " * chance.randrange(99) + "b FROM t WHERE c = 5"),
            ("db.statemenT", "no statement"),
            ("k" * 70, 1),
        ]
        return join(
            wire.block(1, chance.randbytes(16)),
            wire.block(2, chance.randbytes(8)),
            wire.block(4, chance.choice([b"", bytes(8), chance.randbytes(8)])),
            *(wire.text(5, name) for name in chance.sample(["a", "GET", "é" * 99], 2)),
            wire.number(6, chance.randrange(7)),
            *(wire.fixed64(field, chance.getrandbits(62)) for field in (7, 8)),
            *chance.sample(list(statuses), chance.randrange(3)),
            *(wire.attributes(9, [pair]) for pair in chance.sample(attributes, 2)),
        )

    def make_resource():
        named = wire.attributes(1, [("service.name", chance.choice(["web", "x" * 200, 5]))])
        scopes = (join(*(wire.block(2, make_span()) for _ in range(n))) for n in (0, 3))
        return join(wire.block(1, join(named)), *(wire.block(2, scope) for scope in scopes))

    return join(*(wire.block(1, make_resource()) for _ in range(8)))


@pytest.mark.kernels
@pytest.mark.parametrize("seed", draw_seeds(3))
def test_scanning_gives_what_decoding_gives(seed, monkeypatch):
    monkeypatch.setattr(operations, "_REMEMBERED_BYTES_MAX", 3000)
    chance, scanner = random.Random(seed), SpanScanner()
    for data in (make_odd_request(chance), make_odd_request(chance), b""):
        scanned, table = scanner.scan(data), Table(**collect(wire.Wire.of([data])).batches())
        own, calls = [scanned.operations[k] for k in scanned.operation], CallAttributes(table)
        assert [one.name for one in own] == calls.name.to_list()
        assert [one.failed for one in own] == calls.failed.tolist()
        assert [one.label for one in own] == label_alone(
            Requests(identify(table), calls), np.arange(len(table)), keep_names=True
        )
        names = table.attribute("resources", "service.name")
        resources = table.numbers("scopes", "resource")[table.numbers("spans", "scope")]
        assert [scanned.services[k] for k in scanned.service] == [
            "" if names[k] == 5 else names[k] for k in resources
        ]
        for field, column in (("span_id", "span_id"), ("parent_id", "parent_span_id")):
            assert scanned.spans[field].tolist() == id_words(table, "spans", column)[:, 0].tolist()
        outline = read_outline("traces", data)
        assert scanned.spans[["trace_id", "start", "end"]].tolist() == list(
            zip(outline.trace_ids, outline.starts, outline.ends, strict=True)
        )


@pytest.mark.kernels
@pytest.mark.parametrize("kind", [0, 2, 3])
@pytest.mark.parametrize("routes", [[], ["/a/<b>"], [""], [5], ["/a/<b>", ""], ["", "/a/<b>"]])
def test_a_path_names_a_span_unless_it_is_a_servers_with_a_route(kind, routes):
    pairs = [("url.path", "/a/ben"), ("http.method", "GET"), ("http.url", "http://web/a/ben")]
    pairs += [("http.route", route) for route in routes]
    span = wire.text(5, "GET") + wire.attributes(9, pairs) + wire.number(6, kind)
    data = wire.block(1, wire.block(2, wire.block(2, span)))
    table = Table(**collect(wire.Wire.of([data])).batches())
    requests = Requests(identify(table), CallAttributes(table))
    (operation,) = SpanScanner().scan(data).operations
    assert [operation.label] == label_alone(requests, np.arange(1), keep_names=True)
    assert operation.peer == "web" * (kind == 3)


@pytest.mark.kernels
@pytest.mark.parametrize("owner", ["resource", "scope", "span", "event", "link", "value"])
def test_an_attribute_named_error_is_noted_wherever_it_is(owner):
    def mark(field, own):
        return wire.attributes(field, [("error", 1) if own == owner else ("note", "error")])

    def make_request(mark):
        span = mark(9, "span") + wire.block(11, mark(3, "event")) + wire.block(13, mark(4, "link"))
        scope = wire.block(2, span) + wire.block(1, mark(3, "scope"))
        return wire.block(1, wire.block(1, mark(1, "resource")) + wire.block(2, scope))

    plain = make_request(lambda _field, _own: b"")
    scanned = SpanScanner().scan(plain + make_request(mark) + plain)
    assert scanned.has_error_key.tolist() == [0, owner != "value", 0]


def test_the_shop_has_the_labels_of_its_decoded_spans():
    data = b"".join(data for signal, data in read_shop_requests("demo") if signal == "traces")
    scanned, table = SpanScanner().scan(data), Table(**collect(wire.Wire.of([data])).batches())
    requests = Requests(identify(table), CallAttributes(table))
    own = [scanned.operations[k] for k in scanned.operation]
    rows = np.flatnonzero([not one.needs_trace for one in own])
    assert rows.size > len(own) / 2
    assert [own[row].label for row in rows] == label_alone(requests, rows, keep_names=True)


@pytest.mark.parametrize("seed", draw_seeds(4))
def test_parents_and_copies_are_found_however_files_cut_the_traces(tmp_path, seed):
    chance = random.Random(seed)
    spans = [one for trace in range(1, 7) for one in make_chain(trace, "abcd")[trace == 6 :]]
    sent = spans + chance.sample(spans, 8)
    chance.shuffle(sent)
    write(tmp_path, sent[:9], sent[9:20], sent[20:])
    period, pairs = PeriodSpans.select(open_index(tmp_path), 0, 2**64), []
    for part in period.read_parts(lambda file: np.zeros(file.operations.size, np.int32)):
        own, rows = part.span_id.byteswap(), np.flatnonzero(part.is_whole[part.trace])
        pairs += [(own[row], own[k] if (k := part.parent[row]) >= 0 else k) for row in rows]
    stored = {one.position: one.data for one in StoreReader(tmp_path).records()}
    for file in period.near_files:
        own = file.read_span_id().byteswap()
        records = file.find_records(np.arange(own.size))["position"]
        assert all(int(k).to_bytes(8) in stored[at] for k, at in zip(own, records, strict=True))
    expected = {k: k - 1 for trace in range(100, 700, 100) for k in range(trace + 2, trace + 5)}
    expected |= dict.fromkeys(range(101, 601, 100), columns.NO_PARENT) | {602: columns.ELSEWHERE}
    assert sorted(pairs) == sorted(expected.items())


def test_the_open_log_is_searchable_at_once(tmp_path):
    with closing(StoreWriter(tmp_path, Retention(), notify=print)) as writer:
        index = open_index(tmp_path)
        for n, data in enumerate(make_chain(1, "abc"), 1):
            writer.append("traces", data, read_outline("traces", data)).result(60)
            (file,) = index.read_newest_first()
            assert file.read_texts("service") == list("abc"[:n])
            assert file.read_parent().tolist() == list(range(-1, n - 1))
    assert not (tmp_path / "index").exists()


@pytest.mark.parametrize("harm", ["deleted", "cut", "flipped", "newer", "swapped"])
def test_a_harmed_file_is_built_again(tmp_path, monkeypatch, harm):
    write(tmp_path, make_chain(1, "ab"), make_chain(2, "cde"))
    index, lines = open_index(tmp_path), []

    def list_services():
        return [file.read_texts("service") for file in index.read_newest_first()]

    with index.kept_current(lines.append):
        assert list_services() == [list("cde"), list("ab")]
        path, other = sorted((tmp_path / "index").iterdir())
        intact, held = path.read_bytes(), [*index.read_newest_first()][-1]
        path.unlink()
        if harm == "newer":
            with monkeypatch.context() as patch:
                patch.setattr(columns, "VERSION", columns.VERSION + 1)
                columns.write_columns(path, held.source, {})
        elif harm != "deleted":
            flipped = intact[:-1] + bytes([intact[-1] ^ 1])
            path.write_bytes({"cut": intact[:9], "flipped": flipped}.get(harm, other.read_bytes()))
        stale = [held]
        services = index.retry(
            lambda: [stale.pop().read_texts("service")] if stale else list_services()
        )
        assert services == [list("cde"), list("ab")]
    assert path.read_bytes() == intact
    assert len(lines) == (harm in ("cut", "flipped", "newer"))


def test_a_segment_that_was_restored_is_indexed_again(tmp_path):
    def count_unread():
        with (index := open_index(tmp_path)).kept_current(print):
            return [file.n_unread for file in index.read_newest_first()]

    write(tmp_path, make_chain(1, "ab"), make_chain(2, "c"))
    path = min(tmp_path.glob(f"*{SEGMENT}"))
    intact = path.read_bytes()
    path.write_bytes(intact[:HEADER_BYTES] + bytes(10) + intact[HEADER_BYTES + 10 :])
    assert count_unread() == [0, 1]
    path.write_bytes(intact)
    assert count_unread() == [0, 0]


def test_a_thread_indexes_closed_files_and_queries_work_if_it_cannot(tmp_path):
    write(tmp_path, make_chain(1, "ab"))
    (tmp_path / "index").write_text("in the way")
    index, reported = open_index(tmp_path), threading.Event()
    with index.kept_current(lambda _line: reported.set()):
        assert reported.wait(60)
        assert [file.read_texts("service") for file in index.read_newest_first()] == [list("ab")]
