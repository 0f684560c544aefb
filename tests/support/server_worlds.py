"""Simulated servers, with and without a limit on their work. Times are in milliseconds."""

from __future__ import annotations

import heapq
import random
from itertools import count

from tests.support.field_worlds import CLIENT, INTERNAL, MS, SERVER, T0, World, host

SHAPES = ("span", "span if full", "span alone", "gap", "shared pool", "middleware", "workers")
LOADS = ("open", "closed", "bursts", "paced")
LENGTHS = (
    lambda draw: draw.uniform(0.995, 1.005),
    lambda draw: draw.uniform(0.7, 1.3),
    lambda draw: draw.lognormvariate(0, 0.5),
    lambda draw: draw.expovariate(1) + 0.05,
)


def name_service(seed):
    return "".join(chr(ord("a") + int(digit)) for digit in str(seed))


class Servers(World):
    """Each seed adds a service of its own."""

    def add(self, on, name, kind, start, end, parent=None):
        return self.span(on, name, kind, T0 + int(start * MS), T0 + int(end * MS), parent)

    def add_slots(self, seed, shape, load, k, *, is_limited=True, step_ms=0, hold_ms=100, n=120):
        """The load exceeds k slots. Before it asks for one, a request works for `step_ms`."""
        draw = random.Random(seed)
        on = host(name_service(seed), rounds=draw.random() < 0.3)
        caller, free, at = host(f"{on.service}-client"), [0.0] * (k if is_limited else n), 0.0
        clients = [draw.uniform(0, 50) for _ in range(k * draw.choice((2, 3, 5)))]
        hold, step = draw.choice(LENGTHS), draw.choice(LENGTHS)
        for nth in range(n):
            at = {
                "open": at + draw.expovariate(k / 65),
                "closed": min(clients),
                "bursts": at + draw.random() + 1500 * (nth % (5 * k) == 0),
                "paced": at + 50 / k + draw.uniform(-0.1, 0.1),
            }[load]
            granted = max(at + step_ms * step(draw), min(free)) + draw.uniform(0.05, 0.5)
            end = free[free.index(min(free))] = granted + hold_ms * hold(draw)
            clients[clients.index(min(clients))] = end + 2
            self._add_request(on, caller, shape, draw.choice("abc"), (at, granted, end))

    def _add_request(self, on, caller, shape, page, times):
        at, granted, end = times
        if shape == "workers":
            call = self.add(caller, "GET", CLIENT, at, end + 1)
            self.add(on, f"GET /{page}", SERVER, granted, end, call)
            return
        after = 0.1 if shape == "span alone" else 1
        request = self.add(on, f"GET /{page}", SERVER, at - 0.1, end + after)
        if shape.startswith("span") and (shape != "span if full" or granted > at + 1):
            self.add(on, "step", INTERNAL, at, granted, request)
        if shape != "span alone":
            name = f"work {page}" if shape in ("shared pool", "middleware") else "work"
            self.add(
                on, name, CLIENT if shape == "shared pool" else INTERNAL, granted, end, request
            )

    def add_loop(self, seed, clients, blocker):
        """An event loop without traced clients. `blocker` is "/slow", "timer" or None."""
        draw, on = random.Random(seed), host(name_service(seed))
        slow, quick = draw.choice((200, 450, 900)), draw.choice((3, 20, 60))
        pause, events, order, now = slow / draw.choice((3, 5, 10)), [], count(), 0.0
        n_fetched, until = draw.choice((2, 3, 6)), 100 * slow

        def plan(at, *what):
            heapq.heappush(events, (at, next(order), *what))

        def pick():
            return "/slow" if draw.random() < pause / slow / 4 else draw.choice(("/a", "/b", "/c"))

        n_clients = {"closed": 8, "pages of several": 3}.get(clients, 1)
        think, due = pause * n_clients, 0.0
        if clients in ("open", "paced", "bursts"):
            for nth in range(int(until / pause)):
                gaps = {"paced": pause, "bursts": 8 * pause * (nth % 8 == 0) + 0.2}
                due += gaps.get(clients, draw.expovariate(1 / pause))
                plan(due, pick(), None, False)
        else:
            for _ in range(n_clients):
                plan(draw.random(), pick(), None, True)
        for at in range(slow, until, 5 * slow) if blocker == "timer" else ():
            plan(at, "timer", None, False)
        while events and now < until:
            at, _, path, start, has_next = heapq.heappop(events)
            now = max(now, at) + 0.2
            if path == blocker:
                start, now = now, now + slow * draw.uniform(0.9, 1.1)
            if start is None:
                length = slow if path == "/slow" else quick
                plan(now + length * draw.uniform(0.7, 1.3), path, now, has_next)
                continue
            if path != "timer":
                self.add(on, f"GET {path}", SERVER, start, now)
            is_page = clients.startswith("pages") and path == "/slow"
            for nth in range(n_fetched * is_page):
                if clients != "pages with a cache" or draw.random() < 0.7:
                    folder = "/static" * (clients == "pages with a cache")
                    plan(now + 5, f"{folder}/{'abc'[nth % 3]}", None, False)
            if has_next:
                due += pause
                later = now + draw.expovariate(1 / think) + 2 * quick * is_page
                plan(
                    {"sequential": now, "catching up": due}.get(clients, later), pick(), None, True
                )
