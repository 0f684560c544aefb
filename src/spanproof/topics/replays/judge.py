"""Makes findings of the races that `dev --races` has proven, and says what it has not tried.

One stale write is one finding. It has the worst proof of the newest code.
"""

from __future__ import annotations

from collections.abc import Iterator
from operator import add
from typing import Final, NamedTuple

from spanproof.findings import Finding, Harm, Judgement
from spanproof.findings.durations import plural
from spanproof.findings.frames import CodeFrame
from spanproof.findings.harm import Impact
from spanproof.findings.races import BY_HARM, HARMLESS, count_hidden, name_copy
from spanproof.findings.replays import FORMAT, Extent, Proof, Record, Row, describe_skip
from spanproof.probe.files import APPLICATION, find_installed, rank_file
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect
from spanproof.topics.replays.codes import CODES
from spanproof.topics.replays.records import Stored, list_records

_REASONS_MAX: Final = 12


class _Found(NamedTuple):
    proof: Proof
    service: str
    position: int


def analyse(limit: int | None) -> Steps[Judgement]:
    stored: list[Stored] = yield from collect(_read_part, add)
    best: dict[tuple[str, str, bool], tuple[tuple[int, int], _Found]] = {}
    skipped: dict[tuple[str, Extent], dict[str, None]] = {}
    proofs = [one.record.proof for one in stored if one.record and one.record.proof]
    proven = {route for proof in proofs for route in proof.routes}
    for position, service, record, number in _drop_replaced(stored):
        if number != FORMAT:
            reason = f"its record has format {number}, which needs a later version of spanproof"
            skipped.setdefault((reason, ""), {})["a replay"] = None
        elif record is None:
            skipped.setdefault(("its record cannot be read", ""), {})["a replay"] = None
        elif record.skipped:
            extent: Extent = "part" if record.route in proven else record.extent
            skipped.setdefault((record.skipped, extent), {})[record.route] = None
        elif proof := record.proof:
            rank = record.version, -BY_HARM.index(proof.code)
            key = service, proof.key, proof.code == HARMLESS
            if key not in best or rank >= best[key][0]:
                best[key] = rank, _Found(proof, service, position)
    # What is left of a race after its fix does not replace it, or no report would list the fix.
    found = [
        one
        for (service, write, _is_harmless), (rank, one) in best.items()
        if rank >= best.get((service, write, False), (rank,))[0]
    ]
    found.sort(key=lambda one: BY_HARM.index(one.proof.code))
    findings = [_describe(*one) for one in found]
    covered = _add_up_totals([one.record for one in stored if one.record])
    lacking = "; ".join(_list_gaps(skipped))
    if not stored:
        lacking = "no request was raced; record with `spanproof dev --races`"
    covered = {"spans": len(stored), **covered}
    return Judgement.of("replay", findings, limit, covered=covered, lacking=lacking)


def _add_up_totals(records: list[Record]) -> dict[str, int]:
    names = "raced_requests", "raced_pairs", "schedules"
    tried = [record.tried for record in records if record.tried]
    totals: dict[str, int] = dict(zip(names, map(sum, zip(*tried, strict=True)), strict=False))
    if n_limited := sum(record.n_limited for record in records):
        totals["limited_routes"] = n_limited
    return totals


def _drop_replaced(stored: list[Stored]) -> list[Stored]:
    """Return them in order, without the proofs that were replaced before any edit."""
    kept, replaced = [], set()
    for one in sorted(stored, key=lambda one: one.row, reverse=True):
        record = one.record or Record()
        if record.decided and record.decided[2] == "replaced":
            replaced.add((one.service, record.version, *record.decided[:2]))
        proof = record.proof
        if not proof or (one.service, record.version, proof.code, proof.key) not in replaced:
            kept.append(one)
    return kept[::-1]


def _read_part(part: Recording) -> list[Stored]:
    """With positions in place of rows."""
    return [one._replace(row=int(part.positions[one.row])) for one in list_records(part)]


def _list_gaps(skipped: dict[tuple[str, Extent], dict[str, None]]) -> Iterator[str]:
    for (reason, extent), routes in [*skipped.items()][:_REASONS_MAX]:
        yield describe_skip([*filter(None, routes)], extent, reason)
    if n := sum(map(len, [*skipped.values()][_REASONS_MAX:])):
        yield f"not fully raced for other reasons: {plural(n, 'more route')}"


def _describe(proof: Proof, service: str, position: int) -> Finding:
    first, second = proof.requests
    who = f"A and B are both {first}" if first == second else f"A is {first}, and B is {second}"
    steps = (f"{n}. {_describe_row(row)}" for n, row in enumerate(proof.schedule, 1))
    details = (
        f"{who}. This schedule showed it twice, on {name_copy(proof.database)}:",
        *steps,
        *([f"({count_hidden(proof.n_hidden)}; --json has all)"] if proof.n_hidden else []),
        *proof.outcomes,
        *proof.notes,
    )
    labels = {"read": "reads what the other request then changes", "write": "writes"}
    if proof.is_before_lock:
        labels["read"] = "reads before it takes the lock"
    rows = [row for row in proof.schedule if row.role and row.path]
    frames = [
        CodeFrame(row.path, row.line, row.function, f"{row.request} {labels[row.role]}")
        for row in rows
    ]
    own = [frame for frame in frames if rank_file(frame.path) <= APPLICATION] or frames
    blamed = own[:1] if proof.is_at_read else own[-1:]
    frames += (CodeFrame(*row.inner, f"sends that {row.role}") for row in rows if row.inner)
    if proof.handler:
        view = CodeFrame(*proof.handler, "its view", is_caller=True)
        if not blamed or rank_file(view.path) < rank_file(blamed[0].path):  # a generic view writes
            blamed = [view := CodeFrame(*proof.handler, label="its view")]
        frames.append(view)
    evidence = {
        "service": service,
        "operation": proof.routes[0],
        "partner": proof.routes[1],
        "kind": proof.kind,
        "summary": proof.summary,
        "gist": proof.gist,
        "database": proof.database,
        "table": proof.table,
        "requests": [first, second],
        "request": {"trace_id": proof.trace_id, "span_id": proof.span_id},
        "schedule": [*map(_export_row, proof.schedule)],
        **({"all_steps": [*map(_export_row, proof.steps)]} if proof.steps else {}),
        "regression_test": proof.test,
    }
    return Finding.of(
        CODES,
        proof.code,
        proof.message,
        (position,),
        evidence,
        details=details,
        advice=proof.advice,
        subject=f"{service} {proof.key}",
        identity=f"{service} {proof.key}",
        source=blamed[0].place if blamed else None,
        frames=tuple(frames),
        place=service,
        impact=Impact(
            Harm.MINOR if CODES[proof.code].harm is Harm.MINOR else None, revision=proof.revision
        ),
    )


def _describe_row(row: Row) -> str:
    step = f"{row.request}: {row.text}"
    return f"{step} at {_shorten(row.path)}:{row.line}" if row.path else step


def _export_row(row: Row) -> dict[str, object]:
    fields = {key: getattr(row, key) for key in ("request", "text", "path", "line", "role")}
    return (
        fields | {"sent_by": {"path": row.inner[0], "line": row.inner[1]}} if row.inner else fields
    )


def _shorten(path: str) -> str:
    return find_installed(path) or path
