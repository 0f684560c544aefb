"""`spanproof lts play SYSTEM…`: the game behind a verdict, in the terminal."""

from __future__ import annotations

import argparse
from typing import TYPE_CHECKING, Any, Final

from spanproof.cli import models, options
from spanproof.cli.lts import common
from spanproof.errors import UsageError
from spanproof.topics.processes.relations import catalogue

if TYPE_CHECKING:
    from spanproof.topics.processes.logic.arenas import Arena

_EPILOG: Final = f"""\
With two systems, the attacker takes a step in either system, and the defender matches it in the
other. The relations are {", ".join(catalogue.GAMES)}.

With one system and a formula, the defender chooses at `or` and `<a>`, and the attacker at `and`
and `[a]`.

A player who cannot move loses. The defender wins an infinite game, unless the game keeps returning
to a `min=` equation. The exit status is the verdict, whichever side won.
"""


def parser() -> argparse.ArgumentParser:
    parser = common.parser(
        "lts play",
        "Play the losing side of the game behind a verdict, to see why that side loses.",
        _EPILOG,
        "+",
    )
    game = parser.add_mutually_exclusive_group()
    game.add_argument(
        "--relation",
        metavar="R",
        default="strong",
        help="the equivalence to play for (default: strong)",
    )
    game.add_argument(
        "--preorder",
        choices=("simulation", "ready-simulation"),
        help="play for this preorder: the attacker moves only in the first system",
    )
    common.add_formula(parser, required=False)
    parser.add_argument(
        "--as",
        dest="role",
        choices=("attacker", "defender"),
        help="the side that you play (default: the side that loses)",
    )
    options.add_quiet(parser)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.processes.logic.games import DEFENDER, PLAYERS
    from spanproof.topics.processes.logic.playing import play

    role = PLAYERS.index(args.role) if args.role else None
    favourite = play(_arena(args), role, common.say, common.choose, models.bounds(args))
    return 0 if favourite == DEFENDER else 1


def _arena(args: argparse.Namespace) -> Arena[Any]:
    from spanproof.topics.processes.logic.claims import claims_of
    from spanproof.topics.processes.logic.evaluation import FormulaArena
    from spanproof.topics.processes.relations.duels import Duel

    if len(args.systems) != (1 if args.formula else 2):
        raise UsageError(
            "a game needs two systems, or one system and --formula", "see spanproof lts play --help"
        )
    left, *others = (common.load(args, system) for system in args.systems)
    if args.formula:
        return FormulaArena(left, claims_of(common.formula(args)), left.initial)
    relation = args.preorder or catalogue.named(args.relation, catalogue.GAMES)
    return Duel(left, others[0], relation, "preorder" if args.preorder else "equivalence")
