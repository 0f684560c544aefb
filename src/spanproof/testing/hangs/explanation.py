"""The evidence of a hang → the text of the test's failure."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Final

from spanproof.runtime.recording import here
from spanproof.testing.hangs.evidence import Evidence

if TYPE_CHECKING:
    from spanproof.report.groups import Group

_ACTUAL, _STANDSTILL = "deadlock.actual", "deadlock.standstill"
_FRAMES_MAX: Final = 20
_SUBJECTS: Final = {"setup": "a fixture's setup", "call": "the test", "teardown": "a teardown"}


def explain(evidence: Evidence, phase: str, limit_s: float, root: Path) -> str:
    """Return the cause, if the deadlock check finds one, and the stack of the test."""
    from spanproof.testing.messages import list_findings

    before, here.writing = here.writing, True  # the check's own locks are not traced
    try:
        groups, trouble = _find_causes(evidence), []
    except Exception as error:  # noqa: BLE001 - the test has to fail all the same
        groups, trouble = [], [f"the waits could not be analysed: {error!r}"]
    finally:
        here.writing = before
    if groups and groups[0].code == _ACTUAL:
        head = f"{_ACTUAL}: {_SUBJECTS[phase]} hangs, and was stopped after {limit_s:g} s"
    else:
        head = f"{_SUBJECTS[phase]} did not finish within {limit_s:g} s"
        trouble.append("no deadlock is proved: it may only be slow, or wait for something outside")
    lines = [f"spanproof: {head}", *trouble, *list_findings(groups, (), root)]
    return "\n".join([*lines, *_list_stack(evidence, root)])


def _find_causes(evidence: Evidence) -> list[Group]:
    from spanproof.recording import Recording
    from spanproof.report.groups import causes
    from spanproof.report.run import check
    from spanproof.runtime.recorder.columns import table_of

    if not evidence.spans:
        return []
    recording = Recording(table_of(evidence.resource, evidence.spans), config=False)
    return causes(check(recording, only=[_ACTUAL, _STANDSTILL]))


def _list_stack(evidence: Evidence, root: Path) -> Iterator[str]:
    from spanproof.testing.messages import describe_place, read_source

    stack = evidence.stack[::-1]
    if stack:
        yield "\nthe test's thread, most recent call last:"
    for nth, (path, line, function) in enumerate(stack):
        if _FRAMES_MAX // 2 <= nth < len(stack) - _FRAMES_MAX // 2:
            yield from ["  …"] * (nth == _FRAMES_MAX // 2)
            continue
        yield f"  {describe_place((path, line), root)} in {function}"
        if source := read_source((path, line), root):
            yield f"    {source}"
