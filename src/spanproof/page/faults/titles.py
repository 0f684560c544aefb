"""How a list shows a finding: a short title, its main figure, and the statement at fault."""

from __future__ import annotations

from contextlib import suppress
from typing import Any, Final, NamedTuple

from spanproof.calls.label_words import shorten
from spanproof.calls.reasons import is_address
from spanproof.findings.credentials import hide_credentials
from spanproof.findings.durations import roughly
from spanproof.findings.faults import NamedFinding
from spanproof.findings.printable import printable
from spanproof.findings.verdicts import Code

_CHARACTERS_MAX: Final = 300
_ORIGIN: Final = "status.origin"
# By code: titles and gists, with keys of the evidence. The first whose keys all have a value holds.
_WORDS: Final[dict[str, tuple[tuple[str, ...], tuple[str, ...]]]] = {
    "pattern.n_plus_one": (("N+1 {noun} in {operation}",), ("{calls} ×",)),
    "pattern.duplicate_query": (("Duplicate query in {operation}",), ("{queries} ×",)),
    "pattern.slow_query": (("Slow query in {operation}",), ("{query_ns}",)),
    "pattern.call_in_transaction": (("Call in a transaction in {operation}",), ("{call_ns}",)),
    "pattern.retry_storm": (("Retry storm in {operation}",), ("{attempts} attempts for one call",)),
    "pattern.many_attempts": (("Many attempts at {operation}",), ("{attempts} attempts",)),
    "pattern.abandoned_work": (
        ("Abandoned work in {operation}",),
        ("{caller} gives up after {caller_ns}, but the work takes {callee_ns}",),
    ),
    "pattern.queue": (
        ("Queue for {example}", "Queue for {operation}"),
        ("waits of up to {wait_ns}, served {servers} at a time",),
    ),
    "pattern.gap": (
        ("Gap in {operation}", "Gap in calls to {callee}"),
        ("{gap_ns} of {span_ns} has no span",),
    ),
    "pattern.serial_calls": (
        ("Serial calls in {operation}",),
        ("{calls} reads run one after another",),
    ),
    "pattern.backlog": (("Backlog for {operation}",), ("messages wait up to {wait_ns}",)),
    "pattern.blocked_server": (("{operation} blocks the server",), ("for up to {held_ns}",)),
    "pattern.poison_message": (
        ("A message keeps failing in {operation}",),
        ("up to {failures} times",),
    ),
    "pattern.processed_twice": (
        ("Processed twice by {operation}",),
        ("one message is delivered up to {deliveries} times",),
    ),
    "pattern.tool_loop": (
        ("Tool loop in {operation}",),
        ("{calls} calls of {tool} have the same arguments",),
    ),
    "pattern.redirect": (("Redirected calls in {operation}",), ("status {status}",)),
    "pattern.new_connection": (("A new connection for each call to {address}",), ("as in",)),
    "propagation.lost": (
        ("Context lost in {request}", "Context lost at {operation}"),
        ("{operation} starts a new trace",),
    ),
    "propagation.leaked": (("Context leaked from {parent}",), ()),
    "propagation.wrong_parent": (("Wrong parent for {callee}",), ()),
    "status.mismatch": (
        ("Status differs in {operation}",),
        ("the server answers {server_status}, but {caller} gets {client_status}",),
    ),
    "convention.credentials": (("Credentials in the spans of {operation}",), ("in {attribute}",)),
    "convention.instrumented_twice": (("{operation} is instrumented twice",), ()),
    "deadlock.actual": (("Deadlock",), ()),
    "consistency.linearizable": (("{history} is not linearizable",), ()),
    _ORIGIN: (
        ("{unreached} is unreachable", "Calls to {callee} fail", "{operation} fails"),
        (),
    ),
}


class Title(NamedTuple):
    """All are safe to show. `statement` is a query, a call or an error's text, and may be empty."""

    text: str
    gist: str
    statement: str
    service: str
    operation: str


def write_title(finding: NamedFinding) -> Title:
    """A code without words of its own has its general title, and its message as the gist."""
    facts = _list_facts(finding)
    titles, gists = _WORDS.get(finding.code, ((), ()))
    statement = str(facts.get("message" if finding.code == _ORIGIN else "call", ""))
    gist = _fill(gists, facts) or ("" if statement else finding.message)
    at_fault = [span.service for span in finding.spans[finding.culprit :][:1]]
    service = next(filter(None, [facts.get("service"), *at_fault, *finding.services]), "")
    operation = facts.get("request") or facts.get("operation", "")
    parts = _fill(titles, facts) or name_kind(finding.about), gist, statement, service, operation
    return Title._make(printable(hide_credentials(str(one)), _CHARACTERS_MAX) for one in parts)


def name_kind(about: Code) -> str:
    """Of a title such as "lock convoy: threads keep queueing", the first part."""
    kind = about.title.partition(": ")[0]
    return kind[:1].upper() + kind[1:]


def _list_facts(finding: NamedFinding) -> dict[str, Any]:
    facts = dict(finding.clues)
    if finding.code == _ORIGIN:
        facts |= next(iter(facts.get("groups", ())), {})
        facts["service"] = "" if is_address(callee := facts.get("callee", "")) else callee
        facts["unreached"] = facts.get("unreachable") and facts.get("callee")
    facts["noun"] = "query" if facts.get("shape") in ("statement", "operation") else "call"
    return {key: _spell(key, value) for key, value in facts.items() if value}


def _spell(key: str, value: object) -> object:
    if type(value) is int:
        return roughly(value) if key.endswith("_ns") else f"{value:,}"
    return shorten(value) if isinstance(value, str) and key != "message" else value


def _fill(templates: tuple[str, ...], facts: dict[str, Any]) -> str:
    for template in templates:
        with suppress(KeyError):
            return template.format_map(facts)
    return ""
