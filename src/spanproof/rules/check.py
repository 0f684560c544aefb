"""`Check`: a question about a recording, with its finding codes and the code that answers it."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import KW_ONLY, dataclass, field, replace
from functools import cached_property
from importlib import import_module
from typing import TYPE_CHECKING, Literal, NamedTuple

from spanproof.findings import Code, Finding, Judgement

if TYPE_CHECKING:  # listing checks loads neither NumPy nor a judge
    from spanproof.recording import Recording
    from spanproof.recording.steps import Steps


class Origin(NamedTuple):
    """Where a check was made, and how to get it again.

    `option` is what `--check` takes for it, if that is known. `folder` is the working directory
    in which the user gave that option, or empty if the check was passed as a value. `pages`
    is the folder that has `pages/`, if that is not the one of `file`.
    """

    module: str = ""
    file: str = ""
    line: int = 0
    option: str = ""
    folder: str = ""
    pages: str = ""


@dataclass(frozen=True, eq=False, repr=False)
class Check:
    """A rule that traces must follow. Pass it to `check` in `checks`, or name it with `--check`.

    - `name`: lower-case letters, digits and underscores.
    - `codes`: what it can find. Each key is the name, a dot and a word, as in "tenant.missing".
    - `find`: a function of a `Recording` that yields or returns findings. To answer "unknown",
      it returns `Judgement(lacking="the reason")`.
    - `question`: what it asks, in one sentence.
    - `scope`: what `find` must see at once. With "run" it gets all spans in one call. With
      "trace" each finding depends on one trace only, so `find` may be called many times, each
      time with some whole traces. "sample" is like "run", but promises that a missing trace
      never causes a finding.
    - `concerns`: whether a recording holds anything for it. If not, it runs only if `only`
      names it.
    - `signal`: the records that it is about. Only findings about "traces" name spans.
    - `stacks`: whether its findings show the stacks that were recorded with their spans.
    - `sound`, `complete`, `cost`, `source`: sentences that say how far it can be trusted.
    - `package`: a package whose `codes.py` has `CODES` and whose `judge.py` has `judge`, in place
      of `codes` and `find`. They are imported when they are needed.
    - `parts`, `families`, `draws_threads`, `origin`: internal.
    """

    name: str
    _: KW_ONLY
    codes: Mapping[str, Code] = field(default_factory=dict)
    find: Callable[[Recording], Iterable[Finding] | Judgement] | None = None
    question: str = ""
    scope: Literal["trace", "sample", "run"] = "run"
    concerns: Callable[[Recording], bool] | None = None
    signal: Literal["traces", "logs", "metrics"] = "traces"
    stacks: bool = False
    sound: str = ""
    complete: str = ""
    cost: str = ""
    source: str = ""
    package: str = ""
    parts: str = ""  # how it works on input in parts, for the manual
    families: tuple[str, ...] = ()  # what its codes begin with, if not with its name
    draws_threads: bool = False  # its findings have pictures of threads and locks
    origin: Origin = Origin()  # noqa: RUF009 - it is immutable

    def __post_init__(self) -> None:
        if self.package and not self.codes:
            object.__setattr__(self, "codes", _LazyCodes(self.package))
        if not self.origin.file:
            caller = sys._getframe(2)  # noqa: SLF001 - `inspect` takes long to import
            module = caller.f_globals.get("__name__", "")
            origin = Origin(module, caller.f_code.co_filename, caller.f_lineno)
            object.__setattr__(self, "origin", origin)

    def __repr__(self) -> str:
        return f"<Check {self.name}>"

    def judge(self, recording: Recording, *, limit: int | None = None) -> Judgement:
        """Internal: its answer about a recording in memory."""
        return recording.run(self.analyse(limit, len(recording.left_out)))

    def analyse(self, limit: int | None, n_left_out: int = 0) -> Steps[Judgement]:
        """Internal: its answer, with how many parts of the input were not read.

        A package's judge may have `analyse(limit)` in place of `judge`, and work in steps itself.
        One that serves several checks has `analyse_rules(name, codes, limit)`.
        """
        module = None if self.find else import_module(f"{self.package}.judge")
        if module and hasattr(module, "analyse_rules"):
            answer: Judgement = yield from module.analyse_rules(self.name, self.codes, limit)
        elif module and hasattr(module, "analyse"):
            answer = yield from module.analyse(limit)
        else:
            from spanproof.rules.running import analyse

            answer = yield from analyse(replace(self, find=module.judge) if module else self, limit)
        left_out = {"left_out": n_left_out}
        properties = tuple(
            replace(one, covered=one.covered | left_out) for one in answer.properties
        )
        return replace(answer, covered=answer.covered | left_out, properties=properties)


class _LazyCodes(Mapping[str, Code]):
    """The `CODES` of a package, imported at first use."""

    def __init__(self, package: str) -> None:
        self._package = package

    @cached_property
    def _codes(self) -> dict[str, Code]:
        return dict(import_module(f"{self._package}.codes").CODES)

    def __getitem__(self, code: str) -> Code:
        return self._codes[code]

    def __iter__(self) -> Iterator[str]:
        return iter(self._codes)

    def __len__(self) -> int:
        return len(self._codes)
