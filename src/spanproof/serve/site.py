"""The routes of the page's files, the findings, the status, the metrics and the health checks."""

from __future__ import annotations

import time
from collections.abc import Callable
from hashlib import blake2b
from typing import Final

from msgspec.structs import replace
from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response

from spanproof.errors import UsageError
from spanproof.page import assets
from spanproof.page.documents.findings import Findings
from spanproof.serve import prometheus
from spanproof.serve.announcing import to_json
from spanproof.serve.api.schemas import TEXT, object_of
from spanproof.serve.faults.findings import StoredFinding
from spanproof.serve.routing import Answer, Parameter, Route
from spanproof.serve.status import Status
from spanproof.serve.web import error_response, json_response

_WITHOUT_SCRIPT: Final = "This page needs JavaScript. The findings are also at /api/findings."
# The status tests whether the findings can be read, but less often if that takes long.
_QUICK_S: Final = 0.02
_PAUSE_PER_TEST: Final = 20


def list_page_routes() -> list[Route]:
    html = Answer("", TEXT, "text/html", can_be_html=True)
    return [
        Route("/", _render_page, "", html, ignores_unknown=True, pool="page"),
        Route(
            "/static/{name:path}",
            _read_file,
            "",
            Answer("", None),
            parameters=[Parameter("name", TEXT)],
            ignores_unknown=True,
            pool="page",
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
            Route(
                "/api/findings",
                self._list_findings,
                "The findings, worst first",
                Answer("All.", object_of({"findings": list[StoredFinding], "status": Status})),
            ),
            Route(
                "/api/view/findings",
                lambda _request: json_response(self._describe_findings(self._read_status())),
                "The findings, with pictures and advice",
                Answer("The worst first.", Findings),
                pool="page",
            ),
            Route(
                "/api/status",
                self._report_status,
                "What was received, stored and checked",
                Answer("The state.", Status),
                pool="page",
            ),
            Route(
                "/metrics",
                self._render_metrics,
                "Metrics",
                Answer("Prometheus's text format.", TEXT, "text/plain"),
            ),
            Route(
                "/healthz",
                lambda _request: PlainTextResponse("ok\n"),
                "Whether the server runs",
                Answer("It runs.", TEXT, "text/plain"),
                pool="probe",
            ),
            Route(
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
        return Response(text, media_type=prometheus.CONTENT_TYPE)

    def _report_readiness(self, _request: Request) -> Response:
        if problem := self._read_status().stored.problem:
            return PlainTextResponse(f"{problem}\n", 503)
        return PlainTextResponse("ready\n")


def _render_page(request: Request) -> Response:
    head = '<link rel="stylesheet" href="static/style.css">'
    script = '<script type="module" src="static/page.js"></script>'
    page = assets.fill_frame("spanproof", _WITHOUT_SCRIPT, head, script)
    return _send_unless_known(request, "text/html", page)


def _read_file(request: Request) -> Response:
    """The page's style and script are put together in memory, so StaticFiles cannot serve them."""
    name = request.path_params["name"]
    if name == "style.css":
        return _send_unless_known(request, "text/css", assets.read_style())
    script = assets.join_modules() if name == "page.js" else assets.read_modules().get(name)
    if script is None:
        return error_response(404, "there is nothing at this path")
    return _send_unless_known(request, "text/javascript", script)


def _send_unless_known(request: Request, media_type: str, text: str) -> Response:
    """Source: RFC 9110, sections 13.1.2 (If-None-Match) and 15.4.5 (304)."""
    tag = f'"{blake2b(text.encode(), digest_size=12).hexdigest()}"'
    headers = {"etag": f"W/{tag}", "cache-control": "no-cache"}  # weak: also for the compressed one
    known = request.headers.get("if-none-match", "")
    if tag in known or known == "*":
        return Response(None, 304, headers | {"vary": "Accept-Encoding"})
    return Response(text, 200, headers, media_type)
