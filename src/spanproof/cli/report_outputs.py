"""The forms of a report, and the options that write several of them from one run."""

from __future__ import annotations

import argparse
import os
from collections.abc import Sequence
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from spanproof.cli import options
from spanproof.cli.answers import Answer, Forms, Output, Styled

if TYPE_CHECKING:
    from spanproof.report.model import Report
    from spanproof.report.paragraphs import Line

FORMATS: Final = ("text", "json", "ndjson", "sarif", "junit", "html", "markdown")
_OF_ONE_REPORT: Final = tuple(name for name in FORMATS if name != "ndjson")


def add_outputs(parser: argparse.ArgumentParser) -> None:
    output = options.add_output(
        parser, FORMATS, "ndjson checks each file separately, one report per line", color=True
    )
    output.add_argument(
        "--also",
        type=_parse_output,
        metavar="FORMAT=FILE",
        action="append",
        default=[],
        help="write the same report to FILE too, in this format; may be repeated",
    )
    output.add_argument(
        "--source-root",
        type=_parse_folder,
        metavar="DIR",
        help="the root of your repository; where spans name a source line below it, SARIF points "
        "to that line, and Markdown shows its path from there",
    )
    output.add_argument(
        "--all",
        action="store_true",
        help="list every finding with its spans, including those that another finding explains",
    )
    output.add_argument(
        "-v",
        "--verbose",
        action="store_true",
        help="also list the inputs, what each check covered, and statistics",
    )


def _parse_output(text: str) -> tuple[str, str]:
    name, _equals, path = text.partition("=")
    if name not in _OF_ONE_REPORT or path in ("", "-"):
        formats = ", ".join(_OF_ONE_REPORT)
        raise argparse.ArgumentTypeError(f"{text!r} is not FORMAT=FILE with one of {formats}")
    return name, path


def _parse_folder(text: str) -> Path:
    if not os.path.isdir(text):  # noqa: PTH112 - False for any OSError
        raise argparse.ArgumentTypeError(f"{text!r} is not a directory")
    return Path(text)


def read_outputs(args: argparse.Namespace, inputs: Sequence[str] = ()) -> list[Output]:
    """That of -o, then those of --also. Raises UsageError before anything is read."""
    from spanproof.errors import UsageError

    inputs = [*inputs, *filter(os.path.isfile, [args.baseline or ""])]
    outputs = [options.output(args, inputs)]
    for name, path in args.also:
        from spanproof.recording.output import refuse_inputs

        if outputs[0].format == "ndjson":
            raise UsageError("ndjson has a report for each file", "remove --also")
        refuse_inputs(path, inputs)
        if os.path.realpath(path) in (os.path.realpath(other.path) for other in outputs):
            raise UsageError(f"two reports would be written to {path}", "name another file")
        outputs.append(Output(name, path, "never", args.quiet))
    return outputs


def write_report(
    args: argparse.Namespace, outputs: list[Output], report: Report, lines: Sequence[Line] = ()
) -> int:
    """The files come first, since the reader of a pipe may leave early. `lines` are its text."""
    answer = answer_of(report, every=args.all, verbose=args.verbose, root=args.source_root)
    if lines:
        from spanproof.report.text import print_lines

        text = Styled(partial(print_lines, lines), lambda: "".join(f"{n.plain}\n" for n in lines))
        answer = answer._replace(
            forms={**answer.forms, "text": lambda: text}, summary=lines[0].plain
        )
    for output in outputs[1:]:
        output.write(answer._replace(summary=""))
    return outputs[0].write(answer)


def answer_of(
    report: Report, *, every: bool = False, verbose: bool = False, root: Path | None = None
) -> Answer:
    """The forms of a report. For pictures in the HTML form, check with `draw=True`."""
    from spanproof.report.groups import first_line
    from spanproof.report.text import print_report

    def render(module: str, **more: Any) -> str:
        return import_module(f"spanproof.report.{module}").render(report, **more)

    forms: Forms = {
        "text": lambda: Styled(
            partial(print_report, report, every=every, verbose=verbose),
            partial(report.text, every=every, verbose=verbose),
        ),
        "json": lambda: render("json_report"),
        "sarif": lambda: render("sarif", source_root=root),
        "junit": lambda: render("junit"),
        "html": lambda: render("html"),
        "markdown": lambda: render("markdown", every=every, source_root=root),
    }
    return Answer(forms, report.verdict.exit_status, lambda: "".join(first_line(report)))
