"""`Setup`: everything that a run is a function of."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass
from hashlib import sha256
from typing import Any, Final, NamedTuple

from spanproof.errors import UsageError, suggestion
from spanproof.protocols import Protocol, Settings
from spanproof.protocols.protocol import Maker
from spanproof.simulation.conditions import Conditions, Weather, choice, number
from spanproof.simulation.streams import Stream

NODES_MAX: Final = 99
_N_TRIES: Final = 200
_COUNT_MAX: Final = 10**6


class Explored(NamedTuple):
    """Of a run that `explore` found: clocks stand at 0 and `random` gives 0, as they did there.

    `never`: the `eventually` property that it misses; its last `cycle` steps can repeat.
    If it is `timed`, the clocks run, each with one of the `drifts` in parts per million, and
    `random` gives the `draws`.
    """

    network: str = "unordered"
    crashes: int = 0
    stops: int = 0
    never: str = ""
    cycle: int = 0
    timed: bool = False
    drifts: tuple[int, ...] = ()
    draws: tuple[int, ...] = ()


@dataclass(frozen=True, kw_only=True)
class Setup:
    protocol: Protocol
    n_nodes: int
    seed: int
    settings: Settings
    conditions: Conditions
    mutant: str = ""
    explored: Explored | None = None

    @property
    def ids(self) -> tuple[int, ...]:
        return self.protocol.ids(self.n_nodes)

    @property
    def is_timed(self) -> bool:
        """Whether a schedule must keep timers punctual, and messages within the delay."""
        return self.explored is not None and self.explored.timed

    @property
    def maker(self) -> Maker:
        return self.protocol.mutants[self.mutant].node if self.mutant else self.protocol.node

    def digest(self, strategy: str) -> str:
        """Of all but the seed."""
        said = [
            self.protocol.name,
            self.n_nodes,
            self.mutant,
            vars(self.settings),
            self.conditions.changes(),
            strategy,
        ]
        return sha256(json.dumps(said, sort_keys=True).encode()).hexdigest()[:16]


def setup_of(
    protocol: Protocol,
    n_nodes: int,
    seed: int,
    weather: Weather,
    pinned: Mapping[str, Any],
    mutant: str = "",
) -> Setup:
    """Under random faults, the settings that are not pinned are drawn too; else they are
    defaults."""
    stream = Stream(seed, "settings")
    for attempt in range(_N_TRIES):
        choices = protocol.settings.items()
        drawn = {
            name: stream.one_of(each) if weather.drawn or attempt else each[0]
            for name, each in choices
        }
        settings = Settings(**{**drawn, **pinned})
        if protocol.fits(settings):
            break
    else:
        said = ", ".join(f"{name}={value}" for name, value in pinned.items())
        raise UsageError(
            f"these settings of {protocol.name} conflict: {said}",
            "see Settings in docs/reference/simulation.md",
        )
    conditions = weather.conditions(seed, tuple(protocol.tolerates(settings)))
    ids = protocol.ids(n_nodes)
    for _at, fault in conditions.planned:
        if strange := [
            node for node in (fault.node, *fault.group) if node >= 0 and node not in ids
        ]:
            raise UsageError(
                f"the fault {fault.kind} names node {strange[0]}",
                f"the nodes are {ids[0]} to {ids[-1]}",
            )
    return Setup(
        protocol=protocol,
        n_nodes=n_nodes,
        seed=seed,
        settings=settings,
        conditions=conditions,
        mutant=mutant,
    )


def checked_settings(protocol: Protocol, said: Mapping[str, Any]) -> dict[str, Any]:
    """Each as the type of its default. Raises UsageError."""
    values: dict[str, Any] = {}
    for spelt, value in said.items():
        name = spelt.replace("-", "_")
        if name not in protocol.settings:
            known = ", ".join(protocol.settings) or "none"
            raise UsageError(
                f"{protocol.name} has no setting {spelt!r:.40}",
                suggestion(name, protocol.settings, f"its settings: {known}"),
            )
        choices = protocol.settings[name]
        if type(choices[0]) is int:
            values[name] = int(number(name, value, _COUNT_MAX, min(*choices, 1)))
        elif type(choices[0]) is float:
            values[name] = number(name, value, 0.9)
        else:
            values[name] = choice(
                name, value, (False, True) if type(choices[0]) is bool else choices
            )
    return values


def checked_mutant(protocol: Protocol, name: str) -> str:
    if name and name not in protocol.mutants:
        hint = suggestion(
            name, protocol.mutants, f"its mutants: {', '.join(protocol.mutants) or 'none'}"
        )
        raise UsageError(f"{protocol.name} has no mutant {name!r:.40}", hint)
    return name
