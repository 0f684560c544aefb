"""The *sites* of a query: each call by which the program builds it, and the class that asks for it.

Noting a site is cheap. It is described only if an object of that query loads something lazily.
`calls/origins.py` defines the fields of a description.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from functools import lru_cache
from types import CodeType, FrameType
from typing import Any, Final, NamedTuple, Union

from .bytecode import read_flow
from .files import APPLICATION, USER
from .objects import (
    find_in_class,
    get_class_name,
    get_namespace,
    is_a,
    peek,
    peek_first,
    peek_item,
    read_text,
)
from .places import Place, find_waiting_frame, rank_path
from .tests import RunningTest, is_test_code

_SITES_MAX: Final = 12  # of one query
_CALLERS_MAX: Final = 2
_REMEMBERED_MAX: Final = 2**14
_IS_FUNCTION: Final = 1  # `inspect.CO_OPTIMIZED`
_STARTS: Final = ("objects", "query", "select")
_RESTRICTING: Final = frozenset({  # not every eager load can be combined with these
    "RawSQL", "aiterator", "defer", "difference", "extra", "intersection", "lazyload",
    "only", "select_for_update", "union",
})  # fmt: skip


class CallSite:
    """One object for each call in the code. `caller` is the call of its function, if by name."""

    __slots__ = ("caller", "code", "line", "method", "namespace", "offset", "path")

    def __init__(self, frame: FrameType, method: str, caller: CallSite | None) -> None:
        self.code, self.offset, self.namespace = frame.f_code, frame.f_lasti, frame.f_globals
        self.path, self.line = frame.f_code.co_filename, frame.f_lineno or 0
        self.method, self.caller = method, caller


class ClassSite(NamedTuple):
    """A view, admin or form, or an admin's filter or rows, for which a library builds the query."""

    kind: str
    place: Place
    is_for_model: bool = False
    field: str = ""


Sites = tuple[Union[CallSite, ClassSite], ...]
_sites: Final[dict[tuple[object, ...], CallSite]] = {}


class Library:
    """Knows the frames of an ORM by the names of their modules."""

    def __init__(self, *prefixes: str) -> None:
        self._prefixes = prefixes
        self._files: dict[str, bool | None] = {}  # None for those of the probe

    def list_frames(self, is_own: Callable[[FrameType], bool] | None = None) -> list[FrameType]:
        """Return the ORM's running frames outwards, and last that of its caller."""
        frames, files = [], self._files
        frame: FrameType | None = sys._getframe(1)
        while frame is not None:
            path = frame.f_code.co_filename
            is_inside = files[path] if path in files else self._examine(frame)
            if is_inside is not None:
                frames.append(frame)
                if not (is_inside or (is_own and is_own(frame))):
                    break
            frame = frame.f_back or find_waiting_frame(frame)
        return frames

    def find_frame(self, names: tuple[str, ...]) -> FrameType | None:
        """Return the innermost of those frames of the ORM that has one of these names."""
        files = self._files
        frame: FrameType | None = sys._getframe(4)  # above a hook and its helper
        while frame is not None:
            code = frame.f_code
            path = code.co_filename
            if (files[path] if path in files else self._examine(frame)) is False:
                break
            if code.co_name in names:
                return frame
            frame = frame.f_back
        return None

    def _examine(self, frame: FrameType) -> bool | None:
        path, module = frame.f_code.co_filename, read_text(peek_item(frame.f_globals, "__name__"))
        is_probe = module.startswith(("_spanproof_probe", "spanproof.probe"))
        # SQLAlchemy's decorators generate their code.
        is_inside = None if is_probe else module.startswith(self._prefixes) or path[:1] == "<"
        if len(self._files) < _REMEMBERED_MAX:
            self._files[path] = is_inside
        return is_inside


def add_site(sites: Sites, frame: FrameType, method: str, *, is_served: bool) -> Sites:
    """Add the frame's running call of this method, if it is in the Python code of a program.

    What a test selects says nothing about the application. But a file of tests may have a view,
    which runs while a request `is_served`.
    """
    site = _find_site(frame, method, _CALLERS_MAX, bool(RunningTest.name) and not is_served)
    return sites if site is None or site in sites else (*sites[: _SITES_MAX - 1], site)


def _find_site(frame: FrameType, method: str, n_callers: int, skips_tests: bool) -> CallSite | None:
    code, outer, caller = frame.f_code, frame.f_back, None
    if rank_path(code.co_filename) > APPLICATION or not code.co_filename.endswith(".py"):
        return None
    if skips_tests and code.co_flags & _IS_FUNCTION and is_test_code(code.co_filename):
        return None
    if outer and outer.f_code.co_name == "manager_method":  # Django passes the call on
        outer = outer.f_back
    if n_callers and outer and code.co_name in outer.f_code.co_names:
        caller = _find_site(outer, code.co_name, n_callers - 1, skips_tests)
    key = id(code), frame.f_lasti, method, caller  # the site keeps the code, and so its id
    if len(_sites) >= _REMEMBERED_MAX:
        _sites.clear()
    return _sites.get(key) or _sites.setdefault(key, CallSite(frame, method, caller))


def find_owner(code: CodeType, namespace: dict[str, Any]) -> type | None:
    """Return the class of a module whose method or body this code is."""
    if name := getattr(code, "co_qualname", ""):
        owner = peek_item(namespace, name.partition(".")[0])
        return owner if is_a(owner, type) else None
    for owner in dict.copy(namespace).values():  # before Python 3.11
        if is_a(owner, type):
            member = get_namespace(owner).get(code.co_name)
            function = peek_first(member, "__func__", "fget")
            if peek(member if function is None else function, "__code__") is code:
                return owner
    return None


def is_default_query(code: CodeType, namespace: dict[str, Any]) -> bool:
    """A Django manager's `get_queryset` serves every query, so it is no place for a fix."""
    owner = find_owner(code, namespace) if code.co_name == "get_queryset" else None
    if owner is None:
        return False
    return find_in_class(owner, "from_queryset") is not None or "ManagerMixin" in get_class_name(
        owner
    )


def serves_only(owner: type, model: type) -> bool:
    """Return whether a class and its subclasses declare this model, or else are named after it."""
    declared = peek(find_in_class(owner, "queryset"), "model")
    declared = find_in_class(owner, "model") if declared is None else declared
    is_named = not is_a(declared, type) and get_class_name(owner).startswith(get_class_name(model))
    # Django derives a related manager from each manager.
    subclasses: list[type] = type.__subclasses__(owner)
    subclasses = [one for one in subclasses if "RelatedM" not in get_class_name(one)]
    return (declared is model or is_named) and all(serves_only(one, model) for one in subclasses)


def describe_sites(sites: Sites, model: type, accessor: str) -> Iterator[dict[str, Any]]:
    """Each call is followed by its callers. `accessor` names the query's collection, if any."""
    functions: set[str] = set()
    anchors: dict[int, int] = {}  # by the id of a code: the offset of its first site
    for nth, site in enumerate(sites):
        if isinstance(site, ClassSite):
            functions.add("get_queryset")
            own = {"kind": site.kind, "is_for_model": site.is_for_model, "target": site.field}
            yield _describe_place(site.place) | own
            continue
        call: CallSite | None = site
        kind, is_last_of_function = "call", not _has_code(sites[nth + 1 :], site.code)
        while call is not None:
            code, flow = call.code, read_flow(call.code)
            since = anchors.get(id(code), 0 if functions and kind == "call" else call.offset)
            is_outward = not functions or not functions.isdisjoint(code.co_names)
            is_outward = is_outward and not is_default_query(code, call.namespace)
            yield _describe_call(call, model, accessor) | {
                "kind": kind,
                "is_optional": since != call.offset and flow.is_optional(call.offset, since),
                "is_one_exit": id(code) in anchors and flow.is_one_exit(call.offset, since),
                "has_twin": flow.has_twin(call.offset, (get_class_name(model), "get_queryset")),
                "is_given": not is_outward and id(code) not in anchors,
            }
            if is_outward:
                anchors.setdefault(id(code), call.offset)
                functions.add(
                    code.co_name if code.co_flags & _IS_FUNCTION else flow.name_target(call.offset)
                )
            kind = "result" if kind != "caller" and flow.is_only_result(call.offset) else "caller"
            call = call.caller if is_last_of_function else None


def _has_code(sites: Sites, code: CodeType) -> bool:
    return any(isinstance(site, CallSite) and site.code is code for site in sites)


def _describe_place(place: Place) -> dict[str, Any]:
    named = {"path": place.path, "line": place.line, "function": place.function}
    return named | {"is_installed": place.rank != USER}


def _describe_call(site: CallSite, model: type, accessor: str) -> dict[str, Any]:
    code, flow, namespace = site.code, read_flow(site.code), site.namespace
    owner, function = find_owner(code, namespace), code.co_name
    if not code.co_flags & _IS_FUNCTION:  # the body of a class or a module
        function += f".{flow.name_target(site.offset)}"
    elif owner is not None:
        function = f"{get_class_name(owner)}.{function}"
    is_named = any(
        name in (get_class_name(model), accessor, "get_user_model")
        or peek_item(namespace, name) is model
        for name in flow.list_names(site.offset, in_statement=True)
    )
    is_member = owner is not None and (owner is model or serves_only(owner, model))
    everywhere = flow.list_names(len(code.co_code), in_statement=False)
    before = flow.list_names(site.offset, in_statement=False)
    return _describe_place(Place(rank_path(site.path), site.path, site.line, function)) | {
        "method": site.method,
        "end": flow.find_end(site.offset),
        "target": flow.name_target(site.offset),
        "nth": sum(name in (*_STARTS, accessor) for name in before),
        "is_for_model": is_named or is_member,
        "offset": site.offset,
        "is_only_query": sum(name in _STARTS for name in everywhere) <= 1,
        "nearby": sorted(_RESTRICTING.intersection(code.co_names)),
    }


@lru_cache(1024)
def list_keys(sites: Sites) -> str:
    """Return the file, line, method and offset of each site whose edit would change the query."""
    keys = []
    for site in sites:
        if isinstance(site, ClassSite):
            keys += [f"{site.place.path}:{site.place.line}:0"] * (site.kind in ("admin", "view"))
            continue
        call: CallSite | None = site
        while call is not None:
            keys.append(f"{call.path}:{call.line}:{call.method}{call.offset}")
            is_passed_on = call.caller and read_flow(call.code).is_only_result(call.offset)
            call = call.caller if is_passed_on else None
    return "\n".join(keys)
