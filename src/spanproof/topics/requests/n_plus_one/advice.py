"""Advice for a series whose objects have no known origin. It is chosen by the statement."""

from __future__ import annotations

import re
from itertools import islice
from typing import Final

from spanproof.rules.tallies import Total
from spanproof.topics.requests.n_plus_one.backrefs import advise_configuring
from spanproof.topics.requests.n_plus_one.limits import CALLS
from spanproof.topics.requests.n_plus_one.node_advice import advise_in_node
from spanproof.topics.requests.n_plus_one.rewrites import EXPIRED

_FIXES_MAX: Final = 3
_READ_PREFETCHED: Final = (
    ", and read that attribute here, since filter() and order_by() bypass any prefetch"
)
_KINDS: Final = {  # the first that matches the statement's start
    "count": r"SELECT COUNT(?:_BIG)? ?\(",
    "aggregate": r"SELECT (?:COALESCE ?\()?(?:SUM|AVG|MIN|MAX) ?\(",
    "exists": r"SELECT (?:(?:CASE WHEN )?EXISTS\b|\(?\?\)?(?: AS \S+)? FROM\b)",
    "lookup": (
        r'SELECT (?>(?:(?! WHERE ).)*) WHERE (?:\S+\.)?["`]?id["`]? = \?(?: ORDER BY| LIMIT|$)'
    ),
    "select": r"(?:SELECT|WITH)\b",
    "insert": r"INSERT\b",
    "update": r"UPDATE\b",
    "delete": r"DELETE\b",
}
_WRITES: Final = ("insert", "update", "delete")
_GENERAL: Final = {
    "count": "count for all items in one query with GROUP BY",
    "aggregate": "aggregate for all items in one query with GROUP BY",
    "exists": "select the keys that exist with one IN (…) before the loop",
    "lookup": "load all rows with one JOIN or IN (…)",
    "select": "load all rows with one JOIN or IN (…)",
    "insert": "insert all rows with one statement, or send them as one batch",
    "update": "update all rows with one statement, or send them as one batch",
    "delete": "delete all rows with one statement and IN (…)",
    "": "send all items as one batch or pipeline",
}
_EAGER_LOADING: Final = {
    "python": "select_related (Django), selectinload (SQLAlchemy)",
    "java": "JOIN FETCH, @EntityGraph or @BatchSize (JPA, Hibernate)",
    "dotnet": "Include (Entity Framework Core)",
    "nodejs": "include (Prisma, Sequelize), or a DataLoader",
    "ruby": "includes or preload (Active Record)",
    "php": "with (Eloquent), or a fetch join (Doctrine)",
    "go": "Preload (GORM)",
    "erlang": "preload (Ecto)",
}
_BY_LANGUAGE: Final = {
    "lookup": _EAGER_LOADING,
    "select": _EAGER_LOADING,
    "count": {"python": "annotate(Count(…)) (Django), func.count() with group_by() (SQLAlchemy)"},
}
_NO_RELATION: Final = "move the query out of the loop: fetch the rows for the whole list at once"
_SKIPS: Final = "; this skips save() and its signals"
# Where the probe has seen that the query loads no relation.
_BY_ORM: Final = {
    "django": {
        "count": "count for all items before the loop, with values(…).annotate(Count(…))",
        "lookup": "load all objects before the loop, with in_bulk(ids)",
        "select": _NO_RELATION,
        "insert": f"collect the objects, and call bulk_create() after the loop{_SKIPS}",
        "update": f"call update() on the queryset, or bulk_update() after the loop{_SKIPS}",
        "delete": "call delete() on a queryset of all; this skips the model's own delete()",
    },
    "sqlalchemy": {
        "count": "count for all items before the loop, with func.count() and group_by()",
        "lookup": "load all objects before the loop with id.in_(ids), into a dictionary",
        "select": _NO_RELATION,
        "insert": "add all objects first, and flush or commit once after the loop",
        "update": "change all objects first, and flush or commit once after the loop",
    },
}


def classify_statement(shape: str) -> str:
    return next(
        (kind for kind, start in _KINDS.items() if re.match(rf"(?i)\W*+{start}", shape)), ""
    )


def has_few_values(total: Total) -> bool:
    facts = total.worst.facts
    return bool(3 * facts.get("distinct_calls", facts["calls"]) <= 2 * facts["calls"])


def advise_loop(lead: Total, *others: Total) -> str:
    """The advice for its lead, and then for the first of its other series that writes."""
    every = [one.worst.facts for one in (lead, *others)]
    if any(facts.get("fix") == "expire_on_commit=False" for facts in every):
        advice = EXPIRED  # which also loads their relations again
    elif _is_lazy_load(lead):
        advice = _advise_eager_loading([lead, *others])
    else:
        advice = _advise_series(lead)
    writes = (one for one in (lead, *others) if one.worst.facts.get("query_kind") in _WRITES)
    write = next(writes, lead)
    if write is not lead and advice == _NO_RELATION:
        return _advise_series(write)
    return advice if write is lead else f"{advice}; then {_advise_series(write)}"


def _advise_series(lead: Total) -> str:
    facts = lead.worst.facts
    kind = facts.get("query_kind", "")
    if facts.get("at_once"):
        advice = "send all items in one call, to an endpoint that accepts a list"
    elif facts.get("is_internal"):
        advice = "do this work once for all items, or cache it; if it waits, trace what it calls"
    elif facts.get("lacks_statement"):
        advice = "send all items in one query; record db.query.text to see which statements repeat"
    elif facts["shape"] not in ("statement", "operation"):
        advice = "send all items in one call, or make the calls at the same time"
    elif facts.get("has_origin") and kind in ("lookup", "select"):
        advice = "no eager load is sure to help; load the rows of all items before the loop"
    elif lead.language == "nodejs" and facts.keys() & {"orm", "has_no_orm"}:
        special = advise_in_node(facts.get("orm", ""), kind, is_in_graphql="in_graphql" in facts)
        advice = special or _GENERAL[kind]
    elif not (advice := _BY_ORM.get(facts.get("orm", ""), {}).get(kind, "")):
        special = "" if "loop" in facts else _BY_LANGUAGE.get(kind, {}).get(lead.language, "")
        advice = ": ".join(filter(None, (_GENERAL[kind], special)))
    if facts.get("has_writes") or not has_few_values(lead):  # a kept result would go stale
        return advice
    if facts["distinct_calls"] == 1:
        return "run it once and pass the result on, or cache it for the rest of the request"
    if advice == _NO_RELATION and facts["distinct_calls"] >= CALLS.default:
        return advice  # a cache would leave a loop
    return "cache each result for the rest of the request" + f", or {advice}" * (
        advice != _NO_RELATION and not facts.get("has_origin")
    )


def _is_lazy_load(total: Total) -> bool:
    """A count needs no rows. Where the origin is known, `loads.py` has found no use in loading."""
    facts = total.worst.facts
    is_summary = facts.get("query_kind") in ("count", "aggregate", "exists")
    return "relation" in facts and not is_summary and not facts.get("has_origin")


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
