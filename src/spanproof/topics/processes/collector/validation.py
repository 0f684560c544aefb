"""Would the Collector accept each part as it is written: types, keys, required settings, variables?

The rules are those of confmap/expand.go, component/identifiable.go,
otelcol/internal/configunmarshaler/configs.go and the catalogue. The Collector applies them to
components that no pipeline uses, too.
"""

from __future__ import annotations

import re
from typing import Final

from spanproof.topics.processes.collector.catalogue import (
    GROUPS,
    LISTED,
    ROLES,
    TYPES,
    Facts,
    Keys,
    facts_of,
)
from spanproof.topics.processes.collector.configuration import SECTIONS
from spanproof.topics.processes.collector.nodes import Node
from spanproof.topics.processes.collector.releases import NEWEST, OLDEST, version
from spanproof.topics.processes.collector.settings import Settings

_SERVICE: Final = ("extensions", "pipelines", "telemetry")
_TELEMETRY: Final = ("logs", "metrics", "traces", "resource")
_HELPERS: Final = ("sending_queue", "retry_on_failure")
_IDENTIFIER: Final = re.compile(r"\s*[a-zA-Z]\w{0,62}\s*(?:/\s*\S+\s*)?", re.ASCII)
_REFERENCE: Final = re.compile(r"\$\$|\$\{(\w+)(:[^${}]*)?\}")
_PROVIDERS: Final = ("env", "file", "yaml")


def check_release(root: Node, settings: Settings) -> None:
    """Says what the catalogue cannot know of a selected release."""
    release = settings.release.selected or NEWEST
    hint = "run otelcol validate with your release"
    if release > NEWEST:
        message = f"spanproof knows releases up to {version(NEWEST)}, and assumes that "
        settings.note(root, f"{message}{version(release)} behaves like it", hint)
    elif release < OLDEST:
        message = f"spanproof knows only some changes before {version(OLDEST)}, so "
        settings.note(root, f"{message}{version(release)} can have other keys and defaults", hint)


def check_outline(root: Node, settings: Settings) -> None:
    """The keys of the file and of its service."""
    misplaced = {key: root.fields[key] for key in _SERVICE[1:] if key in root.fields}
    for key, value in misplaced.items():
        message = f"{key} is at the top level"
        settings.refuse("unknown-key", key, value, message, "move it under service")
    rest = {key: value for key, value in root.fields.items() if key not in misplaced}
    settings.check_keys(root._replace(value=rest), "the configuration", (*SECTIONS, "service"))
    settings.check_keys(root.at("service"), "service", _SERVICE, closed=True)
    telemetry = root.at("service", "telemetry")
    settings.check_keys(telemetry, "service.telemetry", _TELEMETRY)
    metrics = telemetry.at("metrics")
    settings.check_keys(metrics, "service.telemetry.metrics", GROUPS["OWN_METRICS"])


def check_variables(node: Node, settings: Settings) -> None:
    """References that no value of a variable can mend."""
    if isinstance(node.value, str):
        for found in _REFERENCE.finditer(node.value):
            _check_reference(found, node, settings)
    else:
        for part in node.value if isinstance(node.value, list) else node.fields.values():
            check_variables(part, settings)


def _check_reference(found: re.Match[str], node: Node, settings: Settings) -> None:
    name, rest = found[1] or "", found[2] or ""
    if name[:1].isdigit():  # the operator rewrites these for its target allocator
        message = f"{found[0]} is read as a variable, and {version(NEWEST)} refuses its name"
        settings.doubt_start(node, message, f"escape it as ${found[0]}")
    elif rest and name not in _PROVIDERS and (rest.startswith(":-") or name.isupper()):
        message = f"in {found[0]}, the Collector reads {name} as a URI scheme"
        meant = rest[1:] if name == "ENV" else f"{name}:-{rest[1:].removeprefix('-')}"
        settings.refuse("variable", name, node, message, f"write ${{env:{meant}}}")


def check_component(role: str, name: str, body: Node, settings: Settings, *, used: bool) -> None:
    what = f"{role} {name}"
    if not _IDENTIFIER.fullmatch(name):
        hint = "write TYPE or TYPE/NAME, with letters, digits and underscores in the type"
        hint = settings.suggest(name, _current(role, settings), hint)
        settings.refuse("invalid-id", name, body, f"{name} is not a valid name", hint)
    if body.unresolved:
        message = f"the settings of {what} are in {body.value}, which was not read"
        settings.doubt_start(body, message, "give them with --merge FILE or --env NAME=VALUE")
    else:
        body.mapping(what)
    if not (facts := facts_of(role, name)):
        message = f"{what} is unknown: otelcol-contrib {version(LISTED)} has no such type"
        settings.doubt_start(body, message, _other_type(role, name.partition("/")[0], settings))
        return
    lifetime = facts.lifetime(name.partition("/")[0].strip())
    settings.check_lifetime("unknown-type", name, body, what, lifetime, _older_name(facts))
    _check_keys(facts, what, body, settings)
    for need in facts.needs:
        if not any(_is_set(body, path) for path in need.split()):
            message, hint = f"{what} lacks a required setting", f"set {' or '.join(need.split())}"
            if used:
                settings.refuse("missing-setting", name, body, message, hint)
            else:  # some of these are checked only when the component is made
                settings.doubt_start(body, message, hint)


def _other_type(role: str, kind: str, settings: Settings) -> str:
    if others := [other for other in ROLES if kind in TYPES[other]]:
        return f"{kind} belongs under {' or '.join(f'{other}s' for other in others)}"
    return settings.suggest(kind, _current(role, settings), "check that your distribution has it")


def _current(role: str, settings: Settings) -> list[str]:
    """The newest name that the release has for each type."""
    release = settings.release.validating
    return [
        facts.was if facts.was and release < facts.since else facts.type
        for name, facts in TYPES[role].items()
        if facts.lifetime(name).includes(release)
    ]


def _older_name(facts: Facts) -> str:
    """What releases before `since` call it."""
    rows = TYPES[facts.role].values()
    return facts.was or next((row.type for row in rows if row.successor == facts.type), "")


def _check_keys(facts: Facts, what: str, body: Node, settings: Settings) -> None:
    rest = dict(body.fields)
    if facts.role == "exporter" and facts.behaviour:
        own = (facts.queue and facts.queue_key, facts.retry and facts.retry_key)
        for key, instead in zip(_HELPERS, own, strict=True):
            if key != instead and key in rest:
                hint = f"use {instead}" if instead else "remove it"
                settings.refuse("unknown-key", key, rest.pop(key), f"{what} has no {key}", hint)
    if "" not in facts.keys:  # only the keys that the model reads can be told from a slip
        for key, value in rest.items():
            if key not in _HELPERS and (meant := settings.misspelt(key, _HELPERS)):
                settings.doubt_start(value, f"ignored {key} of {what}", f"did you mean {meant}?")
    for path, known in facts.keys.items():
        node = body.at(*path.split(".")) if path else Node(rest, body.place)
        where = f"{what}: {path}" if path else what
        settings.check_keys(node, where, known, closed=path == "protocols", checked=facts.checked)
        _check_keepalive(node, where, known, settings)


def _check_keepalive(node: Node, where: str, known: Keys, settings: Settings) -> None:
    """The releases that have both forms refuse a mixture (core's changelog of v0.160.0)."""
    release = settings.release.validating
    written = {
        key: known[key]
        for key, value in node.fields.items()
        if key in known and known[key].includes(release) and value.value is not None
    }
    for key, lifetime in written.items():
        if "keepalive" in written and lifetime.successor.startswith("keepalive."):
            message, hint = f"{where} has both keepalive and {key}", f"use {lifetime.successor}"
            settings.refuse("invalid-setting", key, node.at(key), message, hint)


def _is_set(body: Node, path: str) -> bool:
    """A protocol is set by its key alone; any other setting needs a value."""
    *above, key = path.split(".")
    parent = body.at(*above)
    value = parent.at(key)
    return bool(value.value or value.defaulted or (above and key in parent.fields))
