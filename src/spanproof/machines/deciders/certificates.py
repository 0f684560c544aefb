"""The kinds of proof that a Turing machine never halts."""

from spanproof.topics.machines.deciders.certificates import (
    BackwardReasoning,
    Bouncer,
    Cycle,
    Halves,
    Neighbourhoods,
    TranslatedCycle,
)

__all__ = ["BackwardReasoning", "Bouncer", "Cycle", "Halves", "Neighbourhoods", "TranslatedCycle"]
