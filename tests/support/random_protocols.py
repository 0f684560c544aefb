"""Small protocols drawn from a seed: every node is a table of reactions, and has finite fuel."""

from random import Random
from typing import NamedTuple

from spanproof.experiments.trials import trial
from spanproof.protocols import Node, Protocol, Space

MS = 10**6
N_PHASES = 3
TIMERS = ("a", "b")


class Note(NamedTuple):
    kind: int


class Reaction(NamedTuple):
    """`timers`: (name, delay in ms or None to cancel, spread of a random addition in ms)."""

    phase: int
    light: int | None
    sends: tuple
    timers: tuple
    persists: bool
    answers: bool


class Table(Node):
    """Properties read `light`, and some also `phase`. Each reaction that sends uses fuel."""

    def __init__(self, number, cluster, settings):
        super().__init__(number, cluster, settings)
        self.phase, self.light, self.fuel = 0, 0, 2

    def on_start(self, io):
        self.react(io, "start")

    def on_recover(self, io, records):
        self.fuel = 1
        self.react(io, "start")
        self.phase = records[-1] if records else 0

    def on_message(self, io, _source, message):
        self.react(io, message.kind)

    def on_timer(self, io, name):
        self.react(io, name)

    def on_request(self, io, _request):
        self.react(io, "request")

    def react(self, io, event):
        reaction = self.settings.table.get((self.id, self.phase, event))
        if reaction is None:
            return
        self.phase = reaction.phase
        self.light = self.light if reaction.light is None else reaction.light
        if reaction.persists:
            io.rewrite([self.phase])
        if reaction.sends and self.fuel:
            self.fuel -= 1
            for to, kind in reaction.sends:
                io.send(to, Note(kind))
        for name, delay_ms, spread_ms in reaction.timers:
            if delay_ms is None:
                io.cancel_timer(name)
            else:
                io.set_timer(name, delay_ms * MS + io.random(spread_ms * MS + 1))
        if reaction.answers:
            io.output(("answer",), self.phase)


def _table(draw, ids):
    """Some tables only go forwards, or only send to later nodes: those reduce most."""
    goes_back, sends_back = draw.random() < 0.5, draw.random() < 0.5
    shows, density = draw.choice((0.15, 0.4)), draw.choice((0.5, 0.8))
    table = {}
    for node in ids:
        others = [each for each in ids if each > node or (sends_back and each != node)]
        for phase in range(N_PHASES):
            for event in ("start", "request", 0, 1, 2, *TIMERS):
                if event != "start" and draw.random() > density:
                    continue
                n_sent = draw.choice((0, 1, 1, 2)) if others else 0
                table[node, phase, event] = Reaction(
                    draw.randrange(0 if goes_back else phase, N_PHASES) * (event != "start"),
                    draw.randrange(3) if event != "start" and draw.random() < shows else None,
                    tuple((draw.choice(others), draw.randrange(3)) for _ in range(n_sent)),
                    tuple(
                        (name, draw.choice((None, 1, 2, 3, 5)), draw.choice((0, 0, 1)))
                        for name in TIMERS
                        if draw.random() < (0.6 if event == "start" else 0.25)
                    ),
                    event != "start" and draw.random() < 0.2,
                    draw.random() < 0.1,
                )
    return table


def lights(nodes, memory=None):
    """What most properties see."""
    return (*[(node.id, node.light) for node in nodes], memory)


def random_protocol(seed):
    """With a property of each kind, or nearly. One reads `phase` only once a light is on."""
    draw = Random(seed)
    ids = tuple(range(1, draw.choice((2, 3, 3)) + 1))
    bad, wanted = ([draw.randrange(3) for _ in ids] for _ in range(2))
    phase, n_lit = draw.randrange(N_PHASES), draw.randrange(1, 3)
    always = {
        "not this": lambda nodes, *_: [node.light for node in nodes] != bad or not any(bad),
        "not then": lambda nodes, *_: not (nodes and nodes[0].light and nodes[-1].phase == phase),
        "no answer": lambda _nodes, memory=None: memory != (ids[-1], 2),
    }
    lit = {"lit": lambda nodes, *_: sum(node.light > 0 for node in nodes) >= n_lit}
    requests = [(draw.choice(ids), ("go",)) for _ in range(draw.randrange(3))]
    space = Space(
        always={name: test for name, test in always.items() if draw.random() < 0.6},
        sometimes={"that": lambda nodes, *_: [node.light for node in nodes[:2]] == wanted[:2]},
        eventually=lit if draw.random() < 0.4 else {},
        requests=lambda _ids: requests,
        epoch=lambda node: node.phase,
        remember=(lambda _old, node, _request, result: (node, result)) if seed % 3 == 0 else None,
    )
    settings = {"table": (_table(draw, ids),)}
    return Protocol(name="table", node=Table, ids=lambda _n: ids, settings=settings, space=space)


def random_bounds(seed):
    """Fields of `Bounds`; most are left alone."""
    draw = Random(f"bounds {seed}")
    choices = {"epochs": 1, "messages": draw.choice((1, 2)), "depth": 5, "crashes": 1, "stops": 1}
    choices["network"] = "duplicating"
    return {name: value for name, value in choices.items() if draw.random() < 0.17}


def setup_of(protocol, nodes=3, mutant=""):
    """As `spanproof explore` makes it."""
    settings = protocol.space.settings
    return trial(protocol, nodes=nodes, faults="none", settings=settings, mutant=mutant).setup(0)
