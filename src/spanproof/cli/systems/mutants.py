"""`spanproof run mutants`: plant each known bug, and see which property catches it."""

from __future__ import annotations

import argparse
from typing import TYPE_CHECKING, Any, Final

from spanproof.cli import options, protocols, usage
from spanproof.cli.answers import Answer, Forms, as_json
from spanproof.cli.progress import doing

if TYPE_CHECKING:
    from spanproof.experiments.mutants import Hunt

_EPILOG: Final = """\
A mutant is caught when a property that it is known to break fails. The column `first alarm` names
another property if that one failed sooner. The correct protocol then runs with the same seeds and
the shrunk schedule, and must raise no alarm.

Exit status: 0 all were caught without a false alarm, 1 otherwise, 2 usage.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "run mutants",
        "Inject known bugs (mutants) into the protocols, and catch each one with a shrunk "
        "schedule.",
        _EPILOG,
    )
    parser.add_argument(
        "names", nargs="*", metavar="NAME", help="mutants, protocols or FILE.py:NAME (default: all)"
    )
    parser.add_argument(
        "--list", action="store_true", help="describe each mutant instead of running it"
    )
    parser.add_argument(
        "--seed", type=protocols.seed, default=0, metavar="S", help="the first seed (default: 0)"
    )
    parser.add_argument(
        "--runs",
        type=options.rows,
        metavar="N",
        help="the most runs for each mutant (default: 100000)",
    )
    parser.add_argument(
        "--save",
        default="mutants",
        metavar="DIR",
        help="the directory for the schedules (default: mutants)",
    )
    options.add_output(parser, ("text", "json"))
    return parser


def run(args: argparse.Namespace) -> int:
    from pathlib import Path

    from spanproof.cli.loading import owned
    from spanproof.errors import UsageError, suggestion
    from spanproof.experiments.mutants import SCHEMA, hunted
    from spanproof.experiments.report import table

    output = options.output(args)
    known = {
        name: protocols.protocol_of(name)
        for name in (*protocols.PROTOCOLS, *(n for n in args.names if ".py" in n))
    }
    every = [(name, mutant) for name, protocol in known.items() for mutant in protocol.mutants]
    names = [*known, *(mutant for _name, mutant in every)]
    if strange := [name for name in args.names if name not in names]:
        raise UsageError(
            f"there is no mutant or protocol {strange[0]!r}",
            suggestion(strange[0], names, "--list shows them"),
        )
    chosen = [pair for pair in every if not args.names or not set(pair).isdisjoint(args.names)]
    if not chosen:
        raise UsageError(f"{args.names[0]} has no mutants", "--list shows them")
    if args.list:
        listed = [(name, mutant, known[name].mutants[mutant].what) for name, mutant in chosen]
        heads = ("protocol", "mutant", "bug")
        forms: Forms = {
            "text": lambda: table([heads, *listed]),
            "json": lambda: as_json([dict(zip(heads, row, strict=True)) for row in listed]),
        }
        return output.write(Answer(forms))
    Path(args.save).mkdir(parents=True, exist_ok=True)
    rows = []
    for name, mutant in chosen:
        with owned(name):
            hunt = hunted(known[name], mutant, args.seed, args.runs, doing)
        path = str(Path(args.save, protocols.file_name(mutant)))
        shrunk, caught = hunt.shrunk, hunt.caught
        command = protocols.saved(shrunk, caught.code, name, path) if shrunk and caught else None
        rows.append(_row(hunt, command))
    forms = {"text": lambda: _text(rows), "json": lambda: {"schema": SCHEMA, "mutants": rows}}
    failed = any(row["false_alarms"] or not row["caught_by"] for row in rows)
    return output.write(Answer(forms, int(failed)))


def _row(hunt: Hunt, replay: str | None) -> dict[str, Any]:
    return {
        "protocol": hunt.protocol,
        "mutant": hunt.mutant,
        "strategy": hunt.strategy,
        "caught_by": hunt.caught and hunt.caught.code,
        "first_alarm": hunt.first,
        "runs": hunt.n_runs,
        "shrunk_events": hunt.shrunk and len(hunt.shrunk.taken),
        "replay": replay,
        "false_alarms": hunt.alarms,
    }


def _text(rows: list[dict[str, Any]]) -> str:
    from spanproof.experiments.report import table

    n_caught = sum(bool(row["caught_by"]) for row in rows)
    alarms = [
        f"{code} in unmodified {row['protocol']}" for row in rows for code in row["false_alarms"]
    ]
    clean = (
        f"false alarms: {', '.join(dict.fromkeys(alarms))}"
        if alarms
        else "no false alarms in the unmodified protocols"
    )
    word = "failed" if alarms or n_caught < len(rows) else "passed"
    cells = [
        (
            row["mutant"],
            row["caught_by"] or "not caught",
            f"{row['runs']:,} {row['strategy']}",
            str(row["shrunk_events"] or ""),
            row["first_alarm"] if row["first_alarm"] not in (None, row["caught_by"]) else "",
        )
        for row in rows
    ]
    commands = "".join(f"{row['replay']}\n" for row in rows if row["replay"])
    listed = table([("mutant", "caught by", "runs", "steps", "first alarm"), *cells])
    return f"{word}: {n_caught} of {len(rows)} mutants caught; {clean}\n\n{listed}\n{commands}"
