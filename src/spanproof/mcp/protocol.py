"""The tools on the standard streams, through the official SDK.

Source: modelcontextprotocol.io/specification/2026-07-28, "Tools" and "Transports". The SDK also
serves the revisions with `initialize`. While it runs, it points standard output at standard error.
"""

from __future__ import annotations

import os
import threading
from collections.abc import Callable
from functools import cache, partial
from typing import TYPE_CHECKING, Any

import anyio
from mcp import MCPError, types
from mcp.server import Server, ServerRequestContext
from mcp.server.stdio import stdio_server

from spanproof.mcp.calls import CALLS, INSTRUCTIONS, describe_call
from spanproof.version import VERSION

if TYPE_CHECKING:
    from spanproof.mcp.tools import Tools


def serve(open_tools: Callable[[], Tools]) -> None:
    """Until the input ends. The tools are opened at the first call, since they load slowly."""
    server = make_server(open_tools)

    async def run() -> None:
        async with stdio_server() as (reading, writing):
            await server.run(reading, writing, server.create_initialization_options())

    try:
        anyio.run(run)
    except* (ConnectionError, anyio.BrokenResourceError, anyio.ClosedResourceError):
        os._exit(0)  # the client is gone, and an ordinary exit would flush to its pipe again


def make_server(open_tools: Callable[[], Tools]) -> Server[Any]:
    opening, open_once = threading.Lock(), cache(open_tools)

    def answer(name: str, arguments: dict[str, Any], stop: threading.Event) -> tuple[str, bool]:
        with opening:
            tools = open_once()
        return tools.call(name, arguments, stop)

    async def list_tools(_context: ServerRequestContext[Any], _page: Any) -> types.ListToolsResult:
        return types.ListToolsResult(tools=[*map(_describe_tool, CALLS)])

    async def call_tool(
        _context: ServerRequestContext[Any], call: types.CallToolRequestParams
    ) -> types.CallToolResult:
        if call.name not in CALLS:
            raise MCPError(types.INVALID_PARAMS, f"unknown tool; the tools are {', '.join(CALLS)}")
        stop = threading.Event()
        try:
            work = partial(answer, call.name, call.arguments or {}, stop)
            text, is_error = await anyio.to_thread.run_sync(work, abandon_on_cancel=True)
        finally:
            stop.set()
        return types.CallToolResult(content=[types.TextContent(text=text)], is_error=is_error)

    return Server(
        "spanproof",
        version=VERSION,
        instructions=INSTRUCTIONS,
        on_list_tools=list_tools,
        on_call_tool=call_tool,
    )


def _describe_tool(name: str) -> types.Tool:
    description, schema = describe_call(CALLS[name])
    hints = types.ToolAnnotations(read_only_hint=True, open_world_hint=False)
    return types.Tool(name=name, description=description, input_schema=schema, annotations=hints)
