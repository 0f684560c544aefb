"""Nodes in real processes: their log, their order of effects, their clients, and kill -9."""

import asyncio
import json
import os
import socket
import subprocess
import sys
from contextlib import ExitStack, closing
from pathlib import Path

import msgspec
import pytest
from tests.support.paths import ROOT
from tests.support.ports import reserve_port

import spanproof
from spanproof.cli.node import STORES
from spanproof.errors import UsageError
from spanproof.experiments.trials import trial
from spanproof.protocols import Node, Protocol, Settings
from spanproof.protocols.catalogue import HOMES, protocol
from spanproof.protocols.replicas.gossip import Gossip
from spanproof.runtime.nodes import Client, LostError, RefusedError, addresses, disk
from spanproof.runtime.nodes.codec import Decoder, encoded
from spanproof.runtime.nodes.driver import Driver, Plan
from spanproof.simulation.snapshots import frozen

BIN = Path(sys.executable).parent
OWNER = {"protocol": "p", "id": 1}


def test_the_command_offers_the_protocols_that_are_stores():
    assert set(STORES) == {name for name in HOMES if protocol(name).serves}


@pytest.mark.integration
@pytest.mark.parametrize("name", STORES)
def test_every_message_and_record_comes_back_as_it_was(name):
    n = 0
    for seed in range(4):
        world = (
            trial(protocol(name), settings={"snapshot_every": 2} if name == "raft" else {})
            .run(seed)
            .world
        )
        decoded = Decoder(world.nodes[0])
        records = [record for host in world.hosts.values() for record in host.disk.records]
        for value in records + [step[4] for step in world.steps if step[3] >= 0]:
            assert frozen(decoded(json.loads(msgspec.json.encode(encoded(value))))) == frozen(value)
            n += 1
    assert n > 500


@pytest.mark.parametrize(
    "said", [{"Plan": [1]}, {"Gossip": [1, 2]}, {"Gossip": 1}, {}, {"a": 1, "b": 2}]
)
def test_what_is_no_message_is_refused(said):
    with pytest.raises(ValueError):
        Decoder(protocol("lww").node(1, (1,), Settings()))(said)


# -- the log


def written(folder):
    with closing(disk.Disk(str(folder), OWNER)) as log:
        log.append([["gone"]])
        log.rewrite([["a"]])
        for batch in ([["b"], ["c"]], [["d"]]):
            log.append(batch)
    return log.path.read_bytes()


def recovered(folder):
    with closing(disk.Disk(str(folder), OWNER)) as log:
        return "".join(record[0] for record in log.records), log.n_cut


def test_a_torn_write_is_cut_off_and_the_log_goes_on(tmp_path):
    data = written(tmp_path)
    last = data.rindex(b"\n", 0, -1) + 1
    for end in range(last, len(data)):
        for filler in (b"", b"\0" * (len(data) - end)):
            (tmp_path / "log").write_bytes(data[:end] + filler)
            assert recovered(tmp_path) == ("abc", end - last + len(filler))
    with closing(disk.Disk(str(tmp_path), OWNER)) as log:
        log.append([["e"]])
    assert recovered(tmp_path) == ("abce", 0)


@pytest.mark.integration
def test_damage_before_the_last_line_is_refused_and_nothing_is_cut(tmp_path):
    data = written(tmp_path)
    for at in range(data.rindex(b"\n", 0, -1) + 1):
        damaged = data[:at] + bytes([data[at] ^ 4]) + data[at + 1 :]
        (tmp_path / "log").write_bytes(damaged)
        with pytest.raises(UsageError, match="damaged at line"):
            recovered(tmp_path)
        assert (tmp_path / "log").read_bytes() == damaged


def test_every_new_directory_is_synced_into_its_parent(tmp_path, monkeypatch):
    synced = []
    monkeypatch.setattr(disk, "sync_directory", synced.append)
    disk.Disk(str(tmp_path / "a/b/c"), OWNER).close()
    assert {tmp_path / name for name in ("", "a", "a/b", "a/b/c")} <= set(synced)


def test_a_directory_has_one_owner_and_each_start_a_greater_number(tmp_path):
    with closing(disk.Disk(str(tmp_path), OWNER)) as first:
        assert (first.records, (tmp_path / "pid").read_text()) == (None, f"{os.getpid()}\n")
        with pytest.raises(UsageError, match="in use"):
            disk.Disk(str(tmp_path), OWNER)
    with pytest.raises(UsageError, match="with id 1, not 2"):
        disk.Disk(str(tmp_path), OWNER | {"id": 2})
    with closing(disk.Disk(str(tmp_path), OWNER)) as second:
        assert (second.records, second.start > first.start) == ([], True)


# -- the driver


class Writer(Node):
    def on_request(self, io, request):
        io.send(2, Gossip(("before", *request)))
        io.persist(request)
        io.send(2, Gossip(("after", *request)))
        io.output(request, None)


def driven(folder, monkeypatch, sync):
    async def main():
        plan = Plan(Protocol(name="writer", node=Writer), Settings())
        with closing(Driver(plan, 1, (1, 2), str(folder))) as driver:
            monkeypatch.setattr(disk, "sync_file", lambda _file: sync(done))
            driver.transmit = lambda _to, _stamp, messages: done.extend(m.cells for m in messages)
            driver.answer = lambda request, _result: done.append(("answer", *request))
            for n in (1, 2):
                driver.step(driver.node.on_request, (n,))
            await asyncio.sleep(0)
            return driver.failure.exception() if driver.failure.done() else None

    done = []
    return asyncio.run(main()), done


def test_nothing_leaves_between_a_record_and_its_fsync_which_a_turn_shares(tmp_path, monkeypatch):
    assert driven(tmp_path, monkeypatch, lambda done: done.append("fsync")) == (
        None,
        [
            ("before", 1),
            "fsync",
            ("answer", 1),
            ("answer", 2),
            ("after", 1),
            ("before", 2),
            ("after", 2),
        ],
    )


def test_a_failed_fsync_stops_the_node_unanswered(tmp_path, monkeypatch):
    def sync(_done):
        raise OSError(5, "Input/output error")

    failure, done = driven(tmp_path, monkeypatch, sync)
    assert (type(failure), done) == (OSError, [("before", 1)])


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("7101, 7102", {1: "127.0.0.1:7101", 2: "127.0.0.1:7102"}),
        ("5=db:1,3=[::1]:2", {3: "[::1]:2", 5: "db:1"}),
        ("tcp://db:1 :2", {1: "db:1", 2: "127.0.0.1:2"}),
    ],
)
def test_peers_as_people_write_them(text, expected):
    assert {node: str(each) for node, each in addresses.peers(text).items()} == expected


@pytest.mark.parametrize("text", ["", "db", "1=1,1=2", "1,1", "0=1", "db:70000", "a..b:1", "²"])
def test_peers_that_are_none(text):
    with pytest.raises(UsageError):
        addresses.peers(text)


# -- processes


class Cluster(ExitStack):
    def __init__(self, folder, name, n, *options):
        super().__init__()
        self.folder, self.processes, self.words = folder, {}, [name, *options]
        self.ports = [str(reserve_port()) for _ in range(n)]

    def start(self, *ids):
        for node in ids:
            words = [
                "node",
                *self.words,
                f"--id={node}",
                "--peers",
                ",".join(self.ports),
                f"--data={node}",
            ]
            self.processes[node] = process = self.enter_context(
                subprocess.Popen(
                    [BIN / "spanproof", *(word.format(node) for word in words)],
                    cwd=self.folder,
                    stderr=subprocess.PIPE,
                )
            )
            self.callback(process.kill)
        for node in ids:
            assert any(b"listens on" in line for line in self.processes[node].stderr)

    def end(self, how, *ids):
        for node in ids:
            getattr(self.processes[node], how)()
        return [self.processes[node].wait() for node in ids]

    def client(self, node):
        return self.enter_context(Client(self.ports[node - 1], timeout=60))


@pytest.mark.extended
def test_raft_keeps_what_it_acknowledged_through_kills_and_snapshots(tmp_path):
    with Cluster(tmp_path, "raft", 3, "--set", "snapshot_every=50") as cluster:
        cluster.start(1, 2)
        writes = ({"type": "write", "key": n % 20, "value": [n % 20]} for n in range(300))
        assert {answer["type"] for answer in cluster.client(1).pipeline(writes, 50)} == {"write_ok"}
        cluster.start(3)  # it is too late for the log, and gets a snapshot
        assert cluster.client(3).cas(7, [7], {"b": None, "a": "é"})
        assert not cluster.client(2).cas(7, [7], 0)
        cluster.end("kill", 1, 2, 3)
        with pytest.raises(RefusedError):
            cluster.client(1).read(7)
        cluster.start(2, 3)
        client = cluster.client(3)
        assert [client.read(key) for key in (6, 7, "7")] == [[6], {"a": "é", "b": None}, None]
        assert client.cas(7, {"a": "é", "b": None}, 1)


@pytest.mark.extended
def test_the_traces_of_real_nodes_are_judged_as_the_simulator_s(tmp_path):
    with Cluster(tmp_path, "raft", 3, "--traces", "{}.jsonl") as cluster:
        cluster.start(1, 2, 3)
        for node in (1, 2, 3):
            cluster.client(node).write("x", node)
        assert cluster.end("terminate", 1, 2, 3) == [0, 0, 0]
    report = spanproof.check(sorted(map(str, tmp_path.glob("*.jsonl"))), only="consensus")
    assert report.findings == ()
    assert sum(check.verdict is spanproof.Verdict.HOLDS for check in report.checks) >= 10


@pytest.mark.integration
def test_a_node_without_a_majority_says_that_nobody_knows(tmp_path):
    with Cluster(tmp_path, "abd", 2, "--timeout", "2ms") as cluster:
        cluster.start(1)
        with pytest.raises(LostError, match="too few nodes"):
            cluster.client(1).write("x", 1)
        with pytest.raises(RefusedError, match="abd does not support cas"):
            cluster.client(1).cas("x", 1, 2)


@pytest.mark.integration
def test_bad_requests_get_an_error_and_the_node_lives_on(tmp_path):
    def said(data):
        with socket.create_connection(("127.0.0.1", int(cluster.ports[0])), 60) as connection:
            connection.sendall(data)
            connection.shutdown(socket.SHUT_WR)
            with connection.makefile("rb") as file:
                return [json.loads(line).get("code", "ok") for line in file]

    write = b'{"type": "write", "key": "x", "value": 1}'
    with Cluster(tmp_path, "crdt", 2) as cluster:
        cluster.start(1)
        assert said(b"POST / HTTP/1.1\r\n\r\n" + write + b"\n") == [12]
        assert said(b'{"type": "read", "key": "x"}\r\n\r\n{"type": "x"}\n{}\n') == [20, 10, 12]
        assert said(b'{"type": "add", "delta": "1"}\n{"type": "read", "object": []}\n') == [12, 12]
        assert said(b'{"type": "peer", "id": 2}\n') == [12]
        assert said(b"[1]\n") == said(b"[" * 5000) == [12]
        assert said(write) == ["ok"]
        assert cluster.client(1).read("x") == 1
        assert b"refused a node" in cluster.processes[1].stderr.readline()


def tortured(folder, *options):
    done = subprocess.run(
        [ROOT / "examples/cluster/torture.sh", *options],
        cwd=folder,
        env=os.environ | {"PATH": f"{BIN}:{os.environ['PATH']}"},
        capture_output=True,
        text=True,
        check=False,
    )
    return done.returncode, done.stdout + done.stderr


@pytest.mark.extended
def test_the_script_finds_stale_reads_through_a_proxy(tmp_path):
    status, said = tortured(tmp_path, "-p", "-n", "2", "--", "raft", "--mutant", "local-reads")
    assert status == 1, said
    assert "by a cutting proxy\n  failed: not linearizable" in said


@pytest.mark.extended
@pytest.mark.parametrize("options", [(), ("-p",)])
def test_raft_survives_a_hundred_faults(tmp_path, options):
    status, said = tortured(tmp_path, *options)
    assert status == 0, said
    assert "  0 of " in said


def test_last_writer_wins_goes_by_the_time_of_day(monkeypatch):
    async def now():
        return Driver(Plan(protocol("lww"), Settings(), timeout_ns=10**9), 1, (1,)).now

    monkeypatch.setattr("time.time_ns", lambda: 42)
    assert asyncio.run(now()) == 42
