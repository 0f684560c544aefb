"""The command line. It needs nothing installed."""

import argparse
import os
import re
from pathlib import Path

from examples.shop.faults import FAULTS

MENU = "\n".join(
    f"  {name:12} {fault.where}: {fault.what.format(fault.seconds)}"
    for name, fault in FAULTS.items()
)


def faults(text: str) -> dict[str, float | None]:
    """`clock=0.5,crash` as the size of each fault."""
    chosen = {}
    for word in text.lower().replace(",", " ").split():
        name, sized, size = word.partition("=")
        if word == "none":
            continue
        if name not in FAULTS:
            raise argparse.ArgumentTypeError(f"unknown fault {name!r}; choose from\n{MENU}")
        if sized and FAULTS[name].seconds is None:
            raise argparse.ArgumentTypeError(f"{name} takes no number")
        if sized and not (re.fullmatch(r"\d*\.?\d+", size) and 0.001 <= float(size) <= 600):
            raise argparse.ArgumentTypeError(f"{name} takes 0.001 to 600 seconds, not {size!r}")
        chosen[name] = float(size) if sized else FAULTS[name].seconds
    return chosen


def visits(text: str) -> int:
    if not (text.isdecimal() and 1 <= int(text) <= 500):
        raise argparse.ArgumentTypeError(f"{text!r} is not a whole number from 1 to 500")
    return int(text)


def output(text: str) -> Path:
    if text.endswith(("/", os.sep)) or Path(text).is_dir():
        return Path(text, "shop")
    return Path(text.removesuffix(".gz").removesuffix(".jsonl"))


def parser(description: str) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        "python -m examples.shop",
        description=description,
        epilog=f"faults:\n{MENU}\n\nthen: spanproof check .demo/shop.jsonl.gz",
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    add("--faults", type=faults, default={}, metavar="NAME[=SECONDS],…", help="see below")
    add(
        "-o",
        "--output",
        type=output,
        default=".demo/shop",
        metavar="NAME",
        help="write NAME.jsonl.gz and NAME.truth.json (default: %(default)s)",
    )
    add("--live", action="store_true", help="send to `spanproof serve` instead of writing files")
    add(
        "--data",
        type=Path,
        default=".demo/live",
        metavar="DIR",
        help="the server's directory, with --live (default: %(default)s)",
    )
    add("--all-formats", action="store_true", help="also protobuf, Zipkin JSON and console text")
    add("--visits", type=visits, default=4, metavar="N", help="of each customer (default: 4)")
    add("--one-request", action="store_true", help="no visits, one look at a cart: five spans")
    add("--postgresql", metavar="URL", help="use a temporary schema there instead of SQLite")
    add("--seed", metavar="TEXT", help="repeat the trace ids of another run")
    return parser
