"""`spanproof warmup`: kept for the scripts that call it. Kernels come compiled."""

from __future__ import annotations

import argparse
import sys

from spanproof.cli import usage

_NOTHING = "nothing to do: kernels are compiled when spanproof is built"


def parser() -> argparse.ArgumentParser:
    return usage.parser("warmup", f"There is {_NOTHING}.")


def run(_args: argparse.Namespace) -> int:
    sys.stdout.write(f"{_NOTHING}\n")
    return 0
