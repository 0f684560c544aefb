"""Spans → operations: what is one, how it ended, and what is left unsaid."""

from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path
from textwrap import dedent
from typing import Any

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry import trace
from tests.support.paths import ROOT
from tests.support.properties import examples
from tests.support.span_worlds import NOW, REGISTER, Span, reads, traced, write
from tests.support.strategies import traces_data

from spanproof import read
from spanproof.errors import UsageError
from spanproof.findings import Verdict
from spanproof.formats.histories import read_histories
from spanproof.formats.histories.spans_writer import spans_of
from spanproof.formats.otlp.protobuf_reader import decode
from spanproof.formats.otlp.wire import Wire
from spanproof.history import History, Operation, Transactions, history_of, operation, transaction
from spanproof.history.building import value_of
from spanproof.history.recorded import Mapping, Recorded, histories
from spanproof.history.recorded.mapping import Condition, Grouping, Part, source
from spanproof.history.recorded.selection import functions_of
from spanproof.recording.history_mappings import read_mappings
from spanproof.runtime.recorder import Recorder
from spanproof.table import Table
from spanproof.table.identity import identify
from spanproof.topics.stores.sources import histories_in
from spanproof.vocabulary.otlp import SpanKind

DATA = ROOT / "tests/data/consistency"
FILES = [p for x in ("objects", "levels", "transactions") for p in (DATA / x).glob("*.jsonl*")]
KINDS = ["register", "cas-register", "queue", "kv", "set", "rw-register", "list-append"]


def recorded(mapping: Mapping, *spans: Span) -> Recorded:
    return histories(identify(traced(spans)), [mapping])[0]


def ops(told: Recorded) -> list[str]:
    """ "write 1 0-9": function, argument or answer, when, and its outcome if that is not ok."""
    assert isinstance(told.history, History)
    found = []
    for i in range(len(told.history)):
        op = operation(told.history, i)
        values = [str(value) for value in (op.arg, op.ret) if value is not None]
        end = "" if op.returned is None else op.returned - NOW
        outcome = [] if op.outcome == "ok" else [op.outcome]
        found.append(" ".join([op.f, *values, f"{op.invoke - NOW}-{end}", *outcome]))
    return found


def left_out(told: Recorded) -> dict[str, int]:
    return {rule: left.n for rule, left in told.left_out.items()}


# -- whole histories


def content(history: History | Transactions) -> list[Any]:
    """Everything that is said, times from the first one on; what says nothing is left out."""
    if isinstance(history, Transactions):
        told = [transaction(history, i) for i in range(len(history))]
        first = min((t.begin or 0 for t in told), default=0)
        return [(t.ops, t.session, _since(t.begin, first), _since(t.commit, first)) for t in told]
    found = [operation(history, i) for i in range(len(history))]
    found = [op for op in found if op.outcome == "ok" or not _observes(op)]
    first = min((op.invoke for op in found), default=0)
    return [
        (
            op.invoke - first,
            None if op.outcome == "info" else _since(op.returned, first),
            (op.f, op.arg, op.ret if op.outcome == "ok" else None),
            (op.process, op.outcome, op.key),
        )
        for op in sorted(found, key=lambda op: op.invoke)
    ]


def _since(at: int | None, first: int) -> int | None:
    return None if at is None else at - first


def _observes(op: Operation) -> bool:
    return op.f in ("read", "get", "contains") or op.f.startswith("peek")


@pytest.mark.extended
@pytest.mark.parametrize("path", sorted(FILES), ids=lambda path: f"{path.parent.name}-{path.name}")
def test_a_history_written_as_spans_comes_back(path: Path) -> None:
    """All histories of a file in one trace, each under its id."""
    plain = read_histories(str(path))
    table = Table.concat(spans_of(named.history, id=str(named.id)) for named in plain)
    table.validate()
    found = histories(identify(table))
    assert [told.name for told in found] == [named.id for named in plain]
    for told, named in zip(found, plain, strict=True):
        assert content(told.history) == content(named.history), named.id
        assert told.history.complete
        assert not told.lacking
        mine, theirs = (value_of(h.values, h.initial) for h in (told.history, named.history))
        assert mine == theirs


def test_what_a_replica_had_received_is_told_by_links() -> None:
    ops = [Operation("add", 1, None, 0, 1, "a"), Operation("add", 2, None, 2, 3, "b")]
    ops += [Operation("read", None, total, 4 + total, 5 + total, "c") for total in (1, 3)]
    heard = np.array([[2, 0], [3, 0], [3, 1]])
    plain = replace(history_of("counter", ops), heard=heard, settling=7)
    (told,) = histories(identify(spans_of(plain)))
    assert isinstance(told.history, History)
    assert (told.history.heard.tolist(), told.history.settling) == (heard.tolist(), 7)
    assert content(told.history) == content(plain)


def test_a_collector_s_file_and_a_mapping_give_the_plain_history() -> None:
    mappings = read_mappings(str(DATA / "formats/stale.otlp.mapping.toml"))
    (told,) = histories(identify(read(str(DATA / "formats/stale.otlp.jsonl"))), mappings)
    (plain,) = read_histories(str(DATA / "formats/stale-ours.jsonl"))
    assert left_out(told) == {"not selected": 6}
    without_process = [[op[:3] for op in content(h)] for h in (told.history, plain.history)]
    assert without_process[0] == without_process[1]


def test_a_trace_in_several_files_is_one(tmp_path: Path) -> None:
    """The Collector begins a new file when it likes."""
    lines = (DATA / "formats/stale.otlp.jsonl").read_text().splitlines(keepends=True)
    files = [tmp_path / "a.jsonl", tmp_path / "b.jsonl"]
    for file, part in zip(files, (lines[:5], lines[5:]), strict=True):
        file.write_text("".join(part))
    mapping = str(DATA / "formats/stale.otlp.mapping.toml")
    (found,) = histories_in(files, mapping=mapping)
    assert len(found.history) == 6
    assert found.notes[0] == "12 spans became 6 operations"
    assert found.decide(["linearizable"], None)["linearizable"].verdict is Verdict.VIOLATED


# -- which spans are operations


def test_servers_and_other_functions_are_no_operations() -> None:
    told = recorded(
        REGISTER,
        write(0, 9),
        write(1, 8, kind=SpanKind.SERVER, parent=1, host="b"),
        Span(10, 11, {"f": "ping"}),
        Span(12, 13, {"f": "write", "v": 3}),
    )
    assert ops(told) == ["write 1 0-9"]
    assert left_out(told) == {
        "not on the client side (server, internal)": 1,
        "not mapped to a function of the object": 1,
        "without a key": 1,
    }
    assert told.notes == {"'ping' is not a function in the mapping": 1}
    assert told.lacking == ("1 operation does not record its key",)
    assert not told.history.complete


def test_an_answer_that_was_not_recorded_is_no_answer_of_nil() -> None:
    silent = Span(0, 1, {"f": "read", "k": "x"})
    told = recorded(REGISTER, silent, write(2, 3))
    assert (ops(told), left_out(told)) == (["write 1 2-3"], {"reads without a recorded answer": 1})
    assert told.lacking == ("no span records an answer",)
    assert not recorded(REGISTER, silent, write(2, 3), reads(4, 5)).lacking
    nil = recorded(replace(REGISTER, missing="null"), silent, write(2, 3))
    assert ops(nil) == ["read 0-1", "write 1 2-3"]


def test_an_object_that_was_changed_in_an_unknown_way_cannot_be_judged() -> None:
    silent = Span(0, 1, {"f": "write", "k": "x"})
    told = recorded(REGISTER, silent, reads(2, 3), write(4, 5, key="y"))
    assert ops(told) == ["write 1 4-5"]
    assert left_out(told) == {"on objects that were changed in an unknown way": 2}
    assert told.lacking == ("1 operation does not record the value written",)


def test_what_is_removed_without_an_answer_may_have_been_anything() -> None:
    queue = replace(REGISTER, object="queue", arg={"enq": (source("attr:v"),)})
    told = recorded(
        queue,
        Span(0, 1, {"f": "enq", "k": "q", "v": 1}),
        Span(2, 3, {"f": "deq", "k": "q"}),
        Span(4, 5, {"f": "deq", "k": "q", "v": None}),
    )
    assert ops(told) == ["enq 1 0-1", "deq 2- info", "deq empty 4-5"]


def test_texts_that_spell_numbers_are_numbers_but_in_a_map() -> None:
    assert ops(recorded(REGISTER, write(0, 1, "7"), reads(2, 3, 7.0))) == [
        "write 7 0-1",
        "read 7 2-3",
    ]
    kv = replace(REGISTER, object="kv", names={"read": "get", "write": "put"}, arg=REGISTER.arg)
    told = recorded(kv, write(0, 1, 7), reads(2, 3, "7"))
    assert isinstance(told.history, History)
    assert operation(told.history, 0).arg == ["x", "7"]
    assert told.history.values.tolist() == ["7"]


def test_an_answer_may_stand_in_an_event_and_a_name_on_the_resource() -> None:
    recorder = Recorder({"host.name": "a"})
    asked = {"f": "read", "k": "x"}
    tracer = recorder.get_tracer("test")
    with tracer.start_as_current_span("GET", kind=trace.SpanKind.CLIENT, attributes=asked) as span:
        span.add_event("other", {"v": 1})
        span.add_event("answer", {"v": 2})
    places = {
        "ret": {"": source("event:answer/attr:v")},
        "process": (source("resource:host.name"),),
    }
    (told,) = histories(identify(recorder.table()), [replace(REGISTER, **places)])
    assert isinstance(told.history, History)
    assert operation(told.history, 0).ret == 2
    assert told.history.processes.to_pylist() == ["a"]


def test_a_compare_and_set_has_two_arguments_however_they_are_written() -> None:
    cas = replace(REGISTER, object="cas-register", ret={"": source("attr:done")})
    apart = replace(cas, arg={"cas": (source("attr:old"), source("attr:new"))})
    one = recorded(cas, Span(0, 1, {"f": "cas", "k": "x", "v": (1, 2), "done": 1}))
    two = recorded(apart, Span(0, 1, {"f": "cas", "k": "x", "old": 1, "new": 2, "done": "true"}))
    for told in (one, two):
        assert isinstance(told.history, History)
        assert operation(told.history, 0)[:3] == ("cas", [1, 2], True)


# -- how they ended

POSTGRESQL = {"db.system.name": "postgresql"}
ENDS = {
    "time-out": ({"error.type": "timeout"}, "info"),
    "nothing said": ({}, "info"),
    "constraint": ({"db.response.status_code": "23505", **POSTGRESQL}, "fail"),
    "rolled back": ({"error.type": "40001", **POSTGRESQL}, "fail"),
    "connection lost": ({"db.response.status_code": "08006", **POSTGRESQL}, "info"),
    "the same number elsewhere": ({"db.response.status_code": "23505"}, "info"),
    "precondition": ({"rpc.grpc.status_code": 9}, "fail"),
    "precondition, by its name": ({"rpc.status_code": "FAILED_PRECONDITION"}, "fail"),
    "deadline, by its name": ({"rpc.status_code": "DEADLINE_EXCEEDED"}, "info"),
    "deadline": ({"rpc.grpc.status_code": 4}, "info"),
    "nobody listened": ({"error.type": "ConnectionRefusedError"}, "fail"),
    "bad request": ({"http.response.status_code": 400}, "fail"),
    "conflict": ({"http.response.status_code": 409}, "info"),
    "server error": ({"http.response.status_code": 503}, "info"),
    "told by the client": ({"spanproof.history.outcome": "fail"}, "fail"),
}


@pytest.mark.integration
@pytest.mark.parametrize("name", ENDS)
def test_an_error_is_a_failure_only_if_it_proves_that_nothing_was_done(name: str) -> None:
    also, outcome = ENDS[name]
    (told,) = ops(recorded(REGISTER, write(0, 9, error=True, also=also)))
    assert told == ("write 1 0-9 fail" if outcome == "fail" else "write 1 0- info")


def test_what_never_ended_may_have_happened() -> None:
    assert ops(recorded(REGISTER, write(5, 0))) == ["write 1 5- info"]
    assert ops(recorded(REGISTER, reads(5, 0), reads(5, 7, error=True))) == []


def test_a_mapping_s_own_rules_come_first(tmp_path: Path) -> None:
    mapping = mapped(
        tmp_path,
        'default_error = "fail"\nok = ["attr:error.type=Missing*"]\ninfo = "attr:error.type=late"',
        "outcome",
    )
    spans = [
        write(0, 1, 1, error=True, also={"error.type": "MissingKey"}),
        write(2, 3, 2, error=True, also={"error.type": "late"}),
        write(4, 5, 3, error=True, also={"error.type": "odd"}),
    ]
    told = recorded(mapping, *spans)
    assert ops(told) == ["write 1 0-1", "write 2 2- info", "write 3 4-5 fail"]
    note = "operations that ended with 'odd' count as having had no effect, by default_error"
    assert told.notes == {note: 1}


def test_an_error_without_a_name_leaves_the_outcome_open():
    told = recorded(REGISTER, write(0, 1, error=True))
    note = "operations that ended with an unnamed error may or may not have taken effect"
    assert told.notes == {note: 1}


# -- calls and their tries


def test_the_outermost_span_of_a_call_is_the_operation() -> None:
    told = recorded(REGISTER, write(0, 9), write(1, 12, parent=1), reads(2, 3, parent=1))
    assert ops(told) == ["write 1 0-12", "read 1 2-3"]
    assert left_out(told) == {"parts of a call that another span records": 1}
    every = recorded(replace(REGISTER, call="self"), write(0, 9), write(1, 8, parent=1))
    assert ops(every) == ["write 1 0-9", "write 1 1-8"]


def test_of_two_libraries_that_tell_of_one_call_one_may_know_more() -> None:
    nameless = Span(1, 8, {"f": "write"}, parent=1)
    inside = recorded(REGISTER, write(0, 9), nameless)
    around = recorded(REGISTER, Span(0, 9, {"f": "write"}), write(1, 8, parent=1))
    assert (ops(inside), ops(around)) == (["write 1 0-9"], ["write 1 1-8"])
    for told in (inside, around):
        assert left_out(told) == {"parts of a call that another span records": 1}
        assert not told.lacking


def test_what_a_server_asks_for_another_client_s_sake_is_a_call_of_its_own() -> None:
    server = Span(1, 8, {}, kind=SpanKind.SERVER, parent=1, host="b")
    told = recorded(REGISTER, write(0, 9), server, write(2, 7, parent=2, host="b"))
    assert ops(told) == ["write 1 0-9", "write 1 2-7"]


def test_tries_that_may_have_had_an_effect_are_operations_without_an_answer() -> None:
    first = write(1, 3, error=True, parent=1)
    inside = recorded(REGISTER, write(0, 9), first, write(4, 8, parent=1))
    assert ops(inside) == ["write 1 0-9", "write 1 1- info"]
    parent = Span(0, 9, {}, name="POST", kind=SpanKind.INTERNAL)
    again = write(4, 8, parent=1, also={"http.request.resend_count": 1})
    beside = recorded(REGISTER, parent, first, again)
    assert sorted(ops(beside)) == ["write 1 1- info", "write 1 1-8"]


def test_tries_share_what_the_mapping_names() -> None:
    by_call = replace(REGISTER, call=source("attr:call"))
    first = write(0, 1, error=True, also={"call": "c", "spanproof.history.outcome": "fail"})
    told = recorded(by_call, first, write(2, 3, also={"call": "c"}), write(4, 5, 2))
    assert ops(told) == ["write 1 0-3", "write 2 4-5"]


def test_circles_of_parents_end() -> None:
    spans = [write(0, 9, parent=2), write(1, 8, parent=1), write(2, 3, parent=3)]
    assert len(recorded(REGISTER, *spans).history) >= 1


# -- who asked


def who(told: Recorded) -> list[str | None]:
    assert isinstance(told.history, History)
    return [operation(told.history, i).process for i in range(len(told.history))]


def test_a_session_that_does_two_things_at_once_is_none() -> None:
    a = {"who": "a"}
    told = recorded(REGISTER, write(0, 5, also=a), reads(5, 7, also=a), reads(6, 9, also=a))
    assert told.overlaps.tolist() == [[1, 2]]


def test_whoever_gave_up_and_went_on_does_not_wait_for_the_answer() -> None:
    a = {"who": "a"}
    told = recorded(REGISTER, write(0, 5, error=True, also=a), reads(6, 7, also=a))
    assert who(told) == ["a, given up 1", "a"]
    last = recorded(REGISTER, reads(0, 5, also=a), write(6, 7, error=True, also=a))
    assert who(last) == ["a", "a"]


def test_without_a_name_the_first_usual_one_without_overlaps_is_taken() -> None:
    """Here a thread, in which two traces are interleaved; each trace is one session."""
    thread = {"session.id": "pool"}
    spans = [write(0, 5, also=thread, trace=1), reads(3, 7, also=thread, trace=2)]
    told = recorded(replace(REGISTER, process=()), *spans)
    assert who(told) == [f"{n:032x}" for n in (1, 2)]
    assert not told.overlaps.size


# -- transactions

SQL = replace(
    REGISTER,
    object="transactions",
    transaction=Grouping(
        begin=(Condition(Part("span", "name"), ("BEGIN",)),),
        commit=(Condition(Part("span", "name"), ("COMMIT",)),),
        abort=(Condition(Part("span", "name"), ("ROLLBACK",)),),
    ),
)


def transactions(told: Recorded) -> list[tuple[Any, ...]]:
    assert isinstance(told.history, Transactions)
    found = [transaction(told.history, i) for i in range(len(told.history))]
    return sorted((t.begin - NOW, t.commit and t.commit - NOW, t.outcome, t.ops) for t in found)


def test_what_stands_between_begin_and_commit_is_one_transaction() -> None:
    request = Span(0, 99, {}, kind=SpanKind.SERVER)
    told = recorded(
        SQL,
        request,
        Span(1, 2, {}, name="BEGIN", parent=1),
        reads(3, 4, 0, parent=1),
        write(5, 6, 1, parent=1),
        Span(7, 9, {}, name="COMMIT", parent=1),
        write(10, 11, 2, parent=1),
        Span(20, 21, {}, name="BEGIN", parent=1),
        write(22, 23, 3, parent=1),
        Span(24, 25, {}, name="ROLLBACK", parent=1),
        Span(30, 31, {}, name="BEGIN", parent=1),
        write(32, 33, 4, parent=1),
    )
    assert transactions(told) == [
        (1, 9, "ok", [("r", "x", 0), ("w", "x", 1)]),
        (10, 11, "ok", [("w", "x", 2)]),
        (20, 25, "fail", [("w", "x", 3)]),
        (30, None, "info", [("w", "x", 4)]),
    ]
    assert set(left_out(told)) == {"not on the client side (server, internal)"}


def test_an_id_makes_a_transaction_wherever_its_spans_are() -> None:
    by_id = replace(SQL, transaction=Grouping(id=source("attr:tx")))
    told = recorded(
        by_id,
        write(0, 1, 1, also={"tx": "a"}),
        write(2, 3, 2, also={"tx": "b"}, error=True),
        reads(4, 5, 1, also={"tx": "a"}, trace=2),
    )
    assert transactions(told) == [
        (0, 5, "ok", [("w", "x", 1), ("r", "x", 1)]),
        (2, None, "info", [("w", "x", 2)]),
    ]


# -- traces without a mapping


def test_redis_commands_are_read_where_answers_were_recorded() -> None:
    def command(start: int, text: str, **more: Any) -> Span:
        named = {"db.system.name": "redis", "db.operation.name": text.split(maxsplit=1)[0]}
        return Span(start, start + 1, {**named, "db.query.text": text, **more})

    answer = {"spanproof.history.result": "1"}
    spans = [command(0, "SET x 1"), command(2, "GET x", **answer), command(4, "PING")]
    (told,) = histories(identify(traced(spans)))
    assert ops(told) == ["put ['x', '1'] 0-1", "get x 1 2-3"]
    assert not told.lacking
    for odd in ("INCR x", "DEL y x", "SET x 2 EX 10", "SET x ?", "SET y 1\nGET y"):
        (doubted,) = histories(identify(traced([*spans, command(6, odd)])))
        assert (ops(doubted), len(doubted.lacking)) == ([], 1), odd


def test_messages_are_a_queue_only_by_the_mapping_that_the_error_offers(tmp_path: Path) -> None:
    def message(start: int, what: str, id_: str, kind: SpanKind) -> Span:
        more = {"messaging.destination.name": "jobs", "messaging.operation.type": what}
        return Span(start, start + 1, {**more, "messaging.message.id": id_}, kind=kind)

    sent = message(0, "send", "m1", SpanKind.PRODUCER)
    two_groups = [sent, *(message(at, "receive", "m1", SpanKind.CONSUMER) for at in (2, 4))]
    assert histories(identify(traced(two_groups))) == []
    with pytest.raises(UsageError, match="consumer groups") as refused:
        list(histories_in(traced(two_groups)))
    offered = dedent(refused.value.hint.partition("\n")[2])
    assert offered in (ROOT / "docs/reference/configuration.md").read_text("utf-8")
    (tmp_path / "queue.toml").write_text(offered, "utf-8")
    (queue,) = read_mappings(str(tmp_path / "queue.toml"))
    assert ops(recorded(queue, *two_groups)) == ["enq m1 0-1", "deq m1 2-3", "deq m1 4-5"]
    late = recorded(queue, sent, message(2, "process", "m1", SpanKind.CONSUMER))
    assert (ops(late), len(late.lacking)) == ([], 1)


def test_a_trace_of_anything_else_has_no_history() -> None:
    assert histories(identify(traced([Span(0, 1, {"db.system.name": "mysql"})]))) == []
    assert histories(identify(Table.empty())) == []


# -- the file


def mapped(folder: Path, more: str, table: str = "") -> Mapping:
    path = folder / "mapping.toml"
    path.write_text(
        '[history.test]\nf = ["attr:f"]\nkey = "attr:k"\narg = "attr:v"\nret = "attr:v"\n'
        + (f"[history.test.{table}]\n" if table else "")
        + more
    )
    return read_mappings(str(path))[0]


EVERY_KEY = """
[history.orders]
select   = { kind = "client", "db.system.name" = ["redis", "valkey"] }
process  = ["attr:session.id", "resource:service.instance.id+attr:thread.id"]
object   = "kv"
key      = "attr:app.key"
f        = { from = "attr:db.operation.name", map = { GET = "get", SET = "put", DEL = "delete" } }
arg      = "attr:app.value"
ret      = { get = "event:result/attr:app.value" }
missing  = "null"
parent_call = "attr:call.id"
complete = true
initial  = "nil"
level    = "linearizable"
[history.orders.outcome]
default_error = "info"
fail = ["attr:error.type=23505", "attr:db.response.status_code=40001"]
ok   = ["attr:error.type=KeyNotFound"]
[history.orders.time]
widen_ns = 5
clock    = "host"
settling_ns = 7
[history.orders.transaction]
id = "attr:db.transaction.id"
commit = { name = "COMMIT" }
[history.others]
f = "span:name"
"""


def test_every_key_of_a_mapping_is_read(tmp_path: Path) -> None:
    path = tmp_path / "m.toml"
    path.write_text(EVERY_KEY)
    orders, others = read_mappings(str(path))
    assert [str(c.part) for c in orders.select] == ["span:kind", "attr:db.system.name"]
    assert orders.select[1].accepted == ("redis", "valkey")
    assert [len(place) for place in orders.process] == [1, 2]
    assert orders.names == {"GET": "get", "SET": "put", "DEL": "delete"}
    assert str(orders.ret["get"][0]) == "event:result/attr:app.value"
    assert (orders.missing, orders.call) == ("null", source("attr:call.id"))
    assert (orders.complete, orders.initial, orders.level) == (True, None, "linearizable")
    assert [rule.accepted for rule in orders.outcome.fail] == [("23505",), ("40001",)]
    assert (orders.clock, orders.widen_ns, orders.settling_ns) == ("host", 5, 7)
    assert orders.transaction is not None
    assert orders.transaction.id == source("attr:db.transaction.id")
    assert (others.object, others.f, others.initial) == ("register", (source("span:name"),), ...)


MISTAKES = {
    'objects = "queue"': "6: history.test.objects: 'objects' is not known here|object",
    'object = "quue"': "6: history.test.object: 'quue' is not a known object|queue",
    "select = { kind = [] }": "6: history.test.select.kind: [] is not a valid value of kind",
    'process = "session.id"': "6: history.test.process: 'session.id' is not a field|attr:KEY",
    "complete = 1": "6: history.test.complete: 1 is neither true nor false",
    'level = "linearisable"': "6: history.test.level: unknown value 'linearisable'|linearizable",
    '[history.test.time]\nclock = "ntp"': "7: history.test.time.clock: unknown value 'ntp'",
    "[history.test.time]\nwiden_ns = -1": "7: history.test.time.widen_ns: -1 is not a number",
    '[history.test.outcome]\nfail = ["x"]': "7: history.test.outcome.fail: 'x' has no value",
    "[history.test.transaction]\n": "6: history.test.transaction: the mapping does not",
    "[history.other]\n": "6: history.other: the key f is missing",
}


@pytest.mark.parametrize("more", MISTAKES)
def test_a_mistake_is_told_with_its_place_and_what_was_meant(tmp_path: Path, more: str) -> None:
    with pytest.raises(UsageError) as caught:
        mapped(tmp_path, more)
    message, _, hint = MISTAKES[more].partition("|")
    assert caught.value.message.startswith(f"{tmp_path / 'mapping.toml'}:{message}")
    assert hint in caught.value.hint


def test_a_function_that_the_object_has_not_is_told(tmp_path: Path) -> None:
    path = tmp_path / "m.toml"
    path.write_text('[history.a]\nf = { from = "attr:f", map = { GET = "get" } }\n')
    with pytest.raises(UsageError, match=r"2: history\.a\.f\.map\.GET: a register has"):
        read_mappings(str(path))


# -- anything

FIELDS = [f"span:{name}" for name in ("name", "kind", "status", "message", "trace", "parent")]
EXAMPLES = int(os.environ.get("EXAMPLES", "25"))


@pytest.mark.integration
@examples(EXAMPLES)
@given(traces_data(), st.data())
def test_whatever_a_trace_holds_becomes_a_history_or_nothing(trace: Any, data: Any) -> None:
    """Attributes, names and texts of the trace itself stand at every place of the mapping."""
    table = decode(Wire.of([trace.SerializeToString()]))
    keys = [key for key in table.codes("span_attributes", "key")[1].to_pylist() if key]
    at = [source(place) for place in FIELDS] + [(Part("attr", key),) for key in keys]
    place, kind = st.sampled_from(at), data.draw(st.sampled_from(KINDS))
    texts = [
        t
        for column in ("name", "status_message")
        for t in table.codes("spans", column)[1].to_pylist()
    ]
    mapping = Mapping(
        name="any",
        object=kind,
        select=(Condition(Part("span", "kind"), ("*",)),),
        f=(data.draw(place),),
        names={
            text: data.draw(st.sampled_from(functions_of(kind)))
            for text in ["client", "server", "internal", "unset", "ok", "error", *texts]
        },
        key=data.draw(st.sampled_from([(), (data.draw(place),)])),
        arg={"": (data.draw(place),)},
        ret={"": data.draw(place)},
        missing=data.draw(st.sampled_from(["null", "unknown"])),
        call=data.draw(st.sampled_from(["outermost", "self", source("span:trace")])),
    )
    (found,) = histories(identify(table), [mapping])
    assert all(0 < left.n <= len(table) for left in found.left_out.values())
    for told in [found, *histories(identify(table))]:
        assert told.spans == len(table)
        assert len(content(told.history)) <= len(told.history) <= len(table)
