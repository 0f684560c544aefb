"""What can go wrong, as values: Cachin et al. 2011, 2.2; gray failures: Huang et al. 2017."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Sequence
from itertools import permutations
from typing import Any, Final, NamedTuple

from spanproof.findings.durations import duration
from spanproof.simulation.disk import SURVIVALS

LEADER: Final = -2  # in place of a node: whoever leads when the fault begins
PPM: Final = 10**6
SHAPES: Final = ("halves", "isolate", "bridge", "ring", "one-way")
KINDS: Final = {  # kind: (the values of `how`, the first being the default; what `amount` is)
    "crash": (SURVIVALS, "draw"),
    "restart": ((), ""),
    "partition": (SHAPES, ""),
    "heal": ((), ""),
    "omission": (("both", "send", "receive", "none"), ""),
    "pause": ((), ""),
    "resume": ((), ""),
    "slow": ((), "ns"),
    "slow-disk": ((), "ns"),
    "lossy": ((), "ppm"),
    "drift": ((), "ppm"),
    "jump": ((), "ns"),
    "lying-fsync": (("on", "off"), ""),
    "byzantine": (("equivocate", "forge", "replay", "silent", "corrupt", "scramble", "none"), ""),
}
_ENDS: Final = {"crash": "restart", "partition": "heal", "pause": "resume"}


class Fault(NamedTuple):
    """`group`: a partition's first side, which is `node` if it is empty. `lasts` 0: for good."""

    kind: str
    node: int = -1
    how: str = ""
    amount: int = 0
    group: tuple[int, ...] = ()
    lasts: int = 0

    def __str__(self) -> str:
        unit = KINDS[self.kind][1]
        amount = {"ns": duration(self.amount), "ppm": f"{self.amount / PPM:+.2%}"}.get(unit, "")
        how = "" if (self.kind, self.how) == ("crash", "none") else self.how
        return " ".join(filter(None, (self.kind, how, amount, ",".join(map(str, self.group)))))

    def ending(self) -> Fault:
        """What undoes it."""
        if self.kind in _ENDS:
            return Fault(_ENDS[self.kind], -1 if self.kind == "partition" else self.node)
        hows = KINDS[self.kind][0]
        return Fault(
            self.kind,
            self.node,
            hows[-1] if hows else "",
            -self.amount if self.kind == "jump" else 0,
        )


def cut(shape: str, group: Sequence[int], ids: Sequence[int]) -> set[tuple[int, int]]:
    """The (sender, receiver) pairs that a partition separates.

    halves, isolate: the group from the rest. one-way: the group hears nothing from the rest.
    bridge: as halves, but the first of the rest talks to both. ring: only neighbours talk.
    """
    rest = [node for node in ids if node not in group]
    if shape == "ring":
        ring = [*group, *rest]
        near = {(ring[at - 1], node) for at, node in enumerate(ring)}
        return {(a, b) for a, b in permutations(ring, 2) if not {(a, b), (b, a)} & near}
    inwards = {(a, b) for a in rest[shape == "bridge" :] for b in group}
    return inwards if shape == "one-way" else inwards | {(b, a) for a, b in inwards}


def altered(message: Any, by: int) -> Hashable:
    """The message with its last value changed, as a Byzantine node would send it."""
    if isinstance(message, tuple):
        for at in reversed(range(len(message))):
            if (other := altered(message[at], by)) != message[at]:
                fields = (*message[:at], other, *message[at + 1 :])
                return getattr(type(message), "_make", tuple)(fields)
    elif isinstance(message, bool):
        return not message
    elif isinstance(message, int):
        return message + by
    elif isinstance(message, str):
        return message + "'" * by
    return message


def scrambled(message: Any, draw: Callable[[int], int]) -> Hashable:
    """The message with any one of its values changed."""
    if not isinstance(message, tuple) or not message:
        return altered(message, 1)
    at = draw(len(message))
    fields = (*message[:at], scrambled(message[at], draw), *message[at + 1 :])
    return getattr(type(message), "_make", tuple)(fields)
