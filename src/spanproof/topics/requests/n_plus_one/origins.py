"""Words the finding of an origin: the place, the edit, and the queries to expect afterwards."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from enum import Enum, auto
from typing import Final

from spanproof.findings import Finding
from spanproof.findings.durations import roughly
from spanproof.findings.fixes import UNREAD_RESPONSES, Edit, Fix
from spanproof.findings.frames import CodeFrame, label_place
from spanproof.findings.spans import SourceLine
from spanproof.findings.templates import Sums, Template
from spanproof.topics.requests.n_plus_one.advice import OR_LOADER
from spanproof.topics.requests.n_plus_one.backrefs import (
    CONFIGURE,
    CONFIGURE_IMPORT,
    advise_configuring,
    is_built_early,
    list_backrefs,
)
from spanproof.topics.requests.n_plus_one.demands import Case, Demand, Usage, Use, name_path
from spanproof.topics.requests.n_plus_one.eager import EagerLoad, plan_eager_load
from spanproof.topics.requests.n_plus_one.limits import CALLS
from spanproof.topics.requests.n_plus_one.rewrites import Rewrite, advise_rewrite, shorten_path
from spanproof.topics.requests.wording import join_route_names

_RANK: Final = (2**62,)  # of equal ranks, a server shows the newest message, which fits its diff
_UNUSED_MIN: Final = 10  # rows for each one that the loop uses


class _Obstacle(Enum):
    """What the user must see to before an eager load can be added. With any, there is no diff."""

    WRITES = auto()
    STALE_ELSEWHERE = auto()
    HAS_PREFETCH = auto()
    DEFERS_FIELDS = auto()
    SEVERAL_MODELS = auto()
    STREAMED = auto()
    LAZYLOAD = auto()
    SAVES_LITTLE = auto()


_CAVEATS: Final = {
    _Obstacle.WRITES: (
        "but check first that nothing loaded goes stale, since the request writes meanwhile"
    ),
    _Obstacle.STALE_ELSEWHERE: (
        "but only for this route, since another one reads these relations after a write"
    ),
    _Obstacle.HAS_PREFETCH: "but only for requests that have no Prefetch of these relations",
    _Obstacle.DEFERS_FIELDS: (
        "but not for the requests that use only() or defer(), which may lack the keys"
    ),
    _Obstacle.SEVERAL_MODELS: "but only where it selects {model}",
    _Obstacle.STREAMED: "and give iterator() a chunk_size, which a prefetch needs",
    _Obstacle.LAZYLOAD: "in place of any lazyload() of these relationships",
    _Obstacle.SAVES_LITTLE: (
        "but only for this route, since it saves less than it may cost the other callers"
    ),
}


def describe_origin(loop: Finding, usage: Usage, uses: frozenset[Use], unit: str) -> Finding:
    """`loop` is the finding of the origin's series. `uses` has the routes that run each line."""
    own = [use for use in uses if use.site == usage.worst.place.site.key]
    usage = usage._replace(traits=usage.traits.union(*(use.traits for use in own)))
    routes = [*dict.fromkeys([usage.worst.route, *(s.evidence["operation"] for s in loop.series)])]
    sharing = sorted({use.route for use in own} - {*routes})
    if sharing or _is_in_helper(usage.worst):
        usage = usage._replace(traits=usage.traits | {"shared"})
    case, eager = usage.worst, plan_eager_load(usage)
    others = sorted(demand for demand in usage.demands if demand.kind != "plain")
    rewrites = {demand: advise_rewrite(demand, usage, eager.joined) for demand in others}
    if _is_superseded(usage):
        eager = eager._replace(calls=())
    fix = _make_fix(usage, eager, rewrites)
    steps = [_advise_eager_load(usage, eager)] * bool(eager.calls)
    if first := advise_configuring(list_backrefs(usage), is_early=is_built_early(usage)):
        steps.insert(0, first)
    advice = "; then ".join(dict.fromkeys([*steps, *(one.advice for one in rewrites.values())]))
    if "in_graphql" in loop.evidence:
        advice += OR_LOADER
    advice = "; ".join((advice, *_list_conditions(case, sharing)))
    codes = [str(call)[1:] for call in eager.calls] or [one.code for one in rewrites.values()]
    facts = {"fix": ".".join(dict.fromkeys(codes))}
    message, remarks = (
        _write_message(case),
        (*_offer_fetch_mode(usage, fix), *_describe_cost(loop, unit)),
    )
    return replace(
        loop,
        message=message,
        template=Template(message, loop.template.sums if loop.template else Sums(), _RANK),
        source=fix.place,
        fix=fix,
        frames=_list_frames(case),
        advice=advice,
        details=(*_list_details(usage, routes, sharing), *remarks),
        evidence=loop.evidence | facts | {
            "model": case.origin.model,
            "queries": case.n_queries,
            "lazy_loads": _count_loads(case),
        },
        series=tuple(replace(s, advice=advice, evidence=s.evidence | facts) for s in loop.series),
    )  # fmt: skip


def _is_in_helper(case: Case) -> bool:
    """Whether the program calls the function of the place by its name, as others may do."""
    sites = case.origin.sites
    later = sites[sites.index(case.place.site) + 1 :]
    return any(site.kind in ("caller", "result") and not site.is_installed for site in later)


def _is_superseded(usage: Usage) -> bool:
    """Whether the `Prefetch` of a later step would take the place of the whole eager load."""
    plain = {name_path(demand.path) for demand in usage.demands if demand.kind == "plain"}
    annotated = (one for one in usage.demands if one.kind in ("count", "exists", "aggregate"))
    return plain <= {name_path(demand.path[:-1]) for demand in annotated}


def _list_frames(case: Case) -> tuple[CodeFrame, ...]:
    labels: dict[str, list[str]] = {}
    for demand, n in case.loads.items():
        name = f"{case.origin.model}.{_name_demand(demand)}"
        labels.setdefault(demand.line, []).append(f"{_count_queries(n)} for {name}")
    frames = (f for line, own in labels.items() for f in label_place(line, ", ".join(own)))
    return tuple(sorted(frames, key=lambda frame: frame.place))


def _count_loads(case: Case) -> dict[str, int]:
    """Several lines may ask for the same."""
    counts = Counter[str]()
    for demand, n in case.loads.items():
        counts[_name_demand(demand)] += n
    return dict(counts)


def _write_message(case: Case) -> str:
    kinds, model = {demand.kind for demand in case.loads}, case.origin.model
    what = f"load a relation of {model}"
    if kinds == {"expired"}:
        what = f"load expired objects of {model} again"
    elif kinds == {"column"}:
        what = f"load a deferred column of {model}"
    return f"{case.route}: {_count_queries(case.n_queries)}, of which {case.n_loads:,} {what}"


def _count_queries(n: int) -> str:
    return f"{n:,} {'query' if n == 1 else 'queries'}"


def _make_fix(usage: Usage, eager: EagerLoad, rewrites: dict[Demand, Rewrite]) -> Fix:
    case, site = usage.worst, usage.worst.place.site
    n_eager = case.n_queries - eager.n_saved
    n_all = n_eager - sum(
        case.loads.get(demand, 0) - one.n_added * case.n_runs for demand, one in rewrites.items()
    )
    n_expected = n_eager if eager.calls else n_all
    summary = (
        f"where the {case.origin.model} objects are selected; expect {_count_queries(n_expected)}"
    )
    if n_all < n_expected:
        summary += f" after the first step below, and {n_all:,} after the last"
    return Fix(SourceLine(site.path, site.line), summary, n_expected, _make_edit(usage, eager))


def _make_edit(usage: Usage, eager: EagerLoad) -> Edit | None:
    origin, (site, position, _name, _helper) = usage.worst.origin, usage.worst.place
    if not (position and eager.calls) or _find_obstacle(usage, eager):
        return None
    name = site.function if position in ("view", "admin") else site.method
    manager = f"{origin.model}.{origin.manager}" if site == origin.sites[0] else ""
    paths = (demand.path for demand in usage.demands if demand.kind == "plain")
    targets = tuple(sorted({step.target for path in paths for step in path if step.target}))
    edit = Edit(position, name, site.end, eager.calls, eager.imports, manager, targets=targets)
    if not list_backrefs(usage):
        return edit
    if is_built_early(usage):
        return None
    return edit._replace(imports=tuple(sorted({*edit.imports, CONFIGURE_IMPORT})), setup=CONFIGURE)


def _find_obstacle(usage: Usage, eager: EagerLoad) -> _Obstacle | None:
    """Return what the user must see to before the calls can be added, if anything."""
    traits = usage.traits
    if "writes" in traits or any(demand.kind == "expired" for demand in usage.demands):
        return _Obstacle.WRITES
    if obstacle := _find_other_use(usage):
        return obstacle
    is_streamed = not traits.isdisjoint(("streamed", "aiterator"))
    if is_streamed and any(call.method == "prefetch_related" for call in eager.calls):
        return _Obstacle.STREAMED
    if "lazyload" in traits:
        return _Obstacle.LAZYLOAD
    # One prefetch for a test's two rows saves little too, but more with real data.
    saves_little = eager.n_added > 1 and eager.n_saved < min(eager.n_added + 1, CALLS.default)
    return _Obstacle.SAVES_LITTLE if saves_little and "shared" in traits else None


def _find_other_use(usage: Usage) -> _Obstacle | None:
    """Return how the eager load would harm other requests that run the same line, if it would."""
    traits = usage.traits
    paths = [name_path(demand.path) for demand in usage.demands if demand.kind == "plain"]
    if traits & {f"stale:{name}" for names in paths for name in names}:
        return _Obstacle.STALE_ELSEWHERE
    lookups = ("__".join(names[: nth + 1]) for names in paths for nth in range(len(names)))
    if traits & {f"prefetch:{lookup}" for lookup in lookups}:
        return _Obstacle.HAS_PREFETCH
    if "deferring" in traits and "deferring" not in usage.worst.origin.traits:
        return _Obstacle.DEFERS_FIELDS
    n_models = sum(trait.startswith("model:") for trait in traits)
    return _Obstacle.SEVERAL_MODELS if usage.worst.place.position and n_models > 1 else None


def _advise_eager_load(usage: Usage, eager: EagerLoad) -> str:
    code, model = "".join(map(str, eager.calls)), usage.worst.origin.model
    site, position, _name, helper = usage.worst.place
    if site.kind == "form":
        field = f'self.fields["{site.target}"].queryset'
        advice = f"in the form's __init__, set {field} = {field}{code}"
    elif site.kind == "rows":
        advice = (
            f"in formfield_for_dbfield() of {site.function or 'its ModelAdmin'}, set "
            f'field.queryset = field.queryset{code} on the field for "{site.target}"'
        )
    elif site.kind == "filter":
        advice = (
            f'give the filter "{site.target}" a RelatedFieldListFilter whose field_choices() reads '
            f"{model}.objects{code}"
        )
    elif site.kind == "admin" and not position:
        advice = f"give {model} a ModelAdmin of its own, whose get_queryset() adds {code}"
    elif site.kind in ("admin", "view"):
        advice = f"add {code} in the get_queryset() of {site.function}"
    elif helper:
        advice = (
            f"build the query here, and add {code}; {helper.function} "
            f"({shorten_path(helper.path)}:{helper.line}) may serve other models too"
        )
    elif position and (site.has_twin or site.is_one_exit):
        advice = (
            f"add {code} to that query, and to those that other branches return for {model} itself"
        )
    elif position:
        advice = f"add {code} to that query"
    else:
        advice = f"add {code} to that query, where it selects {model}"
    if obstacle := _find_obstacle(usage, eager):
        return f"{advice}, {_CAVEATS[obstacle].format(model=model)}"
    return advice


def _list_conditions(case: Case, sharing: list[str]) -> Iterator[str]:
    """They are part of the advice, so that no output has the diff without them."""
    firsts = {demand: n for demand, n in case.loads.items() if len(demand.path) == 1}
    # A key that is null loads nothing, so only a collection shows that a row was not used.
    is_sure = any(demand.path[0].kind == "many" for demand in firsts)
    if is_sure and case.n_rows >= _UNUSED_MIN * max(firsts.values()):
        yield "narrow the query first, since the loop reads the relations of few of its objects"
    if sharing:
        yield f"other routes use that line, and would load more too: {join_route_names(sharing)}"


def _list_details(usage: Usage, routes: list[str], sharing: list[str]) -> Iterator[str]:
    case = usage.worst
    by_line: dict[str, list[str]] = {}
    for demand, n in case.loads.items():
        by_line.setdefault(shorten_path(demand.line), []).append(f"{_name_demand(demand)} ×{n:,}")
    yield "; ".join(", ".join(own) + f" at {line}" * bool(line) for line, own in by_line.items())
    if routes[1:]:
        yield f"The same fix serves {join_route_names(routes[1:])}."
    if sharing and case.origin.orm == "sqlalchemy":
        yield UNREAD_RESPONSES


def _offer_fetch_mode(usage: Usage, fix: Fix) -> Iterator[str]:
    """Django 6.1's fetch mode names no relation, so it also suits a line that serves any model."""
    are_single = all(step.kind != "many" for demand in usage.demands for step in demand.path)
    has_peers = usage.traits & {"fetch_modes", "form", "streamed", "writes"} == {"fetch_modes"}
    if are_single and has_peers and not fix.edit and usage.worst.n_rows > 1:
        yield "With .fetch_mode(models.FETCH_PEERS), Django loads each of these in one query."


def _describe_cost(loop: Finding, unit: str) -> Iterator[str]:
    if cost_ns := loop.impact.cost_ns:
        n = loop.evidence["requests"]
        yield f"These queries take {roughly(cost_ns // n)}{f' per {unit}' * (n > 1)}."


def _name_demand(demand: Demand) -> str:
    calls = ("[…]" if method == "__getitem__" else f".{method}()" for method in demand.methods)
    return ".".join(name_path(demand.path)) + "".join(calls)
