"""Advice for the demands that an eager load alone does not cure: the loop must change too.

Source: Django's reference of the QuerySet API, and "Aggregation"; SQLAlchemy's "Session Basics".
"""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from spanproof.topics.requests.n_plus_one.demands import BARE, Demand, Names, Usage, name_path

EXPIRED: Final = (
    "a commit has expired the objects: read them before the commit, select them again with one "
    "query after it, or make the session with expire_on_commit=False"
)


class Rewrite(NamedTuple):
    """`code` is the part of the advice that is code. It adds `n_added` queries to each run."""

    code: str
    advice: str
    n_added: int = 0


def shorten_path(line: str) -> str:
    return re.split(r"[/\\]", line)[-1]


def advise_rewrite(demand: Demand, usage: Usage, joined: frozenset[Names]) -> Rewrite:
    """`joined` are the paths that the origin's eager load joins."""
    step, lookup = demand.path[-1], "__".join(name_path(demand.path))
    same = [one for one in usage.demands if one[:3] == demand[:3]] * (demand.methods in BARE)
    lines = " and ".join(sorted(shorten_path(one.line) for one in same or [demand] if one.line))
    there = f"at {lines}" if lines else "in the loop"
    if demand.kind == "expired":
        return Rewrite("expire_on_commit=False", EXPIRED)
    if demand.kind == "column" and usage.worst.origin.orm == "django":
        return Rewrite("defer(None)", f'add "{lookup}" to only(), or remove it from defer()')
    if demand.kind == "column":
        way = "".join(f"defaultload({one.owner}.{one.name})." for one in demand.path[:-1])
        code = f"options({way}undefer({step.owner}.{step.name}))"
        return Rewrite(code, f"add .{code}, in place of any defer() of that column")
    if demand.kind == "values":
        return _advise_all(demand, usage, lookup, there)
    if demand.kind == "filtered":
        return _advise_prefetch(demand, lookup, _name_result("chosen", demand, usage), there)
    name, annotation = _write_annotation(demand, usage)
    use = f"; then replace the {demand.kind}() {there} with {name}"
    if above := name_path(demand.path[:-1]):
        query = f"{step.owner}.objects.{annotation}"
        code = f'prefetch_related(Prefetch("{"__".join(above)}", {query}))'
        advice = f"add .{code}, as the only eager load of {above[-1]}"
        advice += f"; then give that query an order_by(), if {step.owner} has a default order" * (
            _joins_to_count(demand, usage) and demand.path[-2].kind == "many"
        )
        return Rewrite(code, f"{advice}{use}", int(above in joined))
    ordering = usage.worst.origin.ordering if _joins_to_count(demand, usage) else ()
    order = ", ".join(f'"{column}"' if column else "…" for column in ordering)
    code = annotation + f".order_by({order})" * bool(order)
    why = " (Count drops the model's own order)" * bool(order)
    return Rewrite(code, f"add .{code}{why}{use}")


def _advise_all(demand: Demand, usage: Usage, lookup: str, there: str) -> Rewrite:
    name = demand.path[-1].name
    code, method = f'prefetch_related("{lookup}")', demand.methods[-1]
    instead = "a second all()" if method == "all" else f"{method}()"
    use = f"use {name}.all() {there}, since {instead} ignores"
    if any(f"{trait}__".startswith(f"prefetched:{lookup}__") for trait in usage.traits):
        return Rewrite(f"{name}.all()", f"{use} the prefetch")
    return Rewrite(code, f"add .{code}; then {use} a prefetch", 1)


def _joins_to_count(demand: Demand, usage: Usage) -> bool:
    """`Count` would share a filter's join, multiply other aggregates, and bypass a manager."""
    step = demand.path[-1]
    is_safe = not step.has_own_manager and "several_tables" not in usage.traits
    return demand.kind == "count" and (is_safe or not step.back_name)


def _name_result(prefix: str, demand: Demand, usage: Usage) -> str:
    """Several lines may ask one collection for different things."""
    alike = sorted(one for one in usage.demands if one[:2] == demand[:2])
    number = f"_{alike.index(demand) + 1}" if alike[1:] and demand.methods not in BARE else ""
    return f"{prefix}_{demand.path[-1].name.removesuffix('_set')}{number}"


def _advise_prefetch(demand: Demand, lookup: str, name: str, there: str) -> Rewrite:
    kept = ("annotate", "distinct", "exclude", "filter", "order_by", "select_related")
    same = {"get": "filter", "earliest": "order_by", "latest": "order_by"}
    methods = dict.fromkeys(same.get(method, method) for method in demand.methods)
    query = "".join(f".{method}(…)" for method in methods if method in kept) or ".all()"
    prefetch = f'Prefetch("{lookup}", {demand.path[-1].target}.objects{query}, to_attr="{name}")'
    code = f"prefetch_related({prefetch})"
    return Rewrite(code, f"add .{code}; then replace the query {there} with the list {name}", 1)


def _write_annotation(demand: Demand, usage: Usage) -> tuple[str, str]:
    """Return its name and its code."""
    step, has_filter = demand.path[-1], not {"exclude", "filter"}.isdisjoint(demand.methods)
    rows = f'{step.target}.objects.filter({step.back_name}=OuterRef("pk"){", …" * has_filter})'
    if demand.kind == "exists":
        prefix, value = "has", f"Exists({rows})"
    elif demand.kind == "aggregate":
        grouped = f'.values("{step.back_name}").annotate(value=…).values("value")'
        prefix, value = "total", f"Subquery({rows}{grouped})"
    elif not _joins_to_count(demand, usage):
        grouped = f'.values("{step.back_name}").annotate(n=Count("pk")).values("n")'
        prefix, value = "n", f"Coalesce(Subquery({rows}{grouped}), 0)"
    else:
        counted = {one.path for one in usage.demands if one.kind == "count"}
        is_multiplied = len(counted) > 1 or "several_tables" in usage.traits
        more = f", filter=Q({step.query_name}__…)" * has_filter + ", distinct=True" * is_multiplied
        prefix, value = "n", f'Count("{step.query_name}"{more})'
    name = _name_result(prefix, demand, usage)
    return name, f"annotate({name}={value})"
