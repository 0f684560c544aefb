"""Markdown tables, for every generated page."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping


def table(head: Iterable[str], rows: Iterable[Iterable[object]]) -> str:
    """A Markdown table; bars within cells are escaped."""
    titles = list(head)
    lines = [titles, ["---"] * len(titles), *rows]
    return "".join(
        "| " + " | ".join(str(cell).replace("|", "\\|") for cell in line) + " |\n" for line in lines
    )


def code(text: object) -> str:
    return f"`{text}`"


def named(meanings: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Rows of a name, as code, and its meaning."""
    return ((code(name), meaning) for name, meaning in meanings.items())
