"""The YAML of a machine as nodes with their lines. Refuses to know its fields.

Every scalar is a text: `no` is the name of a state, and 1 that of a symbol. Nothing is constructed
from tags; an alias stands for what its anchor names.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, Final, NamedTuple

from spanproof.errors import LimitError, TraceError

CHARACTERS_MAX: Final = 2**21  # some seconds of parsing
HINT: Final = "a table is laid out as `spanproof run turing --help` shows"
_DEPTH_MAX: Final = 4
_NULLS: Final = ("", "~", "null", "Null", "NULL")


class Node(NamedTuple):
    """What stands in a text: a name, a list, or a mapping, its keys and values by turns."""

    kind: str
    line: int
    text: str = ""
    parts: Sequence[Node] = ()
    is_null: bool = False


def parse_fields(text: str) -> dict[str, Node]:
    """The mapping at the top. Raises TraceError with the line, and LimitError for a long text."""
    if len(text) > CHARACTERS_MAX:
        raise LimitError(f"a table of {len(text):,} characters", "", f"at most {CHARACTERS_MAX:,}")
    return dict(read_pairs(_nodes(text), "the table"))


def _nodes(text: str) -> Node:
    import yaml

    from spanproof.guards.yaml_events import hint_at_stray, parse_events

    events = parse_events(text)
    try:
        next(events)
        if isinstance(next(events), yaml.StreamEndEvent):
            raise TraceError("the table is empty", "", HINT)
        table = _node(next(events), events, 0, {})
        for event in events:
            if isinstance(event, yaml.NodeEvent) and getattr(event, "value", None) != "":
                place = f"line {event.start_mark.line + 1}"
                raise TraceError("a second document", place, "give each machine its own file")
        return table  # noqa: TRY300 - the parser runs as the events are read
    except yaml.MarkedYAMLError as error:
        place, hint = f"line {error.problem_mark.line + 1}", hint_at_stray(error, text) or HINT
        raise TraceError(f"invalid YAML: {error.problem or error.context}", place, hint) from None
    except (yaml.YAMLError, UnicodeError) as error:
        raise TraceError(f"invalid YAML: {str(error).splitlines()[0]}", "", HINT) from None


def _node(event: Any, events: Iterator[Any], depth: int, anchors: dict[str, Node]) -> Node:
    """The node that an event begins. Depth is bounded as it is read: it makes parsers slow."""
    import yaml

    line = event.start_mark.line + 1
    if isinstance(event, yaml.AliasEvent) and event.anchor in anchors:
        return anchors[event.anchor]
    if isinstance(event, yaml.ScalarEvent):
        node = Node("name", line, event.value, is_null=event.value in _NULLS and not event.style)
    elif depth > _DEPTH_MAX or isinstance(event, yaml.AliasEvent):
        raise TraceError("this structure does not describe a machine", f"line {line}", HINT)
    else:
        kind = "list" if isinstance(event, yaml.SequenceStartEvent) else "mapping"
        parts = []
        while not isinstance(inner := next(events), yaml.CollectionEndEvent):
            parts.append(_node(inner, events, depth + 1, anchors))
        node = Node(kind, line, "", parts)
    if event.anchor:
        anchors[event.anchor] = node
    return node


def read_pairs(node: Node, what: str) -> Iterator[tuple[str, Node]]:
    if node.kind != "mapping":
        raise TraceError(f"{what} is a {node.kind}, not a mapping", f"line {node.line}", HINT)
    seen = set()
    for key, value in zip(node.parts[::2], node.parts[1::2], strict=True):
        name = read_name(key, f"a name in {what}")
        if name in seen:
            raise TraceError(
                f"{name!r} appears twice in {what}", f"line {key.line}", "name each once"
            )
        seen.add(name)
        yield name, value


def read_name(node: Node, what: str) -> str:
    if node.kind != "name":
        raise TraceError(f"{what} is not a name", f"line {node.line}", HINT)
    return node.text
