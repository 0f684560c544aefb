"""The options for large input, of `check`, `critical-path`, `info` and `show`."""

from __future__ import annotations

import argparse
import sys
from typing import TYPE_CHECKING

from spanproof.cli.options import rows

if TYPE_CHECKING:
    from spanproof.scale.options import Scaling


def add_scaling(
    parser: argparse.ArgumentParser, default: str = "memory if the input fits, else local"
) -> None:
    """The options that choose an engine; `read_scaling` reads them."""
    group = parser.add_argument_group("large input")
    group.add_argument(
        "--engine",
        choices=("memory", "local", "spark"),
        help="memory reads all input at once; local cuts it into parts by trace, keeps them on "
        "disk and uses all cores; spark does so on a Spark cluster "
        f"(default: {default})",
    )
    group.add_argument(
        "--memory",
        metavar="SIZE",
        help="use the local engine, with at most this much memory for all of its processes, such "
        "as 600MB or 2GiB (default: half of what is free, at most 1GB for each core); with spark, "
        "the memory of one task",
    )
    group.add_argument(
        "--parts",
        type=rows,
        metavar="N",
        help="use the local engine (or spark) with N parts (default: as few as fit in the memory)",
    )
    group.add_argument(
        "--master",
        metavar="URL",
        help="use Spark with this master, such as local[4] or spark://HOST:7077 (default: that of "
        "spark-submit, else all cores of this machine)",
    )
    group.add_argument(
        "--spill",
        metavar="DIR",
        help="where the local engine keeps temporary files (default: $TMPDIR, else /tmp). They are "
        "deleted at the end, unless the command is killed: running it again then resumes the work",
    )


def read_scaling(args: argparse.Namespace) -> Scaling:
    """What the options of `add_scaling` say."""
    return {
        "engine": args.engine,
        "memory": args.memory,
        "parts": args.parts,
        "master": args.master,
        "spill": args.spill,
        "notify": (lambda _sentence: None) if args.quiet else _note,
    }


def _note(sentence: str) -> None:
    from spanproof.findings.printable import printable

    sys.stderr.write(f"note: {printable(sentence, 1000)}\n")
