"""Findings about times that no offsets explain: impossible ones, and dropped assumptions."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final

import numpy as np

from spanproof.arrays import Integers
from spanproof.findings import Finding, Harm
from spanproof.findings.durations import duration, plural
from spanproof.findings.harm import Impact
from spanproof.findings.lists import keep_first
from spanproof.findings.templates import CASES, Sums, Template
from spanproof.order.clocks import of_one_process
from spanproof.order.relations import DEFINITE, Relation
from spanproof.order.skew import Constraint, Step
from spanproof.order.skew.habits import outlasting_ns, start_outside
from spanproof.order.skew.reconciling import Conflict
from spanproof.order.vouched import SERVICE_CLOCK
from spanproof.topics.clocks import sentences
from spanproof.topics.clocks.evidence import cycle_data, step_data
from spanproof.topics.clocks.scene import Scene

IMPOSSIBLE: Final = "skew.impossible"
CONTRADICTION: Final = "skew.contradiction"
_NAMED_MAX: Final = 4


def one_clock(scene: Scene, row: int, step: Step | None, n: int) -> Finding:
    """A definite edge that one clock timed backwards; `step` would explain all `n` of them."""
    edge, found = scene.edge(row), scene.found
    clock = scene.clocks.names[found.source[row]]
    local = (
        edge.kind is Relation.PARENT_START
        and of_one_process(found.identity, np.array([edge.effect]))[0]
    )
    name = found.identity.table.spans.column("name")[edge.effect].as_py()
    details = ["One process timed both, so no clock offset or drift explains this."] * bool(local)
    evidence = {}
    if step is not None and step.domain == clock:
        what = "it" if n == 1 else f"all {n:,}"
        details.append(f"One {sentences.stepped(step, what)}.")
        evidence["step"] = step_data(step)
    return scene.single(
        IMPOSSIBLE,
        row,
        f"{scene.early(row)}, on one clock ({clock})",
        evidence,
        details=tuple(details),
        advice=f"check how the instrumentation sets the start and the parent of {name}"
        * bool(local),
    )


def code_of(conflict: Conflict) -> str:
    """Impossible is what definite edges prove, whatever drift does."""
    proof = conflict.cycle
    assert proof is not None
    never = conflict.proof or (proof.grade == DEFINITE and proof.gone_with_drift is False)
    return IMPOSSIBLE if never else CONTRADICTION


def cycle(scene: Scene, conflict: Conflict, rows: Integers) -> Finding:
    """Constraints round two clocks or more that no offsets meet."""
    proof, step, code = conflict.cycle, conflict.step, code_of(conflict)
    assert proof is not None
    trust = scene.vouched.trust
    named = scene.name_clocks(proof)
    message = sentences.no_fit(named)
    details, advice = [f"{sentences.why_not(named, scene.names, trust)}."], ""
    evidence: dict[str, Any] = {"violations": scene.by_kind(rows)}
    if conflict.proof:
        details = [f"{scene.early(conflict.proof[0])}, on one clock."]
    else:
        evidence = cycle_data(proof, scene.names) | evidence
    if code == CONTRADICTION:
        kinds = [kind.label for kind in sentences.assumed_kinds(proof.constraints, trust)]
        drifts = proof.gone_with_drift is not False
        evidence["assumes"] = kinds + [sentences.NO_DRIFT] * drifts
        message += f", unless {sentences.unless(evidence['assumes'])}"
        advice = sentences.settle(kinds, drifts=drifts)
        ends = [scene.clocks.of[edge.cause] for edge in proof.constraints]
        if bare := [scene.clocks.names[end] for end in ends if scene.clocks.assumed[end]]:
            details.append(
                f"Or {sentences.either(bare)} runs on several machines; its spans name no host."
            )
    if step is not None:
        evidence["step"] = step_data(step)
        whose = dict(zip(proof.domains, named.domains, strict=True)).get(step.domain, step.domain)
        message += f"; one {sentences.stepped(replace(step, domain=whose), scene.effects(rows))}"
        details.insert(0, sentences.when(step))
        clocks = sentences.either([one.domain for one in (step, *step.also)])
        advice = f"look for a step in the NTP log of {clocks}"
    more = {"details": tuple(details), "advice": advice}
    if conflict.proof:
        return scene.single(code, conflict.proof[0], message, evidence, **more)
    services = sorted({scene.names.service(edge.cause) for edge in proof.constraints})
    return scene.several(
        code, proof.constraints, message, evidence, subject=" ".join(services), **more
    )


def assumed(scene: Scene, rows: Integers) -> Finding:
    """Servers of one service that end late, or links that point forward."""
    found = scene.found
    if found.kind[rows[0]] == Relation.LINK_START:
        return _linked_later(scene, rows)
    by = -found.face_ns[rows]
    sure = outlasting_ns(found, rows)
    # Where the clocks differ, only durations say how late.
    inner = (found.source[rows] == found.target[rows]).all()
    in_step = inner or not start_outside(found, rows).any()
    by = by if in_step else np.maximum(sure, 0)
    row = int(rows[by.argmax()])
    edge = scene.edge(row)
    server, n = scene.service(edge.cause), found.count(rows)
    most_ns = int(by.max())
    many = f"of {server} end after the calls that they answer, by up to {duration(most_ns)}"
    message = f"{n:,} spans {many}"
    if n == 1:
        message = f"1 span of {server} ends after the call that it answers, by {duration(most_ns)}"
    trusted = bool(found.definite[row])
    edges = [edge]
    evidence: dict[str, Any] = {
        "violations": scene.by_kind(rows),
        "early_ns": most_ns,
        "services": [server],
    }
    if found.source[row] != found.target[row]:  # the proof: a call's two edges, whatever the offset
        start = found.identity.table.numbers("spans", "start_time_unix_nano")
        longest = scene.edge(int(rows[sure.argmax()]))
        slack = start[longest.cause] + found.resolution[longest.cause] - start[longest.effect]
        if sure.max() > 0:
            edges = [
                Constraint(Relation.PARENT_START, longest.effect, longest.cause, int(slack)),
                longest,
            ]
            evidence |= {
                "grade": DEFINITE if trusted else "assumed",
                "weight_ns": int(slack) + longest.slack_ns,
                "drift": {"explains": False},
            }
    clocks = [scene.clocks.names[scene.clocks.of[one.cause]] for one in edges]
    evidence["clocks"] = list(dict.fromkeys(clocks))
    call = f"{scene.names(edges[-1].effect)} → {scene.names(edges[-1].cause)}"
    meaning, advice = "No clock offset changes how long they last.", ""
    if not trusted:
        evidence["assumes"] = [Relation.SYNC_END.label]
        meaning = (
            "This is harmless if the span is closed after the response, as in many frameworks."
        )
        advice = 'to accept it, set distrust = ["sync-end"] under [check] in spanproof.toml'
    return scene.several(
        IMPOSSIBLE if trusted else CONTRADICTION,
        edges,
        message,
        evidence,
        details=(f"{call}. {meaning}",),
        advice=advice,
        subject=f"{server} ends late",
        template=Template(f"{CASES:,} spans {many}", Sums(n), (most_ns,)),
    )


def _linked_later(scene: Scene, rows: Integers) -> Finding:
    row, n = scene.worst(rows), scene.found.count(rows)
    edge, label = scene.edge(row), Relation.LINK_START.label
    service = scene.service(edge.effect)
    early_ns = scene.early_ns(row)
    many = f"of {service} start before spans that they link to, by up to {duration(early_ns)}"
    one = f"of {service} starts before the span that it links to, by {duration(early_ns)}"
    return scene.single(
        CONTRADICTION,
        row,
        f"{plural(n, 'span')} {one if n == 1 else many}",
        {"violations": scene.by_kind(rows), "assumes": [label]},
        details=(
            (
                f"{scene.names(edge.effect)} links to {scene.names(edge.cause)}. Does {service} "
                "add links while a span runs? Then this is harmless."
            ),
        ),
        advice=sentences.settle([label]),
        subject=f"{service} links late",
        template=Template(f"{CASES:,} spans {many}", Sums(n), (early_ns,)),
    )


def shared(scene: Scene, conflict: Conflict, rows: Integers) -> Finding:
    """Names that are not one clock each. `rows` are violated; distrusted names have no proof."""
    names = [scene.clocks.names[domain] for domain in conflict.domains]
    who = sentences.either(keep_first(names, _NAMED_MAX, "others"))
    if conflict.cycle is not None:
        edges = list(conflict.cycle.constraints)
    else:
        edges = [scene.edge(row) for row in conflict.proof or [scene.worst(rows)]]
    evidence: dict[str, Any] = {
        "names": names,
        "violations": scene.by_kind(rows),
        "weight_ns": sum(edge.slack_ns for edge in edges),
        "clocks": [scene.clocks.names[scene.clocks.of[edge.cause]] for edge in edges],
        "assumes": [SERVICE_CLOCK],
    }
    details = []
    if rows.size:
        worst = scene.early(scene.worst(rows))
        details.append(
            f"Those machines' clocks can explain {scene.effects(rows)}; the worst: {worst}."
        )
    expected = scene.vouched.service_clock is False
    if expected:
        message = f"{who} runs on machines whose clocks differ, and its spans name no host"
    else:
        message = f"the times of {who} conflict, unless several machines share that service name"
        details.append(
            "With one clock per service name, the timestamps conflict by "
            f"{duration(-evidence['weight_ns'])}. A stepped clock would look the same."
        )
    unnamed = any(scene.found.identity.unnamed_program[edge.cause] >= 0 for edge in edges)
    finding = scene.several(
        "skew.shared_name",
        edges,
        message,
        evidence,
        details=tuple(details),
        advice="give each program a name of its own with OTEL_SERVICE_NAME" if unnamed else "",
        subject=" ".join(sorted(names)),
    )
    return replace(finding, impact=Impact(Harm.MINOR)) if expected else finding
