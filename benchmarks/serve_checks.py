"""The processor time of the live checks, at 200 spans a second in real time. Needs Linux.

    python benchmarks/run.py serve_checks

Each of the two ways to send runs once, for 220 s by default, which fills two windows of the checks.
Processor time is counted from when the new server is idle until it has checked all spans, and is
compared with the time over which the spans were sent.
"""

from __future__ import annotations

import json
import subprocess
import sys
import time
from collections import Counter
from os import sysconf
from pathlib import Path

import real_spans
from measuring import row, sample_processes
from real_spans import SDK_PERIOD_NS, Batch
from starting import SPANPROOF

from serve import Server, start_spanproof

_SHORT_PERIOD_NS = 250 * 10**6
_LEAD_NS = 10 * 10**9  # for making the batches, whose times must be known first


def serve_checks(n_spans: int, _repeats: int) -> None:
    if real_spans.are_missing():
        return
    seconds = max(220 * n_spans // 200_000, 15)
    for how, period_ns in (
        ("each process sends every 5 s", SDK_PERIOD_NS),
        ("one request every 0.25 s", _SHORT_PERIOD_NS),
    ):
        real_spans.prepare(period_ns)
        with start_spanproof("64M") as server:
            server.finish(0)
            before = _read_seconds(server)
            batches = real_spans.play_whole_traces(time.time_ns() + _LEAD_NS, seconds, period_ns)
            if period_ns == _SHORT_PERIOD_NS:
                batches = real_spans.join_batches(batches, period_ns)
            assert time.time_ns() < batches[0].due_ns, "the machine is too busy to start in time"
            _send_when_due(server, batches)
            n_sent = sum(batch.n_spans for batch in batches)
            server.finish(n_sent, allow_unchecked=True)
            after = _read_seconds(server)
            work = f"`serve`, {n_sent:,} real spans in {seconds} s, {how}"
            for part in ("the checks", "the whole server"):
                used = after[part] - before[part]
                row(
                    f"{work}: processor time of {part}",
                    f"{used:.1f} s",
                    f"{used / seconds:.2f} × the time of sending",
                    "–",
                )
            _compare_findings(server, work)


def _send_when_due(server: Server, batches: list[Batch]) -> None:
    for batch in batches:
        time.sleep(max(batch.due_ns - time.time_ns(), 0) / 1e9)
        server.send("HTTP", [batch.data])
    late_ns = time.time_ns() - batches[-1].due_ns
    assert late_ns < SDK_PERIOD_NS, "the machine is too busy to send in real time"


def _read_seconds(server: Server) -> dict[str, float]:
    """Processor time so far."""
    ticks = {pid: used for pid, (used, _n_bytes) in sample_processes(server.process.pid)}
    (judge,) = (pid for pid in ticks if b"serve.judge" in Path(f"/proc/{pid}/cmdline").read_bytes())
    tick = sysconf("SC_CLK_TCK")
    return {"the checks": ticks[judge] / tick, "the whole server": sum(ticks.values()) / tick}


def _compare_findings(server: Server, work: str) -> None:
    ours = _count_findings(server)
    command = [SPANPROOF, "check", str(server.store), "--json", "--quiet"]
    report = subprocess.run(command, stdout=subprocess.PIPE, check=False).stdout
    stored = Counter(json.loads(report)["counts"])
    assert ours, "the recordings have faults, but the server found none"
    row(
        f"{work}: findings",
        f"{ours.total():,}; `check` on the store {stored.total():,}",
        f"{ours.total() / stored.total():.2f} × `check`",
        "1",
    )
    for code in sorted(ours | stored):
        if ours[code] != stored[code]:
            print(f"{code}: {ours[code]:,} live, {stored[code]:,} by `check`", file=sys.stderr)
    for gap in server.get("/api/status")["checking"]["unchecked"]:
        print(f"unchecked: {gap}", file=sys.stderr)


def _count_findings(server: Server) -> Counter[str]:
    findings = server.get("/api/findings")["findings"]
    return sum((Counter({each["code"]: each["count"]}) for each in findings), Counter())


PARTS = {"serve_checks": serve_checks}
