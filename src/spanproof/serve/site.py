"""What the HTTP port answers besides OTLP: the page, findings, status, metrics and queries."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final

from spanproof.page import assets
from spanproof.serve import prometheus
from spanproof.serve.announcing import to_json
from spanproof.serve.status import Status
from spanproof.serve.web import IMPORT_PATH, Request, Response, Site, error_response, json_response

if TYPE_CHECKING:
    from spanproof.serve.judge.findings import StoredFinding

_WITHOUT_SCRIPT: Final = "This page needs JavaScript. The findings are also at /api/findings."
_TEXT: Final = "text/plain; charset=utf-8"


class Routes:
    """`query` answers the paths of Jaeger's API, and gives None for others.

    `others` has further paths of the server's own, as regular expressions.
    """

    def __init__(
        self,
        read_status: Callable[[], Status],
        read_findings: Callable[[], list[StoredFinding]],
        query: Callable[[Request], Response | None],
        others: Mapping[str, Site] | None = None,
    ) -> None:
        self._read_status, self._read_findings, self._query = read_status, read_findings, query
        self._others = others or {}
        self._routes: dict[str, Callable[[], Response]] = {
            "/": _render_page,
            "/static/style.css": _read_style,
            **{f"/static/{path}": partial(_read_module, path) for path in assets.read_modules()},
            "/api/findings": self._list_findings,
            "/api/status": lambda: json_response(read_status()),
            "/metrics": self._render_metrics,
            "/healthz": lambda: Response(200, _TEXT, b"ok\n"),
            "/readyz": self._report_readiness,
        }

    def answer(self, request: Request) -> Response:
        path, route = request.path, self._routes.get(request.path)
        other = next((key for key in self._others if re.fullmatch(key, path)), "")
        if not (route or other):
            return self._query(request) or error_response(404, "there is nothing at this path")
        allowed = ("POST",) if path == IMPORT_PATH else ("GET", "HEAD")
        if request.method not in allowed:
            refusal = error_response(405, f"only {allowed[0]} is allowed here")
            return replace(refusal, headers=(("Allow", ", ".join(allowed)),))
        return route() if route else self._others[other](request)

    def _list_findings(self) -> Response:
        status = self._read_status()  # first, so that it promises no more than the findings hold
        findings = [to_json(finding) for finding in self._read_findings()]
        return json_response({"findings": findings, "status": status})

    def _render_metrics(self) -> Response:
        text = prometheus.render_metrics(self._read_status(), self._read_findings())
        return Response(200, prometheus.CONTENT_TYPE, text.encode())

    def _report_readiness(self) -> Response:
        if problem := self._read_status().stored.problem:
            return Response(503, _TEXT, f"{problem}\n".encode())
        return Response(200, _TEXT, b"ready\n")


def _render_page() -> Response:
    """All modules are announced at once, since a browser would find them import by import."""
    head = ['<link rel="stylesheet" href="static/style.css">']
    head += [f'<link rel="modulepreload" href="static/{path}">' for path in assets.read_modules()]
    script = f'<script type="module" src="static/{assets.ENTRY}"></script>'
    page = assets.fill_frame("spanproof", _WITHOUT_SCRIPT, "\n".join(head), script)
    return Response(200, "text/html; charset=utf-8", page.encode())


def _read_style() -> Response:
    return Response(200, "text/css; charset=utf-8", assets.read_style().encode())


def _read_module(path: str) -> Response:
    return Response(200, "text/javascript; charset=utf-8", assets.read_modules()[path].encode())
