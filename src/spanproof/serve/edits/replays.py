"""What an edit did to a race. No request shows that, but the replay that follows it does."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from spanproof.findings.faults import NamedFinding
from spanproof.findings.printable import printable
from spanproof.findings.replays import Record
from spanproof.order.names import Names
from spanproof.page.documents.findings import Change
from spanproof.recording import Recording
from spanproof.serve.edits import remarks
from spanproof.serve.edits.measuring import hash_line
from spanproof.serve.edits.records import BACK, Case, Outcome, Request, RouteState
from spanproof.serve.faults.database import Database
from spanproof.serve.judge.checking import Answer
from spanproof.topics.replays.records import list_records


def follow_replays(
    database: Database, recording: Recording, positions: Mapping[str, int], answer: Answer
) -> Iterator[tuple[str, Change]]:
    """Store the states that these new traces decide, and yield each fault with its change."""
    faults = {_sign(fault.example): fault.id for fault in answer.faults}
    accepted = {_sign(finding): finding for finding in answer.accepted}
    for row, service, record, _format in list_records(recording):
        position = positions.get(Names(recording.spans).id_of(row, "trace_id"))
        if position is None or record is None:
            continue
        if (race := _identify_race(record)) is None:
            continue
        code, key = race
        sign, route = hash_line(f"{code} {service} {key}"), printable(record.route)
        name, old = database.find_signed(sign) or (faults.get(sign, ""), None)
        outcome = _judge_record(record, route, old, accepted.get(sign))
        if old and record.decided:  # a decision is no new case
            cases = old.cases
        else:
            cases = {route: _make_case(route, record.version, sign)}
        state = RouteState(cases, {}, outcome, record.version, position if outcome.change else 0)
        database.store_route_state(name, route, state, 1)
        if old and outcome.change:
            yield name, outcome.change


def _identify_race(record: Record) -> tuple[str, str] | None:
    """Return the code and the key of the race that the record proves or decides, if any."""
    if record.proof:
        return record.proof.code, record.proof.key
    if record.decided:
        code, key, _verdict, _reason = record.decided
        return code, key
    return None


def _judge_record(
    record: Record, route: str, old: RouteState | None, accepted: NamedFinding | None
) -> Outcome:
    """Return what a decision or a proof means for a race whose state was `old`."""
    if record.decided:
        _code, _key, verdict, reason = record.decided
        return Outcome(verdict, reason)
    if accepted:
        return remarks.describe_comment(accepted)
    if old is None:
        return Outcome()  # the race is new
    if old.outcome.change == "replaced":  # by a milder proof that came sooner
        return remarks.UNCHANGED
    if old.is_settled:
        return BACK if route in old.cases else remarks.BACK_IN_OTHER_ROUTE
    is_newer_code = record.version > old.newest.request.version
    return remarks.UNCHANGED if is_newer_code else Outcome()


def _make_case(route: str, version: int, sign: int) -> Case:
    """Return the case of a race. It has no figures, since no request is compared with it."""
    request = Request(
        name=route,
        route=route,
        status=0,
        has_failed=False,
        duration_ns=0,
        n_queries=0,
        version=version,
        calls={},
        rows={},
    )
    return Case(request, signature=frozenset({sign}))


def _sign(finding: NamedFinding) -> int:
    return hash_line(f"{finding.code} {finding.identity}")
