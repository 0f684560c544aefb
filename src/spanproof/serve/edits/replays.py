"""What an edit did to a race. No request shows that, but the replay that follows it does."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from spanproof.findings.faults import NamedFinding
from spanproof.findings.printable import printable
from spanproof.order.names import Names
from spanproof.page.documents.findings import Change
from spanproof.recording import Recording
from spanproof.serve.edits.measuring import hash_line
from spanproof.serve.edits.records import Case, Outcome, Request, RouteState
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
        if record.proof:
            code, key = record.proof.code, record.proof.key
        elif record.decided:
            code, key = record.decided[:2]
        else:
            continue
        sign, route = hash_line(f"{code} {service} {key}"), printable(record.route)
        name, old = database.find_signed(sign) or (faults.get(sign, ""), None)
        outcome = Outcome()
        if record.decided:
            outcome = Outcome(*record.decided[2:])
        elif sign in accepted:
            outcome = Outcome(
                "ignored", f"by the comment at {printable(str(accepted[sign].source))}"
            )
        elif old and old.outcome.change == "replaced":  # by a milder proof that came sooner
            outcome = Outcome("same", "the edit did not remove it")
        elif old and old.is_settled:
            is_elsewhere = route not in old.cases
            how = (
                "another route reaches the same write" if is_elsewhere else "it has occurred again"
            )
            outcome = Outcome("back", how)
        elif old and record.version > old.newest.request.version:
            outcome = Outcome("same", "the edit did not remove it")
        request = Request(route, route, 0, False, 0, 0, record.version, {}, {})
        cases = {route: Case(request, signature=frozenset({sign}))}
        cases = old.cases if old and record.decided else cases
        state = RouteState(cases, {}, outcome, record.version, position if outcome.change else 0)
        database.store_route_state(name, route, state, 1)
        if old and outcome.change:
            yield name, outcome.change


def _sign(finding: NamedFinding) -> int:
    return hash_line(f"{finding.code} {finding.identity}")
