"""Notes how the first release of the probe named a request or an error, where that differs.

Its baselines hold those names, and `report/former_names.py` compares them. It had hooks for the
requests of Django, Flask and Starlette, and for Celery's tasks. Any other call belonged to a job:
in another framework, in a streamed body, or in middleware around the framework.
"""

from __future__ import annotations

import os
import sys
from types import CodeType
from typing import Any, Final

from .files import DISPATCHER, LIBRARY, USER, find_installed
from .places import TEST_CALLERS, Place, rank_path, walk_frames
from .tests import is_test_code

NAMES: Final = "spanproof.former.names"
ERROR: Final = "spanproof.former.error"
UNSEEN: Final = "spanproof.former.unseen"
SECOND_NAMES: Final = "spanproof.former.second.names"  # those of a request in the second release
NEW_JOB: Final = "spanproof.former.new_job"  # a part of a test that 7cdb52b9 left out by default

_JOBS_MAX: Final = 20  # of one request
_KNOWN_MAX: Final = 2000
_DISPATCHERS: Final = (
    "asgiref/",
    "celery/",
    "django/",
    "fastapi/",
    "flask/",
    "starlette/",
    "twisted/",
)
_jobs: Final[dict[tuple[Place, str], str]] = {}  # by the place and the callers of a call


class FormerRequest:
    """What the first probe made of a request or task."""

    was_seen = False  # it had a span for it
    is_in_hook = False  # it would have that span now
    route = ""
    jobs: frozenset[str] = frozenset()

    def note_call(self, place: Place, callers: str, attributes: dict[str, Any]) -> None:
        """For a call outside the first probe's hooks."""
        if (job := _jobs.get((place, callers))) is None:
            if len(_jobs) > _KNOWN_MAX:
                _jobs.clear()
            job = _jobs[place, callers] = _find_job(place)
        if not job:
            attributes[UNSEEN] = True
        elif len(self.jobs) < _JOBS_MAX:
            self.jobs |= {job}

    def describe(self, name: str, attributes: dict[str, Any]) -> None:
        """Add to the attributes of the root, which now has this name."""
        names = sorted(self.jobs)
        if not self.was_seen:
            attributes[UNSEEN] = True
        elif method := attributes.get("http.request.method"):
            own = f"{method} {self.route}".rstrip()
            names += [own] if own != name else []
        if names:
            attributes[NAMES] = "\n".join(names)


def _find_job(place: Place) -> str:
    """Return the name of the user's outermost function below any test, or "" without a job."""
    codes: list[CodeType] = []
    for frame in walk_frames(sys._getframe(2)):
        path, function = frame.f_code.co_filename, frame.f_code.co_name
        rank = rank_path(path)
        if rank > DISPATCHER:  # a tool
            codes = codes[:-1] if function in TEST_CALLERS else []
            break
        if rank == DISPATCHER and _was_dispatcher(path):
            break
        if rank < LIBRARY and function.startswith("test") and is_test_code(path):
            break
        if rank == USER:
            codes.append(frame.f_code)
    if not codes or (is_test_code(place.path) and "_pytest" in sys.modules):
        return ""
    return name_function(codes[-1])


def name_function(code: CodeType) -> str:
    """Return the name of the job that runs this function or script."""
    if code.co_name != "<module>":
        return str(getattr(code, "co_qualname", code.co_name)).partition(".<locals>.<")[0]
    name = os.path.basename(code.co_filename)
    return " ".join([name, *sys.argv[1:2]]) if name == "manage.py" else name


def _was_dispatcher(path: str) -> bool:
    installed = find_installed(path)
    return not installed or installed.startswith(_DISPATCHERS)
