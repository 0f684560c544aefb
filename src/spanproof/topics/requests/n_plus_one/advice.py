"""Advice for a series whose objects have no known origin. It is chosen by the statement."""

from __future__ import annotations

import re
from enum import Enum, auto
from itertools import islice
from typing import Any, Final

from spanproof.rules.tallies import Total
from spanproof.topics.requests.n_plus_one.backrefs import advise_configuring
from spanproof.topics.requests.n_plus_one.library_advice import (
    advise_for_library,
    advise_for_relations,
    is_relation,
)
from spanproof.topics.requests.n_plus_one.limits import CALLS
from spanproof.topics.requests.n_plus_one.lookups import (
    advise_lookup,
    advise_refresh,
    is_lookup,
    write_batch,
)
from spanproof.topics.requests.n_plus_one.node_advice import advise_in_node
from spanproof.topics.requests.n_plus_one.rewrites import EXPIRED
from spanproof.topics.requests.n_plus_one.widgets import advise_widgets

OR_LOADER: Final = (
    "; or use a DataLoader in the resolver, which loads only if the field is asked for"
)
_FIXES_MAX: Final = 3
_READ_PREFETCHED: Final = (
    ", and read that attribute here, since filter() and order_by() bypass any prefetch"
)
_WITH: Final = r"(?:WITH\b.*?[()] ?)?"  # a write may be in its parentheses, or follow them
_KINDS: Final = {  # the first that matches the statement's start
    "count": r"SELECT COUNT(?:_BIG)? ?\(",
    "aggregate": r"SELECT (?:COALESCE ?\()?(?:SUM|AVG|MIN|MAX) ?\(",
    "exists": r"SELECT (?:(?:CASE WHEN )?EXISTS\b|\(?\?\)?(?: AS \S+)? FROM\b)",
    "lookup": (
        r'SELECT (?>(?:(?! WHERE ).)*) WHERE (?:\S+\.)?["`]?id["`]? = \?(?: ORDER BY| LIMIT|$)'
    ),
    "insert": rf"{_WITH}INSERT\b",
    "update": rf"{_WITH}UPDATE\b",
    "delete": rf"{_WITH}DELETE\b",
    "select": r"(?:SELECT|WITH)\b",
    "find": r'find": ',  # a command of MongoDB
}
_WRITES: Final = ("insert", "update", "delete")
_GENERAL: Final = {
    "count": "count for all items in one query with GROUP BY",
    "aggregate": "aggregate for all items in one query with GROUP BY",
    "exists": "select the keys that exist with one IN (…) before the loop",
    "lookup": "load all rows with one JOIN or IN (…)",
    "select": "load all rows with one JOIN or IN (…)",
    "find": "load all documents with one find and $in",
    "insert": "insert all rows with one statement, or send them as one batch",
    "update": "update all rows with one statement, or send them as one batch",
    "delete": "delete all rows with one statement and IN (…)",
    "": "send all items as one batch or pipeline",
}
_EAGER_LOADING: Final = {
    "python": "select_related (Django), selectinload (SQLAlchemy)",
    "dotnet": "Include (Entity Framework Core)",
    "nodejs": "include (Prisma, Sequelize), or a DataLoader",
    "ruby": "includes or preload (Active Record)",
    "php": "with (Eloquent), or a fetch join (Doctrine)",
    "erlang": "preload (Ecto)",
}
_BY_LANGUAGE: Final = {
    "lookup": _EAGER_LOADING,
    "select": _EAGER_LOADING,
    "count": {"python": "annotate(Count(…)) (Django), func.count() with group_by() (SQLAlchemy)"},
}
_CACHE_EACH: Final = "cache each result for the rest of the request"
_SKIPS: Final = "; this skips save() and its signals"
# Where the probe has seen that the query loads no relation.
_BY_ORM: Final = {
    "django": {
        "count": "count for all items before the loop, with values(…).annotate(Count(…))",
        "lookup": "load all objects before the loop, with in_bulk(ids)",
        "insert": f"collect the objects, and call bulk_create() after the loop{_SKIPS}",
        "update": f"call update() on the queryset, or bulk_update() after the loop{_SKIPS}",
        "delete": "call delete() on a queryset of all; this skips the model's own delete()",
    },
    "sqlalchemy": {
        "count": "count for all items before the loop, with func.count() and group_by()",
        "lookup": "load all objects before the loop with id.in_(ids), into a dictionary",
        "insert": "add all objects first, and flush or commit once after the loop",
        "update": "change all objects first, and flush or commit once after the loop",
    },
}


class _Remedy(Enum):
    """How the calls of a series become fewer, apart from a cache."""

    LIST_ENDPOINT = auto()  # the calls run at once already
    WORK_ONCE = auto()  # they are spans of the application's own work
    ONE_QUERY = auto()  # they are queries whose statement is not recorded
    ONE_CALL = auto()  # they are other calls without a statement
    LOAD_BEFORE = auto()  # their origin is known, and no eager load fits it
    IN_NODE = auto()  # the probe of Node.js has seen which ORM makes them, if any
    LOADER = auto()  # GraphQL calls a resolver for each item, so the program has no loop
    BY_KEY = auto()  # the probe has seen for which column SQLAlchemy is asked
    MOVE_OUT = auto()  # an ORM selects rows that are no relation
    BY_STATEMENT = auto()  # the kind of the statement decides


class _Cache(Enum):
    """What the advice says about keeping results."""

    NO_USE = auto()
    RUN_ONCE = auto()  # all calls are equal
    ALONE = auto()
    AS_ALTERNATIVE = auto()  # to the remedy


_REMEDIES: Final = {
    _Remedy.LIST_ENDPOINT: "send all items in one call, to an endpoint that accepts a list",
    _Remedy.WORK_ONCE: (
        "do this work once for all items, or cache it; if it waits, trace what it calls"
    ),
    _Remedy.ONE_QUERY: (
        "send all items in one query; record db.query.text to see which statements repeat"
    ),
    _Remedy.ONE_CALL: "send all items in one call, or make the calls at the same time",
    _Remedy.LOAD_BEFORE: (
        "no eager load is sure to help; load the rows of all items before the loop"
    ),
    _Remedy.MOVE_OUT: "move the query out of the loop: fetch the rows for the whole list at once",
}


def classify_statement(shape: str) -> str:
    return next(
        (kind for kind, start in _KINDS.items() if re.match(rf"(?i)\W*+{start}", shape)), ""
    )


def has_few_values(total: Total) -> bool:
    facts = total.worst.facts
    return bool(3 * facts.get("distinct_calls", facts["calls"]) <= 2 * facts["calls"])


def advise_loop(lead: Total, *others: Total) -> str:
    """Return the advice for a loop's lead, and then for the first of its series that writes."""
    loop = [lead, *others]
    writes = (series for series in loop if series.worst.facts.get("query_kind") in _WRITES)
    write = next(writes, lead)
    reads = [series.worst.facts for series in loop if is_lookup(series.worst.facts)]
    if "admin" in lead.worst.facts:
        advice = advise_widgets(loop)
    elif refresh := next((facts for facts in reads if facts["lookup"] == "refresh"), None):
        advice = advise_refresh(refresh, loop)
    elif any(series.worst.facts.get("fix") == "expire_on_commit=False" for series in loop):
        advice = EXPIRED  # which also loads their relations again
    elif is_relation(lead.worst.facts):
        advice = advise_for_relations([series.worst.facts for series in loop])
    elif _is_lazy_load(lead):
        advice = _advise_eager_loading(loop) + (OR_LOADER if _is_in_resolver(lead) else "")
    elif _choose_remedy(lead) is _Remedy.BY_KEY:
        each = (_advise_series(one) for one in loop if _choose_remedy(one) is _Remedy.BY_KEY)
        advice = "; then ".join(islice(dict.fromkeys(each), _FIXES_MAX))
    elif _choose_remedy(lead) is _Remedy.MOVE_OUT and _choose_cache(lead) is _Cache.NO_USE:
        return _advise_series(write)  # the advice for a write is more specific than that
    else:
        advice = _advise_series(lead)
    return advice if write is lead else f"{advice}; then {_advise_series(write)}"


def _is_in_resolver(series: Total) -> bool:
    """Node's ORMs have their own words for that."""
    return "in_graphql" in series.worst.facts and series.language != "nodejs"


def _choose_remedy(series: Total) -> _Remedy:
    facts = series.worst.facts
    kind = facts.get("query_kind", "")
    if _is_in_resolver(series) and not facts.get("is_internal"):
        return _Remedy.LOADER
    if facts.get("at_once"):
        return _Remedy.LIST_ENDPOINT
    if facts.get("is_internal"):
        return _Remedy.WORK_ONCE
    if facts.get("lacks_statement"):
        return _Remedy.ONE_QUERY
    if facts["shape"] not in ("statement", "operation"):
        return _Remedy.ONE_CALL
    if facts.get("has_origin") and kind in ("lookup", "select"):
        return _Remedy.LOAD_BEFORE
    if series.language == "nodejs" and facts.keys() & {"orm", "has_no_orm"}:
        return _Remedy.IN_NODE
    if is_lookup(facts):
        return _Remedy.BY_KEY
    if kind == "select" and facts.get("orm") in _BY_ORM:
        return _Remedy.MOVE_OUT
    return _Remedy.BY_STATEMENT


def _choose_cache(series: Total) -> _Cache:
    facts = series.worst.facts
    if facts.get("has_writes"):
        return _Cache.NO_USE  # a kept result would go stale
    if not has_few_values(series):
        return _Cache.NO_USE
    if facts["distinct_calls"] == 1:
        return _Cache.RUN_ONCE
    if _choose_remedy(series) in (_Remedy.LOADER, _Remedy.BY_KEY):
        return _Cache.NO_USE  # these ask only once for each key
    if _choose_remedy(series) is _Remedy.MOVE_OUT:
        leaves_loop = facts["distinct_calls"] >= CALLS.default
        return _Cache.NO_USE if leaves_loop else _Cache.ALONE
    return _Cache.ALONE if facts.get("has_origin") else _Cache.AS_ALTERNATIVE


def _advise_series(series: Total) -> str:
    match _choose_cache(series):
        case _Cache.RUN_ONCE:
            return "run it once and pass the result on, or cache it for the rest of the request"
        case _Cache.ALONE:
            return _CACHE_EACH
        case _Cache.AS_ALTERNATIVE:
            return f"{_CACHE_EACH}, or {_write_remedy(series)}"
    return _write_remedy(series)


def _write_remedy(series: Total) -> str:
    facts, remedy = series.worst.facts, _choose_remedy(series)
    orm, kind = facts.get("orm", ""), facts.get("query_kind", "")
    if remedy is _Remedy.IN_NODE:
        return advise_in_node(orm, kind, is_in_graphql="in_graphql" in facts) or _GENERAL[kind]
    if remedy is _Remedy.LOADER:
        return _advise_loader(facts)
    if remedy is _Remedy.BY_KEY:
        return advise_lookup(facts)
    if remedy is not _Remedy.BY_STATEMENT:
        return _REMEDIES[remedy]
    if for_orm := _BY_ORM.get(orm, {}).get(kind) or advise_for_library(facts):
        return for_orm
    examples = "" if "loop" in facts else _BY_LANGUAGE.get(kind, {}).get(series.language, "")
    return f"{_GENERAL[kind]}: {examples}" if examples else _GENERAL[kind]


def _advise_loader(facts: dict[str, Any]) -> str:
    kind = facts.get("query_kind", "")
    if kind in _WRITES:
        return _GENERAL[kind]
    if is_lookup(facts):
        how = write_batch(facts)
    elif kind in ("count", "aggregate"):
        how = "one GROUP BY"
    else:
        how = "one IN (…)" if kind else "one call"
    return (
        "the resolver runs once for each item: let a DataLoader collect the keys, "
        f"and load them all with {how}"
    )


def _is_lazy_load(total: Total) -> bool:
    """A count needs no rows. Where the origin is known, `loads.py` has found no use in loading."""
    facts = total.worst.facts
    is_summary = facts.get("query_kind") in ("count", "aggregate", "exists")
    is_known = facts.get("has_origin") or "cause" in facts
    return "relation" in facts and not is_summary and not is_known


def _advise_eager_loading(series: list[Total]) -> str:
    facts = [one.worst.facts for one in series if _is_lazy_load(one)]
    fixes = {one["relation"]: one["fix"] for one in facts}
    by_model: dict[str, dict[str, str]] = {}
    for relation, fix in islice(fixes.items(), _FIXES_MAX):
        by_model.setdefault(relation.partition(".")[0], {})[relation] = fix
    declarations = {
        one["relation"]: one.get("declaration", "")
        for one in facts
        if one["relation"] in [*fixes][:_FIXES_MAX]
        and one["fix"].startswith(("options(selectinload(", "options(joinedload("))
    }
    advice = "; then ".join(
        f"{', '.join(own)} {'are' if len(own) > 1 else 'is'} loaded lazily: "
        f"add {'.'.join(own.values())} to the query for {model}"
        + _READ_PREFETCHED
        * any("to_attr" in fix for fix in own.values())
        for model, own in by_model.items()
    )
    return "; ".join(filter(None, (advice, advise_configuring(declarations))))
