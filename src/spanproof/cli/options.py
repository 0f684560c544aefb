"""Options that several commands share, and how they are read."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from spanproof.cli import progress
from spanproof.cli.answers import Output, format_of
from spanproof.cli.progress import doing
from spanproof.cli.terminal import speaks_unicode

if TYPE_CHECKING:
    from spanproof.recording import Options, Recording

_FILE_HELP: Final = "write the answer to FILE (default: -, standard output)"
_SECONDS_MAX: Final = 1e9  # 30 years; clocks of some systems have room for no more
_UNITS: Final = {"": 1, "k": 2**10, "m": 2**20, "g": 2**30}


def add_output(
    parser: argparse.ArgumentParser,
    formats: Sequence[str],
    more: str = "",
    *,
    color: bool = False,
    by_extension: bool = True,
) -> argparse._ArgumentGroup:
    """Add -o, --format, --json, --color and -q; return their group, for further options.

    The first format is the default. `more` explains formats. Without `by_extension`, -o takes any
    name and only --format chooses.
    """
    group = parser.add_argument_group("output")
    parser.set_defaults(formats=formats, by_extension=by_extension, color="auto")
    add_output_file(group, _FILE_HELP, "-")
    default = f"by the extension of -o FILE, else {formats[0]}" if by_extension else formats[0]
    group.add_argument(
        "--format",
        choices=formats,
        help=f"the format of the answer (default: {default})" + (f"; {more}" if more else ""),
    )
    if "json" in formats:
        group.add_argument(
            "--json",
            dest="format",
            action="store_const",
            const="json",
            help="the same as --format json",
        )
    if color:
        group.add_argument(
            "--color",
            choices=("auto", "always", "never"),
            help="when text has colours (default: auto, on a terminal unless NO_COLOR is set)",
        )
    add_quiet(group)
    return group


def add_output_file(parser: argparse._ActionsContainer, text: str, default: str | None) -> None:
    parser.add_argument("-o", "--output", metavar="FILE", default=default, help=text)


class _Quiet(argparse.Action):
    """Progress starts before the options are parsed, so parsing -q has to hide it."""

    def __call__(self, *arguments: Any, **_more: Any) -> None:
        _parser, namespace, *_values = arguments
        namespace.quiet = True
        progress.hide()


def add_quiet(parser: argparse._ActionsContainer) -> None:
    parser.add_argument(
        "-q",
        "--quiet",
        action=_Quiet,
        nargs=0,
        default=False,
        help="print no progress and no status messages such as 'wrote FILE'; the answer, warnings "
        "and errors are still printed",
    )


def output(
    args: argparse.Namespace, inputs: str | Sequence[str] = (), formats: Sequence[str] = ()
) -> Output:
    """The output that the options of `add_output` ask for; `formats` narrows the choice.

    Raises UsageError, before anything is read, for a format that is not available and for an
    output file that is also an input.
    """
    from spanproof.errors import UsageError

    formats = formats or args.formats
    if args.output != "-":  # a command that reads no traces need not load Arrow
        from spanproof.recording.output import refuse_inputs

        refuse_inputs(args.output, inputs)
    chosen = args.format or (format_of(args.output, formats) if args.by_extension else formats[0])
    if chosen not in formats:
        raise UsageError(
            f"--format {chosen} is not available with these options",
            "use --format " + "|".join(formats),
        )
    return Output(chosen, args.output, args.color, args.quiet)


def add_ascii(parser: argparse._ActionsContainer) -> None:
    parser.add_argument("--ascii", action="store_true", help="use only ASCII characters in text")


def ascii_only(args: argparse.Namespace) -> bool:
    """Whether --ascii was given, or standard output cannot encode the characters of drawings."""
    return args.ascii or (args.output == "-" and not speaks_unicode())


def add_config(parser: argparse._ActionsContainer) -> None:
    parser.add_argument(
        "--config",
        metavar="FILE",
        help="read the project's settings from this TOML file (default: spanproof.toml, or "
        "[tool.spanproof] in the nearest pyproject.toml)",
    )


def report_config(args: argparse.Namespace) -> None:
    """Unless a file was named, report settings files in parent folders, which `ls` does not show.

    With --verbose, the file that applies is named wherever it is.
    """
    from spanproof.errors import UsageError
    from spanproof.recording.settings import find_unread_file, settings

    if args.config or getattr(args, "mapping", None):
        return
    with suppress(UsageError):  # a mistake in the file matters only if the input needs settings
        found = settings()
        is_wanted = found.path.startswith("..") or getattr(args, "verbose", False)
        if found.text and is_wanted and not getattr(args, "quiet", False):
            sys.stderr.write(f"note: found settings in {found.path}\n")
    if unread := find_unread_file():
        sys.stderr.write(
            f"note: {unread} was not read, because it is in a parent folder; "
            f"to use it, add --config {unread}\n"
        )


def add_paths(parser: argparse.ArgumentParser, metavar: str = "PATH") -> None:
    parser.add_argument(
        "paths",
        nargs="+",
        type=input_path,
        metavar=metavar,
        help="a file, directory, glob or URL; - is standard input",
    )


def input_path(text: str) -> str:
    """The argument; of a URL or URI, the secrets are hidden from whatever prints it."""
    if "://" not in text:
        return text
    from spanproof.formats.source import locate

    return locate(text)


def add_trace(parser: argparse._ActionsContainer) -> None:
    parser.add_argument(
        "--trace",
        default="",
        metavar="ID",
        help="use only this trace; the first digits of its id are enough",
    )


def add_files_and_trace(parser: argparse.ArgumentParser) -> None:
    """FILE… [TRACE], for a picture of one trace; `split_files_and_trace` reads them."""
    parser.add_argument(
        "operands",
        nargs="+",
        type=input_path,
        metavar="FILE",
        help="a file, directory, glob or URL; - is standard input. A trace id may follow them",
    )
    add_trace(parser)


def split_files_and_trace(args: argparse.Namespace) -> tuple[list[str], str]:
    """The last of several operands is the trace if it is hexadecimal or does not name files."""
    from glob import glob
    from string import hexdigits

    from spanproof.errors import UsageError

    *paths, last = args.operands
    is_path = last == "-" or "://" in last or Path(last).exists() or bool(glob(last))  # noqa: PTH207 - a user's pattern
    if not paths or (is_path and not set(last) <= set(hexdigits)):
        return args.operands, args.trace
    if args.trace and last not in ("", args.trace):
        raise UsageError(f"{last} is neither a file nor the trace that --trace names")
    return paths, args.trace or last


def add_traces(parser: argparse._ActionsContainer, what: str) -> None:
    parser.add_argument(
        "--traces",
        metavar="FILE",
        help=f"write {what} to FILE as OTLP traces: .jsonl for JSON lines, .otlp for protobuf",
    )


def add_configurations(parser: argparse.ArgumentParser, title: str) -> None:
    """Where the spans of a Turing machine's run go, and how many there are."""
    traced = parser.add_argument_group(title)
    add_traces(traced, "a span for each configuration")
    traced.add_argument(
        "--every",
        type=rows,
        metavar="N",
        help="record every N-th configuration, and the first and last 100 (default: all, sampled "
        "down to 100000 in longer runs)",
    )


@contextmanager
def reading(args: argparse.Namespace, *paths: str) -> Iterator[Options]:
    """What the options of `add_reading` or `add_limits` say; meanwhile progress is shown."""
    from spanproof.cli.source_options import read_filter

    doing(f"reading {', '.join('standard input' if path == '-' else path for path in paths)}")
    yield {
        "keep_going": args.keep_going,
        "max_bytes": args.max_bytes,
        "log_regex": getattr(args, "log_regex", None),
        "log_map": getattr(args, "log_map", None),
        "where": read_filter(args),
        "progress": doing,
        "warn": _warn,
    }
    doing("writing the answer")


@contextmanager
def analysing(args: argparse.Namespace, *paths: str) -> Iterator[Callable[..., Recording]]:
    """As `reading`, but it gives a function that opens paths under the project's settings."""
    from spanproof.recording import Recording

    report_config(args)
    with reading(args, *paths) as how:
        yield partial(Recording, config=args.config, **how)


def _warn(sentence: str) -> None:
    from spanproof.findings.printable import printable

    sys.stderr.write(f"warning: {printable(sentence, 1000)}\n")


def add_reading(parser: argparse.ArgumentParser) -> argparse._ArgumentGroup:
    """Options of everything that reads traces; their group, for more of them."""
    from spanproof.cli.source_options import add_sources

    add_sources(parser)
    group = parser.add_argument_group("reading")
    add_limits(group)
    group.add_argument(
        "--log-regex",
        metavar="REGEX",
        help="read the files as logs with vector clocks; REGEX is a Python regular expression "
        "that matches one event, with the groups host, clock, event and optionally date or "
        "timestamp",
    )
    group.add_argument(
        "--log-map",
        metavar="FILE",
        help="read the files as logs of a consensus protocol; the TOML file FILE maps log lines "
        "to events",
    )
    return group


def add_limits(group: argparse._ArgumentGroup) -> None:
    """What is done about broken and about large input."""
    group.add_argument(
        "--keep-going",
        action="store_true",
        help="use the readable part of broken input, and list what was left out",
    )
    group.add_argument(
        "--max-bytes",
        type=byte_count,
        metavar="N",
        help="the largest unpacked size of a file, such as 500M or 4G (default: 1G, and for "
        "compressed files no more than 250 times their size, at least 32M)",
    )


def add_vouching(parser: argparse.ArgumentParser) -> None:
    """Options by which a caller says what the data does not."""
    group = parser.add_argument_group("assumptions you confirm")
    group.add_argument(
        "--trust",
        metavar="KIND,…",
        default="",
        help="treat a conflict with these assumptions as an error: sync-end (a server ends before "
        "its caller), link-start (links are added when a span starts), service-clock (a "
        "service that names no host runs on one machine), fresh-start (each run began "
        "without stored state)",
    )
    group.add_argument(
        "--distrust",
        metavar="KIND,…",
        default="",
        help="do not use these assumptions, and do not warn about conflicts with them",
    )
    group.add_argument(
        "--same-clock",
        metavar="NAME,NAME,…",
        action="append",
        default=[],
        help="treat these clocks as one, such as containers on one machine (spanproof skew lists "
        "the clocks); may be repeated",
    )


def add_model(parser: argparse.ArgumentParser) -> None:
    """The option that says what clocks may do."""
    parser.add_argument(
        "--model",
        choices=("constant", "drift"),
        default="constant",
        help="constant: each clock has a fixed offset (default); drift: each clock may also gain "
        "or lose up to 500 parts per million",
    )


def rows(text: str) -> int:
    """How many are wanted, mostly rows of a table or a picture: 1 or more."""
    if not text.isdecimal() or not int(text):
        raise argparse.ArgumentTypeError(f"{text!r} is not a positive whole number")
    return int(text)


def numbers(text: str) -> tuple[int, ...]:
    """ "1,2,4" as numbers, each 1 or more."""
    return tuple(map(rows, text.split(",")))


def seconds(text: str) -> float:
    """How long to wait: more than nothing."""
    try:
        seconds = float(text)
    except ValueError:
        seconds = 0.0
    if not 0 < seconds <= _SECONDS_MAX:
        raise argparse.ArgumentTypeError(f"{text!r} is not a valid number of seconds")
    return seconds


def byte_count(text: str) -> int:
    """ "500M" as a number of bytes."""
    digits = text.lower().removesuffix("b").removesuffix("i")
    unit = digits[-1:] if digits[-1:] in _UNITS else ""
    number = digits.removesuffix(unit) if unit else digits
    if not number.isdecimal() or not int(number):
        raise argparse.ArgumentTypeError(f"{text!r} is not a number of bytes, such as 500M")
    return int(number) * _UNITS[unit]
