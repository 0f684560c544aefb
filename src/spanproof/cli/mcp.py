"""`spanproof mcp`: findings for coding assistants, by the Model Context Protocol."""

from __future__ import annotations

import argparse
import os
import signal
import sys
from dataclasses import replace
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Final

from spanproof.cli import usage
from spanproof.cli.serve_options import TOKEN_VARIABLE
from spanproof.cli.terminal import complain

if TYPE_CHECKING:
    from spanproof.guards.urls import Remote
    from spanproof.mcp.tools import Tools

_EPILOG: Final = f"""\
An editor or assistant starts this command, and talks to it on its standard streams; docs/mcp.md \
has their configurations. The tools only read. If the server needs a token, put it into \
{TOKEN_VARIABLE}.

Exit status: 0 when the input ends, 2 usage.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "mcp",
        "Give a coding assistant the findings, traces and logs of your application, through the "
        "Model Context Protocol. Each answer has at most about 4,000 tokens.",
        _EPILOG,
    )
    parser.add_argument(
        "folders",
        nargs="*",
        metavar="FOLDER",
        help="read files only below these; the first is the project, where relative paths start "
        "(default: the current folder)",
    )
    parser.add_argument(
        "--server",
        metavar="dev|URL",
        help="also answer from a running server: dev is the `spanproof dev` of the project's "
        "folder, and a URL is the address of the page of `spanproof serve`",
    )
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.errors import UsageError
    from spanproof.guards.installing import advise_installing

    if not (find_spec("mcp") and find_spec("mcp_types")):  # the second came with version 2
        raise UsageError(f"mcp needs the extra mcp: {advise_installing(extra='mcp')}")
    folders = [os.path.realpath(os.path.expanduser(name)) for name in args.folders or ["."]]  # noqa: PTH111 - it raises nothing
    for name, folder in zip(args.folders, folders, strict=False):
        if not (os.path.isdir(folder) and os.access(folder, os.X_OK)):  # noqa: PTH112 - it raises nothing
            hint = "a server's address goes after --server" if "://" in name else "name a folder"
            raise UsageError(f"{name} is not a folder that can be read", hint)
    if not args.folders and Path(folders[0]).parent == Path(folders[0]):
        hint = "give your project's folder, as in `spanproof mcp /path/to/project`"
        raise UsageError("the current folder is the root, so every file could be read", hint)
    os.chdir(folders[0])
    server = None if args.server is None else _locate_server(args.server, folders[0])

    def open_tools() -> Tools:
        from spanproof.mcp.folders import Folders
        from spanproof.mcp.running_server import RunningServer
        from spanproof.mcp.tools import Tools

        projects = folders if args.server == "dev" else []
        return Tools(Folders(folders), server and RunningServer(*server, projects))

    if sys.stdin.isatty():
        complain("spanproof: waiting for an assistant on standard input; see docs/mcp.md\n")
    # Nothing is written, so nothing has to be unwound. The SDK would wait for its next line.
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda number, _frame: os._exit(128 + number))
    from spanproof.mcp.protocol import serve

    serve(open_tools)
    return 0


def _locate_server(text: str, project: str) -> tuple[Remote, str]:
    """Its address with the token, and how to start it."""
    from spanproof.cli.dev import choose_port
    from spanproof.errors import UsageError
    from spanproof.guards.urls import Remote, parse_remote

    hint = "start `spanproof serve` there, or ask the user to"
    if text == "dev":
        text = f"http://127.0.0.1:{(port := choose_port())}"
        hint = (
            f"run the application as `spanproof dev -- COMMAND` in {project}, or below "
            f"it with `--http {port}`; if it does not reload by itself, add `--data DIR`, "
            "a new folder, which keeps the requests across restarts"
        )
    remote = parse_remote(text)
    if remote is None or remote.url.backend or remote.url.query or remote.url.origin.endswith("/"):
        hint = "give dev, or the address of the server's page, such as http://127.0.0.1:4318"
        raise UsageError(f"--server {text} is not the address of a server", hint)
    token = os.environ.get(TOKEN_VARIABLE, "").strip()
    headers = {"Authorization": f"Bearer {token}"} if token else {}
    return Remote(replace(remote.url, headers=headers)), hint
