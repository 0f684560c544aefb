"""T(n) and S(n) of a Turing machine: its time and space over inputs of each length, from traces.

T counts configurations, the steps and one; S the cells that the head stood on. Both are the worst
case of all words of a length where these are few, else of a sample, which the answer says. The
engine finds the worst word, its trace is measured, and the two have to agree.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from random import Random
from typing import Final

import numpy as np

from spanproof.errors import UsageError
from spanproof.table import Table
from spanproof.topics.machines.complexity.growth import Complexity, Measured, growth
from spanproof.topics.machines.turing.configuration import initial
from spanproof.topics.machines.turing.engine import Answer, Result, Run, resume
from spanproof.topics.machines.turing.machine import Machine
from spanproof.topics.machines.turing.spans import trace_of
from spanproof.vocabulary import turing as names

WORDS_MAX: Final = 256  # of one length; beyond that a sample
STEPS_MAX: Final = 200_000  # of a word: each one has a span
LENGTHS_MAX: Final = 1000
_RANDOM: Final = 16

Word = tuple[int, ...]


def complexity(
    name: str,
    machine: Machine,
    lengths: Sequence[int],
    *,
    max_steps: int = STEPS_MAX,
    progress: Callable[[str], None] | None = None,
) -> Complexity:
    """Measure a machine. Raises UsageError for lengths that are none, or an empty alphabet.

    O(words · steps), and a trace of the worst ones.
    """
    if not machine.input_alphabet:
        raise UsageError(f"{name} takes no input", "list the input symbols in input_alphabet")
    if len(lengths) > LENGTHS_MAX:
        raise UsageError(f"{len(lengths)} lengths", f"at most {LENGTHS_MAX}")
    found, stopped, max_steps = [], None, min(max_steps, STEPS_MAX)
    for n in lengths:
        if progress:
            progress(f"inputs of {n} symbols")
        measured = _measured(name, machine, n, max_steps)
        if measured is None:
            stopped = n
            break
        found.append(measured)
    ns = [each.n for each in found]
    return Complexity(
        name,
        tuple(found),
        growth(ns, [each.time for each in found]),
        growth(ns, [each.space for each in found]),
        stopped,
        max_steps,
    )


def _measured(name: str, machine: Machine, n: int, max_steps: int) -> Measured | None:
    words, all_words = words_of(len(machine.input_alphabet), n)
    slowest: tuple[Word, Run] | None = None
    widest: tuple[Word, Run] | None = None
    number = [machine.symbols.index(symbol) for symbol in machine.input_alphabet]
    for letters in words:
        word = tuple(number[letter] for letter in letters)
        run = resume(machine.arrays, initial(word), max_steps)
        if run.result is Result.TIMEOUT:
            return None
        if slowest is None or run.steps > slowest[1].steps:
            slowest = word, run
        if widest is None or run.cells > widest[1].cells:
            widest = word, run
    assert slowest
    assert widest
    time, space = _traced(name, machine, *slowest)
    if widest[1].cells > space:
        _time, space = _traced(name, machine, *widest)
    gap = "" if max(map(len, machine.symbols)) == 1 else " "
    slow, wide = (gap.join(machine.symbols[i] for i in word) for word, _ in (slowest, widest))
    return Measured(n, time, space, slow, wide, all_words)


def _traced(name: str, machine: Machine, word: Word, run: Run) -> tuple[int, int]:
    """Configurations and cells of a run, counted in its trace."""
    table = trace_of(Answer(name, machine, word, run, None), max_steps=run.steps, reach=0)
    time, space = measures(table)
    assert (time, space) == (run.steps + 1, run.cells), "trace and engine disagree"
    return time, space


def measures(table: Table) -> tuple[int, int]:
    """T and S of the one run that a trace tells of: its configurations, and the head's cells."""
    codes, texts = table.codes("span_attributes", "key")
    heads = table.numbers("span_attributes", "int")[codes == texts.to_pylist().index(names.HEAD)]
    return int(heads.size), int(np.ptp(heads)) + 1


def words_of(n_letters: int, n: int) -> tuple[Iterator[Word], bool]:
    """Words of n letters, and whether these are all of them.

    A sample has what many machines take longest for: one letter throughout, another at one place,
    words that are the same from both ends; and some random ones, the same each time.
    """
    if n_letters**n <= WORDS_MAX:
        return _every(n_letters, n), True
    return iter(dict.fromkeys(_sample(n_letters, n))), False


def _every(n_letters: int, n: int) -> Iterator[Word]:
    for number in range(n_letters**n):
        yield tuple(number // n_letters**i % n_letters for i in range(n))


def _sample(n_letters: int, n: int) -> Iterator[Word]:
    for letter in range(min(n_letters, 8)):
        yield (letter,) * n
        for other in range(min(n_letters, 8)):
            for at in {0, n // 2, n - 1}:
                yield (letter,) * at + (other,) + (letter,) * (n - at - 1)
    random = Random(n)  # noqa: S311 - words, no secrets
    for _ in range(_RANDOM):
        word = tuple(int(random.random() * n_letters) for _ in range(n))
        yield word
        yield word[: n // 2] + word[n - n // 2 - 1 :: -1][: n - n // 2]
