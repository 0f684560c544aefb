"""YAML or JSON as values that know their line, resolved as the Collector's `confmap` does.

Aliases and `<<` are followed, `a::b` keys nest, and `${env:NAME:-default}` takes a value that the
caller gives or else its default. No other file and no real environment variable is ever read.
"""

from __future__ import annotations

import math
import re
from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

import yaml

from spanproof.findings.printable import printable
from spanproof.guards.yaml_events import hint_at_stray, parse_events
from spanproof.topics.processes.lts.sources import ModelError

_DEPTH_MAX: Final = 80
_VALUES_MAX: Final = 300_000  # with aliases written out; 100 characters count as one more
_NULLS: Final = ("", "~", "null", "Null", "NULL")
_VARIABLE: Final = re.compile(  # a default needs the scheme
    r"\$\$|\$\{(?:env:|(?=\w+\}))([A-Za-z_]\w*)(?::-([^${}]*))?\}"
)
_RENDER: Final = "if this is a template, render it first: helm template … | spanproof collector -"


class Place(NamedTuple):
    path: str
    line: int

    def __str__(self) -> str:
        return f"{self.path}:{self.line}"

    def error(self, found: str, hint: str = "") -> ModelError:
        return ModelError(printable(found, 400), str(self.line), printable(hint, 400), self.path)


class Node(NamedTuple):
    """A value. In a mapping its place is that of its key."""

    value: str | list[Node] | dict[str, Node] | None
    place: Place
    defaulted: str = ""  # the text as written, if a variable in it took its default
    quoted: bool = False
    written: str = ""  # the text before its variables were replaced

    @property
    def unresolved(self) -> bool:
        """Whether the value comes from a variable or a file that we do not have."""
        return isinstance(self.value, str) and "${" in self.value

    @property
    def fields(self) -> dict[str, Node]:
        """The entries, if it is a mapping."""
        return self.value if isinstance(self.value, dict) else {}

    @property
    def entries(self) -> list[Node]:
        """The items, if it is a list."""
        return self.value if isinstance(self.value, list) else []

    @property
    def word(self) -> str:
        """The text, if it is a single value."""
        return self.value.strip() if isinstance(self.value, str) else ""

    @property
    def is_true(self) -> bool:
        return self.word.lower() == "true"

    @property
    def is_zero(self) -> bool:
        """Whether it is the number or the duration 0."""
        return bool(re.fullmatch(r"0[0.]*[a-zµμ]*", self.word))

    def number(self, default: float) -> float:
        """NaN if it is no number that Go can hold, so that no comparison with it holds."""
        try:
            found = default if self.value is None else float(self.word)
        except ValueError:
            return math.nan
        return found if abs(found) <= 2**64 else math.nan

    def texts(self) -> Iterator[Node]:
        """The single values at any depth."""
        if isinstance(self.value, str):
            yield self
        for part in (*self.entries, *self.fields.values()):
            yield from part.texts()

    def at(self, *keys: str) -> Node:
        """The value under these keys; null if there is none, unresolved if a parent is."""
        node = self
        for key in keys:
            if not node.unresolved:
                node = node.fields.get(key, Node(None, node.place))
        return node

    def mapping(self, what: str) -> dict[str, Node]:
        if isinstance(self.value, str | list):
            raise self._mistaken(what, "a mapping")
        return self.fields

    def items(self, what: str) -> list[Node]:
        """A list. The Collector also takes text with commas for one."""
        if isinstance(self.value, dict) or self.unresolved:
            raise self._mistaken(what, "a list")
        if isinstance(self.value, str):
            return [Node(part, self.place) for part in self.value.split(",") if part]
        return self.value or []

    def text(self, what: str) -> str:
        if not isinstance(self.value, str) or self.unresolved:
            raise self._mistaken(what, "a single value")
        return self.value.strip()

    def _mistaken(self, what: str, shape: str) -> ModelError:
        if self.unresolved:
            return self.place.error(
                f"{what} depends on {self.value}, which spanproof does not read",
                "give variables with --env NAME=VALUE and other files with --merge FILE",
            )
        return self.place.error(f"{what} must be {shape}", "check the indentation")


def documents(text: str, start: Place) -> list[Node]:
    """The documents of a text that begins at `start`. Raises ModelError."""
    try:
        events = parse_events(text)
        reader = _Reader(events, start)
        return [reader.node(event, 0) for event in events if isinstance(event, yaml.NodeEvent)]
    except yaml.MarkedYAMLError as error:
        place = Place(start.path, start.line + error.problem_mark.line)
        hint = _RENDER if "{{" in text else hint_at_stray(error, text)
        raise place.error(f"not YAML: {error.problem}", hint) from None
    except (yaml.YAMLError, UnicodeError):
        raise start.error("not YAML: the file holds binary data or control characters") from None


class _Reader:
    """Builds nodes from the parser's events, and stops early at bombs and deep nesting."""

    def __init__(self, events: Iterator[Any], start: Place) -> None:
        self._events, self._start = events, start
        self._anchors: dict[str, tuple[Node, int]] = {}
        self._n_values = 0

    def node(self, event: Any, depth: int) -> Node:
        place = Place(self._start.path, self._start.line + event.start_mark.line)
        _check_depth(depth, place)
        before = self._n_values
        if before > _VALUES_MAX:
            raise place.error(f"more than {_VALUES_MAX:,} values, counting what aliases repeat")
        if isinstance(event, yaml.AliasEvent):
            if event.anchor not in self._anchors:
                raise place.error(f"no complete anchor &{event.anchor} comes before this alias")
            node, size = self._anchors[event.anchor]
            self._n_values += size
            return node
        self._n_values += 1
        if isinstance(event, yaml.ScalarEvent):
            self._n_values += len(event.value) // 100
            value = None if event.value in _NULLS and not event.style else event.value
            node = Node(value, place, quoted=bool(event.style))
        else:
            parts = []
            while not isinstance(inner := next(self._events), yaml.CollectionEndEvent):
                parts.append(self.node(inner, depth + 1))
            is_list = isinstance(event, yaml.SequenceStartEvent)
            node = Node(parts if is_list else _paired(parts), place)
        if event.anchor:
            self._anchors[event.anchor] = node, self._n_values - before
        return node


def _paired(parts: list[Node]) -> dict[str, Node]:
    own: dict[str, Node] = {}
    inherited: list[Node] = []
    for key, value in zip(parts[::2], parts[1::2], strict=True):
        if isinstance(key.value, list | dict):
            raise key.place.error("a key must be a name", _RENDER)
        if (name := key.value or "") == "<<":
            inherited += value.value if isinstance(value.value, list) else [value]
        elif name in own:
            raise key.place.error(f"the key {name} is already set in line {own[name].place.line}")
        else:
            own[name] = value._replace(place=key.place)
    for parent in inherited:
        for name, value in parent.mapping("the value of <<").items():
            own.setdefault(name, value)
    return own


def _check_depth(depth: int, place: Place) -> None:
    if depth > _DEPTH_MAX:
        raise place.error(f"values are nested more than {_DEPTH_MAX} levels deep")


def resolved(node: Node, variables: Mapping[str, str], depth: int = 0) -> Node:
    """With `::` keys nested and variables replaced."""
    _check_depth(depth, node.place)
    if isinstance(node.value, list):
        return Node([resolved(item, variables, depth + 1) for item in node.value], node.place)
    if not isinstance(node.value, dict):
        text = node.value or ""
        return _substituted(text, node.place, variables) if "$" in text else node
    layers = [Node({}, node.place)]
    for key, value in node.value.items():
        path = key.split("::")
        layer = resolved(value, variables, depth + len(path))
        for name in reversed(path):
            layer = Node({name: layer}, value.place)
        layers.append(layer)
    return Node(merged(layers).value, node.place)


def _substituted(text: str, place: Place, variables: Mapping[str, str]) -> Node:
    def value(found: re.Match[str]) -> str:
        return variables.get(found[1], found[0] if found[2] is None else found[2])

    new = _VARIABLE.sub(value, text)
    defaulted = any(m[2] is not None and m[1] not in variables for m in _VARIABLE.finditer(text))
    node = Node(new, place, text if defaulted else "", written=text)
    if _VARIABLE.fullmatch(text) and "*" not in new:  # a whole value is YAML; no aliases here
        try:
            parsed = documents(new, place)
        except ModelError:
            return node
        return node._replace(value=parsed[0].value if parsed else None)
    return node


def merged(layers: list[Node]) -> Node:
    """Later layers over earlier ones: mappings merge by key, anything else replaces."""
    if len(layers) == 1 or not isinstance(layers[-1].value, dict):
        return layers[-1]
    stacks: dict[str, list[Node]] = {}
    for layer in layers:
        if not isinstance(layer.value, dict):
            stacks.clear()
        for key, value in layer.fields.items():
            stacks.setdefault(key, []).append(value)
    return Node({key: merged(stack) for key, stack in stacks.items()}, layers[-1].place)
