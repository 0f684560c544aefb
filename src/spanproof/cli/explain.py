"""`spanproof explain [CODE]`: a finding's page, or the list of codes."""

from __future__ import annotations

import argparse
import sys

from spanproof.cli import usage
from spanproof.cli.terminal import fitting


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "explain", "Explain a finding's code: what it means, how sure it is, what to do."
    )
    parser.add_argument("code", metavar="CODE", nargs="?", help="default: list all codes")
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.report.pages import page
    from spanproof.topics.registry import CODES

    named = [code for code in CODES if args.code in (None, code, *code.split("."))]
    if len(named) > 1:  # all codes, or those of a check
        width = max(map(len, named))
        rows = (f"{x:<{width}}  {CODES[x].severity.label:<7}  {CODES[x].title}\n" for x in named)
        sys.stdout.write(fitting("".join(rows)))
        return 0
    text = page(named[0] if named else args.code)
    if sys.stdout.isatty():
        from rich.console import Console
        from rich.markdown import Markdown

        Console().print(Markdown(text))
    else:
        sys.stdout.write(text)
    return 0
