"""Jepsen's files as people have them: stores, logs, any clock, objects known by their values."""

from __future__ import annotations

import gzip
import random
from itertools import permutations
from pathlib import Path

import pytest
from tests.support.jepsen_events import Event, calls, edn, history

import spanproof
from spanproof import TraceError, Verdict
from spanproof.formats.histories.reading import histories_of
from spanproof.formats.histories.writers import write
from spanproof.history import Operation, history_of, operation


def verdict(events: list[Event], times=None, **more) -> Verdict:
    return spanproof.consistency(history(edn(events, times)), **more)[0].verdict


FRESH = calls("0 write 1", "1 write 2", "2 read nil -> 2")
STALE = calls("0 write 1", "1 write 2", "2 read nil -> 1")


@pytest.mark.integration
@pytest.mark.parametrize(
    "times",
    [[0] * 6, [5, 4, 3, 2, 1, 0], [0, 9, 1, 9, 2, 9], [1, 1, 1, 2, 2, 3], [0, 1, 7, 8, 2, 3]],
)
def test_the_order_is_that_of_the_file_whatever_the_times(times):
    assert verdict(FRESH, times) is Verdict.HOLDS
    assert verdict(STALE, times) is Verdict.VIOLATED
    at_once = [STALE[i] for i in (0, 1, 2, 4, 3, 5)]
    assert verdict(at_once, times) is Verdict.HOLDS


def test_operations_that_touch_still_overlap_once_they_are_written():
    touching = history_of(
        "register",
        [
            Operation("write", 1, invoke=0, returned=5, process=0),
            Operation("read", ret=1, invoke=5, returned=9, process=0),
            Operation("read", ret=0, invoke=1, returned=5, process=1),
            Operation("read", ret=0, invoke=5, returned=9, process=1),
        ],
    )
    again = history(write(touching, "edn"), initial=0)
    assert spanproof.consistency(again, levels=["linearizable"])[0].verdict is Verdict.HOLDS


# -- logs and stores

LAYOUTS = {
    "history.txt": "{}",
    "file": "2026-03-04 05:06:07,089{{GMT}}\tINFO\t[jepsen worker 3] jepsen.print: {}",
    "with times": "2026-03-04 05:06:07,089{{GMT}}\tINFO\t[jepsen worker 3] jepsen.util: [ 77 ] {}",
    "console": "INFO [2026-03-04 05:06:07,089] jepsen worker 3 - jepsen.util {}",
}
ROUGH = [
    (":nemesis", "info", "start", '[:isolated {"n1" #{"n2"}}] (half'),
    *calls('0 write [:k "a ] b"]', "1 read [:k nil] -> [:k nil]"),
    (2, "invoke", "cas", "[:k [1 2]]"),
    (2, "fail", "cas", '[:k [1 2]]\tindeterminate: "no [ node'),
    (3, "invoke", "write", "[:j 4]"),
    (3, "info", "write", "[:j 4]\t:timeout"),
]


def log(events: list[Event], layout: str = "{}") -> str:
    return "".join(layout.format(f"{p}\t:{t}\t:{f}\t{v}") + "\n" for p, t, f, v in events)


@pytest.mark.parametrize("gap", ["\t", "   "])
@pytest.mark.parametrize("layout", LAYOUTS.values(), ids=LAYOUTS)
def test_every_layout_tells_what_the_edn_does(layout, gap):
    text = log(ROUGH, layout).replace("\t", gap).replace("\n", "\r\n\tat some.Class(x.clj:3\n")
    plain = history(edn([(p, t, f, v.split("\t")[0]) for p, t, f, v in ROUGH[1:]]))
    found, wanted = (
        [operation(h, row)._replace(row=0) for row in range(len(h))] for h in (history(text), plain)
    )
    assert found == wanted
    assert [(op.key, op.outcome) for op in found[2:]] == [("k", "fail"), ("j", "info")]


def test_a_console_has_a_history_for_each_test_however_long_it_sets_up():
    begin = "INFO\t[main] jepsen.core: Running test:\n" + "INFO\t[n1] jepsen.os: apt\n" * 3000
    text = "".join(begin + log(events, LAYOUTS["file"]) for events in (FRESH, STALE))
    found = histories_of(text.encode())
    assert [(name, len(each)) for name, each in found] == [("run 1", 3), ("run 2", 3)]
    assert found[1].history.row[0] == 2 * 3001 + 6 + 1


@pytest.fixture
def store(tmp_path: Path) -> Path:
    """Two runs that ended, and one that was interrupted."""
    files = {
        "1/history.edn": edn(STALE),
        "1/history.txt": log(FRESH),
        "1/independent/7/history.edn": edn(FRESH),
        "1/n1/db.log": "Starting",
        "2/history.edn": "",
        "2/history.txt": log(FRESH),
        "2/jepsen.log": log(STALE, LAYOUTS["file"]),
        "3/jepsen.log": "a test that never began\n",
    }
    for name, text in files.items():
        (file := tmp_path / "store/cas" / name).parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text, encoding="utf-8")
    for link, to in (("latest", "cas/2"), ("current", "cas/3"), ("cas/latest", "2")):
        (tmp_path / "store" / link).symlink_to(to)
    return tmp_path / "store"


@pytest.mark.integration
def test_each_run_of_a_store_is_judged_once_by_its_best_file(store):
    wanted = [
        ("1/history.edn", Verdict.VIOLATED),
        ("2/history.txt", Verdict.HOLDS),
        ("3/jepsen.log", Verdict.UNKNOWN),
    ]
    for source in (store, store.parent, store / "cas", sorted((store / "cas").iterdir())):
        found = spanproof.consistency(source)
        assert [(each.path.partition("/cas/")[2], each.verdict) for each in found] == wanted
    (latest,) = spanproof.consistency(store / "latest")
    assert latest.verdict is Verdict.HOLDS


def test_a_packed_history_is_found(tmp_path):
    (tmp_path / "history.edn.gz").write_bytes(gzip.compress(edn(STALE).encode()))
    assert spanproof.consistency(tmp_path)[0].verdict is Verdict.VIOLATED


# -- what an operation is


@pytest.mark.integration
@pytest.mark.parametrize(
    ("kind", "told"),
    [
        ("rw-register", ["0 write [[:w 1 2] [:w 2 2]]", "1 read [[:r 1 nil]] -> [[:r 1 2]]"]),
        ("rw-register", ["0 init [[:w :x 2]]", "1 look nil -> [[:r :x 2]]"]),
        ("rw-register", ["0 txn [7 [[:w 1 2]]]", "1 txn [8 [[:r 1 nil]]]"]),
        ("list-append", ["0 add [[:append 1 2]]", "1 read [[:r 1 nil]] -> [[:r 1 [2]]]"]),
        ("multi-register", ["0 txn [[:write :x 2]]", "1 txn [[:read :x nil]] -> [[:read :x 2]]"]),
        ("bank", ["0 read nil -> [3 4]", "1 transfer [0 1 2]", "0 read nil -> [1 6]"]),
        ("bank", ['0 read nil -> {"ann" 3, "bo" 4}']),
        ("set", ["0 add [:a 1]", "1 read [:a nil] -> [:a #{1}]", "1 read [:b nil] -> [:b #{}]"]),
        ("cas-register", ["0 write [:a 1]", "0 write [:b 2]", "1 cas [:a [1 3]]"]),
        ("queue", ["0 enqueue [:a 1]", "0 enqueue [:b 2]", "1 drain [:b nil] -> [:b [2]]"]),
        ("register", ["0 write [1 2]", "1 read nil -> [1 2]"]),
    ],
)  # fmt: skip
def test_the_object_follows_from_the_values(kind, told):
    (judged,) = spanproof.consistency(found := history(edn(calls(*told))))
    assert (found.object, judged.verdict) == (kind, Verdict.HOLDS)
    assert len(history(write(found, "edn"), kind=kind)) == len(found)


def test_a_vector_of_balances_names_the_account_by_its_place():
    text = edn(calls("0 read nil -> [3 4]", "1 transfer {:amount 5}", "0 read nil -> [9 -1]"))
    answers = spanproof.consistency(history(text))[0].answers
    assert "read a total of 8" in answers["total-constant"].reason
    assert "-1 on account 1" in answers["no-negative-balance"].reason


@pytest.mark.parametrize(
    ("told", "why"),
    [
        (["0 enqueue 1", "1 dequeue nil -> 1"], "beside 'enqueue', 'dequeue'"),
        (["0 write 1", "1 cas [1 2]"], "beside 'write', 'cas'"),
        (["0 txn [[:w 1 1]]", "1 txn [[:r 1 nil]] -> [[:r 1 1]]"], "is not a transaction"),
    ],
)
def test_an_unknown_word_is_refused_by_name_or_skipped(told, why, tmp_path):
    (file := tmp_path / "h.edn").write_text(edn(calls(*told, "2 stats nil -> [1 2]")), "utf-8")
    with pytest.raises(TraceError, match=f"'stats' {why}") as refused:
        spanproof.consistency(file)
    assert (refused.value.place, refused.value.hint[-12:]) == ("line 5", "--skip stats")
    assert spanproof.consistency(file, skip=["stats"])[0].verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("told", "kind", "found"),
    [
        (
            ["0 enqueue 1", "0 read nil -> [1]"],
            None,
            "no known object has the function 'read' beside",
        ),
        (["0 enqueue 1", "0 read nil"], "queue", "'read' is not a function of the object 'queue'"),
        (["0 write 1", "0 acquire nil", "0 read nil -> 1"], None, "function 'acquire' beside"),
        (["0 enqueue 1", "0 drain nil -> 1"], None, "a drain without a list"),
        (["0 write [[:w 1 2]]"], "register", "this is a transaction"),
    ],
)
def test_what_is_not_what_it_seems_is_refused(told, kind, found):
    with pytest.raises(TraceError, match=found):
        history(edn(calls(*told)), kind=kind)


@pytest.mark.parametrize(
    ("drain", "wanted"),
    [
        ("nil -> [1 2]", Verdict.HOLDS),
        ("nil -> #{2 1}", Verdict.HOLDS),
        ("nil -> [2 1]", Verdict.VIOLATED),
        ("nil -> [1]", Verdict.VIOLATED),
        ("nil -> [1 2 2]", Verdict.VIOLATED),
        ("nil -> []", Verdict.VIOLATED),
    ],
)
def test_a_drain_takes_everything_in_order(drain, wanted):
    assert verdict(calls("0 enqueue 1", "0 enqueue 2", f"1 drain {drain}")) is wanted


def test_a_drain_without_an_answer_may_have_taken_anything():
    events = calls("0 enqueue 1", "0 enqueue 2", "1 drain nil info", "2 drain nil -> []")
    assert verdict(events) is Verdict.HOLDS
    assert (
        verdict([(p, t.replace("info", "fail"), f, v) for p, t, f, v in events]) is Verdict.VIOLATED
    )


def test_drains_beside_each_other_hold_if_each_is_in_order():
    dice = random.Random(3)
    added = calls(*(f"0 enqueue {i}" for i in range(4)))
    for order in permutations(range(4)):
        cut = dice.randint(0, 4)
        parts = {1: list(order[:cut]), 2: list(order[cut:])}
        events = [(p, "invoke", "drain", "nil") for p in parts]
        events += [(p, "ok", "drain", str(part)) for p, part in parts.items()]
        in_order = all(part == sorted(part) for part in parts.values())
        assert (verdict(added + events, levels=["linearizable"]) is Verdict.HOLDS) == in_order


@pytest.mark.parametrize("end", ["\r\n", "\r"])
def test_lines_may_end_otherwise(tmp_path, end):
    (tmp_path / "history.txt").write_bytes(log(STALE).replace("\n", end).encode())
    assert spanproof.consistency(tmp_path / "history.txt")[0].verdict is Verdict.VIOLATED
