"""`Conditions`: the timing model, rates of faults and planned faults; and how they are written."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, fields, replace
from decimal import Decimal
from pathlib import Path
from typing import Any, Final

from spanproof.errors import UsageError, suggestion
from spanproof.guards.reading import read_toml
from spanproof.protocols.node import TIMEOUT_NS
from spanproof.simulation.faults import KINDS, LEADER, PPM, Fault
from spanproof.simulation.streams import Stream

MS: Final = 10**6
SECOND: Final = 10**9
_UNITS: Final = {"ns": 1, "us": 1000, "µs": 1000, "ms": MS, "s": SECOND, "min": 60 * SECOND}
_TIME_MAX: Final = 3600 * SECOND
_RATE_MAX: Final = 10_000
TIMES: Final = ("duration", "delay", "disk", "gst")
CHANCES: Final = ("loss", "duplicate", "reorder", "drift", "deaf")
CHOICES: Final = {
    "timing": ("synchronous", "lock-step", "asynchronous", "partial"),
    "tie": ("fifo", "random"),
    "signatures": (False, True),
    "omits": ("any", "send", "receive", "both"),
}
MEANINGS: Final = {
    "duration": "how long faults are injected and clients send requests",
    "requests": "client requests per second",
    "timing": "synchronous (delays up to `delay`), lock-step (rounds of `delay`), asynchronous "
    "(any finite delay), partial (asynchronous until `gst`, then synchronous)",
    "delay": "Δ, the longest delay of a timely message",
    "gst": "when a partially synchronous network becomes timely",
    "tie": "the order of messages that arrive at the same time: fifo or random",
    "disk": "the longest duration of an fsync; 0 makes fsyncs instantaneous",
    "signatures": "whether nodes detect and drop forged messages",
    "loss": "probability that a message is lost",
    "duplicate": "probability that a message arrives twice",
    "reorder": "probability that a message is delayed by up to three election timeouts",
    "drift": "the largest clock drift, such as 0.01; each clock's rate changes once a second",
    "deaf": "probability that the leader permanently stops receiving messages",
    "crash": "crashes per second; the node restarts",
    "stop": "permanent crashes per second; at most a minority of the nodes stops",
    "partition": "partitions per second: two halves, one isolated node, a bridge, a ring or "
    "one-way",
    "flap": "flapping partitions per second, which start and heal in quick succession",
    "omission": "omission faults per second: a node drops outgoing messages, incoming ones or both",
    "omits": "which messages an omission fault drops: send, receive, both or any",
    "pause": "pauses per second: a process is suspended while its clock keeps running",
    "slow": "slowdowns per second: one node's messages are delayed",
    "slow_disk": "disk slowdowns per second: one node's fsyncs are delayed",
    "lossy": "link faults per second: one node's links lose half of their messages",
    "jump": "clock jumps per second",
    "lying_fsync": "disk faults per second: from then on, fsync succeeds without persisting "
    "anything",
    "byzantine": "Byzantine faults per second: a node equivocates, falls silent, or forges, "
    "replays or alters messages",
}


@dataclass(frozen=True, kw_only=True)
class Conditions:
    """`MEANINGS` describes the fields; times are nanoseconds. `planned`: (time, fault)."""

    duration: int = 3 * SECOND
    requests: float = 20
    timing: str = "synchronous"
    delay: int = 10 * MS
    gst: int = SECOND
    tie: str = "fifo"
    disk: int = 2 * MS
    signatures: bool = False
    loss: float = 0
    duplicate: float = 0
    reorder: float = 0
    drift: float = 0
    deaf: float = 0
    crash: float = 0
    stop: float = 0
    partition: float = 0
    flap: float = 0
    omission: float = 0
    omits: str = "any"
    pause: float = 0
    slow: float = 0
    slow_disk: float = 0
    lossy: float = 0
    jump: float = 0
    lying_fsync: float = 0
    byzantine: float = 0
    planned: tuple[tuple[int, Fault], ...] = ()

    def changes(self) -> dict[str, Any]:
        """What differs from the defaults."""
        return {
            f.name: value for f in fields(self) if (value := getattr(self, f.name)) != f.default
        }


_SWARM: Final[dict[str, tuple[Any, ...]]] = {
    "timing": ("synchronous", "synchronous", "lock-step", "asynchronous", "partial"),
    "tie": CHOICES["tie"],
    "disk": (0, 2 * MS, 20 * MS),
    "loss": (0, 0.02, 0.2),
    "duplicate": (0, 0.05),
    "reorder": (0, 0.05, 0.3),
    "partition": (0, 1, 4),
    **dict.fromkeys(("flap", "omission", "pause", "slow", "slow_disk", "lossy"), (0, 0, 1)),
    "crash": (0, 1, 4, 8),
    "stop": (0, 1),
    "jump": (0, 1),
    "drift": (0, 0.01),
    "deaf": (0, 1),
}
_IF_TOLERATED: Final = frozenset({"crash", "stop", "jump", "drift", "deaf"})


@dataclass(frozen=True)
class Weather:
    """What `--faults` says: fixed values, and whether the others are drawn anew for each seed."""

    fixed: Mapping[str, Any]
    drawn: bool

    def conditions(self, seed: int, tolerated: Collection[str]) -> Conditions:
        """Each run leaves some kinds of fault out (swarm testing: Groce et al. 2012)."""
        stream = Stream(seed, "conditions")
        drawn = {name: stream.one_of(values) for name, values in _SWARM.items() if self.drawn}
        kept = {
            name: value
            for name, value in drawn.items()
            if name in tolerated or name not in _IF_TOLERATED
        }
        return replace(Conditions(**kept), **self.fixed)


def weather(text: str) -> Weather:
    """Of "random", "none", "loss=0.1,crash=2", "random,drift=0" or a TOML file. Raises
    UsageError."""
    if text.endswith(".toml") or (Path(text).exists() and not Path(text).is_dir()):
        return _of_file(text)
    words = [word.strip() for word in text.split(",") if word.strip()]
    fixed = {}
    for word in words:
        name, equals, value = word.partition("=")
        if equals:
            fixed[name.strip().replace("-", "_")] = value.strip()
        elif word not in ("random", "none"):
            raise UsageError(
                f"--faults {word}: neither a file nor NAME=VALUE",
                "use random, none, or a list such as loss=0.1,crash=2",
            )
    return Weather(checked(fixed), "random" in words)


def checked(said: Mapping[str, Any]) -> dict[str, Any]:
    """Values of `Conditions`, from text or numbers. Raises UsageError."""
    values: dict[str, Any] = {}
    for name, value in said.items():
        if name not in MEANINGS:
            hint = suggestion(name, MEANINGS, f"choose from {', '.join(MEANINGS)}")
            raise UsageError(f"there is no fault or condition {name!r:.40}", hint)
        if name in TIMES:
            values[name] = nanoseconds(value, name, least=1000 if name == "delay" else 0)
        elif name in CHOICES:
            values[name] = choice(name, value, CHOICES[name])
        else:
            values[name] = number(
                name, value, 0.9 if name == "drift" else 1 if name in CHANCES else _RATE_MAX
            )
    if values.get("duplicate") == 1:
        raise UsageError("duplicate=1 would copy each message forever", "choose a value below 1")
    return values


def choice(name: str, value: Any, choices: Collection[Any]) -> Any:
    spelt = {str(each).lower(): each for each in choices}
    if str(value).lower() not in spelt:
        raise UsageError(f"{name} cannot be {value!r:.40}", f"choose {', '.join(spelt)}")
    return spelt[str(value).lower()]


def number(name: str, value: Any, most: float, least: float = 0) -> float:
    try:
        found = float(value)
    except (TypeError, ValueError, OverflowError):
        found = least - 1
    if not least <= found <= most:
        raise UsageError(f"{name} is {value!r:.40}, not a number from {least:g} to {most:,}")
    return found


def nanoseconds(value: Any, name: str, least: int = 0) -> int:
    """Of "150ms" or "2.5s". Raises UsageError."""
    match = re.fullmatch(r"(-?\d{1,19}(?:\.\d{1,9})?) ?(\w*)", str(value), re.UNICODE)
    if match and (match[2] in _UNITS or match[0] == "0"):
        found = int(Decimal(match[1]) * _UNITS.get(match[2], 0))
        if least <= found <= _TIME_MAX:
            return found
    raise UsageError(
        f"{name} is {value!r:.40}, not a duration of at most an hour", "for example, 150ms or 2.5s"
    )


def _of_file(path: str) -> Weather:
    document = read_toml(path, "write a TOML file of faults")
    listed, drawn = document.pop("fault", []), document.pop("random", False)
    try:
        fixed = checked(document)
        if not (isinstance(listed, list) and all(isinstance(each, dict) for each in listed)):
            raise UsageError("fault is not a list of tables", "write [[fault]]")  # noqa: TRY301 - to name the file
        drawn = choice("random", drawn, (False, True))
        planned = [_planned(each, fixed.get("duration", _TIME_MAX)) for each in listed]
    except UsageError as error:
        raise UsageError(f"{path}: {error.message}", error.hint) from None
    if planned:
        last = max(at + fault.lasts for at, fault in planned)
        fixed = {
            "duration": max(Conditions.duration, last + TIMEOUT_NS),
            **fixed,
            "planned": tuple(planned),
        }
    return Weather(fixed, drawn)


def _planned(table: dict[str, Any], duration_ns: int) -> tuple[int, Fault]:
    """Refuses what would have no effect."""
    at, fault = nanoseconds(table.pop("at", "0"), "at"), fault_of(table)
    hows, unit = KINDS[fault.kind]
    for key, applies in (("how", hows), ("amount", unit), ("nodes", fault.kind == "partition")):
        if key in table and not applies:
            raise UsageError(f"the fault {fault.kind} does not take {key!r}", "remove that key")
    if at > duration_ns:
        raise UsageError(
            f"the fault {fault.kind} is scheduled after the end of the run", "increase duration"
        )
    return at, fault


def fault_of(said: Mapping[str, Any]) -> Fault:
    """Of a table with `kind`, and what applies of node, nodes, how, amount, lasts."""
    if strange := said.keys() - {"kind", "node", "nodes", "how", "amount", "lasts"}:
        raise UsageError(
            f"a fault has no key {min(strange)!r}",
            "the keys are at, kind, node, nodes, how, amount, lasts",
        )
    kind = choice("kind", said.get("kind"), KINDS)
    hows, unit = KINDS[kind]
    node, group = said.get("node", -1), said.get("nodes", [])
    if not isinstance(group, list) or any(
        type(each) is not int or each < -1 for each in [*group, -1 if node == "leader" else node]
    ):
        raise UsageError(
            f"a node of the fault {kind} is not a number",
            'write node = 2, node = "leader" or nodes = [1, 2]',
        )
    if node == -1 and kind != "heal" and not (kind == "partition" and group):
        raise UsageError(f"the fault {kind} names no node", 'add node = 2 or node = "leader"')
    amount = said.get("amount", 0)
    if unit == "ns":
        amount = nanoseconds(amount, "amount", -_TIME_MAX if kind == "jump" else 0)
    elif unit == "ppm":
        amount = round(PPM * number("amount", amount, 1, -0.9 if kind == "drift" else 0))
    else:
        amount = int(number("amount", amount, 2**32))
    how = choice("how", said.get("how", hows[0]), hows) if hows else ""
    lasts = nanoseconds(said.get("lasts", 0), "lasts")
    return Fault(kind, LEADER if node == "leader" else node, how, amount, tuple(group), lasts)


def table_of(fault: Fault) -> dict[str, Any]:
    """What `fault_of` reads."""
    amount = {"ns": f"{fault.amount}ns", "ppm": fault.amount / PPM}.get(
        KINDS[fault.kind][1], fault.amount
    )
    said = {
        "kind": fault.kind,
        "how": fault.how,
        "amount": fault.amount and amount,
        "nodes": list(fault.group),
    }
    return {name: value for name, value in said.items() if value} | (
        {"node": fault.node} if fault.node >= 0 else {}
    )
