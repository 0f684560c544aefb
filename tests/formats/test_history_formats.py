"""Histories of other tools: read as a plain reader does, refused with a place, written again."""

from __future__ import annotations

import gzip
import random
import re
from functools import cache
from itertools import permutations
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.oracles import notation as plain
from tests.support.paths import OURS
from tests.support.properties import examples
from tests.support.shared import data_file, rows_in

from spanproof.errors import LimitError, NotATraceError, TraceError, UsageError
from spanproof.formats.histories import read_histories
from spanproof.formats.histories.notation import DEPTH_MAX, edn
from spanproof.formats.histories.reading import histories_of
from spanproof.formats.histories.writers import FORMATS, write
from spanproof.formats.recognition import recognise
from spanproof.history import NOTHING, History, Outcome, Transactions, operation, transaction
from spanproof.history.building import value_of

pytestmark = pytest.mark.kernels

FOLDER = OURS / "consistency"


def path(name: str) -> Path:
    return data_file(f"consistency/{name}")


@cache
def content(name: str) -> bytes:
    data = path(name).read_bytes()
    return gzip.decompress(data) if data[:2] == b"\x1f\x8b" else data


def table(corpus: str) -> list[dict[str, str]]:
    """The rows of a corpus, one a file that a reader of histories takes."""
    rows = rows_in(path(f"{corpus}/verdicts.csv"))
    return list({row["file"]: row for row in rows if ".otlp." not in row["file"]}.values())


def asked(row: dict[str, str]) -> dict[str, Any]:
    """The object and its initial value, as the table names them."""
    found = re.match(r"([\w-]+)(?: \(initial (\w+)\))?", row.get("object", "transactions"))
    initial = {None: ..., "nil": None, "null": None}.get(found[2], found[2])
    return {"kind": found[1], "initial": initial}


def read(name: str, **more: Any) -> History | Transactions:
    (found,) = read_histories(str(path(name)), **more)
    return found.history


# -- what is in the files


def measured(corpus: str, history: History | Transactions) -> dict[str, int]:
    """The columns of a corpus' table that count something."""
    if isinstance(history, Transactions):
        return {
            "sessions": len(history.sessions),
            "transactions": len(history),
            "operations": history.f.size,
        }
    unknown, failed = (history.outcome == o for o in (Outcome.INFO, Outcome.FAIL))
    reads = np.array([f in {"read", "get"} for f in history.functions])[history.f]
    if corpus == "knossos":  # its table leaves out what says nothing
        unknown, failed = unknown & ~reads, failed | (unknown & reads)
    return {
        "ops": int((~failed).sum()),
        "unknown_outcome": int(unknown.sum()),
        "pending": int(unknown.sum()),
        "processes": len(history.processes),
    }


@pytest.mark.integration
@pytest.mark.parametrize(
    "corpus",
    [
        "awdit",
        "violin",
        *(pytest.param(c, marks=pytest.mark.compiled) for c in ("knossos", "porcupine")),
    ],
)
def test_every_file_has_the_operations_that_its_table_counts(corpus):
    for row in table(corpus):
        if corpus == "porcupine" and re.search(r"_10[012]", row["file"]):
            continue  # written with spaces for tabs; whoever counted took no time-out for one
        history = read(f"{corpus}/{row['file']}", **asked(row))
        found = measured(corpus, history)
        assert {k: int(v) for k, v in row.items() if k in found} == {
            k: v for k, v in found.items() if k in row
        }, row["file"]


def times_as_ranks(history: History) -> list[tuple[Any, ...]]:
    """Operations without the names of times and processes."""
    ops = [operation(history, row) for row in range(len(history))]
    told = sorted({t for op in ops for t in (op.invoke, op.returned) if t is not None})
    rank = {None: None} | {time: i for i, time in enumerate(told)}
    return sorted(
        (rank[op.invoke], op.f, repr(op.arg), repr(op.ret), rank[op.returned], op.outcome)
        for op in ops
    )


@pytest.mark.parametrize(("name", "n"), [("stale", 6), ("queue-ok", 5)])
def test_every_format_tells_the_same_operations(name, n):
    files = [row for row in table("formats") if row["file"].startswith(name)]
    told = [times_as_ranks(read(f"formats/{row['file']}", **asked(row))) for row in files]
    assert len(files) >= 4
    assert len(told[0]) == n
    assert all(each == told[0] for each in told)


def test_transactions_are_the_same_in_text_and_in_binary():
    text, binary = (read(f"formats/long-fork.{form}") for form in ("plume.txt", "cobra"))
    told = [[transaction(h, row).ops for row in range(len(h))] for h in (text, binary)]
    assert told[0] == told[1]
    assert value_of(text.values, text.initial) == value_of(binary.values, binary.initial) == 0
    awdit = read("formats/long-fork.awdit.txt")
    assert awdit.initial == NOTHING  # its first session writes the zeros
    assert [transaction(awdit, row).ops for row in range(1, len(awdit))] == told[0]


@pytest.mark.integration
@pytest.mark.parametrize(
    "name",
    [
        "workloads/write-skew", "workloads/lost-update", "workloads/counter",
        "workloads/bank-overdrawn",
        "elle-cli/elle/paper-example", "elle-cli/elle/rw-register", "elle-cli/jepsen/counter",
    ],
)  # fmt: skip
def test_jepsens_two_notations_tell_the_same(name):
    one, other = (read(f"{name}.{form}") for form in ("edn", "json"))
    tell = operation if isinstance(one, History) else transaction
    assert one.object == other.object
    assert len(one) == len(other)
    assert all(
        tell(one, row)._replace(row=0) == tell(other, row)._replace(row=0)
        for row in range(len(one))
    )


def test_what_workloads_answer_is_stored_as_documented():
    bank = read("workloads/bank-overdrawn.json")
    assert operation(bank, 4).ret == ((0, 16), (1, -4), (2, 18))
    transfer = operation(read("workloads/bank-torn.edn"), 1)
    assert transfer.arg == (("amount", 7), ("from", 0), ("to", 2))
    comments = read("workloads/comments.edn", kind="comments")
    assert [operation(comments, row).ret for row in range(4)] == [(7,), None, None, (8,)]
    assert operation(read("workloads/set.edn", kind="set"), 3).ret == (11, 12)
    registers = read("workloads/multi-register.edn")
    assert operation(registers, 1).arg == (("r", "a", 1), ("r", "b", 0))


def test_what_recorded_workloads_answer_is_stored_as_documented():
    bank = read("elle-cli/jepsen/bank-negative-balances.json")
    assert operation(bank, 1).ret[7:] == ((7, -1), (8, 0), (9, 0))
    lines = content("elle-cli/jepsen/bank-tidb.edn").decode().split("\n")
    transfer = history_of_text("\n".join(lines[:20]))
    assert operation(transfer, 2).arg == (("amount", 1), ("from", 3), ("to", 0))
    comments = read("elle-cli/custom/comments.edn", kind="comments")
    assert [len(operation(comments, row).ret or ()) for row in range(3)] == [62, 0, 0]
    assert operation(read("elle-cli/jepsen/set.edn", kind="set"), 3).ret == (0, 1, 2)
    registers = read("knossos/multi-register/good/multi-register.edn")
    assert operation(registers, 1).arg == (("r", "x", 0), ("r", "y", 0))


# -- events


@pytest.mark.parametrize(
    "name",
    [
        "workloads/cas.edn",
        "knossos/cas-register/bad/cas-failure.edn",
        "knossos/cas-register/good/memstress3-96.edn",
    ],
)
def test_a_completion_joins_the_invocation_of_its_process(name):
    events = plain.values(content(name).decode())[0]
    history = read(name, kind="cas-register")
    calls = plain.calls([dict(event) for event in events])
    assert len(calls) == len(history)
    for row, (asked, told) in enumerate(calls):
        op = operation(history, row)
        assert (op.f, op.process) == (asked["f"], str(asked["process"]))
        assert op.outcome == ("info" if told is None else told["type"])
        wanted = asked["value"] if asked["f"] != "cas" else list(asked["value"])
        assert op.arg == wanted
        if op.outcome == "ok" and op.f == "read":
            assert op.ret == told["value"]


def history_of_text(text: str, **more: Any) -> History | Transactions:
    (found,) = histories_of(text.encode(), **more)
    return found.history


def told(history: History | Transactions) -> list[tuple[Any, ...]]:
    assert isinstance(history, History)
    ops = [operation(history, row) for row in range(len(history))]
    return [(op.f, op.arg, op.ret, op.invoke, op.returned, op.process, op.outcome) for op in ops]


def test_what_is_around_events_changes_nothing():
    text = """; a comment with ) and "
    (#jepsen.history.Op{:process 0 :type :invoke :f :read :value nil :index 0} #_ {:no "event"}
     {:process :nemesis, :type :info, :f :start, :value #{:n1 "a" }, :error [\\( {1 2}]}
     {:process 1, :type :ok, :f :read, :value 7 :what :type},
     {:process 0, :type :ok, :f :read, :value +3})"""
    assert told(history_of_text(text)) == [
        ("read", None, 3, 0, 3 - 1, "0", "ok"),
        ("read", None, 7, 0, 1, "1", "ok"),  # asked for before the file begins
    ]


def test_an_event_of_a_register_may_have_no_value():
    text = """{:process 0 :type :invoke :f :read} {:process 0 :type :ok :f :read :value 3}
              {:process 0 :type :invoke :f :cas :value [3 4]} {:process 0 :type :info :f :cas}"""
    assert told(history_of_text(text)) == [
        ("read", None, 3, 0, 1, "0", "ok"),
        ("cas", [3, 4], None, 2, None, "0", "info"),
    ]


def test_an_operation_on_a_key_keeps_it_without_an_answer():
    op = operation(history_of_text("{:process 0 :type :invoke :f :read :value [:x nil]}"), 0)
    assert (op.key, op.ret, op.outcome) == ("x", None, "info")


SPELT = {
    "7": 7, "-2": -2, ":a": "a", "nil": None, "[1 [2]]": (1, (2,)), '#{1 "b"}': ("b", 1),
    r'"a\tb\"\101\u00e9"': 'a\tb"Aé',
}  # fmt: skip


@pytest.mark.parametrize("among", [["7", "-2"], list(SPELT)], ids=["numbers", "anything"])
def test_hundreds_of_values_are_read_as_a_few_are(among):
    values = random.Random(1).choices(among, k=320)
    history = history_of_text(
        "".join(
            f"{{:process 0 :type :{t} :f :write :value {v}}}"
            for v in values
            for t in ("invoke", "ok")
        )
    )
    assert [op[1] for op in told(history)] == [SPELT[v] for v in values]


def test_times_are_the_recorders_if_all_events_have_them():
    text = """{:process 0 :type :invoke :f :write :value 1 :index 5 :time 70}
              {:process 0 :type :ok     :f :write :value 1 :index 6 %s}"""
    assert told(history_of_text(text % ":time 90"))[0][3:5] == (70, 90)
    assert told(history_of_text(text % ""))[0][3:5] == (5, 6)
    assert told(history_of_text(text % ":time 60"))[0][3:5] == (70, 71)  # a clock that went back
    assert told(history_of_text(text.replace(":index", ":n") % ""))[0][3:5] == (0, 1)


def test_events_without_processes_join_their_like():
    text = """{:type :invoke :f :read :value nil} {:type :invoke :f :write :value 1}
              {:type :invoke :f :write :value 2} {:type :ok :f :write :value 1}
              {:type :ok :f :read :value 1}"""
    assert told(history_of_text(text)) == [
        ("read", None, 1, 0, 4, None, "ok"),
        ("write", 1, None, 1, 3, None, "ok"),
        ("write", 2, None, 2, None, None, "info"),
    ]


def test_a_failed_cas_is_an_observation_in_a_log_alone():
    log = "\n".join(
        f"INFO  jepsen.util - {process}\t:{event}\t:cas\t{value}"
        for process, event, value in (
            (0, "invoke", "[1 2]"), (0, "fail", "[1 2]"), (1, "invoke", "[3 4]"),
            (1, "fail", ":timed-out"), (2, "invoke", "[5 6]"), (2, "ok", "[5 6]"),
        )
    )  # fmt: skip
    wanted = [([1, 2], False, "ok"), ([3, 4], None, "fail"), ([5, 6], True, "ok")]
    assert [(t[1], t[2], t[6]) for t in told(history_of_text(log))] == wanted
    fields = ("{:process ", " :type ", " :f ", " :value ")
    events = "\n".join(
        "".join(map(str.__add__, fields, line.split(" - ")[1].split("\t"))) + "}"
        for line in log.split("\n")
    )
    wanted[0] = ([1, 2], None, "fail")
    assert [(t[1], t[2], t[6]) for t in told(history_of_text(events))] == wanted


def test_a_log_may_tell_of_other_things():
    log = content("formats/stale-jepsen.log").decode().splitlines()
    more = [f"2015-02-05 21:00:0{i},12{i} {line}" for i, line in enumerate(log[:9])] + log[9:]
    more[4:4] = ["WARN  jepsen.core - it's (broken", 'at "x" [', "", "INFO jepsen.core - :invoke"]
    assert told(history_of_text("\n".join(more))) == told(history_of_text("\n".join(log)))


def test_transactions_in_lines_of_any_order_are_in_that_of_time():
    lines = [
        f'{{"session": "A", "begin": {at}, "commit": {at + 1}, "ops": [{op}]}}\n'.encode()
        for at, op in ((0, '["w", "x", 1]'), (5, '["r", "x", 1]'), (9, '["w", "x", 2]'))
    ]
    for order in permutations(lines):
        (found,) = histories_of(b"".join(order))
        assert found.history.begin.tolist() == [0, 5, 9]


@pytest.mark.parametrize(
    ("f", "read", "kind"),
    [
        ("add", "#{1}", "set"),
        ("add", "1", "counter"),
        ("write", "#{1}", "comments"),
        ("write", "1", "register"),
    ],
)
def test_who_answers_with_elements_is_no_counter_and_no_register(f, read, kind):
    events = [("invoke", f, 1), ("ok", f, 1), ("invoke", "read", "nil"), ("ok", "read", read)]
    text = "".join(f"{{:process 0 :type :{t} :f :{g} :value {v}}}\n" for t, g, v in events)
    (found,) = histories_of(text.encode())
    assert found.history.object == kind


def test_operations_on_independent_keys_are_known_by_their_reads():
    text = """{:process 0 :type :invoke :f :read :value [x nil]} {:process 1 :type :invoke :f :%s}
              {:process 0 :type :ok :f :read :value [x 3]} {:process 1 :type :ok :f :%s}"""
    text = text.replace("[x", "[:x")
    history = history_of_text(text % (("write :value [7 [1 2]]",) * 2))
    assert [(op.key, op.arg, op.ret) for op in (operation(history, 0), operation(history, 1))] == [
        ("x", None, 3),
        ("7", (1, 2), None),
    ]
    assert operation(history_of_text(text % (("write :value 7",) * 2)), 1).arg == 7


@pytest.mark.parametrize(
    ("text", "kind", "wanted"),
    [
        (
            "#atomic-stack\n[1] call push 3\n[1] return\n[2] call pop(3)\n[2] return\n[3] call pop",
            "stack",
            [("push", 3, None), ("pop", None, 3), ("pop", None, None)],
        ),
        (
            "# set\n2 0 2 CONTAINS 2 0\n0 0 4 INSERT 2 1",
            "set",
            [("contains", 2, False), ("add", 2, True)],
        ),
        (
            "# semaphore\n0 0 2 INCR 1\n1 0 4 DECR 1\n0 3 5 DECR 0",
            "semaphore",
            [("release", None, None), ("try_acquire", None, True), ("try_acquire", None, False)],
        ),
        ("# rmw\n0 1 10 READ_MODIFY_WRITE 0 2", "cas-register", [("cas", [0, 2], True)]),
        ("# set\ninsert 5 1 0 3\nremove 6 0 1 2", "set", [("add", 5, True), ("remove", 6, False)]),
        (
            "# priorityqueue\ninsert 5 0 3\npoll -1 4 5",
            "priority-queue",
            [("insert", 5, None), ("poll", None, "empty")],
        ),
    ],
)  # fmt: skip
def test_testers_of_one_object_are_understood(text, kind, wanted):
    history = history_of_text(text)
    assert history.object == kind
    assert [t[:3] for t in told(history)] == wanted


# -- notation


scalars = (
    st.none() | st.booleans() | st.integers() | st.text(max_size=6)
    | st.floats(allow_nan=False, allow_infinity=False)
)  # fmt: skip


def spelled(value: Any, chance: random.Random) -> str:
    """The value as EDN, one way or another."""
    blank = chance.choice((" ", ",", "\n", " ; )\n", " #_[:a \\] 1] ", "\t#tag "))
    if isinstance(value, list):
        opened, closed = chance.choice(("()", "[]"))
        return (
            opened
            + blank.join(spelled(v, chance) for v in value)
            + blank.replace("#tag", "")
            + closed
        )
    if isinstance(value, str):
        safe = value.replace("\\", "\\\\").replace('"', '\\"')
        return f'"{safe}"'
    return (
        {None: "nil", True: "true", False: "false"}.get(value, repr(value))
        if not isinstance(value, int | float) or isinstance(value, bool)
        else repr(value)
    )


@pytest.mark.integration
@given(
    st.lists(st.recursive(scalars, lambda v: st.lists(v, max_size=4), max_leaves=12)),
    st.randoms(use_true_random=False),
)
@examples(150)
def test_edn_is_read_as_a_plain_reader_does(values, chance):
    text = " ".join(spelled(value, chance) for value in values)
    tokens = edn(np.frombuffer(text.encode(), np.uint8))
    found = tokens.plain(np.flatnonzero(tokens.depth == 0))
    assert found == plain.values(text)
    assert repr(found) == repr([frozen(value) for value in values])


def frozen(value: Any) -> Any:
    return tuple(map(frozen, value)) if isinstance(value, list) else value


# -- what is broken is refused, with its place


@pytest.mark.integration
@pytest.mark.parametrize(
    ("text", "place", "found"),
    [
        ("", "byte 0", "empty"),
        (" \n\t", "byte 0", "empty"),
        ("MZ\0\0", "byte 0", "not a history"),
        ("{:type :invoke\n:f [1 2)}", "line 2", "unmatched closing"),
        ("\n\n({:type :invoke :f :read}", "line 3", "never closed"),
        ('{:type :invoke\n:f "read}', "line 2", "never closed"),
        ("{:type :invoke\n:f}", "line 1", "a value for each key"),
        ("{:type :invoke :f #_}", "line 1", "not followed by a value"),
        ("{:type :invoke :f \x01}", "line 1", "unexpected byte"),
        ("{:type :invoke :f :read}\n:ok", "line 2", "expected an event"),
        ("# What this is\nand what not", "line 1", "expected an event"),
        ("; [section]\nname = value", "line 2", "expected an event"),
        ("{:type :invoke :f :read}\n{:f :read}", "line 2", "without a type"),
        (
            "{:type :invoke :f :write}\n{:type :invoke :f :raed}",
            "line 2",
            "'raed' beside 'write'",
        ),
        (
            "{:type :invoke :f :read :process 1}\n{:type :ok :f :read :process 1 :value x}",
            "line 2",
            "'x'",
        ),
        ("{:type :invoke :f :cas :process 1\n:value [1 2 3 4]}", "line 2", "[expected new]"),
        ("{:type :invoke :f :txn :value\n[[:append 1]]}", "line 2", "expected a read"),
        ("{:type :invoke :f :txn :value\n[[:append 1 2] [:incr 1 2]]}", "line 2", "'incr'"),
        ("{:type :invoke :f :txn :value\n[[:append 1 2] 5]}", "line 2", "a list"),
        ("{:type :invoke :f :txn}", "line 1", "without a value"),
        ('{"type":"invoke",\n"f":}', "line 2", "malformed"),
        ('{"type":"invoke","f":"read"', "line 1", "truncated"),
        ('{"f":"read","invoke":1}\n{"f":"read","invoke":"now"}', "value 2.invoke", "int"),
        ('{"f":"read","invoke":1e30}', "value 1.invoke", "int"),
        ('{"f":"cas","invoke":1,"arg":3}', "", "invalid argument 3"),
        ('{"ops":[["r"]]}', "", "not an operation"),
        ('{"spans":[]}', "line 1", "not a history"),
        ("# queue\nenq 1 0 3\nenq 2 5 4", "line 3", "before the start"),
        ("# queue\nenq 1 0 3\npush 2 4 5", "line 3", "'push' is not a function"),
        ("# @object stack\n[1] call push(3)\n[2] return", "line 3", "[2] do not match"),
        ("# @object stack\n[1] call push(3)\n[1] returned", "line 3", "cannot parse"),
        ("r(1,2,3,4)\nr(1,2,3)", "line 2", "expected an operation"),
        ("r 1 2\nx 1 2", "line 2", "expected an operation"),
        ("r 1 2\n-----\nr 1", "line 3", "expected an operation"),
    ],
)
def test_what_is_broken_is_refused_with_its_place(text, place, found, tmp_path):
    file = tmp_path / "history"
    file.write_text(text, encoding="utf-8")
    with pytest.raises(TraceError) as caught:
        read_histories(str(file))
    assert (caught.value.path, caught.value.place) == (str(file), place)
    assert found in caught.value.found


def test_what_is_not_utf8_is_refused_with_its_line():
    for text in (b'{:type :invoke :f :write\n:value "\xff"}', b'{"type":"ok",\n"f":"\xff"}'):
        with pytest.raises(TraceError, match="line 2") as caught:
            histories_of(text)
        assert "UTF-8" in caught.value.found


@pytest.mark.parametrize("opened", ["[", "{:a ", "#{", '{"a":', "(", "#_[", "[{"])
def test_depth_is_bounded(opened, tmp_path):
    file = tmp_path / "history"
    for n in (DEPTH_MAX + 1, 20_000):
        file.write_text("{:type :ok :value " * (opened[0] == "#") + opened * n, encoding="utf-8")
        with pytest.raises(TraceError):
            read_histories(str(file))


def test_cobras_logs_are_refused_with_file_and_byte(tmp_path):
    with pytest.raises(NotATraceError, match="no logs"):
        read_histories(str(tmp_path))
    log = content("formats/long-fork.cobra/T2.log")
    for broken, place in ((log[:-1], 75), (log[:9] + b"X" + log[10:], 9), (log + b"W", 84)):
        (tmp_path / "T2.log").write_bytes(broken)
        with pytest.raises(TraceError, match="T2") as caught:
            read_histories(str(tmp_path))
        assert caught.value.place == f"byte {place}"


def test_a_line_without_end_is_refused_at_once():
    with pytest.raises(LimitError, match="line 2"):
        histories_of(b"[1] call push(1)\n[1] return " + b"1" * 10**6)


_PIECES = (
    b"nil", b"null", b"-1", b"9" * 30, b"1e999", b"{}", b"[]", b'"x"', b":k", b"#{1 1}", b"#_",
    b"\\u12", b"[1 2]", b"{:a 1}", b"9223372036854775807", b"\xff", b"\n", b'"', b"(", b"}",
)  # fmt: skip


def mutated(data: bytes, chance: random.Random) -> bytes:
    for _ in range(chance.choice((1, 1, 2, 4))):
        at, to = sorted(chance.randrange(len(data) + 1) for _ in range(2))
        data = chance.choice(
            (
                data[:at],
                data[:at] + data[at + 1 :],
                data[:at] + bytes([chance.randrange(256)]) + data[at + 1 :],
                data[:at] + chance.choice(_PIECES) + data[at:],
                data[:to] + data[at:to][:200] + data[to:],
                b"\n".join(chance.sample(lines := data.split(b"\n"), len(lines))),
            )
        )
    return data


OUR_SAMPLES = [
    *(f"formats/{row['file']}" for row in table("formats") if ".cobra" not in row["file"]),
    "workloads/lost-update.json", "workloads/comments.edn", "workloads/write-skew.edn",
    "workloads/bank-overdrawn.json", "workloads/stack.violin.log", "workloads/cas.edn",
]  # fmt: skip
OTHERS_SAMPLES = [
    "elle-cli/elle/rw-register.json", "elle-cli/custom/comments.edn", "elle/paper-example.edn",
    "elle-cli/jepsen/bank-negative-balances.json", "violin/simple/figure11.log",
    "knossos/cas-register/bad/bad-analysis.edn", "awdit/causal/long-fork.txt",
]  # fmt: skip
SAMPLES = OUR_SAMPLES + OTHERS_SAMPLES


@pytest.mark.integration
@pytest.mark.parametrize(
    ("whose", "seed"), [*(("ours", i) for i in range(6)), ("others", 6), ("others", 7)]
)
def test_no_bytes_do_more_than_be_refused(whose, seed):
    samples = OUR_SAMPLES if whose == "ours" else OTHERS_SAMPLES
    chance, n_read = random.Random(seed), 0
    for _ in range(150):
        data = mutated(content(chance.choice(samples)), chance)
        try:
            found = histories_of(data, kind=chance.choice((None, None, None, "kv", "set", "bank")))
        except TraceError:
            continue
        n_read += 1
        for _id, history in found:
            write(history, "ndjson")
    assert n_read > 5


# -- written and read again


def plain_history(history: History | Transactions, *, renamed: bool) -> list[Any]:
    """What a history says, in the order of its times."""
    tell = operation if isinstance(history, History) else transaction
    rows = [tell(history, row)._replace(row=0) for row in range(len(history))]
    if renamed:  # who runs on behind an unknown outcome has a new name there
        rows = [
            row._replace(**{"process" if isinstance(history, History) else "session": 0})
            for row in rows
        ]
    return sorted(rows, key=repr)


def again(history: History | Transactions, form: str) -> History | Transactions:
    first = value_of(history.values, history.initial)
    if history.initial == NOTHING:
        first = ... if isinstance(history, History) else NotImplemented
    text = write(history, form).encode()
    (found,) = histories_of(text, kind=history.object, initial=first)
    return found.history


@pytest.mark.extended
@pytest.mark.parametrize("form", ["ndjson", "edn", "json"])
@pytest.mark.parametrize("folder", ["objects", "levels", "transactions"])
def test_what_is_written_is_read_again(folder, form):
    for file in sorted((FOLDER / folder).glob("*.jsonl*")):
        for name, history in read_histories(str(file))[:: 1 if form == "ndjson" else 5]:
            found = again(history, form)
            renamed = form != "ndjson"
            assert plain_history(found, renamed=renamed) == plain_history(
                history, renamed=renamed
            ), name
            assert sessions(found) == sessions(history) or form != "ndjson"


def sessions(history: History | Transactions) -> int:
    return len(history.processes if isinstance(history, History) else history.sessions)


UNTIMED = {
    "formats/long-fork.plume.txt",
    "formats/long-fork.awdit.txt",
    "awdit/causal/long-fork.txt",
}


@pytest.mark.integration
@pytest.mark.parametrize("form", FORMATS)
@pytest.mark.parametrize("name", SAMPLES)
def test_each_sample_is_written_or_refused_with_a_hint(name, form):
    (found,) = histories_of(content(name))
    sayable = name not in UNTIMED if form in {"edn", "json"} else "plume" in name or form != "plume"
    if not sayable:
        with pytest.raises(UsageError) as refused:
            write(found.history, form)
        assert refused.value.hint
        return
    told = plain_history(again(found.history, form), renamed=True)
    assert told == plain_history(found.history, renamed=True)


def test_events_at_one_time_begin_before_others_end():
    ours = """{"process":0,"f":"write","arg":1,"invoke":1,"return":5}
              {"process":0,"f":"write","arg":2,"invoke":5,"return":5}
              {"process":0,"f":"write","arg":3,"invoke":5,"return":null}
              {"process":0,"f":"read","ret":3,"invoke":6,"return":7}
              {"process":1,"f":"read","ret":1,"invoke":5,"return":6}
              {"process":2,"f":"read","ret":1,"invoke":1,"return":5}"""
    history = history_of_text(ours)
    events = plain.values(write(history, "edn"))
    found = [(e["type"], e["process"], e["value"]) for e in map(dict, events)]
    assert found[2:9] == [
        ("invoke", 1, None),
        ("ok", 0, 1), ("invoke", 0, 2), ("ok", 0, 2), ("invoke", 0, 3),
        ("ok", 2, 1), ("invoke", 3, None),
    ]  # fmt: skip
    assert plain_history(again(history, "edn"), renamed=True) == plain_history(
        history, renamed=True
    )


def test_what_a_format_cannot_say_is_refused():
    queue, awdit = read("formats/queue-ok.limo.hist"), read("formats/long-fork.awdit.txt")
    for history, form in ((queue, "plume"), (awdit, "plume"), (awdit, "edn"), (queue, "xml")):
        with pytest.raises(UsageError):
            write(history, form)


@pytest.mark.integration
@pytest.mark.parametrize("name", [*SAMPLES, "objects/queue.jsonl", "transactions/rw.jsonl"])
def test_who_reads_traces_says_who_reads_histories(name):
    with pytest.raises(NotATraceError, match="a history of operations") as refused:
        recognise(np.frombuffer(content(name), np.uint8))
    assert "spanproof consistency" in refused.value.hint
