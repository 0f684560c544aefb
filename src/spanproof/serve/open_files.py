"""`/api/files`: a file gets a temporary workspace, which answers below `/files/ID/`.

The workspaces are in a folder of the server's store. Its readers ignore that folder, and its lock
shows that whatever is there at a start was left by a server that was killed.
"""

from __future__ import annotations

import secrets
import shutil
import threading
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Final, NamedTuple, Self
from urllib.parse import quote

from starlette.requests import Request
from starlette.responses import RedirectResponse, Response
from starlette.routing import Mount, Router
from starlette.types import Receive, Scope, Send

from spanproof.errors import UsageError
from spanproof.formats.store.retention import Retention
from spanproof.page.documents.files import OpenFile, OpenFiles
from spanproof.serve.api.schemas import TEXT
from spanproof.serve.judge.options import JudgeOptions
from spanproof.serve.routing import Answer, Parameter, Route, build_router
from spanproof.serve.views.importing import route as importing
from spanproof.serve.web import error_response, json_response
from spanproof.serve.workers import Workers
from spanproof.serve.workspace import Workspace, WorkspaceOptions
from spanproof.topics.requests.codes import INCIDENT

FILES_MAX: Final = 4  # each has a checking process
FOLDER: Final = "open-files"
SAMPLE: Final = Path(__file__).with_name("sample.jsonl.gz")
_SAMPLE_NAME: Final = "sample shop"
_ID: Final = Parameter("id", TEXT)
_CLOSED: Final = "this file was closed; open it again"
_QUIET_S: Final = 0.5
_QUIET_S_PER_REQUEST: Final = 0.05  # a trace may have spans in the first and in the last


class _Entry(NamedTuple):
    file: OpenFile
    site: Router
    resources: ExitStack


class FileRoutes:
    """Thread-safe. Enter it while the server's store is locked. Leaving it closes all files."""

    def __init__(self, options: WorkspaceOptions, workers: Workers) -> None:
        self._options, self._workers = options, workers
        self._folder = options.directory.absolute() / FOLDER
        self._opening = threading.RLock()
        self._entries: dict[str, _Entry] = {}
        self._sample_id = ""
        self._is_stopping = False
        self._closed_site = _make_closed_site()
        self.mount = Mount("/files/{id}", self._enter_file)

    def __enter__(self) -> Self:
        shutil.rmtree(self._folder, ignore_errors=True)
        return self

    def __exit__(self, *_error: object) -> None:
        with self._opening:
            self._is_stopping = True
        for file_id in list(self._entries):
            self._release(file_id)
        shutil.rmtree(self._folder, ignore_errors=True)

    async def _enter_file(self, scope: Scope, receive: Receive, send: Send) -> None:
        entry = self._entries.get(scope["path_params"]["id"])
        await (entry.site if entry else self._closed_site)(scope, receive, send)

    def list_routes(self) -> list[Route]:
        opening = Route(
            "/api/files",
            lambda request: self._open(importing.read_name(request), request.state.body),
            "Open a file on its own, apart from the server's telemetry",
            Answer("It is open, and will be checked.", OpenFile),
            method="POST",
            description="It takes what /api/import takes. Until the file is closed or the server "
            "ends, the page and every path of this document answer for it alone below /files/ID.",
            parameters=[importing.NAME],
            errors=importing.ERRORS | {409: f"{FILES_MAX} files are open already."},
            pool="import",
            takes_file=True,
        )
        sample = Route(
            "/api/files/sample",
            self._open_sample,
            "Open a recording of the example shop, unless it is open",
            opening.answer,
            method="POST",
            errors={status: opening.errors[status] for status in (409, 413, 500, 503)},
            pool="import",
        )
        listing = Route(
            "/api/files", self._list, "The open files", Answer("All.", OpenFiles), pool="page"
        )
        closing = Route(
            "/api/files/{id}/close",
            self._close,
            "Close a file, and delete what was stored of it",
            Answer("The files that are still open.", OpenFiles),
            method="POST",
            parameters=[_ID],
            errors={404: "No file with this id is open."},
        )
        without_slash = Route(
            "/files/{id}",
            lambda request: _redirect(f"./{quote(request.path_params['id'], safe='')}/"),
            "",
            Answer("", TEXT, can_be_html=True),
            parameters=[_ID],
            ignores_unknown=True,
            pool="page",
        )
        return [opening, sample, listing, closing, without_slash]

    def _list(self, _request: Request) -> Response:
        return json_response(OpenFiles([entry.file for entry in list(self._entries.values())]))

    def _open_sample(self, _request: Request) -> Response:
        with self._opening:
            if entry := self._entries.get(self._sample_id):
                return json_response(entry.file)
            self._sample_id = _make_id()
            return self._open(_SAMPLE_NAME, SAMPLE.read_bytes(), self._sample_id)

    def _open(self, name: str, content: bytes, file_id: str = "") -> Response:
        with self._opening:
            if self._is_stopping:
                return error_response(503, "the server is stopping")
            converted = importing.convert(name, content, self._options.limits, self._workers)
            if isinstance(converted, Response):
                return converted
            if len(self._entries) >= FILES_MAX:  # only now: a bad file is no reason to close one
                return error_response(409, f"{FILES_MAX} files are open already; close one first")
            try:
                return self._add(
                    OpenFile(file_id or _make_id(), name, converted.summary), converted
                )
            except UsageError as error:
                return error_response(503, error.message)

    def _add(self, file: OpenFile, converted: importing.Converted) -> Response:
        judging, directory = self._options.judging, self._folder / file.id
        options = replace(
            self._options,
            directory=directory,
            retention=Retention(),
            mutes=None,
            judging=judging and _adapt_to_file(judging, len(converted.requests)),
        )
        with ExitStack() as stack:
            stack.callback(shutil.rmtree, directory, ignore_errors=True)
            workspace = stack.enter_context(Workspace(options, "file", self._workers))
            stack.enter_context(workspace.kept_checked())
            if stop := workspace.imports.store(file.name, converted):
                return error_response(503, f"the file was {stop[1].message}")
            site = build_router(workspace.list_routes(self.list_routes()))
            self._entries[file.id] = _Entry(file, site, stack.pop_all())
        return json_response(file)

    def _close(self, request: Request) -> Response:
        if not self._release(request.path_params["id"]):
            return error_response(404, "no file with this id is open")
        return self._list(request)

    def _release(self, file_id: str) -> bool:
        """Return whether it was open."""
        if entry := self._entries.pop(file_id, None):
            entry.resources.close()
        return entry is not None


def _make_id() -> str:
    """Random, so that an old address never shows another file."""
    return secrets.token_hex(6)


def _adapt_to_file(judging: JudgeOptions, n_requests: int) -> JudgeOptions:
    """A file arrives at once, so no trace is worth waiting for, and no incident begins in it."""
    quiet, known = _QUIET_S + n_requests * _QUIET_S_PER_REQUEST, judging.plan.known
    plan = replace(judging.plan, known=known._replace(codes=known.codes | {INCIDENT}))
    plan = replace(plan, project=None)  # its lines may be those of other code
    return replace(judging, plan=plan, quiet=quiet, rootless=quiet)


def _make_closed_site() -> Router:
    page = Route(
        "/",
        lambda _request: _redirect("../../?closed"),
        "",
        Answer("", TEXT, can_be_html=True),
        ignores_unknown=True,
        pool="page",
    )
    other = replace(
        page,
        path="/{rest:path}",
        handler=lambda _request: error_response(404, _CLOSED),
        answer=Answer("", None),
    )
    return build_router([page, other, replace(other, method="POST")])


def _redirect(location: str) -> Response:
    """`location` is relative, so that it also holds behind a proxy that adds a prefix."""
    return RedirectResponse(location, 302)
