"""The state machine that Raft and Multi-Paxos replicate: keys and values, with client sessions.

A command is ("put", client, number, key, value), ("get", client, number, key) or ("cas", client,
number, key, expected, new), which answers what it found. A key that nobody wrote holds 0. A client
that hears nothing asks again, so a write may be in the log twice; its session lets it run once
(Ongaro 2014, 6.3). CRDTs take the other requests of `READ_AFTER`, in the shapes of put and get.
"""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any, Final

from spanproof.protocols.node import Effects, Request, Settings
from spanproof.protocols.protocol import View

NOOP: Final = ("no-op",)
_N_CLIENTS: Final = 8
KEYS: Final = "xxy"
COMMANDS: Final = ("put", "get", "cas")
READ_AFTER: Final = {"put": "get", "add": "count", "insert": "members"}  # an update: its read
LAST: Final = -1  # the client that reads once all has settled
Image = tuple[tuple[tuple[Any, Any], ...], tuple[tuple[Any, tuple[int, Any]], ...]]


class Store:
    def __init__(self, image: Image = ((), ())) -> None:
        self.data, self.sessions = dict(image[0]), dict(image[1])

    def image(self) -> Image:
        return tuple(sorted(self.data.items())), tuple(sorted(self.sessions.items()))

    def read(self, command: Request) -> Hashable:
        return self.data.get(command[3], 0)

    def apply(self, io: Effects, command: Request, waiting: set[Request]) -> None:
        """Run a command, and answer it if its client waits here. One that was overtaken by a later
        write of its client is dropped: that client has given up."""
        result = None
        if command[0] in ("put", "cas"):
            client, number, key = command[1:4]
            last, result = self.sessions.get(client, (-1, None))
            if number > last:
                result = None if command[0] == "put" else self.read(command)
                if command[0] == "put" or result == command[4]:
                    self.data[key] = command[-1]
                self.sessions[client] = (number, result)
            elif number < last:
                waiting.discard(command)
        elif command[0] == "get":
            result = self.read(command)
        if command in waiting:
            waiting.remove(command)
            io.output(command, result)


def put(view: View) -> Request:
    """A write of a value that no other has."""
    n = len(view.asked) + 1
    return ("put", n % _N_CLIENTS, n, view.one_of(KEYS), n)


def operation(view: View) -> Request:
    """A write, a read, or a recent write once more."""
    n, choice = len(view.asked) + 1, view.draw(5)
    if choice == 0 and (writes := [asked for asked in view.asked[-6:] if asked[0] == "put"]):
        return view.one_of(writes)
    return put(view) if choice < 3 else ("get", n % _N_CLIENTS, n, view.one_of(KEYS))


def lease_assumption(settings: Settings) -> list[str]:
    """What reads from a leader's own store rest on."""
    said = f"lease reads assume that clocks never jump and drift by at most {settings.drift:.0%}"
    return [said] if settings.reads == "lease" else []
