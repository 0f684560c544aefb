"""A store with a judge in this process, on a clock that the test moves."""

import gzip
import json
import threading
import time
from collections import Counter
from contextlib import closing, contextmanager
from functools import cache
from itertools import count

from tests.support.shop_runs import RECORDED

from spanproof.formats.otlp import wire
from spanproof.formats.otlp.outline import read_outline
from spanproof.formats.store.retention import Retention
from spanproof.formats.store.writer import StoreWriter
from spanproof.recording.assumptions import NOTHING_KNOWN
from spanproof.report.plan import make_plan
from spanproof.serve.faults.reading import read_findings
from spanproof.serve.json_requests import convert_json
from spanproof.serve.judge.core import Judge
from spanproof.serve.judge.messages import NewFinding, NewState, Progress
from spanproof.serve.judge.options import JudgeOptions
from spanproof.serve.status import Checking, Received, Status, Stored

START, SECOND, MS = 1_800_000_000 * 10**9, 10**9, 10**6
KEEP_ALL = Retention()
CHECKING = Checking(
    running=True, restarts=0, lag_seconds=0, spans_checked=9, spans_waiting=0, unchecked=[]
)
STORED = Stored(100, 100, 0, 0, 0, None, [], None)
STATUS = Status(Received({}, {}, {}), STORED, CHECKING)
_SIGNALS = {"resourceSpans": "traces", "resourceMetrics": "metrics", "resourceLogs": "logs"}


def make_options(*, quiet=7, budget=600, **given):
    usual = {
        "only": (), "ignore": (), "baseline": False, "trust": (), "distrust": (), "same_clock": (),
        "model": "constant", "threads": NOTHING_KNOWN, "fail_on": None, "limit": 100,
    }  # fmt: skip
    return JudgeOptions(make_plan(False, **usual | given), False, quiet=quiet, budget=budget)


@cache
def read_shop_requests(name):
    """(signal, protobuf) of each request that the shop sent in that run."""
    lines = gzip.decompress((RECORDED / f"{name}.jsonl.gz").read_bytes()).splitlines()
    signals = (_SIGNALS[next(iter(json.loads(line)))] for line in lines)
    return [(s, convert_json(s, line).data) for s, line in zip(signals, lines, strict=True)]


def make_chain(trace, services, *, behind=0, error="", at=START + 123_457):
    """A call through the services, as a request for each span. The last clock may be behind."""
    requests = []
    for k, service in enumerate(services):
        start = at + k * MS - behind * (k == len(services) - 1)
        span = (
            wire.block(1, (trace << 8).to_bytes(16))  # it ends with a zero, which NumPy strips
            + wire.block(2, (trace * 100 + k + 1).to_bytes(8))
            + wire.block(4, (trace * 100 + k).to_bytes(8) if k else b"")
            + wire.text(5, "work")
            + wire.number(6, 3 if k % 2 else 2)
            + wire.fixed64(7, start)
            + wire.fixed64(8, start + (20 - 4 * k) * MS)
            + wire.block(15, wire.text(2, error) + wire.number(3, 2) if error else b"")
        )
        resource = wire.attributes(1, [("service.name", service), ("host.name", service)])
        requests.append(wire.block(1, wire.block(1, resource) + wire.block(2, wire.block(2, span))))
    return requests


class JudgedStore:
    """`messages` has all that its judges have sent."""

    def __init__(self, directory, options):
        self.directory, self.options, self.now, self.messages = directory, options, START, []
        self.writer = self.judge = None
        self.reopen()
        self.restart()

    def reopen(self, retention=KEEP_ALL, **more):
        """Seal the log, and go on with another writer."""
        if self.writer is not None:
            self.writer.close()
        self.writer = StoreWriter(
            self.directory, retention, notify=print, clock=lambda: self.now, **more
        )

    def wait_for_writer(self, is_done):
        """Its housekeeping has a thread of its own, and no event to wait on."""
        deadline = time.monotonic() + 60
        while not is_done():
            assert time.monotonic() < deadline
            threading.Event().wait(0.01)

    def close(self):
        self.judge.close()
        self.writer.close()

    def restart(self, fatal_window=None):
        """As after a kill: what was not committed is lost."""
        if self.judge is not None:
            self.judge.close()
        send, clock = self.messages.append, lambda: self.now
        self.judge = Judge(self.directory, self.options, send, clock, fatal_window)

    def send(self, *requests, signal="traces"):
        for data in requests:
            self.writer.append(signal, data, read_outline(signal, data)).result(60)

    def wait(self, seconds):
        """Let the time pass, and then let the judge do all that is due."""
        self.now += int(seconds * SECOND)
        for steps in count():
            assert steps < 1000
            if not self.judge.step():
                return

    def settle(self, seconds):
        """The same, and one more beat: after a full window, the judge pauses before the next."""
        self.wait(seconds)
        self.wait(1)

    def replay(self, name, *, beat=8):
        """A run of the shop, six requests a second; the judge works after `beat` of them."""
        for k, (signal, data) in enumerate(read_shop_requests(name), 1):
            self.now += SECOND // 6
            self.send(data, signal=signal)
            if k % beat == 0:
                self.wait(0)

    @property
    def findings(self):
        return read_findings(self.directory)

    @property
    def counts(self):
        return dict(sum((Counter({one.code: one.count}) for one in self.findings), Counter()))

    @property
    def announced(self):
        return [one.finding.code for one in self.messages if isinstance(one, NewFinding)]

    @property
    def changes(self):
        return [one.finding.state for one in self.messages if isinstance(one, NewState)]

    @property
    def progress(self):
        return [one for one in self.messages if isinstance(one, Progress)][-1]


@contextmanager
def judged_store(directory, options=None):
    with closing(JudgedStore(directory, options or make_options())) as store:
        yield store
