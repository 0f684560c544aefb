"""The report of `why`, and its JSON."""

from __future__ import annotations

from dataclasses import dataclass, field, fields, is_dataclass
from typing import Any, Final, NoReturn

from spanproof.diagnosis.why.model import Diagnosis
from spanproof.table.mixed import Mixed

SCHEMA: Final = "spanproof.why/1"


@dataclass(frozen=True, kw_only=True, repr=False)
class WhyReport(Diagnosis):
    """The result of `why`. Printing it gives the text report.

    - `changed`: whether something changed for the worse.
    - `too_few`: if not empty, why the data cannot show that. `changed` is then false.
    - `headline`: the cause in one sentence.
    - `suspects`: at most three places, by the harm that they explain. Each has `service`,
      `instance`, `operation`, `kind`, `evidence`, and a `good` and a `bad` example.
    - `operations`: the calls, errors, p50 and p99 of each operation, `before` and `during`.
    - `routes`: those whose requests make more or fewer queries or calls, each with its `text`.
    - `repairs`: each `call` that no longer loses its context, with its `caller`.
    - `appeared`, `vanished`: findings of `check`, with `counts` or if a route changed. `vanished`
      is also filled if there is no suspect.
    - `notes`: what could not be compared.
    - `sample`: None, unless the input did not fit in `memory`. It then has the `share` of the
      traces that was compared, and the numbers of `spans` and `input_spans`, among others.

    It has no truth value. In a test, write `assert report.exit_status == 0, report`.
    """

    _examples: Mixed = field(default_factory=Mixed, compare=False)  # their traces, for the page

    @property
    def exit_status(self) -> int:
        """That of the command: 0 nothing changed, 1 changed, 3 too few requests to say."""
        return 1 if self.changed else 3 if self.too_few else 0

    def text(self, *, top: int = 10) -> str:
        """Return the report as `spanproof why` prints it, with `top` rows of operations."""
        from spanproof.report.why.text import render

        return render(self, top=top)

    def json(self) -> str:
        """Return the report as a JSON document."""
        from spanproof.drawing.json_text import written

        document = {"schema": SCHEMA, **_to_plain(self)}
        del document["quotes_cause"], document["is_partial"]  # they concern only the layout
        if self.sample is None:
            del document["sample"]
        return written(document)

    def html(self) -> str:
        """Return the HTML report. It needs no network access."""
        from spanproof.report.why.html import render

        return render(self, self.text(), self._examples)

    def __str__(self) -> str:
        return self.text().rstrip("\n")

    def __repr__(self) -> str:
        return f"<WhyReport {self.headline}>"

    def __bool__(self) -> NoReturn:
        raise TypeError(
            "the answer is changed, nothing changed or too few, not true or false; "
            "use report.changed or report.exit_status"
        )


def _to_plain(value: Any) -> Any:
    if is_dataclass(value):
        names = [each.name for each in fields(value) if not each.name.startswith("_")]
        return {name: _to_plain(getattr(value, name)) for name in names}
    if hasattr(value, "_asdict"):
        return {key: _to_plain(each) for key, each in value._asdict().items()}
    return [*map(_to_plain, value)] if isinstance(value, tuple) else value
