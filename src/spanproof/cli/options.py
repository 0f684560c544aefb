"""Options that several commands share, and how they are read."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Final

from spanproof.cli.progress import doing
from spanproof.cli.terminal import fitting

if TYPE_CHECKING:
    from spanproof.recording import Options

ENDINGS: Final = {  # of an output file: the format that it asks for
    ".json": "json", ".ndjson": "ndjson", ".svg": "svg", ".dot": "dot", ".gv": "dot",
    ".sarif": "sarif", ".xml": "junit", ".html": "html", ".htm": "html", ".edn": "edn",
    ".aut": "aut", ".parquet": "parquet",
    "": "text", ".txt": "text", ".text": "text", ".log": "text", ".md": "text",
}  # fmt: skip
_SECONDS_MAX: Final = 1e9  # 30 years; clocks of some systems have room for no more
_UNITS: Final = {"": 1, "k": 2**10, "m": 2**20, "g": 2**30}


def add_output(parser: argparse._ActionsContainer, formats: Sequence[str], more: str = "") -> None:
    """Where the answer goes, and in which of these formats; text unless something says more."""
    told = "default: by the extension of -o FILE, else text"
    parser.add_argument("--format", choices=formats, help=f"{told}; {more}" if more else told)
    parser.add_argument(
        "-o", "--output", metavar="FILE", default="-", help="write to a file (-: stdout)"
    )


def add_configurations(parser: argparse.ArgumentParser, title: str) -> None:
    """Where the spans of a Turing machine's run go, and how many there are."""
    traced = parser.add_argument_group(title)
    traced.add_argument(
        "--traces", metavar="FILE", help="a span for each configuration, as OTLP: .jsonl or .otlp"
    )
    traced.add_argument(
        "--every",
        type=rows,
        metavar="N",
        help="record every N-th configuration, and the first and last 100 (default: all, sampled "
        "down to 100000 in longer runs)",
    )


def output_form(
    args: argparse.Namespace, formats: Sequence[str], inputs: str | Sequence[str]
) -> str:
    """The format that was asked for, by name or by the file's ending.

    Raises UsageError, before anything is read, for an ending that no format goes by and for
    an output that is one of the inputs.
    """
    from spanproof.errors import UsageError

    if args.output != "-":  # a command that reads no traces need not load Arrow
        from spanproof.recording.output import refuse_inputs

        refuse_inputs(args.output, inputs)
    form: str = args.format or ENDINGS.get(Path(args.output).suffix.lower(), "")
    if form not in formats:
        raise UsageError(
            f"{args.output}: unknown file extension",
            "name it: --format " + "|".join(formats),
        )
    return form


def encoded(args: argparse.Namespace, answer: str) -> bytes:
    """The answer as it is written: text for a terminal is folded to its width."""
    from spanproof.findings.printable import inert

    answer = inert(answer)
    is_text = args.output == "-" and getattr(args, "format", "") in (None, "text")
    return (fitting(answer) if is_text else answer).encode()


def write(args: argparse.Namespace, said: str, verdict: str = "") -> None:
    """The answer to its file or to standard output; of a file, standard error hears."""
    if args.output == "-":
        sys.stdout.buffer.write(encoded(args, said))
        sys.stdout.buffer.flush()
        return
    from spanproof.recording.output import written

    with written(args.output) as file:
        file.write(encoded(args, said))
    sys.stderr.write(f"{verdict}; wrote {args.output}\n" if verdict else f"wrote {args.output}\n")


def add_trace(parser: argparse.ArgumentParser) -> None:
    """The option that asks for one trace among many."""
    parser.add_argument(
        "--trace",
        default="",
        metavar="ID",
        help="only this trace, by its id or the id's first digits",
    )


@contextmanager
def reading(args: argparse.Namespace, *paths: str) -> Iterator[Options]:
    """What the options of `add_reading` or `add_limits` say; meanwhile progress is shown."""
    doing(f"reading {', '.join('standard input' if path == '-' else path for path in paths)}")
    yield {
        "keep_going": args.keep_going,
        "max_bytes": args.max_bytes,
        "log_regex": getattr(args, "log_regex", None),
        "log_map": getattr(args, "log_map", None),
        "told": doing,
        "warn": _warn,
    }
    doing("writing the answer")


def _warn(sentence: str) -> None:
    from spanproof.findings.printable import printable

    sys.stderr.write(f"warning: {printable(sentence, 1000)}\n")


def add_reading(parser: argparse.ArgumentParser) -> argparse._ArgumentGroup:
    """Options of everything that reads traces; their group, for more of them."""
    group = parser.add_argument_group("reading")
    add_limits(group)
    group.add_argument(
        "--log-regex",
        metavar="REGEX",
        help="read the files as logs with vector clocks: a Python regular expression with the "
        "groups host, clock and event, and optionally date or timestamp, for one event",
    )
    group.add_argument(
        "--log-map",
        metavar="FILE",
        help="read the files as logs of Raft, Paxos or the like: a TOML file that says which lines "
        "are which events",
    )
    return group


def add_limits(group: argparse._ArgumentGroup) -> None:
    """What is done about broken and about large input."""
    group.add_argument(
        "--keep-going",
        action="store_true",
        help="check the readable rest of broken input, and list what was left out",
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
        help="these assumptions hold here, so a conflict with them is an error: sync-end (a server "
        "ends before its caller), link-start (links are given as a span starts), service-clock (a "
        "service that names no host runs on one machine), fresh-start (each of several runs began "
        "without stored state)",
    )
    group.add_argument(
        "--distrust",
        metavar="KIND,…",
        default="",
        help="these assumptions do not hold here: do not use them, and do not warn of them",
    )
    group.add_argument(
        "--same-clock",
        metavar="NAME,NAME,…",
        action="append",
        default=[],
        help="these are names of one clock, such as containers of one machine (spanproof skew "
        "lists the clocks); may be given several times",
    )


def add_model(parser: argparse.ArgumentParser) -> None:
    """The option that says what clocks may do."""
    parser.add_argument(
        "--model",
        choices=("constant", "drift"),
        default="constant",
        help="constant: each clock stands off by a constant (default); drift: it may gain or lose "
        "up to 500 parts in a million as well",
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
