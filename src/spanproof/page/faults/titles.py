"""How a list shows a finding: a short title, its main figure, and the statement at fault."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final, NamedTuple

from spanproof.calls.label_words import shorten
from spanproof.calls.reasons import is_address
from spanproof.findings.durations import plural, roughly
from spanproof.findings.faults import NamedFinding, name_kind
from spanproof.findings.printable import abridge, printable

_CHARACTERS_MAX: Final = 300


class Title(NamedTuple):
    """All are safe to show. `statement` is a query, a call or an error's text, and may be empty."""

    text: str
    gist: str
    statement: str
    service: str
    operation: str


class _Facts(dict[str, Any]):
    """The evidence that has a value, as it is written. A condition that holds is empty."""

    def __init__(self, evidence: Mapping[str, Any]) -> None:
        first_group: dict[str, Any] = next(iter(evidence.get("groups", ())), {})
        pairs = {**first_group, **evidence}.items()
        super().__init__((key, _spell(key, value)) for key, value in pairs if value)

    def __missing__(self, condition: str) -> str:
        key, _equals, value = condition.partition("=")
        if key not in self or str(self[key]) != value:
            raise KeyError(condition)
        return ""

    def fill(self, *templates: str) -> str:
        """The first that can be filled, or ""."""
        for template in templates:
            with suppress(KeyError):
                return template.format_map(self)
        return ""


def write_title(finding: NamedFinding) -> Title:
    """A code without headings has its general title, and its message as the gist."""
    about = finding.about
    facts = _Facts(finding.clues if about.headings else {})
    statement = facts.fill("{call}", "{message}")
    at_fault = [span.service for span in finding.spans[finding.culprit :][:1]]
    callee = "" if is_address(callee := facts.fill("{callee}")) else callee
    services = [facts.fill("{service}"), callee, *at_fault, *finding.services]
    parts = (
        finding.headline or facts.fill(*about.headings) or name_kind(about),
        _count_loop(finding) or facts.fill(about.gist) or ("" if statement else finding.message),
        statement,
        next(filter(None, services), ""),
        facts.fill("{request}", "{operation}"),
    )
    return Title._make(printable(abridge(part, _CHARACTERS_MAX), _CHARACTERS_MAX) for part in parts)


def _count_loop(finding: NamedFinding) -> str:
    """Return what stands before a statement that is only one of its loop, or else ""."""
    n_all, clues = finding.impact.n_repeats, finding.clues
    if finding.about.measure != "loops" or n_all in (0, clues.get("calls")):
        return ""
    noun = "query" if clues.get("shape") in ("statement", "operation") else "call"
    return f"{plural(n_all, noun)}, such as"


def _spell(key: str, value: object) -> object:
    if type(value) is int:
        return roughly(value) if key.endswith("_ns") else f"{value:,}"
    is_label = isinstance(value, str) and key not in ("message", "call", "gist")  # short already
    return shorten(str(value)) if is_label else value
