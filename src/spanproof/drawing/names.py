"""What the page calls a service or an operation, also one without a name."""

from __future__ import annotations

from spanproof.findings.printable import printable


def service_name(service: str) -> str:
    return printable(service) or "(no service)"


def span_name(name: str) -> str:
    return printable(name) or "(no name)"
