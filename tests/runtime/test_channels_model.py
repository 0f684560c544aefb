"""The core of the channels, without tasks, threads or time: random schedules against the model."""

from __future__ import annotations

import random

import pytest
from tests.oracles.channels import Model, Way

from spanproof.runtime.channels.rendezvous import Ask, Offer, Party
from spanproof.runtime.channels.state import Message, Outlet, State

pytestmark = pytest.mark.integration


class Stepped(Party):
    """A party whose turn comes when the test says so."""

    __slots__ = ("due", "over", "ways")

    def __init__(self, ways, *ends):
        super().__init__(*ends)
        self.ways, self.due, self.over = ways, True, False

    def arm(self):
        self.due = False

    def wake(self):
        self.due = True
        return True


class Schedule:
    """Channels, the parties at them, and the model that follows what has committed."""

    def __init__(self, capacities, chance):
        self.chance = chance
        self.model = Model(capacities)
        self.states = [State(float("inf") if c is None else c) for c in capacities]
        self.outlets = [Outlet(state) for state in self.states]
        self.parties = []
        self.n_sent = 0

    def arrive(self):
        ways, ends = [], []
        for _ in range(self.chance.choice([1, 1, 1, 2, 3])):
            channel = self.chance.randrange(len(self.states))
            if self.chance.random() < 0.5:
                self.n_sent += 1
                ways.append(Way(channel, self.n_sent))
                ends.append(Offer(self.states[channel], Message(self.n_sent)))
            else:
                ways.append(Way(channel, None))
                ends.append(Ask(self.outlets[channel]))
        self.parties.append(Stepped(tuple(ways), *ends))
        self.turn(self.parties[-1])

    def turn(self, party):
        """One look of a party that is awake; whatever commits with it is replayed."""
        if party.chosen is None:
            party.attempt(self.chance.choice)
        self.follow()

    def cancel(self, party):
        """Given up on its way: nothing was received."""
        if party.chosen is None:
            party.leave()
            party.over = True
        self.follow()

    def close(self):
        channel = self.chance.randrange(len(self.states))
        self.states[channel].close()
        self.model.closed.add(channel)
        self.follow()

    def follow(self):
        """Replay on lists what has committed since the last time: takings first, in order."""
        done = [p for p in self.parties if p.chosen is not None and not p.over]
        met = {}
        for party in done:
            party.over = True
            assert not party.standing
            way, end = party.ways[party.ends.index(party.chosen)], party.chosen
            if end.closed:
                self.model.refuse(way)
            elif way.value is None and self.model.capacity[way.channel] == 0:
                met.setdefault(way.channel, {})["received"] = end.message.value
            elif way.value is None:
                self.model.receive(way.channel, end.message.value)
        sent = [(p.chosen.message.seq, p) for p in done if isinstance(p.chosen, Offer)]
        for _seq, party in sorted((n, p) for n, p in sent if not p.chosen.closed):
            way = party.ways[party.ends.index(party.chosen)]
            if self.model.capacity[way.channel] == 0:
                met[way.channel]["sent"] = way.value
            else:
                self.model.send(way.channel, way.value)
        for channel, values in met.items():
            self.model.meet(channel, **values)
        held = [[message.value for message in outlet.messages] for outlet in self.outlets]
        assert held == self.model.held

    def settle(self):
        """Let everybody who was woken look, in any order, until nobody is awake."""
        for _ in range(1000):
            awake = [p for p in self.parties if p.due and not p.over]
            if not awake:
                break
            self.turn(self.chance.choice(awake))
        else:
            raise AssertionError("they wake each other for ever")
        assert self.model.stuck(party.ways for party in self.parties if not party.over)


@pytest.mark.parametrize("seeds", [range(n, n + 500) for n in range(0, 3000, 500)], ids=str)
def test_commits_are_those_of_lists_and_nobody_sleeps_who_could_go_on(seeds):
    for seed in seeds:
        chance = random.Random(seed)
        capacities = chance.choices([0, 0, 1, 2, None], k=chance.randint(1, 3))
        schedule = Schedule(capacities, chance)
        weights = chance.choice([(60, 20, 8, 1), (40, 40, 8, 2), (50, 5, 1, 0)])
        for _ in range(chance.randint(3, 40)):
            waiting = [party for party in schedule.parties if not party.over]
            awake = [party for party in waiting if party.due]
            match chance.choices(["arrive", "turn", "cancel", "close"], weights)[0]:
                case "arrive":
                    schedule.arrive()
                case "turn" if awake:
                    schedule.turn(chance.choice(awake))
                case "cancel" if waiting:
                    schedule.cancel(chance.choice(waiting))
                case "close":
                    schedule.close()
        schedule.settle()
