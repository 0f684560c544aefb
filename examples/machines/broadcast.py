"""A program of one's own for a PRAM: everybody learns one number, without reading together.

`spanproof run pram examples/machines/broadcast.py:BROADCAST` plays it.
"""

from spanproof.machines.pram import Model, Processor, Program


def listening(i: int, n: int) -> Processor:
    """Who knows the number tells one more in each step, so that twice as many know it."""
    known = 1
    while known < n:
        if known <= i < 2 * known:
            (number,) = yield (i - known,)
            yield {i: number}
        else:
            yield {}  # let the step pass
        known *= 2


def alone(n: int) -> Processor:
    (number,) = yield (0,)
    for i in range(1, n):
        yield {i: number}


BROADCAST = Program(
    name="broadcast",
    does="copies the first number to every cell, in ⌈log₂ n⌉ steps",
    needs=Model.EREW,
    n_processors=lambda n: n,
    processor=listening,
    sequential=alone,
    memory=lambda given, n: given + [0] * (n - 1),
    answer=lambda memory, _n: memory,
    example=lambda random, _n: [int(random.random() * 100)],
    source="JáJá 1992, An introduction to parallel algorithms, 1.4",
)
