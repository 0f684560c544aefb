"""Tries to prove that a Turing machine never halts.

Halting is undecidable, so every search here may give up; what it finds is a certificate that a
separate checker accepts. Refuses to know why anybody asks.
"""

from __future__ import annotations

from spanproof.topics.machines.deciders.certificates import Certificate, as_fields
from spanproof.topics.machines.deciders.proofs import proves
from spanproof.topics.machines.deciders.search import BLANK, USUAL, Effort, find
from spanproof.topics.machines.turing.configuration import Configuration
from spanproof.topics.machines.turing.machine import Arrays

__all__ = ["Certificate", "Effort", "as_fields", "decide", "find", "proves"]


def decide(
    arrays: Arrays, begin: Configuration = BLANK, effort: Effort = USUAL
) -> Certificate | None:
    """Return a verified certificate that the machine never halts when started from `begin`.

    Returns None if no proof was found, in which case the machine may or may not halt.
    """
    found = find(arrays, begin, effort)
    return found if found and proves(found, arrays, begin) else None
