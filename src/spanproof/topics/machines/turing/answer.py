"""Turing machines from files and command lines → what becomes of them."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

from spanproof.errors import TraceError
from spanproof.recording.conversion import write_traces
from spanproof.recording.output import refuse_inputs
from spanproof.table import Table
from spanproof.topics.machines.deciders import as_fields, decide
from spanproof.topics.machines.turing import line, visualizer, yaml_table
from spanproof.topics.machines.turing.configuration import Configuration, initial
from spanproof.topics.machines.turing.engine import Answer, Result, resume
from spanproof.topics.machines.turing.line import parse
from spanproof.topics.machines.turing.machine import Machine
from spanproof.topics.machines.turing.spans import Sampling, trace_of
from spanproof.topics.machines.turing.yaml_nodes import parse_fields

MAX_STEPS: Final = 100_000_000
SPANS: Final = 100_000  # of a run that nobody asked for more of; 100 MB of JSON
_FIRST_STEPS: Final = 10_000  # before somebody is asked whether the machine ever halts


class Named(NamedTuple):
    """A machine, as it was called: its line, or its file. `tape` is its input."""

    name: str
    machine: Machine
    tape: str


def machines(source: str, tape: str | None = None) -> Iterator[Named]:
    """The machines of a file, a YAML table or one-line machines, or the one that `source` is.

    Without `tape`, the input is the file's own, if it has one.
    In a file of lines, empty ones and what stands behind `#` is passed over. Raises TraceError
    with the line's number, UsageError where there is no such file.
    """
    if source != "-" and not Path(source).exists() and line.looks_like_one(source):
        yield Named(source, parse(source), tape or "")
        return
    from spanproof.formats.source import read_unpacked

    text = read_unpacked(source)
    lines = (
        (number, row.partition("#")[0].strip()) for number, row in enumerate(text.split("\n"), 1)
    )
    rows = [(number, row) for number, row in lines if row]
    # `---` begins a YAML document, and is also the machine of one undefined transition.
    first = next((row for _, row in rows if row != "---"), None)
    if first is None and rows and not source.lower().endswith((".yaml", ".yml")):
        first = "---"
    try:
        if not line.looks_like_one(first or ""):
            yield _read_yaml(source, text, tape)
            return
    except TraceError as error:
        raise error.within(source) from None
    for number, row in rows:
        try:
            yield Named(row, parse(row), tape or "")
        except TraceError as error:
            place = f"line {number}, {error.place}"
            raise TraceError(error.found, place, error.hint, source) from None


def _read_yaml(source: str, text: str, tape: str | None) -> Named:
    fields = parse_fields(text)
    if visualizer.looks_like(fields):
        return Named(source, *visualizer.parse(fields, tape))
    return Named(source, yaml_table.read_machine(fields, text), tape or "")


def answers(
    sources: Sequence[str],
    *,
    tape: str | None = None,
    max_steps: int = MAX_STEPS,
    progress: Callable[[str], None] | None = None,
) -> Iterator[Answer]:
    """Run every machine of the sources on an input, each as soon as it is asked for.

    A run that is proved never to halt goes no further than the proof needs.
    """
    for source in sources:
        for name, machine, word in machines(source, tape):

            def reached(steps: int, name: str = name) -> None:
                if progress:
                    progress(f"{name[:60]}: {steps:,} steps")

            yield answer(name, machine, tape=word, max_steps=max_steps, progress=reached)


def answer(
    name: str,
    machine: Machine,
    *,
    tape: str = "",
    max_steps: int = MAX_STEPS,
    progress: Callable[[int], None] | None = None,
) -> Answer:
    """Run one machine; of one that does not halt soon, ask whether it ever does."""
    word = machine.read(tape)
    begin = initial(word)
    found = resume(machine.arrays, begin, min(max_steps, _FIRST_STEPS))
    proof = None
    if found.result is Result.TIMEOUT:
        proof = _non_termination(machine, begin)
        if proof is None and max_steps > _FIRST_STEPS:
            found = resume(machine.arrays, begin, max_steps, progress=progress)
    return Answer(name, machine, word, found, proof)


def traced(answer: Answer, *, max_steps: int = MAX_STEPS, every: int | None = None) -> Table:
    """The run again, as a trace: of every n-th configuration, n such that it is no monster.

    The run's span says which. Raises LimitError where `every` asks for too many of them.
    """
    every = every or -(-(answer.run.steps + 1) // SPANS)
    return trace_of(answer, max_steps=max_steps, sampling=Sampling(every=every))


def keep_traces(traces: Sequence[Table], out: str, files: Sequence[str]) -> None:
    """Write them into one file. Raises UsageError where it is one of those that were read."""
    refuse_inputs(out, files)
    write_traces(Table.concat(traces), out)


def _non_termination(machine: Machine, begin: Configuration) -> dict[str, Any] | None:
    """A certificate that the machine never halts on this input: its kind and parameters."""
    found = decide(machine.arrays, begin)
    return as_fields(found) if found else None
