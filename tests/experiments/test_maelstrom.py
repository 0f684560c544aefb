"""The host of Maelstrom's workloads: right nodes pass, wrong ones fail, broken ones are named."""

import asyncio
import json
import random
import subprocess
import sys
from itertools import chain, combinations
from pathlib import Path

import pytest
from tests.support.paths import ROOT
from tests.support.properties import draw_seeds
from tests.support.transcript import Folder

from spanproof.cli import maelstrom
from spanproof.experiments.maelstrom.services import services
from spanproof.experiments.maelstrom.workloads import WORKLOADS, topology
from spanproof.history import Operation, history_of
from spanproof.topics.stores.levels import decide

pytestmark = pytest.mark.integration

NODE = f"{sys.executable} -I -S {ROOT}/examples/maelstrom/node.py"
OURS = f"{Path(sys.executable).parent}/spanproof node"
QUICK = "--time-limit 0.2 --rate 1000 --recovery 0.01 --timeout 60 --format json"


@pytest.fixture(autouse=True)
def real_time(monkeypatch):
    """The suite's own loop stands still while messages come, and nodes keep sending."""
    monkeypatch.setattr("asyncio.events.new_event_loop", asyncio.SelectorEventLoop)


def hosted(folder, workload, node, options=QUICK):
    done = Folder(folder).run(f"spanproof maelstrom {workload} {options} -- {node}")
    return done.status, json.loads(done.out)


def test_the_command_lists_the_ten_workloads():
    assert list(maelstrom.WORKLOADS) == list(WORKLOADS)
    assert len(WORKLOADS) == 10


@pytest.mark.extended
@pytest.mark.parametrize("workload", WORKLOADS)
def test_a_right_node_passes(tmp_path, workload):
    status, said = hosted(tmp_path, workload, NODE)
    assert (status, said["verdict"]) == (0, "holds"), said
    assert said["messages_between_servers"] > 0


@pytest.mark.extended
@pytest.mark.parametrize("workload", [name for name in WORKLOADS if name != "echo"])
def test_nodes_that_share_nothing_fail_and_the_history_says_so_again(
    tmp_path, monkeypatch, workload
):
    status, said = hosted(tmp_path, workload, f"{NODE} --alone")
    assert (status, said["reason"].split()[0]) in {(1, "not"), (1, "violates")}, said
    monkeypatch.chdir(tmp_path)
    assert spanproof_main(said["command"].split()[1:]) == 1


def spanproof_main(words):
    from spanproof.cli import main

    return main([*words, "-o", "again.json"])


FAULTS = "--time-limit 2 --nemesis-interval 0.4 --rate 200 --recovery 1 --format json --nemesis"


@pytest.mark.extended
def test_our_raft_is_linearizable_under_every_fault(tmp_path):
    _status, said = hosted(
        tmp_path, "lin-kv", f"{OURS} raft --maelstrom", f"{FAULTS} partition,kill,pause"
    )
    assert said["levels"]["linearizable"]["verdict"] == "holds"
    assert said["verdict"] != "violated"
    assert said["faults"].keys() == {"partition", "kill", "pause"}


@pytest.mark.extended
def test_a_raft_that_reads_locally_fails_when_a_node_is_cut_off(tmp_path):
    node = f"{OURS} raft --maelstrom --mutant local-reads"
    status, said = hosted(tmp_path, "lin-kv", node, f"{FAULTS} partition --rate 600 --timeout 0.2")
    assert (status, said["reason"]) == (1, "not linearizable")


@pytest.mark.extended
def test_our_crdt_loses_nothing_when_it_is_killed(tmp_path):
    options = f"{FAULTS} kill,partition --time-limit 1 --latency 2 --latency-dist exponential"
    status, said = hosted(tmp_path, "pn-counter", f"{OURS} crdt --maelstrom", options)
    assert status == 0, said
    assert said["faults"]["kill"] > 0


SCRIPT = """
import json, sys
for line in sys.stdin:
    m = json.loads(line); b = m["body"]
    r = {"type": b["type"] + "_ok", "in_reply_to": b["msg_id"], "echo": b.get("echo")}
    if b["type"] != "init":
        %s
    print(json.dumps({"src": m["dest"], "dest": m["src"], "body": r}), flush=True)
"""


@pytest.mark.extended
@pytest.mark.parametrize(
    ("flaw", "status", "reason"),
    [
        ("r['echo'] += '!'", 1, "violates same-answer"),
        ("print('got it')", 1, "printed 'got it', which is not a message"),
        ("sys.exit('out of tea')", 1, "ended with status 1: out of tea"),
        ("del r['echo']", 1, "it has no 'echo'"),
        ("del r['in_reply_to']", 1, "without an integer in_reply_to"),
        ("r['type'] = 'read_ok'", 1, "expected echo_ok"),
        ("r |= {'type': 'error', 'code': 11}", 3, "nothing succeeded"),
    ],
)
def test_a_flaw_of_a_node_is_named(tmp_path, flaw, status, reason):
    (tmp_path / "node.py").write_text(SCRIPT % flaw)
    found, said = hosted(tmp_path, "echo", f"{sys.executable} -I -S node.py")
    assert found == status
    assert reason in said["reason"]


def test_too_few_successes_fail_where_availability_is_asked(tmp_path):
    (tmp_path / "node.py").write_text(
        SCRIPT % "r |= {'type': 'error', 'code': 1000} if m['dest'] == 'n1' else {}"
    )
    status, said = hosted(
        tmp_path, "echo", f"{sys.executable} -I -S node.py", f"{QUICK} --availability total"
    )
    assert (status, said["errors"]) == (1, {"1000": said["operations"]["echo"]["info"]})


def test_our_node_answers_a_file_of_messages_and_ends():
    bodies = [
        {"type": "read"},
        {"type": "init", "node_id": "a", "node_ids": ["a"]},
        {"type": "topology", "topology": {}},
        {"type": "broadcast", "message": 7},
        {"type": "read"},
    ]
    lines = [
        json.dumps({"src": "c", "dest": "a", "body": b | {"msg_id": n}})
        for n, b in enumerate(bodies)
    ]
    done = subprocess.run(
        f"{OURS} crdt --maelstrom".split(),
        input="\n".join(["oops", *lines]),
        capture_output=True,
        text=True,
        check=True,
    )
    answers = [json.loads(line)["body"] for line in done.stdout.splitlines()]
    assert [(a["in_reply_to"], a["type"]) for a in answers] == list(
        enumerate(["error", "init_ok", "topology_ok", "broadcast_ok", "read_ok"])
    )
    assert (answers[-1]["messages"], "skipped b'oops'" in done.stderr) == ([7], True)


# -- services


@pytest.mark.parametrize(
    ("name", "holds", "violated"),
    [
        ("lin-kv", "linearizable", None),
        ("seq-kv", "sequential", "linearizable"),
        ("lww-kv", "eventual", "sequential"),
    ],
)
def test_a_service_keeps_its_level_and_no_more(name, holds, violated):
    service, chance, operations = services(1)[name], random.Random(2), []
    for n in range(1, 260):
        sender, key = f"n{chance.randrange(3)}", chance.choice("xy")
        if n < 200 and chance.random() < 0.4:
            service(sender, {"type": "write", "key": key, "value": n})
            operations.append(Operation("write", n, None, 2 * n, 2 * n + 1, sender, key=key))
        else:
            value = service(sender, {"type": "read", "key": key}).get("value", 0)
            operations.append(Operation("read", None, value, 2 * n, 2 * n + 1, sender, key=key))
    answers = decide(history_of("register", operations))
    assert answers[holds].verdict.value == "holds"
    assert violated is None or answers[violated].verdict.value == "violated"


def test_cas_and_the_oracle():
    kv, oracle = services(0)["lin-kv"], services(0)["lin-tso"]
    swap = {"type": "cas", "key": [1], "from": 1, "to": True}
    asked = [swap, swap | {"create_if_not_exists": True}, swap, swap | {"from": True}]
    assert [kv("n", body).get("code") for body in asked] == [20, None, 22, None]
    assert [oracle("n", {"type": "ts"})["ts"] for _ in range(3)] == [0, 1, 2]


@pytest.mark.parametrize(
    ("shape", "expected"),
    [
        ("line", "b ac bd ce d"),
        ("grid", "bd ace b ae bd"),
        ("tree", "bc ade a b b"),
        ("tree4", "bcde a a a a"),
        ("total", "bcde acde abde abce abcd"),
    ],
)
def test_topologies(shape, expected):
    assert " ".join(map("".join, topology(shape, "abcde").values())) == expected


# -- the judges of the workloads


def judged(kind, level, *calls, complete=True):
    operations = [
        Operation(f, arg, ret, 2 * n, 2 * n + 1, 0, *outcome)
        for n, (f, arg, ret, *outcome) in enumerate(calls)
    ]
    return decide(history_of(kind, operations, complete=complete), [level])[level]


SENT = [("send", ["k", m], offset) for m, offset in (("a", 0), ("b", 5), ("c", 9))]


def poll(start, *pairs):
    return ("poll", {"k": start}, {"k": pairs})


@pytest.mark.parametrize(
    ("calls", "expected"),
    [
        ([poll(0, (0, "a")), poll(1, (5, "b"))], "holds"),
        ([("send", ["k", "d"], None, "info"), poll(6, (7, "d"), (9, "c"))], "holds"),
        ([poll(0)], "unknown"),
        ([("poll", 3, 4)], "unknown"),
        ([("send", ["k", "d"], 9)], "inconsistent offsets"),
        ([poll(5, (5, "a"))], "inconsistent offsets"),
        ([poll(9, (9, "c"), (10, "a"))], "duplicate"),
        ([("send", ["k", "d"], 3)], "nonmonotonic send"),
        ([poll(5, (5, "b"), (5, "b"))], "nonmonotonic poll"),
        ([poll(5, (0, "a"))], "nonmonotonic poll"),
        ([poll(0, (0, "a"), (9, "c"))], "lost write"),
        ([poll(5, (5, "b")), poll(1, (9, "c"))], "skip"),
        ([("send", ["k", "d"], None, "fail"), poll(10, (10, "d"))], "aborted read"),
        ([poll(10, (10, "z"))], "unexpected"),
        ([("commit", {"k": 0}, None), ("committed", ["k"], {"k": 5})], "lost write"),
    ],
)
def test_anomalies_of_a_log(calls, expected):
    answer = judged("log", "ordered-offsets", *SENT, *calls)
    assert (answer.anomaly or answer.verdict.value) == expected


@pytest.mark.parametrize("seed", draw_seeds(10))
def test_the_final_sum_against_all_subsets(seed):
    chance = random.Random(seed)
    adds = [
        ("add", chance.randint(-9, 9), None, chance.choice(("ok", "info", "fail")))
        for _ in range(8)
    ]
    sure, open_ = ([a[1] for a in adds if a[3] == outcome] for outcome in ("ok", "info"))
    subsets = chain.from_iterable(combinations(open_, n) for n in range(len(open_) + 1))
    possible = {sum(sure) + sum(subset) for subset in subsets}
    verdicts = {
        v: judged("counter", "final-sum", *adds, ("read", None, v)).verdict.value
        for v in range(-75, 75)
    }
    assert {value for value, verdict in verdicts.items() if verdict != "violated"} == possible
    assert judged("counter", "final-sum", ("read", None, 99), *adds).verdict.value == "unknown"
    assert (
        judged("counter", "final-sum", *adds, ("read", None, 99), complete=False).verdict.value
        == "unknown"
    )


def test_ids_differ_by_their_type_too():
    ids = [("generate", None, value) for value in (1, "1", True, [1])]
    assert judged("id-generator", "unique", *ids).verdict.value == "holds"
    assert judged("id-generator", "unique", *ids, ids[3]).rows == (4, 3)
