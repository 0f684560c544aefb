"""What is known about each type of component: catalogue.toml, which names its sources."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from spanproof.topics.processes.collector.releases import NEWEST, Lifetime

Keys = Mapping[str, Lifetime]

LISTED: Final = 158  # the release of otelcol-contrib whose types and keys the catalogue began with
_VERSION: Final = re.compile(r"v?0\.([1-9][0-9]{0,3})(?:\.[0-9]+(?:[-+][\w.+-]+)?)?")
ROLES: Final = ("receiver", "processor", "exporter", "connector", "extension")
SIGNALS: Final = ("traces", "metrics", "logs", "profiles")
OTLP: Final = ("otlp", "otlp_grpc", "otlp_http", "load_balancing")  # can join two Collectors
ROUTING_KEYS: Final = {  # of load_balancing, the default first (its trace and metrics exporters)
    "traces": ("traceID", "service", "attributes"),
    "metrics": ("service", "attributes", "resource", "metric", "streamID"),
}
DEFAULTS: Final = {  # role: the behaviour that is assumed where none is known, and that in words
    "receiver": ("push", "a receiver that returns errors to its client"),
    "processor": ("pass", "a processor that passes all data on"),
    "exporter": ("send", "an exporter with the standard sending_queue and retry_on_failure"),
    "connector": ("forward", "a connector that forwards all data"),
}


@dataclass(frozen=True)
class Facts:
    """A row of the catalogue. Paths of keys are dotted; "" is the component itself."""

    role: str
    type: str
    was: str = ""  # the old name, which still works
    since: int = 0  # the first release that has the name `type`, if that is known
    until: int | None = None  # of a removed one: the last release that has it
    successor: str = ""
    source: str = ""
    checked: int = LISTED  # the last release whose own list of keys was compared with `keys`
    signals: Sequence[str] = ()  # of a connector: pairs, as traces>metrics
    behaviour: str = ""  # see behaviours.py; "" if it is not modelled
    holds: bool = False  # keeps data in memory, although it has no queue
    drops: Sequence[str] = ()  # why it discards data that it holds
    datagrams: Sequence[str] = ()  # protocols that cannot answer a client
    queue: str = ""  # by default "on" or "off"; "" if it has none
    queue_key: str = "sending_queue"
    blocks: bool = False  # this and the next two: the defaults of its queue
    sizer: str = "requests"
    queue_size: int = 1000
    retry: str = ""  # by default "on" or "off"; "limited" if no setting makes it endless
    retry_key: str = "retry_on_failure"  # "" if its retries have no such section
    retry_for: int = 300  # the default of max_elapsed_time, in seconds
    permanent: str = ""  # the errors that an exporter does not retry; "" if they are not known
    retries_all: bool = False  # whether it retries even what the backend will never accept
    protocol: str = ""  # "grpc" or "http", if its backend can be a Collector's server
    unmodelled: Sequence[str] = ()  # keys that can change a fate
    doubt: str = ""  # why a pass is never certain
    keys: Mapping[str, Keys] = field(default_factory=dict)  # all of them, by path
    needs: Sequence[str] = ()  # each entry lists paths, one of which must be set
    listens: Mapping[str, str] = field(default_factory=dict)  # path of a server: default endpoint
    reads: str = ""  # of a receiver: the whole "cluster" or its own "node"
    whole: str = ""  # what it needs in one process: a "trace", a "service" or a metric "stream"
    split: str = ""  # what happens if it gets only a part of that
    counts: bool = False  # whether it makes metrics that are meant to cover all spans
    drops_context: bool = False  # passes data on without the request's context, but metadata_keys
    headers: Sequence[str] = ()  # paths that name request headers which it reads
    basis: str = ""  # the source of the last six

    def lifetime(self, name: str) -> Lifetime:
        """The releases that know it by this one of its names."""
        return Lifetime(0 if name == self.was else self.since, self.until, self.successor)


def _dated(table: Mapping[str, Any]) -> Keys:
    return {key: Lifetime(**row) for key, row in table.items()}


def _keys(text: str, *, checked: bool) -> Keys:
    """A component that was not `checked` may still accept a key that its group has lost."""
    keys = {}
    for word in text.split():
        for key, lifetime in GROUPS.get(word, {word: Lifetime()}).items():
            keys[key] = lifetime._replace(certain=checked or lifetime.until is None)
    return keys


def _row(role: str, name: str, row: dict[str, Any]) -> Facts:
    texts = row.pop("inner", {}) | ({"": row["keys"]} if "keys" in row else {})
    is_checked = row.get("checked") == NEWEST
    row["keys"] = {path: _keys(text, checked=is_checked) for path, text in texts.items()}
    if dated := row.pop("dated", None):
        row["keys"][""] |= _dated(dated)
    row["permanent"] = _TABLE["errors"].get(errors := row.get("permanent", ""), errors)
    row["signals"] = row.get("signals", "").split()
    return Facts(role, name, **row)


def _rows() -> Iterator[Facts]:
    for role in ROLES:
        yield from (_row(role, name, row) for name, row in _TABLE[role].items())
        for names, signals in _TABLE["listed"].get(role, {}).items():
            name, was, since = [*names.split(), "", ""][:3]
            yield Facts(role, name, was, int(since or 0), signals=signals.split())
    for behaviour, names in _TABLE["extensions"].items():
        yield from (Facts("extension", name, behaviour=behaviour) for name in names.split())


_TABLE: Final = tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))
GROUPS: Final[Mapping[str, Keys]] = {
    name: {**dict.fromkeys(text.split(), Lifetime()), **_dated(_TABLE["dated"].get(name, {}))}
    for name, text in _TABLE["groups"].items()
}
SINCE: Final[Mapping[str, int]] = _TABLE["behaviours"]
IGNORES_ERRORS_SINCE: Final[Mapping[str, int]] = _TABLE["ignores_errors"]
DROPS_RECORD_ALONE_SINCE: Final[Mapping[str, int]] = _TABLE["drops_record_alone"]
ROWS: Final = list(_rows())
TYPES: Final = {  # by role, under both names
    role: {name: row for row in ROWS if row.role == role for name in (row.type, row.was) if name}
    for role in ROLES
}


def parse_release(text: str) -> int | None:
    """159 for v0.159.0, 0.159.0, 0.159 or 0.159.0-dev; None if it names no such release."""
    found = _VERSION.fullmatch(text.strip())
    return int(found[1]) if found else None


def facts_of(role: str, identifier: str) -> Facts | None:
    return TYPES[role].get(identifier.partition("/")[0].strip())


def canonical(role: str, identifier: str) -> str:
    """`type[/name]` with today's name of the type."""
    kind, slash, name = identifier.partition("/")
    facts = facts_of(role, kind)
    return (facts.type if facts else kind) + slash + name
