"""`spanproof explain [CODE]`: a finding's page, or the list of codes."""

from __future__ import annotations

import argparse
from typing import TYPE_CHECKING

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Styled

if TYPE_CHECKING:
    from rich.console import Console


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "explain",
        "Explain a finding: what it means, how certain it is, and how to fix it.",
    )
    parser.add_argument(
        "code",
        metavar="CODE",
        nargs="?",
        help="a finding code, or a check to list its codes (default: list all codes)",
    )
    options.add_output(parser, ("text", "json"), color=True)
    return parser


def run(args: argparse.Namespace) -> int:
    output = options.output(args)
    return output.write(answer_of(args.code))


def answer_of(name: str | None) -> Answer:
    """The page of one code, or a list where the name fits several. Raises UsageError."""
    from spanproof.report.pages import page
    from spanproof.topics.registry import CODES

    codes = [code for code in CODES if name in (None, code, *code.split("."))]
    rows = [
        {"code": code, "severity": CODES[code].severity.label, "title": CODES[code].title}
        for code in codes
    ]
    if len(codes) > 1:
        width = max(map(len, codes))
        lines = [f"{row['code']:<{width}}  {row['severity']:<7}  {row['title']}\n" for row in rows]
        return Answer({"text": lambda: "".join(lines), "json": lambda: {"codes": rows}})
    markdown = page(codes[0] if codes else name or "")

    def draw(console: Console) -> None:
        from rich.markdown import Markdown

        console.print(Markdown(markdown))

    return Answer(
        {
            "text": lambda: Styled(draw, lambda: markdown),
            "json": lambda: {"codes": [rows[0] | {"page": markdown}]},
        }
    )
