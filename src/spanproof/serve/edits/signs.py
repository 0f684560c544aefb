"""The answers of a comparison, and what two requests and the source show for any kind of fault."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Iterable
from enum import Enum, auto
from pathlib import Path
from typing import Final, Literal

from spanproof.page.documents.findings import Change
from spanproof.report.project.files import read_source
from spanproof.serve.edits.measuring import hash_line
from spanproof.serve.edits.records import Call, Case, CodeLine, Request

_REFUSED: Final = (401, 403, 405, 429)  # usually before the view runs
# As in Express or a regular expression, Django and Flask, Starlette, and Next.js and SvelteKit.
_WILDCARD: Final = re.compile(r"\*|\.\+|<path:|:path\}|\[\.\.\.")
NOISE: Final = 1.5  # the factor by which two durations, or two counts, must differ

Trend = Literal["better", "same", "worse"]


class Sign(Enum):
    """What shows that a fault is fixed."""

    INDEX_SERVES = auto()
    NO_ERROR = auto()
    FEWER_QUERIES = auto()
    FASTER = auto()
    ABSENT = auto()  # the request reached the code of the fault, and did not have it


class Doubt(Enum):
    """Why a request without the fault confirms no fix."""

    RULE_UNSURE = auto()  # the fault's rule may only have been silent
    OTHER_URL = auto()
    OTHER_VALUES = auto()  # in a part of the URL that is masked or cut off
    OTHER_BODY = auto()
    SAME_CODE = auto()
    OTHER_CODE = auto()  # the data of the two requests is not known, and the edit was elsewhere
    ENDED_EARLY = auto()
    FEWER_ROWS = auto()
    STILL_LOOPS = auto()  # with too few calls to be reported as an N+1
    FEWER_CALLS = auto()  # likewise, although its list is as long as before
    NO_SIGN = auto()  # the loop made no call, but nothing shows that the edit is the reason
    NO_QUERY_LESS = auto()
    HARDLY_FASTER = auto()
    MAY_HAVE_SKIPPED = auto()

    @property
    def change(self) -> Change:
        """A loop that still runs is known to be unchanged. Any other doubt leaves that open."""
        return "same" if self is Doubt.STILL_LOOPS else "unconfirmed"

    @property
    def shows_short_list(self) -> bool:
        return self in (Doubt.FEWER_ROWS, Doubt.STILL_LOOPS, Doubt.FEWER_CALLS)

    @property
    def may_lack_rows(self) -> bool:
        """If so, no number of such requests shows that the fault is gone."""
        has_other_data = self in (Doubt.OTHER_VALUES, Doubt.OTHER_BODY, Doubt.OTHER_CODE)
        return self.shows_short_list or has_other_data or self in (Doubt.NO_SIGN, Doubt.SAME_CODE)


def may_have_ended_early(before: Request, now: Request, *, accepts_redirect: bool) -> bool:
    """Return whether the status suggests that the request did not reach the code of the fault."""
    if now.has_failed:
        return True
    if not before.has_failed:
        # Another kind of status confirms nothing, such as 302 instead of 200.
        return now.status // 100 != before.status // 100
    # A crash may rightly become another kind, such as a 404, or the redirect after a form.
    if now.status in _REFUSED:
        return True
    may_lead_to_login = now.status // 100 == 3 and now.name.startswith("GET ")
    return may_lead_to_login and not accepts_redirect


def may_be_other_endpoint(before: Request, now: Request) -> bool:
    """Return whether their paths differ below a catch-all route, which may dispatch to any code."""
    has_other_path = now.name.partition("?")[0] != before.name.partition("?")[0]
    return has_other_path and bool(_WILDCARD.search(now.route))


def has_fewer_rows(before: Request, now: Request) -> bool:
    """Return whether the longest list of a model that both select has shrunk by over a third."""
    models = before.rows.keys() & now.rows.keys()
    return any(NOISE * max(now.rows[model]) < max(before.rows[model]) for model in models)


def sends_again(calls: Collection[Call], now: Request) -> bool:
    """Return whether there are such calls, and the request has the statement of each."""
    return bool(calls) and list_statements(calls) <= list_statements(now.calls)


def list_statements(calls: Iterable[Call]) -> set[int]:
    return {call.statement for call in calls}


def list_tables(calls: Iterable[Call]) -> set[str]:
    return {table for call in calls for table in call.tables}


def count_statements(request: Request) -> Counter[int]:
    """Return how often it sent each statement, from whichever function."""
    counts: Counter[int] = Counter()
    for call, n_calls in request.calls.items():
        counts[call.statement] += n_calls
    return counts


def is_any_rewritten(lines: Iterable[CodeLine], project: Path) -> bool:
    """Return whether the text of one of these lines is nowhere in its file any more."""
    for line in lines:
        # A line that could not be read then, or a file that cannot be read now, shows nothing.
        file = read_source(project, line.path) if line.text else None
        if file is not None and line.text not in map(hash_line, file.lines):
            return True
    return False


def was_edited(old: Case, project: Path) -> bool:
    """Return whether a file that the finding names has changed since the code of this case."""
    files = (read_source(project, path) for path in old.files)
    return any(file.changed_ns > old.request.version for file in files if file)
