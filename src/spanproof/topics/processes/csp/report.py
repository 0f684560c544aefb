"""The result of an assertion as text in the layout of FDR's `refines`, as JSON, and as a run."""

from __future__ import annotations

import textwrap
from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Final

from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.csp.assertions import Mistake
from spanproof.topics.processes.csp.checking import Failure, Result
from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.lts.runs import Run, Step

_Lines = Iterator[tuple[int, str]]  # how deep, and the text
_WIDTH: Final = 100
_COMPONENTS_MAX: Final = 40  # in text
_RESULTS: Final = {Verdict.HOLDS: "Passed", Verdict.VIOLATED: "Failed", Verdict.UNKNOWN: "Unknown"}
_TITLES: Final = {  # kind: (of the counterexample, of the behaviour)
    "trace": ("Trace", "Trace"),
    "refusal": ("Minimal Acceptance", "Failure"),
    "deadlock": ("Deadlock", "Failure"),
    "divergence": ("Divergence", "Loop"),
    "nondeterminism": ("Determinism", "Failure"),
}


def summary(results: Iterable[Result | Mistake]) -> str:
    """Such as "2 passed, 1 failed, 1 error"."""
    counts = Counter(None if isinstance(each, Mistake) else each.verdict for each in results)
    parts = [f"{counts[v]} {word.lower()}" for v, word in _RESULTS.items() if counts[v]]
    return ", ".join(parts + [plural(counts[None], "error")] * bool(counts[None]))


def brief(result: Result | Mistake) -> str:
    """One line."""
    if isinstance(result, Mistake):
        return f"{printable(result.text)}: Error, {printable(result.error.found)}\n"
    reason = f", {printable(result.reason)}" if result.reason else ""
    return f"{printable(result.assertion.text)}: {_RESULTS[result.verdict]}{reason}\n"


def text(result: Result | Mistake, *, reveal: bool = False) -> str:
    """With `reveal`, a τ that was hidden shows its event in square brackets."""
    asked = result if isinstance(result, Mistake) else result.assertion
    lines = [f"{printable(asked.text)}:", "    Log:"]
    for depth, line in _log(result, reveal):
        indent = "    " * (depth + 2)
        lines += textwrap.wrap(
            printable(line, len(line)), _WIDTH, initial_indent=indent,
            subsequent_indent=indent + "  ", break_long_words=False, break_on_hyphens=False,
        )  # fmt: skip
    return "\n".join(lines) + "\n"


def _log(result: Result | Mistake, reveal: bool) -> _Lines:
    if isinstance(result, Mistake):
        yield 0, "Result: Error"
        yield 0, f"Reason: {result.error.found}"
        return
    yield 0, f"Result: {_RESULTS[result.verdict]}"
    if result.reason:
        yield 0, f"Reason: {result.reason}"
    if result.visited:
        yield 0, f"Visited States: {result.visited[0]:,}"
        yield 0, f"Visited Transitions: {result.visited[1]:,}"
    if result.verdict is not Verdict.VIOLATED:
        return
    if result.failure is None:
        yield 0, 'Reason: the assertion passes without its "not"'
        return
    yield from _counterexample(result.failure, result.assertion.check, reveal)
    yield from _components(result.failure)


def _counterexample(failure: Failure, check: str, reveal: bool) -> _Lines:
    found = failure.counterexample
    title, behaviour = _TITLES[found.kind]
    forbidden = found.kind == "trace" and check == "refines"
    yield 0, f"Counterexample ({title} Counterexample)"
    if not found.shortest:
        yield 1, "Note: the search reached a limit, so a shorter counterexample may exist"
    if check == "refines":
        yield 1, "Specification Debug:"
        yield 2, f"Trace: {_sequence(found.trace[:-1] if forbidden else found.trace)}"
        if forbidden:
            yield 2, f"Available Events: {_set(found.allowed)}"
        elif found.kind == "refusal":
            yield 2, f"Min Acceptances: {_set(map(_set, found.acceptances))}"
    yield 1, "Implementation Debug:" if check == "refines" else "Machine Debug:"
    yield 2, f"{failure.process} ({behaviour} Behaviour):"
    yield 3, f"Trace: {_steps(failure.steps[:-1] if forbidden else failure.steps, reveal)}"
    if found.kind == "divergence":
        yield 3, f"Loop: {_steps(failure.loop, reveal)}"
    elif found.kind != "trace":
        yield 3, f"Min Acceptance: {_set(found.offered)}"
    elif not forbidden:
        yield 3, f"Available Events: {_set(found.allowed)}"
    if found.kind in ("trace", "nondeterminism"):
        yield 3, f"Error Event: {found.trace[-1]}"


def _components(failure: Failure) -> _Lines:
    if len(failure.components) <= 1:
        return
    refuses = failure.counterexample.kind not in ("trace", "divergence")
    shown = [c for c in failure.components if refuses or c.trace or c.loop]
    yield 1, "Component Debug:"
    for name, trace, loop, offers in shown[:_COMPONENTS_MAX]:
        then = f", then offers {_set(offers)}" if refuses else ""
        then += f", then repeats {_sequence(loop)}" if loop else ""
        yield 2, f"{name}: {_sequence(trace)}{then}"
    if more := len(shown[_COMPONENTS_MAX:]):
        yield 2, f"and {more:,} more (--format json lists all)"


def _steps(steps: Iterable[Step], reveal: bool) -> str:
    return _sequence(f"[{s.hidden}]" if reveal and s.hidden else s.label for s in steps)


def _sequence(labels: Iterable[str]) -> str:
    return "<" + ", ".join("τ" if label == TAU else label for label in labels) + ">"


def _set(labels: Iterable[str]) -> str:
    return "{" + _sequence(labels)[1:-1] + "}"


def document(result: Result | Mistake) -> dict[str, object]:
    """For JSON. What makes an `assert not` hold is its `witness`."""
    if isinstance(result, Mistake):
        error = result.error
        return {
            "line": result.line,
            "text": result.text,
            "verdict": Verdict.UNKNOWN.value,
            "counterexample": None,
            "reason": error.found,
            "error": {"path": error.path, "place": error.place, "help": error.hint},
        }
    assertion = result.assertion
    told: dict[str, object] = {
        "line": assertion.line,
        "text": assertion.text,
        "verdict": result.verdict.value,
        "counterexample": None,
    }
    if result.failure:
        told["witness" if assertion.negated else "counterexample"] = _evidence(result.failure)
    if result.visited:
        told["states"], told["transitions"] = result.visited
    return told | ({"reason": result.reason} if result.reason else {})


def _evidence(failure: Failure) -> dict[str, object]:
    found = failure.counterexample
    told: dict[str, object] = {"kind": found.kind, "trace": found.trace, "shortest": found.shortest}
    if found.kind == "trace":
        told["allowed"] = found.allowed
    elif found.kind == "divergence":
        told["loop"] = [step.hidden or TAU for step in failure.loop]
    else:
        told["offered"] = found.offered
    if found.kind == "refusal":
        told |= {"refusal": found.refusal, "acceptances": found.acceptances}
    return told | {"components": [component._asdict() for component in failure.components]}


def runs(results: Iterable[Result]) -> list[Run]:
    """Each counterexample and witness, for a trace viewer."""
    return [
        Run(result.assertion.text, f.steps + f.loop, _fault(f, result.assertion.check))
        for result in results
        if (f := result.failure)
    ]


def _fault(failure: Failure, check: str) -> str:
    found, name = failure.counterexample, failure.process
    match found.kind:
        case "trace" if check == "refines":
            return f"the specification forbids {found.trace[-1]}, and allows {_set(found.allowed)}"
        case "trace":
            return f"{name} cannot perform {found.trace[-1]}"
        case "refusal":
            return f"{name} refuses {_set(found.refusal)}"
        case "deadlock":
            return f"{name} deadlocks"
        case "divergence":
            return f"{name} diverges: it can repeat {_steps(failure.loop, reveal=True)} forever"
        case "nondeterminism":
            return f"{name} can both perform and refuse {found.trace[-1]}"
