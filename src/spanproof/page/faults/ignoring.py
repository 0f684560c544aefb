"""The lines for `spanproof.toml` that silence a fault, and as little else as the settings allow."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from spanproof.findings.faults import NamedFinding
from spanproof.findings.printable import CHARACTERS_MAX
from spanproof.recording.assumptions import listed
from spanproof.topics.registry import BUILT_IN

_SERVICES_MAX: Final = 20


def choose_services(findings: Sequence[NamedFinding]) -> list[str]:
    """Those in which the code must be ignored, by the rules of `Known.ignores`; none for all."""
    chosen: dict[str, None] = {}
    for finding in findings:
        # Which caller fails first, and so is the example, changes from run to run.
        if stated := finding.blamed or [caller for caller, _callee in finding.calls]:
            chosen |= dict.fromkeys(stated)
        elif chosen.keys().isdisjoint(names := finding.services):
            at_fault = [span.service for span in finding.spans[finding.culprit :][:1]]
            chosen[next(filter(_can_be_named, [*at_fault, *names]), "")] = None
    return list(chosen) if len(chosen) <= _SERVICES_MAX and all(map(_can_be_named, chosen)) else []


def write_ignore(finding: NamedFinding, names: Sequence[str]) -> str:
    """For the services of `choose_services`. Empty if the settings do not know the code."""
    code, check = finding.code, BUILT_IN.check_of(finding.code)
    if not (finding.is_own or (check and code in check.codes)):
        return ""
    entries = [f"{code}:{name}" for name in names] or [code]
    quoted = (f'"{"".join(map(_escape, entry))}"' for entry in entries)
    return f"[check]\nignore = [{', '.join(quoted)}]\n"


def _can_be_named(service: str) -> bool:
    """The settings split at commas and strip spaces, and TOML has no surrogates."""
    is_short = len(service) <= CHARACTERS_MAX
    return is_short and listed(service) == [service] == [service.encode(errors="ignore").decode()]


def _escape(character: str) -> str:
    if character in '"\\':
        return "\\" + character
    return character if character.isprintable() else f"\\U{ord(character):08x}"
