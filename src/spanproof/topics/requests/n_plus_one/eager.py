"""The calls that load an origin's plain demands eagerly, and the queries that they save."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final, NamedTuple

from spanproof.calls.origins import Step
from spanproof.findings.fixes import Call
from spanproof.topics.requests.n_plus_one.demands import Names, Usage, name_path

_WITHOUT_JOINS: Final = frozenset({
    "all_joins",  # naming one relation would cancel the others
    "combined", "difference", "intersection", "union",  # all parts must have the same columns
    "defer", "deferring", "only",  # a deferred key cannot be joined
    "extra", "RawSQL",  # a column in raw SQL could become ambiguous
    "locking", "select_for_update",  # the joined rows would be locked too
    "unordered_page",  # a join can change which rows are on it
})  # fmt: skip


class EagerLoad(NamedTuple):
    """It adds `n_added` queries to the worst request, and saves `n_saved` more than that.

    The `joined` paths need no query of their own.
    """

    calls: tuple[Call, ...]
    imports: tuple[tuple[str, str], ...]
    joined: frozenset[Names]
    n_saved: int
    n_added: int


def can_join(traits: Collection[str]) -> bool:
    return _WITHOUT_JOINS.isdisjoint(traits)


def plan_eager_load(usage: Usage) -> EagerLoad:
    case = usage.worst
    paths = sorted(demand.path for demand in usage.demands if demand.kind == "plain")
    starts = [path[: n + 1] for path in paths for n in range(len(path))]
    steps = {name_path(path): path[-1] for path in starts}
    lazy = {name_path(path) for path in starts if not path[-1].is_eager}
    separate = {name_path(path) for path in starts if any(step.kind != "join" for step in path)}
    joined = steps.keys() - separate if can_join(usage.traits) else set()
    n_added = case.n_runs * sum(case.n_tables.get(names, 1) for names in lazy - joined)
    n_saved = sum(n for demand, n in case.loads.items() if demand.kind == "plain") - n_added
    if case.origin.orm == "sqlalchemy":
        return EagerLoad(*_write_options(steps, lazy), frozenset(), n_saved, n_added)
    joins = {
        tuple(steps[names[: n + 1]].query_name for n in range(len(names)))
        for names in joined & lazy
    }
    if joins and "admin" in usage.traits:  # it adds its own joins only to a query without any
        joins.update(tuple(join.split("__")) for join in case.origin.joins)
    calls = (
        Call(method, tuple(f'"{"__".join(names)}"' for names in _keep_longest(own)))
        for method, own in (("select_related", joins), ("prefetch_related", lazy - joined))
        if own
    )
    return EagerLoad(tuple(calls), (), frozenset(joined), n_saved, n_added)


def _write_options(
    steps: dict[Names, Step], lazy: set[Names]
) -> tuple[tuple[Call, ...], tuple[tuple[str, str], ...]]:
    """`defaultload` leaves a step that is eager already as it is."""
    loaders = {names: "selectinload" if names in lazy else "defaultload" for names in steps}
    written = {
        names: f"{loaders[names]}({step.owner}.{step.name})" for names, step in steps.items()
    }
    options = tuple(
        ".".join(written[names[: n + 1]] for n in range(len(names)))
        for names in _keep_longest(lazy)
    )
    imports = {("sqlalchemy.orm", loaders[names[:1]]) for names in lazy}
    imports.update((step.module, step.owner) for step in steps.values())
    return (Call("options", options),) * bool(options), tuple(sorted(imports))


def _keep_longest(paths: set[Names]) -> list[Names]:
    return sorted(paths - {names[:n] for names in paths for n in range(len(names))})
