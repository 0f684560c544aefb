"""The real store against pysyncobj; FLP's graph against a plain search.

    python benchmarks/run.py store flp

Both stores are three processes with a log on disk, and their default settings. Ours has its client
in a fourth process, and an fsync before every answer; pysyncobj's client is within one of the
three.
"""

from __future__ import annotations

import multiprocessing
import os
import subprocess
import tempfile
import threading
import time
from contextlib import ExitStack, suppress
from pathlib import Path
from queue import Empty

from measuring import PYTHON, Ratio, cpu, row
from tests.oracles import flp as plain

from spanproof.experiments.flp.proof import proved, setup_for
from spanproof.protocols.catalogue import protocol
from spanproof.runtime.nodes import Client

PORTS, N_KEYS, WINDOW = (7301, 7302, 7303), 1000, 1000
N_PIPELINED, N_IN_TURN = 10_000, 20


def ours(n: int, window: int) -> float:
    """Seconds for n writes, asked of a follower."""
    with tempfile.TemporaryDirectory(dir=".") as folder, ExitStack() as stack:
        for node in (1, 2, 3):
            words = f"node raft --id {node} --peers {','.join(map(str, PORTS))} --data {node}"
            command = [PYTHON, "-m", "spanproof", *words.split()]
            process = stack.enter_context(
                subprocess.Popen(command, cwd=folder, stderr=subprocess.PIPE)
            )
            stack.callback(process.kill)
            process.stderr.readline()
        with Client(str(PORTS[0])) as client:
            client.write(0, 0)
            leader = client.ask({"type": "status"})["leader"]
        with Client(str(PORTS[leader % 3])) as client:
            begun = time.perf_counter()
            writes = ({"type": "write", "key": i % N_KEYS, "value": i} for i in range(n))
            assert all(answer["type"] == "write_ok" for answer in client.pipeline(writes, window))
            return time.perf_counter() - begun


def _their_node(node: int, folder: str, n: int, window: int, results) -> None:
    from pysyncobj import SyncObj, SyncObjConf
    from pysyncobj.batteries import ReplDict

    places, data = [f"127.0.0.1:{port + 10}" for port in PORTS], ReplDict()
    conf = SyncObjConf(journalFile=f"{folder}/{node}", fullDumpFile=f"{folder}/{node}.dump")
    SyncObj(places.pop(node), places, conf, consumers=[data])
    if node:
        threading.Event().wait()
    data.set(0, 0, sync=True)
    room, begun = threading.Semaphore(window), time.perf_counter()
    for i in range(n):
        room.acquire()
        data.set(i % N_KEYS, i, callback=lambda *_answer: room.release())
    for _ in range(window):
        room.acquire()
    results.put(time.perf_counter() - begun)
    threading.Event().wait()


def theirs(n: int, window: int, n_tries: int = 3) -> float:
    """A run in which some callback never comes is not counted."""
    context = multiprocessing.get_context("fork")
    with tempfile.TemporaryDirectory(dir=".") as folder, ExitStack() as stack:
        results = context.Queue()
        for node in range(3):
            process = context.Process(target=_their_node, args=(node, folder, n, window, results))
            process.start()
            stack.callback(process.join)
            stack.callback(process.kill)
        with suppress(Empty):
            return results.get(timeout=20)
    assert n_tries > 1, "pysyncobj does not answer"
    return theirs(n, window, n_tries - 1)


def fsync_ms() -> float:
    with tempfile.TemporaryDirectory(dir=".") as folder, Path(folder, "f").open("ab", 0) as file:
        begun = time.perf_counter()
        for _ in range(100):
            file.write(b"x" * 100)
            os.fsync(file.fileno())
        return (time.perf_counter() - begun) * 10


def store(_n_spans: int, repeats: int) -> None:
    for what, n, window, goal in (
        (f"pipelined (an fsync takes {fsync_ms():.1f} ms here)", N_PIPELINED, None, "> 6,500/s"),
        ("one synchronous client", N_IN_TURN, 1, "> 5/s"),
    ):
        r = Ratio(
            lambda n=n, w=window: ours(n, w or WINDOW),
            lambda n=n, w=window: theirs(n, w or n),
            repeats,
        )
        row(
            f"Raft store, three processes, {what}",
            f"{n / r.piece:,.0f} commits/s; baseline {n / r.baseline:,.0f}",
            f"{r.of(lambda a, b: b / a)} × pysyncobj",
            goal,
        )


def flp(_n_spans: int, repeats: int) -> None:
    ben_or = protocol("ben-or")
    setup = setup_for(ben_or, 3)
    n = len(proved(setup, 1).graph.rows)
    assert n == plain.valences(ben_or, 3, 1).total()
    r = Ratio(
        lambda: cpu(lambda: proved(setup, 1)),
        lambda: cpu(lambda: plain.valences(ben_or, 3, 1)),
        repeats,
    )
    row(
        f"FLP, Ben-Or on 3 nodes: {n:,} configurations and their valences",
        f"{n / r.piece:,.0f} configurations/s; baseline {n / r.baseline:,.0f}",
        f"{r.of(lambda a, b: b / a)} × a plain Python search",
        "–",
    )


PARTS = {"store": store, "flp": flp}
