"""Reads single settings, and keeps what has to be said about them: notes and mistakes.

The Collector refuses unknown keys and wrong types (confmap/internal/decoder.go). A key that the
catalogue lacks may belong to another release, so only a misspelt or misplaced one is a mistake,
and one that a selected release is known to refuse.
"""

from __future__ import annotations

import math
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from difflib import get_close_matches
from typing import Final

from spanproof.topics.processes.collector.catalogue import Keys
from spanproof.topics.processes.collector.configuration import Mistake, Note, Reference
from spanproof.topics.processes.collector.nodes import Node
from spanproof.topics.processes.collector.releases import NEWEST, Lifetime, Release, version

_REFERENCES_MAX: Final = 5000
_NAME_MAX: Final = 1100  # the Collector allows 63 characters for a type and 1,024 for a name
_SUGGESTIONS_MAX: Final = 200  # each compares a name with many others
_MISSPELT: Final = 0.84  # similarity; one wrong letter in seven
_SIMILAR: Final = 0.72
_NUMBER: Final = r"(?:\d++\.?\d*+|\.\d++)"
_PART: Final = re.compile(rf"({_NUMBER})([nuµμm]?s|m|h)")
_DURATION: Final = re.compile(rf"\+?(?:({_NUMBER})|(?>(?:{_PART.pattern})+))")  # Go's
_SECONDS: Final = {"ns": 1e-9, "ms": 1e-3, "s": 1, "m": 60, "h": 3600}
_GIVE: Final = "give a variable with --env NAME=VALUE, or settings with --merge FILE"


class Settings:
    """Methods raise ModelError where a value that matters has the wrong shape."""

    def __init__(self, notes: Sequence[Note], release: Release) -> None:
        self.release = release
        self.notes = list(notes)
        self.mistakes: list[Mistake] = []
        self.n_assumptions = 0  # grows whenever a fate rests on something that was not read
        self._n_references = self._n_suggestions = 0

    def text(self, node: Node, key: str) -> str:
        """The value; "" where the Collector's default applies or has to be assumed."""
        self._note_variables(value := node.at(key))
        return "" if value.value is None or value.unresolved else value.text(key)

    def flag(self, node: Node, key: str, *, default: bool = False) -> bool:
        text = self.text(node, key)
        if text.lower() not in ("", "true", "false"):
            raise node.at(key).place.error(f"{key} must be true or false, not {text}")
        if text and node.at(key).quoted:
            message = f"{key} is a string, but {version(NEWEST)} accepts only a boolean"
            self.doubt_start(node.at(key), message, "remove the quotes")
        return text.lower() == "true" if text else default

    def seconds(self, node: Node, key: str, default: float) -> float:
        if not (text := self.text(node, key)):
            return default
        if math.isnan(found := _in_seconds(text)):
            raise node.at(key).place.error(
                f"{key}: {text} is not a duration", "write it like 300s or 1h30m"
            )
        return found

    def number(self, node: Node, key: str, default: float) -> float:
        """NaN if it is not known, so that no comparison with it holds."""
        found = (value := node.at(key)).number(default)
        if math.isnan(found) and not (value.unresolved or "{{" in value.text(key)):
            self.doubt_start(value, f"{key} is not a number", "write a variable as ${env:NAME}")
        return found

    def references(self, node: Node, what: str) -> tuple[Reference, ...]:
        items = node.items(what)
        self._n_references += len(items)
        if self._n_references > _REFERENCES_MAX:
            raise node.place.error(f"the pipelines list more than {_REFERENCES_MAX:,} names")
        found = tuple(Reference(item.text(f"an entry in {what}"), item.place) for item in items)
        if any(len(reference.id) > _NAME_MAX for reference in found):
            raise node.place.error(f"an entry in {what} is too long for a name")
        for one in (node, *items):
            self._note_variables(one)
        return found

    def check_keys(
        self,
        node: Node,
        what: str,
        known: Keys | Sequence[str],
        *,
        closed: bool = False,
        checked: int = NEWEST,
    ) -> None:
        """Names the keys that the release lacks. `known` has all those of the release `checked`.

        No release has more than these if the list is `closed`.
        """
        keys = known if isinstance(known, Mapping) else dict.fromkeys(known, Lifetime())
        release = self.release.validating
        current = [key for key, lifetime in keys.items() if lifetime.includes(release)]
        for key, value in ({} if node.unresolved else node.mapping(what)).items():
            if key in keys:
                self.check_lifetime("unknown-key", key, value, f"{key} of {what}", keys[key])
                continue
            message = f"{what} has no key {key}"
            if meant := self.misspelt(key, current):
                self.refuse("unknown-key", key, value, message, f"did you mean {meant}?")
            elif closed or self.release.selected == checked == NEWEST:
                hint = f"check the indentation; its keys are {', '.join(current) or 'none'}"
                self.refuse("unknown-key", key, value, message, self.suggest(key, current, hint))
            else:
                hint = "check the indentation, or run otelcol validate with your release"
                message = f"{message} in {version(checked)}"
                self.doubt_start(value, message, self.suggest(key, current, hint))

    def check_lifetime(
        self, kind: str, name: str, node: Node, what: str, lifetime: Lifetime, older: str = ""
    ) -> None:
        """Names a type or key that only other releases accept. Earlier ones call it `older`."""
        release = self.release.validating
        if lifetime.includes(release):
            return
        if lifetime.until is not None and release > lifetime.until:
            works = version(lifetime.until)
            message = f"{what} was removed after {works}"
            hint = f"use {lifetime.successor}" if lifetime.successor else "remove it"
        else:
            works = version(lifetime.since)
            message = f"{what} needs {works}, and {version(release)} does not have it"
            hint = f"use {older}, or upgrade" if older else "remove it, or upgrade"
        if not self.release.selected:
            self.doubt_start(
                node, message, f"{hint}; or select your release, as in --release {works}"
            )
        elif lifetime.certain:
            self.refuse(kind, name, node, message, hint)
        else:
            self.doubt_start(node, message, hint)

    def misspelt(self, key: str, known: Sequence[str]) -> str:
        """The known key that this one is a slip for, if any."""
        return self._nearest(key, known, _MISSPELT)

    def suggest(self, name: str, known: Sequence[str], otherwise: str) -> str:
        near = self._nearest(name, known, _SIMILAR)
        return f"did you mean {near}?" if near else otherwise

    def note(self, node: Node, message: str, hint: str = "", *, guess: bool = False) -> None:
        self.notes.append(Note(node.place, message, hint, guess))

    def assume(self, node: Node, message: str, hint: str = "") -> None:
        """Nothing is proven about the component that is being read: neither a pass nor a loss."""
        self.n_assumptions += 1
        self.note(node, message, hint, guess=True)

    def doubt_start(self, node: Node, message: str, hint: str) -> None:
        self.notes.append(Note(node.place, message, hint, guess=True, may_not_start=True))

    def refuse(self, kind: str, name: str, node: Node, message: str, hint: str) -> None:
        """The Collector does not start."""
        self.mistakes.append(Mistake(kind, name, node.place, message, hint))

    @contextmanager
    def unused(self) -> Iterator[None]:
        """Of the notes made within, keeps those about the Collector's start."""
        before = len(self.notes)
        yield
        self.notes[before:] = [note for note in self.notes[before:] if note.may_not_start]

    def _nearest(self, name: str, known: Sequence[str], similarity: float) -> str:
        self._n_suggestions += 1
        if self._n_suggestions > _SUGGESTIONS_MAX or len(name) > _NAME_MAX:
            return ""
        return next(iter(get_close_matches(name.lower(), known, 1, similarity)), "")

    def _note_variables(self, node: Node) -> None:
        if node.unresolved:
            self.assume(node, f"assumed the Collector's default for {node.value}", _GIVE)
        elif node.defaulted:
            self.note(node, f"used the default in {node.defaulted}")


def duration(node: Node, default: float) -> float:
    """In seconds; NaN if it is not known, so that no comparison with it holds."""
    return default if node.value is None else _in_seconds(node.word)


def _in_seconds(text: str) -> float:
    if not (found := _DURATION.fullmatch(text)):
        return math.nan
    parts = [(found[1], "ns")] if found[1] else _PART.findall(text)
    return sum(float(number) * _SECONDS.get(unit, 1e-6) for number, unit in parts)


def once(references: tuple[Reference, ...]) -> tuple[Reference, ...]:
    """The Collector's graph has one edge, however often a name is listed."""
    return tuple({reference.id: reference for reference in references}.values())
