"""The pages of the Python API: what each public module is for, and its names.

The committed pages only list the names. The site shows their signatures and docstrings instead
(site/python_entries.py).
"""

from __future__ import annotations

import inspect
import textwrap
from collections.abc import Callable
from typing import Final

import public
import wording
from cells import code, table

PURPOSES: Final = {
    "": "Read, check, convert and draw traces. Each name is imported when it is first used. See "
    "[the Python page](../python.md) for examples.",
    "cli": "Run any [command](commands.md) without starting a process.",
    "testing": (
        "The types of [the pytest plugin](../pytest.md)'s fixture, and the assertion that "
        "[tests a race](../test-a-race.md)."
    ),
    "runtime.locks": "Traced replacements for the locks, conditions and other primitives of "
    "`threading`. Each operation records a span. See [races and deadlocks](../races.md).",
    "runtime.aio": "Traced replacements for the synchronisation primitives of `asyncio`.",
    "runtime.parallel": "Run tasks in parallel, trace them, and measure the speed-up. See "
    "[scaling](../scaling.md).",
    "emit": "Record spans inside your program, with little overhead. See "
    "[the Recorder](../recorder.md).",
    "runtime.channels": "Traced rendezvous, buffered, unbounded and broadcast channels for asyncio "
    "tasks. See [channels and actors](../channels-actors.md).",
    "runtime.channels.threads": "The same channels for threads. An operation that has to wait "
    "blocks, for at most `timeout` seconds if you give a timeout.",
    "runtime.pi": "Run π-calculus processes as a program, in which channels can be sent over "
    "channels.",
    "runtime.actors": "Actors on asyncio, with supervisors that follow Erlang/OTP.",
    "runtime": "Vector clocks for running programs, and their propagation between processes. See "
    "[causal order](../order.md). The package also re-exports traced locks and other primitives.",
    "framework": "One class for each kind of concurrent or distributed system, as a thin layer "
    "over the runtime and the checks. See [the theory](../theory.md).",
    "metrics": "Aggregate metrics into totals, rates and quantiles. See [metrics](../metrics.md).",
    "ingest.mapping": "Map your own span and attribute names to those of the conventions. See "
    "[configuration](configuration.md).",
    "history": "Histories of operations on shared objects: what each client requested, and the "
    "response that it received. See [consistency](../consistency.md).",
    "machines.turing": "Define, load and run Turing machines. See [machines](../machines.md).",
    "runtime.turing": "Trace a running Turing machine, with a span for each configuration.",
    "machines.deciders": "Try to prove that a Turing machine never halts.",
    "machines.deciders.certificates": "The kinds of proof that a Turing machine never halts when "
    "it starts on a blank tape.",
    "machines.pram": "Simulate a parallel random-access machine (PRAM).",
    "emit.meta": "Trace the operations of a tracer.",
    "emit.meta.self_reference": "Refute a predicate that claims to know what any program will "
    "trace, by running a program on which it is wrong.",
    "processes": "Load a process, then compare, check or minimise it. See "
    "[transition systems](../lts.md).",
    "protocols": "Write consensus, commit, broadcast and replication protocols as state machines. "
    "See [the simulator](../simulate.md).",
    "protocols.paxos.synod": "The messages of single-decree Paxos.",
    "runtime.nodes": "Run a protocol's nodes as real processes, over TCP or under Maelstrom.",
    "runtime.nodes.addresses": "Node addresses: `HOST:PORT`, or only a port for the loopback "
    "interface.",
    "runtime.nodes.proxy": "A TCP proxy that can cut the link between two nodes.",
}


def _listed(_path: str, names: list[str]) -> str:
    return textwrap.fill(f"Names: {', '.join(map(code, names))}.", 100) + "\n"


def page(file: str, describe: Callable[[str, list[str]], str] = _listed) -> str:
    """One page. `describe` is given a module's path and its names."""
    every = [below for each in public.PAGES.values() for below in each.modules]
    wording.require_same(every, PURPOSES, "the modules in python_pages.py")
    text = f"# {public.PAGES[file].title}\n"
    if describe is _listed:
        text += (
            "\nFor signatures and docstrings, use Python's `help`, or build the site with "
            "`./run docs`.\n"
        )
    if "" in public.PAGES[file].modules:
        text += _overview()
    for path, names in public.modules(file).items():
        text += f"\n## {path}\n\n{PURPOSES[path.partition('.')[2]]}\n\n{describe(path, names)}"
    return text


def _overview() -> str:
    from spanproof.recording import Options
    from spanproof.scale.options import Scaling

    rows = (
        (
            f"[{each.title.removeprefix('Python API: ')}]({file})",
            ", ".join(map(code, each.modules)),
        )
        for file, each in public.PAGES.items()
        if "" not in each.modules
    )
    return (
        "\nThis page describes the modules that read and check traces, and the pages below "
        "describe the others.\nA name that is on none of these pages may change in any release.\n\n"
        + table(("page", "modules of `spanproof`"), rows)
        + f"\n## Options\n\n{inspect.getdoc(Options)}\n"
        + f"\n{inspect.getdoc(Scaling)}\n"
    )
