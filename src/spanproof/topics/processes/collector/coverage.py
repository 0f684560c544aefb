"""What a check of this configuration does not cover, and what it assumes about errors."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Final

from spanproof.topics.processes.collector.configuration import Component
from spanproof.topics.processes.collector.problems import Assumption, listed

_GAPS: Final[dict[str, Callable[[Component], object]]] = {  # with the components that have it
    "which data is selected by {}": lambda one: (
        one.behaviour in ("filter", "sample", "route") or "sampled" in one.drops
    ),
    "how data is changed by {}": lambda one: (
        one.behaviour in ("pass", "aggregate") or one.body.at("operators").value
    ),
    "which files are found by {}, their rotation, and files that begin alike": lambda one: (
        one.facts.type == "file_log"
    ),
    "which targets and series are collected by {}, and whether scrapes succeed": lambda one: (
        one.behaviour == "scrape"
    ),
    "whether clients reach {}, speak its protocol, wait for the answer and retry": lambda one: (
        one.behaviour == "push"
    ),
    "what the network drops before it reaches {}": lambda one: (
        one.behaviour == "listen" or one.datagrams
    ),
    "rebalancing and retention at the brokers of {}": lambda one: one.behaviour == "consume",
    "whether the storage of {} has room, outlives the pod, and can be read back": lambda one: (
        one.body.at("storage").value or one.body.at("sending_queue", "storage").value
    ),
    "duplicates after an answer to {} is lost, or comes after its sender gave up": lambda one: (
        one.behaviour == "send"
    ),
    "whether the backend of {} is reached, takes this signal, and keeps all that it accepts": (
        lambda one: one.behaviour == "send"
    ),
}


def not_checked(components: Sequence[Component]) -> list[str]:
    known = [one for one in components if one.known]
    gaps = ((text, [one.name for one in known if has(one)]) for text, has in _GAPS.items())
    own = [text.format(listed(names)) for text, names in gaps if names]
    return [*own, "throughput, memory use, and bugs in your release of the Collector"]


def assumed_errors(components: Sequence[Component]) -> Iterator[Assumption]:
    for one in components:
        if one.known and one.behaviour == "send" and one.retry != "off" and not one.facts.permanent:
            message = f"{one} retries every error of an outage; its classes of errors are not known"
            yield Assumption(one.place, message)
