"""Eventual consistency, for stores whose replicas may differ for a while.

Decides convergence once writing has stopped, and, where the history tells what each replica had
received, that equal updates make equal answers. Measures how stale reads were, whatever they were
promised. Refuses to call a finite history a violation of "some day".
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Any

import numpy as np

from spanproof.history import History
from spanproof.topics.stores.decision import Answer, Budget
from spanproof.topics.stores.eventual.quiet import convergence
from spanproof.topics.stores.eventual.staleness import staleness
from spanproof.topics.stores.eventual.strong import strongly
from spanproof.topics.stores.sessions.reads_from import Case
from spanproof.topics.stores.sessions.reads_writes import Unordered, told, without_unread

REGISTERS = frozenset({"register", "cas-register", "kv"})


def answers(history: History, levels: frozenset[str], budget: Budget) -> Iterable[Answer]:
    """An answer for "eventual", "strong-eventual", or both."""
    found = []
    if "eventual" in levels:
        evidence: dict[str, Any] = {}
        accesses = None
        read = told(history) if history.object in REGISTERS else None
        if isinstance(read, Unordered):  # who asked is not known: each operation stands for itself
            read = told(replace(history, process=np.arange(len(history), dtype=np.int32)))
        if read is not None and not isinstance(read, Unordered):
            evidence = {"staleness": staleness(history, read)}
            accesses = Case(without_unread(read), history.invoke).settled
        answer = convergence(history, accesses, budget)
        found.append(replace(answer, evidence={**answer.evidence, **evidence}))
    if "strong-eventual" in levels:
        found.append(strongly(history))
    return found
