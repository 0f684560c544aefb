"""Clock skew: published verdicts, the definition, made worlds whose clocks are known."""

from __future__ import annotations

import csv
import itertools
import random
from dataclasses import replace
from fractions import Fraction

import numpy as np
import pyarrow as pa
import pytest
from hypothesis import assume, given
from hypothesis import strategies as st
from tests.oracles import skew as oracle
from tests.support import skew_worlds as worlds
from tests.support.notation import Sketch, table_of
from tests.support.paths import OURS
from tests.support.properties import draw_seeds, examples
from tests.support.shared import data_file
from tests.support.sketches import systems
from tests.support.skew import solve
from tests.support.skew_worlds import MILLISECOND, MODERN_NS, SECOND, Clock, world

from spanproof.errors import TraceError, UsageError
from spanproof.findings import Verdict
from spanproof.formats.otlp.protobuf_reader import decode
from spanproof.formats.otlp.wire import Wire, block, fixed64, key_value, text
from spanproof.formats.readers import read_file
from spanproof.kernels import hulls
from spanproof.kernels import skew as kernels
from spanproof.order.clocks import clocks_of
from spanproof.order.points import points_of
from spanproof.order.relations import Relation
from spanproof.order.resolution import resolution_ns
from spanproof.order.skew import Constraint, Model, Skew, corrected
from spanproof.order.skew.affine import Affine
from spanproof.order.skew.circulation import circulation
from spanproof.order.skew.constraints import ENDS, clocked
from spanproof.order.skew.drift import fit
from spanproof.table import Table
from spanproof.table.identity import identify
from spanproof.table.views import values
from spanproof.vocabulary.attributes import (
    SKEW_OFFSET_LEAST_NS,
    SKEW_OFFSET_MOST_NS,
    SKEW_OFFSET_NS,
)

pytestmark = pytest.mark.kernels

OTEL = OURS / "otel"
SKEW = OTEL / "synthetic" / "skew"
TRUTH = list(csv.DictReader((SKEW / "truth.csv").read_text("utf-8").splitlines()))
OFFSETS = list(csv.DictReader((SKEW / "offsets.csv").read_text("utf-8").splitlines()))
EXAMPLES = 150


def table(name: str) -> Table:
    return read_file(str(data_file(f"otel/{name}"))).table


def intervals(skew: Skew) -> dict[str, tuple[int | None, int | None] | None]:
    return {domain.name: domain.offset_ns for domain in skew.domains}


# -- the published verdicts


def feasible(text: str) -> bool:
    return {"feasible": True, "infeasible": False}[text]


def files(names: list[str]) -> list[object]:
    """Each a case; the large ones only where the readers are compiled."""
    return [
        pytest.param(name, marks=pytest.mark.compiled if name.startswith("large") else (), id=name)
        for name in names
    ]


@pytest.mark.extended
@pytest.mark.parametrize("file", files([row["file"] for row in TRUTH]))
def test_every_verdict_of_truth_csv(file):
    (row,) = [row for row in TRUTH if row["file"] == file]
    given, ref = table(f"synthetic/skew/{row['file']}"), row["reference_host"]
    face = solve(given, reference=ref, resolution=False)
    auto = solve(given, reference=ref)
    trusting = solve(given, reference=ref, trust=[Relation.LINK_START])
    assert face.feasible_all == feasible(row["constant_offset_model"])
    assert auto.feasible_all == feasible(row["constant_offset_model_with_1ms_resolution"])
    assert auto.feasible_definite == feasible(row["beyond_doubt"])
    assert trusting.feasible_definite == feasible(row["definite_edges_only_with_resolution"])
    drift = solve(given, reference=ref, resolution=False, model=Model.DRIFT)
    assert drift.feasible_all == feasible(row["affine_clock_model_500ppm"])
    for kind in ("parent_start", "sync_end", "link_start"):
        assert face.raw_violations[kind] == int(row[f"raw_{kind}"])
    assert face.n_reversed == int(row["raw_violations"])
    told = sum(face.n_constraints.values()) - face.n_constraints["link_end"]
    assert told == int(row["constraints"])
    shown = sorted((len(cycle.constraints), cycle.weight_ns) for cycle in face.cycles)
    shortest = row["shortest_negative_cycle_constraints"]
    if shortest:
        assert shown[0] == (int(shortest), int(row["its_weight_ns"]))
    else:
        assert shown == []
    if not auto.feasible_definite:
        assert auto.verdict is Verdict.VIOLATED
    elif auto.feasible_all:
        assert auto.verdict is Verdict.HOLDS
    else:
        assert auto.verdict is Verdict.UNKNOWN
    for answer in (face, auto, trusting, drift):
        check_proofs(given, answer)


@pytest.mark.integration
@pytest.mark.parametrize("file", files(sorted({row["file"] for row in OFFSETS})))
def test_every_interval_of_offsets_csv(file):
    rows = [row for row in OFFSETS if row["file"] == file]
    (truth,) = [row for row in TRUTH if row["file"] == file]
    found = solve(
        table(f"synthetic/skew/{file}"), resolution=False, reference=truth["reference_host"]
    )
    wanted = {
        row["host"]: None
        if row["interval_lo_ns"] == ""
        else tuple(
            None if "inf" in end else int(end)
            for end in (row["interval_lo_ns"], row["interval_hi_ns"])
        )
        for row in rows
    }
    if truth["constant_offset_model"] == "feasible":
        assert {name: intervals(found)[name] for name in wanted} == wanted
    else:
        assert set(wanted.values()) <= {None, (0, 0)}


def test_drift_is_found_where_there_is_drift():
    for file in ("drift-strong.jsonl", "drift-weak.jsonl"):
        found = solve(
            table(f"synthetic/skew/{file}"), resolution=False, model=Model.DRIFT, reference="host-0"
        )
        rows = {row["host"]: row for row in OFFSETS if row["file"] == file}
        for domain in found.domains:
            offset, drift = domain.offset_ns, domain.drift_ppm
            assert offset is not None
            assert drift is not None
            assert offset[0] <= int(rows[domain.name]["true_offset_ns"]) <= offset[1]
            assert drift[0] <= float(rows[domain.name]["true_drift_ppm"]) <= drift[1]


def test_the_halves_of_one_call_bound_an_offset():
    given = table("synthetic/dialects/late-clock.zipkin.json")
    found = solve(given, resolution=False, reference="desk at 192.0.2.1")
    assert found.verdict is Verdict.HOLDS
    assert found.n_reversed == found.explained == 1
    assert intervals(found)["shelves at 192.0.2.2"] == (-40_750_000, -39_250_000)
    assert {d.resolution_ns for d in solve(given).domains} == {1000}


def test_zipkins_own_example():
    found = solve(table("zipkin/skew.json"), resolution=False, reference="servicea at 127.0.0.0")
    assert intervals(found)["serviceb at 192.0.0.0"] == (-66_403_000, -65_441_000)
    assert found.verdict is Verdict.HOLDS
    assert found.n_reversed == found.explained == 1
    assert {d.resolution_ns for d in solve(table("zipkin/skew.json")).domains} == {1000}


def test_zipkins_ascending_example():
    ref = "auth-service at 172.17.0.9"
    found = intervals(solve(table("zipkin/ascend.json"), resolution=False, reference=ref))
    assert found["content-service at 172.17.0.10"] == (-19_886_000, -5_521_000)
    assert found["mobile-gateway at 172.17.0.13"] == (-19_166_000, -9_246_000)


def test_halves_on_their_own_address_are_no_violation():
    found = solve(table("zipkin/smartthings-oauth-authorization.json"))
    assert found.verdict is Verdict.HOLDS
    assert found.left_out["doubtful_parents"] > 0


@pytest.mark.compiled
def test_the_demo_is_a_contradiction_and_not_impossible():
    given = table("otel-demo/otel-demo.jsonl.gz")
    face, auto = solve(given, resolution=False), solve(given)
    (cycle,) = face.cycles
    assert round(cycle.weight_ns / 1e6, 3) == -6.395
    (cycle,) = auto.cycles
    assert round(cycle.weight_ns / 1e6, 3) == -5.394  # with 1 ms, and Envoy's 1 µs
    assert cycle.grade == "assumed"
    assert [edge.kind for edge in cycle.constraints] == [
        Relation.PARENT_START,
        Relation.SYNC_END,
    ]
    assert auto.verdict is Verdict.UNKNOWN
    assert auto.feasible_definite
    assert auto.raw_violations["parent_start"] == 30
    assert auto.left_out["missing_parents"] == 1
    check_proofs(given, face)


def test_early_children_of_a_coarse_clock():
    given = table("otel-demo/early-child.jsonl")
    face = solve(given, resolution=False)
    assert face.explained == 2
    coarse = {d.name for d in solve(given).domains if d.resolution_ns == MILLISECOND}
    (frontend,) = coarse
    seen = solve(given, resolution=False, reference=frontend)
    assert intervals(seen)["frontend-proxy"] == (648_000, 662_464)
    auto = solve(given)
    assert auto.verdict is Verdict.HOLDS
    assert (auto.n_reversed, auto.explained) == (2, 0)


def test_a_stepped_clock_is_named():
    """The files' README says half way and two seconds; the instants are those of its traces."""
    given = table("synthetic/skew/clock-step.jsonl")
    step = solve(given, reference="host-0").step
    assert step is not None
    assert (step.domain, step.beside, step.grade) == ("host-1", "host-0", "all")
    assert [other.domain for other in step.also] == ["host-0"]
    low, high = step.size_ns
    assert low is not None
    assert high is not None
    assert low <= 2 * SECOND <= high
    start = given.numbers("spans", "start_time_unix_nano")
    hosts, names = clocks_of(identify(given))[:2]
    seen = np.sort(start[hosts == names.index("host-0")])
    assert seen[0] < step.least_ns < step.most_ns < seen[-1]


# -- proofs


def time_of(given: Table, row: int, *, end: bool) -> int:
    column = "end_time_unix_nano" if end else "start_time_unix_nano"
    return int(given.numbers("spans", column)[row])


def times(given: Table, found: Skew, edge: Constraint) -> tuple[int, int]:
    """Recorded times of a constraint's points, its resolution added to the second."""
    cause_ends, effect_ends = ENDS[edge.kind]
    before = time_of(given, edge.cause, end=cause_ends)
    after = time_of(given, edge.effect, end=effect_ends)
    fine = int(resolution_ns(identify(given))[edge.effect]) if found.resolution else 1
    return before, after + (fine if fine > 1 else 0)


def check_proofs(given: Table, found: Skew) -> None:
    """Every cycle and refutation can be redone by hand from the recorded times."""
    name = [domain.name for domain in found.domains]
    for cycle in found.cycles:
        total = 0
        ring = zip(cycle.constraints, (*cycle.constraints[1:], cycle.constraints[0]), strict=True)
        for edge, following in ring:
            before, after = times(given, found, edge)
            assert edge.slack_ns == after - before
            assert found.domain_of[edge.effect] == found.domain_of[following.cause]
            total += edge.slack_ns
        assert total == cycle.weight_ns < 0
        assert cycle.domains == tuple(name[found.domain_of[e.cause]] for e in cycle.constraints)
        assert len(set(cycle.domains)) == len(cycle.domains)
    for proof in filter(None, (cycle.refutation for cycle in found.cycles)):
        terms = []
        for edge, weight in proof.terms:
            before, after = times(given, found, edge)
            a, b = found.domain_of[edge.cause], found.domain_of[edge.effect]
            terms.append((name[a], name[b], before, after, weight))
        assert oracle.refutes(terms)
    for cycle in found.cycles:
        if len(cycle.constraints) > 1 and cycle.gone_with_drift is False:
            assert cycle.refutation.terms
            assert cycle.refutation.sum_ns < 0


# -- against the definition


def defined(spans: list[Sketch], *, trusted: bool = False) -> list[tuple[bool, list[oracle.Rule]]]:
    """(whether they are the definite ones, constraints), both grades."""
    every = oracle.rules(spans)
    kinds = oracle.KINDS if trusted else oracle.DEFINITE
    return [(True, [r for r in every if r.kind in kinds]), (False, every)]


def across(rules: list[oracle.Rule]) -> list[oracle.Rule]:
    return [rule for rule in rules if rule.a != rule.b]


@pytest.mark.integration
@examples(EXAMPLES)
@given(systems(), st.booleans(), st.sampled_from([0, MODERN_NS]))
def test_constant_offsets_are_those_of_the_definition(spans, trusting, shift):
    if shift:  # among modern times 0 is none
        spans = [s._replace(start=s.start + 1, end=s.end and s.end + 1) for s in spans]
    trust = [Relation.SYNC_END, Relation.LINK_START] if trusting else []
    found = solve(table_of(spans, shift_ns=shift), resolution=False, trust=trust)
    every = oracle.rules(spans)
    assert found.raw_violations == oracle.raw(every)
    assert found.n_constraints == {
        kind: sum(1 for rule in every if rule.kind == kind) for kind in oracle.KINDS
    }
    hosts = sorted({span.host for span in spans})
    assert sorted(domain.name for domain in found.domains) == hosts
    for definite, rules in defined(spans, trusted=trusting):
        distance = oracle.distances(hosts, rules)
        told = found.feasible_definite if definite else found.feasible_all
        assert told == (distance is not None)
        cycles = [c for c in found.cycles if c.grade == "definite" or not definite]
        least = min(((len(c.constraints), c.weight_ns) for c in cycles), default=None)
        assert least == oracle.least_cycle(rules)
    check_intervals(found, hosts, spans, trusting=trusting)
    check_proofs(table_of(spans, shift_ns=shift), found)


def check_intervals(found: Skew, hosts: list[str], spans: list[Sketch], *, trusting: bool) -> None:
    """All edges of a component where it is feasible with them, else the definite ones."""
    (_definite, few), (_all, every) = defined(spans, trusted=trusting)
    few, every = across(few), across(every)
    for domain in found.domains:
        used, known = None, None
        for rules in (every, few):
            (part,) = [p for p in oracle.parts(hosts, rules) if domain.name in p]
            known = oracle.distances(sorted(part), [r for r in rules if r.a in part])
            if known is not None:
                used = (part, known)
                break
        if used is None:
            assert domain.offset_ns is None
            assert domain.corrected_ns is None
            continue
        part, known = used
        name, ref = domain.name, found.reference
        low = known.get((name, ref)) if ref in part else None
        high = known.get((ref, name)) if ref in part else None
        assert domain.offset_ns == (None if low is None else -low, high)
        assert domain.anchored == (ref in part)
        assert domain.corrected_ns is not None
        assert low is None or -low <= domain.corrected_ns
        assert high is None or domain.corrected_ns <= high
    if found.feasible_all:
        offset = {domain.name: domain.corrected_ns or 0 for domain in found.domains}
        assert oracle.satisfied(every, offset)
        assert offset[found.reference] == 0


@examples(EXAMPLES)
@given(systems(), st.sampled_from([2**40, 2**59 - 1, 2**62]))
def test_times_too_far_apart_to_add_up_are_added_up(spans, far):
    """One host's clock is decades or centuries off: sums leave int64, verdicts stay."""
    assume(any(span.host == "w" for span in spans))
    moved = [
        s._replace(start=s.start + far, end=s.end and s.end + far) if s.host == "w" else s
        for s in spans
    ]
    found = solve(table_of(moved), resolution=False)
    hosts = sorted({span.host for span in moved})
    # Beyond 1973 in ns, 0 is no start, here and there alike.
    timed = [s for s in moved if s.start] if far >= 2**59 - 1 else moved
    assume(len(timed) == len(moved))
    distance = oracle.distances(hosts, oracle.rules(moved))
    assert found.feasible_all == (distance is not None)
    cycles = [(len(c.constraints), c.weight_ns) for c in found.cycles]
    assert min(cycles, default=None) == oracle.least_cycle(oracle.rules(moved))
    if distance is not None:
        for domain in found.domains:
            low = distance.get((domain.name, found.reference))
            high = distance.get((found.reference, domain.name))
            assert domain.offset_ns == (None if low is None else -low, high)


def test_the_points_that_take_part_are_the_timed_ones():
    given = table_of("a@x 5-9; b@x 0-4 <a; c@x 7-3 <a; d@x 4- <a", shift_ns=0)
    for shift in (0, MODERN_NS):
        start = given.numbers("spans", "start_time_unix_nano") + shift
        end = given.numbers("spans", "end_time_unix_nano")
        start[1] = 0
        moved = given.with_columns(
            "spans",
            {
                "start_time_unix_nano": pa.array(start),
                "end_time_unix_nano": pa.array(np.where(end > 0, end + shift, 0)),
            },
        )
        points = points_of(moved)
        by = clocked(moved, np.zeros(4, np.int32), None)
        assert by.begun.tolist() == points.timed[points.start].tolist()
        assert by.ended.tolist() == points.timed[points.end].tolist()


# -- laws


@examples(EXAMPLES // 2)
@given(systems(), st.randoms(use_true_random=False), st.integers(1, 10**12))
def test_order_of_rows_and_epoch_change_nothing(spans, chance, shift):
    spans = [s._replace(start=s.start + 1, end=s.end and s.end + 1) for s in spans]
    assume(len({span.id for span in spans}) == len(spans))
    mixed = list(spans)
    chance.shuffle(mixed)
    ref = spans[0].host
    one = solve(table_of(spans), resolution=False, reference=ref)
    other = solve(table_of(mixed, shift_ns=shift), resolution=False, reference=ref)
    assert intervals(one) == intervals(other)
    assert (one.verdict, one.raw_violations) == (other.verdict, other.raw_violations)
    shape = [sorted((len(c.constraints), c.weight_ns) for c in s.cycles) for s in (one, other)]
    assert shape[0] == shape[1]


@examples(EXAMPLES // 2)
@given(systems(), systems())
def test_unrelated_spans_change_nothing(spans, others):
    apart = [
        s._replace(
            host=s.host.upper(),
            id=("v", s.id[1]),
            parent=s.parent and ("v", s.parent[1]),
            links=tuple(("v", name) for _trace, name in s.links),
        )
        for s in others
    ]
    assume(any(s.start or s.end for s in spans))
    ref = spans[0].host
    alone = solve(table_of(spans), resolution=False, reference=ref)
    both = solve(table_of([*spans, *apart]), resolution=False, reference=ref)
    for name, interval in intervals(alone).items():
        assert intervals(both)[name] == interval
    assert not both.feasible_all or alone.feasible_all
    assert {c.constraints for c in alone.cycles} <= {c.constraints for c in both.cycles}


@examples(EXAMPLES // 2)
@given(systems(), st.integers(-5000, 5000))
def test_a_clock_set_off_moves_its_interval_and_nothing_else(spans, by):
    spans = [s._replace(start=s.start + 6000, end=s.end and s.end + 6000) for s in spans]
    hosts = sorted({s.host for s in spans})
    assume(len(hosts) > 1)
    moved = [
        s._replace(start=s.start + by, end=s.end and s.end + by) if s.host == hosts[1] else s
        for s in spans
    ]
    one, other = (
        solve(table_of(given), resolution=False, reference=hosts[0]) for given in (spans, moved)
    )
    assert one.feasible_all == other.feasible_all
    for a, b in zip(one.domains, other.domains, strict=True):
        shift = by if a.name == hosts[1] else 0
        if a.offset_ns is None or b.offset_ns is None:
            assert a.offset_ns == b.offset_ns
        else:
            assert b.offset_ns == tuple(x if x is None else x + shift for x in a.offset_ns)


@examples(EXAMPLES // 2)
@given(systems())
def test_more_is_feasible_with_less(spans):
    """Definite edges are some of all edges; resolution and drift only loosen; one clock in
    place of two only tightens."""
    given = table_of(spans)
    found = solve(given, resolution=False)
    assert found.feasible_definite or not found.feasible_all
    drift = solve(given, resolution=False, model=Model.DRIFT)
    assert drift.feasible_all or not found.feasible_all
    if found.verdict is Verdict.VIOLATED:
        assert drift.verdict is Verdict.VIOLATED
    trusting = solve(given, resolution=False, trust=[Relation.SYNC_END, Relation.LINK_START])
    assert trusting.feasible_definite == trusting.feasible_all == found.feasible_all
    hosts = sorted({s.host for s in spans})
    if len(hosts) > 1:
        joined = solve(given, resolution=False, same_clock=[hosts[:2]])
        assert found.feasible_all or not joined.feasible_all


@examples(EXAMPLES // 2)
@given(systems())
def test_a_cycle_alone_still_contradicts_and_less_of_it_does_not(spans):
    given = table_of(spans)
    hosts = sorted({s.host for s in spans})
    for cycle in solve(given, resolution=False).cycles:
        rules = [
            oracle.Rule(
                edge.kind.name.lower(), edge.cause, edge.effect,
                spans[edge.cause].host, spans[edge.effect].host, 0, 0, edge.slack_ns,
            )
            for edge in cycle.constraints
        ]  # fmt: skip
        assert oracle.distances(hosts, rules) is None
        for i in range(len(rules)):
            assert oracle.distances(hosts, rules[:i] + rules[i + 1 :]) is not None


# -- drift


@st.composite
def affine_systems(draw) -> Affine:
    chance = draw(st.randoms(use_true_random=False))
    d, m = chance.randint(2, 4), chance.randint(2, 14)
    tight = chance.choice((50, 500_000, 5_000_000))
    pairs = [chance.sample(range(d), 2) for _ in range(m)]
    pairs += [[a, b] for a, b in itertools.permutations(range(d), 2)]
    before = np.array([chance.randint(0, 10**10) for _ in pairs])
    after = before + np.array([chance.randint(-tight, tight) for _ in pairs])
    source, target = np.array(pairs, np.int32).T
    return Affine(
        np.arange(d, dtype=np.int32),
        np.ascontiguousarray(source),
        np.ascontiguousarray(target),
        before,
        after,
        np.zeros(d, np.int64),
    )


@examples(EXAMPLES)
@given(affine_systems())
def test_drift_is_decided_and_proved_in_rational_numbers(system):
    found = fit(system)
    if found.feasible is None:  # only where a nanosecond more or less decides it
        assert fit(replace(system, after=system.after + 1)).feasible
        assert fit(replace(system, after=system.after - 1)).feasible is False
    elif found.point is not None:
        drift = [Fraction(int(x), 2**48) for x in found.point.drift]
        offset = found.point.offset.tolist()
        assert all(abs(x) <= oracle.DRIFT_MAX for x in drift)
        for a, b, before, after in rules_of(system):
            moved = offset[b] - offset[a] + drift[b] * after - drift[a] * before
            assert moved <= after - before
    else:
        terms = [
            (str(a), str(b), before, after, weight)
            for (a, b, before, after), weight in zip(
                [rules_of(system)[row] for row in found.rows], found.weight, strict=True
            )
        ]
        assert oracle.refutes(terms)
        assert not oracle.refutes([(*t[:3], t[3] + 10**9, t[4]) for t in terms])


def rules_of(system: Affine) -> list[tuple[int, int, int, int]]:
    columns = (system.source, system.target, system.before, system.after)
    return [tuple(row) for row in zip(*(c.tolist() for c in columns), strict=True)]


def test_constraints_that_do_not_add_up_refute_nothing():
    system = Affine(
        np.arange(2, dtype=np.int32),
        np.array([0, 1], np.int32),
        np.array([1, 0], np.int32),
        np.array([0, 0]),
        np.array([-5, -5]),
        np.zeros(2, np.int64),
    )
    assert system.refuted([0, 1], [1, 1]) == (-10, oracle.DRIFT_MAX * 10)
    assert system.refuted([0, 1], [2, 1]) is None  # offsets are left
    assert system.refuted([0, 1], [-1, -1]) is None
    assert system.refuted([0], [1]) is None


@examples(EXAMPLES)
@given(st.lists(st.tuples(st.integers(0, 12), st.integers(-9, 9)), min_size=1, max_size=12))
def test_the_hull_leaves_out_what_others_imply(points):
    points = sorted(dict(sorted(points, reverse=True)).items())
    x, y = (np.array(column, np.float64) for column in zip(*points, strict=True))
    kept, stack = np.zeros(x.size, np.int32), np.zeros(x.size, np.int32)
    n = hulls.lower_hulls(np.array([0, x.size], np.int32), x, y, kept, stack)
    left_out = set(range(x.size)) - set(kept[:n].tolist())
    assert left_out <= oracle.above_hull(points)
    strictly = [(a, 2 * b) for a, b in points]
    for i in oracle.above_hull(points):
        lower = [*strictly[:i], (points[i][0], strictly[i][1] - 1), *strictly[i + 1 :]]
        if i in oracle.above_hull(lower):
            assert i in left_out


@examples(EXAMPLES)
@given(st.randoms(use_true_random=False))
def test_weights_are_balanced_by_adding_only(chance):
    d = chance.randint(2, 6)
    ring = list(range(d))
    edges = [(a, (a + 1) % d) for a in ring] + [chance.sample(ring, 2) for _ in range(4)]
    source, target = (np.array(column, np.int32) for column in zip(*edges, strict=True))
    weight = np.array([chance.randint(1, 50) for _ in edges])
    found = circulation(source, target, weight, d)
    assert found is not None
    assert (found >= weight).all()
    for domain in range(d):
        assert found[source == domain].sum() == found[target == domain].sum()
    assert circulation(np.array([0]), np.array([1]), np.array([1]), 2) is None


def test_the_relaxing_kernel_stops_at_its_budget():
    source, target = np.array([0, 1, 2], np.int32), np.array([1, 2, 0], np.int32)
    arrays = (np.full(3, -1, np.int32), np.full(3, -1, np.int64), np.full(1, -1, np.int32))
    distance, known = np.zeros(3, np.int64), np.ones(3, np.uint8)
    bounds, weight = np.array([0, 3], np.int32), np.array([-1, -1, 1])
    via, mark, knot = arrays
    spent = kernels.relax(bounds, source, target, weight, 2, distance, known, via, mark, knot)
    assert spent == 0
    distance[:], via[:], mark[:] = 0, -1, -1
    spent = kernels.relax(bounds, source, target, weight, 99, distance, known, via, mark, knot)
    assert spent == -1
    assert knot[0] >= 0  # 0 → 1 → 2 → 0 loses one each time


# -- made worlds


def clean_and_steady(seed: int) -> tuple[worlds.World, Table]:
    chance = random.Random(seed)
    clocks = worlds.clocks(chance, chance.randint(2, 5))
    for clock in clocks.values():
        clock.drift_ppm *= 1 - 1e-9  # within the limit after rounding, too
    made = world(seed, clocks, traces=40, late_ends=chance.choice((0, 0, 0.3)))
    return made, table_of(made.spans)


def never_impossible(seed: int) -> None:
    made, given = clean_and_steady(seed)
    found = solve(given)
    assert found.verdict is not Verdict.VIOLATED, seed
    drift = solve(given, model=Model.DRIFT)
    assert drift.feasible_definite, seed
    if not made.late_ends:
        assert drift.feasible_all, seed
    steady = all(clock.drift_ppm == 0 for clock in made.clocks.values())
    if steady:
        assert found.feasible_definite
        ref = made.clocks[found.reference].offset_ns
        for domain in found.domains:
            least, most = domain.definite_offset_ns or (None, None)
            true = made.clocks[domain.name].offset_ns - ref
            coarse = any(clock.coarse for clock in made.clocks.values()) * MILLISECOND
            assert least is None or least - coarse <= true
            assert most is None or true <= most + coarse


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(60))
def test_no_steady_clocks_are_called_impossible(seed):
    never_impossible(seed)


@pytest.mark.extended
def test_no_steady_clocks_are_called_impossible_in_a_thousand_worlds():
    for seed in draw_seeds(1000):
        never_impossible(seed)


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(40))
def test_an_impossible_parent_is_found(seed):
    """A span of a call is given a child on its own host that begins 30 ms before it."""
    made, _given = clean_and_steady(seed)
    row = random.Random(seed).randrange(len(made.spans))
    span = made.spans[row]
    child = Sketch(
        "late", span.host, span.start - 30 * MILLISECOND, span.start, ("x", "late"), span.id
    )
    child = child._replace(id=(span.id[0], "late"))
    found = solve(table_of([*made.spans, child]))
    assert found.verdict is Verdict.VIOLATED
    assert not found.feasible_definite
    rows = [(c.cause, c.effect) for cycle in found.cycles for c in cycle.constraints]
    assert (row, len(made.spans)) in rows


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(40))
def test_an_impossible_call_is_found_across_hosts(seed):
    """Hosts call each other both ways, which bounds their offset by definite edges alone; a
    SERVER span that begins 10 s before its CLIENT fits no offset and no drift."""
    chance = random.Random(seed)
    clocks = {name: Clock(offset_ns=chance.randint(-SECOND, SECOND)) for name in "ab"}
    made = world(seed, clocks, traces=30)
    servers = [i for i, s in enumerate(made.spans) if s.kind == 2]
    row = chance.choice(servers)
    span = made.spans[row]
    made.spans[row] = span._replace(start=span.start - 10 * SECOND)
    found = solve(table_of(made.spans))
    assert found.verdict is Verdict.VIOLATED
    (cycle,) = [c for c in found.cycles if c.grade == "definite"]
    assert row in {edge.effect for edge in cycle.constraints}
    assert cycle.gone_with_drift is False
    check_proofs(table_of(made.spans), found)


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(40))
def test_one_step_of_one_clock_is_named(seed):
    chance = random.Random(seed)
    n = chance.randint(2, 5)
    clocks = {
        f"h{i}": Clock(offset_ns=chance.choice((0, chance.randint(-3 * SECOND, 3 * SECOND))))
        for i in range(n)
    }
    host = f"h{chance.randrange(n)}"
    size = chance.choice((-1, 1)) * chance.choice((30 * MILLISECOND, 2 * SECOND, 10 * SECOND))
    at = MODERN_NS + chance.randint(10 * SECOND // 10, 30 * SECOND // 10)
    clocks[host].step_at_ns, clocks[host].step_ns = at, size
    made = world(seed, clocks, traces=40)
    steady = next(name for name in sorted(clocks) if name != host)
    step = solve(table_of(made.spans), reference=steady).step
    assert step is not None
    assert step.domain == host
    assert {other.domain for other in step.also} <= ({steady} if n == 2 else set())
    assert step.least_ns <= clocks[step.beside].shows(at) <= step.most_ns
    low, high = step.size_ns
    assert low is None or low <= size
    assert high is None or size <= high
    assert {made.spans[row].host for row in step.rows} == {host}


def test_a_step_is_not_claimed_where_none_helps():
    assert solve(table("synthetic/skew/impossible-two-hosts.jsonl")).step is None
    assert solve(table("synthetic/skew/impossible-three-cycle.jsonl")).step is None
    assert solve(table("synthetic/skew/two-hosts-5s.jsonl")).step is None


@pytest.mark.parametrize(
    ("file", "ref"),
    [
        ("synthetic/skew/three-hosts-us.jsonl", "host-0"),
        ("zipkin/ascend.json", "auth-service at 172.17.0.9"),
    ],
)
def test_five_seconds_on_one_host_of_a_recorded_trace(file, ref):
    given = table(file)
    identity = identify(given)
    hosts, names = clocks_of(identity)[:2]
    before = intervals(solve(given, reference=ref))
    for place, name in enumerate(names):
        if name == ref:
            continue
        off = np.where(hosts == place, 5 * SECOND, 0)
        moved = given.with_columns(
            "spans",
            {
                column: pa.array(given.numbers("spans", column) + off)
                for column in ("start_time_unix_nano", "end_time_unix_nano")
            },
        )
        found = solve(moved, reference=ref)
        least, most = intervals(found)[name] or (None, None)
        was = before[name]
        assert was is not None
        assert (least, most) == (was[0] + 5 * SECOND, was[1] + 5 * SECOND)
        assert found.verdict is Verdict.HOLDS


# -- domains and resolution


def resource(service: str, spans: list[bytes], **attributes: str) -> bytes:
    told = {"service.name": service} | {k.replace("_", "."): v for k, v in attributes.items()}
    head = block(1, b"".join(key_value(1, k, v) for k, v in told.items()))
    return block(1, head + block(2, b"".join(block(2, span) for span in spans)))


def span(
    name: int, start: int, end: int, *, parent: int = 0, flags: int = 0, kind: int = 0
) -> bytes:
    found = [
        block(1, b"t" * 16),
        block(2, bytes([name]) * 8),
        text(5, str(name)),
        fixed64(7, start),
        fixed64(8, end),
    ]
    if parent:
        found.append(block(4, bytes([parent]) * 8))
    if flags:
        found.append(b"\x85\x01" + flags.to_bytes(4, "little"))
    return b"".join(found)


def test_a_local_parent_shares_its_clock():
    one = [span(1, 10, 90)]
    for flags, n in ((0x100, 1), (0x300, 2), (0, 2), (0x200, 2)):
        wire = resource("a", one, host_name="x") + resource(
            "b", [span(2, 5, 80, parent=1, flags=flags)], host_name="y"
        )
        found = solve(decode(Wire.of([wire])), resolution=False)
        assert len(found.domains) == n
        assert found.domains[0].name == "x"
        assert (found.verdict is Verdict.VIOLATED) == (n == 1)


def test_domains_are_joined_on_request():
    given = table_of("a@x 5-9; b@y 3-4 <a; c@z 3-4 <a")
    assert solve(given, resolution=False).verdict is Verdict.HOLDS
    found = solve(given, resolution=False, same_clock=[("y", "x")])
    assert [d.name for d in found.domains] == ["y", "z"]
    assert found.verdict is Verdict.VIOLATED
    found = solve(given, same_clock=[("x", "y"), ("z", "y")])
    assert [d.name for d in found.domains] == ["z"]
    with pytest.raises(UsageError, match=r"'serviec'(.|\n)*did you mean 'service'"):
        solve(table_of("a@service 1-2"), same_clock=[("service", "serviec")])
    with pytest.raises(UsageError, match="no clock is called 'q'"):
        solve(given, reference="q")


def test_names_are_bare_where_that_is_clear():
    wire = resource("n", [span(1, 1, 2)]) + resource("s", [span(2, 1, 2)], host_name="n")
    wire += resource("s", [span(3, 1, 2)], host_name="m") + resource(
        "s", [span(4, 1, 2)], host_name=""
    )
    names = clocks_of(identify(decode(Wire.of([wire])))).names
    assert names == ["service.name=n", "host.name=n", "m", "s"]


def test_the_reference_has_the_most_spans():
    given = table_of("a@x 1-2; b@y 1-2; c@y 1-2; d@z 1-2; e@z 1-2")
    found = solve(given)
    assert found.reference == "y"
    assert [d.n_spans for d in found.domains] == [1, 2, 2]
    assert intervals(found) == {"x": (None, None), "y": (0, 0), "z": (None, None)}


def starts(times: list[int], ends: list[int], **attributes: str) -> np.ndarray:
    spans = [span(i + 1, a, b) for i, (a, b) in enumerate(zip(times, ends, strict=True))]
    return resolution_ns(identify(decode(Wire.of([resource("s", spans, **attributes)]))))


def test_resolution_is_told_or_estimated():
    ms = [MODERN_NS + i * MILLISECOND for i in range(20)]
    odd = [t + 1001 for t in ms]
    assert set(starts(ms, odd)) == {MILLISECOND}
    assert set(starts(ms[:19], odd[:19])) == {1}
    assert set(starts([*ms[:19], odd[19]], odd)) == {1}
    assert set(starts(odd[:2], odd[:2], telemetry_sdk_language="nodejs")) == {MILLISECOND}
    assert set(starts(odd[:2], odd[:2], telemetry_sdk_language="python")) == {1}
    whole = [t + 3000 for t in ms]
    assert set(starts(whole[:2], whole[:2])) == {1000}
    assert set(starts(whole[:1], whole[:1])) == {1}
    assert set(starts(whole, odd)) == {1}
    assert starts([], []).size == 0


def test_skywalking_counts_milliseconds():
    sw = block(9, block(1, b"sw8.trace_id") + block(2, block(1, b"7.1.1")))
    wire = resource("s", [span(1, MODERN_NS + 1, MODERN_NS + 9) + sw, span(2, MODERN_NS + 5, 0)])
    assert resolution_ns(identify(decode(Wire.of([wire])))).tolist() == [MILLISECOND, 1]


def test_resolution_is_added_to_effects():
    """The child of a JavaScript service may be a millisecond early, and no more."""
    begin = MODERN_NS + MILLISECOND
    parent = resource("a", [span(1, begin, begin + MILLISECOND)], host_name="h")
    for early, verdict in ((MILLISECOND, Verdict.HOLDS), (MILLISECOND + 1, Verdict.VIOLATED)):
        child = resource(
            "b",
            [span(2, begin - early, begin, parent=1)],
            host_name="h",
            telemetry_sdk_language="nodejs",
        )
        found = solve(decode(Wire.of([parent + child])))
        assert found.verdict is verdict
        assert found.n_reversed == 1
        assert found.domains[0].resolution_ns == MILLISECOND


def test_what_takes_no_part_is_counted():
    found = solve(
        table_of(
            "a@x 9-9 <b; b@y 8-8 <a; c@x 1-2 <absent; d@x 5-5 <d; "
            "e@x 3-4 ~absent ~c ~c; f=c@y 1-2; g@x 4- <e",
        ),
        resolution=False,
    )
    assert found.left_out == {
        "doubtful_parents": 0,
        "doubtful_links": 1,
        "circular": 2,
        "untimed": 0,
        "missing_parents": 1,
        "absent_targets": 1,
        "dropped_links": 0,
    }
    assert found.n_constraints["parent_start"] == 1


def test_nothing_is_decided_of_nothing():
    for nothing in (Table.empty(), table_of("a@x 0-0; b@y 0-0 <a")):
        found = solve(nothing)
        assert found.verdict is Verdict.HOLDS
        assert sum(found.n_constraints.values()) == 0
        assert corrected(nothing, found).equals(nothing) == (not len(nothing))
        assert solve(nothing, model=Model.DRIFT).verdict is Verdict.HOLDS
    assert solve(Table.empty()).domains == ()


# -- the corrected table


def attributes_of(given: Table, key: str) -> list[object]:
    return given.attribute("spans", key)


@examples(EXAMPLES // 2)
@given(systems())
def test_a_corrected_table_has_no_violation_left(spans):
    spans = [s._replace(start=s.start + 90_000, end=s.end and s.end + 90_000) for s in spans]
    given = table_of(spans)
    found = solve(given, resolution=False)
    moved = corrected(given, found)
    moved.validate()
    again = solve(moved, resolution=False, reference=found.reference)
    if found.feasible_all:
        assert again.n_reversed == 0
        assert all(domain.corrected_ns == 0 for domain in again.domains)
    offset = [found.domains[d].corrected_ns or 0 for d in found.domain_of.tolist()]
    for column in ("start_time_unix_nano", "end_time_unix_nano"):
        old, new = given.numbers("spans", column), moved.numbers("spans", column)
        assert new.tolist() == [t - o if t else 0 for t, o in zip(old, offset, strict=True)]
    fits = [found.domains[d] for d in found.domain_of.tolist()]
    assert attributes_of(moved, SKEW_OFFSET_NS) == [d.corrected_ns for d in fits]
    for key, side in ((SKEW_OFFSET_LEAST_NS, 0), (SKEW_OFFSET_MOST_NS, 1)):
        assert attributes_of(moved, key) == [d.offset_ns and d.offset_ns[side] for d in fits]
    twice = corrected(moved, again)
    assert attributes_of(twice, SKEW_OFFSET_NS) == attributes_of(moved, SKEW_OFFSET_NS)


@pytest.mark.compiled
@pytest.mark.parametrize(
    "file", ["synthetic/dialects/late-clock.zipkin.json", "otel-demo/otel-demo.jsonl.gz"]
)
def test_corrected_keeps_everything_else(file):
    given = table(file)
    found = solve(given, resolution=False)
    moved = corrected(given, found)
    moved.validate()
    assert moved.span_attributes.num_rows > given.span_attributes.num_rows
    for name, batch in given.batches.items():
        if name not in {"spans", "events", "span_attributes"}:
            assert getattr(moved, name).equals(batch)
    offset = np.array([d.corrected_ns or 0 for d in found.domains])[found.domain_of]
    owner = given.numbers("events", "parent_id")
    assert offset.any()
    assert (
        moved.numbers("events", "time_unix_nano")
        == given.numbers("events", "time_unix_nano") - offset[owner]
    ).all()
    assert attributes_of(moved, "http.method") == attributes_of(given, "http.method")


def test_residue_follows_its_attribute():
    """An attribute with an unknown field keeps it when rows move."""
    odd = block(9, block(1, b"k") + block(2, block(1, b"v")) + block(77, b"extra"))
    wire = resource("a", [span(1, MODERN_NS, MODERN_NS + 9)]) + resource(
        "b", [span(2, MODERN_NS - 5, MODERN_NS + 3, parent=1) + odd]
    )
    given = decode(Wire.of([wire]))
    assert given.residue.num_rows == 1
    moved = corrected(given, solve(given, resolution=False))
    moved.validate()
    (row,) = moved.numbers("residue", "row").tolist()
    keys, texts = moved.codes("span_attributes", "key")
    assert texts[int(keys[row])].as_py() == "k"
    assert values(moved.span_attributes.column("parent_id"))[row] == 1


def test_a_time_is_not_moved_out_of_reach():
    given = table_of("a@x 1000-2000; b@y 10-20 <a; c@x 5-6")
    found = solve(given, resolution=False, reference="x")
    assert corrected(given, found).numbers("spans", "start_time_unix_nano").tolist() == [
        1000,
        1000,
        5,
    ]
    with pytest.raises(TraceError, match="before 1970"):
        corrected(given, solve(given, resolution=False, reference="y"))


def test_cycles_are_written_in_the_notation():
    """Three hosts that pass a message round: it comes back before it left, as the clocks tell."""
    given = table_of("a@x 10-10; b@y 5-60 ~a; c@y 7-7; d@z 2-30 ~c; e@z 4-4; f@x 9-90 ~e; g@x 1-1")
    (cycle,) = (found := solve(given, resolution=False, reference="x")).cycles
    assert (cycle.grade, cycle.weight_ns, cycle.domains) == ("assumed", -5, ("x", "y", "z"))
    assert cycle.constraints == (
        (Relation.LINK_START, 0, 1, -5),
        (Relation.LINK_START, 2, 3, -5),
        (Relation.LINK_START, 4, 5, 5),
    )
    assert intervals(found) == {"x": (0, 0), "y": (-109, 50), "z": (-86, 73)}  # link-end alone
    assert found.verdict is Verdict.UNKNOWN


def test_of_constraints_as_tight_the_first_is_named():
    given = table_of("a@x 10-90; b@y 5-80 <a; c@y 5-80 <a; d@x 2-70 <b; e@x 2-70 <c")
    (cycle,) = solve(given, resolution=False).cycles
    assert cycle.constraints == (
        (Relation.PARENT_START, 0, 1, -5),
        (Relation.PARENT_START, 1, 3, -3),
    )
