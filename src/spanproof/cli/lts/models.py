"""`spanproof lts models [NAME]`: the library of models."""

from __future__ import annotations

import argparse

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Binary, Forms, as_text
from spanproof.errors import UsageError, suggestion


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "lts models",
        "List the models that come with spanproof, or print one to start from.",
    )
    parser.add_argument("name", metavar="NAME", nargs="?", help="the model to print")
    options.add_output(parser, ("text", "json"), by_extension=False)
    return parser


def run(args: argparse.Namespace) -> int:
    from importlib.resources import files

    from spanproof.drawing.tables import table

    folder = files("spanproof.topics.processes") / "models"
    texts = {file.name: file.read_text("utf-8") for file in sorted(folder.iterdir(), key=str)}
    if args.name and args.name not in texts:
        hint = suggestion(args.name, texts, "list them with spanproof lts models")
        raise UsageError(f"unknown model {args.name!r}", hint)
    titles = {name: text.splitlines()[0].lstrip("-*# ") for name, text in texts.items()}
    rows = {name: {"name": name, "description": title} for name, title in titles.items()}
    forms: Forms = {
        "text": lambda: as_text(table([*titles.items()], "<", "")),
        "json": lambda: {"models": list(rows.values())},
    }
    if args.name:
        forms = {
            "text": lambda: Binary(lambda file: file.write(texts[args.name].encode())),
            "json": lambda: {"models": [rows[args.name] | {"source": texts[args.name]}]},
        }
    return options.output(args).write(Answer(forms))
