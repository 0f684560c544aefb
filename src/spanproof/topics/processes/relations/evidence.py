"""The evidence of a comparison: as a sentence, as data, and as a run."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from spanproof.topics.processes.logic import formulas
from spanproof.topics.processes.logic.evaluation import evaluate
from spanproof.topics.processes.logic.parser import parse
from spanproof.topics.processes.logic.witnesses import witness
from spanproof.topics.processes.lts.answers import Answer
from spanproof.topics.processes.lts.bounds import Bounds
from spanproof.topics.processes.lts.labels import TAU, TICK
from spanproof.topics.processes.lts.process import AnyProcess
from spanproof.topics.processes.lts.runs import Step
from spanproof.topics.processes.lts.sources import Source
from spanproof.topics.processes.lts.walks import along, paths

_SEEING_TAU: Final = ("trace", "failures")


def sentence(answer: Answer, names: Sequence[str]) -> str:
    """`names` are those of left and right. "" where no evidence was asked for."""
    one, other = reversed(names) if answer.side == "right" else names
    if answer.formula is not None:
        return f"{one} satisfies this formula and {other} does not: {answer.formula}"
    if answer.trace is None:
        return f"verified by {answer.related.summary}" if answer.related else ""
    trace = f"<{', '.join(answer.trace)}>"
    if answer.divergence:
        return f"after {trace}, {one} can diverge (perform tau forever); {other} cannot"
    if answer.refusal is not None:
        refusal = f"refuse {{{', '.join(answer.refusal)}}}"
        behaviour = refusal if answer.refusal else "reach a stable state"
        return f"after {trace}, {one} can {behaviour}; {other} cannot"
    return f"{one} can perform the trace {trace}; {other} cannot"


def as_data(answer: Answer, *, rows: bool) -> dict[str, Any]:
    """What does not apply is null. `rows`: with the whole relation."""
    related = answer.related
    data = {
        "question": answer.question,
        "relation": answer.relation,
        "verdict": answer.verdict.value,
        "side": answer.side,
        "formula": answer.formula,
        "trace": answer.trace,
        "refusal": answer.refusal,
        "divergence": answer.divergence,
        "witness": related.summary if related else None,
        "reason": answer.reason or None,
    }
    if related and rows:
        return data | {"related": [{"left": [*a], "right": [*b]} for a, b in related.rows()]}
    return data


def steps(answer: Answer, left: AnyProcess, right: AnyProcess, bounds: Bounds) -> tuple[Step, ...]:
    """The run behind a "no". Of a formula: its longer play, on either side. Raises BoundError."""
    if answer.formula is not None:
        asked = parse(Source("formula", answer.formula))
        plays = [witness(evaluate(each, asked, each.initial, bounds)) for each in (left, right)]
        return max((play.steps for play in plays), key=len)
    process, weak = right if answer.side == "right" else left, answer.relation not in _SEEING_TAU
    for path in paths(process, answer.trace or (), bounds, weak=weak):
        end = path[-1][1] if path else process.initial
        offers = {label for label, _ in process.moves(end)}
        if answer.divergence:
            endless = evaluate(process, formulas.Property(formulas.diverges()), end, bounds)
            if endless.holds:
                return (*along(process, process.initial, path), *witness(endless).steps)
        elif answer.refusal is None or _refuses(offers, answer.refusal, weak=weak):
            return tuple(along(process, process.initial, path))
    raise AssertionError("the process cannot do its counterexample")


def _refuses(offers: set[str], refusal: Sequence[str], *, weak: bool) -> bool:
    if TICK in offers and TICK not in refusal:  # it may terminate without being asked
        return True
    return offers.isdisjoint(refusal) and not (weak and TAU in offers)
