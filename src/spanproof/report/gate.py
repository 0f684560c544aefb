"""Which findings fail a check: `--fail-on`, and the codes that a baseline was written with."""

from __future__ import annotations

from typing import Final, Literal, NamedTuple

from spanproof.errors import UsageError
from spanproof.findings import Harm, Severity
from spanproof.findings.harm import NO_BUGS

FailOn = Severity | Literal["bug"]
FAIL_ON: Final[dict[str, FailOn]] = {
    "error": Severity.ERROR,
    "warning": Severity.WARNING,
    "bug": "bug",
    "note": Severity.NOTE,
}


class Gate(NamedTuple):
    """`later_codes` fail nothing: their rules found none of this when the baseline was written."""

    severity: Severity = Severity.ERROR
    spares_minor: bool = False
    later_codes: frozenset[str] = frozenset()

    @staticmethod
    def of(fail_on: Severity | str, later_codes: frozenset[str]) -> Gate:
        """Raises UsageError for a name that is not in `FAIL_ON`."""
        if isinstance(fail_on, str) and fail_on not in FAIL_ON:
            raise UsageError(
                f"fail_on cannot be {fail_on!r:.40}", f"choose from {', '.join(FAIL_ON)}"
            )
        level = FAIL_ON[fail_on] if isinstance(fail_on, str) else fail_on
        if level == "bug":
            return Gate(Severity.NOTE, spares_minor=True, later_codes=later_codes)
        return Gate(level, later_codes=later_codes)

    @property
    def counts_minor(self) -> bool:
        return self.severity <= Severity.NOTE and not self.spares_minor

    def stops(self, code: str, severity: Severity, harm: Harm) -> bool:
        """Whether such a finding fails its check."""
        is_spared = code in self.later_codes or (harm is Harm.MINOR and not self.counts_minor)
        is_spared = is_spared or (self.spares_minor and (code, harm) in NO_BUGS)
        return severity >= self.severity and not is_spared
