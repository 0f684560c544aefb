"""The page of the Collector's components, from the catalogue."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from cells import code, table

from spanproof.topics.processes.collector.catalogue import GROUPS, ROLES, ROWS, Facts
from spanproof.topics.processes.collector.releases import version

_INTRODUCTION: Final = """\
# Collector components

This page lists the component types that [`spanproof collector`](../collector.md) knows, and how it
[models](collector-model.md) each one.
T, M, L and P stand for traces, metrics, logs and profiles. A component's former
name is accepted too.

The tables cover the whole core distribution, the forty most used types of contrib, and some others.
Usage was counted per repository, in 589 configurations from 36 public repositories. Of the forty,
only `receiver_creator` is not modelled, because its behaviour is that of the receivers it starts.

This page describes v0.165.0 of
[core](https://github.com/open-telemetry/opentelemetry-collector) and
[contrib](https://github.com/open-telemetry/opentelemetry-collector-contrib). The column "keys"
names the release whose list of keys was compared with ours. Those of contrib v0.158.0 are as
[otelcol-config-schemas](https://github.com/minuk-dev/otelcol-config-schemas) extracts them. Such a
component also has the later [changes](#keys-that-depend-on-the-release) of the settings that it
takes from core, and some from contrib's changelog up to v0.160.0.
Behaviour and defaults come from the source code of the version in the column "source". "A later
revision" means a revision after v0.106.1.
"""
_ERRORS: Final = """
## Permanent errors

An exporter does not retry these errors. They come from its source in core v0.159.0 or contrib
v0.112.0, and from later changelogs. Where they are not known, the report assumes that the exporter
retries every error of an outage, and says so.

"""
_KEYS: Final = """
## Keys that depend on the release

With `--release`, a key or type that is listed here for other releases fails the check. Without that
option, one that v0.165.0 lacks makes the verdict unknown. If the file has an image, its tag takes
the place of v0.165.0, and a tag below v0.159.0 counts as v0.159.0.
A removed HTTP key fails the check only in components whose keys are those of v0.165.0; in the
others, it makes the verdict unknown. Few changes before v0.159.0 are listed.

"""
_GROUPS: Final = {
    "HTTP_CLIENT": "HTTP clients",
    "HTTP_SERVER": "HTTP servers",
    "GRPC_CLIENT": "gRPC clients",
    "QUEUE": "`sending_queue`",
    "BATCH": "`sending_queue.batch`",
    "PARTITION": "`sending_queue.batch.partition`",
    "OWN_METRICS": "`service.telemetry.metrics`",
}


def page() -> str:
    text = _INTRODUCTION
    for role in ROLES[:-1]:
        rows = [row for row in ROWS if row.role == role and not row.until]
        modelled = (row for row in rows if row.behaviour)
        cells = ((_name(r), _signals(r), _behaviour(r), _checked(r), r.source) for r in modelled)
        listed = ", ".join(code(row.type) for row in rows if not row.behaviour)
        text += f"\n## {role.title()}s\n\n" + table(
            ("type", "signals", "behaviour", "keys", "source"), cells
        )
        text += f"\nThese types are not modelled, but their signals are checked: {listed}.\n"
    removed = ((f"{r.role} {code(r.type)}", version(r.until), r.successor) for r in ROWS if r.until)
    scaled = ((f"{r.role} {code(r.type)}", _scaling(r), r.basis) for r in ROWS if r.basis)
    senders = (row for row in ROWS if row.behaviour == "send")
    errors = ((code(row.type), row.permanent or "not known") for row in senders)
    text += _ERRORS + table(("exporter", "permanent errors"), errors)
    text += "\n## Replicas and request context\n\n" + table(("component", "fact", "source"), scaled)
    text += _KEYS + table(("where", "key", "first release", "last release", "successor"), _dated())
    return f"{text}\n## Removed\n\n" + table(("component", "last release", "successor"), removed)


def _name(row: Facts) -> str:
    since = f" since {version(row.since)}" if row.since else ""
    return code(row.type) + since + (f", formerly {code(row.was)}" if row.was else "")


def _checked(row: Facts) -> str:
    return version(row.checked) if row.keys or row.behaviour == "queue" else "not checked"


def _dated() -> Iterator[tuple[str, ...]]:
    """The keys of the groups, and then those of single components."""
    shared = {(key, *life[:3]) for keys in GROUPS.values() for key, life in keys.items()}
    places = {_GROUPS.get(name, name): keys for name, keys in GROUPS.items()}
    for row in ROWS:
        own = {k: life for k, life in row.keys.get("", {}).items() if (k, *life[:3]) not in shared}
        places[f"{row.role} {code(row.type)}"] = own
    for where, keys in places.items():
        for key, (since, until, successor, _) in keys.items():
            if since or until:
                ends = (version(end) if end else "" for end in (since, until))
                yield where, code(key), *ends, successor and code(successor)


def _signals(row: Facts) -> str:
    return " ".join("→".join(side[0].upper() for side in one.split(">")) for one in row.signals)


def _scaling(row: Facts) -> str:
    parts = (
        row.reads and f"reads its {row.reads}",
        row.whole and f"needs a whole {row.whole}",
        "counts spans" * row.counts,
        "drops the context" * row.drops_context,
        "reads request headers" * bool(row.headers),
    )
    return "; ".join(filter(None, parts))


def _behaviour(row: Facts) -> str:
    parts = [row.behaviour, "holds data" * row.holds]
    if row.queue:
        key = code(row.queue_key) if row.queue_key else "queue"
        parts.append(f"{key} {row.queue}" + ", blocking" * row.blocks)
    if row.retry:
        parts.append(f"{code(row.retry_key) if row.retry_key else 'retries'} {row.retry}")
    if "storage" in row.keys.get("", ()):
        parts.append(code("storage"))
    return "; ".join(filter(None, (*parts, row.doubt)))
