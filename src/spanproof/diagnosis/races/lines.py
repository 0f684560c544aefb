"""Chooses the lines by which the steps of a race are named.

    spend()   app.py:38  coupon = load(Coupon, pk)  ->  load()   db.py:5   SELECT
              app.py:42  store(coupon)              ->  store()  db.py:10  UPDATE

The stale read and the write are named where their callers part, here at 38 and 42: the check is
between those lines, and the lock has to enclose them. If that is in a framework, each is named by
its first line of the application from there on. Any other step is named by its innermost line that
is neither a funnel nor in one of those helpers.
"""

from __future__ import annotations

import ast
import linecache
import re

from spanproof.diagnosis.races.assignments import is_fixed_at_save
from spanproof.diagnosis.races.funnels import find_funnels
from spanproof.diagnosis.races.kinds import Cause
from spanproof.diagnosis.races.scopes import list_functions
from spanproof.probe.files import APPLICATION, DISPATCHER, find_installed
from spanproof.probe.places import rank_path
from spanproof.probe.races.model import LOCK, WRITE, Frame, Race, Step
from spanproof.probe.races.steps import passes_on


class Lines:
    """Names the steps of one race."""

    def __init__(self, race: Race, cause: Cause) -> None:
        read, write = cause.read, cause.write
        self._funnels = find_funnels(race)
        self._blamed: dict[tuple[Frame, ...], Frame] = {}  # by callers
        partner = read or _find_earlier_change(race, write)
        if partner and partner.callers and write.callers:
            self._blamed[partner.callers] = _find_parting(partner, write)
            is_kept = is_fixed_at_save(cause)
            self._blamed[write.callers] = write.place if is_kept else _find_parting(write, partner)
        self._helpers = {
            _get_function(frame)
            for callers, named in self._blamed.items()
            if named in callers
            for frame in callers[callers.index(named) + 1 :]
        }

    def locate(self, step: Step) -> Frame:
        if step.place not in step.callers:
            return step.place
        if named := self._blamed.get(step.callers):
            return named
        telling = (
            frame
            for frame in reversed(_list_candidates(step))
            if frame not in self._funnels and _get_function(frame) not in self._helpers
        )
        return next(telling, step.place)


def find_helper_call(step: Step, other: Step) -> Frame | None:
    """Return the line that names the step, if that only calls a helper which sends it."""
    named = _find_parting(step, other)
    return named if is_call_of_helper(named, step) else None


def is_call_of_helper(line: Frame, step: Step) -> bool:
    """Return whether the step's place is below that line, in code that the user can change."""
    return line in _list_candidates(step)[:-1] and rank_path(step.path) <= APPLICATION


def _find_parting(step: Step, other: Step) -> Frame:
    """Return the line of `step` in the innermost function that also leads to the other step."""
    pairs = enumerate(zip(step.callers, other.callers, strict=False))
    depth = next((n for n, (own, their) in pairs if own != their), None)
    if depth is None:
        return step.place
    candidates, own, their = _list_candidates(step), step.callers[depth], other.callers[depth]
    if _get_function(own) == _get_function(their):
        # Here even a line counts that only hands on, as a `save` does after it has read a number.
        if their in _list_candidates(other) and _calls_super(own):
            return own
    elif depth and (common := step.callers[depth - 1]) in candidates:
        calls_both = {own[2], their[2]}.issubset(re.findall(r"\w+", _read_line(common)))
        if calls_both:  # as `Card.find(pk).redeem()` does
            return common
    below = (frame for frame in candidates[:-1] if frame in step.callers[depth:])
    return next((frame for frame in below if not _calls_any(frame)), step.place)


def _list_candidates(step: Step) -> list[Frame]:
    """Return its place, and before that the callers in the view that are as much the user's."""
    if step.place not in step.callers:
        return []
    own_kind, candidates = (rank_path(step.path), _is_of_django(step.place)), list[Frame]()
    for frame in step.callers[: step.callers.index(step.place)]:
        if (rank := rank_path(frame[0])) == DISPATCHER:
            candidates.clear()  # they are middleware
        elif (rank, _is_of_django(frame)) == own_kind and not passes_on(frame):
            candidates.append(frame)
    return [*candidates, step.place]


def _is_of_django(frame: Frame) -> bool:
    """Its `contrib` ranks as an application, but one that nobody edits."""
    return find_installed(frame[0]).startswith("django/contrib/")


def _calls_any(frame: Frame) -> bool:
    """Return whether the line calls whatever it is given, as that of a decorator does."""
    source, (path, line, _function) = _read_line(frame), frame
    if re.search(r"\*args|\*\*kw", source) or _calls_super(frame):
        return True
    parameters = {
        parameter.arg
        for function in list_functions(path, line)
        for parameter in ast.walk(function.args)
        if isinstance(parameter, ast.arg)
    }
    return not parameters.isdisjoint(re.findall(r"(?<![\w.])(\w+)\(", source))


def _calls_super(frame: Frame) -> bool:
    return "super(" in _read_line(frame)


def _read_line(frame: Frame) -> str:
    path, line, _function = frame
    return linecache.getline(path, line)


def _get_function(frame: Frame) -> tuple[str, str]:
    path, _line, function = frame
    return path, function


def _find_earlier_change(race: Race, write: Step) -> Step | None:
    """Return the write or the lock before this one. A race without a stale read is between them."""
    earlier = None
    for step in race.run.list_steps(write.worker):
        if step is write:
            break
        if step.action in (WRITE, LOCK) and step.system == write.system:
            earlier = step if step.callers != write.callers else earlier
    return earlier
