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

An entry is [next state, what is written, L or R]. Every scalar is a text: `no` is the name of a
state, and 1 that of a symbol. Nothing is constructed from tags; an alias stands for what its
anchor names. Refuses to know files.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Any, Final, NamedTuple

from spanproof.errors import LimitError, TraceError, suggestion
from spanproof.topics.machines.turing.machine import ENTRIES_MAX, Machine, Transition

CHARACTERS_MAX: Final = 2**21  # some seconds of parsing
_DEPTH_MAX: Final = 4
_LISTS: Final = ("states", "input_alphabet", "tape_alphabet")
_NAMES: Final = ("blank", "start", "accept", "reject", "halt")
_NEEDED: Final = (*_LISTS, "start", "delta")
_HINT: Final = "a table is laid out as `spanproof run turing --help` shows"


def parse(text: str) -> Machine:
    """The machine that a table describes.

    Raises TraceError with the line, and with the field where the table is no machine; LimitError
    for a text that is too long.
    """
    if len(text) > CHARACTERS_MAX:
        raise LimitError(f"a table of {len(text):,} characters", "", f"at most {CHARACTERS_MAX:,}")
    fields = dict(_pairs(_nodes(text), "the table"))
    for name, node in fields.items():
        if name not in (*_LISTS, *_NAMES, "delta"):
            raise TraceError(
                f"there is no field {name!r}",
                f"line {node.line}",
                suggestion(name, (*_LISTS, *_NAMES, "delta"), _HINT),
            )
    for name in _NEEDED:
        if name not in fields:
            raise TraceError("it is missing", name, _HINT)
    lists = {name: tuple(_texts(fields[name], name)) for name in _LISTS}
    if "#" in lists["tape_alphabet"] and (lost := re.search(r"(?m)^[ \t]*#[ \t]*:", text)):
        place = "line " + str(text.count("\n", 0, lost.start()) + 1)
        raise TraceError("YAML takes this entry for a comment", place, 'write "#" in quotes')
    names = {name: _text(fields[name], name) for name in _NAMES if name in fields}
    return Machine(delta=dict(_entries(fields["delta"])), **lists, **names)  # type: ignore[arg-type] # mypy mixes the two up


class _Node(NamedTuple):
    """What stands in a text: a name, a list, or a mapping, its keys and values by turns."""

    kind: str
    line: int
    text: str = ""
    parts: Sequence[_Node] = ()


def _nodes(text: str) -> _Node:
    import yaml

    events = yaml.parse(text, Loader=getattr(yaml, "CBaseLoader", yaml.BaseLoader))
    try:
        next(events)
        if isinstance(next(events), yaml.StreamEndEvent):
            raise TraceError("the table is empty", "", _HINT)
        table = _node(next(events), events, 0, {})
        for event in events:
            if isinstance(event, yaml.NodeEvent) and getattr(event, "value", None) != "":
                place = f"line {event.start_mark.line + 1}"
                raise TraceError("a second document", place, "give each machine its own file")
        return table  # noqa: TRY300 - the parser runs as the events are read
    except yaml.MarkedYAMLError as error:
        mark = error.problem_mark or error.context_mark
        place = f"line {mark.line + 1}" if mark else ""
        raise TraceError(f"invalid YAML: {error.problem or error.context}", place, _HINT) from None
    except (yaml.YAMLError, UnicodeError) as error:
        raise TraceError(f"invalid YAML: {str(error).splitlines()[0]}", "", _HINT) from None


def _node(event: Any, events: Iterator[Any], depth: int, anchors: dict[str, _Node]) -> _Node:
    """The node that an event begins. Depth is bounded as it is read: it makes parsers slow."""
    import yaml

    line = event.start_mark.line + 1
    if isinstance(event, yaml.AliasEvent) and event.anchor in anchors:
        return anchors[event.anchor]
    if isinstance(event, yaml.ScalarEvent):
        node = _Node("name", line, event.value)
    elif depth > _DEPTH_MAX or isinstance(event, yaml.AliasEvent):
        raise TraceError("this structure does not describe a machine", f"line {line}", _HINT)
    else:
        kind = "list" if isinstance(event, yaml.SequenceStartEvent) else "mapping"
        parts = []
        while not isinstance(inner := next(events), yaml.CollectionEndEvent):
            parts.append(_node(inner, events, depth + 1, anchors))
        node = _Node(kind, line, "", parts)
    if event.anchor:
        anchors[event.anchor] = node
    return node


def _entries(delta: _Node) -> Iterator[tuple[tuple[str, str], Transition]]:
    if sum(len(row.parts) for row in delta.parts) > 2 * ENTRIES_MAX:  # aliases repeat rows
        raise LimitError("delta has too many entries", "", f"at most {ENTRIES_MAX:,}")
    for state, row in _pairs(delta, "delta"):
        for symbol, entry in _pairs(row, f"delta.{state}"):
            place = f"delta.{state}.{symbol}"
            found = tuple(_texts(entry, place))
            if len(found) != 3:
                raise TraceError(
                    f"{place} has {len(found)} parts",
                    f"line {entry.line}",
                    "[next state, written, L or R]",
                )
            yield (state, symbol), Transition(*found)


def _pairs(node: _Node, what: str) -> Iterator[tuple[str, _Node]]:
    if node.kind != "mapping":
        raise TraceError(f"{what} is a {node.kind}, not a mapping", f"line {node.line}", _HINT)
    seen = set()
    for key, value in zip(node.parts[::2], node.parts[1::2], strict=True):
        name = _text(key, f"a name in {what}")
        if name in seen:
            raise TraceError(
                f"{name!r} appears twice in {what}", f"line {key.line}", "name each once"
            )
        seen.add(name)
        yield name, value


def _texts(node: _Node, what: str) -> Iterator[str]:
    if node.kind != "list":
        raise TraceError(f"{what} is not a list", f"line {node.line}", "write [a, b]")
    return (_text(part, f"a part of {what}") for part in node.parts)


def _text(node: _Node, what: str) -> str:
    if node.kind != "name":
        raise TraceError(f"{what} is not a name", f"line {node.line}", _HINT)
    return node.text


def print_table(machine: Machine) -> str:
    """The machine as a table; read again it is the same machine."""
    rows = [f"{name}: [{', '.join(map(_scalar, getattr(machine, name)))}]" for name in _LISTS]
    named = {name: getattr(machine, name) for name in _NAMES}
    rows += [f"{name}: {_scalar(value)}" for name, value in named.items() if value is not None]
    rows.append("delta:" if machine.delta else "delta: {}")
    entries: dict[str, list[str]] = {}
    for (state, symbol), found in machine.delta.items():
        to = ", ".join(map(_scalar, found))
        entries.setdefault(state, []).append(f"    {_scalar(symbol)}: [{to}]")
    for state, told in entries.items():
        rows += [f"  {_scalar(state)}:", *told]
    return "\n".join(rows) + "\n"


def _scalar(text: str) -> str:
    """A name as it is, or quoted where YAML would take it for something else."""
    if text.isascii() and text.replace("_", "").replace("-", "a").isalnum() and text[0] != "-":
        return text
    if text == "_":
        return text
    return '"' + "".join(map(_character, text)) + '"'


def _character(c: str) -> str:
    return c if c.isprintable() and c not in '"\\' else f"\\U{ord(c):08X}"
