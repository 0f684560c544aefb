"""The routes by which a user resolves and mutes findings, and saves the mutes as a baseline."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from starlette.requests import Request
from starlette.responses import Response

from spanproof.errors import UsageError
from spanproof.findings.printable import printable
from spanproof.formats.store.disk import describe_error
from spanproof.formats.store.reader import StoreReader
from spanproof.report.known import write_baseline
from spanproof.serve.announcing import to_json
from spanproof.serve.api.parameters import read_text
from spanproof.serve.api.schemas import TEXT
from spanproof.serve.faults.findings import StoredFinding
from spanproof.serve.faults.reading import StoredFaults
from spanproof.serve.faults.states import Choice, Decision
from spanproof.serve.routing import Answer, Parameter, Route, describe_errors
from spanproof.serve.web import error_response, json_response

_CHOICES: Final[dict[str, Choice | None]] = {"resolved": "resolved", "muted": "muted", "open": None}


class DecisionRoutes:
    """Thread-safe. `on_change` gets a finding whose state a user has changed."""

    def __init__(
        self, faults: StoredFaults, reader: StoreReader, on_change: Callable[[StoredFinding], None]
    ) -> None:
        self._faults, self._reader, self._on_change = faults, reader, on_change

    def list_routes(self) -> list[Route]:
        return [
            Route(
                "/api/findings/{fingerprint}/state",
                self._set_state,
                "Resolve or mute a finding, or undo that",
                Answer("The finding in its new state.", StoredFinding),
                method="POST",
                description="A resolved finding is regressed when a span that arrives later shows "
                "it. A muted one stays muted, unless it spreads to another route or statement.",
                parameters=(
                    Parameter("fingerprint", TEXT, "That of /api/findings, or a card's id."),
                    Parameter(
                        "state",
                        TEXT | {"enum": list(_CHOICES)},
                        "open gives it the state that its requests show.",
                        is_required=True,
                    ),
                ),
                errors=describe_errors(400, 404) | {500: "It cannot be read or written."},
            ),
            Route(
                "/api/findings/baseline",
                self._write_baseline,
                "The muted findings, as a baseline for spanproof check",
                Answer("The file.", {"type": "object"}),
                errors=describe_errors(500),
            ),
        ]

    def _set_state(self, request: Request) -> Response:
        name, state = request.path_params["fingerprint"], read_text(request.query_params, "state")
        if state not in _CHOICES:
            raise UsageError("the parameter state must be resolved, muted or open")
        try:
            if (stored := self._faults.find_fault(name)) is None:
                if state == "open" and name in self._faults.decisions.read().faults:
                    self._faults.decisions.record(name, None)
                return error_response(404, f'there is no finding "{printable(name, 80)}"')
            fault, before = stored
            decision = None
            if chosen := _CHOICES[state]:
                about, position = fault.summary.description, self._reader.usage().end
                entries = fault.summary.entries
                decision = Decision(chosen, position, about.code, entries, about.origin)
            self._faults.decisions.record(self._faults.decisions.read().find_name(fault), decision)
            _fault, after = self._faults.find_fault(name) or stored
        except UsageError as error:
            return error_response(500, str(error))
        except OSError as error:
            return error_response(500, f"the state cannot be stored: {describe_error(error)}")
        if after.state != before.state:
            self._on_change(after)
        return json_response(to_json(after))

    def _write_baseline(self, _request: Request) -> Response:
        decisions = self._faults.decisions.read().faults.values()
        mutes = (one for one in decisions if one.state == "muted")
        text = write_baseline([entry for one in mutes for entry in one.entries])
        headers = {"content-disposition": 'attachment; filename="spanproof-baseline.json"'}
        return Response(text, 200, headers, "application/json")
