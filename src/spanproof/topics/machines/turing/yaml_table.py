"""The YAML table of a machine: names of one's own, an input alphabet, accepting and rejecting.

    states: [even, odd, yes, no]
    input_alphabet: [1]
    tape_alphabet: [1, _]
    blank: _
    start: even
    accept: yes
    reject: no
    delta:
      even: {1: [odd, 1, R], _: [yes, _, R]}
      odd: {1: [even, 1, R], _: [no, _, R]}

An entry is [next state, what is written, L or R]. Refuses to know files.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Final

from spanproof.errors import LimitError, TraceError, suggestion
from spanproof.topics.machines.turing.machine import ENTRIES_MAX, Machine, Transition
from spanproof.topics.machines.turing.yaml_nodes import (
    HINT,
    Node,
    read_name,
    read_pairs,
)

_LISTS: Final = ("states", "input_alphabet", "tape_alphabet")
_NAMES: Final = ("blank", "start", "accept", "reject", "halt")
_NEEDED: Final = (*_LISTS, "start", "delta")


def read_machine(fields: Mapping[str, Node], text: str) -> Machine:
    """Return the machine that a table describes, from the parsed fields of its text.

    Raises TraceError with the line, and with the field where the table is no machine.
    """
    for name, node in fields.items():
        if name not in (*_LISTS, *_NAMES, "delta"):
            raise TraceError(
                f"there is no field {name!r}",
                f"line {node.line}",
                suggestion(name, (*_LISTS, *_NAMES, "delta"), HINT),
            )
    for name in _NEEDED:
        if name not in fields:
            raise TraceError("it is missing", name, HINT)
    lists = {name: tuple(_texts(fields[name], name)) for name in _LISTS}
    if "#" in lists["tape_alphabet"] and (lost := re.search(r"(?m)^[ \t]*#[ \t]*:", text)):
        place = "line " + str(text.count("\n", 0, lost.start()) + 1)
        raise TraceError("YAML takes this entry for a comment", place, 'write "#" in quotes')
    names = {name: read_name(fields[name], name) for name in _NAMES if name in fields}
    return Machine(delta=dict(_entries(fields["delta"])), **lists, **names)  # type: ignore[arg-type] # mypy mixes the two up


def _entries(delta: Node) -> Iterator[tuple[tuple[str, str], Transition]]:
    if sum(len(row.parts) for row in delta.parts) > 2 * ENTRIES_MAX:  # aliases repeat rows
        raise LimitError("delta has too many entries", "", f"at most {ENTRIES_MAX:,}")
    for state, row in read_pairs(delta, "delta"):
        for symbol, entry in read_pairs(row, f"delta.{state}"):
            place = f"delta.{state}.{symbol}"
            found = tuple(_texts(entry, place))
            if len(found) != 3:
                raise TraceError(
                    f"{place} has {len(found)} parts",
                    f"line {entry.line}",
                    "[next state, written, L or R]",
                )
            yield (state, symbol), Transition(*found)


def _texts(node: Node, what: str) -> Iterator[str]:
    if node.kind != "list":
        raise TraceError(f"{what} is not a list", f"line {node.line}", "write [a, b]")
    return (read_name(part, f"a part of {what}") for part in node.parts)
