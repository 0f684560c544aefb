"""`spanproof lts models [NAME]`: the library of models."""

from __future__ import annotations

import argparse

from spanproof.cli import options, usage
from spanproof.cli.terminal import fitting
from spanproof.errors import UsageError, suggestion


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "lts models",
        "List the models that come with spanproof, or print one to start from.",
        "try:\n  spanproof lts models philosophers.csp > dining.csp\n  spanproof refine dining.csp",
    )
    parser.add_argument("name", metavar="NAME", nargs="?", help="the model to print")
    parser.add_argument("-o", "--output", metavar="FILE", default="-", help="write to a file")
    return parser


def run(args: argparse.Namespace) -> int:
    from importlib.resources import files

    folder = files("spanproof.topics.processes") / "models"
    texts = {file.name: file.read_text("utf-8") for file in sorted(folder.iterdir(), key=str)}
    if args.name and args.name not in texts:
        hint = suggestion(args.name, texts, "list them with spanproof lts models")
        raise UsageError(f"there is no model {args.name!r}", hint)
    width = max(map(len, texts))
    rows = (
        f"{name:<{width}}  {text.splitlines()[0].lstrip('-*# ')}\n" for name, text in texts.items()
    )
    listed = fitting("".join(rows)) if args.output == "-" else "".join(rows)
    options.write(args, texts.get(args.name) or listed)
    return 0
