"""The frames that led to the place of a call.

They show the way there, and by them a check tells a shared helper from the line that uses it
(calls/funnels.py). So every call needs its own, also if another has had the same place.
"""

from __future__ import annotations

import sys
from types import CodeType, FrameType
from typing import Any, Final, NamedTuple

from .files import APPLICATION, LIBRARY, USER, find_installed
from .origins import ORIGIN
from .places import NOWHERE, Place, caller, find_waiting_frame, locate_caller, rank_path
from .spans import SERVER, Work
from .statements import hash_values
from .tests import RunningTest

_CALLERS_MAX: Final = 16  # with the outermost
_KNOWN_MAX: Final = 4096


class Callers(NamedTuple):
    """`text` has a line `file:line function` for each, innermost first."""

    text: str
    hash: str
    is_import: bool  # a module runs because it is imported
    codes: tuple[CodeType, ...]  # they stay alive, so that their ids are not used again


_known: Final[dict[tuple[object, ...], Callers]] = {}


def note_callers(attributes: dict[str, Any], place: Place, work: Work, sender: FrameType) -> None:
    """Add them to a call. Only the first of a loop has their text; the others have its hash."""
    text, digest, is_import, _codes = find_callers(place, sender)
    if is_import and (root := work.root) and root.kind == SERVER:
        attributes["spanproof.start_up"] = True
    if not text:
        return
    attributes["spanproof.code.callers_hash"] = digest
    series = place, digest, attributes.get("db.query.text"), attributes.get(ORIGIN)
    if series not in work.traced:
        work.traced.add(series)
        attributes["spanproof.code.callers"] = text


def find_callers(place: Place = NOWHERE, frame: FrameType | None = None) -> Callers:
    """Return the user's frames, and for a place in an installed application its frames too.

    Beyond the request's dispatcher only a test counts, since the rest is the same in each request.
    In a task or a thread, the last is the line that handed the work over.
    """
    rank_max = APPLICATION if place.rank == APPLICATION else USER
    handing = caller.get() if place.rank <= APPLICATION else NOWHERE
    frames: list[FrameType] = []
    key: list[object] = [place.path, place.line, handing]
    is_beyond, frame = False, frame or sys._getframe(1)
    while frame is not None:
        code = frame.f_code
        if (rank := rank_path(code.co_filename)) > LIBRARY:
            if not RunningTest.name:
                break
            is_beyond = True
        elif rank <= rank_max and (not is_beyond or code.co_name.startswith("test")):
            frames.append(frame)
            key += id(code), frame.f_lasti
        frame = frame.f_back or find_waiting_frame(frame)
    if (found := _known.get(stack := tuple(key))) is None:
        if len(_known) >= _KNOWN_MAX:
            _known.clear()
        text = _describe(place, frames, handing if handing.rank <= rank_max else NOWHERE)
        is_import = any(map(_is_imported, frames))
        codes = tuple(one.f_code for one in frames)
        found = _known[stack] = Callers(text, hash_values(text, ()), is_import, codes)
    return found


def _is_imported(frame: FrameType) -> bool:
    importer = frame.f_back if frame.f_code.co_name == "<module>" else None
    return importer is not None and importer.f_code.co_name == "_call_with_frames_removed"


def _describe(place: Place, frames: list[FrameType], handing: Place) -> str:
    places = [*map(locate_caller, frames), handing]
    lines = {
        f"{one.path}:{one.line} {one.function}": None
        for one in places
        if one.path and one[1:3] != place[1:3]
        if not find_installed(one.path).startswith("django/")  # its admin is nobody's caller
    }
    callers = [*lines]
    callers[_CALLERS_MAX - 1 : -1] = []
    return "\n".join(callers)
