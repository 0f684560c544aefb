"""The routes of the page's files, the findings, the status, the metrics and the health checks."""

from __future__ import annotations

import time
from collections.abc import Callable
from functools import partial
from typing import Final

from msgspec.structs import replace

from spanproof.errors import UsageError
from spanproof.page import assets
from spanproof.page.documents.findings import Findings
from spanproof.serve import prometheus
from spanproof.serve.announcing import to_json
from spanproof.serve.api.schemas import (
    TEXT,
    object_of,
)
from spanproof.serve.faults.findings import StoredFinding
from spanproof.serve.routing import (
    Answer,
    Route,
)
from spanproof.serve.status import Status
from spanproof.serve.web import Request, Response, json_response

_WITHOUT_SCRIPT: Final = "This page needs JavaScript. The findings are also at /api/findings."
_TEXT: Final = "text/plain; charset=utf-8"
# The status tests whether the findings can be read, but less often if that takes long.
_QUICK_S: Final = 0.02
_PAUSE_PER_TEST: Final = 20


# Released routes that ignore unknown parameters, such as those that defeat a cache.
_route = partial(Route, unknown_parameters="ignored")


def list_page_routes() -> list[Route]:
    html = Answer("", TEXT, "text/html", can_be_html=True)
    files: dict[str, Callable[[Request], Response]] = {
        "style.css": _read_style,
        "page.js": _read_script,
    }
    files |= {path: partial(_read_module, path) for path in assets.read_modules()}
    return [
        _route("/", _render_page, "", html, pool="page"),
        *(
            _route(f"/static/{path}", read, "", Answer("", None), pool="page")
            for path, read in files.items()
        ),
    ]


class StateRoutes:
    """Thread-safe, if its functions are."""

    def __init__(
        self,
        read_status: Callable[[], Status],
        read_findings: Callable[[], list[StoredFinding]],
        describe_findings: Callable[[Status], Findings],
    ) -> None:
        self._read_status, self._read_findings = read_status, read_findings
        self._describe_findings = describe_findings
        self._findings_failure: dict[str, str] = {}
        self._next_test = 0.0

    def list_routes(self) -> list[Route]:
        return [
            _route(
                "/api/findings",
                self._list_findings,
                "The findings, worst first",
                Answer("All.", object_of({"findings": list[StoredFinding], "status": Status})),
            ),
            _route(
                "/api/view/findings",
                lambda _request: json_response(self._describe_findings(self._read_status())),
                "The findings, with pictures and advice",
                Answer("The worst first.", Findings),
                pool="page",
            ),
            _route(
                "/api/status",
                self._report_status,
                "What was received, stored and checked",
                Answer("The state.", Status),
                pool="page",
            ),
            _route(
                "/metrics",
                self._render_metrics,
                "Metrics",
                Answer("Prometheus's text format.", TEXT, "text/plain"),
            ),
            _route(
                "/healthz",
                lambda _request: Response(200, _TEXT, b"ok\n"),
                "Whether the server runs",
                Answer("It runs.", TEXT, "text/plain"),
                pool="probe",
            ),
            _route(
                "/readyz",
                self._report_readiness,
                "Whether the server can store",
                Answer("It can store.", TEXT, "text/plain"),
                errors={503: Answer("Why it cannot store.", TEXT, "text/plain")},
                pool="probe",
            ),
        ]

    def _list_findings(self, _request: Request) -> Response:
        status = self._read_status()  # first, so that it promises no more than the findings hold
        findings = [to_json(finding) for finding in self._read_findings()]
        return json_response({"findings": findings, "status": status})

    def _try_findings(self) -> list[StoredFinding] | None:
        """None if they cannot be read; the cause is kept."""
        started, findings, failure = time.monotonic(), None, {}
        try:
            findings = self._read_findings()
        except (UsageError, OSError) as error:
            failure["findings"] = str(error)
        self._findings_failure = failure
        self._next_test = started + (time.monotonic() - started - _QUICK_S) * _PAUSE_PER_TEST
        return findings

    def _add_failure(self, status: Status) -> Status:
        return replace(status, failures=status.failures | self._findings_failure)

    def _report_status(self, _request: Request) -> Response:
        if time.monotonic() >= self._next_test:
            self._try_findings()
        return json_response(self._add_failure(self._read_status()))

    def _render_metrics(self, _request: Request) -> Response:
        status, findings = self._read_status(), self._try_findings()
        text = prometheus.render_metrics(self._add_failure(status), findings)
        return Response(200, prometheus.CONTENT_TYPE, text.encode())

    def _report_readiness(self, _request: Request) -> Response:
        if problem := self._read_status().stored.problem:
            return Response(503, _TEXT, f"{problem}\n".encode())
        return Response(200, _TEXT, b"ready\n")


def _render_page(_request: Request) -> Response:
    head = '<link rel="stylesheet" href="static/style.css">'
    script = '<script type="module" src="static/page.js"></script>'
    page = assets.fill_frame("spanproof", _WITHOUT_SCRIPT, head, script)
    return _make_static("text/html", page)


def _read_style(_request: Request) -> Response:
    return _make_static("text/css", assets.read_style())


def _read_script(_request: Request) -> Response:
    return _make_static("text/javascript", assets.join_modules())


def _read_module(path: str, _request: Request) -> Response:
    return _make_static("text/javascript", assets.read_modules()[path])


def _make_static(media_type: str, text: str) -> Response:
    return Response(200, f"{media_type}; charset=utf-8", text.encode(), is_static=True)
