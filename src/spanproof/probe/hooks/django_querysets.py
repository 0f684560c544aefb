"""How each of Django's querysets was built: by which lines, and for which view, admin or form.

Source: Django 4.2 to 6.1, `db/models/query.py`, `views/generic/`, `contrib/admin/` and `forms/`;
Django REST framework 3.18, `generics.py`.
"""

from __future__ import annotations

from types import FrameType
from typing import Any, Final, NamedTuple

from ..files import USER
from ..guard import Call, Steps, after, around
from ..objects import Notes, is_a, list_bases, peek, peek_item, read_text
from ..origins import Node, Step
from ..places import NOWHERE, Place, find_caller, locate_definition, made_at
from ..sites import ClassSite, Library, Sites, add_site, is_default_query, serves_only
from ..spans import current, find_parent
from .django_widgets import follow_widgets, locate_admin

DJANGO: Final = Library(
    "django.db.models.", "django.shortcuts", "django.contrib.contenttypes.fields"
)
LOADERS: Final = ("__get__", "prefetch_one_level")  # their querysets are Django's own
_FRAMEWORK: Final = ("django.contrib.", "django.core.", "django.forms.", "rest_framework.")
_METHODS_MAX: Final = 8
_DECLARERS: Final = {  # by the module of a `get_queryset`
    "django.contrib.admin.options": "admin",
    "django.views.generic.detail": "view",
    "django.views.generic.list": "view",
    "rest_framework.generics": "view",
}


class Chain(NamedTuple):
    """If it began as an object's collection: that `step`, the object's node, and all `methods`."""

    sites: Sites = ()
    step: Step | None = None
    parent: Node | None = None
    methods: tuple[str, ...] = ()
    owner: int = 0  # the number of that object


read_stored: Final = object.__getattribute__  # quicker than `peek`, for what Django always stores
NO_CHAIN: Final = Chain()
chains: Final[Notes[Chain]] = Notes()  # by queryset
paged: Final[Notes[bool]] = Notes()  # likewise


def follow_querysets(module: Any) -> None:
    """The queryset that loads a key has its object as a hint, and needs no chain."""

    @after(module.QuerySet, "__init__")
    def create(queryset: object, _result: None, keywords: dict[str, Any]) -> None:
        if keywords.get("query") is not None:
            return
        if peek_item(keywords.get("hints"), "instance") is None and not _is_for_saving():
            extend_chain(queryset, NO_CHAIN)

    @after(module.QuerySet, "_clone")
    def clone(queryset: object, result: object, _keywords: object) -> None:
        if chain := chains.get(queryset):
            extend_chain(result, chain, is_clone=True)
        elif not ("instance" in read_stored(queryset, "_hints") or _is_for_saving()):
            extend_chain(result, NO_CHAIN, is_clone=True)


def _is_for_saving() -> bool:
    """`Model.save` makes several querysets, which load no object. Only Django's frames count."""
    return DJANGO.find_frame(("_do_insert", "_do_update", "_save_table")) is not None


def extend_chain(queryset: object, chain: Chain, *, is_clone: bool = False) -> None:
    """Give the queryset this chain, and the call of the program that is running."""
    *inner, frame = DJANGO.list_frames(_is_part_of_orm)
    for one in inner:
        if one.f_code.co_name in LOADERS:
            if chain is not NO_CHAIN:
                chains.put(queryset, chain)
            return
    sites, method = chain.sites, inner[-1].f_code.co_name if inner else "get_queryset"
    if method == "manager_method":
        method = read_text(inner[-1].f_locals.get("name"))
    if is_clone and chain.step and method not in chain.methods[-1:]:
        chain = chain._replace(methods=(*chain.methods[-_METHODS_MAX:], method))
        if _name_module(frame).startswith(_FRAMEWORK):  # the program cannot change that call
            chain = chain._replace(methods=(*chain.methods, frame.f_code.co_name))
    while declared := _find_declarer(frame, peek(queryset, "model")):
        sites += (declared,) * (declared not in sites)
        if frame.f_back is None:
            break
        frame, method = frame.f_back, frame.f_code.co_name
    if not _name_module(frame).startswith("django."):
        sites = add_site(sites, frame, method, is_served=current.get() is not None)
    chains.put(queryset, Chain(sites, *chain[1:]))


def _name_module(frame: FrameType) -> str:
    return read_text(peek_item(frame.f_globals, "__name__"))


def _is_part_of_orm(frame: FrameType) -> bool:
    if frame.f_code.co_name == "get_object_or_404":
        return _name_module(frame) in _DECLARERS
    return is_default_query(frame.f_code, frame.f_globals)


def _find_declarer(frame: FrameType, model: type) -> ClassSite | None:
    name = frame.f_code.co_name
    if name == "field_choices" and _name_module(frame) == "django.contrib.admin.filters":
        field = read_text(peek(frame.f_locals.get("field"), "name"))
        return ClassSite("filter", _locate_handler(), field=field)
    if name != "get_queryset" or not (kind := _DECLARERS.get(_name_module(frame))):
        return None
    owner = frame.f_locals.get("self")
    if (registry := peek(owner, "admin_site", "_registry")) is not None:
        admins = [one for one in dict.copy(registry).values() if is_a(one, type(owner))]
        if admins:  # an inline is not registered, and declares its model
            return ClassSite(kind, locate_definition(owner), len(admins) == 1)
    # A view's mixin may turn the queryset into a list, to which nothing could be added.
    is_direct = kind == "admin" or peek(owner, "get_queryset", "__code__") is frame.f_code
    is_for_model = is_direct and is_a(model, type) and serves_only(type(owner), model)
    return ClassSite(kind, locate_definition(owner), is_for_model)


def _locate_handler() -> Place:
    span = find_parent()
    return span.work.handler if span and span.work else NOWHERE


def follow_forms(module: Any) -> None:
    @around(module.BoundField, "__init__")
    def bind(call: Call) -> Steps:
        if (queryset := peek(call.get(2, "field"), "_queryset")) is not None:
            # The admin and generic views generate their forms, from a class of the user or none.
            bases = [*map(locate_definition, list_bases(type(form := call.get(1, "form"))))]
            place = min(*bases, _locate_handler(), key=lambda one: one.rank)
            site = ClassSite("form", place, field=read_text(call.get(3, "name")))
            if (chain := chains.get(queryset)) and site not in chain.sites:
                admin = None if place in bases else locate_admin(form)
                rows = (ClassSite("rows", admin, field=site.field),) if admin else ()
                chains.put(queryset, chain._replace(sites=(*chain.sites, site, *rows)))
            yield


def follow_admin_lists(module: Any) -> None:
    """Their query has no LIMIT for as long as all rows fit on one page."""

    @after(module.ChangeList, "get_results")
    def note_page(changes: object, _result: None, _keywords: object) -> None:
        if chains.get(queryset := peek(changes, "result_list")):
            paged.put(queryset, value=True)


def follow_admins(module: Any) -> None:
    """A model that is registered without a class of its own has only that line."""
    follow_widgets(module)

    @around(module.BaseModelAdmin, "__init__")
    def register(call: Call) -> Steps:
        if type(admin := call.get(0)) is module.ModelAdmin:
            if (place := find_caller({})).rank == USER:
                made_at.put(admin, Place(USER, place.path, place.line))
            yield
