"""Counts the closed files while the server is at rest, so that no visitor waits for that."""

from __future__ import annotations

import threading
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from spanproof.errors import LimitError, TraceError, UsageError
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.query.spans import END
from spanproof.serve.views.services.survey import COUNTING, Homes

FILES_MIN: Final = 4  # an answer counts fewer new ones in time
_FAILURES: Final = (LimitError, OSError, TraceError, UsageError)  # an answer will name them


def prepare_counts(index: SpanIndex) -> None:
    """Whenever enough files are new."""
    prepared: set[int] = set()

    def count(stopping: threading.Event) -> None:
        homes = Homes(index, 0, END)
        if not any(stopping.is_set() for _count in homes.read_counts()):
            homes.add_up_oldest()

    def prepare(stopping: threading.Event) -> None:
        prepared.intersection_update(files := index.find_files(0, END))
        if len(files - prepared) >= FILES_MIN:
            prepared.update(files)
            with suppress(*_FAILURES):
                COUNTING.submit(count, stopping).result()

    index.call_at_rest(prepare)


def rehearse(index: SpanIndex, answer: Callable[[], object]) -> None:
    """Once, when the store is large. That imports the code, and reads the examples of labels."""
    is_done = False

    def prepare(stopping: threading.Event) -> None:
        nonlocal is_done
        if not is_done and not stopping.is_set() and len(index.find_files(0, END)) >= FILES_MIN:
            is_done = True
            with suppress(*_FAILURES):
                answer()

    index.call_at_rest(prepare)
