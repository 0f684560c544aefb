"""Which of the lines that built a query is the place for an eager load.

It is the last one that always runs and serves only this model. The last, because earlier lines are
often in helpers whose other callers would pay. Only this model, because an edit of a pager or a
base class would raise an error for the others.
"""

from __future__ import annotations

import re
from functools import lru_cache
from itertools import takewhile
from typing import Final, Literal, NamedTuple

from spanproof.calls.origins import BUILDING, Origin, Site

_CLASSES: Final = ("view", "admin", "form", "filter")
_COMBINING: Final = (
    "union",
    "intersection",
    "difference",
)  # Django allows no eager load afterwards
# These run a query, so the load goes before them. In Django, a program's own methods do too.
_RUNNING: Final = {
    "django": r"(?!_|a?(?:add|clear|delete|remove|set|\w*create)$)\w+",
    "sqlalchemy": "all|get_one|limit|offset|paginate|scalar|(?:first|get|one)(?:_or_none|_or_404)?",
}


class Place(NamedTuple):
    """`position` is that of an edit there, or "" if no edit is known to be safe.

    `helper` is the line that builds the query for any model, if the site only calls that.
    """

    site: Site
    position: Literal["", "after", "before", "view", "admin"]
    name: str
    helper: Site | None = None


@lru_cache(1024)
def choose_place(origin: Origin) -> Place | None:
    """Return None if the query is wholly a library's."""
    sites = [site for site in origin.sites if site.path]
    if origin.orm == "django":
        sites = [*takewhile(lambda site: site.method not in _COMBINING, sites)]
    exact = _choose_for_all_exits(origin, sites)
    if exact and not exact.site.is_installed:
        return exact
    own = [site for site in sites if not site.is_installed]
    for site in reversed(own):
        if site.kind in _CLASSES:
            return _place_in_class(origin, site, own)
    if not own:
        return exact
    site = next((one for one in own if one.is_for_model), own[0])
    return Place(site, "", _name_origin(origin, site), None if site.kind == "call" else sites[0])


def _place_in_class(origin: Origin, site: Site, sites: list[Site]) -> Place:
    place = Place(site, "", _name_origin(origin, site))
    if rows := next((one for one in sites if one.kind == "rows"), None):
        return place._replace(site=rows)
    if site.is_for_model and site.function and site.kind in ("view", "admin"):
        return place._replace(position="view" if site.kind == "view" else "admin")
    return place


def _choose_for_all_exits(origin: Origin, sites: list[Site]) -> Place | None:
    """If each role leaves by another return, the place is above them.

    It keeps the name of the later call, by which a stored finding is known.
    """
    last = _choose_call(origin, sites)
    if last and last.site.is_one_exit:
        shared = _choose_call(origin, [site for site in sites if not site.is_one_exit])
        if shared and shared.site.function == last.site.function:
            return shared._replace(name=last.name)
    return last


def _choose_call(origin: Origin, sites: list[Site]) -> Place | None:
    classes = tuple(f"{s.function}." for s in sites if s.kind in _CLASSES and s.is_for_model)
    best: Place | None = None
    builds = False
    for site in sites:
        if site.kind != "result":  # which is a query if that of the site before is
            builds = _calls(site, BUILDING[origin.orm])
        runs = _calls(site, _RUNNING[origin.orm])
        is_near = best and (best.site.path, best.site.function) == (site.path, site.function)
        if not (builds or (runs and not is_near)) or not _may_follow(site, best):
            continue
        is_called = best and _knows_result(site, best.site)
        if site.is_for_model or is_near or is_called or site.function.startswith(classes):
            best = Place(site, "after" if builds else "before", _name_origin(origin, site))
    return best


def _calls(site: Site, methods: str) -> bool:
    return site.kind == "call" and bool(re.fullmatch(methods, site.method))


def _may_follow(site: Site, best: Place | None) -> bool:
    is_less_own = best is not None and site.is_installed > best.site.is_installed
    return not (site.is_given or site.is_optional or is_less_own)


def _knows_result(caller: Site, helper: Site) -> bool:
    """A method may be overridden for another model, but a function's caller knows what it gets."""
    is_function = "." not in helper.function and helper.function != "get_queryset"
    return is_function and (caller.kind == "result" or helper.is_only_query)


def _name_origin(origin: Origin, site: Site) -> str:
    """Return a name that is the same in another checkout, and after an edit of that line."""
    file = re.split(r"[/\\]", site.path)[-1]
    function = site.function.removesuffix(".get_queryset")  # which the edit of a class adds
    return " ".join(filter(None, (origin.model, file, function, site.target, str(site.nth))))
