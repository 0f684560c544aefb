"""The calls by which a job queue keeps its own books: polls, heartbeats and the states of jobs."""

from __future__ import annotations

import re
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.calls.requests import Requests
from spanproof.probe.files import QUEUES
from spanproof.table.texts import Texts
from spanproof.vocabulary import calls as names

_IN_LIBRARY: Final = rf"-packages[/\\](?:{'|'.join(QUEUES.split())})[/\\]"
_OWN_DATA: Final = (  # the libraries' default keys and tables
    r"(?i)^\w+ \{?(?:(?:a?rq|bull|dramatiq[\w-]*|saq)\b:|(?:apscheduler|huey|_kombu)\.|django_q:)"
    r"|\b(?:FROM|INTO|UPDATE) \W?(?:(?:django_)?apscheduler|django_q|procrastinate)_"
)


def are_bookkeeping(requests: Requests, calls: Int32, statements: Texts) -> Mask:
    """Return which of these calls have their line in a queue library, or use its keys or tables.

    A view or a loop of the application that reads jobs one by one is not exempt.
    """
    attributes = requests.attributes
    in_worker = ~requests.is_served[requests.entry[calls]]
    if not in_worker.any():
        return in_worker
    files = attributes.sender.file.take(calls).only(in_worker)
    statements = statements.only(in_worker & ~attributes.has(names.LOOP_LINE)[calls])
    in_library = files.matches(re.compile(_IN_LIBRARY).search)
    return np.asarray(in_library | statements.matches(re.compile(_OWN_DATA).search))
