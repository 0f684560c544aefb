"""A problem with replicas, routing or the request's context, and what had to be assumed."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, NamedTuple

from spanproof.findings.lists import few
from spanproof.topics.processes.collector.configuration import Component
from spanproof.topics.processes.collector.nodes import Place

_NAMED_MAX: Final = 4


class Problem(NamedTuple):
    """A `proven` one fails the check. Any other depends on what the input does not show."""

    kind: str
    component: Component
    place: Place
    message: str
    help: str
    proven: bool = True


class Assumption(NamedTuple):
    """Something that the input does not say, and on which a pass rests."""

    place: Place
    message: str
    help: str = ""


def label_advice(*, counts: bool) -> str:
    """Only what counts against a pass gets a `help`."""
    return "help" if counts else "optional"


def listed(things: Iterable[object], most: int = _NAMED_MAX) -> str:
    """ "a, b and c", without repeats, and cut short."""
    return few([*dict.fromkeys(map(str, things))], n_max=most)
