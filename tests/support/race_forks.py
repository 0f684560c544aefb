"""A coordinator of `dev --races`, whose forks are only the other ends of its connections.

The clock is simulated, and no thread runs.
"""

import json
import os
import socket
import threading
from pathlib import Path
from types import SimpleNamespace

import msgspec
import pytest
from tests.support.race_plans import make_proof, make_result, make_visit

from spanproof.findings.replays import Record
from spanproof.probe.races.serving.messages import DevChannel
from spanproof.serve.dev.races import coordinating
from spanproof.serve.dev.races.coordinating import Coordinator
from spanproof.serve.dev.races.storing import Obstacles

PROOF = make_proof(("POST /pay", "POST /pay"))
CLEAN, END = "remove the copies", "end"
NOW_NS = 10**18
wait_for = coordinating._wait_for


class Fork(DevChannel):
    def hear(self):
        """Return what it has been told since the last time."""
        heard = []
        while END not in heard and wait_for([self], 0):
            try:
                heard.append(self.receive() or CLEAN)
            except EOFError:
                heard.append(END)
        return heard

    def hear_briefly(self):
        """Return each job as the paths of its requests."""
        return [
            told if isinstance(told, str) else f"{told.first.path} {told.second.path}"
            for told in self.hear()
        ]


class Dev:
    """A coordinator and all around it. A request's `writer` is the version of its code."""

    def __init__(self, folder, monkeypatch, n_cores):
        self.seconds, self.free_bytes, self.is_store_broken = 0.0, 1000, False
        self.spans, self.warnings, self.shown, self.forks, self._events = [], [], [], [], {}
        clock = SimpleNamespace(monotonic=lambda: self.seconds, time_ns=lambda: NOW_NS)
        threads = SimpleNamespace(Event=threading.Event, Thread=self._make_thread)
        for name, fake in {
            "time": clock,
            "threading": threads,
            "count_cores": lambda: n_cores,
            "measure_free_memory": lambda: self.free_bytes,
            "_wait_for": self._wait_for,
        }.items():
            monkeypatch.setattr(coordinating, name, fake)
        self._n_waits = 0
        self.obstacles = Obstacles(self._store, "default", self.warnings.append, lambda: False)
        self.coordinator = Coordinator(
            folder, self._store, int, self.warnings.append, self.shown.append, self.obstacles
        )

    def connect(self):
        self.forks.append(fork := Fork(socket.socket(socket.AF_UNIX)))
        folder = os.open(Path(self.coordinator.address).parent, os.O_PATH)
        fork.socket.connect(f"/proc/self/fd/{folder}/socket")  # the path may be too long
        os.close(folder)
        return fork

    def send(self, route, key=1, **fields):
        """Return the fork of a new request."""
        fork = self.connect()
        fork.visit = make_visit(route, key, **fields)
        self.tell(fork, fork.visit)
        return fork

    def answer(self, fork, *proofs, **fields):
        self.tell(fork, make_result(*proofs, **fields))

    def tell(self, fork, message):
        fork.send(message)
        self.settle()

    def settle(self):
        while self.coordinator._serve(0):
            pass

    def end(self, events=()):
        """End the application, and play the events, which are given by their second."""
        self._events = dict(events)
        with self.coordinator:
            assert self.coordinator.wait(60)
        self.coordinator.store_totals("default")

    def close(self):
        coordinator = self.coordinator
        for end in (*self.forks, *coordinator._forks, *coordinator._leaving, coordinator._listener):
            end.close()

    def list_records(self):
        texts = [span["attributes"][0]["value"]["stringValue"] for span in self.spans]
        return [msgspec.json.decode(text, type=Record) for text in texts]

    def list_skips(self):
        return [(news.route, news.skipped) for news in self.list_records() if news.skipped]

    def _store(self, signal, body):
        if self.is_store_broken:
            self.is_store_broken = False
            raise KeyError(signal)
        (group,) = json.loads(body)["resourceSpans"]
        service = group["resource"]["attributes"][0]["value"]["stringValue"]
        self.spans += [span | {"service": service} for span in group["scopeSpans"][0]["spans"]]

    def _make_thread(self, target, **_options):
        """Its target runs when it is first joined."""
        left = [target]
        return SimpleNamespace(
            start=lambda: None, join=lambda *_: left and left.pop()(), is_alive=lambda: bool(left)
        )

    def _wait_for(self, channels, seconds):
        self._n_waits += 1
        if self._n_waits > 3000:
            pytest.fail("the coordinator does not come to rest")
        if not (ready := wait_for(channels, 0)):
            self.seconds += seconds
            for moment in [moment for moment in self._events if moment <= self.seconds]:
                self._events.pop(moment)()
        return ready
