"""The document's order of arguments, in which the tracer comes first and a node is a `node_id`."""

from __future__ import annotations

from typing import Any

from opentelemetry.trace import Tracer


def move_tracer(
    arguments: tuple[Any, ...], keywords: dict[str, Any]
) -> tuple[tuple[Any, ...], dict[str, Any]]:
    """Return the arguments as the runtime's classes take them. Theirs are returned unchanged."""
    moved = {}
    if arguments and isinstance(arguments[0], Tracer):
        moved["tracer"], arguments = arguments[0], arguments[1:]
    if "node_id" in keywords:
        keywords = keywords.copy()
        moved["node"] = keywords.pop("node_id")
    return arguments, dict(**keywords, **moved)  # an argument that is given twice is a TypeError
