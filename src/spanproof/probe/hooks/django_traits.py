"""What a queryset is like, as far as that decides which eager loads it allows.

Source: Django 4.2 to 6.1, `db/models/sql/query.py`. `calls/origins.py` lists the traits.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from ..objects import find_in_class, get_class_name, is_a, peek, read_text
from ..origins import Origin
from ..sites import ClassSite
from .django_querysets import Chain, read_stored

_GET_LIMIT: Final = 21  # Django's `MAX_GET_RESULTS`


def describe_use(queryset: object, chain: Chain, *, is_streamed: bool) -> str:
    """Return the traits that could raise an error with an edit for another route."""
    model, lookups = peek(queryset, "model"), peek(queryset, "_prefetch_related_lookups") or ()
    own = (one for one in lookups if peek(one, "queryset") is not None)
    traits = [f"prefetch:{read_text(peek(one, 'prefetch_to'))}" for one in own]
    traits += [f"model:{get_class_name(model)}"] if is_a(model, type) else []
    limits = _read_limits(queryset, chain, is_streamed=is_streamed)
    return " ".join((*traits, *(name for name, holds in limits.items() if holds)))


def _read_limits(queryset: object, chain: Chain, *, is_streamed: bool) -> dict[str, object]:
    stored = read_stored(peek(queryset, "_query"), "__dict__").get
    # A form's field stops streaming by itself when there is a prefetch.
    forms = (site for site in chain.sites if isinstance(site, ClassSite) and site.kind == "form")
    return {
        "combined": stored("combinator"),
        "deferring": stored("deferred_loading", ((),))[0],
        "locking": stored("select_for_update"),
        "streamed": is_streamed and not any(forms),
    }


def make_origin(queryset: object, chain: Chain, *, is_streamed: bool) -> Origin:
    """It `is_streamed` by `iterator()` without a chunk size."""
    query = peek(queryset, "_query")  # the property `query` applies a filter that was put off
    model, stored = peek(queryset, "model"), read_stored(query, "__dict__").get
    options, joins = find_in_class(model, "_meta"), stored("select_related")
    is_default = stored("default_ordering", True) and not stored("order_by")
    ordering = peek(options, "ordering") if is_default else ()
    ordering = tuple(map(read_text, ordering)) if type(ordering) in (list, tuple) else ()
    is_page = stored("high_mark") not in (None, _GET_LIMIT)
    traits = _read_limits(queryset, chain, is_streamed=is_streamed) | {
        "all_joins": joins is True,
        "fetch_modes": peek(queryset, "_fetch_mode") is not None,
        "several_tables": len(stored("alias_map", ())) > 1,
        "unordered_page": is_page and not (ordering or stored("order_by")),
    }
    return Origin(
        model,
        chain.sites,
        chain.step.name if chain.step else "",
        orm="django",
        traits=(*(name for name, holds in traits.items() if holds), *_list_prefetched(queryset)),
        joins=tuple(_list_joins(joins)),
        ordering=ordering,
        manager=read_text(peek(options, "default_manager", "name")),
    )


def _list_prefetched(queryset: object) -> Iterator[str]:
    """A `Prefetch` with `to_attr` leaves the collection itself unloaded."""
    for lookup in peek(queryset, "_prefetch_related_lookups") or ():
        yield f"prefetched:{read_text(lookup) or read_text(peek(lookup, 'prefetch_to'))}"


def _list_joins(joins: Any) -> Iterator[str]:
    for name, below in joins.items() if type(joins) is dict else ():
        own = read_text(name)
        yield from [f"{own}__{rest}" for rest in _list_joins(below)] or [own]
