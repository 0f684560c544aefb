"""Damage to a history that fails never makes it pass without a word about the damage.

Every line is cut, garbled and (where another line shows it) removed, and every word is misspelt.
Numbers keep their digits: another number is another history, which no reader can know.
"""

from __future__ import annotations

import json
import random
import re
import struct
from collections.abc import Iterator

import pytest
from tests.support.jepsen_events import calls, edn, history

import spanproof
from spanproof import Verdict
from spanproof.errors import TraceError, UsageError
from spanproof.formats.histories import read_histories
from spanproof.formats.histories.reading import histories_of
from spanproof.topics.stores.levels import levels_of

pytestmark = pytest.mark.integration

STALE = calls("0 write 1", "1 read nil -> 1", "0 write 2", "1 read nil -> 1")
SENT = [f"0 send [[:send 1 {i}]] -> [[:send 1 [{i} {i}]]]" for i in range(3)]
OPERATIONS = [
    {"process": 0, "key": "x", "f": "write", "arg": 1, "invoke": 0, "return": 1},
    {"process": 1, "key": "x", "f": "read", "ret": 1, "invoke": 2, "return": 3},
    {"process": 1, "key": "x", "f": "read", "ret": 0, "invoke": 4, "return": 5},
]
TRANSACTIONS = [
    {"session": 0, "begin": 0, "commit": 1, "outcome": "fail", "ops": [["w", 1, 1]]},
    {"session": 1, "begin": 2, "commit": 3, "ops": [["r", 1, 1], ["r", 2, 0]]},
]


def logged(layout: str) -> str:
    return "".join(layout.format(f"{p}\t:{t}\t:{f}\t{v}") + "\n" for p, t, f, v in STALE)


def as_lines(records) -> str:
    return "".join(json.dumps(record) + "\n" for record in records)


EVENTS = {  # an operation has two lines, so that one shows the loss of the other
    "edn": edn(STALE),
    "named": edn([(f":client{p}", *rest) for p, *rest in STALE]),
    "keys": edn(calls("0 write [1 1]", "0 cas [1 1 2]", "0 read [2 nil]", "1 read [1 1]")),
    "json": as_lines(
        {"process": int(p), "type": t, "f": f, "value": None if v == "nil" else int(v)}
        for p, t, f, v in STALE
    ),
    "history.txt": logged("{}"),
    "jepsen.log": logged("INFO [03:04:05,006] worker - jepsen.util {}"),
    "old log": logged("INFO  jepsen.util - {}"),
    "markdown": f"See:\n```\n{edn(STALE)}```\n",
    "elle": edn(calls("0 txn [[:append 1 1]]", "1 txn [[:r 2 nil] [:r 1 nil]]")),
    "kafka": edn(calls(*SENT, "1 poll [[:poll]] -> [[:poll {1 [[0 0] [2 2]]}]]")),
    "broadcast": edn(calls("0 broadcast 1", "0 read nil -> [1]", "1 read nil -> [], :final? true")),
    "echo": edn(calls("0 echo 1 -> {:echo 1}", "0 echo 2 -> {:echo 3}")),
    "violin": "# @object stack\n[1] call push(1)\n[1] return\n[2] call pop\n[2] return empty\n",
}  # fmt: skip
RECORDS = {
    "operations": as_lines(OPERATIONS),
    "transactions": as_lines(TRANSACTIONS),
    "a history a line": as_lines([{"object": "register", "ops": OPERATIONS}]),
    "polylin": "# stack\npush 1 1 2\npush 2 3 4\npop 1 5 6\n",
    "fptlin": "# set\n0 1 2 INSERT 1 1\n0 3 4 CONTAINS 2 0\n0 5 6 CONTAINS 1 0\n",
    "plume": "w(1,1,0,0)\nr(2,0,0,1)\nr(1,0,0,1)\n",
    "awdit": "w 1 1\n-----\nw 1 2\n-----\nr 1 2\n-----\nr 1 1\n",
}


def damaged(text: str, *, removed: bool) -> Iterator[str]:
    chance, lines = random.Random(0), text.splitlines(keepends=True)
    for word in re.finditer(r"[A-Za-z]{2,}", text):
        at = chance.randrange(*word.span())
        yield text[:at] + text[at + 1 :]
        yield f"{text[: word.start()]}zq{text[word.end() :]}"
    for i, line in enumerate(lines):
        places = [found.start() for found in re.finditer(r"[^\d\s]", line)]
        changes = [line[: chance.randrange(1, len(line) - 1)] + "\n" for _ in range(2)]
        changes += (
            line[:at] + chance.choice(";#?") + line[at + 1 :] for at in chance.choices(places, k=3)
        )
        changes += [""] * removed
        for change in changes:
            if removed or not change.startswith("#"):  # a comment is no damage
                yield "".join([*lines[:i], change, *lines[i + 1 :]])


def answer(read, levels=()) -> tuple[Verdict, set[str]]:
    """The verdict, and what is said of the reading."""
    try:
        found = [
            spanproof.consistency(each, levels=[x for x in levels if x in levels_of(each.object)])[
                0
            ]
            for _name, each in read()
        ]
    except (TraceError, UsageError) as error:
        return Verdict.UNKNOWN, {str(error)}
    return Verdict.of([each.verdict for each in found]), {n for each in found for n in each.notes}


@pytest.mark.extended
@pytest.mark.parametrize("form", [*EVENTS, *RECORDS])
def test_no_damaged_text_passes_in_silence(form):
    text = (EVENTS | RECORDS)[form]
    (whole,) = spanproof.consistency(history(text))
    assert whole.verdict is Verdict.VIOLATED
    for other in damaged(text, removed=form in EVENTS):
        verdict, notes = answer(lambda other=other: histories_of(other.encode()), whole.asked)
        assert verdict is not Verdict.HOLDS or notes - set(whole.notes), other


def test_no_damaged_log_of_cobra_passes_in_silence(tmp_path):
    def record(kind: bytes, *numbers: int) -> bytes:
        return kind + struct.pack(f">{len(numbers)}Q", *numbers)

    def transaction(number: int, *accesses: bytes) -> bytes:
        return record(b"S", number) + b"".join(accesses) + record(b"C", number)

    writer = transaction(1, record(b"W", 11, 1, 5), record(b"W", 12, 2, 6))
    writer += transaction(2, record(b"R", 1, 11, 1, 5))
    reader = transaction(3, record(b"R", 1, 11, 1, 5), record(b"R", 0xBEBEEBEE, 0xBEBEEBEE, 2, 0))

    def judged(name: str, data: bytes) -> tuple[Verdict, set[str]]:
        for file in tmp_path.iterdir():
            file.unlink()
        (tmp_path / "0.log").write_bytes(writer)
        (tmp_path / name).write_bytes(data)
        return answer(lambda: read_histories(str(tmp_path)))

    assert judged("1.log", reader) == (Verdict.VIOLATED, set())
    changes = [("1.lgo", reader), *(("1.log", reader[:n]) for n in range(len(reader)))]
    changes += (("1.log", reader[:at] + b"?" + reader[at + 1 :]) for at in (0, 9, 42, 75))
    for name, data in changes:
        verdict, notes = judged(name, data)
        assert verdict is not Verdict.HOLDS or notes, (name, data)
