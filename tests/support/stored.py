"""Recordings as a server would have stored them."""

from __future__ import annotations

import time
from contextlib import contextmanager
from functools import cache

from tests.support.paths import ROOT
from tests.support.stores import Request, open_writer

from spanproof.formats.otlp.protobuf_writer import encode_requests
from spanproof.formats.readers import read_file

SHOP = ROOT / "examples/shop/recorded"
SECOND = 10**9


@cache
def list_requests(run: str) -> list[Request]:
    """The requests of a run of the shop, in the order in which they were received."""
    numbered = []
    for table in read_file(str(SHOP / f"{run}.jsonl.gz")).mixed.tables:
        for number, data in enumerate(encode_requests(table)):
            numbered += [(number, Request(table.signal.name, bytes(data), [], []))] if data else []
    return [request for _number, request in sorted(numbered)]


class Clock:
    """Stands still, at so many seconds before the present."""

    def __init__(self, age):
        self.age, self._now = age, time.time_ns()

    def __call__(self):
        return self._now - int(self.age * SECOND)


@contextmanager
def receiving(directory, age=3600, **options):
    """A writer, whose `clock.age` says how long ago the next request arrived."""
    with open_writer(directory, clock=(clock := Clock(age)), **options) as writer:
        writer.clock = clock
        yield writer


def make_store(directory, requests, **options):
    """The store of a server that has ended."""
    with receiving(directory, **options) as writer:
        writer.store(*requests)
    return directory
