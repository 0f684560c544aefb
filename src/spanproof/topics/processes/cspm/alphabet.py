"""The events of one script: from values to the labels, sets and relations of process terms."""

from __future__ import annotations

from collections.abc import Container
from dataclasses import dataclass
from functools import lru_cache

from spanproof.topics.processes.csp.events import EventSet, Relation, event
from spanproof.topics.processes.cspm import dots, sets
from spanproof.topics.processes.cspm.laziness import Value, Values
from spanproof.topics.processes.cspm.limits import EvaluationError
from spanproof.topics.processes.cspm.values import (
    Set,
    Symbol,
    atoms,
    brief,
    dotted,
    mismatch,
    pair,
    show,
)


def channel_of(value: Value) -> Symbol:
    first = atoms(value)[0]
    if type(first) is not Symbol or not first.is_channel:
        raise EvaluationError(
            f"expected an event, found {brief(value)}",
            "start the event with the name of a declared channel",
        )
    return first


class _Labels(dict[Value, tuple[str]]):
    """The label of each event, in the form that a prefix takes. It is checked on first use."""

    def __init__(self, values: dict[str, Value]) -> None:
        self._values, self._show = values, lru_cache(maxsize=4096)(show)  # of one atom
        self._stem = lru_cache(maxsize=4096)(self._find_stem)

    def __missing__(self, value: Value) -> tuple[str]:
        if type(value) is tuple and type(value[-1]) is int:  # a counter makes one for each state
            text, numbers = self._stem(value[:-1])
            label = f"{text}.{value[-1]}" if value[-1] in numbers else self._checked(value)
        else:
            label = self._checked(value)
        self._values[label] = value
        self[value] = found = (label,)
        return found

    def _checked(self, value: Value) -> str:
        channel, parts = channel_of(value), atoms(value)
        if dots.checked(parts):
            hint = f"{dots.declaration(channel)}; in a set, write {{| {brief(value)} |}}"
            raise EvaluationError(f"{brief(value)} is not a complete event", hint)
        return event(".".join(map(self._show, parts)))

    def _find_stem(self, begun: Values) -> tuple[str, Container[Value]]:
        """The text of the start of an event, and integers that are known to complete it."""
        is_channel = type(begun[0]) is Symbol and begun[0].is_channel
        match is_channel and len(dots.fields(begun[0])) == len(begun) and dots.missing(begun):
            case [frozenset() | sets.Integers() as last]:
                return ".".join(map(self._show, begun)), last
        return "", ()


class Alphabet:
    """Every method checks that it is given events, and raises EvaluationError."""

    def __init__(self) -> None:
        self.channels: dict[Symbol, None] = {}
        self.values: dict[str, Value] = {}  # of every label given out
        self.single = _Labels(self.values)
        self.event_set = lru_cache(maxsize=1024)(self._event_set)
        self.renaming = lru_cache(maxsize=1024)(self._renaming)

    def label(self, value: Value) -> str:
        return self.single[value][0]

    def labels(self, events: Value) -> tuple[str, ...]:
        return tuple(map(self.label, sets.members(events)))

    def _event_set(self, events: Value) -> EventSet:
        if isinstance(events, sets.Integers):
            raise mismatch("a set of events", events)
        return (
            _Infinite(events, self)
            if sets.finite(events) is None
            else frozenset(self.labels(events))
        )

    def _renaming(self, pairs: Value) -> Relation:
        """Each pair stands for all ways to complete both sides alike."""
        found = []
        for old, new in map(pair, sets.members(pairs)):
            for whole in sets.members(dots.productions(old)):
                image = dotted(atoms(new) + atoms(whole)[len(atoms(old)) :])
                found.append((self.label(whole), self.label(image)))
        return Relation(found)

    def links(self, pairs: Value) -> Relation:
        links = self.renaming(pairs)
        if not len(links.images) == len(links.range) == len(links.pairs):
            raise EvaluationError(
                "the links are ambiguous: an event is linked to two others",
                "link each event only once",
            )
        return links


@dataclass(frozen=True, slots=True)
class _Infinite:
    events: Set
    alphabet: Alphabet

    def __contains__(self, label: str) -> bool:
        value = self.alphabet.values.get(label)
        return value is not None and value in self.events
