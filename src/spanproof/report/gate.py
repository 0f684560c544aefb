"""Which findings fail a check: `--fail-on`, and the codes that a baseline was written with."""

from __future__ import annotations

from typing import Final, Literal, NamedTuple

from spanproof.errors import UsageError
from spanproof.findings import Severity

FailOn = Severity | Literal["error", "warning", "bug", "note", "never"]
FAIL_ON: Final[dict[str, Severity | None]] = {
    "error": Severity.ERROR,
    "warning": Severity.WARNING,
    "bug": Severity.WARNING,
    "note": Severity.NOTE,
    "never": None,
}


class Gate(NamedTuple):
    """`severity` is the lowest that fails, or None if none does.

    `later_codes` fail nothing: their rules found none of this when the baseline was written.
    """

    severity: Severity | None = Severity.WARNING
    later_codes: frozenset[str] = frozenset()

    @staticmethod
    def of(fail_on: object) -> Gate:
        """Of a severity or its name; None is the default. Raises UsageError for anything else."""
        if fail_on is None:
            return Gate()
        if isinstance(fail_on, Severity):
            return Gate(fail_on)
        if isinstance(fail_on, str) and fail_on in FAIL_ON:
            return Gate(FAIL_ON[fail_on])
        raise UsageError(f"fail_on cannot be {fail_on!r:.40}", f"choose from {', '.join(FAIL_ON)}")

    @property
    def label(self) -> str:
        """Its value of `--fail-on`."""
        return self.severity.label if self.severity else "never"

    @property
    def counts_minor(self) -> bool:
        return self.severity is Severity.NOTE

    def counts(self, severity: Severity) -> bool:
        return self.severity is not None and severity >= self.severity

    def stops(self, code: str, severity: Severity) -> bool:
        """Whether such a finding fails its check."""
        return self.counts(severity) and code not in self.later_codes
