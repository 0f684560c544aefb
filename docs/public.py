"""Which modules and names are public, and which page of the reference describes them.

Everything that the manual or an example imports is public, with the types that go with it.
tests/whole/test_reference.py checks this table against them.
A module's names are its `__all__`, unless they are listed here.
"""

from __future__ import annotations

from importlib import import_module
from typing import Final, NamedTuple

ALL: Final = None


class Page(NamedTuple):
    """Its title, and its modules (below `spanproof`) with their names."""

    title: str
    modules: dict[str, str | None]


PAGES: Final = {
    "python.md": Page(
        "Python API",
        {
            "": ALL,
            "cli": "main",
            "history": "NIL History Operation Outcome history_of",
            "metrics": ALL,
            "ingest.mapping": ALL,
        },
    ),
    "python-testing.md": Page("Python API: pytest", {"testing": ALL}),
    "python-recording.md": Page(
        "Python API: Threads and tasks",
        {"runtime.locks": ALL, "runtime.aio": ALL, "runtime.parallel": ALL, "emit": ALL},
    ),
    "python-messages.md": Page(
        "Python API: Channels and actors",
        {
            "runtime.channels": ALL,
            "runtime.channels.threads": ALL,
            "runtime.pi": ALL,
            "runtime.actors": ALL,
        },
    ),
    "python-runtime.md": Page(
        "Python API: Runtime and framework classes",
        {"runtime": ALL, "framework": ALL},
    ),
    "python-machines.md": Page(
        "Python API: Machines and meta-tracing",
        {
            "machines.turing": ALL,
            "runtime.turing": ALL,
            "machines.deciders": ALL,
            "machines.deciders.certificates": ALL,
            "machines.pram": ALL,
            "emit.meta": ALL,
            "emit.meta.self_reference": ALL,
        },
    ),
    "python-processes.md": Page("Python API: Process algebra", {"processes": ALL}),
    "python-protocols.md": Page(
        "Python API: Protocols and nodes",
        {
            "protocols": ALL,
            "protocols.paxos.synod": "Accept Accepted Nack Prepare Promise",
            "runtime.nodes": ALL,
            "runtime.nodes.addresses": "Address LOOPBACK",
            "runtime.nodes.proxy": "Proxy",
        },
    ),
}


def modules(page: str) -> dict[str, list[str]]:
    """The public names of that page, by the path that they are imported from."""
    found = {}
    for below, listed in PAGES[page].modules.items():
        path = f"spanproof.{below}".rstrip(".")
        found[path] = list(import_module(path).__all__) if listed is ALL else listed.split()
    return found
