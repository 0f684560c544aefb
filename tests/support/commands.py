"""Every command with a short way to run it, and its arguments that name files."""

from __future__ import annotations

import argparse
import re
import shlex
from collections.abc import Iterator
from typing import Final, NamedTuple

from spanproof.cli import tree

TRACE: Final = "examples/shop/recorded/one.jsonl.gz"
_STORE: Final = (
    "examples/consistency/stale-read.jsonl --mapping examples/consistency/spanproof.toml"
)
_CCS: Final = "examples/processes/export.ccs"
_MACHINE: Final = "examples/machines/addition.yaml"
_TRACED: Final = "check info show draw order critical-path skew"
RUNS: Final[dict[str, str | None]] = {  # None: it needs a server or is one
    **dict.fromkeys(_TRACED.split(), TRACE),
    **dict.fromkeys(("dev", "serve", "mcp", "node", "kv", "workload", "maelstrom", "run cap")),
    "record": None,  # a process of its own: tests/cli/test_limits.py has it apart
    "history": _STORE,
    "consistency": _STORE,
    "scaling": "examples/parallel/importing.jsonl.gz",
    "metrics": "examples/metrics/shop.jsonl",
    "why": "examples/shop/recorded/crash.jsonl.gz",
    "diff": f"{TRACE} {TRACE}",
    "convert": f"{TRACE} converted.json",
    "explore": "paxos --mutant own-value --save /dev/null",
    "conform": "examples/conformance/cases.json",
    "collector": "examples/processes/collector/agent.yaml",
    "refine": "examples/processes/transfers.csp",
    "cspm": "examples/processes/transfers.csp",
    "explain": "",
    "schema": "",
    "completion": "bash",
    "help": "",
    "run paxos": "--seed 1 --mutant own-value --save /dev/null",
    "run busy-beaver": "1x2",
    "run failures": "--protocols two-phase-commit --models byzantine --runs 2",
    "run flp": "--protocol wait-for-all --nodes 2 --runs 1 --save /dev/null",
    "run meta-tracing": "--depth 1 --repeats 1",
    "run mutants": "own-value",
    "run parallel": "cpu --on threads --workers 1 --tasks 1 --repeats 1",
    "run pram": "or --size 4",
    "run process": f"{_CCS}:Hanging",
    "run self-reference": "examples/machines/predicates.py:always",
    "run supervisor": "scenario.json",
    "run turing": f"{_MACHINE} --input 1",
    "run universal": "1RZ---",
    **{f"lts {name}": f"{_CCS}:Hanging" for name in ("info", "draw", "explain", "minimise")},
    "lts determinise": f"{_CCS}:Hanging",
    "lts convert": f"{_CCS}:Hanging -o converted.aut",
    "lts compare": f"{_CCS}:Hanging {_CCS}:Spec --preorder F",
    "lts play": f"{_CCS}:Hanging {_CCS}:Spec",
    "lts check": f"{_CCS}:Retrying --formula '[span]E; E min= <stored>tt or [-]E'",
    "lts models": "",
}
_PATH: Final = re.compile(
    r"(FILE|PATH|DIR|IN|OUT|A|B|SYSTEM|MACHINE|CASES|SCENARIOS|CERTIFICATE|MORE|OTHER|GATEWAY)"
    r"(\.(?!py)\w+|\|\w+)?"
)
_WRITTEN: Final = {  # the ending that each takes; every other file is read
    "output": ".txt", "out": ".json", "traces": ".jsonl", "emit_trace": ".json", "save": ".json",
    "picture": ".svg", "diagram": ".svg", "witness": ".aut", "write_baseline": ".json",
}  # fmt: skip
_WITHOUT_CONTENT: Final = ("spill", "source_root")
_OTHERWISE: Final = {
    ("run mutants", "save"): "directory",
    ("run paxos", "output"): ".jsonl",
    **{(name, "output"): ".json" for name in ("convert", "schema")},
    **{(f"lts {name}", "output"): ".aut" for name in ("convert", "minimise", "determinise")},
}


class FileArgument(NamedTuple):
    command: str
    flag: str  # "" for a positional one
    position: int
    ending: str  # of a file that is written; "" for one that is read

    def __str__(self) -> str:
        return f"{self.command} {self.flag or self.position}"

    def line(self, path: str) -> str:
        """The command with this file in place of its own."""
        words = shlex.split(RUNS[self.command] or "")
        if self.flag == "--replay":  # it goes with no other option
            words = [self.flag, path]
        elif (self.command, self.flag) == ("conform", "--log-map"):  # cases are no log
            words = [TRACE, "--spec", "examples/conformance/order.csp", self.flag, path]
        elif (self.command, self.flag) == ("run mutants", "--output"):  # no schedules beside it
            words = ["--list", self.flag, path]
        elif (self.command, self.flag) == ("convert", "--output"):
            words = [TRACE, self.flag, path]
        elif self.command == "why" and self.flag in ("--before", "--during"):  # both are needed
            words = ["--before", TRACE, "--during", TRACE]
            words[words.index(self.flag) + 1] = path
        elif self.flag:
            words += [self.flag, path]
        else:
            words[self.position : self.position + 1] = [path]
        return f"spanproof {self.command} {shlex.join(words)}"


def parsers() -> Iterator[tuple[str, argparse.ArgumentParser]]:
    """Of every command, system and action; one protocol stands for all."""
    for name in tree.all_commands():
        if not tree.subcommands(command := name.replace("PROTOCOL", "paxos")):
            yield command, tree.parser_of(command)


def file_arguments() -> Iterator[FileArgument]:
    """Raises KeyError for a new command, until it has a row in RUNS."""
    for command, parser in parsers():
        positional = [action for action in parser._actions if not action.option_strings]
        for action in parser._actions if RUNS[command] is not None else ():
            if _PATH.fullmatch(str(action.metavar)) and action.dest not in _WITHOUT_CONTENT:
                ending = _OTHERWISE.get((command, action.dest), _WRITTEN.get(action.dest, ""))
                flag = "".join(action.option_strings[-1:])
                yield FileArgument(command, flag, 0 if flag else positional.index(action), ending)
