"""What the HTTP port answers besides OTLP: the page, findings, status, metrics and queries."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import cache
from importlib.resources import files
from typing import TYPE_CHECKING, Final

from jinja2 import Environment, StrictUndefined, Template

from spanproof.findings.durations import moment, plural
from spanproof.serve import prometheus
from spanproof.serve.announcing import to_json
from spanproof.serve.status import Status
from spanproof.serve.web import Request, Response, Site, error_response, json_response

if TYPE_CHECKING:
    from spanproof.serve.judge.findings import StoredFinding

FINDINGS_SHOWN: Final = 200
_TEXT: Final = "text/plain; charset=utf-8"


class Routes:
    """`query` answers the paths of Jaeger's API, and gives None for others.

    `others` has further paths of the server's own, which take parameters.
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
            "/": self._render_page,
            "/style.css": _read_style,
            "/api/findings": self._list_findings,
            "/api/status": lambda: json_response(read_status()),
            "/metrics": self._render_metrics,
            "/healthz": lambda: Response(200, _TEXT, b"ok\n"),
            "/readyz": self._report_readiness,
        }

    def answer(self, request: Request) -> Response:
        route = self._routes.get(request.path)
        if route is None and request.path not in self._others:
            return self._query(request) or error_response(404, "there is nothing at this path")
        if request.method not in ("GET", "HEAD"):
            refusal = error_response(405, "only GET is allowed here")
            return Response(405, refusal.content_type, refusal.body, (("Allow", "GET, HEAD"),))
        return route() if route else self._others[request.path](request)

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

    def _render_page(self) -> Response:
        status, findings = self._read_status(), self._read_findings()
        causes = [finding for finding in findings if not finding.explained]
        page = _load_template().render(
            status=status,
            findings=causes[:FINDINGS_SHOWN],
            n_findings=len(causes),
            n_explained=len(findings) - len(causes),
        )
        return Response(200, "text/html; charset=utf-8", page.encode())


@cache
def _load_template() -> Template:
    environment = Environment(
        autoescape=True, undefined=StrictUndefined, trim_blocks=True, lstrip_blocks=True
    )
    environment.filters["plural"] = plural
    environment.filters["moment"] = lambda ns: moment(ns - ns % 10**9)
    return environment.from_string((files(__package__) / "page.html.j2").read_text("utf-8"))


def _read_style() -> Response:
    """The style of the HTML report."""
    style = (files("spanproof.report") / "markup" / "page.css").read_bytes()
    return Response(200, "text/css; charset=utf-8", style)
