"""A game between a person and the solver, which never gives a won game away."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from spanproof.topics.processes.logic.arenas import Arena, Position, Search
from spanproof.topics.processes.logic.games import PLAYERS
from spanproof.topics.processes.lts.bounds import Bounds

Choose = Callable[[Sequence[str]], int | None]  # which of these; None: stop


def play(
    arena: Arena[Position],
    person: int | None,
    say: Callable[[str], None],
    choose: Choose,
    bounds: Bounds,
) -> int:
    """Who can win, however this play ends. Without a role the person is the other.

    A play ends when a player is stuck or a position returns. Raises BoundError.
    """
    search = Search(arena, "solving the game", bounds)
    solution = search.solution()
    favourite = int(solution.winner[0])
    person = 1 - favourite if person is None else person
    say(f"You are the {PLAYERS[person]}. The {PLAYERS[favourite]} has a winning strategy.")
    position, met = arena.initial, dict[Position, int]()
    while position not in met:
        owner, met[position], _ = arena.rule(position)
        if shown := arena.show(position):
            say(f"\n{shown}")
        if not (moves := arena.moves(position)):
            say(f"The {PLAYERS[owner]} has no move: you {'lose' if owner == person else 'win'}.")
            return favourite
        offers = [arena.offer(position, *move) for move in moves]
        if owner == person:
            picked = choose(offers) if len(moves) > 1 else 0
        else:
            here = search.numbers.get(position)
            best = None if here is None else search.positions[solution.choice[here]]
            picked = next((i for i, (_, target) in enumerate(moves) if target == best), 0)
        if picked is None:
            return favourite
        say(f"{'you' if owner == person else PLAYERS[owner]}: {offers[picked]}")
        position = moves[picked][1]
    winner = max([*met.values()][[*met].index(position) :]) % 2
    say(
        f"\nThe position repeats, and the {PLAYERS[winner]} wins this infinite play: "
        f"you {'win' if winner == person else 'lose'}."
    )
    return favourite
