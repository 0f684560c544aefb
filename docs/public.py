"""Which modules and names are public, and which page of the reference describes them.

Everything that the manual or an example imports is public, and so is every released path.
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
    "python.md": Page("Python API", {"": ALL, "cli": "main"}),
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
    "python-traces.md": Page(
        "Python API: Order, clocks and metrics",
        {
            "order": ALL,
            "order.edges": "Edges",
            "order.relations": "Relation",
            "order.skew": ALL,
            "order.critical": ALL,
            "metrics": ALL,
            "parallelism": "",
            "table.mixed": "Mixed",
            "ingest": "",
            "ingest.mapping": "read_names renamed",
        },
    ),
    "python-checks.md": Page(
        "Python API: Histories and single checks",
        {
            "history": ALL,
            "check.consistency": "Budget decide",
            "check.causality": "judge",
            "check.log": "judge",
            "check.concurrency.deadlock": "judge",
            "check.concurrency.race": "judge",
            "pipeline": "Threads check convert draw read read_mixed",
        },
    ),
    "python-machines.md": Page(
        "Python API: Machines and meta-tracing",
        {
            "machines.turing": ALL,
            "runtime.turing": "TuringMachineTracer",
            "machines.deciders": ALL,
            "machines.deciders.certificates": (
                "BackwardReasoning Bouncer Cycle Halves Neighbourhoods TranslatedCycle"
            ),
            "machines.universal": ALL,
            "machines.pram": ALL,
            "emit.meta": ALL,
            "emit.meta.self_reference": "Described Refutation Refuted refute",
        },
    ),
    "python-processes.md": Page(
        "Python API: Process algebra",
        {
            "processes": ALL,
            "topics.processes.cspm.script": "Script",
            "topics.processes.lts.columns": "Lts",
            "topics.processes.refinement.checks": (
                "deadlock_free deterministic divergence_free has_trace refines"
            ),
        },
    ),
    "python-protocols.md": Page(
        "Python API: Protocols and nodes",
        {
            "protocols": ALL,
            "protocols.paxos.synod": "Accept Accepted Nack Prepare Promise",
            "runtime.nodes": ALL,
            "runtime.nodes.addresses": "Address LOOPBACK",
            "runtime.nodes.proxy": "Proxy",
            "experiments.cap.measures": "measured",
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
