"""Pictures of a Turing machine into files; the ending says which kind."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path

from spanproof.errors import UsageError
from spanproof.recording.output import written
from spanproof.topics.machines.turing.engine import Answer

Draw = Callable[[Answer], str | bytes]
Drawing = Callable[[Sequence[Answer]], None]


def diagram(out: str) -> Drawing:
    """States and transitions, as .svg or .dot.

    The endings of both are looked at now, and what they give draws one machine, once it has run.
    Raises UsageError for others, and for more than one machine.
    """
    from spanproof.topics.machines.turing import diagram as report

    def dot(answer: Answer) -> str:
        return report.dot(answer.machine)

    return _drawing(out, {".svg": lambda a: report.svg(a.machine), ".dot": dot, ".gv": dot})


def picture(out: str) -> Drawing:
    """The tape over time, as .png or .svg."""
    from spanproof.topics.machines.turing import tape as report

    return _drawing(out, {".png": report.image, ".svg": report.svg})


def _drawing(out: str, forms: dict[str, Draw]) -> Drawing:
    found = forms.get(Path(out).suffix.lower())
    if found is None:
        raise UsageError(f"{out}: unknown file extension", f"endings: {', '.join(forms)}")
    draw: Draw = found

    def drawn(answers: Sequence[Answer]) -> None:
        if len(answers) != 1:
            raise UsageError("a picture shows one machine", "name one")
        told = draw(answers[0])
        with written(out) as file:
            file.write(told.encode() if isinstance(told, str) else told)

    return drawn
