"""A custom object that issues consecutive ticket numbers. From the repository's root, run:

PYTHONPATH=examples/consistency spanproof consistency examples/consistency/tickets.jsonl \\
    --object tickets:machine
"""

from spanproof import Spec


def step(state: int, _function: str, _argument: None) -> list[tuple[int, int]]:
    """Return every allowed pair of an answer and the next state."""
    return [(state, state + 1)]


machine = Spec(init=1, step=step)
