"""Clients with names, and the workloads of Jepsen and Maelstrom as their histories have them."""

from __future__ import annotations

import pytest
from tests.support.jepsen_events import calls, edn, history

import spanproof
from spanproof.errors import NotATraceError, TraceError
from spanproof.formats.histories.reading import histories_of
from spanproof.formats.histories.writers import write

STALE = ("0 write 1", "0 write 2", "1 read nil -> 1")


def judged(text: str, **more):
    (found,) = spanproof.consistency(history(text, **more))
    return found


def outcome(text: str, **more) -> str:
    """The anomaly, else the verdict."""
    found = judged(text, **more)
    return found.answers[found.asked[0]].anomaly or found.verdict.value


def log(events) -> str:
    return "".join(f"{p}\t:{t}\t:{f}\t{v}\n" for p, t, f, v in events)


@pytest.mark.integration
@pytest.mark.parametrize("form", [edn, log])
@pytest.mark.parametrize("name", ['"web 1"', ":reader", '"7"', "-1"])
def test_a_client_with_a_name_is_judged_and_the_nemesis_counted(form, name):
    events = [(name if p == "1" else p, *rest) for p, *rest in calls(*STALE)]
    events[2:2] = [(":nemesis", "info", "start", "nil"), (":chaos", "info", "kill", "[1]")]
    found = judged(form(events))
    assert found.verdict.value == "violated"
    assert found.history.processes.to_pylist() == ["0", name.strip(':"')]
    assert found.notes == (
        "1 event left out, from the nemesis: 'start'",
        "1 event left out, with a function that no client invokes: 'kill'",
    )


def test_a_name_is_not_taken_for_a_number():
    """Words are numbered while a file is scanned: no such number is a process."""
    names = [*range(12), *(f":c{i}" for i in range(12))]
    events = [(p, t, "write", "1") for t in ("invoke", "ok") for p in names]
    found = history(edn(events))
    assert (len(found.processes), found.remarks) == (24, ((), ()))


def test_a_cas_may_have_its_key_beside_its_values():
    def reading(value: str) -> str:
        lines = ("0 write [:a 1]", "0 write [:b 2]", "0 cas [:a 1 3]", f"1 read nil -> {value}")
        return judged(edn(calls(*lines))).verdict.value

    assert [reading(v) for v in ("[:a 3]", "[:b 2]", "[:a 1]")] == ["holds", "holds", "violated"]


ATOMIC = "[[:send 1 14] [:send 2 [0 5]] [:send 3 6]]"
LATER = ("3 send [[:send 2 [1 7]]]", "3 poll [[:poll {2 [[1 7]]}]]")


def send(offset, message, who=0, end=""):
    return f'{who} send [[:send "1" {message}]] -> [[:send "1" [{offset} {message}]]]{end}'


def poll(*offsets, who=1):
    pairs = " ".join(f"[{offset} {10 + offset}]" for offset in offsets)
    return f'{who} poll [[:poll]] -> [[:poll {{"1" [{pairs}]}}]]'


@pytest.mark.integration
@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ([poll(0, 1), poll(), poll(3), "1 crash nil info"], "holds"),
        ([poll(0)], "holds"),
        ([poll(0, 3)], "lost write"),
        ([poll(1, 3)], "lost write"),
        (["2 poll [[:poll]] info", poll(1, 3)], "unknown"),
        ([poll(0, 1, who=2), poll(0), poll(3)], "skip"),
        ([poll(0, 1), poll(1)], "nonmonotonic poll"),
        ([poll(0, 1), '1 assign ["1"]', poll(0)], "holds"),
        (['1 subscribe ["1"]', poll(0, 1), poll(0)], "holds"),
        (['1 subscribe ["1"]', poll(1, 0)], "nonmonotonic poll"),
        ([send(1, 99, who=2)], "inconsistent offsets"),
        ([send(2, 12)], "nonmonotonic send"),
        (['2 send [[:send "1" 14]] fail', poll(0, 1, 3, 4)], "aborted read"),
        (['2 send [[:send "1" 14]] info', poll(0, 1, 3, 4)], "holds"),
        ([f"2 txn {ATOMIC} info", *LATER, poll(0, 1, 3, 4)], "lost write"),
        ([f"2 txn {ATOMIC} info", *LATER, poll(0, 1, 3)], "holds"),
        ([poll(0, 1, 3, 4), send(4, 14)], "future read"),
        (["2 txn [[:send 2 [0 5]] [:poll {2 [[0 5]]}]]"], "precommitted read"),
        (["2 txn [[:poll] [:poll]] -> [[:poll {1 [[0 10]]}] [:poll {1 [[1 11]]}]]"], "holds"),
    ],
)  # fmt: skip
@pytest.mark.parametrize("form", [edn, log])
def test_kafka(form, lines, expected):
    text = form(calls(send(0, 10), send(1, 11), send(3, 13), *lines))
    assert outcome(text) == expected
    assert outcome(write(history(text), "ndjson"), kind="log") == expected


def test_kafka_transactions_that_read_from_each_other():
    asked = [(p, "invoke", "txn", f"[[:send {p} 5] [:poll]]") for p in (0, 1)]
    done = [(p, "ok", "txn", f"[[:send {p} [0 5]] [:poll {{{1 - p} [[0 5]]}}]]") for p in (0, 1)]
    assert outcome(edn(asked + done)) == "G1c"


@pytest.mark.parametrize(
    "value", ["[[:send 1]]", "[[:poll 3]]", "[[:pol {}]]", "[[:send 1 [:a 1]]]"]
)
def test_kafka_refuses_another_shape(value):
    with pytest.raises(TraceError, match="line 4"):
        history(edn(calls(send(0, 10), f"1 txn [[:poll]] -> {value}")))


FINAL = ", :final? true"


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        (["1 read nil -> [1]", "1 read nil -> [2 1]", "0 read nil -> [1 2]"], "holds"),
        (["0 read nil -> [1 2]", "1 read nil -> nil"], "lost"),
        (["1 read nil -> [1]", "0 read nil -> [1 2]"], "unknown"),
        ([f"1 read nil -> [1]{FINAL}", f"0 read nil -> [1 2]{FINAL}"], "lost"),
        (["1 read nil -> [1]", f"0 read nil -> [1 2]{FINAL}"], "holds"),
        ([f"1 read nil{FINAL} fail", f"0 read nil -> [1 2]{FINAL}"], "unknown"),
        (["2 broadcast 3 info", "1 read nil -> [1 2]"], "holds"),
        (["2 broadcast 3 info", "1 read nil -> [1 2 3]", "1 read nil -> [1 2]"], "lost"),
        (["2 broadcast 3 fail", "1 read nil -> [1 2 3]"], "unexpected"),
        (["1 read nil -> [1 2]", "0 broadcast 3"], "unknown"),
    ],
)
def test_broadcast(lines, expected):
    assert outcome(edn(calls("0 broadcast 1", "1 broadcast 2", *lines))) == expected


@pytest.mark.parametrize(
    ("sent", "answer", "expected"),
    [
        ('"a"', '{:type "echo_ok", :echo "a"}', "holds"),
        ('"a"', '"a"', "holds"),
        ('"a"', '{:type "echo_ok", :echo "b"}', "violated"),
        ('"a"', '{:type "echo_ok", :more {:echo "a"}}', "violated"),
        ("{:echo 1}", "{:echo 1}", "holds"),
        ("{:echo 1}", "{:echo {:echo 1}}", "holds"),
    ],
)
def test_echo(sent, answer, expected):
    assert outcome(edn(calls(f"0 echo {sent} -> {answer}"))) == expected


def group(*seen):
    asked = " ".join(f"[:r {key} nil]" for key in range(3))
    got = " ".join(f"[:r {key} {1 if key in seen else 'nil'}]" for key in range(3))
    return f"{len(seen)} read [{asked}] -> [{got}]"


def test_long_fork():
    writes = [f"0 write [[:w {key} 1]]" for key in range(3)]
    fork, chain = [group(0, 1), group(0, 2)], [group(0, 1), group(0), group(0, 1, 2)]
    assert [outcome(edn(calls(*reads))) for reads in (fork, chain)] == ["long fork", "holds"]
    whole = [edn(calls(*writes, *reads)) for reads in (fork, chain, [*chain, writes[0]])]
    assert [outcome(text, kind="long-fork") for text in whole] == ["long fork", "holds", "unknown"]
    assert "--object long-fork" in judged(whole[1]).notes[0]


@pytest.mark.parametrize(
    ("one", "other", "expected"),
    [
        ("[:w 0 1] [:r 0 10] [:w 0 2]", "[:r 0 1] [:w 0 10]", "violated"),
        ("[:w 0 1] [:r 0 10] [:w 0 2]", "[:w 0 10]", "unknown"),
        ("[:w 0 1] [:w 0 2] [:r 1 3] [:w 1 4]", "[:r 0 1] [:w 0 5] [:w 1 3]", "violated"),
        ("[:w 0 1] [:w 0 2]", "[:r 0 1] [:w 0 10]", "holds"),
        ("[:w 0 1] [:r 0 10]", "[:w 0 10]", "holds"),
    ],
)
def test_interleaved_writes_do_not_pass_read_uncommitted(one, other, expected):
    events = [
        (p, t, "txn", f"[{ops}]") for t in ("invoke", "ok") for p, ops in enumerate((one, other))
    ]
    assert judged(edn(events)).answers["read-uncommitted"].verdict.value == expected


@pytest.mark.parametrize("fence", ["```", "````clojure", "  ~~~"])
@pytest.mark.parametrize("form", [edn, log])
def test_a_history_in_a_fence_keeps_its_lines(fence, form):
    end = fence.removesuffix("clojure")
    text = f"# Stale\n\n```sh\nlein run\n```\n{fence}\n{form(calls(*STALE))}{end}\nWhy?\n"
    found = judged(text)
    assert (found.verdict.value, found.history.row.tolist()) == ("violated", [7, 9, 11])
    assert found.notes == ("3 lines of Markdown left out",)


def test_each_block_is_a_history_and_none_is_no_history():
    block = f"```\n{edn(calls(*STALE))}```\n"
    assert [name for name, _history in histories_of((2 * block).encode())] == ["line 2", "line 10"]
    with pytest.raises(NotATraceError):
        histories_of(b'# A trace\n```json\n{"resourceSpans": []}\n```\n')
