"""A look at the first bytes of a pipe takes nothing from its reader."""

from __future__ import annotations

import io
import random
import sys
from contextlib import ExitStack

import pytest

from spanproof.guards.pipes import open_input, peek


class Terminal(io.BytesIO):
    """After the end of its input, it would wait for more."""

    has_ended = False

    def read(self, n):
        assert not self.has_ended
        data = super().read(n)
        self.has_ended = len(data) < n
        return data

    def readinto(self, buffer):
        assert not self.has_ended
        return super().readinto(buffer)


@pytest.mark.parametrize("n_bytes", [0, 99, 100, 101, 100_000])
def test_the_reader_gets_every_byte(n_bytes, monkeypatch):
    data = random.Random(0).randbytes(n_bytes)
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(Terminal(data)))
    with ExitStack() as stack:
        assert peek("-", 100, stack) == data[:100]
        with open_input("-") as file:
            assert file.read(n_bytes + 1) == data
    with open_input("-") as file:
        assert file is sys.stdin.buffer
        assert not file.closed
