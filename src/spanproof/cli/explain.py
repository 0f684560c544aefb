"""`spanproof explain [CODE]`: a finding's page, or the list of codes."""

from __future__ import annotations

import argparse
from typing import TYPE_CHECKING

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Styled
from spanproof.cli.own_checks import add_check_option, guard_output

if TYPE_CHECKING:
    from rich.console import Console

    from spanproof.topics.registry import Registry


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
    add_check_option(parser, "also explain the codes of this check of your own")
    options.add_output(parser, ("text", "json"), color=True)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.registry import add_checks

    output = options.output(args)
    with guard_output(args):
        registry = add_checks(args.checks)
    return output.write(answer_of(args.code, registry))


def answer_of(name: str | None, registry: Registry) -> Answer:
    """The page of one code, or a list where the name fits several. Raises UsageError."""
    from spanproof.report.pages import page
    from spanproof.topics.requests.codes import INCIDENT

    declared = registry.list_codes()
    if name in (INCIDENT, *INCIDENT.split(".")):
        declared = {INCIDENT: registry.about(INCIDENT)}
    codes = [code for code in declared if name in (None, code, *code.split("."))]
    rows = [
        {"code": code, "severity": declared[code].severity.label, "title": declared[code].title}
        for code in codes
    ]
    if len(codes) > 1:
        from spanproof.drawing.tables import table

        cells = [(row["code"], f"{row['severity']:<7}", row["title"]) for row in rows]
        lines = [f"{line}\n" for line in table(cells, "<", "")]
        return Answer({"text": lambda: "".join(lines), "json": lambda: {"codes": rows}})
    markdown = page(codes[0] if codes else name or "", registry)

    def draw(console: Console) -> None:
        from rich.markdown import Markdown

        console.print(Markdown(markdown))

    return Answer(
        {
            "text": lambda: Styled(draw, lambda: markdown),
            "json": lambda: {"codes": [rows[0] | {"page": markdown}]},
        }
    )
