"""Small requests with a retry storm or an N+1 loop."""

from __future__ import annotations

from tests.support.field_worlds import CLIENT, SERVER, host
from tests.support.request_worlds import Script, asks

WEB = host("web")
AUTHOR, COVER = "SELECT a FROM authors WHERE id = %s", "SELECT b FROM covers WHERE id = %s"


def storms(*places, seed=0):
    """Each is (the route, the host that it retries)."""
    world = Script(seed)
    for route, callee in places:
        entry = world.add(WEB, f"GET {route}", SERVER, 0, 99)
        for start in range(6):
            world.add(WEB, "GET", CLIENT, start, 1, entry, asks(f"{callee}/", 503))
    return world


def loop(*statements, world=None, route="/books"):
    world = world or Script()
    entry = world.add(WEB, f"GET {route}", SERVER, 0, 99)
    for nth, statement in enumerate(statements * 12):
        line = {"code.file.path": "app/views.py", "code.line.number": len(statement)}
        world.add(WEB, "SELECT", CLIENT, nth, 1, entry, {"db.statement": statement} | line)
    return world
