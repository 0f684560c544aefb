"""`spanproof history FILE…`: list the operations in traces or history files."""

from __future__ import annotations

import argparse
from functools import partial
from typing import TYPE_CHECKING, Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Forms
from spanproof.cli.consistency import add_input

if TYPE_CHECKING:
    from spanproof.topics.stores.sources import Found

FORMATS: Final = ("text", "ndjson", "json", "edn", "plume", "otlp-jsonl")
_OF_ONE: Final = ("json", "edn", "plume")
_EPILOG: Final = """\
An operation is a client span with a key, an argument and an answer. `[history.NAME]` in the
settings file selects those spans. Spans with `spanproof.history.*` attributes need no mapping.

formats of histories:
  ndjson      spanproof's own
  json        Elle's
  edn         Jepsen's
  plume       text for transaction checkers
  otlp-jsonl  spans
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "history",
        "List the store operations in traces, and show how spans became operations. Use it to "
        "verify a mapping, or to convert a history for another tool.",
        _EPILOG,
    )
    parser.add_argument(
        "paths",
        nargs="+",
        type=options.input_path,
        metavar="FILE",
        help="a file of traces or histories; - is standard input",
    )
    options.add_output(parser, FORMATS)
    parser.add_argument(
        "--object", metavar="KIND", help="the type of object, such as register or queue"
    )
    parser.add_argument(
        "--explain",
        type=options.rows,
        metavar="N",
        default=0,
        help="in text, show N operations with their spans, and N spans that each rule left out",
    )
    parser.add_argument("--id", metavar="NAME", help="use only this history")
    add_input(parser)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.errors import UsageError
    from spanproof.findings.printable import shell_line
    from spanproof.topics.stores.sources import histories_in

    output = options.output(args, args.paths)
    options.report_config(args)
    with options.reading(args, *args.paths) as how:
        found = list(
            histories_in(
                args.paths,
                kind=args.object,
                mapping=args.mapping,
                config=args.config,
                skip=args.skip or (),
                **how,
            )
        )
    if args.id is not None:
        found = [each for each in found if args.id in (each.id, each.path)]
    several, form = len(found) > 1, output.format
    if not found:
        raise UsageError("found no history" + ("" if args.id is None else f" {args.id!r}"))
    if several and form in _OF_ONE:
        raise UsageError(
            f"found {len(found)} histories, but {form} holds only one",
            "choose one with --id NAME, or use --format ndjson",
        )
    forms: Forms = {
        "text": lambda: "\n".join(_as_text(each, args.explain) for each in found),
        "otlp-jsonl": lambda: map(_as_spans, found),
        "ndjson": lambda: map(_as_line, found) if several else _as_file(found[0], "ndjson"),
        **{name: partial(_as_file, found[0], name) for name in _OF_ONE},
    }
    output.write(Answer(forms))
    if args.output != "-" and form in (*_OF_ONE, "ndjson") and not several:
        path = f"./{args.output}" if args.output.startswith("-") else args.output
        output.inform(
            f"check it: spanproof consistency {shell_line(path, *_missing_flags(found[0]))}"
        )
    return 0


def _missing_flags(found: Found) -> list[str]:
    """The flags that `spanproof consistency` needs for what the written history lacks."""
    import json

    from spanproof.history import NOTHING
    from spanproof.history.building import value_of

    history = found.history
    flags = ["--object", history.object]
    if history.initial != NOTHING:
        first = value_of(history.values, history.initial)
        flags += ["--initial", "nil" if first is None else json.dumps(first)]
    return flags + ["--incomplete"] * (not history.complete)


def _as_text(found: Found, explain: int) -> str:
    from spanproof.topics.stores.report.history import render

    title = f"{found.path}, {found.id}" if found.id else found.path
    return render(title, found.history, found.notes, found.recorded, found.name, explain)


def _as_spans(found: Found) -> str:
    from io import BytesIO

    from spanproof.formats.histories.spans_writer import spans_of
    from spanproof.formats.otlp.json_writer import write_json_lines

    lines = BytesIO()
    write_json_lines(spans_of(found.history, id=found.id or ""), lines)
    return lines.getvalue().decode()


def _as_line(found: Found) -> str:
    from spanproof.formats.histories.lines_writer import whole

    return whole(found.history, found.id or found.path, spans=found.recorded is not None)


def _as_file(found: Found, form: str) -> str:
    from spanproof.formats.histories.writers import write

    return write(found.history, form, spans=found.recorded is not None)
