"""`spanproof run supervisor SCENARIOS`: what a supervisor does with its children."""

from __future__ import annotations

import argparse
from typing import Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer

_EPILOG: Final = """\
A scenario is a JSON object on a single line:
  {"id": "one", "strategy": "rest_for_one", "intensity": 1, "period": 5,
   "specs": [["db", "permanent", false], ["web", "transient", false]],
   "steps": [["db", "boom"], ["web", "normal"]]}

keys (the last three are optional):
  strategy        one_for_one, one_for_all, rest_for_one or simple_one_for_one
  specs           for each child: its name; permanent, transient or temporary;
                  and whether it is significant
  steps           which child ends, and why: normal, shutdown, ["shutdown", …]
                  or any other word
  auto_shutdown   never, any_significant or all_significant
  start_failures  [[name, how many of its restarts fail], …]
  gap_ms          the time before each step (default: 40)

For each scenario, the output is a line of JSON with id, events, alive, supervisor, children
(latest first) and shutdown_events (what stops when the supervisor shuts down).
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "run supervisor",
        "Simulate a supervisor and its children by the rules of Erlang/OTP.",
        _EPILOG,
    )
    parser.add_argument("path", metavar="SCENARIOS", help="a file, or - for standard input")
    options.add_output(parser, ("json",), "one line per scenario", by_extension=False)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.messages.actor.scenarios import supervise

    output = options.output(args, args.path)
    return output.write(Answer({"json": lambda: (line.decode() for line in supervise(args.path))}))
