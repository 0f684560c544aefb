"""The specifications of one run, each loaded and normalised once."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator
from functools import cache
from pathlib import Path
from typing import Any, Final

from spanproof.errors import TraceError
from spanproof.topics.processes import loading
from spanproof.topics.processes.conformance.cases import (
    CASE_KEYS,
    EVENT_KEYS,
    case_of,
    objects,
    unknown_keys,
)
from spanproof.topics.processes.conformance.components import Observation
from spanproof.topics.processes.conformance.judging import Judge
from spanproof.topics.processes.conformance.outcomes import Gaps, Question
from spanproof.topics.processes.conformance.results import Judged
from spanproof.topics.processes.conformance.specification import EVERYTHING, Specification
from spanproof.topics.processes.lts.bounds import DEFAULT, Bounds
from spanproof.topics.processes.lts.process import AnyProcess
from spanproof.topics.processes.lts.sources import Source

_IGNORED_MAX: Final = 100
_SPEC: Final = re.compile(r"(?m)(?:^|; *)(?:agent )?(SPEC|Spec)\s*[=≝≜≙≔]")


class Judges:
    """`system` is the specification of all traces; without it, each case names its own."""

    def __init__(
        self,
        system: str | None = None,
        language: str | None = None,
        question: Question = "exists",
        bounds: Bounds = DEFAULT,
        observation: Observation = EVERYTHING,
        gaps: Gaps = "unknown",
    ) -> None:
        self.system, self.language, self.bounds = system, language, bounds
        self._question, self._observation, self._gaps = question, observation, gaps
        self.ignored_keys: set[str] = set()  # of cases
        self.named: Callable[[str], Judge] = cache(self._load)

    def _load(self, system: str) -> Judge:
        return self.of(self.process(system), "" if self.system else Path(system).name)

    def process(self, system: str) -> AnyProcess:
        """A file without `:P` stands for its SPEC, if it has one."""
        language, path, term = loading.address(system, self.language)
        unnamed = path and not term and language in ("ccs", "cspm", "pi")
        if unnamed and (found := _SPEC.search(loading.read_model(language, path)[0].text)):
            system = f"{path}:{found[1]}"
        return loading.load(loading.with_main(system, self.language), self.language, self.bounds)

    def of(self, process: AnyProcess, title: str = "", *, on_the_fly: bool = False) -> Judge:
        spec = Specification(
            process, self._observation, self.bounds, on_the_fly=on_the_fly, title=title
        )
        return Judge(spec, self._question, self._gaps, self.bounds)

    def for_case(self, told: dict[str, Any], path: str) -> Judge:
        """The path of a case's specification starts at the folder of its file."""
        spec, process = told.get("spec"), told.get("process")
        if not self.system and not (spec and isinstance(spec, str)):
            raise TraceError(
                'a case has no "spec"', hint="add it, or pass --spec FILE.csp", path=path
            )
        return self.named(
            self.system or _beside(path, str(spec)) + (f":{process}" if process else "")
        )

    def check_keys(self, found: Collection[str], known: Collection[str]) -> None:
        """Raises TraceError for a misspelt key; other unknown ones are kept for a note."""
        unknown = unknown_keys(found, known)
        if len(self.ignored_keys) < _IGNORED_MAX:
            self.ignored_keys.update(unknown)

    def cases(self, source: Source, first_line: int = 1) -> Iterator[Judged]:
        """Judge each case of a text. Raises TraceError."""
        try:
            for number, told in enumerate(objects(source.text, first_line), first_line):
                case = case_of(told, number, self.bounds)
                self.check_keys(told, CASE_KEYS)
                self.check_keys(set().union(*told["events"]), EVENT_KEYS)
                yield self.for_case(told, source.path).judged(case)
        except TraceError as error:
            raise error.within(error.path or source.path) from None


@cache
def _beside(path: str, name: str) -> str:
    return str(Path(path).parent / name)
